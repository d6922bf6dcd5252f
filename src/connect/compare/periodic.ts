/** Compares a sink's copies with their source at an interval, beside the sink's first task (ADR 77). */

import { createHash, randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import * as v from "valibot";
import { exponentialBackoffMs } from "../../../base/backoff.ts";
import { messageOf } from "../../../base/message-of.ts";
import type { ConfigOf, RawConfig } from "../api/settings.ts";
import { hasCommitted, REREAD_REQUEST, readingEnds } from "../connectors/sink-support/readings.ts";
import { incompleteWarning } from "../connectors/sink-support/table-states.ts";
import { type Herder, HerderError, type TaskStatus } from "../herder/herder.ts";
import { COMPARE_SOURCE, compareSettings } from "../settings/compare-settings.ts";
import { parseSettings } from "../settings/parse-settings.ts";
import type { Redact } from "../worker/config/config-reader.ts";
import type { ComparedSink } from "../worker/worker.ts";
import { checksOf, type TableCheck, type TableResult } from "./compare.ts";
import { openCopy, openSource, pipelineOf } from "./connectors.ts";
import {
  comparisonOf,
  type Finding,
  findingSchema,
  isDue,
  nextFinding,
  type Remedy,
  stateOf,
  type Verdict,
  verdictOf,
} from "./findings.ts";
import { Postponed, type Source } from "./sides.ts";
import { takesRequests } from "./snapshot-requests.ts";

export interface ComparisonParts extends ComparedSink {
  readonly herder: Pick<Herder, "connector" | "offsets" | "patch" | "status">;
  /** A connector's config with its variables resolved. */
  resolve(connector: string): Promise<{ readonly raw: RawConfig; readonly redact: Redact }>;
}

/** At least this often, the source's tables are listed. */
const LISTING_MS = 600_000;
/** Beyond the configured waits, a comparison waits this long for connectors that are behind. */
const CATCH_UP_MS = 600_000;
const POLL_MS = 1_000;
const PROBLEM_CHARACTERS_MAX = 400;

/** The comparison of one table, from its first round to its verdict. */
interface TableJob {
  readonly check: TableCheck;
  readonly requests: string;
  readonly rounds: TableResult[];
  roundEndMs: number;
  /** By topic: the offsets below which all changes up to the last round are. Null until the source has sent them. */
  ends: Map<string, number[]> | null;
}

const requestsOf = (source: RawConfig, topics: readonly string[]): string =>
  topics.map((topic) => source[REREAD_REQUEST + topic] ?? "").join(" ");

/** A status lists only so many tables, and any of the others may have the state too. */
function mayHaveState(task: TaskStatus, topics: readonly string[], wanted: "incomplete" | "snapshotting"): boolean {
  const listed = task.tables?.filter(({ state }) => state === wanted) ?? [];
  const count = task.metrics?.[wanted === "incomplete" ? "IncompleteTables" : "SnapshottingTables"] ?? 0;
  return count > listed.length || listed.some(({ topic }) => topics.includes(topic));
}

export class PeriodicComparison {
  readonly #parts: ComparisonParts;
  readonly #config: ConfigOf<typeof compareSettings>;
  /** The name under which the findings are in the offset store. No connector has a tab in its name. */
  readonly #owner: string;
  /** Identifies where the copies are. A finding says nothing about the table of that name in another database. */
  readonly #place: string;
  readonly #findings = new Map<string, Finding>();
  /** By copy: the source's topics. */
  #tables = new Map<string, readonly string[]>();
  /** By copy: why its last comparison has had no verdict. */
  readonly #delays = new Map<string, { reason: string; isFailure: boolean; count: number; untilMs: number }>();
  /** Why no table can be compared. */
  #problem: string | null = null;
  #redact: Redact = (message) => message;
  #listAtMs = 0;
  #pacedMs = 0;
  #gatedMs = 0;

  constructor(parts: ComparisonParts) {
    const { rawConfig: raw, connectorName } = parts.context;
    this.#parts = parts;
    this.#config = parseSettings(compareSettings, raw);
    this.#owner = `odradek.compare\t${connectorName}`;
    // A URL's parameters may have a password.
    const names = [COMPARE_SOURCE, "connection.url", "iceberg.catalog.uri", "iceberg.catalog.warehouse"];
    const place = names.map((name) => raw[name]?.split("?")[0]).join("\n");
    this.#place = createHash("sha256").update(place).digest("hex").slice(0, 16);
  }

  /** Ends when the task stops. A failure is a warning in the task's status, and does not stop the copying. */
  async run(): Promise<void> {
    const { run } = this.#parts;
    for (let isLoaded = false; !run.isStopping; await run.sleep(this.#config["odradek.compare.wait.ms"])) {
      try {
        if (!isLoaded) await this.#load();
        isLoaded = true;
        if (!run.isPaused) await this.#compareIfDue();
        this.#problem = null;
      } catch (failure) {
        if (failure instanceof HerderError && failure.kind === "unavailable") continue;
        const problem = `The copies cannot be compared with ${this.#config[COMPARE_SOURCE]}: ${this.#shown(failure)}`;
        if (problem !== this.#problem && !run.isStopping) run.log("warn", problem);
        this.#problem = problem;
      }
      this.#publish();
    }
  }

  async #load(): Promise<void> {
    const { store } = this.#parts;
    await store.refresh();
    for (const { partition, offset } of store.table.list(this.#owner)) {
      // Without its finding, a table is only compared sooner.
      const { success, output } = v.safeParse(findingSchema, offset);
      if (!success || offset.place !== this.#place) continue;
      this.#findings.set(String(partition.table), output);
      this.#tables.set(String(partition.table), output.topics.split(" "));
    }
    this.#publish();
  }

  async #store(table: string, finding: Finding | null): Promise<void> {
    const { store, context } = this.#parts;
    context.signal.throwIfAborted();
    const offset = finding && { ...finding, place: this.#place };
    await store.write(store.table.encode(this.#owner, [{ partition: { table }, offset }]));
    if (finding === null) this.#findings.delete(table);
    else this.#findings.set(table, finding);
  }

  async #compareIfDue(): Promise<void> {
    const [{ context, herder, resolve }, config] = [this.#parts, this.#config];
    const intervalMs = config["odradek.compare.interval.ms"];
    const written = (await herder.connector(config[COMPARE_SOURCE])).config;
    const isTableDue = (table: string, topics: readonly string[]): boolean =>
      performance.now() >= (this.#delays.get(table)?.untilMs ?? 0) &&
      isDue(this.#findings.get(table), requestsOf(written, topics), Date.now(), intervalMs);
    if (performance.now() < this.#listAtMs && ![...this.#tables].some((each) => isTableDue(...each))) return;
    const { raw, redact } = await resolve(config[COMPARE_SOURCE]);
    this.#redact = redact;
    const pipeline = await pipelineOf(raw, context.rawConfig);
    const copy = await openCopy(context.rawConfig, true);
    let source: Source | undefined;
    let checks: readonly TableCheck[] = [];
    try {
      if (!copy.upserts) throw new Error("The sink does not upsert by the record's key, so its tables are no copies.");
      source = await openSource(raw, () => {}, true, await herder.offsets(config[COMPARE_SOURCE]));
      ({ checks } = await checksOf({
        tables: source.tables,
        pipeline,
        copy,
        ignoredColumns: new Set(config["odradek.compare.ignore.columns"]),
        differencesMax: 0,
        progress: (status) => context.log("debug", status),
        pace: (rows, topics) => this.#pace(rows, topics),
      }));
      this.#tables = new Map(checks.map(({ result, topics }) => [result.table, topics]));
      for (const table of this.#findings.keys()) if (!this.#tables.has(table)) await this.#store(table, null);
      if (checks.length === 0) throw new Error("The sink gets no table of this source.");
      [this.#problem, this.#listAtMs] = [null, performance.now() + Math.min(intervalMs, LISTING_MS)];
      this.#publish();
      const jobs = checks
        .filter(({ result, topics }) => isTableDue(result.table, topics))
        .map((check) => ({
          check,
          requests: requestsOf(written, check.topics),
          rounds: [],
          roundEndMs: 0,
          ends: null,
        }));
      await this.#runJobs(new Set(jobs), raw, CATCH_UP_MS + 2 * copy.commitIntervalMs);
    } finally {
      for (const check of checks) check.close();
      source?.close();
      copy.close();
    }
  }

  /** Tables take turns, so that they wait for the connectors together. */
  async #runJobs(jobs: Set<TableJob>, source: RawConfig, catchUpMs: number): Promise<void> {
    const { context, herder } = this.#parts;
    const requested: string[] = [];
    while (jobs.size > 0) {
      for (const job of jobs) {
        const { check, requests } = job;
        const [{ table }, { topics }] = [check.result, check];
        try {
          const verdict = await this.#advance(job, catchUpMs);
          if (verdict === null) continue;
          const remedy = await this.#remedyOf(check, source);
          const found = { ...verdict, topics: topics.join(" "), comparedMs: Date.now(), requests };
          const finding = nextFinding(this.#findings.get(table), found, remedy);
          await this.#store(table, finding);
          this.#delays.delete(table);
          if (finding.repair === "requested") requested.push(...topics);
          const outcome = `rounds: ${job.rounds.length}; ${verdict.detail ?? "it is equal to its source"}`;
          context.log(verdict.result === "differs" ? "warn" : "info", `Compared ${JSON.stringify(table)}, ${outcome}`);
        } catch (failure) {
          context.signal.throwIfAborted();
          this.#delay(job, failure);
        }
        jobs.delete(job);
        check.close();
        this.#publish();
      }
      if (jobs.size > 0) await this.#sleep(Math.min(POLL_MS, this.#config["odradek.compare.wait.ms"]));
    }
    // Only now, because the restart of the source would interrupt the other tables' comparisons.
    const changes = Object.fromEntries(requested.map((topic) => [REREAD_REQUEST + topic, randomUUID()]));
    if (requested.length > 0) await herder.patch(this.#config[COMPARE_SOURCE], changes);
  }

  async #remedyOf({ result, topics }: TableCheck, source: RawConfig): Promise<Remedy> {
    const has = (name: string, value: string): boolean => source[name]?.trim().toLowerCase() === value;
    if (!result.canBeReread) return "keyless";
    if (has("errors.tolerance", "all")) {
      // A snapshot would skip the same records, and the sink would then remove their rows.
      const { tasks } = await this.#parts.herder.status(this.#config[COMPARE_SOURCE]);
      if (tasks.some((task) => mayHaveState(task, topics, "incomplete"))) return "skipping";
    }
    return topics.every((topic) => takesRequests(source, topic)) ? "auto" : "manual";
  }

  /** Attempts that have scanned the table and come to nothing get rarer, down to one for each interval. */
  #delay({ check }: TableJob, failure: unknown): void {
    const { "odradek.compare.wait.ms": waitMs, "odradek.compare.interval.ms": intervalMs } = this.#config;
    const [{ table }, isFailure] = [check.result, !(failure instanceof Postponed)];
    const count = (this.#delays.get(table)?.count ?? 0) + Number(check.hasRun);
    const untilMs = performance.now() + (check.hasRun ? exponentialBackoffMs(waitMs, count - 1, intervalMs) : 0);
    const reason = `its comparison ${isFailure ? "has failed" : "is postponed"}: ${this.#shown(failure)}`;
    if (check.hasRun) this.#parts.run.log(isFailure ? "warn" : "info", `Table ${JSON.stringify(table)}: ${reason}`);
    this.#delays.set(table, { reason, isFailure, count, untilMs });
  }

  /** Runs the table's next round, if the connectors have caught up with its last one. @throws Postponed */
  async #advance(job: TableJob, catchUpMs: number): Promise<Verdict | null> {
    const [{ context }, { check, rounds }] = [this.#parts, job];
    const waitedMs = performance.now() - job.roundEndMs - this.#config["odradek.compare.wait.ms"];
    if (rounds.length > 0 && waitedMs < 0) return null;
    const sourceLagMs = await this.#gate(check.topics);
    if (rounds.length > 0) {
      if (job.ends === null && sourceLagMs <= waitedMs) {
        job.ends = new Map();
        for (const topic of check.sinkTopics) job.ends.set(topic, await readingEnds(context, topic));
        // The time limit starts again, because other tables' rounds may have used it up.
        job.roundEndMs += waitedMs;
        context.requestCommit();
        return null;
      }
      let isWritten = job.ends !== null;
      for (const [topic, ends] of job.ends ?? []) isWritten &&= await hasCommitted(context, topic, ends);
      if (!isWritten && waitedMs > catchUpMs) throw new Postponed(`the ${job.ends ? "sink" : "source"} is behind`);
      if (!isWritten && job.ends !== null) context.requestCommit();
      if (!isWritten) return null;
    }
    const delay = this.#delays.get(check.result.table);
    if (delay?.isFailure === false) {
      delay.reason = "its comparison is under way";
      this.#publish();
    }
    await check.runRound();
    if (check.result.error !== null) throw new Error(check.result.error);
    // After a change of the columns, the ledger has started again.
    if (check.result.roundCount === 1) rounds.length = 0;
    rounds.push(check.result);
    [job.roundEndMs, job.ends] = [performance.now(), null];
    return verdictOf(rounds);
  }

  /** Returns the source's lag. @throws Postponed while the copy is expected to differ */
  async #gate(topics: readonly string[]): Promise<number> {
    const { herder, context } = this.#parts;
    let lagMs = 0;
    for (const name of [this.#config[COMPARE_SOURCE], context.connectorName]) {
      const { tasks } = await herder.status(name);
      if (tasks.length === 0 || tasks.some((task) => task.state !== "RUNNING" || task.stalled_since !== undefined))
        throw new Postponed(`connector ${name} is not running, or is stalled`);
      for (const task of tasks) {
        if (mayHaveState(task, topics, "snapshotting")) throw new Postponed("a snapshot is under way");
        lagMs = Math.max(lagMs, task.metrics?.MilliSecondsBehindSource ?? 0);
      }
    }
    this.#gatedMs = performance.now();
    return lagMs;
  }

  async #pace(rows: number, topics: readonly string[]): Promise<void> {
    const nowMs = performance.now();
    this.#pacedMs = Math.max(this.#pacedMs + (1000 * rows) / this.#config["odradek.compare.rows.per.second"], nowMs);
    await this.#sleep(this.#pacedMs - nowMs);
    if (nowMs - this.#gatedMs >= POLL_MS) await this.#gate(topics);
  }

  #sleep(delayMs: number): Promise<void> {
    return sleep(delayMs, undefined, { signal: this.#parts.context.signal });
  }

  #shown(failure: unknown): string {
    return this.#parts.run
      .redact(this.#redact(messageOf(failure)))
      .replace(/\p{Cc}+/gu, " ")
      .slice(0, PROBLEM_CHARACTERS_MAX);
  }

  #publish(): void {
    const tables = [...this.#tables.keys()];
    const states = [...this.#findings].flatMap(([table, finding]) => stateOf(table, finding) ?? []);
    const failed = tables.find((table) => this.#delays.get(table)?.isFailure);
    const warnings = [
      incompleteWarning(states),
      this.#problem,
      failed && `Table ${failed}: ${this.#delays.get(failed)?.reason}`,
    ];
    this.#parts.run.setComparisons(
      tables.map((table) => comparisonOf(table, this.#findings.get(table), this.#delays.get(table)?.reason)),
      states,
      warnings.filter(Boolean).join(". ") || null,
    );
  }
}
