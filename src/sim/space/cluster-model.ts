/**
 * The disk budget on three simulated brokers with equal budgets, three topics, and groups that commit, never commit or
 * rebalance.
 *
 * D1: no replica deletes a record that a group has not committed, or a reader has not fetched.
 * D2: a valid record gets only retriable errors.
 * D3: while writes wait, the status names a reader that they wait for, and a command. It names no other.
 * D4: without a fault, no ISR shrinks, and the logs stay near the budget.
 * D5: writes go on once no reader holds records back.
 *
 * A consumer that has left a partition, but is still connected, cannot be told from a slow one. So for five minutes
 * after a rebalance or a leader change, D3 accepts that the status names a client, and D5 waits.
 */
import { type Model, type RunContext, stepsOf } from "../../../base/testing/model.ts";
import { ElectLeaders } from "../../../protocol/generated/elect-leaders.ts";
import { POLL_INTERVAL_MS } from "../../broker/partition/fetch/consumer-positions.ts";
import { askAny } from "../../client/admin/cluster.ts";
import { alterConfigs } from "../../client/admin/configs.ts";
import { alterOffsets } from "../../client/admin/groups.ts";
import { alterReassignments } from "../../client/admin/replicas.ts";
import { createTopic } from "../../client/admin/topics.ts";
import type { StatusFacts } from "../../services/status/verdict/facts.ts";
import { spaceRules } from "../../services/status/verdict/space-rules.ts";
import { ClientCluster } from "../client/client-cluster.ts";
import { isolate } from "../client/processes.ts";
import type { SimNode } from "../node.ts";
import {
  AssignedReader,
  BudgetGroup,
  BudgetProducer,
  type GroupPlan,
  type Needs,
  PARTITIONS,
  SlowReader,
} from "./cluster-workload.ts";

const BUDGET_BYTES = 2_000_000;
const BACKLOG = "orders";
const BUSY = ["clicks", "views"];
const TOPICS = [BACKLOG, ...BUSY];
/** The margin of 4 %, and what the producers send while a follower's request for a pause is under way. */
const LOG_BYTES_MAX = 1.15 * BUDGET_BYTES;
/** The minute for which the budget waits after a failover, and a little more. */
const RESUME_MS = 75_000;
/** A reader counts for 15 s after it has disconnected. */
const SETTLE_MS = 20_000;

export interface ClusterBudgetSetup extends Pick<GroupPlan, "protocol" | "sharesClientId"> {
  /** With 2, broker 3 has no replica of the backlog, and so has room when the others are full. */
  readonly backlogReplicas: 2 | 3;
  readonly minAgeMs: number;
  readonly hasAssignedReader: boolean;
}

export type ClusterBudgetStep =
  | { readonly kind: "wait" | "readSlowly"; readonly ms: number }
  | { readonly kind: "join" | "leave" | "stopGroups" | "toggleConsole" | "toggleAssigned" | "release" }
  | { readonly kind: "elect"; readonly topic: string }
  | { readonly kind: "restart" | "cut"; readonly node: number; readonly ms: number };

class ClusterBudgetRun {
  readonly #cluster: ClientCluster;
  readonly #setup: ClusterBudgetSetup;
  readonly #count: RunContext["count"];
  readonly #producers = new Map(TOPICS.map((topic) => [topic, new BudgetProducer()]));
  readonly #billing: BudgetGroup;
  readonly #analytics: BudgetGroup;
  readonly #console: BudgetGroup;
  readonly #assigned = new AssignedReader();
  readonly #slow = new SlowReader();
  /** From a fault until all ISRs are full again. */
  #isRecovering = false;
  #isFaulty = false;
  /** When a reader or a leader last changed, other than by a member's joining. */
  #changedMs = 0;
  /** When a connected consumer may last have left a partition or a replica. */
  #movedMs = -Infinity;

  constructor(cluster: ClientCluster, setup: ClusterBudgetSetup, count: RunContext["count"]) {
    this.#cluster = cluster;
    this.#setup = setup;
    this.#count = count;
    this.#billing = new BudgetGroup(cluster, { ...setup, groupId: "billing", topics: [BACKLOG] });
    this.#analytics = new BudgetGroup(cluster, { protocol: "eager", groupId: "analytics", topics: BUSY });
    this.#console = new BudgetGroup(cluster, { protocol: "eager", groupId: "new", topics: [BACKLOG], isConsole: true });
  }

