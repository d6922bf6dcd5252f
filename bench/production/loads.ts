/** The loads of `npm run bench -- production`, and one round of them on a cluster or on the limit's processes. */
import { createReplicatedTopic, replicatedEndOffsets } from "../admin.ts";
import { discardTopic } from "../deployment.ts";
import { startFloor } from "../floors.ts";
import { watchCpu } from "../measure.ts";
import type { Job, Result } from "../processes/load.ts";
import type { SteadyJob, SteadyResult } from "../processes/steady.ts";
import { generate } from "../subject.ts";
import { type MeasuredCluster, NODES, TOPIC_PREFIX } from "./clusters.ts";

const SECONDS = 2.5;
/** A new partition's first append opens its files, and waits for its followers to begin. */
const FIRST_APPENDS_SECONDS = 0.3;
const LIMIT_WARM_UP_SECONDS = 4;
const WIDE_PARTITIONS = 100;
const STEADY_PARTITIONS = 30;
export const STEADY_RECORDS_PER_SECOND = 1_000;
/** Apache's followers wait a second after a failed first fetch of a new topic, and must have caught up by then. */
const STEADY_TIMES = { warmUpSeconds: 3, seconds: 5 };
/** While a system warms up, only its CPU time is looked at. */
const SHORT_STEADY_TIMES = { warmUpSeconds: 0, seconds: 2 };

type Shape = Omit<Job, "bootstrap" | "topic" | "seconds">;

const produce = { kind: "produce", acks: -1, connections: NODES, inFlight: 5 } as const;

/** These run as fast as they can. The consumer reads what `batches` has written. */
const shapes = {
  batches: { ...produce, partitions: NODES, records: 148, valueBytes: 100 },
  wide: { ...produce, partitions: WIDE_PARTITIONS, partitionsPerRequest: 25, valueBytes: 1_000 },
  serial: { ...produce, partitions: 1, connections: 1, inFlight: 1, valueBytes: 1_000 },
  consumer: { kind: "fetch", partitions: NODES, connections: NODES, inFlight: 1 },
} as const satisfies Record<string, Shape>;

export type SaturatingLoad = keyof typeof shapes;
export type LoadName = SaturatingLoad | "steady";

export const loadTitles: Readonly<Record<LoadName, string>> = {
  batches: "Produce 16 KB batches of 100 B records",
  wide: "Produce 1 KB to 25 of 100 partitions a request",
  serial: "Produce 1 KB, one request at a time",
  consumer: "Consume 16 KB batches of 100 B records",
  steady: "1,000 records/s of 1 KB, with a consumer",
};

export interface LoadFigures {
  /** Of all threads of all nodes, for one record. */
  readonly cpuMicros: number;
  /** The same of the main threads, which for Apache Kafka do nothing. */
  readonly loopMicros: number;
  /** The part of `cpuMicros` in a JVM's compiler threads. */
  readonly compilerPercent: number;
  readonly recordsPerSecond: number;
  /** With its share of the batch's header. */
  readonly recordBytes?: number;
  readonly acknowledgedP50Ms?: number;
  readonly acknowledgedP99Ms?: number;
  readonly consumedP50Ms?: number;
  readonly consumedP99Ms?: number;
}

export type Round = Partial<Record<LoadName, LoadFigures>>;

/** Runs a load generator, and divides the processes' CPU time by its records. */
async function withCpu<Outcome extends Pick<Result, "records" | "errors">>(
  pids: readonly number[],
  script: string,
  job: Job | SteadyJob,
): Promise<Outcome & { cost: Pick<LoadFigures, "cpuMicros" | "loopMicros" | "compilerPercent"> }> {
  const cpuUsed = watchCpu(pids);
  const outcome = await generate<Outcome>(script, job);
  const { seconds, mainThreadSeconds, compilerPercent } = cpuUsed();
  if (outcome.errors > 0) throw new Error(`${job.topic}: ${outcome.errors} responses with an error`);
  const forRecord = (total: number): number => (total * 1e6) / outcome.records;
  return {
    ...outcome,
    cost: { cpuMicros: forRecord(seconds), loopMicros: forRecord(mainThreadSeconds), compilerPercent },
  };
}

async function saturate(pids: readonly number[], job: Job): Promise<{ records: number; figures: LoadFigures }> {
  const { records, bytes, seconds, cost } = await withCpu<Result>(pids, "load.ts", job);
  const figures = { ...cost, recordsPerSecond: records / seconds, recordBytes: bytes / records };
  return { records, figures };
}

