/** One history on one shop. After each step it waits until the outputs and the health are right, or stay wrong. */
import type { Cluster } from "../../../src/services/http/api-types.ts";
import type { Findings } from "../../harness/rows.ts";
import type { Oracle } from "./oracle.ts";
import type { Shop } from "./shop.ts";
import type { Writes } from "./writes.ts";

/**
 * A difference is a fault once it has not changed for this long. A shorter time helps to study a known one. Outputs can
 * stand still while all is well: billing's last retry comes after a minute, and a join that reads its inputs again
 * drops every response until it has reached the current version of a row.
 */
const PATIENCE_MS = Number(process.env.SHOP_PATIENCE_MS ?? 240_000);
const KNOWN_PATIENCE_MS = 12_000;

interface TaskStatus {
  readonly state: string;
  readonly trace?: string;
  readonly warning?: string;
}

export class Run {
  readonly shop: Shop;
  readonly writes: Writes;
  /** Each as "STEP: WHAT: EXAMPLE". */
  readonly faults: string[] = [];
  readonly #oracle: Oracle;
  readonly #isKnown: (fault: string) => boolean;
  /** What is still wrong from earlier steps. It is neither waited for nor reported again. */
  #lasting = new Set<string>();
  #outputSeen = 0;

  constructor(shop: Shop, writes: Writes, oracle: Oracle, isKnown: (fault: string) => boolean) {
    this.shop = shop;
    this.writes = writes;
    this.#oracle = oracle;
    this.#isKnown = isKnown;
  }

  report(step: string, what: string, example: string): void {
    this.faults.push(`${step}: ${what}: ${example}`);
    console.log(`  ${this.faults.at(-1)}`);
  }

  async settle(step: string, { isNodeDown = false } = {}): Promise<void> {
    await this.writes.probe();
    const restarts = new Map<string, number>();
    const checks: Record<string, (findings: Findings) => Promise<void>> = {
      results: (findings) => this.#oracle.checkResults(findings),
      copy: (findings) => this.#oracle.checkCopy(findings),
      lake: (findings) => this.#oracle.checkLake(findings),
      tasks: async (findings) => void (await this.#checkTasks(findings)),
      health: (findings) => this.#checkHealth(findings, isNodeDown),
    };
    const lasting = new Set<string>();
    for (const [name, check] of Object.entries(checks)) {
      const findings = await this.#untilSettled(step, async (found) => {
        await this.#restartFailedTasks(step, restarts);
        await check(found).catch((error) => found.set(`reading the ${name}`, String(error).slice(0, 300)));
      });
      for (const [what, example] of findings) {
        if (!this.#lasting.has(what)) this.report(step, what, example);
        lasting.add(what);
      }
    }
    this.#lasting = lasting;
    this.#checkExits(step);
    this.writes.mayDelete = true;
  }

  async #untilSettled(step: string, check: (findings: Findings) => Promise<void>): Promise<Findings> {
    const start = performance.now();
    for (let [last, since] = ["", start]; ; await Bun.sleep(400)) {
      const findings: Findings = new Map();
      await check(findings);
      const fresh = [...findings].filter(([what]) => !this.#lasting.has(what));
      const faults = fresh.map(([what, example]) => `${step}: ${what}: ${example}`);
      if (faults.length === 0) return findings;
      const now = performance.now();
      if (`${faults}` !== last) [last, since] = [`${faults}`, now];
      const patience = faults.every(this.#isKnown) ? KNOWN_PATIENCE_MS : PATIENCE_MS;
      if (now - since > patience || now - start > 3 * PATIENCE_MS) return findings;
    }
  }

  /** Returns the traces of the connectors that have failed. */
  async #checkTasks(findings: Findings): Promise<Map<string, string>> {
    const response = await this.shop.connect("/connectors?expand=status");
    const connectors = (await response.json()) as Record<string, { status: { tasks: TaskStatus[] } }>;
    const failed = new Map<string, string>();
    if (Object.keys(connectors).length !== 3) findings.set("connectors", `${Object.keys(connectors)}`);
    for (const [name, { status }] of Object.entries(connectors)) {
      const [task] = status.tasks;
      if (task?.state !== "RUNNING") findings.set(`state of ${name}`, `${task?.state}`);
      if (task?.state === "FAILED") failed.set(name, `${task.trace?.split("\n")[0]}`);
    }
    return failed;
  }

  /** A failed task is a fault at once. It gets a few restarts in each step, so that the history can show more. */
  async #restartFailedTasks(step: string, restarts: Map<string, number>): Promise<void> {
    // While the worker is down, the check of the tasks itself says so.
    for (const [name, trace] of await this.#checkTasks(new Map()).catch(() => [])) {
      const count = restarts.get(name) ?? 0;
      if (count === 5 || this.#lasting.has(`state of ${name}`)) continue;
      restarts.set(name, count + 1);
      if (count === 0) this.report(step, `task of ${name} failed`, trace);
      await this.shop.connect(`/connectors/${name}/tasks/0/restart`, "POST");
    }
  }

  /** True means both ways: with a node down, neither may say that all is well. */
  async #checkHealth(findings: Findings, isNodeDown: boolean): Promise<void> {
    const { status, summary } = (await this.shop.api<Cluster>("/api/v1/cluster")).health;
    if (status !== (isNodeDown ? "degraded" : "healthy")) return void findings.set("health", `${status}: ${summary}`);
    const { exitCode, stdout } = await this.shop.attempt("odradek", "doctor", "--json");
    const checks = JSON.parse(stdout) as { status: string; code: string; message: string }[];
    const messages = checks.filter((check) => check.status !== "ok").map(({ message }) => message);
    const hasCheckedClients = checks.some((check) => check.code === "clients" && check.status === "ok");
    const isTrue = isNodeDown ? exitCode === 1 : exitCode === 0 && hasCheckedClients;
    if (!isTrue) findings.set("doctor", `exit code ${exitCode}; ${messages.join(" ")}`);
  }

  /** A program may end only by the history's kill, or cleanly when it is stopped. PostgreSQL's crash exits with 0. */
  #checkExits(step: string): void {
    const exits = this.shop.output.slice(this.#outputSeen).match(/^\S+ (exited|stopped) with .*/gm) ?? [];
    this.#outputSeen = this.shop.output.length;
    for (const exit of new Set(exits)) {
      const program = exit.split(" ")[0] as string;
      const wasKilled = this.shop.killed.has(program) && /with SIGKILL$|^postgres exited with 0$/.test(exit);
      if (!wasKilled && !/stopped with (0|SIGTERM)$/.test(exit)) this.report(step, program, exit);
    }
    this.shop.killed.clear();
  }
}
