/** docs/generated/metrics.md: what `/metrics` shows for a stand-in node that has one of everything. */

import { EventLoopWatch } from "../../base/event-loop.ts";
import { Histogram } from "../../base/histogram.ts";
import { RecentValues } from "../../base/recent-values.ts";
import { FakeClock } from "../../base/testing/fake-clock.ts";
import { ListenerCounts } from "../../src/broker/apis/handler/listener-counts.ts";
import { ApiMetrics } from "../../src/broker/apis/handler/request-metrics.ts";
import type { Services } from "../../src/broker/apis/handler/services.ts";
import { countGroups } from "../../src/broker/groups/statistics.ts";
import { emptyImage } from "../../src/broker/metadata/image.ts";
import { RaftStatistics } from "../../src/broker/raft/driver/statistics.ts";
import { type ProcessFigures, processFamilies } from "../../src/common/http/process-metrics.ts";
import { taskMetrics } from "../../src/connect/rest/metrics.ts";
import { backupMetrics } from "../../src/services/backup/metrics.ts";
import { lagFamilies } from "../../src/services/http/monitor/monitor.ts";
import { diskIoMetrics } from "../../src/services/metrics/disk-io-metrics.ts";
import { metricsOf } from "../../src/services/metrics/metrics.ts";
import { statusMetrics } from "../../src/services/metrics/status-metrics.ts";
import { code, page, table } from "./markdown.ts";

export function metricsDocument(): string {
  const lags = new Map([
    ["g", [{ topic: "t", partition: 0, offset: 0, startOffset: 0, endOffset: 0, lag: 0, lagSeconds: 0 }]],
  ]);
  const follower = { backupMs: 0, failures: 0, problems: 0, copiedBytes: 0 };
  const comparisons = [{ table: "t", result: "never", compared_at: null, equal_at: null, detail: null }] as const;
  const progress = { comparisons, metrics: {}, warning: null, lastError: null, lag: null };
  const task = { id: { connector: "c", task: 0 }, isFailed: false, progress };
  const rows = [
    ...metricsOf(standIn()),
    ...diskIoMetrics("read_bytes: 1\nwrite_bytes: 1"),
    ...statusMetrics({ findings: [{ severity: "note", code: "c", message: "" }], survivesAnyNode: true }),
    ...lagFamilies(lags),
    ...backupMetrics(follower, 0),
    ...taskMetrics([task], 0),
    ...processFamilies(counters({}) as ProcessFigures),
  ]
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
    .map(({ name, type, help, samples }) => {
      const labels = new Set([...samples].flatMap((sample) => Object.keys(sample.labels)));
      return [code(name), type, [...labels].map(code).join(", "), help];
    });
  return page(
    "# Metrics",
    "Every metric of `/metrics`, besides the `kafka_client_*` series that clients push. A node has those of its roles and " +
      "of the features that are on. [Monitoring](../monitoring.md) says how to enable them, and which to alert on.",
    table(["Name", "Type", "Labels", "Meaning"], rows),
  );
}

/** An object in which every property that is not given is 1. */
const counters = <Given extends object>(given: Given): Given =>
  new Proxy(given, { get: (target, key) => Reflect.get(target, key) ?? 1 });

function standIn(): Services {
  const loop = new EventLoopWatch(new FakeClock(), () => null);
  loop.stallCounts.set("work", 1);
  const request = new ApiMetrics();
  request.requests[0] = 1;
  request.errors.set(0, 1);
  for (const time of Object.values(request)) if (time instanceof Histogram) time.record(1, 0);
  const log = counters({ topic: "t", tiered: { closedSizeFrom: () => counters({}) } });
  const replica = counters({ topic: "t", role: { isr: [1] }, replicaIds: [1], rules: counters({}), log });
  const directory = { path: "/", offline: null, logs: new Map([["t-0", log]]), logList: [log] };
  const activity = counters({ rebalances: counters({}) });
  const services = {
    clock: { loop, nowMs: () => 0, ticksMs: () => 0 },
    output: counters({}),
    config: { static: { isBroker: true, isController: true, listeners: [{ name: "" }] }, get: () => [] },
    image: emptyImage,
    quorum: () => counters({ voters: [counters({ endpoints: [] })], progress: [counters({})] }),
    routing: { faults: () => ({ blocked: [{ listener: "l", target: 1 }], nameless: [] }) },
    replicas: counters({
      all: () => [replica],
      ranges: { unfinished: [], recent: [], counts: { repaired: 0, dropped: 0 } },
      repairs: { unfinished: [], history: { completed: { corruption: 0 }, recentRepairs: [], isSuspect: () => false } },
      directories: [
        { ...directory, cleaner: {}, corruptLogs: {}, found: {}, reserve: {}, setAside: { all: [], waiting: [] } },
      ],
      traffic: counters({}),
      topicTraffic: () => [["t", counters({})]],
      tier: { status: {}, counters: {}, sizeOf: () => counters({}), copiedEndOffset: () => 0 },
    }),
    groups: {
      *statistics() {
        return { ...(yield* countGroups([])), partitions: new Map(), activity };
      },
    },
    health: {
      directories: [
        { path: "/", watch: counters({ fsyncMicros: new Histogram(), isWaiting: false }), space: () => counters({}) },
      ],
      unreachable: [1],
    },
    space: { report: { outlooks: [counters({ paths: ["/"] })], unread: [counters({ group: "g", topic: "t" })] } },
    certificates: () => [counters({ listener: "l" })],
    audit: { queue: counters({}) },
    mirrors: { health: () => [counters({ mirror: "m" })], lags: () => [counters({ mirror: "m", topic: "t" })] },
    deadLetterTopics: { counts: new Map([["g", counters({})]]) },
    quotas: { uses: (resource: string) => [{ resource, user: "u", clientId: "c" }].values() },
    mutations: { uses: () => [{ resource: "ControllerMutation", user: "u", clientId: "c" }].values() },
    lifecycle: { condition: "running" },
    elections: counters({}),
    controllerTimes: { queueMs: new Histogram(), processingMs: new Histogram() },
    raftReplica: { currentState: counters({ self: {}, voters: [{ value: [] }] }), statistics: new RaftStatistics() },
    raftTraffic: counters({}),
    connections: [{ listener: "l", software: null, throttledBy: null }],
    fetchSessions: counters({}),
    shareSessions: counters({}),
    sharePartitions: { acknowledged: new Map() },
    transactions: { loadMs: new RecentValues() },
    listenerCounts: new Map([["l", new ListenerCounts()]]),
    telemetry: { series: { all: () => [] }, pushes: new Map([["NONE", 1]]), forwarder: {} },
    requestMetrics: { byName: new Map([["Produce", request]]) },
  };
  return services as unknown as Services;
}
