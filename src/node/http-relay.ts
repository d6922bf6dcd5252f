/** Serves RelayHttp: for the containers that stand in for a registry or REST Proxy, and for commands on a node. */

import { unwind } from "../../base/cleanup.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { type RelayedResponse, RelayHttp } from "../../protocol/own/messages/relay-http.ts";
import { type AnyApi, ownApi } from "../broker/apis/handler/api.ts";
import { apiByKey } from "../broker/apis/registry.ts";
import { allows, inHandler } from "../broker/apis/security/access.ts";
import { Peers } from "../broker/internode/peers.ts";
import type { RelayServer } from "../services/http/relay/serve.ts";
import { SCHEMAS_TOPIC } from "../services/registry/records.ts";
import type { BrokerOptions } from "./broker.ts";

/** The routes are loaded at the first request. With `onlyListener`, requests on any other listener are rejected. */
export function withHttpRelay(options: BrokerOptions, onlyListener?: string): BrokerOptions {
  const attached = Promise.withResolvers<() => Promise<RelayServer>>();
  let server: Promise<RelayServer> | undefined;
  const relay = ownApi({
    message: RelayHttp,
    // Each route checks the caller's ACLs. A user who could keep a registry itself has every right in this one.
    access: [inHandler("TOPIC", "READ"), inHandler("TOPIC", "WRITE")],
    errorResponse: (_, errorCode): RelayedResponse => ({ errorCode, status: 0, headers: {}, body: new Uint8Array() }),
    async handle(services, request, context): Promise<RelayedResponse> {
      if (onlyListener !== undefined && context.listener !== onlyListener) {
        throw new KafkaError("CLUSTER_AUTHORIZATION_FAILED");
      }
      const may = (operation: "READ" | "WRITE"): boolean =>
        allows(services, context, operation, "TOPIC", SCHEMAS_TOPIC);
      const isRegistry = request.service === "schema-registry";
      if (isRegistry && !may("WRITE")) throw new KafkaError("TOPIC_AUTHORIZATION_FAILED");
      const ownsRegistry = isRegistry && may("READ");
      server ??= attached.promise.then((load) => load());
      const response = await (await server).serve(request, context, ownsRegistry);
      return isRegistry && !ownsRegistry ? { ...response, isLimited: true } : response;
    },
  });
  return {
    ...options,
    apis: new Map<number, AnyApi>([...(options.apis ?? apiByKey), [RelayHttp.key, relay]]),
    attach: async (foundation, services, cleanup) => {
      await options.attach?.(foundation, services, cleanup);
      const peers = new Peers(foundation);
      cleanup.defer(() => peers.close());
      const own = new AsyncDisposableStack();
      cleanup.defer(() => unwind(own));
      attached.resolve(async () => {
        const { RelayServer } = await import("../services/http/relay/serve.ts");
        // Kafka requests wait at the gate until the node is ready.
        return new RelayServer({ foundation, services, peers, isReady: () => true }, own);
      });
    },
  };
}
