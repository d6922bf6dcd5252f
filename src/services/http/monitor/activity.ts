/** What this node knows of the topics that it hosts, the groups that it coordinates and the clients that it serves. */
import { eachStep, inSlices, type Steps } from "../../../../base/slices.ts";
import { code } from "../../../../protocol/errors.ts";
import type { Services } from "../../../broker/apis/handler/services.ts";
import type { ConnectedClient, Verdict } from "../admin-types.ts";
import type { TotalLag } from "../api-types.ts";
import { totalLag } from "../kafka/lag.ts";
import { addClient } from "./clients.ts";
import type { Monitor } from "./monitor.ts";
import { offsetSumOf, type Progress } from "./progress.ts";
import { rounded } from "./rates.ts";

export interface ActivityRequest {
  /** `readers`: the groups of one topic. Null for a kind of a later release. */
  readonly of: "topics" | "readers" | "groups" | "clients" | null;
  /** One topic, or none for all; or the ids of groups. */
  readonly names: readonly string[];
}

/** The first three are of the partitions that this node leads; the others are rates. */
export type TopicFigures = [
  partitions: number,
  records: number,
  sizeBytes: number,
  recordsIn: number,
  bytesIn: number,
  bytesOut: number,
];

export interface GroupReport extends TotalLag {
  readonly id: string;
  readonly topics: readonly string[];
  readonly verdict: Verdict;
  /** Of the offsets at the time of the verdict. Not in the report of a topic's readers. */
  readonly offsetSum?: number;
  /** How many offsets that sum has. */
  readonly partitionCount?: number;
}

export interface Activity {
  readonly errorCode: number;
  /** Arrays, because there can be tens of thousands. */
  readonly topics?: readonly (readonly [name: string, ...TopicFigures])[];
  /** The node has just started, so the rates of its topics are unknown. */
  readonly lacksRates?: boolean;
  /** Beside the topics. Missing until this node has measured its groups. */
  readonly readers?: readonly (readonly [groupId: string, ...topics: string[]])[];
  readonly groups?: readonly GroupReport[];
  readonly clients?: readonly ConnectedClient[];
}

const CLIENT_ID_LENGTH_MAX = 255;

export async function localActivity(
  services: Services,
  monitor: Monitor,
  { of, names }: ActivityRequest,
): Promise<Activity> {
  if (of === null) return { errorCode: code("UNSUPPORTED_VERSION") };
  const steps = { topics: topicsOf, readers: readersOf, groups: groupsOf, clients: clientsOf }[of](
    services,
    monitor,
    names,
  );
  return { errorCode: 0, ...(await inSlices(services.clock, `report of ${of}`, steps)) };
}

type Report = Steps<Omit<Activity, "errorCode">>;

const topicsIn = ({ partitions }: Progress): string[] => [...new Set(partitions.map(({ topic }) => topic))];

function* topicsOf({ replicas, image }: Services, monitor: Monitor, [only]: readonly string[]): Report {
  const topics: [string, ...TopicFigures][] = [];
  const hosted = only === undefined ? replicas.topicTraffic() : ([[only, replicas.trafficOf(only)]] as const);
  for (const [name, traffic] of hosted) {
    // `trafficOf` gives the node's total for a topic that is not here.
    if (traffic === replicas.traffic) continue;
    const [recordsIn = 0, bytesIn = 0, bytesOut = 0] = monitor.topicRates.ratesOf(traffic);
    let [led, records, sizeBytes] = [0, 0, 0];
    for (const partition of image().topicsByName.get(name)?.partitions.keys() ?? []) {
      const replica = replicas.get(name, partition);
      if (!replica?.isLeader) continue;
      led++;
      records += replica.highWatermark - replica.log.logStartOffset;
      sizeBytes += replica.log.sizeBytes;
    }
    topics.push([name, led, records, sizeBytes, rounded(recordsIn), rounded(bytesIn), rounded(bytesOut)]);
    yield;
  }
  const lacksRates = !monitor.hasRates;
  if (!monitor.hasProgress) return { topics, lacksRates };
  const readers: [string, ...string[]][] = [];
  yield* eachStep(monitor.progress, ([id, progress]) => {
    const read = topicsIn(progress).filter((name) => only === undefined || name === only);
    if (read.length > 0) readers.push([id, ...read]);
  });
  return { topics, lacksRates, readers };
}

function* readersOf(_: Services, monitor: Monitor, [topic]: readonly string[]): Report {
  const groups: GroupReport[] = [];
  yield* eachStep(monitor.progress, ([id, progress]) => {
    const own = progress.partitions.filter((each) => each.topic === topic);
    if (own.length > 0) groups.push({ id, topics: topicsIn(progress), verdict: progress.verdict, ...totalLag(own) });
  });
  return { groups };
}

function* groupsOf(_: Services, monitor: Monitor, ids: readonly string[]): Report {
  const groups: GroupReport[] = [];
  yield* eachStep(ids, (id) => {
    const progress = monitor.progress.get(id);
    if (progress === undefined) return;
    const { verdict, partitions } = progress;
    groups.push({
      id,
      topics: topicsIn(progress),
      verdict,
      offsetSum: offsetSumOf(partitions),
      partitionCount: partitions.length,
      ...totalLag(partitions),
    });
  });
  return { groups };
}

function* clientsOf({ connections = [], clock, nodeId }: Services, monitor: Monitor): Report {
  const all = new Map<string, ConnectedClient>();
  yield* eachStep(connections, (connection) => {
    const { listenerKind, listener, clientId, software, clientHost: host } = connection;
    // Before its first request a TLS connection has no principal.
    if (listenerKind !== "broker" || connection.requestCount === 0 || !connection.isAuthenticated) return;
    const rates = monitor.connectionRates.ratesOf(connection).map(rounded);
    const [requestsPerSecond = null, bytesInPerSecond = null, bytesOutPerSecond = null] = rates;
    addClient(all, {
      clientId: clientId.slice(0, CLIENT_ID_LENGTH_MAX),
      principal: connection.principal,
      host,
      software,
      listener,
      ...(connection.saslMechanism !== null && { mechanism: connection.saslMechanism }),
      brokers: [nodeId],
      connections: 1,
      requestsPerSecond,
      bytesInPerSecond,
      bytesOutPerSecond,
      idleMs: Math.max(0, Math.round(clock.ticksMs() - connection.lastActiveMs)),
    });
  });
  return { clients: [...all.values()] };
}
