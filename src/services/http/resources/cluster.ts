/** /api/v1/cluster: brokers, health, the metadata quorum, log directories and traffic. */

import { inSlices, mapSteps, type Steps } from "../../../../base/slices.ts";
import { code, errorName } from "../../../../protocol/errors.ts";
import { DescribeLogDirs } from "../../../../protocol/generated/describe-log-dirs.ts";
import type {
  DescribeQuorumResponsePartitionData,
  ReplicaState,
} from "../../../../protocol/generated/describe-quorum.ts";
import { describeQuorum } from "../../../broker/apis/55-describe-quorum.ts";
import { hasUncordonedDirectory } from "../../../broker/metadata/controller/state.ts";
import type { BrokerRegistration, TopicImage } from "../../../broker/metadata/image.ts";
import { CLUSTER_METADATA } from "../../../broker/metadata/topic-names.ts";
import { checked, orElse } from "../../../common/http/errors.ts";
import { within } from "../../status/node/slow-check.ts";
import type { BrokerInfo, Cluster, LogDirectory, NodeStatus, QuorumMember, UnhealthyPartition } from "../api-types.ts";
import { visibleTopics } from "../kafka/partitions.ts";
import type { Session } from "../kafka/session.ts";
import type { History } from "../monitor/history-api.ts";
import type { HistoryReader } from "../monitor/history-reader.ts";
import { INTERVAL_MS } from "../monitor/monitor.ts";
import { integer } from "../requests/schemas.ts";
import { clusterTraffic } from "./cluster-traffic.ts";
import { healthIn, unhealthyPartitions, verdictFor, withLogEnds } from "./health.ts";
import { known, pageOf, type Resource, route, searchQuery } from "./route.ts";

const WORK = "cluster overview";
const UNHEALTHY_LISTED = 100;
const REPORT_TIMEOUT_MS = 1000;

export const cluster: Resource = async (app, { services, history }) => {
  route(app, "GET /api/v1/cluster", { summary: "Brokers and health" }, async ({ session }) => {
    const topics = await visibleTopics(session);
    const [reports, verdict] = await Promise.all([
      reportsOf(session, history),
      verdictFor(session, { isFresh: false, waitMs: REPORT_TIMEOUT_MS }),
    ]);
    const brokers = await inSlices(services.clock, WORK, brokersOf(session, topics, reports, verdict.nodes));
    const unhealthy = await inSlices(
      services.clock,
      WORK,
      mapSteps(topics, (topic) => unhealthyPartitions(session, topic)),
    );
    return {
      clusterId: services.clusterId,
      nodeId: services.nodeId,
      controllerId: session.may("DESCRIBE", "CLUSTER") ? services.controllerId() : null,
      brokers,
      topics: topics.length,
      partitions: sum(topics.map(({ partitions }) => partitions.size)),
      health: { ...healthIn(verdict, session.may("DESCRIBE", "CLUSTER")), ...listUnhealthy(unhealthy.flat(), reports) },
    };
  });

  route(app, "GET /api/v1/cluster/quorum", { summary: "The metadata quorum" }, async ({ session }) => {
    const quorum = await describedQuorum(session);
    const { leaderId, currentVoters, observers } = quorum;
    const end = currentVoters.find(({ replicaId }) => replicaId === leaderId)?.logEndOffset ?? quorum.highWatermark;
    const member = (
      { replicaId: id, logEndOffset, lastCaughtUpTimestamp }: ReplicaState,
      role: QuorumMember["role"],
    ) => {
      const lag = logEndOffset < 0 ? null : Math.max(0, end - logEndOffset);
      return { id, role, logEndOffset: known(logEndOffset), lag, lastCaughtUpMs: known(lastCaughtUpTimestamp) };
    };
    const members = [
      ...currentVoters.map((each) => member(each, each.replicaId === leaderId ? "leader" : "follower")),
      ...observers.map((each) => member(each, "observer")),
    ].sort((a, b) => a.id - b.id);
    return { leaderId, epoch: quorum.leaderEpoch, highWatermark: quorum.highWatermark, members };
  });

  route(app, "GET /api/v1/cluster/log-dirs", { summary: "Log directories", query: searchQuery }, async (call) => {
    const directories = await Promise.all(
      call.session.liveBrokers.map((id) => logDirectories(call.session, history, id)),
    );
    return pageOf(directories.flat(), call.query, ({ broker, path }) => `${String(broker).padStart(10)} ${path}`);
  });

  const traffic = { summary: "Throughput and latency of the last hour", query: { sinceMs: integer(0) } };
  route(app, "GET /api/v1/cluster/traffic", traffic, async ({ session, query: { sinceMs = 0 } }) => {
    session.require("DESCRIBE", "CLUSTER");
    const brokers = session.liveBrokers;
    const histories = await Promise.all(brokers.map((id) => history.read(id, null).catch(orElse(null))));
    return {
      intervalMs: INTERVAL_MS,
      samples: clusterTraffic(
        histories.flatMap((each) => (each?.traffic ? [each.traffic] : [])),
        sinceMs,
      ),
      missingBrokers: brokers.filter((_, index) => histories[index] === null),
    };
  });
};

