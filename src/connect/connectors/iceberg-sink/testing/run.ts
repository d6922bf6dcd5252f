/** Runs the sink's side of a history: tasks that read at their own pace, failures, kills, and other engines. */
import { expect, spyOn } from "bun:test";
import { rmSync } from "node:fs";
import type { History, RunContext } from "../../../../../base/testing/model.ts";
import { RetriableError } from "../../../api/errors.ts";
import type { Catalog } from "../catalog/catalog.ts";
import { Files } from "../catalog/files.ts";
import { ancestorsOf } from "../format/metadata.ts";
import { RETYPED_AT } from "../table/properties.ts";
import type { Table } from "../table/table.ts";
import { CHECK_INTERVAL_MS, FENCED_PAUSE_MS } from "../task.ts";
import { ROUTED_TABLES, type Setup } from "./history-topic.ts";
import { Lake } from "./lake.ts";
import { isRewritable, rewriteAndExpire, rollBack, withoutHistory } from "./other-engine.ts";
import { drain, Member } from "./worker.ts";

export type RunSetup = Pick<Setup, "routing" | "catalog">;

export type SinkStep =
  /** The topic has gained a partition. */
  | { readonly kind: "grow" }
  | { readonly kind: "read"; readonly partition: number; readonly count: number }
  /** `during` happens between the task's first attempt and its arrival at the catalog. */
  | { readonly kind: "commit"; readonly partition: number; readonly during: "nothing" | "a commit" | "a rewrite" }
  /** The former tasks are not told, and may still try to commit. */
  | { readonly kind: "rebalance"; readonly tasks: number }
  | { readonly kind: "zombie" }
  /** Long enough for the tasks to look at the tables that they have no records for. */
  | { readonly kind: "wait" }
  /** After so many more accesses to files, one fails. */
  | { readonly kind: "fault"; readonly after: number; readonly takesEffect: boolean; readonly kills: boolean }
  | { readonly kind: "rewrite"; readonly table: number }
  | { readonly kind: "rollback"; readonly table: number; readonly snapshots: number };

export const isSinkStep = (step: { readonly kind: string }): step is SinkStep =>
  ["grow", "read", "commit", "rebalance", "zombie", "wait", "fault", "rewrite", "rollback"].includes(step.kind);

class Killed extends Error {}

export class Run {
  readonly lake: Lake;
  /** The sink has stopped as the history allows, and its tables were deleted. */
  hasStartedOver = false;
  readonly #setup: RunSetup;
  readonly #context: RunContext;
  /** All that have ever joined. */
  readonly #everyone: Member[] = [];
  #members: Member[] = [];
  #zombies: Member[] = [];
  #fault: (SinkStep & { kind: "fault" }) | null = null;
  #isDead = false;
  /** Faults hit only the sink's own tasks. */
  #isSinkRunning = false;
  #beforeCommit: (() => Promise<void>) | null = null;
  #skippedMs = 0;
  readonly #hasRollbacks: boolean;
  /** What other engines have done that allows the sink to stop, by the start of the error's message. */
  readonly #allowedStops = new Set<string>();
  /** By table, since the sink's tables were created. */
  readonly #rewrites = new Map<string, number>();
  readonly #rolledBack = new Set<string>();

