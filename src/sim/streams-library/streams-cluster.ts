/** A simulated cluster for a Streams application: its topics, its faults, and what an operator does to it. */
import { stackOf } from "../../../base/stack.ts";
import { partitionForKey } from "../../../protocol/partitioner.ts";
import { alterOffsets, committedOffsets } from "../../client/admin/groups.ts";
import { createPartitions, deleteTopics, listTopics, partitionsOf } from "../../client/admin/topics.ts";
import { isError } from "../../client/consumer/membership.ts";
import { Producer } from "../../client/producer/producer.ts";
import { producerSettings } from "../../client/producer/settings.ts";
import { trueTimeMs } from "../clock.ts";
import { committedIn, type Entry } from "../mirror/logs.ts";
import { Site } from "../mirror/site.ts";
import { Network } from "../network.ts";
import { World } from "../world.ts";
import { APPLICATION_ID } from "./sim-instance.ts";

export const DAY_MS = 86_400_000;
const PROGRESS_MS = 900_000;
const POLL_MS_MIN = 50;
const POLL_MS_MAX = 3_000;
/** A broker checks the retention of its logs 30 s after its start. */
const RETENTION_CHECKS_MS = 40_000;

/** Fewer partitions and earlier checks save time. They change no result. */
const brokerSettings = {
  "offsets.topic.num.partitions": "1",
  "transaction.state.log.num.partitions": "1",
  "offsets.retention.check.interval.ms": "10000",
  "transaction.remove.expired.transaction.cleanup.interval.ms": "10000",
  "log.cleaner.backoff.ms": "15000",
};

export interface NewInput {
  readonly topic: string;
  readonly key: string;
  readonly value: string | null;
  readonly timeMs: number;
  /** Default: that of the key. */
  readonly partition?: number | undefined;
}

export interface ClusterOptions {
  readonly seed?: number;
  readonly size?: number;
  readonly print?: ((line: string) => void) | null;
  /** Of the brokers. */
  readonly settings?: Readonly<Record<string, string>>;
}

export class StreamsCluster {
  readonly world: World;
  readonly site: Site;
  readonly #partitionCounts = new Map<string, number>();
  #clientCount = 0;

  /** Returns the hash of the run's trace. @throws Violation if the script fails */
  static run(options: ClusterOptions, script: (cluster: StreamsCluster) => Promise<void>): string {
    const { seed = 1, size = 1, print = null, settings = {} } = options;
    const world = new World(seed, print);
    const cluster = new StreamsCluster(world, size, { ...brokerSettings, ...settings });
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
    world.run(Infinity, () => isDone);
    if (!isDone) world.fail("progress", "the script does not end");
    if (world.violation !== null) throw world.violation;
    return world.trace.hash;
  }

  private constructor(world: World, size: number, settings: Readonly<Record<string, string>>) {
    this.world = world;
    this.site = new Site(new Network(world, { delayMeanMs: 1, cutsMax: 0, windowBytes: 1 << 20 }), "A", size, settings);
  }

  get nowMs(): number {
    return trueTimeMs(this.world);
  }

  /** `lacking` says what is missing if the condition never holds. */
  async until(what: string, holds: () => unknown, lacking: () => string = () => ""): Promise<void> {
    const deadlineMs = this.world.nowMs + PROGRESS_MS;
    for (let pollMs = POLL_MS_MIN; !(await holds()); pollMs = Math.min(1.5 * pollMs, POLL_MS_MAX)) {
      if (this.world.nowMs >= deadlineMs) this.world.fail(what, `not within ${PROGRESS_MS} ms ${lacking()}`);
      await this.world.sleep(pollMs);
    }
  }

  /** Starts the nodes that are not running. */
  async restart(): Promise<void> {
    this.site.start();
    await this.until("the nodes start", () => this.site.isUp);
  }

  /**
   * No instance may run. The nodes are off meanwhile, because days of their timers would take hours. When this
   * resolves, they have deleted and expired all that is due.
   */
  async passTime(durationMs: number): Promise<void> {
    for (const node of this.site.nodes) node.end("process");
    await this.world.sleep(durationMs);
    await this.restart();
    await this.world.sleep(RETENTION_CHECKS_MS);
  }

  /** Its records never expire, so that a reset can read them all again. */
  async createTopic(name: string, partitionCount: number): Promise<void> {
    await this.site.createTopic(name, partitionCount, { "retention.ms": "-1" });
    await this.#hasPartitions(name, partitionCount);
  }

