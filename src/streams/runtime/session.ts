/**
 * The tasks of an instance with the producer that they share. After a fencing or an outage the whole session is
 * discarded, with everything that it has not committed, and a new one starts from the committed offsets.
 */

import { messageOf } from "../../../base/message-of.ts";
import type { Clock } from "../../../base/ports.ts";
import { deleteRecords } from "../../client/admin/leaders.ts";
import { StreamsError } from "../errors.ts";
import type { TaskHost } from "../task/task.ts";
import type { Plan, Subtopology } from "../topology/plan.ts";
import { ActiveTask, type TaskContext } from "./active-task.ts";
import { type Assignment, type GroupMember, splitTaskId } from "./group-member.ts";
import { type CheckpointScope, neededCheckpoint } from "./restore.ts";
import type { Signal } from "./signal.ts";
import { StandbyTask } from "./standby-task.ts";
import type { OpenTransaction, TransactionLimit } from "./transaction-limit.ts";
import type { Committer, Writer } from "./writer.ts";

export interface SessionOptions extends Omit<TaskContext, "host" | "coordinator" | "firstKeys"> {
  readonly plan: Plan;
  readonly membership: GroupMember;
  readonly signal: Signal;
  readonly limit: TransactionLimit;
  /** When the instance joined its group. */
  readonly startedAtMs: number;
  readonly host: Pick<TaskHost, "failures" | "globals" | "plan">;
}

/** How long the tasks may hold the event loop. */
const SLICE_MS = 10;
/** Records of one task before the next one has its turn, and the clock is read. */
const RECORDS_PER_TURN = 64;
/** How often the stores write a checkpoint, if it is worth its cost. */
export const CHECKPOINT_INTERVAL_MS = 10_000;
/** Also the resolution of `max.task.idle.ms`. */
const IDLE_WAIT_MS = 100;
const ABSENT_INPUT_INTERVAL_MS = 10_000;

export class Session {
  readonly tasks = new Map<string, ActiveTask>();
  readonly standbys = new Map<string, StandbyTask>();
  readonly writer: Writer;
  processedRecords = 0;
  readonly #options: SessionOptions;
  readonly #clock: Clock;
  readonly #context: TaskContext;
  readonly #host: Omit<TaskHost, "cacheBytesMax"> & { cacheBytesMax: number };
  readonly #losses: number;
  readonly #committer: Committer;
  #assignment: Assignment | null = null;
  #failure: unknown = null;
  #turn = 0;
  #uncommittedRecords = 0;
  /** When the work since the last commit began. */
  #begunAtMs: number;
  #processingMs = 0;
  #commitAtMs: number;
  #checkpointAtMs: number;
  #purgeAtMs: number;
  #metadataAtMs = 0;

