/** The applications of a cluster in ordinary life: producers of each kind, transactions, and groups that commit. */
import { stackOf } from "../../../base/stack.ts";
import { OffsetFetch } from "../../../protocol/generated/offset-fetch.ts";
import { alterOffsets, committedOffsets } from "../../client/admin/groups.ts";
import { createTopic } from "../../client/admin/topics.ts";
import type { SocketClient } from "../../client/client.ts";
import { isRetriable } from "../../client/errors.ts";
import { Writer } from "../mirror/writer.ts";
import { newClient } from "../mistakes/machines.ts";
import type { Network } from "../network.ts";
import type { World } from "../world.ts";
import { Feed } from "./feed.ts";
import type { Shape } from "./history.ts";

interface TopicPlan {
  readonly acks: number;
  readonly everyMs: number;
  readonly configs?: Readonly<Record<string, string>>;
}

export const COMPACTED = "table";
/** Its producers begin in the middle of the first step, when no leader expects `acks=1` yet. */
const LATE = "late";
const TRANSACTIONAL = "transfers";
const GROUP = "readers";
const KEYS = 100;
const PADDING = " ".repeat(4_000);

const plans: Readonly<Record<string, TopicPlan>> = {
  all: { acks: -1, everyMs: 400 },
  one: { acks: 1, everyMs: 100 },
  [LATE]: { acks: 1, everyMs: 400 },
  stamped: { acks: -1, everyMs: 800, configs: { "message.timestamp.type": "LogAppendTime" } },
  [COMPACTED]: {
    acks: -1,
    everyMs: 500,
    configs: {
      "cleanup.policy": "compact",
      "segment.ms": "1000",
      "max.compaction.lag.ms": "2000",
      "internal.segment.bytes": "65536",
    },
  },
};

export class Workload {
  readonly feeds: Feed[] = [];
  readonly admin: SocketClient;
  readonly #world: World;
  readonly #network: Network;
  readonly #shape: Shape;
  readonly #brokerIds: readonly number[];
  readonly #loops: Promise<void>[] = [];
  /** Each has committed once, so that no later commit hides an offset that has expired. */
  readonly #idleGroups: string[] = [];
  #committedOffset = -1;
  #serial = 0;
  #isStopped = false;

  constructor(network: Network, shape: Shape, brokerIds: readonly number[]) {
    this.#world = network.world;
    this.#network = network;
    this.#shape = shape;
    this.#brokerIds = brokerIds;
    this.admin = this.#client();
  }

  get sentBytes(): number {
    return this.feeds.reduce((sum, { sentBytes }) => sum + sentBytes, 0);
  }

