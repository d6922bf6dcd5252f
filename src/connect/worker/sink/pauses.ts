/**
 * The one rule for a record that a sink's target rejects: its partition pauses until the target takes it (ADR 97).
 *
 * Say the target rejects offset 7. That record stays in memory, and is retried at growing intervals. No offset past it
 * is committed. The consumer reads on from 8, but only to look for a record that replaces 7, and keeps none of them.
 * When a retry succeeds, or a replacement is found, the consumer returns to 8, and the task gets the records in order.
 *
 * The loop calls `open`, `put` and `flush` here instead of the task's own. The state outlasts a task as the mark of the
 * committed offset.
 */
import { assert } from "../../../../base/assert.ts";
import { exponentialBackoffMs } from "../../../../base/backoff.ts";
import type { PauseCause, PauseMark } from "../../../../protocol/own/pause-mark.ts";
import { partitionName } from "../../../client/topic-partitions.ts";
import type { SinkTask, SinkTaskContext } from "../../api/connector.ts";
import { RetriableError } from "../../api/errors.ts";
import type { GapKind } from "../../api/gaps.ts";
import type { PauseControl, PausingTask, Rejection, SentOutcome } from "../../api/pauses.ts";
import type { RecordPosition, SinkRecord, TopicPartition } from "../../api/records.ts";
import { Gaps } from "./gaps.ts";
import { LaterChanges, type Rejected, replaces } from "./later-changes.ts";
import { describePause, PauseStatus, remedyOf } from "./pause-status.ts";

export interface MarkedPosition extends RecordPosition {
  readonly mark: PauseMark;
}

/** What the rule needs of the sink's consumer. */
export interface PausedConsumer {
  /** The partition's next record is the one at this position. Unless it `fetches`, it waits there. */
  seek(position: RecordPosition, fetches: boolean): void;
  /** As far as the consumer knows without a request. */
  partitionCount(topic: string): number;
  /** The committed offsets that have a mark. @throws RetriableError */
  committedMarks(partitions: readonly TopicPartition[]): Promise<MarkedPosition[]>;
}

/** The wait before the first retry of a paused record, and the longest one. */
export interface RetryWaitsMs {
  readonly first: number;
  readonly max: number;
}

interface Pause extends Rejected {
  readonly record: SinkRecord;
  readonly rejection: Rejection;
  readonly sinceMs: number;
  /**
   * - `new`: the `put` that rejected the record has not returned, so the consumer has not been moved.
   * - `waiting`: the consumer looks for a replacement.
   * - `retried`: the task has the record once more.
   */
  phase: "new" | "waiting" | "retried";
  /** A later record replaces this one, which is passed over if a retry fails from then on. */
  passedOverFromMs: number;
  attempts: number;
  retryAtMs: number;
}

/** A partition that is paused, or has not caught up since. The offsets are those of `PauseMark`. */
interface Backlog extends TopicPartition {
  readonly beganMs: number;
  pause: Pause | null;
  /** The mark that an earlier task committed for a paused record, until this task has had that record. */
  inherited: MarkedPosition | null;
  /** The topic's partitions when the pause began, or when their growth was last reported. */
  partitions: number;
  /** Retention has deleted the records before this offset, and that was reported. */
  logStart: number;
  lateEnd: number;
  seenEnd: number;
  seenCount: number;
  /** By offset. Only the conflicts outlast the task: the next one may have another target, which has stored nothing. */
  readonly sent: Map<number, SentOutcome>;
  /** A record was passed over, so more may follow, and `LaterChanges` is worth its memory. */
  remembers: boolean;
}

export class Pauses implements PauseControl {
  readonly status: PauseStatus;
  readonly gaps: Gaps;
  readonly #context: SinkTaskContext;
  readonly #consumer: PausedConsumer;
  readonly #retryMs: RetryWaitsMs;
  /** By partition name. */
  readonly #backlogs = new Map<string, Backlog>();
  readonly #later = new LaterChanges();
  #task: PausingTask | undefined;

