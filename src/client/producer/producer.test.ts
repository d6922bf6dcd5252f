/** How the producer chooses partitions, and the limits of its buffer. */
import { expect, test } from "bun:test";
import { code } from "../../../protocol/errors.ts";
import { partitionForKey } from "../../../protocol/partitioner.ts";
import { fakeClient, metadataOf, propertiesOf } from "../testing/fake-client.ts";
import { Producer } from "./producer.ts";

const bytes = (text: string | null) => (text === null ? null : Buffer.from(text));
const record = (key: string | null, valueBytes = 9) => ({
  timestamp: 1,
  key: bytes(key),
  value: new Uint8Array(valueBytes),
});

async function start(properties = {}, leaders = [1, 1, 1, 1, 1]) {
  const accepted = ({ index }) => ({ index, errorCode: 0, baseOffset: 0, recordErrors: [] });
  const handlers = {
    Metadata: () => metadataOf("t", leaders),
    Produce: ({ topicData }) => ({
      responses: [{ name: "t", partitionResponses: topicData[0].partitionData.map(accepted) }],
    }),
  };
  const { client, clock } = fakeClient(handlers, propertiesOf({ acks: 1, ...properties }));
  const producer = await Producer.create(client);
  await producer.prepare("t");
  /** The partition that acknowledged each record. */
  const partitionsOf = async (records, explicit?: number) => {
    const partitions = records.map(() => "unacknowledged");
    for (const [n, each] of records.entries()) {
      producer.send("t", each, (error, partition) => (partitions[n] = error ?? partition), explicit);
    }
    await clock.run(200, 1);
    return partitions;
  };
  return { producer, partitionsOf };
}

test("a key's hash selects the partition, unless the caller names one", async () => {
  const keys = ["", "a", "ab", "order-17", "order-18"];
  const { partitionsOf } = await start();
  const records = keys.map((key) => record(key));
  expect(await partitionsOf(records)).toEqual(keys.map((key) => partitionForKey(bytes(key), 5)));
  expect(await partitionsOf(records, 0)).toEqual([0, 0, 0, 0, 0]);
});

test("records without a key stay on one online partition until batch.size bytes have gone there", async () => {
  const { partitionsOf } = await start({ "batch.size": 100 }, [1, -1, 1, -1, 1]);
  const partitions = await partitionsOf(Array(200).fill(record(null)));
  expect(partitions).toEqual(partitions.map((_, n) => partitions[n - (n % 10)]));
  expect(new Set(partitions)).toEqual(new Set([0, 2, 4]));
});

test("partitioner.ignore.keys treats keyed records as those without a key", async () => {
  const { partitionsOf } = await start({ "partitioner.ignore.keys": true });
  const partitions = await partitionsOf(Array.from({ length: 20 }, (_, n) => record(`key-${n}`)));
  expect([...new Set(partitions)]).toEqual([expect.any(Number)]);
});

test("a record larger than max.request.size fails alone", async () => {
  const { partitionsOf } = await start({ "max.request.size": 200 });
  expect(await partitionsOf([record(null, 200), record(null)], 3)).toMatchObject([{ error: "MESSAGE_TOO_LARGE" }, 3]);
});

test("send returns false while buffer.memory is used up", async () => {
  const { producer, partitionsOf } = await start({ "buffer.memory": 1_000 });
  const send = () => producer.send("t", record(null, 600), () => {});
  expect([send(), send()]).toEqual([true, false]);
  await partitionsOf([]);
  expect(send()).toBe(true);
});

test("a new leader gets no batch of a partition while the old one has not responded", async () => {
  const [sent, acknowledged] = [[], []];
  const late = Promise.withResolvers();
  let leaderId = 1;
  const brokers = [1, 2].map((nodeId) => ({ nodeId, host: "127.0.0.1", port: nodeId }));
  const { client, clock } = fakeClient(
    {
      Metadata: () => ({ ...metadataOf("t", [leaderId]), brokers }),
      async Produce() {
        const errorCode = sent.push(leaderId) === 2 ? await late.promise : 0;
        const partitionResponses = [{ index: 0, errorCode, baseOffset: 0, recordErrors: [] }];
        return { responses: [{ name: "t", partitionResponses }] };
      },
    },
    propertiesOf({ acks: 1 }),
  );
  const producer = await Producer.create(client);
  await producer.prepare("t");
  const send = (name) => {
    producer.send("t", record(null), (error) => acknowledged.push(error ?? name));
    return clock.run(500, 10);
  };
  await send("first");
  await send("stalled");
  leaderId = 2;
  await clock.run(2_000, 10);
  // Five of these would push the stalled batch out of the new leader's memory, so that its retry is stored again.
  await send("later");
  expect(sent).toEqual([1, 1]);
  late.resolve(code("NOT_LEADER_OR_FOLLOWER"));
  await clock.run(1_000, 10);
  expect(acknowledged).toEqual(["first", "stalled", "later"]);
});
