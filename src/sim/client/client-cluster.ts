/** A simulated cluster for a script about consumers: its topics, their logs, a group's offsets, and its faults. */
import { stackOf } from "../../../base/stack.ts";
import type { Replica } from "../../broker/partition/replica.ts";
import { committedOffsets } from "../../client/admin/groups.ts";
import { createTopic, deleteTopics } from "../../client/admin/topics.ts";
import {
  AssignerProtocol,
  type ConsumerConfig,
  type KafkaConfig,
  type PartitionAssigner,
  PartitionAssigners,
} from "../../client/api/index.ts";
import { byTopic, partitionName } from "../../client/topic-partitions.ts";
import { committedIn, type Entry } from "../mirror/logs.ts";
import { Site } from "../mirror/site.ts";
import { Network } from "../network.ts";
import type { SimNode } from "../node.ts";
import { World } from "../world.ts";
import { type ClientProcess, startProcess } from "./processes.ts";

const PROGRESS_MS = 180_000;
const SCRIPT_MS_MAX = 7_200_000;
const POLL_MS = 200;

const classic = { sessionTimeout: 6_000, heartbeatInterval: 1_000 };
export const groupProtocols = {
  eager: classic,
  cooperative: { ...classic, partitionAssigners: [PartitionAssigners.cooperativeSticky] },
  consumer: { groupProtocol: "consumer" },
} satisfies Record<string, Partial<ConsumerConfig>>;

/** An application's own assigner, which gives each member a consecutive part of all partitions. */
const inBlocks: PartitionAssigner = ({ cluster }) => ({
  name: "blocks",
  version: 7,
  protocol: ({ topics }) => ({
    name: "blocks",
    metadata: AssignerProtocol.MemberMetadata.encode({ version: 7, topics }),
  }),
  async assign({ members }) {
    const topics = new Set(
      members.flatMap((each) => AssignerProtocol.MemberMetadata.decode(each.memberMetadata)?.topics ?? []),
    );
    const all = [...topics].flatMap((topic) =>
      cluster.findTopicPartitionMetadata(topic).map(({ partitionId }) => ({ topic, partitionId })),
    );
    return members.map(({ memberId }, index) => {
      const own = all.filter((_, at) => Math.floor((at * members.length) / all.length) === index);
      const assignment = Object.fromEntries(
        byTopic(own, (topic, items) => [topic, items.map((each) => each.partitionId)]),
      );
      return { memberId, memberAssignment: AssignerProtocol.MemberAssignment.encode({ version: 7, assignment }) };
    });
  },
});

export const groupAssignors = {
  ...groupProtocols,
  range: { ...classic, partitionAssigners: [PartitionAssigners.range] },
  custom: { ...classic, partitionAssigners: [inBlocks] },
  uniform: { groupProtocol: "consumer", groupRemoteAssignor: "uniform" },
} satisfies Record<string, Partial<ConsumerConfig>>;

const usualSettings = {
  "group.initial.rebalance.delay.ms": "0",
  "group.consumer.min.session.timeout.ms": "6000",
  "group.consumer.session.timeout.ms": "6000",
  "group.consumer.min.heartbeat.interval.ms": "1000",
  "group.consumer.heartbeat.interval.ms": "1000",
  "offsets.topic.num.partitions": "1",
  "transaction.state.log.num.partitions": "1",
  "share.coordinator.state.topic.num.partitions": "1",
  "share.coordinator.state.topic.replication.factor": "1",
  "share.coordinator.state.topic.min.isr": "1",
  "log.cleaner.backoff.ms": "60000",
};

export interface ClusterOptions {
  readonly seed?: number;
  readonly size?: number;
  readonly print?: ((line: string) => void) | null;
  /** Of the brokers. */
  readonly settings?: Readonly<Record<string, string>>;
}

export class ClientCluster {
  readonly world: World;
  readonly site: Site;
  #processCount = 0;

  /** @throws Violation if the script fails, or does not end */
  static run(
    { seed = 1, size = 1, print = null, settings = {} }: ClusterOptions,
    script: (cluster: ClientCluster) => Promise<void>,
  ): void {
    const world = new World(seed, print);
    const cluster = new ClientCluster(world, size, { ...usualSettings, ...settings });
    let isDone = false;
    cluster
      .restart()
      .then(() => script(cluster))
      .then(
        () => {
          isDone = true;
        },
        (failure: unknown) => world.fail("the script completes", stackOf(failure)),
      );
    world.run(SCRIPT_MS_MAX, () => isDone);
    if (!isDone) world.fail("progress", "the script does not end");
    if (world.violation !== null) throw world.violation;
  }