  constructor(options: SessionOptions) {
    const { settings, membership, writer, signal } = options;
    this.#options = options;
    this.#clock = options.client.ports.clock;
    this.writer = writer;
    this.#losses = membership.losses;
    this.#committer = membership.committer(this.#losses);
    this.#begunAtMs = this.#clock.ticksMs();
    this.#commitAtMs = this.#clock.ticksMs() + settings.commitIntervalMs;
    this.#checkpointAtMs = this.#clock.ticksMs() + CHECKPOINT_INTERVAL_MS;
    this.#purgeAtMs = this.#clock.ticksMs() + settings.purgeIntervalMs;
    this.#host = {
      ...options.host,
      applicationId: settings.applicationId,
      asyncTimeoutMs: settings.pollIntervalMsMax,
      idleMs: settings.idleMs,
      cacheBytesMax: settings.cacheBytes,
      clock: this.#clock,
      nowMs: () => this.#clock.nowMs(),
      wake: () => signal.notify(),
      requestCommit: () => {
        this.#commitAtMs = 0;
      },
      send: settings.failures.continuesAfter.process
        ? (topic, record, partition, node, origin) =>
            writer.send(topic, record, partition, (cause) =>
              options.host.failures.failed("process", node, origin, cause),
            )
        : (topic, record, partition) => writer.send(topic, record, partition),
      timeProblemOf: settings.failures.continuesAfter.process
        ? (topic, ms) => writer.timeProblemOf(topic, ms)
        : undefined,
      checkRow: settings.failures.continuesAfter.process
        ? (topic, key, value) => writer.checkRow(topic, key, value)
        : undefined,
      prepare: (topic) => writer.prepare([topic]),
      partitionCount: (topic) => options.reader.metadata.topics.get(topic)?.partitions.length ?? 1,
      changelog: (topic, partition) => writer.changelog(topic, partition),
    };
    this.#context = { ...options, host: this.#host, coordinator: membership.coordinator, firstKeys: new Map() };
  }

  /** It has its assignment, and all its tasks process. */
  get isRunning(): boolean {
    const { target } = this.#options.membership;
    return (
      target !== null &&
      target === this.#assignment &&
      this.tasks.size === target.active.length &&
      [...this.tasks.values()].every(({ state }) => state === "running")
    );
  }

  get openTransaction(): OpenTransaction {
    const positions = this.#running().flatMap((each) => each.uncommittedFrom ?? []);
    return { positions, durationMs: this.#clock.ticksMs() - this.#begunAtMs, processingMs: this.#processingMs };
  }

  /** One round of work. Resolves with how long to wait for the next one, unless something happens before. */
  async step(): Promise<number> {
    const { membership, writer } = this.#options;
    this.#check();
    const { target } = membership;
    const hasNewInput = this.#watchAbsentInputs();
    if (target !== null && (target !== this.#assignment || hasNewInput)) await this.#reconcile(target);
    const hasWorked = [this.#restore(), this.#process()].includes(true);
    this.#options.reader.fetch();
    const running = this.#running();
    const stores = running.flatMap(({ restorations }) => restorations.map(({ store }) => store.bytes));
    const needed = neededCheckpoint(stores);
    const isStarting = running.some((each) => each.hasUncommittedStart);
    const isDue = this.#clock.ticksMs() >= this.#commitAtMs || isStarting || this.#isAtLimit;
    if (needed !== null || writer.needsCommit || isDue) await this.commit(needed);
    else if (writer.isFull) await writer.waitForSpace();
    if (hasWorked || isStarting) return 0;
    const punctuateMs =
      Math.min(...running.map(({ task }) => task.wallClockPunctuations.nextDueMs)) - this.#clock.nowMs();
    return Math.max(1, Math.min(IDLE_WAIT_MS, punctuateMs, this.#commitAtMs - this.#clock.ticksMs()));
  }

  /** Commits all tasks together, because they share a transaction. */
  async commit(checkpoint: CheckpointScope | null): Promise<void> {
    const { settings, writer, signal } = this.#options;
    const running = this.#running();
    while (running.map(({ task }) => task.flush()).includes(false)) {
      await signal.wait(IDLE_WAIT_MS);
      this.#check();
    }
    if (writer.hasSent || running.some(({ hasUncommittedInput }) => hasUncommittedInput)) {
      // All offsets, also unchanged ones: they are what makes the coordinator check that the member owns the tasks.
      // They also replace the offsets of an earlier transaction's request that has arrived late.
      const offsets = running.map((each) => each.offsets());
      await writer.commit(this.#committer, offsets.flat());
      this.#options.limit.committed(this.#uncommittedRecords, this.#clock.ticksMs() - this.#begunAtMs);
      for (const [index, each] of running.entries()) each.committed(offsets[index] ?? []);
    }
    this.#uncommittedRecords = 0;
    this.#processingMs = 0;
    // From its end, so that slow commits still leave a whole interval for processing.
    this.#commitAtMs = this.#clock.ticksMs() + settings.commitIntervalMs;
    if (checkpoint !== null || this.#clock.ticksMs() >= this.#checkpointAtMs) {
      for (const each of this.#all()) each.checkpoint(checkpoint === "all");
      this.#checkpointAtMs = this.#clock.ticksMs() + CHECKPOINT_INTERVAL_MS;
    }
    if (this.#clock.ticksMs() >= this.#purgeAtMs) this.#cleanUp(running);
  }

  /** Without a commit. */
  async close(): Promise<void> {
    if (this.writer.hasRejections) this.#options.limit.lost();
    this.writer.close();
    const closed = await Promise.allSettled(this.#all().map((each) => each.close()));
    this.tasks.clear();
    this.standbys.clear();
    for (const each of closed)
      if (each.status === "rejected") this.#options.warn(`Failed to close a task: ${messageOf(each.reason)}`);
  }

  /** Ends a wait for asynchronous functions. */
  fail(failure: unknown): void {
    this.#failure ??= failure;
    this.#options.signal.notify();
  }

  get #isAtLimit(): boolean {
    return this.#uncommittedRecords >= this.#options.limit.records;
  }

  #check(): void {
    if (this.#failure !== null) throw this.#failure;
    this.writer.check();
    this.#committer.requireTasks();
  }

  #all(): (ActiveTask | StandbyTask)[] {
    return [...this.tasks.values(), ...this.standbys.values()];
  }

  #running(): ActiveTask[] {
    return [...this.tasks.values()].filter(({ state }) => state === "running");
  }

  /** A partition added to the smaller of two merged topics belongs to an existing task: no assignment follows. */
  #watchAbsentInputs(): boolean {
    const { reader, settings } = this.#options;
    const waiting = this.#running().filter(({ absentTopics }) => absentTopics.length > 0);
    if (waiting.length > 0 && this.#clock.ticksMs() >= this.#metadataAtMs) {
      const ageMs = Math.min(settings.consumer.int("metadata.max.age.ms", Infinity), ABSENT_INPUT_INTERVAL_MS);
      this.#metadataAtMs = this.#clock.ticksMs() + ageMs;
      // The fetches of the same topics report a failure.
      reader.metadata.refresh([...new Set(waiting.flatMap(({ absentTopics }) => absentTopics))]).catch(() => {});
    }
    return waiting.some(({ hasNewInput }) => hasNewInput);
  }

  async #reconcile(target: Assignment): Promise<void> {
    const { membership } = this.#options;
    // The target may change during the waits below, and its tasks are opened all the same.
    membership.own(membership.claims, this.#losses);
    const [active, standby] = [new Set(target.active), new Set([...target.standby, ...(target.warmUp ?? [])])];
    const revoked = [...this.tasks].filter(
      ([id, each]) => !active.has(id) || each.hasNewInput || !each.reads(target.matched),
    );
    if (revoked.length > 0) await this.commit("all");
    for (const [id, each] of [...revoked, ...[...this.standbys].filter(([id]) => !standby.has(id) || active.has(id))]) {
      this.tasks.delete(id);
      this.standbys.delete(id);
      await each.close();
    }
    for (const id of [...active, ...standby]) {
      if (this.tasks.has(id) || this.standbys.has(id) || this.#options.waiting.has(id)) continue;
      const [subtopology, partition] = this.#placeOf(id);
      if (active.has(id))
        this.#open(this.tasks, id, new ActiveTask(this.#context, subtopology, partition, target.matched));
      else this.#open(this.standbys, id, new StandbyTask(this.#context, subtopology, partition));
    }
    const cached = [...this.tasks.values()].filter(({ task }) =>
      [...task.stores.values()].some((each) => each.isCached),
    );
    this.#host.cacheBytesMax = this.#options.settings.cacheBytes / Math.max(1, cached.length);
    this.#assignment = target;
    membership.own(target, this.#losses);
  }

  #placeOf(id: string): [Subtopology, partition: number] {
    const { subtopologyId, partition } = splitTaskId(id);
    const subtopology = this.#options.plan.subtopologies.find((each) => each.id === subtopologyId);
    if (subtopology !== undefined) return [subtopology, partition];
    throw new StreamsError(`The group runs another topology, which has the task ${id}.`);
  }

  #open<Kind extends ActiveTask | StandbyTask>(tasks: Map<string, Kind>, id: string, added: Kind): void {
    tasks.set(id, added);
    added.open().then(
      () => this.#options.signal.notify(),
      (failure) => {
        if (tasks.get(id) === added) this.fail(failure);
      },
    );
  }

  #restore(): boolean {
    const isRestoring = (each: ActiveTask | StandbyTask): boolean =>
      each instanceof StandbyTask || each.state === "restoring";
    const restoring = this.#all().filter(isRestoring);
    if (restoring.length === 0) return false;
    const endMs = this.#clock.ticksMs() + SLICE_MS;
    let hasWorked = false;
    for (let hasMoved = true; hasMoved && this.#clock.ticksMs() < endMs; hasWorked ||= hasMoved) {
      hasMoved = restoring.map((each) => isRestoring(each) && each.restore()).includes(true);
    }
    // All that these hold is committed. A task that has just started may have rewritten rows.
    const unchanged = restoring.filter(isRestoring);
    const stores = unchanged.flatMap(({ restorations }) => restorations.map(({ store }) => store.bytes));
    const needed = neededCheckpoint(stores);
    if (needed !== null) for (const each of unchanged) each.checkpoint(needed === "all");
    return hasWorked;
  }

  #process(): boolean {
    const tasks = this.#running().flatMap(({ task, awaitsFirstCommit }) => (awaitsFirstCommit ? [] : task));
    const startMs = this.#clock.ticksMs();
    const endMs = startMs + SLICE_MS;
    if (this.#uncommittedRecords === 0 && !this.writer.hasSent) this.#begunAtMs = startMs;
    let hasWorked = tasks.map((task) => task.poll()).includes(true);
    for (let idleTurns = 0; idleTurns < tasks.length && !this.writer.isFull && !this.#isAtLimit;) {
      const task = tasks[this.#turn++ % tasks.length] as (typeof tasks)[number];
      const countMax = Math.min(RECORDS_PER_TURN, this.#options.limit.records - this.#uncommittedRecords);
      let count = 0;
      // A slow function must not keep the heartbeats waiting for a whole turn.
      while (count < countMax && task.processNext()) if (++count % 8 === 1 && this.#clock.ticksMs() >= endMs) break;
      this.processedRecords += count;
      this.#uncommittedRecords += count;
      hasWorked ||= count > 0;
      idleTurns = count === 0 ? idleTurns + 1 : 0;
      if (count > 0 && this.#clock.ticksMs() >= endMs) break;
    }
    this.#processingMs += this.#clock.ticksMs() - startMs;
    return hasWorked;
  }

  #cleanUp(running: readonly ActiveTask[]): void {
    const { client, directory, settings, warn } = this.#options;
    this.#purgeAtMs = this.#clock.ticksMs() + settings.purgeIntervalMs;
    this.writer.refreshRules();
    // After a long stop all files are old, and their tasks may be about to return.
    if (this.#clock.ticksMs() - this.#options.startedAtMs >= settings.cleanupDelayMs)
      directory.deleteUnused(new Set([...this.tasks.keys(), ...this.standbys.keys()]), settings.cleanupDelayMs);
    const failed = (failure: unknown): void => {
      if (!client.isClosed) warn(`Cannot delete the processed records of a repartition topic: ${messageOf(failure)}`);
    };
    deleteRecords(
      client,
      running.flatMap((each) => each.purgeable()),
    ).then((results) => [...results.values()].filter((each) => each instanceof Error).forEach(failed), failed);
  }
}