const sum = (values: readonly number[]): number => values.reduce((total, each) => total + each, 0);

function* brokersOf(
  session: Session,
  topics: readonly TopicImage[],
  reports: readonly Report[],
  nodes: readonly NodeStatus[],
): Steps<BrokerInfo[]> {
  const led = new Map<number, number>();
  const hosted = new Map<number, number>();
  for (const { partitions } of topics) {
    for (const { leader, replicas } of partitions.values()) {
      led.set(leader, (led.get(leader) ?? 0) + 1);
      for (const id of replicas) hosted.set(id, (hosted.get(id) ?? 0) + 1);
    }
    yield;
  }
  const visible = session.may("DESCRIBE", "CLUSTER") ? reports : [];
  return [...session.image.brokers.values()]
    .map((broker) => {
      const { id, endpoints, rack, fenced } = broker;
      const { host = "", port = -1 } = endpoints.get(session.caller.listener) ?? {};
      const eventLoop = visible.find((report) => report.broker === id)?.eventLoop ?? null;
      const { state = fenced ? "fenced" : "up", downSinceMs = null } = nodes.find((node) => node.id === id) ?? {};
      const load = { leaders: led.get(id) ?? 0, replicas: hosted.get(id) ?? 0, eventLoop };
      return { id, host, port, rack, fenced, state, downSinceMs, cordon: cordonOf(session, broker), ...load };
    })
    .sort((a, b) => a.id - b.id);
}

/** The caller may not see all topics that the broker has. */
function cordonOf({ image }: Session, broker: BrokerRegistration): BrokerInfo["cordon"] {
  if (hasUncordonedDirectory(broker)) return null;
  for (const { partitions } of image.topicsByName.values()) {
    for (const { replicas } of partitions.values()) if (replicas.includes(broker.id)) return "cordoned";
  }
  return "drained";
}

type Report = Pick<History, "leaderless" | "eventLoop"> & { readonly broker: number };

async function describedQuorum(session: Session): Promise<DescribeQuorumResponsePartitionData> {
  const request = { topics: [{ topicName: CLUSTER_METADATA, partitions: [{ partitionIndex: 0 }] }] };
  return checked(checked(await session.call(describeQuorum, request)).topics[0]?.partitions[0]);
}

/** What only each broker knows of itself. One that does not respond is left out: it will be fenced if it is down. */
function reportsOf(session: Session, history: HistoryReader): Promise<Report[]> {
  const { clock } = session.services;
  const read = async (broker: number): Promise<Report> => ({
    broker,
    ...(await within(clock, REPORT_TIMEOUT_MS, history.read(broker, null).catch(orElse(null)))),
  });
  return Promise.all(session.liveBrokers.map(read));
}

function listUnhealthy(
  all: readonly UnhealthyPartition[],
  reports: readonly Report[],
): Pick<Cluster["health"], "unhealthyCount" | "unhealthy"> {
  const byState = Object.groupBy(all, ({ problem }) => problem.state);
  const { offline = [], "under-min-isr": underMinIsr = [], "under-replicated": underReplicated = [] } = byState;
  return {
    unhealthyCount: all.length,
    unhealthy: [...withLogEnds(offline, reports), ...underMinIsr, ...underReplicated].slice(0, UNHEALTHY_LISTED),
  };
}

async function logDirectories(session: Session, history: HistoryReader, broker: number): Promise<LogDirectory[]> {
  const response = await session.client.send(broker, DescribeLogDirs, { topics: null });
  if (response.errorCode === code("CLUSTER_AUTHORIZATION_FAILED")) checked(response);
  const { tier } = session.services.replicas;
  const isAsked = tier !== undefined && response.errorCode === 0;
  const remoteError = isAsked ? (await history.read(broker, null).catch(orElse(null)))?.remoteError : null;
  const unreachable = { errorCode: response.errorCode, logDir: null, topics: [], totalBytes: -1, usableBytes: -1 };
  return (response.errorCode === 0 ? response.results : [unreachable]).map((each) => {
    const sizes = each.topics.flatMap(({ partitions }) => partitions.map(({ partitionSize }) => partitionSize));
    const remoteSizes = each.topics.flatMap(({ name, partitions }) => {
      const topicId = session.image.topicsByName.get(name)?.id ?? "";
      return tier === undefined ? [] : partitions.map((one) => tier.sizeOf(topicId, one.partitionIndex).bytes);
    });
    return {
      broker,
      path: each.logDir,
      error: each.errorCode === 0 ? null : errorName(each.errorCode),
      totalBytes: known(each.totalBytes),
      usableBytes: known(each.usableBytes),
      logBytes: sum(sizes),
      partitions: sizes.length,
      remoteBytes: tier === undefined ? null : sum(remoteSizes),
      remoteError: remoteError ?? null,
    };
  });
}