/** Runs the loads on one cluster, and checks after each that the log has exactly the acknowledged records. */
export class LoadRunner {
  private readonly cluster: MeasuredCluster;
  /** The records of each topic that exists. */
  private readonly counts = new Map<string, number>();
  private rounds = 0;

  constructor(cluster: MeasuredCluster) {
    this.cluster = cluster;
  }

  async round(loads: readonly LoadName[], isWarmingUp = false): Promise<Round> {
    const round: Round = {};
    const suffix = `-${++this.rounds}`;
    if (loads.includes("batches") || loads.includes("consumer")) {
      const topic = await this.create(`batches${suffix}`, "batches");
      round.batches = await this.run(topic, "batches");
      if (loads.includes("consumer")) round.consumer = await this.run(topic, "consumer");
      await this.discard(topic);
    }
    for (const load of ["wide", "serial"] as const) {
      if (loads.includes(load)) round[load] = await this.run(await this.create(load, load), load);
    }
    const times = isWarmingUp ? SHORT_STEADY_TIMES : STEADY_TIMES;
    if (loads.includes("steady")) round.steady = await this.runSteady(`${TOPIC_PREFIX}steady${suffix}`, times);
    return round;
  }

  private async create(name: string, load: SaturatingLoad): Promise<string> {
    const topic = TOPIC_PREFIX + name;
    if (this.counts.has(topic)) return topic;
    await createReplicatedTopic(this.cluster.brokers, topic, shapes[load].partitions, [], this.cluster.admin);
    await this.run(topic, load, FIRST_APPENDS_SECONDS);
    return topic;
  }

  private async run(topic: string, load: SaturatingLoad, seconds: number = SECONDS): Promise<LoadFigures> {
    const { brokers, application, pids } = this.cluster;
    const job: Job = { ...shapes[load], ...application, topic, seconds, bootstrap: "", leaders: brokers };
    const { records, figures } = await saturate(pids, job);
    if (job.kind === "produce") await this.checkAdded(topic, job.partitions, records);
    return figures;
  }

  private async runSteady(topic: string, times: typeof STEADY_TIMES): Promise<LoadFigures> {
    const { brokers: leaders, admin, application, pids } = this.cluster;
    await createReplicatedTopic(leaders, topic, STEADY_PARTITIONS, [], admin);
    const requests = { connections: NODES, inFlight: 5, partitionsPerRequest: 10, valueBytes: 1_000 };
    const pace = { recordsPerSecond: STEADY_RECORDS_PER_SECOND, ...times };
    const job: SteadyJob = { ...requests, ...pace, ...application, leaders, topic, partitions: STEADY_PARTITIONS };
    const { records, seconds, acknowledged, consumed, cost } = await withCpu<SteadyResult>(pids, "steady.ts", job);
    await this.checkAdded(topic, STEADY_PARTITIONS, records);
    await this.discard(topic);
    return {
      ...cost,
      recordsPerSecond: records / seconds,
      acknowledgedP50Ms: acknowledged.p50Ms,
      acknowledgedP99Ms: acknowledged.p99Ms,
      consumedP50Ms: consumed.p50Ms,
      consumedP99Ms: consumed.p99Ms,
    };
  }

  private async checkAdded(topic: string, partitions: number, records: number): Promise<void> {
    const expected = (this.counts.get(topic) ?? 0) + records;
    const present = await replicatedEndOffsets(this.cluster.brokers, topic, partitions, this.cluster.admin);
    if (present !== expected) throw new Error(`${topic}: ${expected} records were acknowledged, ${present} exist`);
    this.counts.set(topic, expected);
  }

  private async discard(topic: string): Promise<void> {
    await discardTopic(this.cluster, topic, this.cluster.admin);
    this.counts.delete(topic);
  }
}

/** The same loads on processes that do only the I/O and the fsyncs of three replicas, with TLS on every link. */
export async function limitRounds(count: number): Promise<Round[]> {
  const rounds = Array.from({ length: count }, (): Round => ({}));
  for (const [load, shape] of Object.entries(shapes) as [SaturatingLoad, Shape][]) {
    const { leaders, ca, pids, dispose } = await startFloor(shape, NODES, true);
    const job: Job = { ...shape, topic: "floor", bootstrap: "", leaders, ca, seconds: SECONDS };
    try {
      await saturate(pids, { ...job, seconds: LIMIT_WARM_UP_SECONDS });
      for (const round of rounds) round[load] = (await saturate(pids, job)).figures;
    } finally {
      await dispose();
    }
  }
  return rounds;
}
