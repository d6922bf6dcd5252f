/** Wires the PROXY protocol and routing by server name. Loaded only if a listener uses one of them. */

import { errorName, KafkaError } from "../../protocol/errors.ts";
import { newDescribeListenerRoute } from "../../protocol/generated/own/describe-listener-route.ts";
import type { Message } from "../../protocol/message.ts";
import { convertResponse } from "../../protocol/own/convert.ts";
import { type AnyApi, ownApi } from "../broker/apis/handler/api.ts";
import type { Routing } from "../broker/apis/handler/services.ts";
import { onCluster } from "../broker/apis/security/access.ts";
import { type IngressSettings, ROUTED_LISTENERS } from "../broker/config/ingress.ts";
import { ConnectionClosed, type Peers } from "../broker/internode/peers.ts";
import { Forwarder } from "../broker/server/ingress/forwarder.ts";
import { Ingress } from "../broker/server/ingress/ingress.ts";
import { NamelessClients } from "../broker/server/ingress/nameless-clients.ts";
import { CONNECT_MS_MAX } from "../broker/server/ingress/pipe.ts";
import { RouteWatch } from "../broker/server/ingress/route-watch.ts";
import { type ListenerRoute, Routes } from "../broker/server/ingress/routes.ts";
import { loggingAs } from "./components.ts";
import type { Foundation } from "./foundation.ts";

const KEY_BYTES = 32;
const ALL_INTERFACES = ["", "0.0.0.0", "::"];

interface RouteResponse extends ListenerRoute {
  readonly errorCode: number;
  readonly errorMessage: string | null;
}

/** An API of Odradek's own that ApiVersions does not list. The request is the name of a listener. */
export const DescribeListenerRoute: Message<string, RouteResponse> = convertResponse(newDescribeListenerRoute(), {
  // The key outlives the bytes of the response.
  fromWire: (route) => ({ ...route, key: new Uint8Array(route.key) }),
  toWire: (route) => route,
});

export function createIngress(
  foundation: Foundation,
  settings: IngressSettings,
  peers: Peers,
  freeSockets: () => number,
  cleanup: AsyncDisposableStack,
): { readonly ingress: Ingress; readonly api: AnyApi; readonly routing: Routing | undefined } {
  const { config, identity, metadata } = foundation;
  const ports = loggingAs("network", foundation.ports);
  const forwardingKey = ports.random.bytes(KEY_BYTES);
  const routes = new Routes({
    nodeId: identity.nodeId,
    interBrokerListener: config.static.interBrokerListenerName,
    describe: (brokerId, listener) => describeRoute(peers, identity.nodeId, brokerId, listener),
  });
  const forwarder = new Forwarder(ports, routes);
  forwarder.imageChanged(metadata.publisher.image);
  metadata.publisher.subscribe(({ after }) => forwarder.imageChanged(after));
  const nameless = new NamelessClients(ports, routes);
  let routing: Routing | undefined;
  if (settings.routed.size > 0) {
    const watch = new RouteWatch(ports, routes, settings.routed);
    watch.start();
    cleanup.defer(() => watch.stop());
    routing = {
      check: () => watch.check(),
      faults: () => ({ blocked: watch.blocked, nameless: nameless.recent }),
    };
  }
  const observeNameless = nameless.onRequest;
  return {
    ingress: new Ingress({ ports, settings, forwarder, forwardingKey, observeNameless, freeSockets }),
    routing,
    api: routeApi(foundation, settings, forwardingKey),
  };
}

async function describeRoute(peers: Peers, nodeId: number, brokerId: number, listener: string): Promise<ListenerRoute> {
  const options = { clientId: `broker-${nodeId}-routing`, timeoutMs: CONNECT_MS_MAX };
  const response = await peers.send(brokerId, DescribeListenerRoute, listener, 0, options).catch((failure) => {
    if (!(failure instanceof ConnectionClosed)) throw failure;
    throw new Error(`it closed the connection, as a broker without ${ROUTED_LISTENERS} does`);
  });
  if (response.errorCode !== 0) throw new KafkaError(errorName(response.errorCode), response.errorMessage);
  return response;
}

/** With the key, a caller can state any client address. It is as trusted as a broker that sends an Envelope. */
function routeApi({ config, boundPorts }: Foundation, { routed }: IngressSettings, key: Uint8Array): AnyApi {
  return ownApi({
    message: DescribeListenerRoute,
    access: [onCluster("CLUSTER_ACTION")],
    isFromNode: () => true,
    errorResponse: (_, errorCode, errorMessage) => ({
      errorCode,
      errorMessage,
      host: null,
      port: -1,
      key: new Uint8Array(0),
    }),
    handle: (_, listener, context) => {
      // Without an authorizer, every client has ClusterAction.
      if (context.listener !== config.static.interBrokerListenerName) {
        throw new KafkaError("CLUSTER_AUTHORIZATION_FAILED", "Only the inter-broker listener serves this request.");
      }
      const bound = routed.has(listener) ? boundPorts.addressOf(listener) : null;
      if (bound === null) throw new KafkaError("LISTENER_NOT_FOUND", `${ROUTED_LISTENERS} lacks it on that broker`);
      const host = ALL_INTERFACES.includes(bound.host) ? null : bound.host;
      return { errorCode: 0, errorMessage: null, host, port: bound.port, key };
    },
  });
}
