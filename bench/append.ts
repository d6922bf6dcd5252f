/**
 * `npm run bench -- append [COMMIT [WORDS]] [--rounds N]`: the event loop's CPU time for one appended record, in this
 * tree and at a commit, in turn. Unlike throughput it is fairly steady on a noisy machine. WORDS select loads by title.
 */
import { rmSync } from "node:fs";
import { type Cluster, startCluster } from "../tests/harness/cluster.ts";
import { temporary } from "../tests/harness/place.ts";
import { createReplicatedTopic, replicatedEndOffsets } from "./admin.ts";
import { mainThreadSeconds, processSeconds, spreadOf, text } from "./measure.ts";
import type { Job, Result } from "./processes/load.ts";
import type { SteadyJob } from "./processes/steady.ts";
import { bundledProgram, generate, programAt } from "./subject.ts";

const PARTITIONS = 100;
const SECONDS = 2;
const WARM_UP_ROUNDS = 4;

type Load = (leaders: readonly string[], topic: string) => Promise<Pick<Result, "records" | "errors">>;

/** One record of 1 KB for each partition, with acks=all. */
const shape = { partitions: PARTITIONS, inFlight: 5, valueBytes: 1_000, seconds: SECONDS };

const producing =
  (more: Partial<Job>): Load =>
  (leaders, topic) => {
    const connections = leaders.length === 1 ? 4 : leaders.length;
    const own = { kind: "produce", acks: -1, partitionsPerRequest: 25, bootstrap: "" } as const;
    return generate("load.ts", { ...shape, ...own, leaders, topic, connections, ...more } satisfies Job);
  };

const wide = producing({});
const batches = (hasHeaders: boolean): Load => producing({ records: 10, valueBytes: 100, hasHeaders });
/** As the rows `default-wide-16k` and `default-16k`. */
const large = { records: 148, valueBytes: 100 };
const serial = producing({ partitions: 1, connections: 1, inFlight: 1, partitionsPerRequest: 1 });

const steady: Load = (leaders, topic) => {
  const own = { connections: 4, partitionsPerRequest: 10, recordsPerSecond: 10_000, warmUpSeconds: 0 };
  return generate("steady.ts", { ...shape, ...own, leaders, topic } satisfies SteadyJob);
};

/** By the number of nodes. The loads of one group take turns on the same nodes. */
const groups: readonly (readonly [nodes: number, loads: Readonly<Record<string, Load>>])[] = [
  [
    1,
    {
      "25 of 100 partitions a request": wide,
      "the same with two headers": producing({ hasHeaders: true }),
      "batches of ten records of 100 B, for a record": batches(false),
      "the same with two headers each": batches(true),
      "10,000 records/s, 10 in a request, with a consumer": steady,
    },
  ],
  [
    1,
    {
      "16 KB batches, 25 partitions a request": producing(large),
      "16 KB batches, one a request": producing({ ...large, partitions: 4, partitionsPerRequest: 1 }),
    },
  ],
  [
    3,
    {
      "three replicas, 25 partitions a request, all three loops": wide,
      "three replicas, one request at a time": serial,
    },
  ],
];

interface Round {
  /** For each record. */
  readonly micros: number;
  /** The same with all threads. */
  readonly processMicros: number;
  readonly recordsPerSecond: number;
}

async function measure({ nodes }: Cluster, load: Load, topic: string): Promise<Round> {
  const leaders = nodes.map(({ bootstrap }) => bootstrap);
  const seconds = (): number => nodes.reduce((sum, { pid }) => sum + mainThreadSeconds(pid), 0);
  const allSeconds = (): number => nodes.reduce((sum, { pid }) => sum + processSeconds(pid), 0);
  const count = async (): Promise<number> => (await replicatedEndOffsets(leaders, topic, PARTITIONS)) ?? Number.NaN;
  const [countBefore, secondsBefore, allBefore] = [await count(), seconds(), allSeconds()];
  const { records, errors } = await load(leaders, topic);
  const micros = ((seconds() - secondsBefore) * 1e6) / records;
  const processMicros = ((allSeconds() - allBefore) * 1e6) / records;
  if (errors > 0 || (await count()) !== countBefore + records) throw new Error(`${topic} lacks records`);
  return { micros, processMicros, recordsPerSecond: records / SECONDS };
}

/** Returns the rounds by load and program. */
async function compare(
  programs: readonly string[],
  nodes: number,
  loads: readonly Load[],
  rounds: number,
): Promise<Round[][][]> {
  const clusters: Cluster[] = [];
  const found = loads.map(() => programs.map((): Round[] => []));
  try {
    for (const program of programs) {
      const cluster = await startCluster({ kind: "odradek", nodes, asInProduction: true, program });
      clusters.push(cluster);
      await createReplicatedTopic(
        cluster.nodes.map(({ bootstrap }) => bootstrap),
        "append",
        PARTITIONS,
        [],
      );
    }
    for (let round = -WARM_UP_ROUNDS; round < rounds; round++) {
      for (const [l, load] of loads.entries()) {
        const order = [...clusters.entries()];
        for (const [n, cluster] of round % 2 === 0 ? order : order.reverse()) {
          const measured = await measure(cluster, load, "append");
          if (round >= 0) found[l]?.[n]?.push(measured);
        }
      }
    }
    return found;
  } finally {
    await Promise.all(clusters.map((cluster) => cluster.dispose()));
  }
}

const microsText = (rounds: readonly Round[]): string => text(spreadOf(rounds.map(({ micros }) => micros)));

function besideText(own: readonly Round[], other: readonly Round[]): string {
  const ratio = (key: keyof Round): string =>
    text(spreadOf(other.map((each, n) => (own[n] as Round)[key] / each[key])));
  const ratios = `ratio ${ratio("micros")}, with all threads ${ratio("processMicros")}`;
  return `${microsText(other)}; ${ratios}; ratio of the rates ${ratio("recordsPerSecond")}`;
}

export async function runAppendBench(commit: string | undefined, rounds: number, words = ""): Promise<void> {
  const titles = groups.flatMap(([, loads]) => Object.keys(loads));
  if (!titles.some((title) => title.includes(words))) throw new Error(`No load has "${words}" in its title`);
  const directory = temporary("append").path;
  try {
    const programs = [bundledProgram(), ...(commit === undefined ? [] : [await programAt(commit, directory)])];
    console.log("Event loop CPU for one record, µs of user and system time: median (range)");
    for (const [nodes, all] of groups) {
      const loads = Object.fromEntries(Object.entries(all).filter(([title]) => title.includes(words)));
      if (Object.keys(loads).length === 0) continue;
      const found = await compare(programs, nodes, Object.values(loads), rounds);
      for (const [l, title] of Object.keys(loads).entries()) {
        const [own = [], other] = found[l] ?? [];
        const beside = other === undefined ? "" : `; ${commit}: ${besideText(own, other)}`;
        console.log(`${title}: ${microsText(own)}${beside}`);
      }
    }
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