  constructor(
    { setup, steps }: History<RunSetup, { readonly kind: string }>,
    settings: Record<string, string>,
    context: RunContext,
  ) {
    this.#hasRollbacks = steps.some(({ kind }) => kind === "rollback");
    this.#setup = setup;
    this.#context = context;
    this.lake = new Lake({
      ...settings,
      ...(setup.catalog === "short history" && {
        "iceberg.tables.auto-create-props.history.expire.max-snapshot-age-ms": "0",
        "iceberg.tables.auto-create-props.history.expire.min-snapshots-to-keep": "2",
        "iceberg.tables.auto-create-props.write.metadata.previous-versions-max": "3",
      }),
    });
    context.defer(() => this.lake.remove());
    const now = performance.now.bind(performance);
    const clock = spyOn(performance, "now").mockImplementation(() => now() + this.#skippedMs);
    context.defer(() => clock.mockRestore());
    for (const method of ["find", "write", "create", "replace", "delete"] as const) {
      const [real, run] = [Files.prototype[method] as (...args: unknown[]) => Promise<unknown>, this];
      const faulty = function (this: Files, ...args: unknown[]) {
        return run.#access(() => real.apply(this, args));
      };
      Object.assign(Files.prototype, { [method]: faulty });
      context.defer(() => Object.assign(Files.prototype, { [method]: real }));
    }
  }

  get rejected(): Set<string> {
    return new Set(this.#everyone.flatMap(({ seen }) => seen.places));
  }

  get warnings(): string[] {
    return this.#members.flatMap(({ seen }) => seen.warning ?? []);
  }

  get reasons(): string[] {
    return this.#everyone.flatMap(({ seen }) => seen.rejected.map(({ message }) => message));
  }

  async apply(step: SinkStep): Promise<void> {
    switch (step.kind) {
      case "read":
        return await this.#asSink(() =>
          this.#ownerOf(step.partition).read(step.partition % this.lake.log.length, step.count),
        );
      case "commit":
        return await this.#commit(step.partition, step.during);
      case "rebalance":
        return await this.#asSink(() => this.#rebalance(step.tasks));
      case "zombie":
        return await this.#asSink(async () => await this.#zombies.pop()?.flush(false));
      case "wait":
        this.#skippedMs += CHECK_INTERVAL_MS;
        return;
      case "fault":
        this.#fault = step;
        return;
      case "rewrite":
        return await this.#rewrite(step.table);
      case "rollback":
        return await this.#rollBack(step.table, step.snapshots);
      case "grow":
        this.lake.produce([], this.lake.log.length);
        if (this.#setup.routing !== "none") this.#context.count("grew with a route field");
        return await this.#asSink(() => this.#rebalance(this.#members.length));
    }
  }

  async finish(): Promise<void> {
    this.#fault = null;
    const wait = (): void => {
      this.#skippedMs += Math.max(CHECK_INTERVAL_MS, FENCED_PAUSE_MS);
    };
    wait();
    await drain(this.lake, this.#members, wait).catch(async (failure: unknown) => {
      await this.#startOver(failure);
      await drain(this.lake, this.#members, wait);
    });
    for (const { seen } of this.#members) expect(seen.warning?.replace(/.*injected.*/, "") || null).toBeNull();
  }

  async #access(real: () => Promise<unknown>): Promise<unknown> {
    if (!this.#isSinkRunning) return await real();
    if (this.#isDead) throw new Killed();
    const fault = this.#fault;
    this.#fault = fault && fault.after > 0 ? { ...fault, after: fault.after - 1 } : null;
    if (fault === null || fault.after > 0) return await real();
    if (fault.takesEffect) await real();
    this.#isDead = fault.kills;
    this.#context.count(fault.kills ? "killed" : "retried");
    throw fault.kills ? new Killed() : new RetriableError("injected failure");
  }

  async #asSink(work: () => Promise<void>): Promise<void> {
    this.#isSinkRunning = true;
    await work().catch(async (failure: unknown) => {
      if (!this.#isDead) await this.#startOver(failure);
    });
    this.#isSinkRunning = false;
    if (!this.#isDead) return;
    this.#isDead = false;
    const tasks = Math.max(1, this.#members.length);
    this.#members = [];
    await this.#asSink(() => this.#rebalance(tasks));
  }

  /** After a stop that the history allows, the operator writes to new tables, as the error says. */
  async #startOver(failure: unknown): Promise<void> {
    if (!this.#allowedStops.values().some((start) => (failure as Error).message.startsWith(start))) throw failure;
    this.#context.count("stopped");
    this.hasStartedOver = true;
    this.#isSinkRunning = false;
    for (const each of [this.#allowedStops, this.#rewrites, this.#rolledBack]) each.clear();
    rmSync(`${this.lake.directory}/db`, { recursive: true });
    this.lake.groupOffsets.length = 0;
    const tasks = Math.max(1, this.#members.length);
    this.#members = [];
    await this.#rebalance(tasks);
  }

  #ownerOf(partition: number): Member {
    return this.#members.find(({ partitions }) => partitions.includes(partition % this.lake.log.length)) as Member;
  }

  async #rebalance(tasks: number): Promise<void> {
    const all = [...this.lake.log.keys()];
    const members: Member[] = [];
    for (const partitions of Map.groupBy(all, (partition) => partition % tasks).values()) {
      members.push(await Member.join(this.lake, partitions, (catalog) => this.#wrapped(catalog)));
    }
    this.#everyone.push(...members);
    [this.#zombies, this.#members] = [this.#members, members];
  }

  #wrapped(catalog: Catalog): Catalog {
    const commit = catalog.commit.bind(catalog);
    catalog.commit = async (...args) => {
      const race = this.#beforeCommit;
      this.#beforeCommit = null;
      await race?.();
      return await commit(...args);
    };
    // A catalog that hides the parents of snapshots cannot be rolled back to one either.
    return this.#setup.catalog === "no history" ? withoutHistory(catalog, this.#hasRollbacks) : catalog;
  }

  async #commit(partition: number, during: (SinkStep & { kind: "commit" })["during"]): Promise<void> {
    const [owner, other] = [this.#ownerOf(partition), this.#ownerOf(partition + 1)];
    if (during === "a commit" && other !== owner) this.#beforeCommit = () => other.flush();
    if (during === "a rewrite") this.#beforeCommit = () => this.#rewrite(0);
    const isRacing = this.#beforeCommit !== null;
    await this.#asSink(() =>
      owner.flush().finally(() => {
        if (isRacing && this.#beforeCommit === null) this.#context.count(`raced with ${during}`);
        this.#beforeCommit = null;
      }),
    );
  }

  async #rewrite(at: number): Promise<void> {
    const wasRunning = this.#isSinkRunning;
    this.#isSinkRunning = false;
    const table = await this.#tableAt(at);
    if (table?.snapshot !== undefined && (await isRewritable(table))) {
      await rewriteAndExpire(table);
      const { name } = table;
      this.#rewrites.set(name, (this.#rewrites.get(name) ?? 0) + 1);
      if (this.#rolledBack.has(name)) this.#context.count("expired after a rollback");
      this.#allowUnknownOffsets(table);
    }
    this.#isSinkRunning = wasRunning;
  }

  async #rollBack(at: number, snapshots: number): Promise<void> {
    const table = await this.#tableAt(at);
    const target = table && ancestorsOf(table.metadata)[snapshots];
    if (!target) return;
    if (target["sequence-number"] < Number(table.metadata.properties?.[RETYPED_AT] ?? 0)) {
      this.#allowedStops.add(`Table ${table.name} was rolled back to before a column got another type`);
    }
    await rollBack(table, snapshots);
    this.#rolledBack.add(table.name);
    this.#context.count(this.#setup.routing === "none" ? "rolled back" : "rolled back with a route field");
    this.#allowUnknownOffsets(table);
  }

  /** The sink may stop only if an engine has expired its snapshots, and also the files that it would need instead. */
  #allowUnknownOffsets({ name }: Table): void {
    const [rewrites, isRolledBack] = [this.#rewrites.get(name) ?? 0, this.#rolledBack.has(name)];
    const start = `Cannot tell which records table ${name} has: `;
    if (rewrites > 0 && isRolledBack) this.#allowedStops.add(`${start}it was rolled back to a snapshot whose value`);
    if (this.#setup.catalog === "short history" && rewrites > (isRolledBack ? 0 : 1)) {
      this.#allowedStops.add(`${start}other engines have expired`);
    }
  }

  #tableAt(at: number): Promise<Table | null> {
    return this.lake.table(ROUTED_TABLES[this.#setup.routing === "none" ? 0 : at]);
  }
}
