/** One run of a task: what its loop and its plugin share. It has the signals to stop and pause, and the clients. */
import { AsyncLocalStorage } from "node:async_hooks";
import type { Client } from "../../client/client.ts";
import type { ClientProperties } from "../../client/properties.ts";
import type { TaskContext } from "../api/connector.ts";
import type { RawConfig } from "../api/settings.ts";
import type { TableComparison, TableState } from "../api/table-state.ts";
import type { Redact } from "./config/config-reader.ts";
import { Stalls } from "./stalls.ts";
import type { Log, TaskId, TaskListener, TaskProgress, TaskStatus } from "./types.ts";

export type Connect = (properties: ClientProperties, warn: (message: string) => void) => Promise<Client>;

export interface RunSurroundings {
  readonly connect: Connect;
  readonly log: Log;
  readonly listener: TaskListener;
}

/** Thrown out of a wait to end a loop that was asked to stop. It does not count as a failure of the task. */
export class Stopped extends Error {}

const WARNING_INTERVAL_MS = 10_000;
const TEXT_CHARACTERS_MAX = 8_000;
/** A status must fit into one record. */
const TABLES_MAX = 300;
const TABLE_TEXT_CHARACTERS_MAX = 600;
const METRICS_MAX = 100;
const TIMER_MS_MAX = 2 ** 31 - 1;
const DROPPED = "total-records-skipped";
const PLUGIN = "the plugin";

/** The run whose plugin has scheduled the current callback. */
const owners = new AsyncLocalStorage<TaskRun>();

/** Call it from the handler of `uncaughtException`. False if the callback that threw belongs to no task. */
export function failOwningTask(cause: unknown): boolean {
  const run = owners.getStore();
  if (run === undefined) return false;
  if (run.isClosed && !run.isPluginBroken) run.log("warn", "A timer or an event handler threw after the task stopped");
  run.isPluginBroken = true;
  run.fail(new Error("A timer or an event handler of the connector threw an error.", { cause }));
  return true;
}

export class TaskRun {
  readonly id: TaskId;
  redact: Redact = (message) => message;
  isPaused: boolean;
  lag: number | null = null;
  /** After an error of a sink it is unknown what it has written, so nothing more is committed. */
  isPluginBroken = false;
  /** Set if the cause of the failure passes, so that the worker starts the task again after this time. */
  restartDelayMs: number | null = null;
  /** See `DeniedRun`. */
  hasDelivered = false;
  /** Null until its settings have been read. */
  retries: { readonly timeoutMs: number; readonly delayMaxMs: number } | null = null;
  /** Called when the task must stop, pause or resume. */
  onChange: () => void = () => {};
  readonly stalls = new Stalls();
  readonly #surroundings: RunSurroundings;
  readonly #abort = new AbortController();
  readonly #clients: Client[] = [];
  readonly #sleepers = new Set<() => void>();
  readonly #metrics = new Map<string, number>();
  #tables: readonly TableState[] = [];
  #pluginTables: readonly TableState[] = [];
  /** What comparisons with the source have found. */
  #differingTables: readonly TableState[] = [];
  #comparisons: readonly TableComparison[] = [];
  #comparisonWarning: string | null = null;
  #pluginDropReason: string | null = null;
  #dropReason: string | null = null;
  #warning: string | null = null;
  #lastError: string | null = null;
  #warnedMs = -Infinity;
  #state: TaskStatus["state"] | null = null;
  #failure: { readonly cause: unknown } | null = null;
  #isClosed = false;

  constructor(id: TaskId, isPaused: boolean, surroundings: RunSurroundings) {
    this.id = id;
    this.isPaused = isPaused;
    this.#surroundings = surroundings;
  }

  get isStopping(): boolean {
    return this.#abort.signal.aborted;
  }

  /** The run has ended or was abandoned: it must store nothing any more. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** The first failure. */
  get failure(): { readonly cause: unknown } | null {
    return this.#failure;
  }

