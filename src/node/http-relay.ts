/** A broker in a container serves RelayHttp, for the containers that stand in for a schema registry or REST Proxy. */

import { CleanupStack } from "../../base/cleanup-stack.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { type AnyApi, api } from "../broker/apis/handler/api.ts";
import { apiByKey } from "../broker/apis/registry.ts";
import { allows, inHandler } from "../broker/apis/security/access.ts";
import { Peers } from "../broker/internode/peers.ts";
import { type RelayedResponse, RelayHttp } from "../services/http/relay/message.ts";
import type { RelayServer } from "../services/http/relay/serve.ts";
import { SCHEMAS_TOPIC } from "../services/registry/records.ts";
import type { BrokerOptions } from "./broker.ts";

/** The routes are loaded at the first request. */
export function withHttpRelay(options: BrokerOptions): BrokerOptions {
  const attached = Promise.withResolvers<() => Promise<RelayServer>>();
  let server: Promise<RelayServer> | undefined;
  const relay = api({
    message: RelayHttp,
    versions: [0, 0],
    listeners: ["broker"],
    advertised: false,
    // Each route checks the caller's ACLs. The registry's routes are only for a user who could keep a registry itself.
    access: [inHandler("TOPIC", "READ"), inHandler("TOPIC", "WRITE")],
    errorResponse: (_, errorCode): RelayedResponse => ({ errorCode, status: 0, headers: {}, body: new Uint8Array() }),
    async handle(services, request, context): Promise<RelayedResponse> {
      const may = (operation: "READ" | "WRITE"): boolean =>
        allows(services, context, operation, "TOPIC", SCHEMAS_TOPIC);
      if (request.service === "schema-registry" && !(may("READ") && may("WRITE"))) {
        throw new KafkaError("TOPIC_AUTHORIZATION_FAILED");
      }
      server ??= attached.promise.then((load) => load());
      return (await server).serve(request, context);
    },
  });
  return {
    ...options,
    apis: new Map<number, AnyApi>([...(options.apis ?? apiByKey), [RelayHttp.key, relay]]),
    attach: async (foundation, services, cleanup) => {
      await options.attach?.(foundation, services, cleanup);
      const peers = new Peers(foundation);
      cleanup.defer(() => peers.close());
      const own = new CleanupStack();
      cleanup.defer(() => own.unwind());
      attached.resolve(async () => {
        const { RelayServer } = await import("../services/http/relay/serve.ts");
        // Kafka requests wait at the gate until the node is ready.
        return new RelayServer({ foundation, services, peers, isReady: () => true }, own);
      });
    },
  };
}
