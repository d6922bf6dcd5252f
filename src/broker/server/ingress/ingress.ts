/**
 * Stands before the server on listeners that take a PROXY header or route by TLS server name (ADR 52). It reads a
 * connection's first bytes, and then hands the connection to the server with the client's address, or forwards it.
 */
import { assert } from "../../../../base/assert.ts";
import type { Cancel, Link, LinkEvents, Ports } from "../../../../base/ports.ts";
import type { IngressSettings } from "../../config/ingress.ts";
import { Connection } from "../connection.ts";
import { RateLimitedLog } from "../rate-limited-log.ts";
import type { RequestObserver } from "../request.ts";
import type { Forwarder } from "./forwarder.ts";
import { NOT_A_SOURCE, type Preamble, type PreambleRules, readPreamble } from "./preamble.ts";
import { ProxiedLink } from "./proxied-link.ts";

/** From the connection to the end of its PROXY header and its ClientHello. */
export const PREAMBLE_MS_MAX = 10_000;
/** For the incomplete preambles of all connections together. */
export const PENDING_BYTES_MAX = 32 << 20;

type Accept = (link: Link) => LinkEvents;

export interface IngressParts {
  readonly ports: Pick<Ports, "clock" | "logger">;
  readonly settings: IngressSettings;
  readonly forwarder: Forwarder;
  readonly forwardingKey: Uint8Array;
  /** Watches the requests of the connections without a server name, on the listeners that route. */
  readonly observeNameless?: RequestObserver;
  /** How many more sockets the server and the ingress together may open. */
  freeSockets(): number;
}

/** A connection whose preamble is incomplete. */
interface Pending {
  readonly link: Link;
  readonly listener: string;
  readonly rules: PreambleRules;
  readonly accept: Accept;
  readonly cancelTimer: Cancel;
  buffer: Uint8Array;
  receivedBytes: number;
  neededBytes: number;
}

const ignored: LinkEvents = { data() {}, drain() {}, closed() {} };
const NO_BYTES = new Uint8Array(0);

export class Ingress {
  readonly #parts: IngressParts;
  readonly #rejections: RateLimitedLog;
  /** Oldest first. */
  readonly #pending = new Set<Pending>();
  #pendingBytes = 0;

  constructor(parts: IngressParts) {
    this.#parts = parts;
    this.#rejections = new RateLimitedLog(parts.ports.clock, (line) => parts.ports.logger.warn(line));
  }

  /** Those that the server does not count. */
  get socketCount(): number {
    return this.#pending.size + this.#parts.forwarder.socketCount;
  }

  /** Returns `accept` itself for a listener that needs no ingress. */
  before(listener: string, accept: Accept): Accept {
    const { proxied, routed } = this.#parts.settings;
    return proxied.has(listener) || routed.has(listener) ? (link) => this.#accept(listener, accept, link) : accept;
  }

