/** What this node knows of the topics that it hosts, the groups that it coordinates and the clients that it serves. */
import { eachStep, inSlices, type Steps } from "../../../../base/slices.ts";
import { code } from "../../../../protocol/errors.ts";
import type { Services } from "../../../broker/apis/handler/services.ts";
import type { ConnectedClient } from "../admin-types.ts";
import { addClient } from "./clients.ts";
import type { Monitor } from "./monitor.ts";
import { rounded } from "./rates.ts";

export interface ActivityRequest {
  /** Null for a kind of another release. */
  readonly of: "topics" | "clients" | null;
  /** One topic, or none for all. */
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

export interface Activity {
  readonly errorCode: number;
  /** Arrays, because there can be tens of thousands. */
  readonly topics?: readonly (readonly [name: string, ...TopicFigures])[];
  /** The node has just started, so the rates of its topics are unknown. */
  readonly lacksRates?: boolean;
  /** Beside the topics. Missing until this node has measured its groups. */
  readonly readers?: readonly (readonly [groupId: string, ...topics: string[]])[];
  readonly clients?: readonly ConnectedClient[];
}

const CLIENT_ID_LENGTH_MAX = 255;

export async function localActivity(
  services: Services,
  monitor: Monitor,
  { of, names }: ActivityRequest,
): Promise<Activity> {
  if (of === null) return { errorCode: code("UNSUPPORTED_VERSION") };
  const steps = of === "topics" ? topicsOf(services, monitor, names) : clientsOf(services, monitor);
  return { errorCode: 0, ...(await inSlices(services.clock, `report of ${of}`, steps)) };
}

type Report = Steps<Omit<Activity, "errorCode">>;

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
  if (monitor.lags === null) return { topics, lacksRates };
  const readers: [string, ...string[]][] = [];
  yield* eachStep(monitor.lags, ([id, partitions]) => {
    const all = new Set(partitions.map(({ topic }) => topic));
    const read = [...all].filter((name) => only === undefined || name === only);
    if (read.length > 0) readers.push([id, ...read]);
  });
  return { topics, lacksRates, readers };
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
