/** Binds the gateway's port through the same network and TLS code as a Kafka listener. */

import { unwind } from "../../../base/cleanup.ts";
import {
  type Address,
  type Link,
  type LinkEvents,
  ListenError,
  type Listener,
  type Ports,
} from "../../../base/ports.ts";
import { stackOf } from "../../../base/stack.ts";
import type { RequestContext } from "../../broker/apis/handler/api.ts";
import type { Services } from "../../broker/apis/handler/services.ts";
import type { LiveConfig } from "../../broker/config/live.ts";
import type { Peers } from "../../broker/internode/peers.ts";
import type { ListenerSpec } from "../../broker/server/server.ts";
import { isLoopback } from "../../common/config/endpoints.ts";
import { type Accept, Connections } from "../../common/http/connections.ts";
import { closingDistrusted } from "../../common/security/tls/trust-watch.ts";
import { nextLoadingTurn } from "./loading-turn.ts";
import type { Monitor } from "./monitor/monitor.ts";
import type { HttpSettings } from "./settings.ts";

/** What a listener needs of the node that starts it. */
export interface NodeFoundation {
  readonly config: LiveConfig;
  readonly ports: Ports;
  /** As advertised. */
  readonly listeners: Readonly<Record<"broker" | "controller", readonly Address[]>>;
  readonly boundPorts: {
    tlsOf(listener: string): Pick<ListenerSpec, "tls" | "principalOf"> | null;
    loginOf(listener: string): ListenerSpec["login"];
  };
}

export interface ListenerParts {
  readonly settings: HttpSettings;
  readonly foundation: NodeFoundation;
  readonly services: Services;
  readonly peers: Peers;
  isReady(): boolean;
  /** Set if the requests arrive on Kafka connections (relay/). Returns the connection's principal. */
  readonly relayedBy?: (link: Link) => Pick<RequestContext, "principal" | "tokenGroups">;
  /** Set if every caller may read and write `_schemas`, and so has every right on every subject. */
  readonly ownsRegistry?: boolean;
}

export interface GatewayParts extends ListenerParts {
  readonly monitor: Monitor;
}

export interface HttpListener {
  readonly url: string;
  close(): Promise<void>;
}

/** @throws ListenError */
export function listenHttp(parts: GatewayParts): Promise<HttpListener> {
  return listenWith(parts, async (cleanup) => {
    parts.services.requestMetrics?.turnOn();
    return (await import("./server/app.ts")).createServer(parts, cleanup);
  });
}

/** @throws ListenError */
export async function listenWith(
  { settings, foundation }: ListenerParts,
  createServer: (cleanup: AsyncDisposableStack) => Promise<Accept>,
): Promise<HttpListener> {
  const { net, clock, logger } = foundation.ports;
  const cleanup = new AsyncDisposableStack();
  let loading: Promise<Accept> | null = null;
  let serve: Accept | null = null;

  const load = async (): Promise<Accept> => {
    // All of it takes about half a second of CPU time, so other requests are served between its parts.
    for (const loadPart of [() => import("./server/validators.ts"), () => import("./server/framework.ts")]) {
      await nextLoadingTurn(clock);
      await loadPart();
    }
    await nextLoadingTurn(clock);
    serve = await createServer(cleanup);
    return serve;
  };
  const connections = new Connections((link) => {
    if (serve !== null) return serve(link);
    loading ??= load();
    return acceptLater(link, loading, (bug) => logger.error(`Failed to load the HTTP gateway: ${stackOf(bug)}`));
  });

  // Loading blocks the event loop for several hundred milliseconds, so a node that was given a listener does it before
  // it serves clients. The default listener, and nodes that share a process, wait for the first connection.
  if (!settings.isDefault && clock.loop !== undefined) await load();

  const tls = foundation.boundPorts.tlsOf(settings.listener.name)?.tls;
  const accept = closingDistrusted(connections.accept, tls, clock);
  const listener = await bind(settings, (address) => net.listen(address, accept, tls));
  const { host } = settings.address;
  if (!settings.authenticates && !isLoopback(host)) {
    logger.warn(`The HTTP listener on port ${listener.port} is open to the network without authentication.`);
  }
  const close = (): Promise<void> => {
    listener.close();
    connections.destroy();
    return unwind(cleanup);
  };
  return { url: urlOf(tls === undefined ? "http" : "https", { host, port: listener.port }), close };
}

async function bind(
  { address, isDefault }: HttpSettings,
  listen: (at: Address) => Promise<Listener>,
): Promise<Listener> {
  try {
    return await listen(address);
  } catch (failure) {
    if (!isDefault || !(failure instanceof ListenError)) throw failure;
    return listen({ ...address, port: 0 });
  }
}

/** Pauses a connection while the server is being loaded. */
function acceptLater(link: Link, loading: Promise<Accept>, failed: (bug: unknown) => void): LinkEvents {
  const received: Uint8Array[] = [];
  let events: LinkEvents | null = null;
  let isClosed = false;
  link.pause();
  loading
    .then((serve) => {
      if (isClosed) return;
      events = serve(link);
      link.resume();
      for (const bytes of received.splice(0)) events.data(bytes);
    })
    .catch((bug) => {
      failed(bug);
      link.destroy();
    });
  return {
    data: (bytes) => (events === null ? void received.push(bytes) : events.data(bytes)),
    drain: () => events?.drain(),
    closed: () => {
      isClosed = true;
      events?.closed();
    },
  };
}

export function urlOf(scheme: string, { host, port }: Address): string {
  const name = host === "" ? "localhost" : host.includes(":") ? `[${host}]` : host;
  return `${scheme}://${name}:${port}`;
}
