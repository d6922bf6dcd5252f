/** Outgoing connections on `node:net` and `node:tls`, for a client that runs in a user's process under Node or Bun. */
import { connect, isIP, type Socket } from "node:net";
import { hostname } from "node:os";
import type { DetailedPeerCertificate, TLSSocket } from "node:tls";
import type { Address, ConnectEvents, Link, Net, TlsClient } from "../../../../base/ports.ts";
import { askHttp } from "./http-request.ts";
import { knownAddresses, withKnownAddresses } from "./known-addresses.ts";

export const nodeNet: Net = {
  listen: () => Promise.reject(new Error("A client does not listen.")),
  connect: (address, events, tls) => new NodeLink(address, events, tls),
  expect: (host) => knownAddresses.expect(host),
  ask: askHttp,
  hostName: async () => hostname(),
};

/** Opens a socket, and calls `onReady` when it can carry requests: with TLS, once the server is trusted. */
export type SocketOpener = (address: Address, onReady: () => void) => Socket;

/** For a caller that has its own TLS options or sockets. */
export function nodeNetOver(open: SocketOpener): Net {
  return { ...nodeNet, connect: (address, events) => new NodeLink(address, events, open) };
}

/** During a TLS handshake these mean that the peer or the route has gone, which is worth another attempt. */
const networkErrors: ReadonlySet<string> = new Set([
  "ECONNRESET",
  "ECONNABORTED",
  "EPIPE",
  "ETIMEDOUT",
  "EHOSTUNREACH",
  "ENETUNREACH",
  "ENETDOWN",
]);

export const tlsModule = (): typeof import("node:tls") => require("node:tls");

class NodeLink implements Link {
  readonly remote: Address;
  readonly #socket: Socket;

  constructor(
    { host, port }: Address,
    eventsOf: (link: Link) => ConnectEvents,
    how: TlsClient | SocketOpener | undefined,
  ) {
    this.remote = { host, port };
    const tls = typeof how === "function" ? undefined : how;
    // An opener may call back at once, before the caller of `connect` knows this link.
    const socket =
      typeof how === "function"
        ? how(this.remote, () => void Promise.resolve().then(() => opened()))
        : withKnownAddresses(host, (lookup) =>
            tls === undefined ? connect({ host, port, ...lookup }) : connectTls({ host, port, ...lookup }, tls),
          );
    this.#socket = socket;
    const events = eventsOf(this);
    let state: "connecting" | "handshake" | "open" = "connecting";
    const opened = (): void => {
      state = "open";
      events.opened();
    };
    socket.once("connect", () => {
      socket.setNoDelay(true);
      if (how === undefined) opened();
      else if (state === "connecting") {
        state = "handshake";
        if ("encrypted" in socket) events.handshakeStarted?.();
      }
    });
    socket.once("secureConnect", () => {
      if (tls === undefined) return;
      const reason = whyUntrusted(socket as TLSSocket, host, tls);
      if (reason === null) return opened();
      events.handshakeFailed?.(reason);
      socket.destroy();
    });
    socket.on("data", (bytes: Buffer) => events.data(new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length)));
    socket.on("error", ({ code = "", message }: NodeJS.ErrnoException) => {
      if (code === "ECONNREFUSED") events.refused?.();
      else if (code.startsWith("ERR_SSL_") || (state === "handshake" && !networkErrors.has(code))) {
        events.handshakeFailed?.(message);
      }
    });
    socket.once("close", () => events.closed());
  }

  get local(): Address {
    return { host: this.#socket.localAddress ?? "", port: this.#socket.localPort ?? 0 };
  }

  /** Takes everything: the caller bounds its requests in flight. It may reuse the bytes, so they are copied. */
  write(bytes: Uint8Array): number {
    if (!this.#socket.writable) return 0;
    this.#socket.write(Buffer.from(bytes));
    return bytes.length;
  }

  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  end(): void {
    this.#socket.end();
  }

  destroy(): void {
    this.#socket.destroy();
  }
}

/** The certificate is judged by `whyUntrusted`, before anything is sent. */
function connectTls(to: Address, { identity, trusted, versions, ciphers }: TlsClient): TLSSocket {
  return tlsModule().connect({
    ...to,
    ...(isIP(to.host) === 0 ? { servername: to.host } : {}),
    ...(identity === null ? {} : { key: identity.key, cert: identity.certificates }),
    // As in Java, every certificate in a trust store is an anchor, self-signed or not.
    ...(trusted === null ? {} : { ca: trusted, allowPartialTrustChain: true }),
    ...(ciphers === null ? {} : { ciphers: ciphers.join(":") }),
    minVersion: versions.includes("TLSv1.2") ? "TLSv1.2" : "TLSv1.3",
    maxVersion: versions.includes("TLSv1.3") ? "TLSv1.3" : "TLSv1.2",
    rejectUnauthorized: false,
    checkServerIdentity: () => undefined,
  });
}

function whyUntrusted(socket: TLSSocket, host: string, { isTrustedChain, checksHost }: TlsClient): string | null {
  const leaf = socket.getPeerCertificate(true);
  if (leaf?.raw === undefined) return "the server sent no certificate";
  const isTrusted = isTrustedChain?.(chainOf(leaf), socket.authorized, Date.now()) ?? socket.authorized;
  if (!isTrusted) return `the certificate is not trusted (${socket.authorizationError ?? "by the trust store"})`;
  return checksHost ? (tlsModule().checkServerIdentity(host, leaf)?.message ?? null) : null;
}

function chainOf(leaf: DetailedPeerCertificate): Uint8Array[] {
  const chain = new Set<DetailedPeerCertificate>();
  for (let each = leaf; each?.raw !== undefined && !chain.has(each); each = each.issuerCertificate) chain.add(each);
  return Array.from(chain, ({ raw }) => raw);
}
