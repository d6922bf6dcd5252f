/** What the handlers of an application have seen, and the promises of the consumer that this must satisfy. No I/O. */
import type { Entry } from "../mirror/logs.ts";

export const ORDER = "A2 a message is handed out only after its predecessor is processed";
export const NO_DUPLICATE = "A3 a message is processed again only after a fault";
export const ONE_HANDLER = "A4 without a fault, a partition or key has one handler at a time";
export const NO_OVERLAP = "A11 even after a fault, one instance has one handler at a time for a partition or key";
export const FIRST_POSITION = "A5 no message before the first position, and no aborted one, is handed out";
export const RETRY_DELAY = "A6 a retry waits for its delay";

/**
 * How the handler treats a message. A poison message fails every time, and only the first attempt of `hangs` hangs.
 * `failsUntilCrash` fails more often than `retry` allows; with `concurrency`, also until the other keys have passed it.
 * `hangsForEver` ignores its signal, and hangs at every attempt if it can become a dead letter.
 */
export type Behaviour =
  "quick" | "slow" | "failsOnce" | "failsUntilCrash" | "poison" | "hangs" | "hangsForEver" | "hidden";

export interface ModelMessage {
  /** The message's value. */
  readonly id: string;
  readonly key: string;
  readonly partition: number;
  /** How often the topic had been created again when the message was written. */
  readonly incarnation: number;
  readonly behaviour: Behaviour;
  attempts: number;
  /** In the order of all events: its first attempt, and when it first stopped holding up its successor. */
  beganAt: number;
  passedAt: number;
  failedMs: number;
  isProcessed: boolean;
  /** It was processed and committed before the faults of now, so none of them excuses a duplicate. */
  isSettled: boolean;
  /** It has failed, or its consumer was paused before it was processed. A rebalance does not wait for it. */
  isHeldBack: boolean;
  /** It was processed above one that is held back, and its partition has been assigned again since. */
  mayRepeat: boolean;
}

export interface ModelOptions {
  readonly isKeyed: boolean;
  /** The shortest delay, or 0 if there is none; null without `retryTopics`. */
  readonly retryDelayMs: number | null;
  fail(invariant: string, detail: string): void;
}

export class ApplicationModel {
  /** A fault has occurred since the last `settle`. */
  hasFault = false;
  readonly #options: ModelOptions;
  readonly #messages = new Map<string, ModelMessage>();
  /** Those that were added since the last `settle`, in order. */
  #recent: ModelMessage[] = [];
  /** By instance: the sequences for which it runs a handler. */
  readonly #running = new Map<string, Set<string>>();
  /** The instances that were killed or stuck in a handler before the last `settle`. */
  readonly #abandoned = new Set<string>();
  #eventCount = 0;
  #incarnation = 0;

  constructor(options: ModelOptions) {
    this.#options = options;
  }

