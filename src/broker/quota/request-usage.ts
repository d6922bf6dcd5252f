/** One request's usage of its client's quotas. It is created only while quotas are configured. */
import type { ClientQuotas, Fetcher, QuotaType, Resource } from "./client-quotas.ts";

export class RequestUsage {
  readonly #quotas: ClientQuotas;
  readonly #client: Fetcher;
  readonly #requestBytes: number;
  readonly #startedMs: number;
  /** The time until the handler returned a response or began to wait. */
  #tookMs: number | null = null;
  #chargedMs = 0;
  #fetchBytesMax: number | null = null;
  /** Requests between nodes are exempt from the request quota. */
  readonly #isExempt: boolean;
  /** True once the request time is recorded. */
  #isTimed = false;
  /** How long the connection is muted after this request. */
  waitMs = 0;
  /** The quota that was exceeded; null if none was, or if the throttle time is the controller's. */
  #exceeded: Resource | null = null;

  constructor(quotas: ClientQuotas, client: Fetcher, requestBytes: number, startedMs: number, isFree = false) {
    this.#quotas = quotas;
    this.#client = client;
    this.#requestBytes = requestBytes;
    this.#startedMs = startedMs;
    this.#isExempt = isFree;
  }

  /** The quota that `waitMs` comes from. */
  get throttledBy(): QuotaType {
    return this.#exceeded ?? "ControllerMutation";
  }

  /** The handler begins to wait. Waiting does not count as request time. */
  suspended(): void {
    this.#tookMs = this.#quotas.nowMs() - this.#startedMs;
  }

  /** Adds time that was spent on the request after it began to wait, on any thread. */
  charge(ms: number): void {
    this.#chargedMs += ms;
  }

  /** Records the request's size against the produce quota. */
  produced(): void {
    this.#wait("Produce", this.#quotas.produced(this.#client, this.#requestBytes));
  }

  /**
   * True if a response of this size may be sent. A throttled client gets an empty response instead. `recordBytes` is
   * the size without the response's framing. It is over the fetch's limit only if the first batch is.
   */
  mayFetch(bytesOf: () => number, recordBytes: number): boolean {
    this.#time();
    const largeBatchBytes = recordBytes > this.fetchBytesMax ? recordBytes : 0;
    this.#wait("Fetch", this.#quotas.fetched(this.#client, bytesOf, this.waitMs, largeBatchBytes));
    if (this.waitMs > 0) return false;
    this.#wait("Fetch", this.#quotas.overdrawnMs(this.#client));
    return true;
  }

  /** It stays the same throughout the request. */
  get fetchBytesMax(): number {
    this.#fetchBytesMax ??= this.#quotas.fetchBytesMax(this.#client);
    return this.#fetchBytesMax;
  }

  /** Ends the accounting and returns the response's throttle time: the longer of the quotas' and the handler's. */
  complete(throttleTimeMs: number): number {
    this.#time();
    this.#wait(null, throttleTimeMs);
    if (this.#exceeded !== null) this.#quotas.recordThrottleTime(this.#exceeded, this.#client, this.waitMs);
    return this.waitMs;
  }

  /** Records the request time, once for each request. */
  #time(): void {
    if (this.#isTimed) return;
    this.#isTimed = true;
    if (this.#tookMs === null) this.suspended();
    const tookMs = (this.#tookMs ?? 0) + this.#chargedMs;
    if (this.#isExempt) this.#quotas.recordExemptTime(tookMs);
    else this.#wait("Request", this.#quotas.recordRequestTime(this.#client, tookMs));
  }

  #wait(exceeded: Resource | null, ms: number): void {
    if (ms <= this.waitMs) return;
    this.waitMs = ms;
    this.#exceeded = exceeded;
  }
}