  private constructor(world: World, size: number, settings: Readonly<Record<string, string>>) {
    this.world = world;
    this.site = new Site(new Network(world, { delayMeanMs: 1, cutsMax: 0, windowBytes: 1 << 20 }), "A", size, settings);
  }

  process(config: Partial<KafkaConfig> = {}): ClientProcess {
    return startProcess(this.site, ++this.#processCount, config);
  }

  /** `lacking` says what is missing if the condition never holds. */
  async until(what: string, holds: () => unknown, lacking: () => string = () => ""): Promise<void> {
    const deadlineMs = this.world.nowMs + PROGRESS_MS;
    while (!(await holds())) {
      if (this.world.nowMs >= deadlineMs) this.world.fail(what, `not within ${PROGRESS_MS} ms ${lacking()}`);
      await this.world.sleep(POLL_MS);
    }
  }

  /** Starts the nodes that are not running. */
  async restart(): Promise<void> {
    this.site.start();
    await this.until("the nodes start", () => this.site.isUp);
  }

  async outage(durationMs: number): Promise<void> {
    for (const node of this.site.nodes) node.end("process");
    await this.world.sleep(durationMs);
    await this.restart();
  }

  /** The manual's "Start over": a new, empty cluster at the same addresses. An image may have a fixed cluster id. */
  async startOver({ keepsClusterId = false } = {}): Promise<void> {
    const { site } = this;
    for (const node of site.nodes) {
      node.end("process");
      node.disk.replaced();
    }
    if (!keepsClusterId) site.generation++;
    await this.restart();
  }

  /** With three nodes, it is on the first two, and either can be elected without being in sync. */
  async createTopic(name: string, partitionCount: number): Promise<void> {
    const brokerIds = this.site.nodes.length === 1 ? [1] : [1, 2];
    const partitions = Array.from({ length: partitionCount }, (_, partitionIndex) => ({ partitionIndex, brokerIds }));
    const configs = [
      { name: "min.insync.replicas", value: "1" },
      { name: "unclean.leader.election.enable", value: "true" },
    ];
    await createTopic(this.site.client, {
      name,
      numPartitions: -1,
      replicationFactor: -1,
      assignments: partitions,
      configs,
    });
    await this.until("the topic has leaders", () =>
      partitions.every((each) => this.site.leader(name, each.partitionIndex)),
    );
  }

  async recreateTopic(name: string, partitionCount: number): Promise<void> {
    await this.deleteTopic(name);
    await this.createTopic(name, partitionCount);
  }

  async deleteTopic(name: string): Promise<void> {
    await deleteTopics(this.site.client, [name]);
    await this.until("the topic is deleted", () => this.site.replicas(name, 0).length === 0);
  }

  /**
   * Only the leader of partition 0 gets what `write` produces. Then it dies, and after the outage its follower leads.
   * The old leader stays down until `restart`.
   */
  async electUncleanly(topic: string, outageMs: number, write: () => Promise<void>): Promise<void> {
    const { site } = this;
    const ends = (): number[] => site.replicas(topic, 0).flatMap((each) => [each.logEndOffset, each.highWatermark]);
    await this.until(
      "the replicas agree",
      () => site.leader(topic, 0) && ends().length === 4 && new Set(ends()).size === 1,
    );
    const [first, second] = site.nodes as [SimNode, SimNode];
    const isFirst = first.current?.broker?.services.replicas.get(topic, 0)?.isLeader === true;
    const [leader, follower] = isFirst ? [first, second] : [second, first];
    follower.end("process");
    await write();
    leader.end("process");
    await this.world.sleep(outageMs);
    follower.start();
    await this.until("the follower is elected", () => site.leader(topic, 0));
  }

  /** What a `read_committed` consumer gets; null while the partition has no leader, or its end is not settled. */
  log(topic: string, partition: number): Entry[] | null {
    const leader = this.site.leader(topic, partition);
    return leader !== undefined && leader.lastStableOffset === leader.logEndOffset
      ? committedIn(leader as Replica)
      : null;
  }

  /** By partition name. */
  async committed(groupId: string): Promise<Map<string, { readonly offset: number; readonly leaderEpoch: number }>> {
    return new Map((await committedOffsets(this.site.client, groupId)).map((each) => [partitionName(each), each]));
  }
}
