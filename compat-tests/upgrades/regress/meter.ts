/** What the nodes cost in each step. It reads only what every release has: /proc, and Apache Kafka's metrics. */
import { readFileSync } from "node:fs";
import { processSeconds, spreadOf } from "../../../bench/measure.ts";
import type { ClusterNode } from "../../../tests/harness/cluster.ts";
import { hostOf, METRICS_PORT, type UsedDeployment } from "./deployment.ts";
import { MIB } from "./plan.ts";
import type { Counts } from "./verdict.ts";

function numberIn(text: string, name: string): number {
  const found = new RegExp(`^${name}:?\\s+(\\S+)`, "m").exec(text);
  if (found === null) throw new Error(`A node does not report ${name}`);
  return Number(found[1]);
}

const procNumber = (pid: number, file: string, name: string): number =>
  numberIn(readFileSync(`/proc/${pid}/${file}`, "utf8"), name);

export class CostMeter {
  readonly #deployment: UsedDeployment;
  /** By process id, so that a restart loses nothing. */
  readonly #counters = new Map<number, Counts>();
  readonly #timer = setInterval(() => this.#sample(), 250);
  readonly #memory: number[] = [];
  #leastFreeBytes = Infinity;
  #quorumEpoch = 0;

  constructor(deployment: UsedDeployment) {
    this.#deployment = deployment;
  }

  get leastFreeMib(): number {
    return this.#leastFreeBytes / MIB;
  }

  /** Call it before a node stops. */
  async read(node: ClusterNode): Promise<void> {
    const metrics = await (await fetch(`http://${hostOf(node)}:${METRICS_PORT}/metrics`)).text();
    if (node !== this.#deployment.standby) {
      this.#quorumEpoch = Math.max(this.#quorumEpoch, numberIn(metrics, "kafka_server_raft_metrics_current_epoch"));
    }
    this.#counters.set(node.pid, {
      written: procNumber(node.pid, "io", "wchar") / MIB,
      diskPages: procNumber(node.pid, "io", "write_bytes") / MIB,
      replicated: numberIn(metrics, "kafka_server_brokertopicmetrics_replicationbytesin_total") / MIB,
      cpu: processSeconds(node.pid),
    });
  }

  /** Some counts grow with the time alone, so only a step of a fixed length has them. */
  async measure(hasFixedLength: boolean, step: () => Promise<Counts>): Promise<Counts> {
    const before = await this.#totals();
    const startMs = Date.now();
    this.#memory.length = 0;
    this.#sample();
    const counts = await step();
    const endMs = Date.now();
    for (const [name, total] of Object.entries(await this.#totals())) counts[name] = total - before[name];
    const probed = readFileSync(this.#deployment.turnsFile, "utf8");
    if (probed === "") throw new Error("The probe has measured no turn, not even of a startup");
    const turns = probed
      .split("\n")
      .map((line) => line.split(" ").map(Number) as [number, number])
      .filter(([atMs]) => atMs >= startMs && atMs < endMs)
      .map(([, cpuMs]) => cpuMs)
      .sort((a, b) => b - a);
    const { cpu, diskPages, ...others } = counts;
    return {
      ...others,
      memory: spreadOf(this.#memory).median,
      longestTurn: turns[0] ?? 0,
      ...(hasFixedLength && { cpu, diskPages, thirdTurn: turns[2] ?? 0 }),
    };
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }

  async #totals(): Promise<Counts> {
    const { allNodes, client } = this.#deployment;
    await Promise.all(allNodes.map((node) => this.read(node)));
    const partitions = (await client.retry(() => client.metadata(null))).topics.flatMap((topic) => topic.partitions);
    const totals: Counts = {
      leaderElections: partitions.reduce((sum, { leaderEpoch }) => sum + leaderEpoch, 0),
      controllerElections: this.#quorumEpoch,
    };
    for (const [name, value] of [...this.#counters.values()].flatMap(Object.entries)) {
      totals[name] = (totals[name] ?? 0) + value;
    }
    return totals;
  }

  #sample(): void {
    this.#leastFreeBytes = Math.min(this.#leastFreeBytes, this.#deployment.space().freeBytes);
    try {
      this.#memory.push(
        Math.max(...this.#deployment.allNodes.map(({ pid }) => procNumber(pid, "status", "RssAnon"))) / 1_024,
      );
    } catch {
      // A node is restarting.
    }
  }
}
