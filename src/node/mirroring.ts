/** Serves mirroring. Only its APIs are loaded until the cluster has a mirror or a mirror command arrives. */

import { KafkaError } from "../../protocol/errors.ts";
import type { AnyApi } from "../broker/apis/handler/api.ts";
import type { Mirrors } from "../broker/apis/handler/mirrors.ts";
import { hasMirrorTopics } from "../broker/metadata/state-topics.ts";
import { MIRROR_STATE } from "../broker/metadata/topic-names.ts";
import { holdLimitMs } from "../broker/txn/hold.ts";
import { mirrorApis } from "../services/mirror/apis.ts";
import type { MirrorService } from "../services/mirror/service.ts";
import { loggingAs } from "./components.ts";
import type { Foundation } from "./foundation.ts";
import type { Node } from "./node.ts";

/** Synchronous, so that a simulated run does not depend on the time that loading takes. */
const load = (): typeof import("../services/mirror/service.ts") => require("../services/mirror/service.ts");
const loadPoints = (): typeof import("../services/mirror/recovery-points/serve.ts") =>
  require("../services/mirror/recovery-points/serve.ts");
const loadClient = (): typeof import("../broker/internode/node-client.ts") =>
  require("../broker/internode/node-client.ts");

function createService(services: Node["services"], peers: Node["peers"], ports: Foundation["ports"]): MirrorService {
  const { nodeId, clusterId, config, replicas, controller, image, schemas } = services;
  const clientOf = (own: typeof services) => loadClient().ownClient(own, peers, "mirror", 10_000);
  const verdict = () => services.status?.verdict({ isFresh: true, waitMs: 5_000, connection: "", skipsMirrors: true });
  const own = { client: clientOf(services), verdict, hasAuthorizer: services.authorizer !== null };
  const host = { nodeId, clusterId, ports, config, replicas, controller, peers, image, schemas, ...own };
  return new (load().MirrorService)(host, clientOf({ ...services, writesMirrorState: true }));
}

export function withMirrorApis(apis: ReadonlyMap<number, AnyApi>): ReadonlyMap<number, AnyApi> {
  return new Map([...apis, ...mirrorApis.map((api) => [api.message.key, api] as const)]);
}

/** Subscribes to the metadata. Call `start` when the broker has joined its cluster. */
export function prepareMirroring(
  { ports, metadata, clusterClock, config }: Foundation,
  node: () => Node,
): { readonly mirrors: Mirrors; start(cleanup: AsyncDisposableStack): void } {
  let service: MirrorService | null = null;
  let isServing = false;
  const started = (): MirrorService => {
    if (!isServing) throw new KafkaError("BROKER_NOT_AVAILABLE", "The broker is starting or shutting down.");
    service ??= createService(node().services, node().peers, loggingAs("mirror", { ...ports, clock: clusterClock }));
    return service;
  };
  const startIfUsed = (): void => {
    if (isServing && metadata.publisher.image.topicsByName.has(MIRROR_STATE)) started();
  };
  const pointClient = (timeoutMs: number) =>
    loadClient().ownClient(node().services, node().peers, "recovery-point", timeoutMs);
  const mirrors: Mirrors = {
    command: async (command) => started().command(command),
    recoveryPoint: (request, mayDescribe) =>
      loadPoints().servePoint(node().services, node().peers, pointClient, request, mayDescribe),
    async fromPeer(request) {
      const { holdsTransactions, neededMs } = (request ?? {}) as Record<string, unknown>;
      if (holdsTransactions === undefined) return started().fromPeer(request);
      const { hold } = node().services.transactions;
      return holdsTransactions ? hold.begin(holdLimitMs(config, Number(neededMs))) : hold.end();
    },
    lags: () => service?.lags() ?? [],
    health: () => service?.health() ?? [],
  };
  metadata.publisher.subscribe(startIfUsed);
  const start = (cleanup: AsyncDisposableStack): void => {
    isServing = true;
    startIfUsed();
    if (hasMirrorTopics(metadata.publisher.image)) started(); // it reports that their state is missing
    cleanup.defer(() => {
      isServing = false;
      service?.stop();
    });
  };
  return { mirrors, start };
}
