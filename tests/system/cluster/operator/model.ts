/**
 * The model of an operator, who follows the manual's procedures with the real commands on three nodes, is interrupted,
 * and then does what `odradek status` advises. At the end:
 *
 * - P1: every acknowledged record is there. No partition is ever served without its records.
 * - P2: the advice has ended in a cluster that survives the loss of any node.
 * - P3: no lowered minimum ISR, throttle, cordon or other temporary setting is left.
 * - P4: the manual's nightly backup runs, and has what the manual's restore asks for.
 */
import { deepStrictEqual, equal, ok } from "node:assert";
import { existsSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import type { Model, RunContext } from "../../../../base/testing/model.ts";
import type { ClusterVerdict, StatusFinding } from "../../../../protocol/own/messages/verdict.ts";
import { folder, root, temporary } from "../../../harness/place.ts";
import { until } from "../../../harness/wait.ts";
import { generate, type Interruption, NODE_IDS, type Setup, type Step } from "./history.ts";
import { OperatedMachine } from "./machine.ts";

const FILLER = "x".repeat(2_000);
const RECORDS_PER_WRITE = 50;
/** Several fetches' worth, so that a throttle can hold a copy up. */
const RECORDS_OF_LARGE_TOPIC = 2_000;
/** In bytes per second. A copy then lasts long enough to be interrupted. */
const SLOW = 50_000;
const TEMPORARY_SETTING = /^ +(\S*throttled\S*=\S+|cordoned\S+|min\.insync\.replicas=1|\S+growth\.enable=false)/gm;

const nextTo = (id: number): number => (id % NODE_IDS.length) + 1;

class Operator {
  readonly #path: string;
  readonly #count: RunContext["count"];
  readonly #machines = new Map<number, OperatedMachine>();
  readonly #everUsed: OperatedMachine[] = [];
  /** The number of acknowledged records, by topic. Each topic has one partition. */
  readonly #written = new Map<string, number>();
  #topicsMade = 0;

  constructor(path: string, count: RunContext["count"]) {
    this.#path = path;
    this.#count = count;
  }

  async dispose(): Promise<void> {
    await Promise.all(this.#everUsed.map((machine) => machine.dispose()));
  }

  async setUp({ isGrown }: Setup): Promise<void> {
    for (const id of NODE_IDS) {
      const machine = this.#newMachine();
      const command = id === 1 ? "init" : `join ${await this.#invite(1, "")}`;
      await machine.output(`${command} ${await machine.newAddress(2)}`);
      await machine.start();
      this.#machines.set(id, machine);
      if (id > 1) continue;
      for (let n = 0; n < 3; n++) await this.#addTopic(1);
      await machine.output(`users add backup --preset backup --output ${this.#path}/backup.properties`);
    }
    await this.#untilSettled();
    if (isGrown) await this.#on(1).output("cluster grow");
  }

  async take(step: Step): Promise<void> {
    const { interruption } = step;
    if (step.kind === "add-disk") await this.#addDisk(step.node, interruption);
    else if (step.kind === "forget-disks") await this.#forgetDisks(step.node);
    else if (step.kind === "lose-disk") await this.#loseDisk(step.node);
    else if (step.kind === "change-nodes") await this.#changeNodes(step.node, interruption);
    else if (step.kind === "move-address") await this.#moveAddress(step.node, interruption);
    else if (step.kind === "replace") await this.#replace(step.node, interruption);
    else if (step.kind === "reassign") await this.#reassign(step.node, step.end, interruption);
    else if (step.kind === "drain") await this.#movePartitions(`brokers drain ${step.node} --wait`, interruption);
    else if (step.kind === "shrink") await this.#movePartitions("cluster shrink --execute", interruption);
    else await this.#movePartitions(`cluster grow${interruption === null ? "" : ` --throttle ${SLOW}`}`, interruption);
    await this.#untilSettled();
    await this.#checkLengths();
  }

  async finish(): Promise<void> {
    await this.#followAdvice();
    for (const topic of this.#written.keys()) await this.#checkRecords(topic);
    await this.#checkBackup();
  }

  #on(id: number): OperatedMachine {
    return this.#machines.get(id) as OperatedMachine;
  }

  #newMachine(): OperatedMachine {
    const machine = new OperatedMachine(folder(this.#path, `machine-${this.#everUsed.length + 1}`));
    this.#everUsed.push(machine);
    return machine;
  }

  async #invite(on: number, flags: string): Promise<string> {
    const invited = await until(() => this.#on(on).run(`invite --json${flags}`), {
      holds: ({ exitCode }) => exitCode === 0,
      intervalMs: 250,
    });
    return JSON.parse(invited.stdout).token;
  }

  /** A drained broker takes no replicas. */
  async #uncordon(node: number): Promise<void> {
    const machine = this.#on(node);
    const isCordoned = (await machine.output(`configs --describe --broker ${node}`)).includes("cordoned.log.dirs=*");
    if (isCordoned) await machine.output(`brokers undrain ${node} --wait`);
  }

  async #addTopic(node: number, records = RECORDS_PER_WRITE, broker = node): Promise<string> {
    const topic = `topic-${++this.#topicsMade}`;
    const machine = this.#on(node);
    await this.#uncordon(node);
    await machine.output(`topics --create --topic ${topic} --replica-assignment ${broker}`);
    const lines = `${valuesOf(topic, records).join("\n")}\n`;
    await machine.output(`console-producer --topic ${topic}`, lines);
    this.#written.set(topic, records);
    return topic;
  }

  /** The manual says of these commands that they can be run again after an interruption. */
  async #repeated(machine: OperatedMachine, line: string, interruption: Interruption | null) {
    if (interruption !== null && (await machine.interrupt(line, interruption, false))) this.#count("repeated");
    return machine.run(line);
  }

  async #addDisk(id: number, interruption: Interruption | null): Promise<void> {
    const machine = this.#on(id);
    const directory = `${machine.home}/disk-${machine.logDirs.length + 1}`;
    const { exitCode, stderr } = await this.#repeated(machine, `add-disk ${directory}`, interruption);
    equal(exitCode, 0, `add-disk fails: ${stderr}`);
    machine.logDirs.push(directory);
    await machine.stop();
    await machine.start();
    await this.#addTopic(id);
  }

  /** With --force, because the machine may have only copies. */
  async #changeNodes(id: number, interruption: Interruption | null): Promise<void> {
    const machine = this.#on(id);
    const count = machine.nodeCount === 1 ? 2 : 1;
    await this.#uncordon(id);
    if (interruption !== null) await machine.interrupt(`nodes ${count} --force`, interruption, false);
    await machine.changeNodes(count, ["--force"]);
    this.#count(`changed to ${count} nodes`);
    if (count === 2) await this.#addTopic(id, RECORDS_PER_WRITE, id + 1_000);
  }

  async #forgetDisks(id: number): Promise<void> {
    const machine = this.#on(id);
    if (machine.logDirs.length === 1) return;
    const restartWith = async (logDirs: readonly string[]): Promise<void> => {
      const text = readFileSync(machine.propertiesFile, "utf8");
      writeFileSync(machine.propertiesFile, text.replace(/^log\.dirs=.*/m, `log.dirs=${logDirs}`));
      await machine.stop();
      await machine.start();
    };
    await restartWith(machine.logDirs.slice(0, 1));
    if ((await this.#missingDisk()) === undefined) await this.#checkLengths();
    else this.#count("missed a disk");
    await restartWith(machine.logDirs);
  }

  async #loseDisk(id: number): Promise<void> {
    const machine = this.#on(id);
    if (machine.logDirs.length === 1) return;
    const directory = machine.logDirs.at(-1) as string;
    const described = await machine.output("topics --describe");
    const onlyCopies = [...this.#written.keys()].filter(
      (topic) =>
        existsSync(`${directory}/${topic}-0`) && new RegExp(`Topic: ${topic}\\s.*ReplicationFactor: 1`).test(described),
    );
    await machine.stop("SIGKILL");
    rmSync(directory, { recursive: true });
    await machine.output(`add-disk ${directory}`);
    await machine.start();
    if (onlyCopies.length === 0) return;
    const giveUp = /replicas give-up --broker \d+/.exec((await this.#missingDisk())?.fix ?? "")?.[0];
    ok(giveUp !== undefined, "P1 an only copy is given up without the operator");
    await machine.output(`${giveUp} --execute`);
    for (const topic of onlyCopies) this.#written.set(topic, 0);
    this.#count("gave a disk up");
    await machine.stop();
    await machine.start();
  }

  /** Undefined if the cluster settles without that finding. */
  async #missingDisk(): Promise<StatusFinding | undefined> {
    const findingIn = ({ findings }: ClusterVerdict) => findings.find(({ code }) => code === "disk-missing");
    const holds = (verdict: ClusterVerdict): boolean => findingIn(verdict) !== undefined || isSettled(verdict);
    return findingIn(await until(() => this.#status(), { holds, intervalMs: 250 }));
  }

  async #moveAddress(id: number, interruption: Interruption | null): Promise<void> {
    const machine = this.#on(id);
    const flags = `--nodes ${machine.nodeCount} ${await machine.newAddress(2)}`;
    await machine.stop();
    rmSync(machine.configDir, { recursive: true });
    const line = `join ${await this.#invite(nextTo(id), ` --replace ${id}`)} ${flags}`;
    const { exitCode, stderr } = await this.#repeated(machine, line, interruption);
    if (exitCode !== 0) {
      ok(stderr.includes("--override log.dirs="), `join fails: ${stderr}`);
      this.#count("join asked for a disk");
      await machine.output(`${line} --override log.dirs=${machine.logDirs}`);
    }
    await machine.start();
    await this.#renewBackupFile();
  }

  async #replace(id: number, interruption: Interruption | null): Promise<void> {
    const [old, machine] = [this.#on(id), this.#newMachine()];
    await old.stop("SIGKILL");
    const flags = `--nodes ${old.nodeCount} ${await machine.newAddress(2)}`;
    const line = `join ${await this.#invite(nextTo(id), ` --replace ${id}`)} ${flags}`;
    const { exitCode, stderr } = await this.#repeated(machine, line, interruption);
    if (exitCode !== 0) {
      ok(stderr.includes("has the only complete copy"), `join fails: ${stderr}`);
      return old.start();
    }
    this.#count("replaced");
    this.#machines.set(id, machine);
    await machine.start();
    await this.#renewBackupFile();
  }

  /** The manual's last step after a node has got another address. */
  async #renewBackupFile(): Promise<void> {
    await this.#untilSettled();
    await this.#on(1).output(`users reset-password backup --output ${this.#path}/renewed.properties`);
    renameSync(`${this.#path}/renewed.properties`, `${this.#path}/backup.properties`);
  }

  /** The command may be rejected, as a drain is when no other broker can take the replicas. */
  async #movePartitions(line: string, interruption: Interruption | null): Promise<void> {
    if (interruption === null) await this.#on(1).run(line);
    else if (await this.#on(1).interrupt(line, interruption, true)) {
      this.#count(`interrupted ${line.split(" ")[1]}`);
      await this.#followAdvice();
    }
  }

  async #reassign(source: number, end: string, interruption: Interruption | null): Promise<void> {
    const [machine, target] = [this.#on(source), this.#on(nextTo(source))];
    const topic = await this.#addTopic(source, end === "forgotten" ? RECORDS_PER_WRITE : RECORDS_OF_LARGE_TOPIC);
    const partitions = [{ topic, partition: 0, replicas: [nextTo(source)] }];
    writeFileSync(`${machine.home}/plan.json`, JSON.stringify({ version: 1, partitions }));
    const command = "reassign-partitions --reassignment-json-file plan.json";
    await this.#uncordon(nextTo(source));
    await machine.output(`${command} --execute --throttle ${end === "forgotten" ? SLOW : 1_000}`);
    if (end === "forgotten") return;
    if (end === "target dies") await target.stop("SIGKILL");
    if (interruption === null) await machine.output(`${command} --cancel`);
    else await machine.interrupt(`${command} --cancel`, interruption, true);
    if (end === "target dies") await target.start();
    if (interruption === null) {
      await this.#untilSettled();
      const described = await Promise.all(
        [`--topic ${topic}`, "--entity-type brokers"].map((each) => machine.output(`configs --describe ${each}`)),
      );
      ok(!/throttled\S*=\d/.test(described.join()), `P3 a cancel leaves its throttle: ${described}`);
    } else {
      // The operator cannot know whether the cancel has happened.
      await machine.output(`${command} --cancel --preserve-throttles`);
      await this.#followAdvice();
    }
    // A throttled job of a later step would take minutes to copy it.
    await this.#checkRecords(topic);
    await machine.output(`topics --delete --topic ${topic}`);
    this.#written.delete(topic);
  }

  async #status(): Promise<ClusterVerdict> {
    const { stdout } = await until(() => this.#on(1).run("status --json"), { holds: ({ stdout }) => stdout !== "" });
    return JSON.parse(stdout);
  }

  #untilSettled(): Promise<ClusterVerdict> {
    return until(() => this.#status(), { holds: isSettled, intervalMs: 250 });
  }

  /** Returns the state of the controller's last job, which may have started by itself. */
  async #untilIdle(): Promise<string> {
    const job = async () => JSON.parse(await this.#on(1).output("balance --status --json")).job ?? {};
    return JSON.stringify(await until(job, { holds: ({ state }) => state !== "running", intervalMs: 250 }));
  }

  /** One command can fail until that of another finding has run. A round counts only if no job ran during it. */
  async #followAdvice(): Promise<void> {
    let details: string[] = [];
    const round = async (): Promise<string[] | null> => {
      const job = await this.#untilIdle();
      const { findings, survivesAnyNode } = await this.#untilSettled();
      const commands = findings.flatMap((each) => each.commands ?? []);
      details = [JSON.stringify(findings)];
      for (const command of commands) {
        const { exitCode, stderr } = await this.#on(1).run(command.replace(/^(sudo )?odradek /, ""));
        if (exitCode !== 0) details.push(`${command}: ${stderr}`);
      }
      if (commands.length > 0 || survivesAnyNode !== true) return null;
      const settings = await this.#temporarySettings();
      return (await this.#untilIdle()) === job ? settings : null;
    };
    const left = await until(round, { intervalMs: 250, what: "P2 the advice ends", details: () => details.join("\n") });
    deepStrictEqual(left, [], `P3 settings are left over: ${left.join(", ")}`);
  }

  async #temporarySettings(): Promise<string[]> {
    const entities = ["--entity-type topics", "--entity-type brokers", "--broker-defaults"];
    const described = await Promise.all(entities.map((each) => this.#on(1).output(`configs --describe ${each}`)));
    return Array.from(described.join("\n").matchAll(TEMPORARY_SETTING), ([, setting]) => `${setting}`);
  }

  async #checkRecords(topic: string): Promise<void> {
    const count = this.#written.get(topic) ?? 0;
    if (count === 0) return;
    const read = `console-consumer --topic ${topic} --partition 0 --offset 0 --max-messages ${count}`;
    const values = (await this.#on(1).output(`${read} --timeout-ms 60000`)).trimEnd().split("\n");
    deepStrictEqual(values, valuesOf(topic, count), `P1 records differ: ${topic}`);
  }

  async #checkLengths(): Promise<void> {
    for (const [topic, count] of this.#written) {
      const listed = await until(() => this.#on(1).run(`get-offsets --topic ${topic}`), {
        holds: ({ stdout }) => stdout !== "",
      });
      equal(listed.stdout, `${topic}:0:${count}\n`, `P1 a partition is served without its records: ${listed.stdout}`);
    }
  }

  async #checkBackup(): Promise<void> {
    const page = readFileSync(`${root}/docs/backup.md`, "utf8");
    const flags = /odradek backup --service --command-config \S+ --to \S+ (.*)/.exec(page)?.[1];
    ok(flags !== undefined, "The manual no longer has the nightly backup on this page.");
    const [machine, location] = [this.#on(2), `${this.#path}/backups`];
    await machine.output(`backup --command-config ${this.#path}/backup.properties --to ${location} ${flags}`);
    await machine.output(`backup --from ${location} --verify`);
    await machine.output(`restore --from ${location} --users --broker-settings --exclude .*`);
  }
}

const valuesOf = (topic: string, count: number): string[] =>
  Array.from({ length: count }, (_, n) => `${topic}:${n}:${FILLER}`);

/** All nodes are back and vote, and nothing is being copied. */
function isSettled({ findings }: ClusterVerdict): boolean {
  const passes = ["few-voters", "reassignment", "copies-unfinished"];
  return !findings.some(({ severity, code }) => ["outage", "problem"].includes(severity) || passes.includes(code));
}

export const operatorModel: Model<Setup, Step> = {
  generate,
  async run({ setup, steps }, { count, defer }) {
    const { path, remove } = temporary("operator");
    const operator = new Operator(path, count);
    defer(remove);
    defer(() => operator.dispose());
    await operator.setUp(setup);
    for (const step of steps) await operator.take(step);
    await operator.finish();
  },
};
