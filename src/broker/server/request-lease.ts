/**
 * The one owner of a request's bytes, from the socket to the disk (docs/internals/data-path.md). It charges them to the
 * node's limit, and frees them as soon as neither the handler nor a commit round reads them. The next request then
 * reuses the memory while it is still in the processor's cache.
 */
import { assert } from "../../../base/assert.ts";
import type { Lease } from "../../../base/lease.ts";
import type { FrameMemory } from "../../../protocol/frame-cutter.ts";
import type { RequestMemory } from "./request-memory.ts";

/** An upper estimate of the memory overhead per decoded array element. */
const ELEMENT_BYTES = 128;
/** Below this many array elements, the collector keeps up on its own. */
const LARGE_ELEMENTS = 10_000;
/** About 250 bytes in the request, and as many in the response. */
const ELEMENT_GARBAGE_BYTES = 512;
const RETAINED_READ_BYTES_MAX = 128 << 10;

/** A buffer with one or more requests: one read of a socket, or a frame that was assembled from several. */
export interface RequestBuffer {
  readonly bytes: Uint8Array;
  readonly origin: { giveBack(bytes: Uint8Array): void };
  /** The handlers and commit rounds that may read it. */
  readers: number;
}

export class RequestLease implements Lease {
  readonly frame: Uint8Array;
  /** The frame and its decoded objects. */
  chargedBytes: number;
  readonly #memory: RequestMemory;
  readonly #buffer: RequestBuffer;
  /** The connection until `end`, and the callers of `retain`. */
  #holders = 1;
  #isHandled = false;

  constructor(memory: RequestMemory, buffer: RequestBuffer, frame: Uint8Array) {
    this.#memory = memory;
    this.#buffer = buffer;
    this.frame = frame;
    this.chargedBytes = frame.length;
    buffer.readers++;
    memory.charge(frame.length);
  }

  get pool(): FrameMemory {
    return this.#memory;
  }

  /** While a large read is held, the runtime takes fresh pages for the next. Their faults cost more than a copy. */
  get isWorthRetaining(): boolean {
    const { origin, bytes } = this.#buffer;
    return origin === this.#memory || bytes.length <= RETAINED_READ_BYTES_MAX;
  }

  decoded(elements: number): void {
    assert(this.#holders > 0, "a request is decoded before it ends");
    this.chargedBytes += elements * ELEMENT_BYTES;
    this.#memory.charge(elements * ELEMENT_BYTES);
    if (elements >= LARGE_ELEMENTS) this.#memory.addGarbage(elements * ELEMENT_GARBAGE_BYTES);
  }

  /** A handler may still append after its connection has closed. The request then counts again. */
  retain(): void {
    assert(!this.#isHandled, "only a request that is being handled is retained");
    this.#buffer.readers++;
    if (this.#holders++ === 0) this.#memory.charge(this.chargedBytes);
  }

  release(): void {
    this.#stopReading();
    this.end();
  }

  /** The handler keeps no view of the request. Without this call, the buffer is left to the garbage collector. */
  handled(): void {
    if (this.#isHandled) return;
    this.#isHandled = true;
    this.#stopReading();
  }

  /** The response has been sent, or never will be. */
  end(): void {
    assert(this.#holders > 0, "each holder releases a lease once");
    if (--this.#holders === 0) this.#memory.charge(-this.chargedBytes);
  }

  #stopReading(): void {
    const buffer = this.#buffer;
    if (--buffer.readers === 0) buffer.origin.giveBack(buffer.bytes);
  }
}