  add(partition: number, key: string, behaviour: Behaviour): ModelMessage {
    const id = `m${this.#messages.size}`;
    const progress = { attempts: 0, beganAt: Infinity, passedAt: Infinity, failedMs: -Infinity };
    const flags = { isProcessed: false, isSettled: false, isHeldBack: false, mayRepeat: false };
    const message = { id, key, partition, incarnation: this.#incarnation, behaviour, ...progress, ...flags };
    this.#messages.set(id, message);
    if (behaviour !== "hidden") this.#recent.push(message);
    return message;
  }

  get(id: string | null): ModelMessage {
    return this.#messages.get(id as string) as ModelMessage;
  }

  began(instance: string, message: ModelMessage, isRetry: boolean, nowMs: number): void {
    const { fail, retryDelayMs } = this.#options;
    const { id } = message;
    if (message.behaviour === "hidden") fail(FIRST_POSITION, id);
    if (message.isSettled || (message.isProcessed && !this.hasFault && !message.mayRepeat)) fail(NO_DUPLICATE, id);
    if (isRetry && !this.hasFault && nowMs - message.failedMs < (retryDelayMs ?? 0) - 1) fail(RETRY_DELAY, id);
    message.mayRepeat = false;
    message.attempts++;
    message.beganAt = Math.min(message.beganAt, this.#eventCount++);
    if (isRetry) return;
    const sequence = this.#sequenceOf(message);
    for (const [other, sequences] of this.#running) {
      if (!sequences.has(sequence)) continue;
      if (other === instance) fail(NO_OVERLAP, id);
      if (!this.hasFault && !this.#abandoned.has(other)) fail(ONE_HANDLER, id);
    }
    this.#running.getOrInsertComputed(instance, () => new Set()).add(sequence);
  }

  /**
   * The handler has done its work. One that commits by hand reports this before it commits: from then on another member
   * may get the next message, even if the handler never learns that its commit has succeeded.
   */
  processed(message: ModelMessage): void {
    message.isProcessed = true;
    this.#passed(message);
  }

  failed(message: ModelMessage, nowMs: number): void {
    message.failedMs = nowMs;
    // With retry topics, the message goes there, and its partition goes on.
    if (this.#options.retryDelayMs === null) message.isHeldBack = true;
    else this.#passed(message);
  }

  /** The handler has failed while its consumer stops, which leaves the message to the next owner. */
  givenBack(message: ModelMessage, isRetry: boolean): void {
    message.isHeldBack = true;
    // The retries that have overtaken it come again, and the model does not follow the order of a retry topic.
    this.hasFault ||= isRetry && this.#options.isKeyed;
  }

  /** A later message of its partition is unprocessed, though no message of that one's key keeps failing. */
  holdsUpOtherKeys(message: ModelMessage): boolean {
    const waiting = this.#recent.filter(
      (each) => each.partition === message.partition && each.incarnation === this.#incarnation && !each.isProcessed,
    );
    const failingKeys = new Set(
      waiting.filter(({ behaviour }) => behaviour === "failsUntilCrash").map(({ key }) => key),
    );
    return (
      waiting.includes(message) && waiting.slice(waiting.indexOf(message)).some(({ key }) => !failingKeys.has(key))
    );
  }

  returned(instance: string, message: ModelMessage, isRetry: boolean): void {
    if (!isRetry) this.#running.get(instance)?.delete(this.#sequenceOf(message));
  }

  /** This is no fault: it excuses no duplicate of a message of the new topic. */
  topicRecreated(): void {
    this.#incarnation++;
  }

  /** A rebalance does not wait for the unprocessed messages of these partitions, as when they are paused. */
  holdBack(partitions: readonly number[]): void {
    for (const message of this.#recent)
      message.isHeldBack ||= !message.isProcessed && partitions.includes(message.partition);
  }

  /**
   * A member has been assigned these partitions. With `concurrency`, a partition's offset is that of its oldest
   * unfinished message. If that is held back, the finished ones above it come again, once.
   */
  assigned(partitions: readonly number[]): void {
    if (!this.#options.isKeyed) return;
    for (const partition of partitions) {
      const messages = this.#recent.filter(
        (each) => each.partition === partition && each.incarnation === this.#incarnation,
      );
      const oldest = messages.findIndex(({ isProcessed, isHeldBack }) => !isProcessed && isHeldBack);
      const overtaking = oldest < 0 ? [] : messages.slice(oldest + 1).filter(({ passedAt }) => passedAt < Infinity);
      for (const message of overtaking) message.mayRepeat = true;
      // One that had failed is then in a retry topic twice, which the model does not follow.
      if (this.#options.retryDelayMs !== null && overtaking.some(({ failedMs }) => failedMs > -Infinity))
        this.hasFault = true;
    }
  }

  /** The messages of a log that the application must get. */
  visibleIn(log: readonly Entry[]): ModelMessage[] {
    return log.map(({ value }) => this.get(value)).filter(({ behaviour }) => behaviour !== "hidden");
  }

  /** The messages that were written to the current topic since the last `settle`, and that its logs lack. */
  missingFrom(logs: readonly Entry[]): ModelMessage[] {
    const ids = new Set(logs.map(({ value }) => value));
    return this.#recent.filter(({ id, incarnation }) => incarnation === this.#incarnation && !ids.has(id));
  }

  /** All these logs are processed and committed, and no fault lasts. */
  settle(logs: readonly (readonly Entry[])[]): void {
    const previous = new Map<string, ModelMessage>();
    for (const message of logs.flatMap((log) => this.visibleIn(log))) {
      const predecessor = previous.get(this.#sequenceOf(message));
      if (predecessor !== undefined && message.beganAt < predecessor.passedAt)
        this.#options.fail(ORDER, `${message.id} began before ${predecessor.id} had ended`);
      previous.set(this.#sequenceOf(message), message);
      message.isSettled = true;
    }
    for (const [instance, sequences] of this.#running) if (sequences.size > 0) this.#abandoned.add(instance);
    this.#recent = [];
    this.hasFault = false;
  }

  #passed(message: ModelMessage): void {
    message.passedAt = Math.min(message.passedAt, this.#eventCount++);
  }

  /** Messages with the same result are in order. */
  #sequenceOf({ incarnation, partition, key }: ModelMessage): string {
    return `${incarnation} ${partition} ${this.#options.isKeyed ? key : ""}`;
  }
}
