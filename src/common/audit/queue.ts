/** The events on their way to the audit topic. No request waits for them, and every lost one is counted. */

import { messageOf } from "../../../base/message-of.ts";
import type { Cancel, Clock, Logger, Random } from "../../../base/ports.ts";
import { randomUuid } from "../../../base/uuid.ts";
import type { AuditStatus } from "../../../protocol/own/messages/describe-event-loop.ts";
import { type AuditEvent, type Occurrence, shortened } from "./event.ts";

const QUEUED_MAX = 20_000;
/** With texts of the greatest length they are less than the topic's `max.message.bytes`. */
export const BATCH_EVENTS_MAX = 200;
const RETRY_MS = 500;
const GIVE_UP_MS = 300_000;
const REPORT_INTERVAL_MS = 10_000;
const CLOSE_GRACE_MS = 2_000;

const gap: Occurrence = {
  principal: null,
  host: "",
  interface: "kafka",
  category: "change",
  action: "EventsLost",
  resourceType: "",
  resource: "",
  result: "NOT_RECORDED",
};

/** Resolves when the events are committed. */
export type SendEvents = (events: readonly AuditEvent[]) => Promise<void>;

export interface QueueParts {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Pick<Logger, "error">;
}

export class AuditQueue {
  writtenCount = 0;
  lostCount = 0;
  readonly #parts: QueueParts;
  readonly #origin: Pick<AuditEvent, "node">;
  readonly #waiting: { readonly event: AuditEvent; readonly giveUpMs: number }[] = [];
  #send: SendEvents | null = null;
  #sending: Promise<void> | null = null;
  #isClosed = false;
  #unreported = { count: 0, cause: "" };
  /** The losses that no event in the topic tells of yet. */
  #unrecordedCount = 0;
  #lastLoss: { readonly atMs: number; readonly cause: string } | null = null;
  #failure: string | null = null;
  #cancelReport: Cancel | null = null;
  #cancelRetry: Cancel = () => {};

  constructor(parts: QueueParts, origin: Pick<AuditEvent, "node"> = {}) {
    this.#parts = parts;
    this.#origin = origin;
  }

  /** `isMinor`: any client can cause it, so it leaves half of the queue to the changes. */
  add(occurrence: Occurrence, count: number, isMinor = false, timestamp = this.#parts.clock.nowMs()): void {
    const { clock, random } = this.#parts;
    if (this.#isClosed) this.#lose(1, "the process is stopping");
    else if (this.#waiting.length >= (isMinor ? QUEUED_MAX / 2 : QUEUED_MAX)) this.#lose(1, "the queue is full");
    else {
      const event = { id: randomUuid(random), timestamp, ...this.#origin, ...occurrence, count };
      this.#waiting.push({ event, giveUpMs: clock.ticksMs() + GIVE_UP_MS });
      this.#wake();
    }
  }

  start(send: SendEvents): void {
    this.#send = send;
    this.#wake();
  }

  status(): AuditStatus {
    const nowMs = this.#parts.clock.ticksMs();
    const [oldest] = this.#waiting;
    return {
      lostCount: this.lostCount,
      loss: this.#lastLoss && { agoMs: nowMs - this.#lastLoss.atMs, cause: this.#lastLoss.cause },
      waitingCount: this.#waiting.length,
      waitedMs: oldest === undefined ? 0 : nowMs - (oldest.giveUpMs - GIVE_UP_MS),
      failure: this.#failure,
    };
  }

  /** Waits briefly for the events that are queued. */
  async drain(): Promise<void> {
    if (this.#sending === null) return;
    const late = Promise.withResolvers<void>();
    const cancel = this.#parts.clock.after(CLOSE_GRACE_MS, late.resolve);
    await Promise.race([this.#sending, late.promise]);
    cancel();
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelRetry();
    this.#cancelReport?.();
    this.#lose(this.#waiting.splice(0).length, "the process is stopping");
  }

  #wake(): void {
    if (this.#send === null || this.#sending !== null || this.#waiting.length === 0) return;
    this.#sending = this.#sendAll(this.#send).finally(() => {
      this.#sending = null;
      this.#wake();
    });
  }

  async #sendAll(send: SendEvents): Promise<void> {
    const { clock } = this.#parts;
    await undefined; // the request that caused the event goes on first, and its other events join the batch
    while (this.#waiting.length > 0) {
      const events = this.#waiting.slice(0, BATCH_EVENTS_MAX).map(({ event }) => event);
      try {
        await send(events);
        this.writtenCount += this.#waiting.splice(0, events.length).length;
        this.#failure = null;
        this.#recordLosses();
      } catch (cause) {
        if (this.#isClosed) return;
        this.#failure = messageOf(cause);
        const kept = this.#waiting.findIndex(({ giveUpMs }) => giveUpMs > clock.ticksMs());
        this.#lose(this.#waiting.splice(0, kept < 0 ? Infinity : kept).length, messageOf(cause));
        await new Promise<void>((resume) => {
          this.#cancelRetry = clock.after(RETRY_MS, resume);
        });
      }
    }
  }

  /** Whoever reads the topic later must see the gap, also when this process and its counters are gone. */
  #recordLosses(): void {
    if (this.#unrecordedCount === 0 || this.#isClosed || this.#waiting.length >= QUEUED_MAX) return;
    const count = this.#unrecordedCount;
    this.#unrecordedCount = 0;
    this.add(shortened({ ...gap, details: this.#lastLoss?.cause }), count);
  }

  #lose(count: number, cause: string): void {
    this.lostCount += count;
    this.#unrecordedCount += count;
    if (count > 0) {
      this.#unreported = { count: this.#unreported.count + count, cause };
      this.#lastLoss = { atMs: this.#parts.clock.ticksMs(), cause };
    }
    if (this.#cancelReport === null || this.#isClosed) this.#report();
  }

  #report(): void {
    const { count, cause } = this.#unreported;
    this.#cancelReport = null;
    if (count === 0) return;
    this.#unreported = { count: 0, cause: "" };
    this.#parts.logger.error(`Lost ${count} audit event(s): ${cause}`);
    if (!this.#isClosed) this.#cancelReport = this.#parts.clock.after(REPORT_INTERVAL_MS, () => this.#report());
  }
}