  constructor(context: SinkTaskContext, consumer: PausedConsumer, retryMs: RetryWaitsMs) {
    this.#context = context;
    this.#consumer = consumer;
    this.#retryMs = retryMs;
    this.status = new PauseStatus(context);
    this.gaps = new Gaps(context, this.status);
  }

  /** When the loop should call `put`, also without records. */
  get retryAtMs(): number {
    return this.#nextRetry?.pause?.retryAtMs ?? Infinity;
  }

  /** The rejected record of each paused partition. */
  get positions(): RecordPosition[] {
    return this.#pauses.map(({ record }) => record.origin);
  }

  pause(record: SinkRecord, rejection: Rejection): void {
    const [name, { offset }] = [partitionName(record.origin), record.origin];
    assert(this.#task !== undefined, "only a task that can retry pauses a partition");
    assert(!this.isPaused(record.origin), "a task leaves out the records of a paused partition");
    const scope = this.#task.scopeOf?.(record) ?? null;
    const rejected: Rejected = { offset, scope, rejection };
    const backlog = this.#backlogOf(record.origin);
    const { pause: earlier, inherited } = backlog;
    if (earlier?.phase === "retried") {
      assert(earlier.offset === offset, "a retry is of the paused record alone");
      // The search left out records that could not end the former rejection. It begins again if some now can.
      const { yieldsToSnapshot, isEndedBy, cause } = earlier.rejection;
      const isWider = (rejection.yieldsToSnapshot && !yieldsToSnapshot) || (isEndedBy && rejection.cause !== cause);
      backlog.pause = { ...earlier, ...rejected, rejection, phase: isWider ? "new" : "waiting" };
      if (rejection.cause !== earlier.rejection.cause) this.#context.requestCommit();
    } else if (!this.#later.hasReplacement(name, rejected)) {
      assert((earlier?.phase ?? "new") === "new", "the task gets no records of a partition that waits");
      const sinceMs = (inherited?.offset === offset && inherited.mark.pause?.sinceMs) || Date.now();
      backlog.pause = {
        ...rejected,
        record,
        rejection,
        sinceMs,
        phase: "new",
        passedOverFromMs: Infinity,
        attempts: 0,
        retryAtMs: Infinity,
      };
      if (rejection.isConflict) backlog.sent.set(offset, "conflict");
    }
  }

  /** The hot path. */
  isPaused(origin: RecordPosition): boolean {
    const pause = this.#find(origin)?.pause;
    return pause != null && origin.offset >= pause.offset + Number(pause.phase === "retried");
  }

  isLate(origin: RecordPosition): boolean {
    return origin.offset < (this.#find(origin)?.lateEnd ?? 0);
  }

  noteSent(origin: RecordPosition, outcome: SentOutcome): void {
    assert(this.isPaused(origin), "only a record behind a pause is delivered again");
    this.#backlogOf(origin).sent.set(origin.offset, outcome);
  }

  sentOutcome(origin: RecordPosition): SentOutcome | undefined {
    return this.#find(origin)?.sent.get(origin.offset);
  }

  addGap(partition: TopicPartition, kind: GapKind, cause: string): void {
    this.gaps.add(partition, kind, cause);
  }

  wasRejected(origin: RecordPosition): boolean {
    return this.#find(origin)?.inherited?.offset === origin.offset;
  }

  /** @throws RetriableError */
  async open(task: SinkTask, partitions: readonly TopicPartition[]): Promise<readonly RecordPosition[]> {
    this.#task = task.pausing;
    const marked = task.pausing === undefined ? [] : await this.#consumer.committedMarks(partitions);
    const starts = (await task.open?.(partitions)) ?? [];
    for (const position of marked) {
      const [backlog, { offset, mark }] = [this.#backlogOf(position), position];
      const start = starts.find((each) => partitionName(each) === partitionName(position))?.offset ?? offset;
      backlog.lateEnd = mark.lateEnd;
      for (const distance of mark.conflicts) backlog.sent.set(offset + distance, "conflict");
      // A task that stores its own offsets may start elsewhere, and then reads other records than those counted.
      if (start === offset) {
        backlog.seenEnd = Math.max(mark.seenEnd, offset + Number(mark.isHeld));
        backlog.seenCount = Math.max(mark.seenCount, Number(mark.isHeld));
      }
      if (!mark.isHeld || start > offset) continue;
      backlog.inherited = position;
      backlog.partitions = mark.pause?.partitions ?? backlog.partitions;
      await this.#checkTopic(backlog, offset);
    }
    return starts;
  }

  /**
   * `fetched` are the records before their conversion, which may have left some out. After a `RetriableError`, call it
   * again with the same records.
   */
  async put(task: SinkTask, records: readonly SinkRecord[], fetched: readonly RecordPosition[]): Promise<void> {
    await this.gaps.settle(task, records);
    await task.put(this.#backlogs.size === 0 ? records : records.filter((record) => !this.#looksAhead(record)));
    if (this.#backlogs.size === 0) return;
    for (const position of fetched) this.#count(position);
    const due = this.#nextRetry;
    if (due?.pause && due.pause.retryAtMs <= performance.now()) await this.#retry(task, due, due.pause);
    for (const backlog of this.#backlogs.values())
      if (backlog.pause?.phase === "new") this.#begin(backlog, backlog.pause);
    this.status.setPauses(this.#pauses);
  }

  /**
   * After a `put` has failed with a `RetriableError`: those of `fetched` that may not be committed yet. Without that, a
   * rebalance or a stop would make the next task write the others again.
   */
  unfinished<Fetched extends RecordPosition>(
    records: readonly SinkRecord[],
    fetched: readonly Fetched[],
  ): readonly Fetched[] {
    const isDone = this.#task?.isDone;
    if (isDone === undefined) return fetched;
    const open = records.filter((record) => this.isPaused(record.origin) || !isDone(record));
    const firsts = new Map(open.toReversed().map(({ origin }) => [partitionName(origin), origin.offset]));
    const { done = [], left = [] } = Object.groupBy(fetched, (each) =>
      each.offset < (firsts.get(partitionName(each)) ?? Infinity) && !this.isPaused(each) ? "done" : "left",
    );
    for (const position of done) this.#count(position);
    return left;
  }

  /** The positions that may be committed, each with its mark if it has one. */
  async flush(task: SinkTask, read: readonly RecordPosition[]): Promise<(RecordPosition | MarkedPosition)[]> {
    const reached = read.map((each) => ({
      ...each,
      offset: Math.min(each.offset, this.#find(each)?.pause?.offset ?? Infinity),
    }));
    for (const position of reached) this.#reached(position);
    await this.gaps.settle(task, []);
    const positions = reached.filter((each) => !this.gaps.holds(each));
    const limits = new Map(positions.map((each) => [partitionName(each), each.offset]));
    return ((await task.flush?.(positions)) ?? positions).flatMap(({ topic, partition, offset }) => {
      const [position, limit] = [{ topic, partition, offset }, limits.get(partitionName({ topic, partition })) ?? -1];
      if (offset < 0 || offset > limit) return [];
      const backlog = this.#find(position);
      return backlog === undefined ? position : { ...position, mark: markOf(backlog, offset, offset === limit) };
    });
  }

  close(partitions: readonly TopicPartition[]): void {
    this.gaps.close(partitions);
    if (this.#backlogs.size === 0) return;
    for (const partition of partitions) this.#forget(partition);
    this.status.setPauses(this.#pauses);
  }

  get #pauses(): Pause[] {
    return [...this.#backlogs.values()].flatMap(({ pause }) => pause ?? []);
  }

  get #nextRetry(): Backlog | undefined {
    let next: Backlog | undefined;
    for (const each of this.#backlogs.values())
      if (each.pause !== null && each.pause.retryAtMs < (next?.pause?.retryAtMs ?? Infinity)) next = each;
    return next;
  }

  #find(partition: TopicPartition): Backlog | undefined {
    return this.#backlogs.size === 0 ? undefined : this.#backlogs.get(partitionName(partition));
  }

  #backlogOf({ topic, partition }: TopicPartition): Backlog {
    return this.#backlogs.getOrInsertComputed(partitionName({ topic, partition }), () => ({
      ...{ topic, partition, pause: null, inherited: null, partitions: this.#consumer.partitionCount(topic) },
      ...{ logStart: 0, lateEnd: 0, seenEnd: 0, seenCount: 0, sent: new Map(), remembers: false },
      beganMs: performance.now(),
    }));
  }

  #forget(partition: TopicPartition): void {
    this.#backlogs.delete(partitionName(partition));
    this.#later.forget(partitionName(partition));
  }

  /** True if the record is behind a pause, and so not for the task yet. */
  #looksAhead(record: SinkRecord): boolean {
    const backlog = this.#find(record.origin);
    const pause = backlog?.pause;
    if (backlog === undefined || pause == null || pause.phase === "new") return false;
    assert(record.origin.offset > pause.offset, "the consumer reads on after the paused record");
    const scope = this.#task?.scopeOf?.(record) ?? null;
    if (scope === null) return true;
    if (backlog.remembers) this.#later.note(partitionName(backlog), record.origin.offset, scope);
    if (!replaces(scope, record, pause)) return true;
    // Say a row waits for its parent, and later gets another one. Its own children may come in between, so it is
    // better written than passed over, and the parent's partition gets some time to catch up.
    const mayBeNeeded = !replaces(scope, null, pause);
    pause.passedOverFromMs = Math.min(pause.passedOverFromMs, mayBeNeeded ? backlog.beganMs + this.#retryMs.max : 0);
    // The replacements of the next rejected records tend to follow, so the search goes on until the retry is due.
    if (!backlog.remembers) pause.retryAtMs = Math.min(pause.retryAtMs, pause.passedOverFromMs);
    return true;
  }

  /**
   * Counts a record up when it is first seen behind a pause, and down when the task has had it. Whatever is left at
   * `seenEnd` was removed from the log in between, by compaction or retention.
   */
  #count(position: RecordPosition): void {
    const [backlog, { offset }] = [this.#find(position), position];
    if (backlog === undefined) return;
    if (!this.isPaused(position)) {
      if (offset < backlog.seenEnd) backlog.seenCount--;
      this.#reached({ topic: position.topic, partition: position.partition, offset: offset + 1 });
    } else if (offset >= backlog.seenEnd) [backlog.seenEnd, backlog.seenCount] = [offset + 1, backlog.seenCount + 1];
  }

  /** The task has had all records before this position. */
  #reached(position: RecordPosition): void {
    const [backlog, { offset }] = [this.#find(position), position];
    if (backlog === undefined) return;
    if (offset > (backlog.inherited?.offset ?? Infinity)) backlog.inherited = null;
    if (offset < backlog.seenEnd || backlog.pause !== null) return;
    if (backlog.seenCount > 0) this.#spoil(backlog, "missed", "records were deleted or compacted while it was paused");
    // Its keys are in another partition too, and the target may since have forgotten what that one has written.
    if (backlog.sent.values().some((outcome) => outcome === "conflict"))
      this.#spoil(
        backlog,
        "reordered",
        "records have waited behind a conflict, and may have undone another partition's deletes",
      );
    backlog.seenCount = 0;
    backlog.sent.clear();
    if (offset >= backlog.lateEnd) this.#forget(backlog);
  }

  #begin(backlog: Backlog, pause: Pause): void {
    const { topic, partition } = backlog;
    [pause.phase, pause.retryAtMs] = ["waiting", performance.now() + this.#retryMs.first];
    this.#later.forget(partitionName(backlog));
    this.#consumer.seek({ topic, partition, offset: pause.offset + 1 }, pause.scope !== null);
    this.#context.requestCommit();
  }

  /** One partition at a time, so that the records of the others flow between two retries. */
  async #retry(task: SinkTask, backlog: Backlog, pause: Pause): Promise<void> {
    const delayMs = exponentialBackoffMs(this.#retryMs.first, ++pause.attempts, this.#retryMs.max);
    pause.retryAtMs = performance.now() + delayMs;
    try {
      // A running task still has the paused record itself.
      await this.#checkTopic(backlog, pause.offset + 1);
      await this.gaps.settle(task, [pause.record]);
      if (!pause.rejection.isConflict) {
        pause.phase = "retried";
        await this.#task?.retry(pause.record);
      }
    } catch (failure) {
      if (!(failure instanceof RetriableError)) throw failure;
      if (pause.phase === "retried") pause.phase = "waiting";
      return this.#context.log(
        "debug",
        `Cannot retry the paused record of ${partitionName(backlog)}: ${failure.message}`,
      );
    }
    // The copy has a gap already. To report that compaction has widened it would spoil the snapshot that ends the wait.
    if (pause.rejection.isWait && pause.rejection.yieldsToSnapshot)
      [backlog.seenEnd, backlog.seenCount] = [pause.offset + 1, 1];
    const isTaken = backlog.pause?.phase === "retried";
    if (!isTaken && performance.now() < pause.passedOverFromMs) {
      if (pause.attempts === 1) this.#context.log("warn", describePause(pause));
      return;
    }
    const { topic, partition } = backlog;
    const outcome = isTaken ? "the target has taken" : "a later record replaces";
    if (pause.attempts > 1)
      this.#context.log("info", `${partitionName(backlog)} goes on: ${outcome} offset ${pause.offset}`);
    backlog.remembers ||= !isTaken;
    [backlog.pause, backlog.inherited] = [null, null];
    backlog.seenCount--;
    this.#consumer.seek({ topic, partition, offset: Math.max(pause.offset + 1, backlog.logStart) }, true);
    this.#context.requestCommit();
  }

  /**
   * Before a paused partition may go on at the offset `next`: finds what has happened to its topic meanwhile.
   * @throws RetriableError
   */
  async #checkTopic(backlog: Backlog, next: number): Promise<void> {
    const ranges = await this.#context.offsetRanges(backlog.topic);
    const range = ranges[backlog.partition];
    if (!range) throw new RetriableError(`The leader of ${partitionName(backlog)} does not report its offsets`);
    // The end is lower if the topic was created again. The backlog then lasts until the consumer has noticed that.
    backlog.lateEnd = Math.max(backlog.lateEnd, range.end);
    if (ranges.length > backlog.partitions) {
      const cause = `the topic went from ${backlog.partitions} to ${ranges.length} partitions while it was paused`;
      this.#spoil(backlog, "reordered", `${cause}, so a row's changes may be applied out of order`);
      backlog.partitions = ranges.length;
    }
    if (range.start <= Math.max(backlog.logStart, next)) return;
    this.#spoil(backlog, "missed", "records were deleted while it was paused");
    [backlog.logStart, backlog.seenEnd, backlog.seenCount] = [range.start, 0, 0];
  }

  #spoil(partition: TopicPartition, kind: GapKind, cause: string): void {
    this.gaps.add(partition, kind, cause);
    this.#context.requestCommit();
  }
}

/** The count of seen records holds only for the offset that the task has reached. */
function markOf(backlog: Backlog, offset: number, isReached: boolean): PauseMark {
  const { pause, inherited, partitions, lateEnd } = backlog;
  const [seenEnd, seenCount] = isReached ? [backlog.seenEnd, Math.max(0, backlog.seenCount)] : [0, 0];
  let cause: PauseCause | null = inherited?.offset === offset ? inherited.mark.pause : null;
  if (pause?.offset === offset) {
    const { sinceMs, rejection } = pause;
    cause = {
      sinceMs,
      partitions,
      cause: `${rejection.publicCause}. The task's status and the worker's log have the details`,
      remedy: remedyOf(rejection),
    };
  }
  const isHeld = cause !== null || inherited?.offset === offset;
  const conflicts = [...backlog.sent].flatMap(([at, kind]) => (at >= offset && kind === "conflict" ? at - offset : []));
  return { isHeld, pause: cause && { ...cause, partitions }, lateEnd, seenEnd, seenCount, conflicts };
}
