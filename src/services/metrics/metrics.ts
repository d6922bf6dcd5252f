/**
 * What an operator watches, read from the parts of the node when it is asked for. What Apache has among its JMX metrics
 * has the name that the Prometheus JMX exporter's example for Kafka gives it
 * (`compat-tests/apache/oracle/metrics.test.ts` compares them with a broker's); what only Odradek has begins with
 * `odradek_`.
 */

import { atOnce, type Steps } from "../../../base/slices.ts";
import type { Log } from "../../../storage/log/log.ts";
import type { LogDirectory } from "../../../storage/log-dir/log-dir.ts";
import type { Services } from "../../broker/apis/handler/services.ts";
import { isCordoned } from "../../broker/config/cordoned.ts";
import { NO_LEADER } from "../../broker/metadata/image.ts";
import { isBeingRestored } from "../../broker/metadata/state-topics.ts";
import {
  counterOf,
  type Family,
  gaugeOf,
  type LazyFamily,
  lazily,
  type Sample,
  sample,
} from "../../common/http/exposition.ts";
import { auditMetrics } from "./audit-metrics.ts";
import { balancerMetrics } from "./balancer-metrics.ts";
import { connectionMetrics } from "./connection-metrics.ts";
import { eventLoopMetrics } from "./event-loop-metrics.ts";
import { groupMetrics } from "./group-metrics.ts";
import { healthMetrics } from "./health-metrics.ts";
import { histogramFamilies } from "./histograms.ts";
import { loginMetrics } from "./login-metrics.ts";
import { mirrorMetrics } from "./mirror-metrics.ts";
import { partitionMetrics } from "./partition-metrics.ts";
import { quorumMetrics } from "./quorum-metrics.ts";
import { quotaMetrics } from "./quota-metrics.ts";
import { repairMetrics } from "./repair-metrics.ts";
import { requestMetrics } from "./request-metrics.ts";
import { responseMemoryMetrics } from "./response-memory-metrics.ts";
import { shareMetrics } from "./share-metrics.ts";
import { spaceMetrics } from "./space-metrics.ts";
import { telemetryMetrics } from "./telemetry-metrics.ts";
import { tierMetrics } from "./tier-metrics.ts";
import { tlsMetrics } from "./tls-metrics.ts";
import { trafficMetrics } from "./traffic-metrics.ts";

export const metricsOf = (services: Services): LazyFamily[] => atOnce(readMetrics(services));

export function* readMetrics(services: Services): Steps<LazyFamily[]> {
  const { isBroker, isController } = services.config.static;
  return [
    ...(isBroker ? yield* brokerMetrics(services) : []),
    ...repairMetrics(services),
    ...directoryMetrics(services.replicas.directories),
    ...healthMetrics(services),
    ...(isBroker ? spaceMetrics(services.space?.report) : []),
    ...(isBroker ? cordonMetrics(services) : []),
    ...(isController ? yield* controllerMetrics(services) : []),
    ...(isController ? balancerMetrics(services) : []),
    ...quorumMetrics(services),
    ...auditMetrics(services.audit?.queue),
    ...loginMetrics(services),
    ...(yield* connectionMetrics(services)),
    ...quotaMetrics(services.quotas, services.mutations),
    ...tlsMetrics(services.certificates?.()),
    ...eventLoopMetrics(services.clock.loop),
    ...responseMemoryMetrics(services.output),
    ...(services.requestMetrics === null ? [] : requestMetrics(services.requestMetrics)),
  ];
}

/** The numbers of Kafka's BrokerState. */
const brokerStates = { starting: 1, recovery: 2, running: 3, pendingControlledShutdown: 6, shuttingDown: 7 } as const;

function* brokerMetrics(services: Services): Steps<LazyFamily[]> {
  const { replicas, groups } = services;
  return [
    ...(yield* partitionMetrics(services)),
    gaugeOf(
      "kafka_server_kafkaserver_brokerstate",
      "1 starting, 2 in recovery, 3 running, 6 in controlled shutdown, 7 shutting down.",
      brokerStates[services.lifecycle.condition],
    ),
    ...logMetrics(services),
    ...trafficMetrics(replicas),
    ...tierMetrics(replicas),
    ...mirrorMetrics(services.mirrors),
    ...groupMetrics(yield* groups.statistics()),
    ...shareMetrics(services),
    ...transactionMetrics(services),
    ...telemetryMetrics(services),
  ];
}

function transactionMetrics({ transactions: { loadMs }, clock }: Services): Family[] {
  const name = "kafka_server_transaction_coordinator_metrics_partition_load_time";
  const help = "recent load of a partition of __transaction_state, in milliseconds.";
  return [
    gaugeOf(`${name}_avg`, `The average ${help}`, loadMs.average(clock.ticksMs())),
    gaugeOf(`${name}_max`, `The longest ${help}`, loadMs.max(clock.ticksMs())),
  ];
}

function logMetrics({ replicas }: Services): LazyFamily[] {
  const lists = replicas.directories.filter(({ offline }) => offline === null).map(({ logList }) => logList);
  const family = (name: string, help: string, value: (log: Log) => number): LazyFamily => {
    const samples = lazily(function* () {
      for (const logs of lists) {
        for (const log of logs) yield sample(value(log), { topic: log.topic, partition: String(log.partition) });
      }
    });
    return { name: `kafka_log_log_${name}`, type: "gauge", help, samples };
  };
  return [
    family("logstartoffset", "Log start offset.", (log) => log.logStartOffset),
    family("logendoffset", "Log end offset.", (log) => log.logEndOffset),
    family("numlogsegments", "Number of log segments.", (log) => log.segmentCount),
    family("size", "Log size in bytes.", (log) => log.sizeBytes),
  ];
}