  stop(): void {
    for (const pending of this.#pending) this.#close(pending, null);
    this.#parts.forwarder.stop();
  }

  #accept(listener: string, accept: Accept, link: Link): LinkEvents {
    const { ports, settings, forwardingKey } = this.#parts;
    const requiresHeader = settings.proxied.has(listener);
    const rules: PreambleRules = {
      requiresHeader,
      isFromProxy: requiresHeader && settings.sources.some((network) => network.contains(link.remote.host)),
      isTls: link.startTls !== undefined,
      forwardingKey: settings.routed.has(listener) ? forwardingKey : null,
    };
    if (link.remote.host === "") return this.#reject(link, listener, null); // already closed
    // With routing, the peer may also be a broker, which only its signature shows.
    if (!rules.isFromProxy && rules.forwardingKey === null) return this.#reject(link, listener, NOT_A_SOURCE);
    const cancelTimer = ports.clock.after(PREAMBLE_MS_MAX, () => this.#close(pending, timeoutReason(rules)));
    const pending: Pending = {
      link,
      listener,
      rules,
      accept,
      cancelTimer,
      buffer: NO_BYTES,
      receivedBytes: 0,
      neededBytes: 1,
    };
    this.#pending.add(pending);
    this.#makeRoom();
    let next: LinkEvents | null = null;
    return {
      data: (bytes) => {
        if (next !== null) next.data(bytes);
        else if (this.#pending.has(pending)) this.#received(pending, bytes, (events) => (next = events));
      },
      drain: () => next?.drain(),
      closed: () => (next === null ? this.#forget(pending) : next.closed()),
    };
  }

  /** Closes the connections that have waited longest, so that slow ones cannot keep others out. */
  #makeRoom(): void {
    for (const oldest of this.#pending) {
      const hasSockets = this.#parts.freeSockets() >= 0;
      if (hasSockets && this.#pendingBytes <= PENDING_BYTES_MAX) return;
      this.#close(oldest, hasSockets ? "too many connections are incomplete" : "the open file limit is reached");
    }
  }

  #received(pending: Pending, bytes: Uint8Array, handOver: (events: LinkEvents) => void): void {
    const all = this.#append(pending, bytes);
    const preamble = all.length < pending.neededBytes ? null : readPreamble(all, pending.rules);
    if (preamble === null || preamble.kind === "incomplete") {
      pending.neededBytes = preamble?.neededBytes ?? pending.neededBytes;
      this.#makeRoom();
    } else if (preamble.kind === "rejected") this.#close(pending, preamble.reason);
    else {
      this.#forget(pending);
      // A copy, because the server may free the buffer of the bytes that it is given.
      this.#dispatch(pending, preamble, new Uint8Array(all.subarray(preamble.headerBytes)), handOver);
    }
  }

  /** Returns all bytes so far. The buffer doubles, so that single bytes cost no more than one large read. */
  #append(pending: Pending, bytes: Uint8Array): Uint8Array {
    const { buffer, receivedBytes } = pending;
    pending.receivedBytes += bytes.length;
    if (pending.receivedBytes > buffer.length) {
      pending.buffer = new Uint8Array(Math.max(pending.receivedBytes, 2 * buffer.length));
      pending.buffer.set(buffer);
      this.#pendingBytes += pending.buffer.length - buffer.length;
    }
    pending.buffer.set(bytes, receivedBytes);
    return pending.buffer.subarray(0, pending.receivedBytes);
  }

  #dispatch(pending: Pending, preamble: Preamble, received: Uint8Array, handOver: (events: LinkEvents) => void): void {
    const { link, listener, accept } = pending;
    const { forwarder, freeSockets } = this.#parts;
    const { hello, isForwarded } = preamble;
    const client = preamble.client ?? link.remote;
    const serverName = hello?.serverName ?? null;
    if (hello !== null && serverName !== null && forwarder.isForAnother(listener, serverName)) {
      if (isForwarded) this.#reject(link, listener, `it was forwarded here, but ${serverName} is another broker`);
      else if (freeSockets() < 2) this.#reject(link, listener, "the open file limit is reached");
      else {
        const helloBytes = hello.sizeBytes;
        handOver(forwarder.forward({ link, listener, serverName, client, received, helloBytes }) ?? ignored);
      }
      return;
    }
    const serve: Accept = (own) => accept(preamble.client === null ? own : new ProxiedLink(own, client));
    if (link.startTls === undefined) {
      const events = serve(link);
      handOver(events);
      if (received.length > 0) events.data(received);
    } else if (serverName === null) link.startTls(received, (own) => this.#observed(listener, serve(own)));
    else link.startTls(received, (own) => onClose(forwarder.watch({ link: own, listener, serverName }), serve, own));
  }

  /** `events` is no connection if the server has rejected the link. */
  #observed(listener: string, events: LinkEvents): LinkEvents {
    const { settings, observeNameless = null } = this.#parts;
    if (settings.routed.has(listener) && events instanceof Connection) events.observer = observeNameless;
    return events;
  }

  #forget(pending: Pending): void {
    if (!this.#pending.delete(pending)) return;
    pending.cancelTimer();
    this.#pendingBytes -= pending.buffer.length;
    pending.buffer = NO_BYTES;
    assert(this.#pendingBytes >= 0, "each pending byte is released once");
  }

  #close(pending: Pending, reason: string | null): void {
    this.#forget(pending);
    this.#reject(pending.link, pending.listener, reason);
  }

  #reject(link: Link, listener: string, reason: string | null): LinkEvents {
    if (reason !== null) this.#rejections.log(`Closing connection from ${link.remote.host} on ${listener}: ${reason}`);
    link.destroy();
    return ignored;
  }
}

function timeoutReason({ requiresHeader, isTls }: PreambleRules): string {
  const awaited = [...(requiresHeader ? ["PROXY header"] : []), ...(isTls ? ["TLS ClientHello"] : [])];
  return `its ${awaited.join(" and ")} did not arrive within ${PREAMBLE_MS_MAX} ms`;
}

/** Accepts the link, and also calls `run` when it has closed, even if the server rejects it at once. */
function onClose(run: () => void, accept: Accept, link: Link): LinkEvents {
  const events = accept(link);
  return {
    data: (bytes) => events.data(bytes),
    drain: () => events.drain(),
    handshakeFailed: (reason) => events.handshakeFailed?.(reason),
    closed: () => {
      run();
      events.closed();
    },
  };
}
