/** Sizes a fetch so that its response arrives in time over a slow link. */

const RESPONSE_BYTES_MIN = 16 << 10;

/** The size of a response that a connection carries in a given time, judged by its last large response. */
export class ResponseSize {
  private readonly targetMs: number;
  private sizeBytes = 1 << 20;

  constructor(targetMs: number) {
    this.targetMs = targetMs;
  }

  get bytes(): number {
    return this.sizeBytes;
  }

  /** `elapsedMs` counts from the request. A small response says nothing, because its long poll may have waited. */
  received(sizeBytes: number, elapsedMs: number): void {
    const isLate = elapsedMs > 2 * this.targetMs && sizeBytes >= RESPONSE_BYTES_MIN;
    if (sizeBytes < this.sizeBytes / 2 && !isLate) return;
    const carried = Math.floor((sizeBytes * this.targetMs) / Math.max(1, elapsedMs));
    this.sizeBytes = Math.max(RESPONSE_BYTES_MIN, carried);
  }
}