  async run(steps: readonly ClusterBudgetStep[]): Promise<void> {
    await this.#prepare();
    void this.#watch();
    for (const step of steps) await this.#apply(step);
    await this.#release();
    for (const { rejections } of this.#producers.values()) if (rejections > 0) this.#count("rejected");
  }

  async #prepare(): Promise<void> {
    const cluster = this.#cluster;
    const { site } = cluster;
    const { backlogReplicas, minAgeMs, hasAssignedReader } = this.#setup;
    await alterConfigs(site.client, "broker", "", [["odradek.disk.budget", String(BUDGET_BYTES)]]);
    for (const name of TOPICS) {
      const ids = [1, 2, 3].slice(0, name === BACKLOG ? backlogReplicas : 3);
      const assignments = PARTITIONS.map((n) => ({ partitionIndex: n, brokerIds: rotated(ids, n) }));
      const configs = [{ name: "odradek.disk.budget.min.age.ms", value: String(minAgeMs) }];
      await createTopic(site.client, { name, numPartitions: -1, replicationFactor: -1, assignments, configs });
      await cluster.until("the topic has leaders", () =>
        PARTITIONS.every((n) => site.replicas(name, n).length === ids.length),
      );
      const [groupId, group] = name === BACKLOG ? ["billing", this.#billing] : ["analytics", this.#analytics];
      await alterOffsets(
        site.client,
        groupId,
        PARTITIONS.map((partition) => ({ topic: name, partition, offset: 0 })),
      );
      for (const partition of PARTITIONS) group.needs.set(`${name}-${partition}`, 0);
    }
    await this.#billing.join();
    await this.#analytics.join();
    if (hasAssignedReader) void this.#assigned.run(cluster, BACKLOG);
    for (const [topic, producer] of this.#producers)
      for (const partition of PARTITIONS)
        void producer.run(cluster, topic, partition, topic === BACKLOG ? 10_000 : 1_400);
  }

  async #apply(step: ClusterBudgetStep): Promise<void> {
    const { site, world } = this.#cluster;
    world.note(`step ${JSON.stringify(step)}`);
    switch (step.kind) {
      case "wait":
        await world.sleep(step.ms);
        return this.#checkStatus();
      case "readSlowly":
        await this.#slow.run(this.#cluster, this.#billing, BACKLOG, step.ms);
        break;
      case "release":
        return this.#release();
      case "join":
        if (this.#billing.members.length === 0) this.#changedMs = world.nowMs;
        if (this.#billing.members.length < 4) await this.#billing.join();
        if (this.#billing.members.length > 1) this.#movedMs = world.nowMs;
        return;
      case "leave":
        await this.#billing.leave();
        if (this.#billing.members.length > 1) this.#movedMs = world.nowMs;
        break;
      case "stopGroups":
        await Promise.all([this.#billing.stop(), this.#analytics.stop()]);
        break;
      case "toggleConsole":
        await (this.#console.members.length === 0 ? this.#console.join() : this.#console.stop());
        break;
      case "toggleAssigned":
        this.#assigned.isStalled = this.#setup.hasAssignedReader && !this.#assigned.isStalled;
        break;
      case "elect":
        await this.#elect(step.topic);
        this.#movedMs = world.nowMs;
        break;
      default: {
        const node = site.nodes[step.node] as SimNode;
        this.#isFaulty = this.#isRecovering = true;
        if (step.kind === "restart") node.end("process");
        await (step.kind === "restart" ? world.sleep(step.ms) : isolate(site, node.host, site.nodes, step.ms));
        await this.#cluster.restart();
        await world.sleep(10_000); // the ISRs may shrink only now
        this.#isFaulty = false;
        this.#movedMs = world.nowMs;
      }
    }
    this.#changedMs = world.nowMs;
  }

  /** Until then, the position that a consumer has left behind may count. */
  get #movedUntilMs(): number {
    return this.#movedMs + POLL_INTERVAL_MS + SETTLE_MS;
  }

  async #elect(topic: string): Promise<void> {
    const { site } = this.#cluster;
    const targets = PARTITIONS.flatMap((partition) => {
      const leader = site.leader(topic, partition);
      return leader === undefined ? [] : { topic, partition, replicas: rotated(leader.replicaIds, 1) };
    });
    await alterReassignments(site.client, targets);
    const topicPartitions = [{ topic, partitions: PARTITIONS }];
    await askAny(site.client, ElectLeaders, { electionType: 0, topicPartitions, timeoutMs: 5_000 });
    this.#count("elected");
  }

  /** Lets every reader read on. The producers must then write half a budget, which takes them 17 s. */
  async #release(): Promise<void> {
    const { world } = this.#cluster;
    await this.#console.stop();
    this.#assigned.isStalled = false;
    for (const group of [this.#billing, this.#analytics]) if (group.members.length === 0) await group.join();
    const movedMs = this.#movedMs;
    await world.sleep(Math.max(RESUME_MS, this.#movedUntilMs - world.nowMs));
    const producer = this.#producers.get(BACKLOG) as BudgetProducer;
    const wantedBytes = producer.writtenBytes + BUDGET_BYTES / 2;
    await world.sleep(25_000);
    if (producer.writtenBytes >= wantedBytes) return;
    if (this.#movedMs !== movedMs) return this.#release();
    world.fail("D5 writes go on", JSON.stringify(this.#findings()));
  }

  #findings(): ReturnType<typeof spaceRules> {
    const nodes = this.#cluster.site.nodes.map(({ current }, n) => ({
      id: n + 1,
      report: { space: current?.broker?.services.space?.report },
    }));
    return spaceRules({ nodes, connection: "", mayDescribe: () => true } as unknown as StatusFacts);
  }

  #checkStatus(): void {
    const { world } = this.#cluster;
    if (world.nowMs - this.#changedMs < SETTLE_MS || this.#isRecovering) return;
    const holding: Needs[] = [
      ...[this.#billing, this.#analytics].filter(({ members }) => members.length === 0),
      ...(this.#console.members.length > 0 ? [this.#console] : []),
      ...(this.#assigned.isStalled ? [this.#assigned] : []),
    ];
    const hasMoved = world.nowMs < this.#movedUntilMs;
    for (const { code, message, fix } of this.#findings()) {
      if (!hasMoved && /Client (billing|analytics)\//.test(message))
        world.fail("D3 a member that reads on is named only by its group", message);
      if (code !== "budget-reached") continue;
      const isNamed = holding.some(({ name }) => message.includes(name)) || (hasMoved && message.includes("Client "));
      const isFailover = message.includes("readers are known") && world.nowMs - this.#changedMs < RESUME_MS;
      if (!(isNamed || isFailover) || !fix?.includes("odradek "))
        world.fail("D3 the status says why writes wait", `${message} ${fix}`);
      this.#count(isNamed ? "named" : "failover");
    }
  }

  #backlogLeaders(): string {
    return PARTITIONS.map((partition) => this.#cluster.site.leader(BACKLOG, partition)?.role.leader).join();
  }

  async #watch(): Promise<void> {
    const { site, world } = this.#cluster;
    const readers = [this.#billing, this.#analytics, this.#console, this.#assigned, this.#slow];
    let leaders = this.#backlogLeaders();
    for (; ; await world.sleep(100)) {
      // Minutes after a restart, the controller elects the preferred leaders by itself.
      if (leaders !== this.#backlogLeaders()) this.#movedMs = this.#changedMs = world.nowMs;
      leaders = this.#backlogLeaders();
      const replicas = TOPICS.flatMap((topic) => PARTITIONS.flatMap((partition) => site.replicas(topic, partition)));
      for (const { name, log } of replicas) {
        const reader = readers.find(({ needs }) => (needs.get(name) ?? Infinity) < log.logStartOffset);
        if (reader !== undefined) world.fail("D1 no unread record is deleted", `${reader.name} needs ${name}`);
      }
      const shrunk = replicas.find(({ role }) => role.isr.length < role.replicas.length);
      if (shrunk === undefined) this.#isRecovering = this.#isFaulty;
      else if (!this.#isRecovering) world.fail("D4 the budget shrinks no ISR", `${shrunk.name} has ${shrunk.role.isr}`);
      for (const { current, host } of site.nodes) {
        const bytes = [...(current?.broker?.services.replicas.all() ?? [])]
          .filter(({ topic }) => TOPICS.includes(topic))
          .reduce((sum, { log }) => sum + log.sizeBytes, 0);
        if (bytes > LOG_BYTES_MAX) world.fail("D4 the logs stay near the budget", `${host} has ${bytes} bytes`);
      }
    }
  }
}

const rotated = (ids: readonly number[], by: number): number[] =>
  ids.map((_, n) => ids[(n + by) % ids.length] as number);

/** The log of the offsets counts toward the budget, so it is compacted early. */
const SETTINGS = { "log.roll.ms": "30000", "log.cleaner.backoff.ms": "2000" };

export const clusterBudgetModel: Model<ClusterBudgetSetup, ClusterBudgetStep> = {
  generate: (dice) => ({
    setup: {
      protocol: dice.pick(["eager", "cooperative", "consumer", "range"]),
      sharesClientId: dice.below(2) === 0,
      backlogReplicas: dice.pick([2, 3, 3]),
      minAgeMs: dice.pick([0, 10_000]),
      hasAssignedReader: dice.below(2) === 0,
    },
    steps: stepsOf<ClusterBudgetStep>(dice, 14, [
      [8, () => ({ kind: "wait", ms: dice.between(1_000, 45_000) })],
      [4, () => ({ kind: "join" })],
      [2, () => ({ kind: "readSlowly", ms: dice.between(1_000, 60_000) })],
      [6, () => ({ kind: dice.pick(["leave", "stopGroups", "toggleConsole", "toggleAssigned", "release"]) })],
      [2, () => ({ kind: "elect", topic: dice.pick([BACKLOG, ...TOPICS]) })],
      [1, () => ({ kind: dice.pick(["restart", "cut"]), node: dice.below(3), ms: dice.below(15_000) })],
    ]),
  }),
  run({ setup, steps }, { seed, count }): void {
    ClientCluster.run({ seed, size: 3, settings: SETTINGS }, (cluster) =>
      new ClusterBudgetRun(cluster, setup, count).run(steps),
    );
  },
};
