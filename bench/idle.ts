/**
 * `npm run bench -- idle [COMMIT] [--rounds N]`: the CPU time of three nodes that have 100 partitions and no client.
 * The clusters of this tree and of the commit run at the same time, so the machine's noise affects both alike.
 */
import { type Cluster, startCluster } from "../tests/harness/cluster.ts";
import { temporary } from "../tests/harness/place.ts";
import { createReplicatedTopic } from "./admin.ts";
import { processSeconds, spreadOf, text } from "./measure.ts";
import type { SteadyJob } from "./processes/steady.ts";
import { bundledProgram, generate, programAt } from "./subject.ts";

const NODES = 3;
const PARTITIONS = 100;
/** A node compiles its periodic work, and scans its logs for the first time, within this time. */
const WARM_UP_SECONDS = 90;
const ROUND_SECONDS = 10;

/** Writes about 4 MB, which the scan for corruption then reads. */
async function fill({ nodes }: Cluster): Promise<void> {
  const leaders = nodes.map(({ bootstrap }) => bootstrap);
  await createReplicatedTopic(leaders, "idle", PARTITIONS, []);
  const requests = { connections: NODES, inFlight: 5, partitionsPerRequest: 10, valueBytes: 1_000 };
  const pace = { recordsPerSecond: 2_000, warmUpSeconds: 0, seconds: 2 };
  await generate("steady.ts", {
    leaders,
    topic: "idle",
    partitions: PARTITIONS,
    ...requests,
    ...pace,
  } satisfies SteadyJob);
}

/** Returns the percentage of one core for each round. */
async function measure({ nodes }: Cluster, rounds: number): Promise<number[]> {
  const seconds = (): number => nodes.reduce((sum, { pid }) => sum + processSeconds(pid), 0);
  const found: number[] = [];
  while (found.length < rounds) {
    const before = seconds();
    await Bun.sleep(ROUND_SECONDS * 1_000);
    found.push((100 * (seconds() - before)) / ROUND_SECONDS);
  }
  return found;
}

const meanOf = (values: readonly number[]): number => values.reduce((sum, value) => sum + value, 0) / values.length;

export async function runIdleBench(commit: string | undefined, rounds: number): Promise<void> {
  const { path, remove } = temporary("idle");
  const clusters: Cluster[] = [];
  try {
    for (const program of [bundledProgram(), ...(commit === undefined ? [] : [await programAt(commit, path)])]) {
      clusters.push(await startCluster({ kind: "odradek", nodes: NODES, asInProduction: true, program }));
    }
    await Promise.all(clusters.map(fill));
    await Bun.sleep(WARM_UP_SECONDS * 1_000);
    const [own = [], other] = await Promise.all(clusters.map((cluster) => measure(cluster, rounds)));
    console.log(`Three idle nodes, % of one core, median (range): ${text(spreadOf(own))}`);
    if (other === undefined) return;
    const ratios = text(spreadOf(other.map((each, n) => (own[n] as number) / each)));
    console.log(
      `${commit}: ${text(spreadOf(other))}; ratio ${ratios}; of the means ${(meanOf(own) / meanOf(other)).toFixed(2)}`,
    );
  } finally {
    await Promise.all(clusters.map((cluster) => cluster.dispose()));
    remove();
  }
}