  get progress(): TaskProgress {
    const metrics = Object.fromEntries(this.#metrics);
    const stall = this.isStopping || this.#state === "PAUSED" ? null : this.stalls.current;
    const dropped = this.#dropReason && `Records dropped: ${metrics[DROPPED]}. The last cause: ${this.#dropReason}`;
    // A plugin's warning often repeats the error that it threw.
    const own = this.#warning !== null && stall?.reason.includes(this.#warning) ? null : this.#warning;
    const before = [stall?.reason, own].filter((part) => part).join(" ");
    const warning = [before, this.#comparisonWarning, dropped].reduce((text, part) =>
      text && part ? `${text.replace(/\.$/, "")}. ${part}` : text || part,
    );
    return {
      metrics,
      warning: this.#shown(warning || null),
      ...(stall !== null && { stalledSinceMs: stall.sinceMs }),
      ...(this.#tables.length > 0 && { tables: this.#tables }),
      ...(this.#comparisons.length > 0 && { comparisons: this.#comparisons }),
      lastError: this.#shown(this.#lastError),
      lag: this.lag,
    };
  }

  context(rawConfig: RawConfig): TaskContext {
    return {
      connectorName: this.id.connector,
      taskId: this.id.task,
      rawConfig,
      signal: this.#abort.signal,
      log: (level, message) => this.log(level, message),
      setMetric: (name, value) => {
        if (this.#metrics.has(name) || this.#metrics.size < METRICS_MAX) this.#metrics.set(name, value);
      },
      setWarning: (message, options) => {
        this.#warning = message;
        if (message !== null && options?.isStalled === true) this.stalls.retrying(PLUGIN, message);
        else this.stalls.succeeded(PLUGIN);
      },
      setTables: (tables) => this.#setTables(tables),
      reportDropped: (reason, count) => {
        this.dropped(reason, count);
        this.#pluginDropReason = reason;
      },
    };
  }

  /** Publishes the comparisons of a sink's copies, beside what its plugin reports. Those that are equal come last. */
  setComparisons(all: readonly TableComparison[], differing: readonly TableState[], warning: string | null): void {
    const sorted = all.toSorted((a, b) => Number(a.result === "equal") - Number(b.result === "equal"));
    if (!Bun.deepEquals(sorted, this.#comparisons)) this.#comparisons = sorted;
    [this.#differingTables, this.#comparisonWarning] = [differing, warning];
    this.#mergeTables();
  }

  /** Calls a method of the plugin. Its success ends the stall that its earlier failures caused. */
  async call<T>(name: string, method: () => T | Promise<T>): Promise<T> {
    const result = await this.watch(
      name,
      owners.run(this, async () => await method()),
    );
    this.stalls.succeeded(name);
    return result;
  }

  /** The status has a warning while `work` takes unusually long. */
  async watch<T>(what: string, work: Promise<T>): Promise<T> {
    this.stalls.beginWait(what);
    try {
      return await work;
    } finally {
      this.stalls.endWait(what);
    }
  }

  log(level: Parameters<Log>[0], message: string): void {
    this.#surroundings.log(level, `[${this.id.connector}|task-${this.id.task}] ${this.redact(String(message))}`);
  }

  count(metric: string, amount = 1): void {
    this.#metrics.set(metric, (this.#metrics.get(metric) ?? 0) + amount);
  }

  dropped(reason: string, count = 1): void {
    this.count(DROPPED, count);
    this.#dropReason = reason;
    this.#lastError = reason;
  }

  /** Reports a failure that will be retried. The task counts as stalled until `stalls.succeeded(what)`. */
  retrying(what: string, message: string): void {
    this.stalls.retrying(what, message);
    this.warn(message);
  }

  /** Records a problem that is being retried as the last error. It is logged at most once per WARNING_INTERVAL_MS. */
  readonly warn = (message: string): void => {
    if (this.#isClosed) return;
    this.#lastError = message;
    if (performance.now() - this.#warnedMs < WARNING_INTERVAL_MS) return;
    this.#warnedMs = performance.now();
    this.log("warn", message);
  };

  topicUsed(topic: string): void {
    this.#surroundings.listener.topicUsed?.(this.id, topic);
  }

  /** FAILED and UNASSIGNED are final. */
  report(state: TaskStatus["state"], trace: string | null = null): void {
    if (this.#state === state || this.#state === "FAILED" || this.#state === "UNASSIGNED") return;
    this.#state = state;
    this.#surroundings.listener.statusChanged(this.id, { state, trace: this.#shown(trace) });
  }

  /** Creates a client, which is closed when the run is closed. */
  async connect(properties: ClientProperties): Promise<Client> {
    const client = await this.#surroundings.connect(properties, this.warn);
    this.#clients.push(client);
    if (this.#isClosed) client.close();
    return client;
  }

  setPaused(isPaused: boolean): void {
    if (isPaused === this.isPaused) return;
    this.isPaused = isPaused;
    this.#changed();
  }

  /** Resolves when the task may run. @throws Stopped */
  async waitWhilePaused(): Promise<void> {
    while (this.isPaused && !this.isStopping) {
      this.report("PAUSED");
      await this.sleep(TIMER_MS_MAX);
    }
    if (this.isStopping) throw new Stopped();
  }

  /** Ends early when the task must stop, pause or resume. */
  sleep(delayMs: number): Promise<void> {
    if (this.isStopping) return Promise.resolve();
    return new Promise((resolve) => {
      const wake = (): void => {
        clearTimeout(timer);
        this.#sleepers.delete(wake);
        resolve();
      };
      const timer = setTimeout(wake, Math.min(delayMs, TIMER_MS_MAX));
      this.#sleepers.add(wake);
    });
  }

  /** Makes the loop stop, and the task FAILED. */
  readonly fail = (cause: unknown): void => {
    if (!(cause instanceof Stopped)) this.#failure ??= { cause };
    this.requestStop();
  };

  requestStop(): void {
    if (this.isStopping) return;
    this.#abort.abort(new Stopped("The task is stopping."));
    this.#changed();
  }

  /** Resolves when `requestStop` has been called. */
  async stopRequested(): Promise<void> {
    while (!this.isStopping) await this.sleep(TIMER_MS_MAX);
  }

  /** Closes the clients, so that whatever is still running cannot produce or commit. */
  close(): void {
    this.#isClosed = true;
    this.requestStop();
    for (const client of this.#clients) client.close();
  }

  #setTables(tables: readonly TableState[]): void {
    // All tables are complete, so what the plugin skipped has been replaced. The counter stays.
    if (tables.length === 0 && this.#dropReason === this.#pluginDropReason) this.#dropReason = null;
    this.#pluginTables = tables;
    this.#mergeTables();
  }

  #mergeTables(): void {
    const listed = new Set(this.#pluginTables.map(({ table }) => table));
    const all = [...this.#pluginTables, ...this.#differingTables.filter(({ table }) => !listed.has(table))];
    const { incomplete = [], snapshotting = [] } = Object.groupBy(all, ({ state }) => state);
    this.#metrics.set("IncompleteTables", incomplete.length).set("SnapshottingTables", snapshotting.length);
    const shown = (text: string): string => this.redact(text).slice(0, TABLE_TEXT_CHARACTERS_MAX);
    const tables = [...incomplete, ...snapshotting]
      .slice(0, TABLES_MAX)
      .map((each) => ({ ...each, reason: shown(each.reason), remedy: each.remedy && shown(each.remedy) }));
    if (!Bun.deepEquals(tables, this.#tables)) this.#tables = tables;
  }

  #changed(): void {
    for (const wake of this.#sleepers) wake();
    this.onChange();
  }

  #shown(text: string | null): string | null {
    return text === null ? null : this.redact(String(text)).slice(0, TEXT_CHARACTERS_MAX);
  }
}
