/** Scripts for one consumer group on a simulated cluster, in which a long outage takes no real time. */
import type { Consumer, ConsumerConfig, ConsumerRunConfig, KafkaConfig, Producer } from "../../client/api/index.ts";
import { ClientCluster, groupProtocols } from "./client-cluster.ts";
import type { ClientProcess } from "./processes.ts";

export interface MemberOptions {
  readonly config?: Partial<ConsumerConfig>;
  readonly kafka?: Partial<KafkaConfig>;
  readonly process?: ClientProcess;
  /** Default: "t". */
  readonly topics?: (string | RegExp)[];
  /** Default: true. */
  readonly fromBeginning?: boolean;
}

export interface Member extends ClientProcess {
  readonly consumer: Consumer;
  /** The value of each message whose `eachMessage` has returned. */
  readonly seen: string[];
  /** The names of its events, except for those of requests and batches, and a GROUP_JOIN without a rebalance. */
  readonly events: string[];
  /** By topic, as of its last join. */
  assignment: Record<string, number[]>;
  readonly crashes: { readonly error: Error; readonly restart: boolean }[];
}

/** The group "g" and the topic "t", which has two partitions. */
export class Scenario {
  readonly cluster: ClientCluster;
  readonly #producer: Producer;

  static run(script: (scenario: Scenario) => Promise<void>, nodeCount = 1, settings = {}): void {
    ClientCluster.run({ size: nodeCount, settings }, async (cluster) => {
      const scenario = new Scenario(cluster);
      await cluster.createTopic("t", 2);
      await scenario.#producer.connect();
      await script(scenario);
    });
  }

  private constructor(cluster: ClientCluster) {
    this.cluster = cluster;
    this.#producer = cluster.process().kafka.producer({ retry: { retries: Infinity } });
  }

  get nowMs(): number {
    return this.cluster.world.nowMs;
  }

  sleep(delayMs: number): Promise<void> {
    return this.cluster.world.sleep(delayMs);
  }

  /** A failure shows the source of the condition. */
  until(holds: () => unknown): Promise<void> {
    return this.cluster.until(`progress of ${holds}`, holds);
  }

  /** The key of a message is the first character of its value. */
  async send(values: readonly string[], partition = 0, topic = "t"): Promise<void> {
    await this.#producer.send({ topic, messages: values.map((value) => ({ partition, key: value[0], value })) });
  }

  /** What a `read_committed` consumer gets. */
  values(topic: string, partition = 0): (string | null)[] | undefined {
    return this.cluster.log(topic, partition)?.map(({ value }) => value);
  }

  async committed(partition = 0, topic = "t"): Promise<number | undefined> {
    return (await this.cluster.committed("g")).get(`${topic}-${partition}`)?.offset;
  }

  /** A member that has subscribed, and does not run yet. */
  async member({
    config = {},
    kafka,
    process,
    topics = ["t"],
    fromBeginning = true,
  }: MemberOptions = {}): Promise<Member> {
    const own = process ?? this.cluster.process(kafka);
    const times = config.groupProtocol === "consumer" ? {} : groupProtocols.eager;
    const consumer = own.kafka.consumer({ groupId: "g", ...times, ...config });
    const member: Member = { ...own, consumer, seen: [], events: [], assignment: {}, crashes: [] };
    for (const name of ["GROUP_JOIN", "CRASH", "STOP", "COMMIT_OFFSETS", "HANDLER_TIMEOUT"] as const)
      consumer.on(
        consumer.events[name],
        ({ payload }) => (payload !== null && "isResumed" in payload) || member.events.push(name),
      );
    consumer.on(consumer.events.CRASH, ({ payload }) => member.crashes.push(payload));
    consumer.on(consumer.events.GROUP_JOIN, ({ payload }) => {
      member.assignment = payload.memberAssignment;
    });
    await consumer.subscribe({ topics, fromBeginning });
    return member;
  }

  /** Resolves when it has joined. */
  async run(member: Member, { eachMessage, ...options }: ConsumerRunConfig = {}): Promise<Member> {
    await member.consumer.run({
      ...options,
      eachMessage: async (payload) => {
        const value = String(payload.message.value);
        await eachMessage?.(payload);
        member.seen.push(value);
      },
    });
    return member;
  }

  async start(options: ConsumerRunConfig & MemberOptions = {}): Promise<Member> {
    const {
      config: _config,
      kafka: _kafka,
      process: _process,
      topics: _topics,
      fromBeginning: _fromBeginning,
      ...run
    } = options;
    return this.run(await this.member(options), run);
  }
}

export const numbered = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, n) => `${prefix}${n}`);
