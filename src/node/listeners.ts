/**
 * The startup stage that binds the listeners. Ports are bound before anything can serve, because the controller and
 * the quorum must be told the bound ones. Connections wait at the gate until the node is ready.
 */

import { assert } from "../../base/assert.ts";
import type { Address, Link, LinkEvents, Listener, Net } from "../../base/ports.ts";
import { ingressSettings } from "../broker/config/ingress.ts";
import { listenerConfig } from "../broker/config/listener-config.ts";
import { listenerSocket } from "../broker/config/sockets.ts";
import type { StaticConfig } from "../broker/config/static-config.ts";
import type { Endpoint } from "../broker/metadata/image.ts";
import type { Endpoint as RaftEndpoint } from "../broker/raft/state.ts";
import type { Gate } from "../broker/server/gate.ts";
import type { ListenerSpec, Server } from "../broker/server/server.ts";
import type { Endpoint as ListenerEndpoint } from "../common/config/endpoints.ts";

/** Kafka's ids of the security protocols. */
const protocolIds = { PLAINTEXT: 0, SSL: 1, SASL_PLAINTEXT: 2, SASL_SSL: 3 } as const;

/** As advertised; a port of 0 has become the one that was bound. */
export interface BoundListeners {
  readonly broker: readonly Endpoint[];
  readonly controller: readonly Endpoint[];
}

export interface BoundPorts {
  readonly advertised: BoundListeners;
  /** Null for a listener without TLS. */
  tlsOf(listener: string): ListenerTls | null;
  /** As bound; null if this node has no such listener. */
  addressOf(listener: string): Address | null;
  /** The SASL rules that `serveWith` was given; undefined for a listener without SASL. */
  loginOf(listener: string): ListenerSpec["login"];
  /** Hands the ports to the server, which accepts their connections once the gate opens. */
  serveWith(server: Pick<Server, "adopt">, loginOf: (listener: string) => ListenerSpec["login"]): void;
}

type ListenerTls = Pick<ListenerSpec, "tls" | "principalOf">;

interface BoundPort {
  readonly spec: ListenerSpec;
  readonly listener: Listener;
  accept(link: Link): LinkEvents;
}

/** @throws ListenError */
export async function bindListeners(
  config: StaticConfig,
  gate: Gate,
  tlsOf: (listener: string) => ListenerTls | null,
  cleanup: AsyncDisposableStack,
): Promise<BoundPorts> {
  const bound = new Map<string, BoundPort>();
  cleanup.defer(() => {
    for (const port of bound.values()) {
      port.listener.close();
      port.accept = drop;
    }
    gate.open(); // closes the connections that still wait
  });
  const ingress = ingressSettings(config);
  for (const { name, host, port } of config.listeners) {
    const kind = config.controllerListenerNames.includes(name) ? "controller" : "broker";
    const isInterBroker = name === config.interBrokerListenerName;
    const spec: ListenerSpec = { name, kind, host, port, isInterBroker, ...tlsOf(name) };
    const isRouted = ingress?.routed.has(name) === true;
    const address = {
      ...spec,
      socket: listenerSocket(listenerConfig(config.originals, name)),
      defersTls: isRouted || ingress?.proxied.has(name) === true,
      closesEarly: isRouted,
    };
    const listener = await gate.listen(address, (link) => (bound.get(name)?.accept ?? drop)(link), spec.tls);
    bound.set(name, { spec, listener, accept: drop });
  }
  let servedLoginOf: BoundPorts["loginOf"] | null = null;
  return {
    loginOf: (name) => {
      assert(servedLoginOf !== null, "the Kafka listeners are served before any other");
      return servedLoginOf(name);
    },
    advertised: await advertise(config, gate, (name) => bound.get(name)?.listener.port ?? 0),
    tlsOf,
    addressOf: (name) => {
      const port = bound.get(name);
      return port === undefined ? null : { host: port.spec.host, port: port.listener.port };
    },
    serveWith: (server, loginOf) => {
      servedLoginOf = loginOf;
      for (const [name, port] of bound)
        port.accept = server.adopt({ ...port.spec, login: loginOf(name) }, port.listener);
    },
  };
}

async function advertise(config: StaticConfig, net: Net, portOf: (name: string) => number): Promise<BoundListeners> {
  const advertised = [...config.advertisedBrokerListeners, ...config.advertisedControllerListeners];
  // Resolved only where needed: a DNS lookup can be slow.
  const ownName = advertised.some(({ host }) => host === "") ? await net.hostName() : "";
  const resolved = (endpoint: ListenerEndpoint): Endpoint => ({
    name: endpoint.name,
    host: endpoint.host === "" ? ownName : endpoint.host,
    port: endpoint.port === 0 ? portOf(endpoint.name) : endpoint.port,
    securityProtocol: protocolIds[endpoint.protocol],
  });
  return {
    broker: config.advertisedBrokerListeners.map(resolved),
    controller: config.advertisedControllerListeners.map(resolved),
  };
}

function drop(link: Link): LinkEvents {
  link.destroy();
  return { data() {}, drain() {}, closed() {} };
}

export function raftEndpoints(endpoints: readonly RaftEndpoint[]): RaftEndpoint[] {
  return endpoints.map(({ name, host, port }) => ({ name, host, port }));
}
