/** kafka-e2e-latency: sends one record at a time, and measures the time until a consumer has it. */
import type { NewRecord } from "../../../protocol/records/builder.ts";
import { allOffsets, listOffsets, offsetTimes } from "../../client/admin/leaders.ts";
import { createTopic, listTopics, partitionsOf } from "../../client/admin/topics.ts";
import type { Client } from "../../client/client.ts";
import { Consumer } from "../../client/consumer/consumer.ts";
import { Producer } from "../../client/producer/producer.ts";
import { partitionName } from "../../client/topic-partitions.ts";
import type { ToolContext } from "../frame/context.ts";
import { optionValues } from "../frame/options/values.ts";
import { readWords } from "../frame/options/words.ts";
import {
  CommandFailed,
  connectionOptions,
  type OptionSpecs,
  type OptionValues,
  ToolError,
  tool,
} from "../frame/tool.ts";

const POLL_TIMEOUT_MS = 60_000;
const REPORT_EVERY = 1_000;
const RECORD_BYTES_MAX = 256 << 20;
const HEADERS_MAX = 100_000;
const size = { value: "bytes", type: "int" } as const;

const specs = {
  ...connectionOptions,
  topic: { value: "name", help: "The topic, which no other producer may write to. It is created if missing." },
  "num-records": { value: "count", type: "int", help: "How many records to send." },
  "producer-acks": { value: "acks", choices: ["1", "all"], help: "The producer's acks." },
  "record-size": { ...size, help: "The size of each value." },
  "record-key-size": { ...size, default: 0, help: "The size of each key." },
  "num-headers": { value: "count", type: "int", default: 0, help: "The headers of each record." },
  "record-header-key-size": { ...size, default: 0, help: "The size of each header's key." },
  "record-header-size": { ...size, default: 0, help: "The size of each header's value; -1 for null." },
} as const satisfies OptionSpecs;

type Options = OptionValues<typeof specs>;

/** The order of the arguments before Kafka 4.2. All but the last are required. */
const positional = ["bootstrap-server", "topic", "num-records", "producer-acks", "record-size", "command-config"];

export const command = tool({
  options: specs,
  operands: "[SERVERS TOPIC COUNT ACKS BYTES [FILE]]",
  async run(given, context) {
    const options = context.operands.length === 0 ? given : fromOperands(context);
    const { topic, "num-records": count, "producer-acks": acks, "record-size": valueBytes } = options;
    if (topic === undefined || count === undefined || acks === undefined || valueBytes === undefined) {
      throw new ToolError("--topic, --num-records, --producer-acks and --record-size are required.");
    }
    if (count < 1) throw new ToolError("--num-records must be positive.");
    const record = recordOf(valueBytes, options);
    // Two clients, so that a waiting fetch does not hold up the produce request on the same connection.
    const writer = await context.connect(options, { overrides: Object.entries({ acks, "linger.ms": "0" }) });
    const consumer = await consumerAtEnd(await context.connect(options), topic, context);
    const producer = await Producer.create(writer, (message) => context.warn(message));
    await producer.prepare(topic);
    const latenciesMs: number[] = [];
    for (let index = 0; index < count; index++) {
      const startMs = performance.now();
      const [sent, received] = await Promise.all([send(producer, topic, record), consumer.poll(POLL_TIMEOUT_MS)]);
      latenciesMs.push(performance.now() - startMs);
      const [first] = received;
      if (first === undefined) throw new CommandFailed(`The record did not arrive within ${POLL_TIMEOUT_MS} ms.`);
      if (received.length > 1 || first.partition !== sent.partition || first.offset !== sent.offset) {
        throw new CommandFailed(`Another producer writes to ${topic}; use a topic of its own.`);
      }
      if (index % REPORT_EVERY === 0) context.print(`${index}\t${latenciesMs[index]?.toFixed(6)}`);
    }
    const sorted = Float64Array.from(latenciesMs).sort();
    const [p50, p99, p999] = [0.5, 0.99, 0.999].map((part) => Math.trunc(sorted[Math.trunc(count * part)] as number));
    context.print(`Avg latency: ${(sorted.reduce((sum, each) => sum + each) / count).toFixed(4)} ms`);
    context.print(`Percentiles: 50th = ${p50}, 99th = ${p99}, 99.9th = ${p999}`);
  },
});

function fromOperands(context: ToolContext): Options {
  const { operands, given } = context;
  if (given.length > 0 || operands.length < 5 || operands.length > 6) {
    throw new ToolError("Give either flags, or the arguments SERVERS TOPIC COUNT ACKS BYTES [FILE].");
  }
  context.print(
    "WARNING: Positional argument usage is deprecated and will be removed in Apache Kafka 5.0. Please use named " +
      `arguments instead: --${positional.join(", --")}`,
  );
  const flags = operands.map((value, index) => `--${positional[index]}=${value}`);
  return optionValues(readWords(flags, { options: specs }), { options: specs }, "kafka-e2e-latency.sh");
}

function recordOf(valueBytes: number, options: Options): Omit<NewRecord, "timestamp"> {
  const { "record-key-size": keyBytes, "num-headers": headerCount } = options;
  const { "record-header-key-size": nameBytes, "record-header-size": headerBytes } = options;
  if (Math.min(valueBytes, keyBytes, headerCount, nameBytes, headerBytes + 1) < 0) {
    throw new ToolError("Sizes and counts must not be negative.");
  }
  const totalBytes = valueBytes + keyBytes + Math.max(1, headerCount) * (nameBytes + headerBytes);
  if (totalBytes > RECORD_BYTES_MAX || headerCount > HEADERS_MAX) {
    throw new ToolError(`A record may have ${RECORD_BYTES_MAX >> 20} MiB and ${HEADERS_MAX} headers.`);
  }
  const letters = (bytes: number): Buffer => Buffer.alloc(bytes, "A");
  const header = { key: "A".repeat(nameBytes), value: headerBytes < 0 ? null : letters(headerBytes) };
  return { key: letters(keyBytes), value: letters(valueBytes), headers: new Array(headerCount).fill(header) };
}

async function consumerAtEnd(client: Client, topic: string, context: ToolContext): Promise<Consumer> {
  const existing = (await listTopics(client)).find(({ name }) => name === topic);
  const consumer = new Consumer(client, { warn: (message) => context.warn(message) });
  if (existing === undefined) {
    context.print(`Topic "${topic}" does not exist. Will create topic with 1 partition(s) and replication factor = 1`);
    await createTopic(client, { name: topic, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] });
    consumer.assign({ topic, partition: 0 }, 0);
    return consumer;
  }
  const partitions = partitionsOf(existing);
  const ends = allOffsets(await listOffsets(client, partitions, offsetTimes.latest));
  for (const partition of partitions) consumer.assign(partition, ends.get(partitionName(partition)) as number);
  return consumer;
}

function send(
  producer: Producer,
  topic: string,
  record: Omit<NewRecord, "timestamp">,
): Promise<{ readonly partition: number; readonly offset: number }> {
  return new Promise((resolve, reject) => {
    producer.send(topic, { ...record, timestamp: Date.now() }, (error, partition, offset) =>
      error === null ? resolve({ partition, offset }) : reject(error),
    );
  });
}
