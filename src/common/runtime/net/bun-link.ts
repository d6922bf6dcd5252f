/** Adapts a Bun socket to the network port. */
import { free } from "../../../../base/free-buffer.ts";
import type { Address, Link, LinkEvents } from "../../../../base/ports.ts";

export type Socket = Bun.Socket<BunLink | undefined>;

const DISCARDED_BYTES_MIN = 8 << 10;

/** The events of every socket; `open` differs between the ways to get one. */
export const handlers = {
  binaryType: "uint8array",
  data: (socket: Socket, bytes: Uint8Array) => socket.data?.events?.data(bytes),
  drain: (socket: Socket) => socket.data?.events?.drain(),
  close: (socket: Socket, error?: Error) => socket.data?.ended(Boolean(error)),
  error: (_: Socket, failure: unknown) => failed(failure),
} as const;

/** Of the connection, then `close` follows; or what one of the handlers above has thrown, which is a bug like any other. */
function failed(failure: unknown): void {
  if ((failure as { syscall?: unknown }).syscall !== undefined) return;
  queueMicrotask(() => {
    throw failure;
  });
}

export class BunLink implements Link {
  events: LinkEvents | null = null;
  remote: Address = { host: "", port: 0 };
  local: Address = { host: "", port: 0 };
  #socket: Socket | null = null;
  wasReset = false;
  #closed = false;
  #isEnding = false;
  #isPaused = false;
  #isPeerGone = false;

  get isClosed(): boolean {
    return this.#closed;
  }

  get descriptor(): number | null {
    if (this.#socket === null || this.#closed || this.#isEnding || "tls" in this) return null;
    const { fd } = this.#socket as unknown as { fd: number };
    return fd >= 0 ? fd : null;
  }

  /** `like`: of another one, taken where it is the same. False where the link was destroyed before it opened. */
  opened(socket: Socket, like: Address = this.local): boolean {
    if (this.#closed) {
      socket.terminate();
      return false;
    }
    socket.data = this;
    socket.setNoDelay(true);
    socket.setKeepAlive(true);
    this.#socket = socket;
    this.remote = { host: plainHost(socket.remoteAddress), port: socket.remotePort ?? 0 };
    const local = { host: plainHost(socket.localAddress), port: socket.localPort };
    this.local = local.host === like.host && local.port === like.port ? like : local;
    return true;
  }

  /** From now on: the encrypted side of the same connection. */
  carriedBy(socket: Socket): void {
    this.#socket = socket;
  }

  write(bytes: Uint8Array): number {
    if (this.#socket === null || this.#closed) return 0;
    const taken = this.#socket.write(bytes);
    if (taken >= 0) return taken;
    this.#isPeerGone ||= !this.#isEnding;
    this.#readIfStranded();
    return 0;
  }

  /**
   * Once a write has consumed the socket's error, Bun notices the peer's end only by reading. That also delivers what
   * the peer sent before it closed.
   */
  #readIfStranded(): void {
    if (this.#isPeerGone && this.#isPaused) setImmediate(() => this.#isPaused && this.resume());
  }

  /** Left to the collector, each large chunk would take fresh pages, whose faults cost more than the copy. */
  discard(received: Uint8Array): void {
    if (received.length >= DISCARDED_BYTES_MIN) free(received);
  }

  pause(): void {
    this.#isPaused = true;
    if (!this.#closed) this.#socket?.pause();
    this.#readIfStranded();
  }

  resume(): void {
    this.#isPaused = false;
    if (!this.#closed) this.#socket?.resume();
  }

  end(): void {
    this.#isEnding = true;
    if (this.#socket === null) this.ended();
    else if (!this.#closed) this.#socket.end();
  }

  destroy(): void {
    if (this.#socket === null) this.ended();
    else if (!this.#closed) this.#socket.terminate();
  }

  ended(wasReset = false): void {
    if (this.#closed) return;
    this.wasReset = wasReset;
    this.#closed = true;
    this.events?.closed();
  }
}

/**
 * An IPv4 peer of a socket for both families appears as ::ffff:10.0.0.1; one that has gone before it was taken in has
 * no address any more, whatever Bun's types say.
 */
function plainHost(host: string | undefined): string {
  if (host === undefined) return "";
  return host.startsWith("::ffff:") && host.includes(".") ? host.slice(7) : host;
}