  async addPartitions(topics: readonly string[], count: number): Promise<void> {
    await createPartitions(
      this.site.client,
      topics.map((name) => ({ name, count, assignments: null })),
    );
    for (const name of topics) await this.#hasPartitions(name, count);
  }

  partitionCount(topic: string): number {
    return this.#partitionCounts.get(topic) ?? 0;
  }

  /** With a new producer, which knows the present partitions. */
  async produce(inputs: readonly NewInput[], isAborted = false): Promise<void> {
    const client = this.site.newClient(101 + (this.#clientCount++ % 100));
    const transactionalId = isAborted ? `aborted-${this.#clientCount}` : "";
    const settings = producerSettings(client.properties.with([["transactional.id", transactionalId]]));
    const producer = await Producer.create(client, () => {}, settings);
    for (const topic of new Set(inputs.map((each) => each.topic))) await producer.prepare(topic);
    const failed = (failure: Error | null): void => {
      if (failure !== null) this.world.fail("the input is written", failure.message);
    };
    for (const { topic, value, timeMs: timestamp, ...input } of inputs) {
      const key = Buffer.from(input.key);
      const partition = input.partition ?? partitionForKey(key, this.partitionCount(topic));
      producer.send(topic, { key, value: value === null ? null : Buffer.from(value), timestamp }, failed, partition);
    }
    await (isAborted ? producer.endTransaction(() => false) : producer.flush());
    client.close();
  }

  /** What a `read_committed` consumer gets of each partition, once no transaction is open there. */
  async read(topic: string): Promise<Entry[][]> {
    const leaders = () => Array.from({ length: this.partitionCount(topic) }, (_, at) => this.site.leader(topic, at));
    await this.until(`${topic} is stable`, () =>
      leaders().every((each) => each !== undefined && each.lastStableOffset === each.logEndOffset),
    );
    return leaders().map((each) => committedIn(each as NonNullable<typeof each>));
  }

  /** Whether the application has committed all records of these topics and of its repartition topics. */
  async hasProcessed(inputs: readonly string[]): Promise<boolean> {
    const { client } = this.site;
    const topics = (await listTopics(client)).filter(
      ({ name }) => inputs.includes(name) || (isInternal(name) && !name.endsWith("-changelog")),
    );
    const offsets = await committedOffsets(client, APPLICATION_ID);
    // After the offsets, so that the ends include what was written together with them.
    return topics.flatMap(partitionsOf).every(({ topic, partition }) => {
      const leader = this.site.leader(topic, partition);
      if (leader === undefined || leader.lastStableOffset < leader.logEndOffset) return false;
      const offset = offsets.find((each) => each.topic === topic && each.partition === partition)?.offset ?? 0;
      // A task also commits its position after markers and aborted records, so a large lag needs no reading.
      if (leader.logEndOffset - offset > 50) return false;
      return offset === leader.logEndOffset || committedIn(leader).every((entry) => entry.offset < offset);
    });
  }

  /** What streams-application-reset does, once the sessions of killed instances have ended. */
  async resetApplication(inputs: readonly string[]): Promise<void> {
    const { client } = this.site;
    const topics = await listTopics(client);
    const rewound = topics.filter(({ name }) => inputs.includes(name)).flatMap(partitionsOf);
    const offsets = rewound.map((place) => ({ ...place, offset: 0 }));
    // The coordinator rejects this while the group has a member. The join of a stopped instance can arrive late.
    await this.until("the group is empty", () =>
      alterOffsets(client, APPLICATION_ID, offsets).then(
        () => true,
        (failure) => (isError(failure, "UNKNOWN_MEMBER_ID") ? false : Promise.reject(failure)),
      ),
    );
    const internal = (await listTopics(client)).map(({ name }) => name).filter(isInternal);
    if (internal.length > 0) await deleteTopics(client, internal);
    await this.until("the internal topics are deleted", () =>
      internal.every((name) => this.site.replicas(name, 0).length === 0),
    );
  }

  async #hasPartitions(topic: string, count: number): Promise<void> {
    this.#partitionCounts.set(topic, count);
    const { nodes } = this.site;
    await this.until(
      "the topic has its partitions",
      () => this.site.replicas(topic, count - 1).length === nodes.length,
    );
  }
}

const isInternal = (topic: string): boolean => topic.startsWith(`${APPLICATION_ID}-`);
