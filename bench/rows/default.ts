/**
 * The headline rows: each system at its own default settings, so Odradek fsyncs and Apache does not. Producers use
 * acks=all and JSON records of 100 B, on 4 connections with 5 requests in flight and a partition each, unless a row
 * says otherwise.
 */
import { codecs } from "../../protocol/records/codecs.ts";
import { createReplicatedTopic } from "../admin.ts";
import { checkRecordCount, type Deployment, discardTopic, sustained } from "../deployment.ts";
import { startFloor } from "../floors.ts";
import { watchCpu } from "../measure.ts";
import type { Job, Result } from "../processes/load.ts";
import { atLeast, type Column, type DeploymentRow, type Figures } from "../row.ts";
import { FLUSHED, generate, UNFLUSHED } from "../subject.ts";

type Load = Omit<Job, "bootstrap" | "topic" | "seconds">;

const SECONDS = 2;
const SUSTAINED_SECONDS = 45;
const FLOOR_WARM_UP_SECONDS = 0.25;
/** What a fetch row reads again and again: this many seconds of 16 KB batches. */
const FILL_SECONDS = 0.25;

const standard = { connections: 4, inFlight: 5, partitions: 4 } as const;
const oneRecord: Load = { ...standard, kind: "produce", acks: -1, records: 1, valueBytes: 100, codec: "none" };
const oneAtATime: Load = { ...oneRecord, connections: 1, inFlight: 1, partitions: 1 };
const kilobytes = (size: number): Load => ({ ...oneRecord, records: Math.floor((size * 1024) / 110) });
const manyPartitions = { partitions: 100, partitionsPerRequest: 25 } as const;
const wide: Load = { ...oneRecord, ...manyPartitions, valueBytes: 1_000 };
const fetches: Load = { ...standard, kind: "fetch", fetchBytes: 1 << 20 };

interface Plan {
  readonly name: string;
  readonly title: string;
  readonly load: Load;
  readonly aim: number | null;
  readonly tls?: true;
  /** Long enough for the kernel's own writeback, so the file system is synced only at the end. */
  readonly isLong?: true;
  /** By default a produce is also measured on Apache with an fsync. */
  readonly variants?: readonly string[];
}

const compressed = codecs.filter((codec) => codec !== "none");
const WIDE = "produce one 1 KB record each to 25 of 100 partitions a request";
const both = [FLUSHED, UNFLUSHED];

const oneNode: readonly Plan[] = [
  { name: "wide", title: WIDE, load: wide, aim: 1.25, variants: both },
  { name: "record", title: "produce one record a request", load: oneRecord, aim: 2, variants: both },
  { name: "serial", title: "produce one record, one request at a time", load: oneAtATime, aim: 0.9, variants: both },
  { name: "16k", title: "produce 16 KB batches", load: kilobytes(16), aim: 1.25, variants: both },
  {
    name: "wide-16k",
    title: "produce a 16 KB batch each to 25 of 100 partitions a request",
    load: { ...kilobytes(16), ...manyPartitions },
    aim: 0.9,
  },
  { name: "900k", title: "produce 900 KB batches", load: kilobytes(900), aim: 1 },
  ...compressed.map((codec) => {
    return { name: codec, title: `produce 64 KB batches, ${codec}`, load: { ...kilobytes(64), codec }, aim: 1 };
  }),
  { name: "tls-produce", title: "produce 16 KB batches over TLS", load: kilobytes(16), aim: 1.5, tls: true },
  { name: "fetch", title: "fetch cached records, 1 MB a request", load: fetches, aim: 1.25 },
  { name: "tls-fetch", title: "fetch cached records over TLS", load: fetches, aim: 1.5, tls: true },
  {
    name: "partitions",
    title: "produce 16 KB batches to 1,000 partitions in turn",
    load: { ...kilobytes(16), partitions: 1_000 },
    aim: null,
  },
];

const threeNodes: readonly Plan[] = [
  { name: "wide", title: WIDE, load: wide, aim: 3 },
  { name: "record", title: "produce one record a request", load: oneRecord, aim: 3 },
  { name: "serial", title: "produce one record, one request at a time", load: oneAtATime, aim: 1.1 },
  { name: "16k", title: "produce 16 KB batches", load: kilobytes(16), aim: 1.25 },
  { name: "lz4", title: "produce 64 KB batches, lz4", load: { ...kilobytes(64), codec: "lz4" }, aim: 1.25 },
  { name: "fetch", title: "fetch cached records, 1 MB a request", load: fetches, aim: 1.25 },
];

const otherColumns: readonly Column[] = [
  { key: "mbPerSecond", title: "MB/s" },
  { key: "p50Ms", title: "p50 ms" },
  { key: "p99Ms", title: "p99 ms" },
  { key: "syncSeconds", title: "final sync, s" },
  { key: "cpuPerGb", title: "broker CPU s/GB" },
  { key: "loopShare", title: "% of that on the main thread" },
  { key: "compilerPercent", title: "% of that in a JVM's compiler threads" },
  { key: "busyCores", title: "busy cores, brokers and client" },
];

