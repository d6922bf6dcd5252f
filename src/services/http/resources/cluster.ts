/** /api/v1/cluster: brokers, health, the metadata quorum, log directories and traffic. */

import { inSlices, mapSteps, type Steps } from "../../../../base/slices.ts";
import { code, errorName } from "../../../../protocol/errors.ts";
import { DescribeLogDirs } from "../../../../protocol/generated/describe-log-dirs.ts";
import type {
  DescribeQuorumResponsePartitionData,
  ReplicaState,
} from "../../../../protocol/generated/describe-quorum.ts";
import { describeQuorum } from "../../../broker/apis/55-describe-quorum.ts";
import { factsOf } from "../../../broker/apis/responses/cluster-facts.ts";
import { obstaclesIn } from "../../../broker/config/usability.ts";
import { type ClockReading, clockReading, explainClocksAmong } from "../../../broker/lifecycle/health/clocks.ts";
import {
  type Explanation,
  explainFaults,
  explainNamelessClients,
  withoutFullDisks,
} from "../../../broker/lifecycle/health/faults.ts";
import type { LeaderAge } from "../../../broker/lifecycle/health/leader-age.ts";
import { explainVoters, leaderTimeMs } from "../../../broker/lifecycle/health/voters.ts";
import type { TopicImage } from "../../../broker/metadata/image.ts";
import { isBeingRestored } from "../../../broker/metadata/state-topics.ts";
import { CLUSTER_METADATA } from "../../../broker/metadata/topic-names.ts";
import { auditProblems } from "../../../common/audit/status.ts";
import { checked, orElse } from "../../../common/http/errors.ts";
import type { BrokerInfo, Cluster, LogDirectory, QuorumMember, UnhealthyPartition } from "../api-types.ts";
import { visibleTopics } from "../kafka/partitions.ts";
import type { Session } from "../kafka/session.ts";
import type { History } from "../monitor/history-api.ts";
import type { HistoryReader } from "../monitor/history-reader.ts";
import { INTERVAL_MS } from "../monitor/monitor.ts";
import { integer } from "../requests/schemas.ts";
import { clusterTraffic } from "./cluster-traffic.ts";
import { unhealthyPartitions, withLogEnds } from "./health.ts";
import { known, pageOf, type Resource, route, searchQuery } from "./route.ts";

const WORK = "cluster overview";
const UNHEALTHY_LISTED = 100;
const CLIENTS_NAMED = 3;
const REPORT_TIMEOUT_MS = 1000;