  /** Each broker is the preferred leader of one partition of each topic. */
  assignment(first: number): number[] {
    const ids = this.#brokerIds;
    return Array.from({ length: this.#shape.replicas }, (_, n) => ids[(first + n) % ids.length] as number);
  }

  async start(): Promise<void> {
    for (const [topic, { acks, configs }] of Object.entries(plans)) {
      const partitions = topic === COMPACTED ? (this.#shape.compactedPartitions ?? 0) : this.#brokerIds.length;
      if (partitions > 0) await this.#create(topic, partitions, configs);
      for (let n = 0; n < partitions; n++) this.feeds.push(new Feed(this.#world, this.#client(), topic, n, acks));
    }
    for (const feed of this.feeds.filter(({ topic }) => topic === COMPACTED)) {
      for (let first = 0; first < KEYS; first += 10) {
        await feed.write(
          Array.from({ length: 10 }, (_, n) => `old ${first + n}`),
          PADDING,
        );
      }
    }
    for (const feed of this.feeds) if (feed.topic !== LATE) this.#produce(feed);
    await this.#create(TRANSACTIONAL, 1);
    const writer = await new Writer(this.#client(), "writer").init();
    this.#repeat(700, async () => {
      await writer.send(TRANSACTIONAL, 0, [["key", "value"]]);
      await this.#world.sleep(300);
      await writer.end(true);
    });
    this.#repeat(1_000, async () => {
      const group = `idle ${++this.#serial}`;
      await this.#commit(this.admin, group, 1);
      this.#idleGroups.push(group);
    });
    for (const id of this.#brokerIds) this.#useGroupAt(id);
  }

  startLateProducers(): void {
    for (const feed of this.feeds) if (feed.topic === LATE) this.#produce(feed);
  }

  /** Retention never passes a young segment, so only a new topic shows what becomes of a wrong timestamp. */
  async writeToNewTopic(): Promise<void> {
    const topic = `stamped${++this.#serial}`;
    await this.#create(topic, this.#brokerIds.length, plans.stamped?.configs);
    for (const partition of this.#brokerIds.keys()) {
      const feed = new Feed(this.#world, this.admin, topic, partition, -1);
      this.feeds.push(feed);
      await feed.write(["key"], "value");
    }
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#loops);
  }

  async checkOffsets(): Promise<void> {
    for (const group of this.#idleGroups) {
      const offsets = await committedOffsets(this.admin, group);
      if (offsets.length === 0) this.#world.fail("L1 no committed offset is lost", group);
    }
  }

  #produce(feed: Feed): void {
    this.#repeat((plans[feed.topic] as TopicPlan).everyMs, () => {
      const value = String(++this.#serial);
      return feed.write([feed.topic === COMPACTED ? "busy" : value], value);
    });
  }

  /**
   * A client that takes this broker for the group's coordinator, whatever happens. While a leadership moves in a
   * healthy cluster, two brokers differ for milliseconds, as in Apache Kafka. That is too short for a commit and a
   * fetch.
   */
  #useGroupAt(brokerId: number): void {
    const client = this.#client();
    const groups = [{ groupId: GROUP, memberId: null, memberEpoch: -1, topics: null }];
    const request = { groupId: "", topics: [], groups, requireStable: false };
    const attempt = async (): Promise<void> => {
      const leastOffset = this.#committedOffset;
      const [group] = (await client.send(brokerId, OffsetFetch, request, { versionMax: 9 })).groups;
      if (group?.errorCode !== 0) return;
      const offset = group.topics[0]?.partitions[0]?.committedOffset ?? -1;
      if (offset < leastOffset) {
        this.#world.fail("L2 no response is stale", `node ${brokerId} has offset ${offset}, not ${leastOffset}`);
      }
      // The next fetch must not queue behind a commit that cannot complete.
      void commit(++this.#serial).catch(ignoreRetriable);
    };
    const committer = this.#client();
    let isCommitting = false;
    const commit = async (offset: number): Promise<void> => {
      if (isCommitting) return;
      isCommitting = true;
      await this.#commit(committer, GROUP, offset, brokerId).finally(() => {
        isCommitting = false;
      });
      this.#committedOffset = offset;
    };
    this.#repeat(400, () => attempt().catch(ignoreRetriable));
  }

  #commit(client: SocketClient, group: string, offset: number, brokerId?: number): Promise<void> {
    return alterOffsets(client, group, [{ topic: "all", partition: 0, offset }], brokerId);
  }

  #repeat(everyMs: number, action: () => Promise<void>): void {
    const loop = async (): Promise<void> => {
      for (; !this.#isStopped; await this.#world.sleep(everyMs)) await action();
    };
    this.#loops.push(loop().catch((failure) => this.#world.fail("L2 no client gets a fatal error", stackOf(failure))));
  }

  async #create(name: string, partitions: number, settings: TopicPlan["configs"] = {}): Promise<void> {
    const assignments = Array.from({ length: partitions }, (_, n) => ({
      partitionIndex: n,
      brokerIds: this.assignment(n),
    }));
    const configs = Object.entries(settings).map(([name, value]) => ({ name, value }));
    await createTopic(this.admin, { name, numPartitions: -1, replicationFactor: -1, assignments, configs });
  }

  #client(): SocketClient {
    return newClient(this.#network, this.#shape, `client ${++this.#serial}`);
  }
}

function ignoreRetriable(failure: unknown): void {
  if (!isRetriable(failure)) throw failure;
}
