/**
 * Finds where to forward a connection. A name selects a broker of the metadata image, and is never resolved itself.
 * That broker then says where its listener is bound, because its registration has only the load balancer's address.
 */
import type { Address } from "../../../../base/ports.ts";
import type { BrokerRegistration, MetadataImage } from "../../metadata/image.ts";
import { canonicalHost } from "./client-hello.ts";

/** What a broker tells the others about one of its listeners. */
export interface ListenerRoute {
  /** Null if the listener is bound to all interfaces. */
  readonly host: string | null;
  readonly port: number;
  /** For the signatures of forwarded connections. Each run of a broker has a new one. */
  readonly key: Uint8Array;
}

export interface Route {
  readonly address: Address;
  readonly key: Uint8Array;
}

export interface RoutesParts {
  readonly nodeId: number;
  readonly interBrokerListener: string;
  /** Sends a request over the inter-broker listener. */
  describe(brokerId: number, listener: string): Promise<ListenerRoute>;
}

export class Routes {
  readonly #parts: RoutesParts;
  #brokers: MetadataImage["brokers"] = new Map();
  /** By listener and advertised host. */
  #named = new Map<string, BrokerRegistration[]>();
  /** By listener and broker id. */
  readonly #known = new Map<string, { readonly broker: BrokerRegistration; readonly route: Promise<Route> }>();

  constructor(parts: RoutesParts) {
    this.#parts = parts;
  }

  /** Returns whether a registration has changed. */
  update({ brokers }: Pick<MetadataImage, "brokers">): boolean {
    if (brokers === this.#brokers) return false;
    this.#brokers = brokers;
    this.#named = new Map();
    for (const broker of brokers.values()) {
      for (const { name, host } of broker.endpoints.values()) {
        this.#named.getOrInsert(`${name} ${canonicalHost(host)}`, []).push(broker);
      }
    }
    for (const [key, { broker }] of this.#known) if (!this.isLive(broker)) this.#known.delete(key);
    return true;
  }

  /** Whether this run of the broker is still registered, and not fenced. */
  isLive({ id, epoch }: BrokerRegistration): boolean {
    const now = this.#brokers.get(id);
    return now?.epoch === epoch && !now.fenced;
  }

  /** The other brokers that advertise the name. Empty for this node's own name, and for the bootstrap name. */
  ownersOf(listener: string, serverName: string): readonly BrokerRegistration[] {
    const owners = this.#named.get(`${listener} ${serverName}`) ?? [];
    return owners.some(({ id }) => id === this.#parts.nodeId) ? [] : owners;
  }

  /** The live brokers whose connections this node would forward. */
  targetsOn(listener: string): BrokerRegistration[] {
    return [...this.#brokers.values()].filter(({ endpoints, fenced, inControlledShutdown }) => {
      const host = endpoints.get(listener)?.host;
      if (host === undefined || fenced || inControlledShutdown) return false;
      return this.ownersOf(listener, canonicalHost(host)).length > 0;
    });
  }

  /** Asks once for each run of a broker, and again after a failure. */
  to(broker: BrokerRegistration, listener: string): Promise<Route> {
    const key = `${listener} ${broker.id}`;
    const known = this.#known.get(key);
    if (known !== undefined) return known.route;
    const route = this.#ask(broker, listener);
    this.#known.set(key, { broker, route });
    route.catch(() => this.#known.get(key)?.route === route && this.#known.delete(key));
    return route;
  }

  async #ask({ id, endpoints }: BrokerRegistration, listener: string): Promise<Route> {
    const { interBrokerListener, describe } = this.#parts;
    const internal = endpoints.get(interBrokerListener);
    if (internal === undefined) throw new Error(`it does not advertise the listener ${interBrokerListener}`);
    const { host, port, key } = await describe(id, listener);
    return { address: { host: host ?? internal.host, port }, key };
  }
}
