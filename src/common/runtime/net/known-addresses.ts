/**
 * Resolves the names of peers, so that a failover does not wait for DNS. Every connection looks its host up again, and
 * so follows a changed address at once. If the name server is silent or fails, it gets the last known addresses.
 */
import type { LookupAddress } from "node:dns";
import type { LookupFunction, Socket } from "node:net";
import type { Clock } from "../../../../base/ports.ts";
import { BunClock } from "../bun-clock.ts";

/** How long a lookup may delay the connections to a host whose addresses are known. */
export const LOOKUP_WAIT_MS = 50;
/** Beyond this, the host that was looked up least recently is forgotten. */
export const HOSTS_MAX = 4_096;

type Addresses = readonly LookupAddress[];

interface Lookup {
  readonly result: Promise<Addresses>;
  /** Resolves if the lookup takes longer than `LOOKUP_WAIT_MS`. */
  readonly overdue: Promise<void>;
}

/**
 * IP addresses, `localhost` and the names under it (RFC 6761) need no name server. `Bun.connect` resolves the last kind
 * itself, also on a system that does not.
 */
export const needsNoLookup = (host: string): boolean => /(^|\.)localhost\.?$|^[\d.]*$|:/i.test(host);

export class KnownAddresses {
  readonly #lookUp: (host: string) => Promise<Addresses>;
  readonly #clock: Pick<Clock, "after">;
  readonly #known = new Map<string, Addresses>();
  /** One for each host, because a lookup that hangs occupies a thread. */
  readonly #running = new Map<string, Lookup>();
  /** The hosts to look up in advance. The first is being looked up. */
  readonly #expected = new Set<string>();

  constructor(lookUp: (host: string) => Promise<Addresses>, clock: Pick<Clock, "after">) {
    this.#lookUp = lookUp;
    this.#clock = clock;
  }

  /** As `Net.expect`. */
  expect(host: string): void {
    if (needsNoLookup(host) || this.#expected.has(host)) return;
    if (this.#expected.add(host).size === 1) this.#lookUpExpected();
  }

  /** One at a time: Node runs only two lookups at once, and a connection must not wait behind those that hang. */
  #lookUpExpected(): void {
    const [host] = this.#expected;
    if (host === undefined) return;
    const next = (): void => {
      this.#expected.delete(host);
      this.#lookUpExpected();
    };
    const soon = (): unknown => setTimeout(next, 0).unref(); // the rest must not keep the process alive
    this.#lookupOf(host).result.then(soon, soon);
  }

  /**
   * Rejects if the name server says that there is no such host, whose address another machine may have by now.
   * `onOutdated` is called if a late response has none of the addresses with which this has resolved.
   */
  async resolve(host: string, onOutdated: () => void): Promise<Addresses> {
    const known = this.#known.get(host);
    const { result, overdue } = this.#lookupOf(host);
    if (known === undefined) return result;
    const fresh = await Promise.race([result, overdue]).catch((failure: NodeJS.ErrnoException) => {
      if (failure.code !== "ENOTFOUND") return;
      this.#known.delete(host);
      throw failure;
    });
    if (fresh !== undefined) return fresh;
    const isKnown = ({ address }: LookupAddress): boolean => known.some((each) => each.address === address);
    result.then((late) => late.some(isKnown) || onOutdated(), keepKnown);
    return known;
  }

  #lookupOf(host: string): Lookup {
    const running = this.#running.get(host);
    if (running !== undefined) return running;
    const result = this.#lookUp(host)
      .then((addresses) => this.#remember(host, addresses))
      .finally(() => this.#running.delete(host));
    const overdue = new Promise<void>((resolve) => {
      const cancel = this.#clock.after(LOOKUP_WAIT_MS, resolve);
      result.then(cancel, cancel);
    });
    const lookup = { result, overdue };
    this.#running.set(host, lookup);
    return lookup;
  }

  #remember(host: string, addresses: Addresses): Addresses {
    this.#known.delete(host);
    this.#known.set(host, addresses);
    if (this.#known.size > HOSTS_MAX) this.#known.delete(this.#known.keys().next().value as string);
    return addresses;
  }
}

function keepKnown(): void {}

function systemLookup(host: string): Promise<Addresses> {
  const dns: typeof import("node:dns") = require("node:dns");
  // Node's `net.connect` uses ADDRCONFIG, which hides even loopback addresses of a family that the machine otherwise
  // lacks. `Bun.connect` reaches those.
  const hints = process.platform === "win32" || process.versions.bun !== undefined ? 0 : dns.ADDRCONFIG;
  return new Promise((resolve, reject) => {
    dns.lookup(host, { all: true, hints }, (failure, addresses) => (failure ? reject(failure) : resolve(addresses)));
  });
}

/** One for the process, like the system's resolver: a client that is created during an outage gains from the others. */
export const knownAddresses = new KnownAddresses(systemLookup, new BunClock());

/** Opens a socket of `node:net` or `node:tls` with the `lookup` option that uses the known addresses. */
export function withKnownAddresses<Opened extends Socket>(
  host: string,
  open: (options: { lookup?: LookupFunction }) => Opened,
): Opened {
  if (needsNoLookup(host)) return open({});
  const lookup: LookupFunction = (name, { all, family }, done) => {
    const found = (addresses: Addresses): void => {
      const first = (addresses.find((each) => each.family === family) ?? addresses[0]) as LookupAddress;
      if (all === true) done(null, [...addresses]);
      else done(null, first.address, first.family);
    };
    // The caller connects again, and then gets the new address.
    knownAddresses
      .resolve(name, () => socket.connecting && socket.destroy())
      .then(found, (failure) => done(failure, ""));
  };
  const socket = open({ lookup });
  return socket;
}
