/**
 * Listeners are bound before the node can serve, because their ports must be advertised. Connections that arrive before
 * the gate opens are held unread and handed over later, so clients wait instead of being refused. A held connection's
 * close is not noticed, because nothing is read. Beyond a limit the oldest are therefore closed; otherwise retrying
 * clients could use up the file descriptors that startup needs.
 */
import type { Address, Link, LinkEvents, Listener, Net, TlsClient, TlsServer } from "../../../base/ports.ts";

/** Listeners can be opened individually, by name. */
interface GatedAddress extends Address {
  readonly name?: string;
  /** Early connections are closed, so that a load balancer's clients try another node instead of waiting. */
  readonly closesEarly?: boolean;
  readonly defersTls?: boolean;
}

type Accept = (link: Link) => LinkEvents;

interface Held {
  readonly link: Link;
  readonly enter: () => void;
}

/** Returns the response to the first bytes of a held connection, which then closes; null keeps it waiting. */
type EarlyResponder = (received: Uint8Array) => Uint8Array | null;

export class Gate implements Net {
  /** While this is set, a held connection is read up to its first bytes, so a TLS handshake completes. */
  respondEarly: EarlyResponder | null = null;
  private readonly net: Net;
  /** Per listener, so that clients cannot displace other nodes' connections. */
  private readonly heldMax: number;
  private readonly opened = new Set<string | undefined>();
  private allOpen = false;
  /** By listener name, oldest first. */
  private readonly held = new Map<string | undefined, Set<Held>>();

  constructor(net: Net, heldMax: number) {
    this.net = net;
    this.heldMax = heldMax;
  }

  private isOpen(name: string | undefined): boolean {
    return this.allOpen || this.opened.has(name);
  }

  listen(address: GatedAddress, accept: Accept, tls?: () => TlsServer): Promise<Listener> {
    const { name, closesEarly = false } = address;
    const enter: Accept = (link) => {
      if (this.isOpen(name)) return accept(link);
      if (!closesEarly) return this.hold(link, accept, name, address.defersTls ? null : this.respondEarly);
      link.destroy();
      return { data() {}, drain() {}, closed() {} };
    };
    return this.net.listen(address, enter, tls);
  }

  connect(address: Address, events: Parameters<Net["connect"]>[1], tls?: TlsClient): Link {
    return this.net.connect(address, events, tls);
  }

  hostName(): Promise<string> {
    return this.net.hostName();
  }

  /** Opens one listener, or all of them. */
  open(only?: string): void {
    if (only === undefined) this.allOpen = true;
    else this.opened.add(only);
    for (const [name, links] of this.held) {
      if (!this.isOpen(name)) continue;
      this.held.delete(name);
      for (const { enter } of links) enter();
    }
  }

  private hold(link: Link, accept: Accept, name: string | undefined, respond: EarlyResponder | null): LinkEvents {
    let target: LinkEvents | null = null;
    const early: Uint8Array[] = [];
    if (respond === null) link.pause();
    const keep = (bytes: Uint8Array): void => {
      if (!links.has(one) || early.push(bytes) > 1 || respond === null) return;
      const response = respond(bytes);
      if (response === null) link.pause();
      else {
        links.delete(one);
        link.write(response);
        link.end();
      }
    };
    const enter = (): void => {
      const isPaused = respond === null || early.length > 0;
      if (isPaused) link.resume(); // before `accept`, which may pause the link again
      target = accept(link);
      for (const bytes of early) target.data(bytes);
    };
    const one = { link, enter };
    const links = this.held.get(name) ?? new Set();
    this.held.set(name, links.add(one));
    const [oldest] = links;
    if (links.size > this.heldMax && oldest !== undefined) {
      links.delete(oldest);
      oldest.link.destroy();
    }
    return {
      // Data that was in flight when the link was paused is kept for later.
      data: (bytes) => (target === null ? keep(bytes) : target.data(bytes)),
      drain: () => target?.drain(),
      handshakeFailed: (reason) => target?.handshakeFailed?.(reason),
      closed: () => {
        links.delete(one);
        target?.closed();
      },
    };
  }
}
