/** Latency at a steady rate over many partitions, each system at its default settings. */
import { createReplicatedTopic } from "../admin.ts";
import { checkRecordCount, type Deployment, discardTopic } from "../deployment.ts";
import type { SteadyJob, SteadyResult } from "../processes/steady.ts";
import { atMost, type DeploymentRow, type Figures } from "../row.ts";
import { generate } from "../subject.ts";

const PARTITIONS = 100;
const WARM_UP_SECONDS = 1;
const SECONDS = 3;

async function measure(deployment: Deployment, topic: string, recordsPerSecond: number): Promise<Figures> {
  const { brokers: leaders, topicConfigs, warmUpSeconds } = deployment;
  await createReplicatedTopic(leaders, topic, PARTITIONS, topicConfigs);
  const job: SteadyJob = {
    leaders,
    topic,
    partitions: PARTITIONS,
    connections: leaders.length === 1 ? 4 : leaders.length,
    inFlight: 5,
    partitionsPerRequest: 10,
    valueBytes: 1_000,
    recordsPerSecond,
    warmUpSeconds: WARM_UP_SECONDS,
    seconds: warmUpSeconds ?? SECONDS,
  };
  const { records, errors, acknowledged, consumed } = await generate<SteadyResult>("steady.ts", job);
  if (errors > 0) throw new Error(`${topic}: ${errors} responses with an error`);
  await checkRecordCount(deployment, topic, PARTITIONS, records);
  await discardTopic(deployment, topic);
  return {
    p50Ms: acknowledged.p50Ms,
    p99Ms: acknowledged.p99Ms,
    consumedP50Ms: consumed.p50Ms,
    consumedP99Ms: consumed.p99Ms,
  };
}

function rowOf(nodes: 1 | 3, recordsPerSecond: number, p50Aim: number, p99Aim: number): DeploymentRow {
  const title = `${recordsPerSecond} records/s of 1 KB to 100 partitions, 10 in a request, with a consumer`;
  return {
    name: `${nodes === 1 ? "default" : "replicated"}-steady`,
    title: nodes === 1 ? title : `three replicas: ${title}`,
    headline: true,
    sync: "synced",
    nodes,
    // Apache with an fsync for each partition falls behind this rate, so its latency would measure the run's length.
    variants: [],
    columns: [
      { key: "p50Ms", title: "acknowledged, p50 ms", aim: atMost(p50Aim) },
      { key: "p99Ms", title: "acknowledged, p99 ms", aim: atMost(p99Aim) },
      { key: "consumedP50Ms", title: "consumed, p50 ms" },
      { key: "consumedP99Ms", title: "consumed, p99 ms" },
    ],
    measureDeployed: (deployment, topic) => measure(deployment, topic, recordsPerSecond),
  };
}

export const steadyRows: readonly DeploymentRow[] = [rowOf(1, 10_000, 1.5, 1.1), rowOf(3, 1_000, 1.1, 1)];
