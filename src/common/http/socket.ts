/**
 * A `Link` as the stream that node:http reads and writes, with back-pressure in both directions. Input reaches the
 * parser in small pieces within the time slice, because one read can hold thousands of requests or chunks.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import { Duplex } from "node:stream";
import { free } from "../../../base/free-buffer.ts";
import type { Cancel, Clock, Link, LinkEvents } from "../../../base/ports.ts";
import { limits } from "./limits.ts";
import { type MemoryBudget, Reservation } from "./memory.ts";
import { freeHeaders, type HttpParser } from "./parser.ts";
import type { TimeSlices } from "./time-slices.ts";

const PIECE_BYTES = 4 << 10;
/** Of a body that nothing reads yet. The parser has no back-pressure: it would buffer all of it in the request. */
const UNREAD_BYTES_MAX = 16 << 10;
/** For the checks of a request, which run after its piece has been parsed. */
const REQUEST_MS = 0.1;
const SCRATCH_BYTES = 192 << 10;

/** All sockets join their chunks here, because a new buffer for each write would never be in the processor's cache. */
let scratch: Buffer | undefined;

export interface SharedResources {
  readonly clock: Clock;
  readonly budget: MemoryBudget;
  readonly slices: TimeSlices;
}

export interface ResponseDelivery {
  /** The connection failed before another request came. A peer that closes it with unread bytes causes that. */
  wasReset: boolean;
}

export const socketOf = (message: IncomingMessage): LinkSocket => message.socket as unknown as LinkSocket;

export class LinkSocket extends Duplex {
  readonly link: Link;
  readonly events: LinkEvents;
  /** Set by node:http. */
  declare readonly parser?: HttpParser | null;
  readonly #clock: Clock;
  readonly #slices: TimeSlices;
  /** For the input that waits, and for incomplete headers. */
  readonly #memory: Reservation;
  readonly #releaseMemory: () => void;
  /** One for each request in progress. */
  readonly #pending = new Set<() => void>();
  readonly #input: Uint8Array[] = [];
  /** Received buffers whose last piece has been pushed. The parser copies what it keeps. */
  readonly #pushed: Uint8Array[] = [];
  #attach: ((socket: LinkSocket) => void) | null;
  #unsent: { bytes: Uint8Array; sentCount: number; done: () => void } | null = null;
  #lastRequest: IncomingMessage | null = null;
  /** Parsed of the request line and headers that are arriving. */
  #headBytes = 0;
  /** At least this much of the next input is a plain body, which costs the parser nothing. */
  #bodyBytes = 0;
  /** Parsed since the headers of the last request, while nothing read its body. */
  #unreadBytes = 0;
  #waitsFor: "parser" | "body reader" | "time" | null = null;
  #isPaused = false;
  #delivery: ResponseDelivery | null = null;
  #progressMs: number;
  #cancelTimer: Cancel = () => {};

