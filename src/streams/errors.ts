/** The failures of a Streams application. */
import { messageOf } from "../../base/message-of.ts";

/** Stops the application. No exception handler or dead-letter topic takes it. */
export class StreamsError extends Error {
  override readonly name: string = "StreamsError";
}

/** The topology cannot be built or run. */
export class TopologyError extends StreamsError {
  override readonly name = "TopologyError";
}

/** The store does not exist, or cannot be queried at the moment. */
export class InvalidStateStoreError extends StreamsError {
  override readonly name = "InvalidStateStoreError";
}

/** A service that a serde needs cannot be reached. A running application waits for it. */
export class UnavailableError extends StreamsError {
  override readonly name = "UnavailableError";
}

/** A key is in another partition than its state or the records that it joins. */
export class MisplacedKeyError extends StreamsError {}

/** A record needs a window that the task's store has lost. Another instance may have it. */
export class LostWindowsError extends StreamsError {
  readonly taskId: string;

  constructor(taskId: string, message: string) {
    super(message);
    this.taskId = taskId;
  }
}

/** Where an input record is in Kafka. */
export interface RecordPosition {
  /** The topic that the record was read from. */
  readonly topic: string;
  /** The record's partition. */
  readonly partition: number;
  /** The record's offset in its partition. */
  readonly offset: number;
}

/** A record could not be decoded, or a function threw. `cause` is the original failure. */
export class RecordError extends StreamsError {
  override readonly name = "RecordError";
  /** The topic of the input record; null if a punctuation failed. */
  readonly topic: string | null;
  /** The partition of the input record; null if a punctuation failed. */
  readonly partition: number | null;
  /** The offset of the input record; null if a punctuation failed. */
  readonly offset: number | null;
  /** The name of the node that failed, as in `topology.describe()`. */
  readonly processor: string;

  constructor(step: "decode" | "process", processor: string, position: RecordPosition | null, cause: unknown) {
    const what = position === null ? "a punctuation" : describePosition(position);
    super(`Failed to ${step} ${what} in ${processor}: ${messageOf(cause)}`, { cause });
    this.topic = position?.topic ?? null;
    this.partition = position?.partition ?? null;
    this.offset = position?.offset ?? null;
    this.processor = processor;
  }
}

export function describePosition({ topic, partition, offset }: RecordPosition): string {
  const place = `topic ${topic}, partition ${partition}`;
  return offset < 0 ? `a stored row of ${place}` : `the record of ${place}, offset ${offset}`;
}

/** @throws TopologyError */
export function requireInteger(name: string, value: number, min: number): number {
  if (Number.isSafeInteger(value) && value >= min) return value;
  throw new TopologyError(`${name} must be an integer of at least ${min}, but is ${String(value)}.`);
}

/** A promise would pass for a true predicate, or be stored in place of its value. @throws TopologyError */
export function requireSync(operation: string, ...functions: unknown[]): void {
  for (const each of functions) {
    if (typeof each !== "function") throw new TopologyError(`${operation} needs a function.`);
    if (each.constructor.name.startsWith("Async")) {
      throw new TopologyError(`${operation} needs a synchronous function; do asynchronous work in mapValuesAsync.`);
    }
  }
}

/** A function that is not `async` can return a promise too, and no commit would wait for it. @throws TopologyError */
export function syncResult<T>(operation: string, result: T): T {
  if (typeof result !== "object" || typeof (result as { then?: unknown } | null)?.then !== "function") return result;
  throw new TopologyError(
    `The function of ${operation} returned a promise; do asynchronous work in mapValuesAsync or foreachAsync.`,
  );
}