function rowOf(plan: Plan, nodes: 1 | 3): DeploymentRow {
  const { name, title, load, aim, variants = load.kind === "produce" ? [FLUSHED] : [] } = plan;
  const isHuge = load.partitions > manyPartitions.partitions;
  // One request at a time measures the disk's latency, which only the floor pays as well.
  const against = load === oneAtATime && nodes === 1 ? { against: "floor" } : {};
  return {
    name: `${nodes === 1 ? "default" : "replicated"}-${name}`,
    title: nodes === 1 ? title : `three replicas: ${title}`,
    headline: true,
    sync: "synced",
    nodes,
    variants,
    // Creating and deleting the partitions takes Apache much longer than the measurement.
    ...(isHuge ? { roundsMax: 2 } : {}),
    columns: [
      { key: "recordsPerSecond", title: "records/s", ...(aim && { aim: atLeast(aim), ...against }) },
      ...otherColumns,
    ],
    measureDeployed: (deployment, topic) => measure(deployment, topic, plan),
    ...(isHuge ? {} : { measureFloor: () => measureFloor(plan, nodes) }),
  };
}

export const defaultRows: readonly DeploymentRow[] = [
  ...oneNode.map((plan) => rowOf(plan, 1)),
  ...threeNodes.map((plan) => rowOf(plan, 3)),
];

/** Each run writes up to 30 GB, and deletes it. */
export const sustainedRows: readonly DeploymentRow[] = oneNode
  .filter(({ name }) => ["16k", "wide-16k", "900k", "lz4", "zstd"].includes(name))
  .map((plan) => ({
    ...rowOf({ ...plan, isLong: true, variants: [] }, 1),
    name: `sustained-${plan.name}`,
    title: `${plan.title}, for ${SUSTAINED_SECONDS} s`,
    headline: false,
    roundsMax: 1,
  }));

const secondsOf = ({ isLong }: Plan): number => (isLong ? SUSTAINED_SECONDS : SECONDS);

async function measure(deployment: Deployment, topic: string, plan: Plan): Promise<Figures> {
  const { load, tls } = plan;
  const { brokers, tlsBrokers, ca, pids, topicConfigs, warmUpSeconds } = deployment;
  const isWarmingUp = warmUpSeconds !== undefined;
  const partitions = isWarmingUp ? Math.min(load.partitions, manyPartitions.partitions) : load.partitions;
  await createReplicatedTopic(brokers, topic, partitions, topicConfigs);
  const plain: Job = { ...load, partitions, topic, bootstrap: "", leaders: brokers, seconds: secondsOf(plan) };
  const job: Job = {
    ...plain,
    ...(tls && { leaders: tlsBrokers, ca }),
    ...(isWarmingUp && { seconds: warmUpSeconds }),
  };
  let acknowledged = 0;
  // The first request to a new partition waits for its files, and for its followers to begin.
  if (load.kind === "fetch" || brokers.length > 1 || partitions > standard.partitions) {
    const first = load.kind === "fetch" ? kilobytes(16) : {};
    const seconds = partitions > manyPartitions.partitions ? SECONDS : FILL_SECONDS;
    acknowledged += (await checked({ ...plain, ...first, seconds })).records;
  }
  const { result, figures } = await timed(job, pids, plan);
  if (load.kind === "produce") acknowledged += result.records;
  await checkRecordCount(deployment, topic, partitions, acknowledged);
  await discardTopic(deployment, topic);
  return figures;
}

async function measureFloor(plan: Plan, replicas: number): Promise<Figures> {
  const { load, tls } = plan;
  const { leaders, ca, pids, dispose } = await startFloor(load, replicas, tls === true);
  const job: Job = { ...load, topic: "floor", bootstrap: "", leaders, ca, seconds: secondsOf(plan) };
  try {
    await checked({ ...job, seconds: FLOOR_WARM_UP_SECONDS });
    return (await timed(job, pids, plan)).figures;
  } finally {
    await dispose();
  }
}

async function checked(job: Job): Promise<Result> {
  const result = await generate<Result>("load.ts", job);
  if (result.errors > 0) throw new Error(`${job.topic}: ${result.errors} responses with an error`);
  return result;
}

/** A produce counts the time until the disk has its records. */
async function timed(
  job: Job,
  pids: readonly number[],
  { isLong }: Plan,
): Promise<{ result: Result; figures: Figures }> {
  const cpuUsed = watchCpu(pids);
  const { result, syncSeconds } =
    job.kind === "produce" ? await sustained(checked(job), !isLong) : { result: await checked(job), syncSeconds: 0 };
  const { seconds: cpuSeconds, mainThreadSeconds, compilerPercent } = cpuUsed();
  const { records, bytes, p50Ms, p99Ms } = result;
  const seconds = result.seconds + syncSeconds;
  const figures = {
    recordsPerSecond: records / seconds,
    mbPerSecond: bytes / seconds / 1e6,
    p50Ms,
    p99Ms,
    syncSeconds,
    cpuPerGb: cpuSeconds / (bytes / 1e9),
    loopShare: (100 * mainThreadSeconds) / cpuSeconds || Number.NaN, // a JVM's sleeps
    compilerPercent,
    busyCores: (cpuSeconds + result.cpuSeconds) / result.seconds,
  };
  return { result, figures };
}