  /** `attach` runs before the first input is parsed, so that a burst of new connections keeps to the slices too. */
  constructor(link: Link, { clock, budget, slices }: SharedResources, attach: (socket: LinkSocket) => void) {
    super({ allowHalfOpen: false, decodeStrings: false, highWaterMark: 4 * PIECE_BYTES });
    this.link = link;
    this.#attach = attach;
    this.#clock = clock;
    this.#slices = slices;
    this.#memory = new Reservation(budget, Infinity);
    this.#releaseMemory = this.#memory.hold();
    this.#progressMs = clock.ticksMs();
    this.events = { data: (bytes) => this.#received(bytes), drain: () => this.#flush(), closed: () => this.#closed() };
    this.on("error", () => {}); // without a listener, an error would end the process
    this.once("close", () => this.#freeInput()); // `destroy` can be called while the parser runs
    this.#closeIfIdle();
  }

  get requestCount(): number {
    return this.#pending.size;
  }

  /**
   * Registers a request whose headers have been parsed. `ended` runs once, at the end of the response or of the
   * connection; a pipelined response gets no event for the latter.
   */
  begin(request: IncomingMessage, response: ServerResponse, ended: () => void): void {
    this.#slices.charge(REQUEST_MS);
    this.#lastRequest = request;
    this.#delivery = null;
    this.#headBytes = 0;
    this.#bodyBytes = Math.max(0, Number(request.headers["content-length"] ?? 0) - PIECE_BYTES);
    this.#unreadBytes = 0;
    // Otherwise node:http drops the rest of the body itself, and leaves its chunks to the garbage collector.
    response.prependOnceListener("finish", () => {
      if (!request.complete) request.on("data", free);
    });
    const done = (): void => {
      if (this.#pending.delete(done)) ended();
    };
    this.#pending.add(done);
    if (this.destroyed) done();
    else response.once("close", done);
  }

  /** For the response that is about to be sent. The kernel may take all of it long before the peer does. */
  watchDelivery(): ResponseDelivery {
    this.#delivery ??= { wasReset: false };
    return this.#delivery;
  }

  /** Restarts the idle limit. Single bytes do not, so a client that trickles a request cannot keep its connection. */
  madeProgress(): void {
    this.#progressMs = this.#clock.ticksMs();
  }

  override _read(): void {
    if (this.#waitsFor === "parser") this.#parseLater(false);
  }

  /** The chunks become one write. What the link does not take at once gets a buffer that is freed when it is sent. */
  override _writev(chunks: { chunk: Buffer | string; encoding: BufferEncoding }[], done: () => void): void {
    const size = chunks.reduce((sum, { chunk, encoding }) => sum + Buffer.byteLength(chunk, encoding), 0);
    scratch ??= Buffer.allocUnsafeSlow(SCRATCH_BYTES);
    const bytes = size < SCRATCH_BYTES ? scratch.subarray(0, size) : Buffer.allocUnsafeSlow(size);
    let at = 0;
    for (const { chunk, encoding } of chunks) {
      at += typeof chunk === "string" ? bytes.write(chunk, at, encoding) : chunk.copy(bytes, at);
    }
    this.#unsent = { bytes, sentCount: 0, done };
    this.#flush();
  }

  override _final(done: () => void): void {
    this.link.end();
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#cancelTimer();
    if (this.#unsent !== null) free(this.#unsent.bytes);
    this.#unsent = null;
    this.#releaseMemory();
    for (const run of this.#pending) run();
    this.link.destroy();
    done(error);
  }

  /** After the last response of a connection, its "finish" event must come first: it says that all was sent. */
  #closed(): void {
    if (this.#delivery !== null && this.link.wasReset === true) this.#delivery.wasReset = true;
    if (this.writableEnded && this.#unsent === null) this.#clock.turnEnd(() => this.destroy());
    else this.destroy();
  }

  #received(bytes: Uint8Array): void {
    if (this.destroyed) return;
    this.#input.push(bytes);
    this.#parse();
  }

  #parse(): void {
    for (let pieces = 0; this.#input.length > 0 && this.#waitsFor === null && !this.destroyed; pieces++) {
      if (this.#unreadBytes >= UNREAD_BYTES_MAX && this.#hasUnreadBody) this.#parseWhenRead();
      else if (this.#bodyBytes > 0 || this.#slices.hasTime()) this.#parsePiece();
      else this.#parseLater(pieces > 1);
    }
    if (this.destroyed) return;
    if (this.readableLength === 0) this.#discard(this.#pushed);
    const waitingBytes = this.#input.reduce((sum, { buffer }) => sum + buffer.byteLength, 0);
    if (!this.#memory.tryAdd(waitingBytes + 2 * this.#headBytes - this.#memory.bytes)) return void this.destroy();
    const mustPause = this.#waitsFor !== null;
    if (mustPause === this.#isPaused) return;
    this.#isPaused = mustPause;
    if (mustPause) this.link.pause();
    else this.link.resume();
  }

  get #hasUnreadBody(): boolean {
    return this.#lastRequest?.complete === false && this.#lastRequest.readableFlowing !== true;
  }

  #parseWhenRead(): void {
    this.#waitsFor = "body reader";
    this.#lastRequest?.once("resume", () => this.#parseLater(false));
  }

  #parseLater(hasRun: boolean): void {
    this.#waitsFor = "time";
    this.#slices.later(() => {
      this.#waitsFor = null;
      this.#parse();
    }, hasRun);
  }

  #parsePiece(): void {
    this.#attach?.(this);
    this.#attach = null;
    const bytes = this.#input[0] as Uint8Array;
    const isUnread = this.#hasUnreadBody;
    const length = Math.min(bytes.length, this.#bodyBytes || PIECE_BYTES, isUnread ? UNREAD_BYTES_MAX : Infinity);
    if (isUnread) this.#unreadBytes += length;
    if (length === bytes.length) this.#pushed.push(this.#input.shift() as Uint8Array);
    else this.#input[0] = bytes.subarray(length);
    this.#bodyBytes = Math.max(0, this.#bodyBytes - length);
    if (this.#lastRequest?.complete ?? true) {
      if (this.#headBytes === 0) this.madeProgress();
      this.#headBytes += length;
    }
    if (!this.push(Buffer.from(bytes.buffer, bytes.byteOffset, length))) this.#waitsFor = "parser";
  }

  #discard(received: Uint8Array[]): void {
    for (const { buffer } of received.splice(0)) this.link.discard?.(new Uint8Array(buffer));
  }

  #freeInput(): void {
    this.#discard(this.#pushed);
    this.#discard(this.#input);
    if (this.parser) freeHeaders(this.parser);
  }

  #flush(): void {
    const unsent = this.#unsent;
    if (unsent === null) return;
    const taken = this.link.write(unsent.bytes.subarray(unsent.sentCount));
    if (taken > 0) this.madeProgress();
    unsent.sentCount += taken;
    if (unsent.sentCount < unsent.bytes.length) {
      if (unsent.bytes.buffer === scratch?.buffer) unsent.bytes = new Uint8Array(unsent.bytes);
      return;
    }
    free(unsent.bytes);
    this.#unsent = null;
    unsent.done();
  }

  #closeIfIdle(): void {
    const leftMs = this.#progressMs + limits.idleMs - this.#clock.ticksMs();
    if (leftMs <= 0) this.destroy();
    else this.#cancelTimer = this.#clock.after(leftMs, () => this.#closeIfIdle());
  }
}
