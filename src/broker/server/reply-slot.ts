/** Reserves the position of one request's response, and holds what must be released once that is sent. */
import type { ResponsePart } from "../../../protocol/bytes/file-range.ts";
import type { OutputBudget } from "../apis/handler/output-budget.ts";
import type { RequestTimes } from "../apis/handler/request-metrics.ts";
import type { RequestUsage } from "../quota/request-usage.ts";
import type { RequestLease } from "./request-lease.ts";

export class ReplySlot {
  readonly lease: RequestLease;
  readonly isProduce: boolean;
  /** Null until the handler completes; empty if the request has no response. */
  parts: readonly ResponsePart[] | null = null;
  /** When this slot is next, the connection closes instead of sending a reply. */
  closes = false;
  overlaps: boolean;
  /** The request's part of `ReplyQueue.requestBytes`. */
  requestBytes = 0;
  /** If the response counts against the limit of unsent responses: when the client last took any of it. */
  heldSinceMs = Infinity;
  /** How long the request waited for the scheduler, or for response memory. */
  queuedMs = 0;
  /** Null while no client has quotas. */
  usage: RequestUsage | null = null;
  /** Null if no metrics listener is set. */
  times: RequestTimes | null = null;
  /** What the handler has leased for the encoded response. */
  encodingMemory: Uint8Array | null = null;
  /** All that the handler has leased. Small records are in it twice: as they were read, and encoded. */
  leasedBytes = 0;
  #whenSent: (() => void)[] | null = null;
  #sent = false;

  constructor(lease: RequestLease, isProduce: boolean) {
    this.lease = lease;
    this.isProduce = isProduce;
    this.overlaps = isProduce;
  }

  /** Before the handler has completed, this means that the connection is gone. */
  get isSent(): boolean {
    return this.#sent;
  }

  holdMemory(output: OutputBudget, bytes: number, nowMs: number): void {
    this.heldSinceMs = nowMs;
    output.changed(bytes);
    this.afterSent(() => output.changed(-bytes));
  }

  afterSent(run: () => void): void {
    if (this.#sent) run();
    else if (this.#whenSent === null) this.#whenSent = [run];
    else this.#whenSent.push(run);
  }

  /** Called when the reply has been sent or the connection is gone: views can be released. */
  sent(): void {
    this.#sent = true;
    // A Produce handler that has returned keeps no view of its request. Other handlers may.
    if (this.isProduce && this.parts !== null) this.lease.handled();
    this.lease.end();
    if (this.#whenSent === null) return;
    for (const run of this.#whenSent) run();
    this.#whenSent = null;
  }
}
