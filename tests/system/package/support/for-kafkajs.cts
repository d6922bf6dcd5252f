// TypeScript as applications and their tests write it for kafkajs. It must compile with either package's types.
import * as k from "kafkajs";

declare const env: Record<string, string | undefined>;
const level: number = Number(env.LOG_LEVEL);
const kafka = new k.Kafka({ brokers: [], logLevel: level });
const quiet: k.logLevel.NOTHING = k.logLevel.NOTHING;
const names: Record<k.logLevel, string> = { 0: "", 1: "error", 2: "warn", 4: "info", 5: "debug" };

function methodOf(each: k.logLevel): string {
  switch (each) {
    case k.logLevel.NOTHING:
    case k.logLevel.ERROR:
      return "error";
    case k.logLevel.WARN:
    case k.logLevel.INFO:
    case k.logLevel.DEBUG:
      return "log";
  }
}

const fields = { key: null, value: Buffer.from("v"), timestamp: "0", attributes: 0, offset: "0" };
// A message with `size` instead of `headers` does not compile: programs read the headers without a check.
const messages: k.KafkaMessage[] = [
  { ...fields, headers: {} },
  { ...fields, headers: { a: "b" } },
];
const batch: k.Batch = {
  topic: "t",
  partition: 0,
  highWatermark: "1",
  messages,
  isEmpty: () => false,
  firstOffset: () => "0",
  lastOffset: () => "0",
  offsetLag: () => "0",
  offsetLagLow: () => "0",
};
const payloads = messages.map(
  (message): k.ConsumerEachMessagePayload => ({
    topic: "t",
    partition: 0,
    message,
    heartbeat: async () => {},
    pause: () => () => {},
  }),
);
const eachMessage: k.EachMessageHandler = async ({ message }) => console.log(message.headers?.a, message.size);
const config: k.ConsumerRunConfig = {
  eachMessage,
  eachBatch: async (each: k.EachBatchPayload) => console.log(each.batch === batch),
};
const group: k.GroupDescription = { groupId: "g", members: [], protocol: "", protocolType: "", state: "Stable" };
const socketFactory: k.ISocketFactory = ({ host, port, ssl, onConnect }) =>
  require("node:tls").connect({ host, port, ca: ssl.ca }, onConnect);
const serializer: k.ISerializer<k.MemberAssignment> = k.AssignerProtocol.MemberAssignment;
const partitioner: k.LegacyPartitioner = k.Partitioners.LegacyPartitioner;
k.CompressionCodecs[k.CompressionTypes.Snappy] = k.CompressionCodecs[k.CompressionTypes.GZIP];

const errors: k.KafkaJSError[] = [
  new k.KafkaJSError("text", { retriable: false, topic: "t" }),
  new k.KafkaJSProtocolError("text"),
  new k.KafkaJSNumberOfRetriesExceeded(new Error()),
  new k.KafkaJSOffsetOutOfRange("text", { topic: "t", partition: 0 }),
  new k.KafkaJSBrokerNotFound(),
];

export async function main(): Promise<unknown> {
  const [consumer, admin] = [kafka.consumer({ groupId: "g" }), kafka.admin()];
  await consumer.run(config);
  await Promise.all(payloads.map(eachMessage));
  await kafka.producer().send({ topic: "t", messages, compression: Number(env.COMPRESSION) });
  consumer.on(consumer.events.CRASH, (event: k.ConsumerCrashEvent) => event.id.length);
  const state: k.ConsumerGroupState = (await consumer.describeGroup()).state;
  const isGrown: boolean = await admin.createPartitions({ topicPartitions: [] });
  const acls: k.MatchingAcl[] = (await admin.deleteAcls({ filters: [] })).filterResponses.flatMap(
    (each) => each.matchingAcls,
  );
  const moves: k.OngoingTopicReassignment[] = (await admin.listPartitionReassignments({})).topics;
  const reasons: (string | undefined)[] = [
    ...errors.map((each) => each.cause?.message ?? each.helpUrl),
    ...(await admin.deleteGroups([])).map(({ error }) => error?.type),
    ...acls.map(({ errorMessage }) => errorMessage),
    ...moves.map(({ topic, partitions }) => topic + partitions[0]?.partitionIndex),
  ];
  return [quiet, names, methodOf, group, socketFactory, serializer, partitioner, state, isGrown, reasons];
}
