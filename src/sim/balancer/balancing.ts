/**
 * Gives the balancer work, and checks it.
 *
 * - B1: a partition keeps its replication factor.
 * - B2: a partition loses no rack, unless an operator moves it or a whole rack is drained.
 * - B3: after the faults the balancer comes to rest, with no throttle left.
 * - B4: in continuous mode the cluster is then balanced.
 */
import { atOnce } from "../../../base/slices.ts";
import { configResourceTypes } from "../../../protocol/config-resources.ts";
import { IncrementalAlterConfigs } from "../../../protocol/generated/incremental-alter-configs.ts";
import { configChange } from "../../services/balancer/cluster/configs.ts";
import { type Order, REQUEST, requestIn, statusIn } from "../../services/balancer/exchange.ts";
import { moveText } from "../../services/balancer/plan-text.ts";
import type { PlanPartition } from "../../services/balancer/planner/layout.ts";
import { planMoves } from "../../services/balancer/planner/plan.ts";
import "../../node/balancer-driver.ts"; // a first dynamic import takes real time, which the simulator does not wait for
import type { Dice } from "../../../base/testing/dice.ts";
import { configOf, type MetadataImage } from "../../broker/metadata/image.ts";
import type { Cluster, ClusterNode } from "../cluster/cluster.ts";
import type { BalancerPlan } from "../cluster/plan.ts";
import { PROGRESS_MS } from "../run.ts";
import { Indeterminate } from "../wire.ts";
import { GONE_MS, rackOf } from "./layout.ts";

const CHECK_MS = 20;
const REST_CHECK_MS = 200;

export class Balancing {
  readonly counts = { balancerJobs: 0, balancerMoves: 0, balancerFailovers: 0 };
  readonly #cluster: Cluster;
  readonly #plan: BalancerPlan;
  readonly #dice: Dice;
  /** The last target replicas, by topic id and partition. */
  readonly #targets = new Map<string, readonly number[]>();
  readonly #jobs = new Set<string>();
  #checked: MetadataImage | null = null;
  #mayLoseRack: boolean;

  constructor(cluster: Cluster, plan: BalancerPlan) {
    this.#cluster = cluster;
    this.#plan = plan;
    this.#dice = cluster.world.dice("balancing");
    this.#mayLoseRack = cluster.plan.moves;
  }

  start(): void {
    const { world, plan } = this.#cluster;
    const dice = this.#dice;
    const { victim, lateBroker } = this.#plan;
    const sometime = (run: () => void): void => {
      world.at(plan.warmupMs + dice.unit() * plan.faultsMs * 0.7, () => void (this.#cluster.healed || run()));
    };
    sometime(() => this.#member(lateBroker).operator.start());
    if (dice.chance(0.5)) {
      sometime(() => {
        const { operator } = this.#member(victim);
        operator.crash("process", false);
        world.at(GONE_MS + dice.between(1_000, 6_000), () => void (this.#cluster.healed || operator.start()));
      });
    }
    const orders: Order[] = [
      { action: "run", goal: { kind: "drain", brokers: [victim] }, throttle: null },
      { action: "run", goal: { kind: "balance", sampleMs: 0 }, throttle: null },
      { action: "cancel" },
    ];
    for (const [index, order] of orders.entries())
      if (dice.chance(0.6)) sometime(() => void this.#request(index, order));
    this.#watch();
  }

  /** Waits for B3 and B4. */
  awaitRest(): void {
    const { world } = this.#cluster;
    const untilMs = world.nowMs + PROGRESS_MS;
    while (world.violation === null) {
      const unrest = this.#unrest();
      if (unrest === null) return;
      if (world.nowMs >= untilMs) world.fail(...unrest);
      else world.run(world.nowMs + REST_CHECK_MS);
    }
  }

  #member(id: number): ClusterNode {
    return this.#cluster.members.find(({ plan }) => plan.id === id) as ClusterNode;
  }

  async #request(index: number, order: Order): Promise<void> {
    const text = JSON.stringify({ id: `request-${index}`, ...order });
    const request = { resources: [configChange("broker", "", [[REQUEST, text]])], validateOnly: false };
    try {
      await this.#cluster.client(`balancer ${index}`).call(IncrementalAlterConfigs, 1, request, 10_000);
    } catch (failure) {
      if (!(failure instanceof Indeterminate)) throw failure;
    }
  }

  #watch(): void {
    const { world, observer } = this.#cluster;
    const image = observer?.newestImage();
    if (image !== undefined && image !== this.#checked) this.#check(image);
    world.at(CHECK_MS, () => this.#watch());
  }

  #check(image: MetadataImage): void {
    const { world } = this.#cluster;
    const { job } = statusIn(configOf(image, configResourceTypes.broker, ""));
    if (job !== null) this.counts.balancerJobs = this.#jobs.add(job.id).size;
    const hasFailedOver = this.#checked?.provenance.epoch !== image.provenance.epoch;
    if (job?.state === "running" && hasFailedOver) this.counts.balancerFailovers++;
    this.#checked = image;
    this.#mayLoseRack ||= job?.goal.kind === "drain" && job.goal.brokers.length > 1;
    const racks = (ids: readonly number[]): number => new Set(ids.map(rackOf)).size;
    for (const { topic, partition, replicas, addingReplicas, removingReplicas } of partitionsOf(image, "id")) {
      const key = `${topic}-${partition}`;
      const target = replicas.filter((id) => !removingReplicas.includes(id));
      const before = this.#targets.get(key) ?? target;
      const detail = `${key} goes from ${before} to ${target}`;
      if (target.length !== before.length) world.fail("B1 the balancer keeps the replication factor", detail);
      if (racks(target) < racks(before) && !this.#mayLoseRack) world.fail("B2 the balancer keeps the racks", detail);
      // A move that is cancelled returns to where it began.
      if (addingReplicas.length > 0) continue;
      if (target.some((id) => !before.includes(id))) this.counts.balancerMoves++;
      this.#targets.set(key, target);
    }
  }

  #unrest(): [invariant: string, detail: string] | null {
    const image = this.#cluster.observer?.newestImage() as MetadataImage;
    const configs = configOf(image, configResourceTypes.broker, "");
    const { job, requestId } = statusIn(configs);
    const rests = "B3 the balancer comes to rest and leaves no throttle";
    if (job?.state === "running") return [rests, JSON.stringify(job)];
    if ((requestIn(configs)?.id ?? null) !== requestId) return [rests, "a request is not taken"];
    for (const { resourceName, values } of image.configs.values()) {
      const name = [...values.keys()].find((each) => each.includes("throttled"));
      if (name !== undefined) return [rests, `${name} of '${resourceName}' is ${values.get(name)}`];
    }
    if (this.#plan.mode !== "continuous") return null;
    const brokers = [...image.brokers.keys()].map((id) => ({
      id,
      rack: rackOf(id),
      host: `${id}`,
      machine: id,
      isLive: true,
      disk: null,
    }));
    const options = { balance: true, evacuate: [], factors: new Map(), diskPercentMax: 80 };
    const [move] = atOnce(planMoves({ brokers, partitions: partitionsOf(image, "name") }, options)).moves;
    return move === undefined ? null : ["B4 continuous mode balances the cluster", `it leaves ${moveText(move)}`];
  }
}

function partitionsOf(image: MetadataImage, key: "id" | "name"): PlanPartition[] {
  return [...image.topicsById.values()].flatMap((topic) =>
    [...topic.partitions].map(([partition, state]) => ({
      ...state,
      topic: topic[key],
      partition,
      bytes: 0,
      bytesPerSecond: 0,
    })),
  );
}
