/** TCP by Bun: `write` is one system call that says how many bytes it took, and Bun keeps none of the rest. */
import { hostname } from "node:os";
import type { Gssapi } from "../../../../base/gssapi.ts";
import type {
  Address,
  ConnectEvents,
  HttpQuestion,
  Link,
  LinkEvents,
  Listener,
  Net,
  SocketAddress,
  TlsClient,
  TlsServer,
} from "../../../../base/ports.ts";
import { ListenError } from "../../../../base/ports.ts";
import { BunLink, handlers, type Socket } from "./bun-link.ts";
import { clientOptions, contextOf, HANDSHAKE_MS, rawHandlers, TlsLink, tlsHandlers } from "./bun-tls.ts";
import { tryAddresses } from "./first-connection.ts";
import { closeSoon } from "./half-closed.ts";
import { canonicalName } from "./host-name.ts";
import { askHttp } from "./http-request.ts";
import { knownAddresses, needsNoLookup } from "./known-addresses.ts";

/** How often a free port on 127.0.0.1 may turn out to be taken on ::1. */
const PORT_TRIES = 20;

type Accept = (link: Link) => LinkEvents;

export class BunNet implements Net {
  readonly #handshakeMs: number;
  #gssapi: Promise<Gssapi> | null = null;

  /** How long a client may take for the handshake of TLS. */
  constructor(handshakeMs = HANDSHAKE_MS) {
    this.#handshakeMs = handshakeMs;
  }

  hostName(): Promise<string> {
    return canonicalName(hostname());
  }

  ask(question: HttpQuestion): Promise<string> {
    return askHttp(question);
  }