function cordonMetrics({ config, replicas }: Services): Family[] {
  const samples = replicas.directories.map(({ path }) =>
    sample(Number(isCordoned(config, path)), { logDirectory: path }),
  );
  const count = samples.filter(({ value }) => value === 1).length;
  return [
    gaugeOf("kafka_log_logmanager_cordonedlogdirectorycount", "Log directories that are cordoned.", count),
    { name: "kafka_log_logmanager_logdirectorycordoned", type: "gauge", help: "1 if it is cordoned.", samples },
  ];
}

function directoryMetrics(directories: readonly LogDirectory[]): Family[] {
  const by = (value: (directory: LogDirectory) => number): Sample[] =>
    directories.map((directory) => sample(value(directory), { logDirectory: directory.path }));
  const gauge = (name: string, help: string, samples: Sample[]): Family => ({ name, type: "gauge", help, samples });
  const counter = (name: string, help: string, samples: Sample[]): Family => ({ name, type: "counter", help, samples });
  const offline = directories.filter((directory) => directory.offline !== null);
  return [
    gaugeOf("kafka_log_logmanager_offlinelogdirectorycount", "Log directories that are offline.", offline.length),
    gauge(
      "kafka_log_logmanager_logdirectoryoffline",
      "1 if the log directory is offline.",
      by((directory) => (directory.offline === null ? 0 : 1)),
    ),
    gauge(
      "kafka_log_logcleanermanager_uncleanable_partitions_count",
      "Partitions excluded from compaction until the next restart because of an error.",
      by(({ cleaner }) => cleaner.refusedCount),
    ),
    gauge(
      "odradek_log_damaged_partitions",
      "Partitions that are offline because fsynced data is corrupt.",
      by(({ corruptLogs }) => corruptLogs.size),
    ),
    gauge(
      "odradek_log_set_aside_committed",
      "Logs with committed records that their leader lacks: the copies that were set aside, until an operator deletes them, and the replicas that wait for room to make one.",
      by(({ setAside }) => setAside.all.filter(({ kind }) => kind === "committed").length + setAside.waiting.length),
    ),
    gauge(
      "odradek_log_set_aside_bytes",
      "The size of all records that were set aside, which odradek.set.aside.bytes limits.",
      by(({ setAside }) => setAside.all.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)),
    ),
    counter(
      "odradek_log_corrupt_batches_total",
      "Corrupt batches detected by reads, the cleaner or the scan since startup, each counted once.",
      by(({ found }) => found.corruptBatches),
    ),
    counter(
      "odradek_log_recovery_cuts_total",
      "Logs whose incomplete tail was truncated by recovery after an unclean shutdown.",
      by(({ found }) => found.cuts),
    ),
    counter(
      "odradek_log_recovery_cut_bytes_total",
      "Bytes truncated by recovery after an unclean shutdown.",
      by(({ found }) => found.cutBytes),
    ),
    gauge(
      "odradek_log_producers_refused",
      "1 while free disk space is at or below odradek.disk.reserve.bytes and produce requests are rejected.",
      by(({ reserve }) => (reserve.isFull ? 1 : 0)),
    ),
  ];
}

/** Of every controller, not of the active one alone: as in Apache all but the first come from the metadata. */
function* controllerMetrics({ nodeId, quorum, image, elections, controllerTimes }: Services): Steps<Family[]> {
  const current = image();
  const { brokers, topicsById } = current;
  let restoring = 0;
  let partitions = 0;
  let withoutLeader = 0;
  let notPreferred = 0;
  for (const topic of topicsById.values()) {
    for (const { leader, replicas } of topic.partitions.values()) {
      partitions++;
      if (leader === NO_LEADER) withoutLeader++;
      if (leader !== replicas[0]) notPreferred++;
    }
    if (isBeingRestored(current, topic.name)) restoring++;
    yield;
  }
  const fenced = [...brokers.values()].filter((broker) => broker.fenced).length;
  const gauge = (name: string, help: string, value: number) =>
    gaugeOf(`kafka_controller_kafkacontroller_${name}`, help, value);
  return [
    gauge("activecontrollercount", "1 on the active controller.", quorum().leaderId === nodeId ? 1 : 0),
    gauge("activebrokercount", "Brokers that are not fenced.", brokers.size - fenced),
    gauge("fencedbrokercount", "Brokers that are fenced.", fenced),
    gauge("globaltopiccount", "Topics in the cluster.", topicsById.size),
    gauge("globalpartitioncount", "Partitions in the cluster.", partitions),
    gauge("offlinepartitionscount", "Partitions without a leader.", withoutLeader),
    gauge("preferredreplicaimbalancecount", "Partitions whose leader is not the preferred replica.", notPreferred),
    counterOf(
      "kafka_controller_controllerstats_uncleanleaderelections_total",
      "Elections of a leader outside the ISR and the ELR, also of a last leader after its crash. Every controller counts them.",
      elections.unclean,
    ),
    counterOf(
      "kafka_controller_controllerstats_electionfromeligibleleaderreplicas_total",
      "Elections of a leader from the ELR. Every controller counts them.",
      elections.fromEligibleReplicas,
    ),
    ...histogramFamilies(
      "kafka_controller_controllereventmanager_eventqueuetimems",
      "Time that the active controller's operations waited for earlier ones, in milliseconds",
      [[controllerTimes.queueMs, {}]],
    ),
    ...histogramFamilies(
      "kafka_controller_controllereventmanager_eventqueueprocessingtimems",
      "Time from the start of a controller operation until its records were appended, in milliseconds",
      [[controllerTimes.processingMs, {}]],
    ),
    gaugeOf("odradek_restore_unfinished_topics", "Topics that are read-only until a restore has finished.", restoring),
  ];
}