export const cluster: Resource = async (app, { services, history, leaderAge }) => {
  route(app, "GET /api/v1/cluster", { summary: "Brokers and health" }, async ({ session }) => {
    const topics = await visibleTopics(session);
    const [reports, quorum] = await Promise.all([reportsOf(session, history), quorumReportOf(session, leaderAge)]);
    const brokers = await inSlices(services.clock, WORK, brokersOf(session, topics, reports));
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
      health: healthOf(session, unhealthy.flat(), brokers, reports, quorum, topics),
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
const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? " is" : "s are"}`;

function* brokersOf(session: Session, topics: readonly TopicImage[], reports: readonly Report[]): Steps<BrokerInfo[]> {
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
    .map(({ id, endpoints, rack, fenced }) => {
      const { host = "", port = -1 } = endpoints.get(session.caller.listener) ?? {};
      const eventLoop = visible.find(({ broker }) => broker === id)?.eventLoop ?? null;
      return { id, host, port, rack, fenced, leaders: led.get(id) ?? 0, replicas: hosted.get(id) ?? 0, eventLoop };
    })
    .sort((a, b) => a.id - b.id);
}

type Report = Pick<History, "remoteError" | "fullDirectories" | "faults" | "leaderless" | "eventLoop" | "audit"> & {
  readonly broker: number;
  readonly clock: ClockReading | null;
};

interface QuorumReport {
  readonly faults: readonly Explanation[];
  /** Of the active controller, which may be no broker. */
  readonly clock: ClockReading | null;
}

async function describedQuorum(session: Session): Promise<DescribeQuorumResponsePartitionData> {
  const request = { topics: [{ topicName: CLUSTER_METADATA, partitions: [{ partitionIndex: 0 }] }] };
  return checked(checked(await session.call(describeQuorum, request)).topics[0]?.partitions[0]);
}

/** Null if the response takes too long. */
function inTime<Value>({ services }: Session, response: Promise<Value>): Promise<Value | null> {
  const timeout = Promise.withResolvers<null>();
  const cancel = services.clock.after(REPORT_TIMEOUT_MS, () => timeout.resolve(null));
  return Promise.race([timeout.promise, response]).finally(cancel);
}

/** Empty without a leader, which the health names by itself, and for a caller who may not describe the quorum. */
async function quorumReportOf(session: Session, leaderAge: LeaderAge): Promise<QuorumReport> {
  const { clock, reachesController } = session.services;
  const sentMs = clock.nowMs();
  const isAsked = reachesController() && session.may("DESCRIBE", "CLUSTER");
  const quorum = isAsked ? await inTime(session, describedQuorum(session).catch(orElse(null))) : null;
  const timeMs = quorum && leaderTimeMs(quorum);
  if (quorum === null || timeMs === null) return { faults: [], clock: null };
  const faults = explainVoters(
    quorum,
    leaderAge.isNew(quorum.leaderEpoch)
      ? quorum.currentVoters.flatMap((each) =>
          each.lastFetchTimestamp < 0 && !quorum.observers.some(({ replicaId }) => replicaId === each.replicaId)
            ? each.replicaId
            : [],
        )
      : [],
  );
  return { faults, clock: clockReading(quorum.leaderId, timeMs, sentMs, clock.nowMs()) };
}

/** What only each broker knows of itself. One that does not respond is left out: it will be fenced if it is down. */
function reportsOf(session: Session, history: HistoryReader): Promise<Report[]> {
  const { clock } = session.services;
  const read = async (broker: number): Promise<Report> => {
    const sentMs = clock.nowMs();
    const report = await inTime(session, history.selfReport(broker));
    const timeMs = report?.nowMs;
    return {
      broker,
      ...report,
      clock: timeMs === undefined ? null : clockReading(broker, timeMs, sentMs, clock.nowMs()),
    };
  };
  return Promise.all(session.liveBrokers.map(read));
}

function healthOf(
  session: Session,
  all: readonly UnhealthyPartition[],
  brokers: readonly BrokerInfo[],
  reports: readonly Report[],
  quorum: QuorumReport,
  topics: readonly TopicImage[],
): Cluster["health"] {
  const byState = Object.groupBy(all, ({ problem }) => problem.state);
  const { offline = [], "under-min-isr": underMinIsr = [], "under-replicated": underReplicated = [] } = byState;
  const maySeePaths = session.may("DESCRIBE", "CLUSTER");
  const fullDisks = reports.flatMap(({ broker, fullDirectories = [] }) =>
    fullDirectories.map((path) => ({ broker, path })),
  );
  const shownDisks = maySeePaths ? fullDisks : fullDisks.map(({ broker }) => ({ broker, path: "a log directory" }));
  const obstacles = obstaclesIn(factsOf(session.services, shownDisks));
  const hasController = session.services.reachesController();
  const fenced = brokers.filter((each) => each.fenced).length;
  const problems = [
    !hasController && "The metadata quorum has no leader",
    ...explainFaults(withoutFullDisks(reports, fullDisks), maySeePaths).map(({ message }) => message),
    ...quorum.faults.map(({ message }) => message),
    ...explainClocksAmong([quorum, ...reports].flatMap(({ clock }) => clock ?? [])).map(({ message }) => message),
    fenced > 0 && `${counted(fenced, "broker")} fenced`,
    offline.length > 0 && `${counted(offline.length, "partition")} offline`,
    underMinIsr.length > 0 && `${counted(underMinIsr.length, "partition")} below min.insync.replicas`,
    underReplicated.length > 0 && `${counted(underReplicated.length, "partition")} under-replicated`,
    ...reports.map(({ broker, remoteError }) => remoteError && `Node ${broker} cannot use tiered storage`),
    ...reports.flatMap(({ broker, audit }) => auditProblems(broker, audit).map(({ message }) => message)),
    ...obstacles.map(({ message, isMinor }) => !isMinor && message),
  ].filter(Boolean);
  const restoring = topics.filter(({ name }) => isBeingRestored(session.image, name)).length;
  const notes = [
    ...obstacles.flatMap(({ message, isMinor }) => (isMinor ? message : [])),
    ...(maySeePaths
      ? explainNamelessClients(reports)
          .slice(0, CLIENTS_NAMED)
          .map(({ message }) => message)
      : []),
    ...(restoring > 0 ? [`${counted(restoring, "topic")} read-only until a restore has finished`] : []),
  ].map((message) => ` ${message}.`);
  const isUnavailable = !hasController || offline.length + underMinIsr.length > 0;
  return {
    status: isUnavailable ? "unavailable" : problems.length > 0 ? "degraded" : "healthy",
    summary: `${problems.join("; ") || "All brokers are up and all replicas are in sync"}.${notes.join("")}`,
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
