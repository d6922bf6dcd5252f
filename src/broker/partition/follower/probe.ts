/** The request with which a broker checks that another one runs. */
import { Fetch, type FetchRequest } from "../../../../protocol/generated/fetch.ts";
import type { LeaderChannel } from "./fetcher-options.ts";

/** The last version that names the replica without its broker epoch. */
const VERSION = 14;

/**
 * Sends a replica's fetch of no partitions. It needs no disk, and no client can delay it: unlike ApiVersions, it has
 * the priority of replication, and is exempt from quotas.
 */
export function sendProbe(channel: LeaderChannel, nodeId: number): Promise<unknown> {
  return channel.send(Fetch, emptyFetch(nodeId), VERSION);
}

export function emptyFetch(replicaId: number): FetchRequest {
  return {
    clusterId: null,
    replicaId,
    replicaState: { replicaId: -1, replicaEpoch: -1 },
    maxWaitMs: 0,
    minBytes: 0,
    maxBytes: 0,
    isolationLevel: 0,
    sessionId: 0,
    sessionEpoch: -1,
    topics: [],
    forgottenTopicsData: [],
    rackId: "",
  };
}