  readonly gssapi: Gssapi = async (call) => {
    this.#gssapi ??= import("../threads/gssapi-threads.ts").then(({ gssapiThreads }) => gssapiThreads());
    return (await this.#gssapi)(call);
  };

  checkTls(tls: TlsServer | TlsClient): void {
    contextOf(tls);
  }

  async listen(address: SocketAddress, accept: Accept, tls?: () => TlsServer): Promise<Listener> {
    const open =
      tls !== undefined && address.defersTls === true
        ? deferredOpening(accept, tls, this.#handshakeMs)
        : opening(accept, tls, this.#handshakeMs);
    if (address.host === "localhost") return listenOnBothLoopbacks(address, open);
    if (address.host === "" || address.host === "0.0.0.0") return listenOnAll(address, open);
    return listenOn(address.host, address, open);
  }

  connect(address: SocketAddress, events: (link: Link) => ConnectEvents, tls?: TlsClient): Link {
    const link = tls === undefined ? new BunLink() : TlsLink.toServer(tls, () => told.opened());
    const told = events(link);
    link.events = told;
    const tlsOptions = tls === undefined ? {} : { tls: clientOptions(tls, address) };
    let hasOpened = false;
    const open = (socket: Socket): void => {
      if (hasOpened) {
        socket.terminate();
        return;
      }
      hasOpened = true;
      tune(socket, address);
      if (!link.opened(socket)) return;
      if (tls === undefined) told.opened();
      else told.handshakeStarted?.();
    };
    const socket = { ...(tls === undefined ? handlers : tlsHandlers), open };
    const attempt = async (hostname: string): Promise<unknown> =>
      Bun.connect<BunLink | undefined>({ hostname, port: address.port, ...tlsOptions, socket });
    const fail = (failures: readonly unknown[]): void => {
      if (!link.isClosed && failures.some((each) => codeOf(each) === "ECONNREFUSED")) told.refused?.();
      link.ended();
    };
    const connectTo = (hosts: readonly string[]): void =>
      tryAddresses(hosts, attempt, () => hasOpened || link.isClosed, fail);
    if (needsNoLookup(address.host)) connectTo([address.host]);
    else {
      // If the address turns out to have changed, the caller connects again.
      knownAddresses
        .resolve(address.host, () => hasOpened || link.ended())
        .then(
          (found) => connectTo(found.map((each) => each.address)),
          () => link.ended(),
        );
    }
    return link;
  }

  expect(host: string): void {
    knownAddresses.expect(host);
  }
}

/** What a listener does with a new socket. */
interface Opening {
  readonly handlers: typeof handlers | typeof rawHandlers;
  readonly open: (socket: Socket) => void;
  /** Not with TLS, whose library takes over the socket. */
  readonly allowHalfOpen: boolean;
}

function opening(accept: Accept, tls: (() => TlsServer) | undefined, handshakeMs: number): Opening {
  let last: Address | undefined;
  const open = (socket: Socket): void => {
    const link = tls === undefined ? new BunLink() : TlsLink.accepted(socket, tls(), last, handshakeMs);
    if (link === null) return;
    if (tls === undefined) link.opened(socket, last);
    last = link.local;
    link.events = accept(link);
  };
  return { handlers: tls === undefined ? handlers : rawHandlers, open, allowHalfOpen: tls === undefined };
}

function deferredOpening(accept: Accept, tls: () => TlsServer, handshakeMs: number): Opening {
  const open = (socket: Socket): void => {
    const link = new BunLink();
    link.opened(socket);
    const startTls: Link["startTls"] = (received, acceptEncrypted) => {
      link.events = null;
      TlsLink.accepted(socket, tls(), link.local, handshakeMs, received)?.handTo(acceptEncrypted);
    };
    link.events = accept(Object.assign(link, { startTls }));
  };
  return { handlers, open, allowHalfOpen: false };
}

function listenOn(
  hostname: string,
  address: SocketAddress,
  { handlers, open, allowHalfOpen }: Opening,
  port = address.port,
): Listener {
  try {
    const socket = { ...handlers, open, ...(allowHalfOpen && { end: closeSoon }) };
    const server = Bun.listen<BunLink | undefined>({ hostname, port, socket, allowHalfOpen });
    tune(server, address);
    return { port: server.port, close: () => server.stop(false) };
  } catch (cause) {
    // Bun.listen gives no code if it cannot resolve the name or create the socket. An IPv6 literal is not resolved.
    throw new ListenError(address, codeOf(cause) ?? (hostname.includes(":") ? "EAFNOSUPPORT" : "ENOTFOUND"), cause);
  }
}

function tune(socket: object, { socket: options }: SocketAddress): void {
  if (options === undefined) return;
  const { applySocketOptions }: typeof import("./socket-options.ts") = require("./socket-options.ts");
  applySocketOptions((socket as { readonly fd: number }).fd, options);
}

function codeOf(failure: unknown): string | null {
  const { code } = failure as { code?: unknown };
  return typeof code === "string" ? code : null;
}

/** Every address of both families, as Java's sockets do for "" and "0.0.0.0"; IPv4 alone where there is no IPv6. */
function listenOnAll(address: SocketAddress, open: Opening): Listener {
  try {
    return listenOn("::", address, open);
  } catch (failure) {
    if (!isWithoutIpv6(failure)) throw failure;
    return listenOn("0.0.0.0", address, open);
  }
}

/** Clients resolve "localhost" to either family: both must answer, on the same port. */
function listenOnBothLoopbacks(address: SocketAddress, open: Opening): Listener {
  for (let tries = 1; ; tries++) {
    const first = listenOn("127.0.0.1", address, open);
    try {
      const second = listenOn("::1", address, open, first.port);
      const close = () => {
        first.close();
        second.close();
      };
      return { port: first.port, close };
    } catch (failure) {
      if (isWithoutIpv6(failure)) return first;
      first.close();
      if (address.port !== 0 || tries === PORT_TRIES) throw failure;
    }
  }
}

/** Whether binding an IPv6 address failed because the kernel or the interface has no IPv6. */
function isWithoutIpv6(failure: unknown): boolean {
  return failure instanceof ListenError && ["EADDRNOTAVAIL", "EAFNOSUPPORT", "EINVAL"].includes(failure.code);
}
