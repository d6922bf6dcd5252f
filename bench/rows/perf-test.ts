/**
 * Apache's kafka-producer-perf-test and kafka-consumer-perf-test at Java's defaults: acks=all, idempotence, 16 KB
 * batches and five requests in flight. Each run is a new JVM, and a rate is the one that the tool prints.
 */
import { createReplicatedTopic } from "../admin.ts";
import { checkRecordCount, type Deployment, discardTopic } from "../deployment.ts";
import { startFloorForJava } from "../floors.ts";
import { watchCpu } from "../measure.ts";
import { atLeast, type Column, type DeploymentRow, type Figures } from "../row.ts";
import { consumerPerfTest, numberIn, tool } from "./stock.ts";

const RECORDS = 250_000;
/** A warm-up sends this many for each of its seconds. A long run warms the brokers better than many short ones. */
const WARM_UP_RECORDS_PER_SECOND = 30_000;

async function produce(bootstrap: string, topic: string, records: number, pids: readonly number[]): Promise<Figures> {
  const cpuUsed = watchCpu(pids);
  const args = ["--bootstrap-server", bootstrap, "--topic", topic, "--num-records", String(records)];
  const output = await tool("ProducerPerformance", [...args, "--record-size", "1000", "--throughput", "-1"]);
  const sent = numberIn(output, /(\d+) records sent/);
  if (sent !== records) throw new Error(`${topic}: ${sent} of ${records} records were acknowledged`);
  const { seconds: cpuSeconds, compilerPercent } = cpuUsed();
  return {
    recordsPerSecond: numberIn(output, /([\d.]+) records\/sec/),
    p99Ms: numberIn(output, /(\d+) ms 99th/),
    cpuSeconds,
    compilerPercent,
  };
}

async function consume(bootstrap: string, topic: string, records: number, pids: readonly number[]): Promise<Figures> {
  const cpuUsed = watchCpu(pids);
  const consumed = await consumerPerfTest(bootstrap, topic, records);
  return { consumed, consumedCompilerPercent: cpuUsed().compilerPercent };
}

async function measure(deployment: Deployment, topic: string, partitions: number): Promise<Figures> {
  const { brokers, pids, topicConfigs, warmUpSeconds } = deployment;
  const bootstrap = brokers[0] as string;
  const records = warmUpSeconds === undefined ? RECORDS : Math.round(warmUpSeconds * WARM_UP_RECORDS_PER_SECOND);
  await createReplicatedTopic(brokers, topic, partitions, topicConfigs);
  const produced = await produce(bootstrap, topic, records, pids);
  await checkRecordCount(deployment, topic, partitions, records);
  const consumed = brokers.length === 1 ? await consume(bootstrap, topic, records, pids) : {};
  await discardTopic(deployment, topic);
  return { ...produced, ...consumed };
}

async function measureFloor(partitions: number, replicas: number): Promise<Figures> {
  const { leaders, pids, dispose } = await startFloorForJava("floor", partitions, replicas);
  try {
    return await produce(leaders[0] as string, "floor", RECORDS, pids);
  } finally {
    await dispose();
  }
}

const ONE_NODE_COLUMNS: readonly Column[] = [
  { key: "compilerPercent", title: "% of that in a JVM's compiler threads" },
  { key: "consumed", title: "consumed records/s", aim: atLeast(1) },
  { key: "consumedCompilerPercent", title: "% of the broker's CPU in a JVM's compiler threads, while consuming" },
];

function rowOf(nodes: 1 | 3, partitions: number): DeploymentRow {
  const load = `250,000 records of 1 KB, ${partitions === 1 ? "1 partition" : `${partitions} partitions`}`;
  const aim = nodes === 1 ? { aim: atLeast(1) } : { aim: atLeast(0.7), against: "floor" };
  return {
    name: `perf-test-${nodes === 1 ? "" : "replicated-"}${partitions}p`,
    title:
      nodes === 1
        ? `kafka-producer-perf-test, then kafka-consumer-perf-test, ${load}`
        : `three replicas: kafka-producer-perf-test, ${load}`,
    headline: true,
    sync: "synced",
    nodes,
    variants: [],
    skipsWarmUp: true,
    hasFloorInEveryRound: true,
    ...(nodes === 3 && { withoutApache: true }),
    columns: [
      { key: "recordsPerSecond", title: "produced records/s", ...aim },
      { key: "p99Ms", title: "p99 ms, with the wait in the producer's buffer" },
      { key: "cpuSeconds", title: "broker CPU s while producing" },
      ...(nodes === 1 ? ONE_NODE_COLUMNS : []),
    ],
    measureDeployed: (deployment, topic) => measure(deployment, topic, partitions),
    measureFloor: () => measureFloor(partitions, nodes),
  };
}

export const perfTestRows: readonly DeploymentRow[] = [rowOf(1, 1), rowOf(1, 12), rowOf(3, 1), rowOf(3, 12)];
