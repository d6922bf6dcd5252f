/** The loads whose cost is counted, and the clients that make them. Node 1 leads every partition. */
import { sleep } from "../../base/sleep.ts";
import { Dice } from "../../base/testing/dice.ts";
import { errorName } from "../../protocol/errors.ts";
import { CreateTopics } from "../../protocol/generated/create-topics.ts";
import { Fetch } from "../../protocol/generated/fetch.ts";
import { type PartitionProduceData, Produce } from "../../protocol/generated/produce.ts";
import * as batch from "../../protocol/records/batch.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import { forEachBatch } from "../../protocol/records/cursor.ts";
import { consumerFetch, consumerPartition } from "../../protocol/testing/consumer-fetch.ts";
import type { Channel } from "../../src/client/network/channel.ts";
import { FetchSessionHandler } from "../../src/client/network/fetch-session.ts";
import { traceHeaders as headers, jsonValue } from "../frames.ts";
import type { Bed } from "./bed.ts";

export interface Load {
  readonly name: string;
  /** How many requests, or for a cluster records, are counted. A quarter as many come first, to warm up. */
  readonly count: number;
  readonly nodes: 1 | 3;
  /** Returns what runs so many of them. */
  prepare(bed: Bed): Promise<(count: number) => Promise<unknown>>;
}

/** Also long enough for the journal to fsync the logs of the load before. */
const TOPIC_SETTLE_MS = 3_000;
let topicCount = 0;

function check(errorCode: number): void {
  if (errorCode !== 0) throw new Error(`a response has the error ${errorName(errorCode)}`);
}

class Topic {
  readonly #bed: Bed;
  readonly #id: string;
  readonly #partitions: number;

  constructor(bed: Bed, id: string, partitions: number) {
    this.#bed = bed;
    this.#id = id;
    this.#partitions = partitions;
  }

  static async create(bed: Bed, partitions: number): Promise<Topic> {
    const brokerIds = bed.counts.map((_, index) => index + 1);
    const assignments = Array.from({ length: partitions }, (_, partitionIndex) => ({ partitionIndex, brokerIds }));
    const topic = { name: `load-${++topicCount}`, numPartitions: -1, replicationFactor: -1, assignments, configs: [] };
    const { topics } = await bed
      .connect(1)
      .send(CreateTopics, { topics: [topic], timeoutMs: 10_000, validateOnly: false });
    check(topics[0]!.errorCode);
    await sleep(bed.clock, TOPIC_SETTLE_MS);
    return new Topic(bed, topics[0]!.topicId, partitions);
  }

