/** What happens to a record that fails or is dropped. Neither happens in silence. */

import { AssertionError } from "../../../base/assert.ts";
import { messageOf } from "../../../base/message-of.ts";
import type { Clock } from "../../../base/ports.ts";
import type { NewRecord } from "../../../protocol/records/builder.ts";
import { describePosition, MisplacedKeyError, RecordError, type RecordPosition, StreamsError } from "../errors.ts";
import type { Origin } from "../topology/specs.ts";

export type FailedStep = "decode" | "process";

export interface FailureSettings {
  readonly deadLetterTopic: string | null;
  /** Whether the application goes on with the next record. */
  readonly continuesAfter: Readonly<Record<FailedStep, boolean>>;
  /** `odradek.misplaced.keys` */
  readonly continuesAfterMisplacedKey: boolean;
}

/** Gets the log lines of an instance. `console` is one. */
export interface Logger {
  /** Logs a normal event, such as a rebalance. */
  info(message: string): void;
  /** Logs a problem that the instance goes on after. */
  warn(message: string): void;
}

/** Of a dead letter's message and stack trace, so that they do not make the record too large. */
const HEADER_CHARACTERS_MAX = 4_000;
const WARNING_INTERVAL_MS = 10_000;
const SERDE_RETRY_MS = 1_000;

type SendDeadLetter = (topic: string, record: NewRecord, onRejected: (cause: Error) => void) => void;

export class Failures {
  droppedRecords = 0;
  failedRecords = 0;
  /** False in `TopologyTestDriver`, where a test should fail instead. */
  waitsOutOutages = true;
  readonly settings: FailureSettings;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #send: SendDeadLetter;
  readonly #nextWarningMs = new Map<string, number>();

  constructor(settings: FailureSettings, clock: Clock, logger: Logger, send: SendDeadLetter) {
    this.#clock = clock;
    this.settings = settings;
    this.#logger = logger;
    this.#send = send;
  }

  /** Returns if the application goes on. @throws StreamsError */
  failed(step: FailedStep, node: string, origin: Origin | null, cause: unknown): void {
    // A broken invariant is not the record's fault, and no handler may skip it.
    if (cause instanceof StreamsError || cause instanceof AssertionError) throw cause;
    const error = new RecordError(step, node, origin, cause);
    const { deadLetterTopic, continuesAfter } = this.settings;
    if (!continuesAfter[step]) throw error;
    this.failedRecords++;
    const sentence = error.message.replace(/\.?$/, ".");
    if (deadLetterTopic === null) {
      this.#logger.warn(`${sentence} The record is skipped.`);
      return;
    }
    this.#sendFirstAccepted(deadLetterTopic, deadLetterForms(origin, cause, this.#clock.nowMs()), (failure) => {
      throw new RecordError(
        step,
        node,
        origin,
        `${messageOf(cause)}; its dead letter failed too: ${messageOf(failure)}`,
      );
    });
    if (this.#isDue(`${step} ${node}`)) {
      this.#logger.warn(`${sentence} It goes to ${deadLetterTopic} (${this.failedRecords} records so far).`);
    }
  }

  /** Every instance reads a global table, and outside of any transaction, so its records get no dead letter. */
  failedInGlobalTable(store: string, position: RecordPosition, cause: unknown): void {
    if (cause instanceof StreamsError) throw cause;
    const error = new RecordError("decode", store, position, cause);
    if (!this.settings.continuesAfter.decode) throw error;
    this.failedRecords++;
    this.#logger.warn(`${error.message.replace(/\.?$/, ".")} The record is skipped.`);
  }

  dropped(node: string, origin: Origin | null, reason: string): void {
    this.droppedRecords++;
    if (!this.#isDue(`${reason} ${node}`)) return;
    const what = origin === null ? "a record of a punctuation" : describePosition(origin);
    this.#logger.warn(`${node} dropped ${what}: ${reason} (${this.droppedRecords} dropped so far).`);
  }

  /** A key is in another partition than its state or the records that it joins. @throws StreamsError */
  misplaced(topicOrStore: string, problem: string): void {
    if (!this.settings.continuesAfterMisplacedKey)
      throw new MisplacedKeyError(`${problem} To go on with wrong results instead, set odradek.misplaced.keys=warn.`);
    if (this.#isDue(`misplaced ${topicOrStore}`)) this.#logger.warn(problem);
  }

  /** Resolves when it is time to try the serde's service again. */
  waitForSerde(node: string, cause: unknown): Promise<void> {
    if (this.#isDue(`waiting ${node}`)) this.#logger.warn(`${node} waits for its serde: ${messageOf(cause)}`);
    return new Promise((resolve) => this.#clock.after(SERDE_RETRY_MS, resolve));
  }

  /** A record can be rejected at once, or later by the broker. */
  #sendFirstAccepted(topic: string, forms: readonly (() => NewRecord)[], giveUp: (failure: unknown) => never): void {
    const [first, ...rest] = forms;
    const onRejected = (failure: unknown): void =>
      rest.length === 0 ? giveUp(failure) : this.#sendFirstAccepted(topic, rest, giveUp);
    try {
      this.#send(topic, (first as () => NewRecord)(), onRejected);
    } catch (failure) {
      if (failure instanceof StreamsError) throw failure;
      onRejected(failure);
    }
  }

  #isDue(kind: string): boolean {
    const nowMs = this.#clock.ticksMs();
    if (nowMs < (this.#nextWarningMs.get(kind) ?? 0)) return false;
    this.#nextWarningMs.set(kind, nowMs + WARNING_INTERVAL_MS);
    return true;
  }
}

/** The input's own time or size can be the reason for its failure. Each form leaves out more of it. */
function deadLetterForms(origin: Origin | null, cause: unknown, nowMs: number): (() => NewRecord)[] {
  const without = (omitted: string, rest: Partial<Origin>): NewRecord => {
    const letter = deadLetter(origin && { ...origin, timestamp: -1, ...rest }, cause, nowMs);
    const mark = { key: "__streams.errors.omitted", value: Buffer.from(omitted) };
    return { ...letter, headers: [...(letter.headers ?? []), mark] };
  };
  return [
    () => deadLetter(origin, cause, nowMs),
    () => without("timestamp", {}),
    () => without("timestamp,value", { value: null }),
    () => without("timestamp,value,key,headers", { value: null, key: null, headers: [] }),
  ];
}

/** The input record as it was, with the headers of KIP-1034. */
function deadLetter(origin: Origin | null, cause: unknown, nowMs: number): NewRecord {
  const error = cause instanceof Error ? cause : null;
  const texts = {
    exception: error?.name ?? typeof cause,
    message: messageOf(cause),
    stacktrace: error?.stack ?? "",
    topic: origin?.topic,
    partition: origin?.partition,
    offset: origin?.offset,
  };
  const headers = Object.entries(texts).map(([name, text]) => ({
    key: `__streams.errors.${name}`,
    value: text === undefined ? null : Buffer.from(`${text}`.slice(0, HEADER_CHARACTERS_MAX)),
  }));
  const timestamp = origin === null || origin.timestamp < 0 ? nowMs : origin.timestamp;
  return {
    timestamp,
    key: origin?.key ?? null,
    value: origin?.value ?? null,
    headers: [...(origin?.headers ?? []), ...headers],
  };
}
