/** Builds tiered storage. This file, and all that it imports, is loaded only with `remote.log.storage.system.enable`. */

import { StoreError } from "../../base/object-store.ts";
import { storeLocation } from "../broker/config/remote-storage.ts";
import { asNode, nodeClient } from "../broker/internode/node-client.ts";
import type { MetadataImage } from "../broker/metadata/image.ts";
import { Tiering } from "../broker/tiered/tiering.ts";
import { ClientProperties } from "../client/properties.ts";
import { ConfigError } from "../common/files/config-error.ts";
import { loggingAs } from "./components.ts";
import type { Foundation } from "./foundation.ts";
import type { Node } from "./node.ts";

export async function createTiering(
  foundation: Foundation,
  { replicas, services, peers }: Node,
  cleanup: AsyncDisposableStack,
): Promise<Tiering> {
  const { config, identity, metadata } = foundation;
  const { nodeId, clusterId } = identity;
  const ports = loggingAs("tiered", { ...foundation.peerPorts, clock: foundation.clusterClock });
  const location = storeLocation((name) => config.get(name));
  if (ports.openStore === undefined) throw new Error("Tiered storage needs ports with an object store");
  const store = await ports.openStore(location).catch((cause: unknown) => {
    throw cause instanceof StoreError ? new ConfigError(cause.message) : cause;
  });
  let current: MetadataImage = metadata.publisher.image;
  const image = (): MetadataImage => current;
  const properties = new ClientProperties([["request.timeout.ms", String(config.get("request.timeout.ms"))]]);
  const client = nodeClient({ ...asNode(services, `__remote_log_metadata_client_${nodeId}`), peers, properties });
  const controller = metadata.channel;
  const tiering = new Tiering({ ...ports, nodeId, clusterId, config, store, replicas, image, controller, client });
  replicas.useTier(tiering);
  metadata.publisher.subscribe((changes) => {
    current = changes.after;
    tiering.changed(changes);
  });
  cleanup.defer(() => tiering.stop());
  return tiering;
}