  async produce(channel: Channel, acks: number, partitionData: PartitionProduceData[]): Promise<void> {
    const topicData = [{ name: "", topicId: this.#id, partitionData }];
    const { responses } = await channel.send(Produce, { transactionalId: null, acks, timeoutMs: 30_000, topicData });
    for (const { errorCode } of responses[0]!.partitionResponses) check(errorCode);
  }

  /** Without a session, from partition 0. */
  async fetch(channel: Channel, offset: number, partitionMaxBytes: number): Promise<void> {
    const partitions = [consumerPartition(0, offset, { partitionMaxBytes })];
    const { responses } = await channel.send(Fetch, consumerFetch({ topicId: this.#id }, partitions));
    const { errorCode, records } = responses[0]!.partitions[0]!;
    check(errorCode);
    if (records === null || records.length === 0) throw new Error(`offset ${offset} has no records`);
  }

  /** Returns what reads so many more records of all partitions, with long polls in one fetch session. */
  consumer(): (records: number) => Promise<void> {
    const channel = this.#bed.connect(1);
    const session = new FetchSessionHandler();
    const offsets = new Array<number>(this.#partitions).fill(0);
    const unknown = { logStartOffset: -1, leaderEpoch: -1, lastFetchedEpoch: -1, highWatermark: Infinity };
    const fixed = { ...unknown, topicId: this.#id, maxBytes: 1 << 20 };
    return async (records) => {
      for (let left = records; left > 0;) {
        const wanted = offsets.map((fetchOffset, partition) => ({
          ...fixed,
          key: `${partition}`,
          partition,
          fetchOffset,
        }));
        const { sessionId, sessionEpoch, topics } = session.next(wanted);
        const response = await channel.send(
          Fetch,
          consumerFetch({}, [], { sessionId, sessionEpoch, topics, maxWaitMs: 500 }),
        );
        if (!session.handleResponse(response)) check(response.errorCode);
        for (const { partitionIndex, errorCode, records: bytes } of response.responses[0]?.partitions ?? []) {
          check(errorCode);
          if (bytes === null) continue;
          forEachBatch(bytes, (at) => {
            left -= batch.count(bytes, at);
            offsets[partitionIndex] = batch.lastOffset(bytes, at) + 1;
          });
        }
      }
    };
  }
}

function plainBatch(bed: Bed, records: number, valueBytes: number): Uint8Array {
  return buildBatch(
    new Array(records).fill({ timestamp: bed.clock.nowMs(), key: null, value: new Uint8Array(valueBytes) }),
  );
}

async function repeat(count: number, run: () => Promise<unknown>): Promise<void> {
  for (let n = 0; n < count; n++) await run();
}

/** One request at a time with acks=1, to one partition of one node. */
function single(
  name: string,
  make: (bed: Bed, topic: Topic, channel: Channel) => Promise<() => Promise<unknown>>,
): Load {
  return {
    name,
    count: 400,
    nodes: 1,
    async prepare(bed) {
      const run = await make(bed, await Topic.create(bed, 1), bed.connect(1));
      return (count) => repeat(count, run);
    },
  };
}

const producing = (name: string, records: number): Load =>
  single(name, async (bed, topic, channel) => {
    const data = [{ index: 0, records: plainBatch(bed, records, 100) }];
    return () => topic.produce(channel, 1, data);
  });

const fetching = (name: string, maxBytes: number): Load => ({
  ...single(name, async (bed, topic, channel) => {
    const data = [{ index: 0, records: plainBatch(bed, 150, 100) }];
    await repeat(100, () => topic.produce(channel, 1, data));
    return () => topic.fetch(channel, 3_000, maxBytes);
  }),
  count: 100,
});

const tail = single("produce, one record, and fetch it", async (bed, topic, channel) => {
  const data = [{ index: 0, records: plainBatch(bed, 1, 100) }];
  let offset = 0;
  return async () => {
    await topic.produce(channel, 1, data);
    await topic.fetch(channel, offset++, 1 << 20);
  };
});

/** As in services/ServicesLoad.java, for one leader's 20 partitions: four idempotent producers, and one consumer. */
const services = (recordsPerSecond: number): Load => ({
  name: `services, ${recordsPerSecond} records/s`,
  count: 400,
  nodes: 3,
  async prepare(bed) {
    const partitions = 20;
    const topic = await Topic.create(bed, partitions);
    const dice = new Dice(1, "services");
    const producers = [0, 1, 2, 3].map((id) => ({
      id,
      channel: bed.connect(1),
      sequences: new Array(partitions).fill(0),
    }));
    const send = (): Promise<void> => {
      const { id: producerId, channel, sequences } = dice.pick(producers);
      const index = dice.below(partitions);
      const record = { timestamp: bed.clock.nowMs(), key: new Uint8Array(15), value: jsonValue(index, 1_000), headers };
      const options = { codec: "lz4", producerId, producerEpoch: 0, baseSequence: sequences[index]++ } as const;
      return topic.produce(channel, -1, [{ index, records: buildBatch([record], options) }]);
    };
    const consume = topic.consumer();
    return async (count) => {
      const all = [consume(count)];
      for (let n = 0; n < count; n++) {
        await sleep(bed.clock, dice.exponential(1_000 / recordsPerSecond));
        all.push(send());
      }
      return Promise.all(all);
    };
  },
});

/** Five requests in flight, each with one record of 1 KB for 25 of 50 partitions. */
const wide: Load = {
  name: "three replicas, 25 partitions a request",
  count: 2_000,
  nodes: 3,
  async prepare(bed) {
    const topic = await Topic.create(bed, 50);
    const channel = bed.connect(1);
    const records = plainBatch(bed, 1, 1_000);
    let next = 0;
    const send = (): Promise<void> =>
      topic.produce(
        channel,
        -1,
        Array.from({ length: 25 }, () => ({ index: next++ % 50, records })),
      );
    return (count) => Promise.all(Array.from({ length: 5 }, () => repeat(count / 25 / 5, send)));
  },
};

export const loads: readonly Load[] = [
  tail,
  producing("produce, one record", 1),
  producing("produce, 16 KB", 150),
  fetching("fetch, 16 KB", 16_384),
  fetching("fetch, 1 MB", 1 << 20),
  // The busy load comes first, because after a quiet one the leader does not linger for a while.
  services(1_000),
  services(100),
  wide,
];

/** The fixed cost of a replicated request. instructions.ts counts it. */
export const oneAtATime: Load = {
  name: "three replicas, 1 KB, one request at a time",
  count: 1_000,
  nodes: 3,
  async prepare(bed) {
    const [topic, channel] = [await Topic.create(bed, 1), bed.connect(1)];
    const data = [{ index: 0, records: plainBatch(bed, 1, 1_000) }];
    return (count) => repeat(count, () => topic.produce(channel, -1, data));
  },
};
