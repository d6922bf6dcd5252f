/** `one-record.cjs LIBRARY PATH BOOTSTRAP TOPIC…` runs the test on each topic, and prints each time in ms. */
const [library, path, bootstrap, ...topics] = process.argv.slice(2);
process.env.KAFKAJS_NO_PARTITIONER_WARNING = "1";
const isConfluent = library === "confluent";
const { Kafka } = isConfluent ? require(path).KafkaJS : require(path);
const configOf = (config) => (isConfluent ? { kafkaJS: config } : config);
const fromBeginning = { fromBeginning: true };

async function test(topic) {
  const kafka = new Kafka(configOf({ brokers: [bootstrap], logLevel: 0 }));
  const producer = kafka.producer();
  const consumer = kafka.consumer(configOf({ groupId: topic, ...(isConfluent && fromBeginning) }));
  await producer.connect();
  await consumer.connect();
  await consumer.subscribe({ topics: [topic], ...(!isConfluent && fromBeginning) });
  let receive;
  const received = new Promise((resolve) => {
    receive = resolve;
  });
  await consumer.run({ eachMessage: async ({ message }) => receive(String(message.value)) });
  await producer.send({ topic, messages: [{ value: "hello" }] });
  if ((await received) !== "hello") throw new Error("Another record was received");
  // As a test's assertions do, this lets the consumer send its next fetch, which `disconnect` then finds waiting.
  await new Promise((resolve) => setTimeout(resolve, 10));
  await producer.disconnect();
  await consumer.disconnect();
}

void (async () => {
  for (const topic of topics) {
    const beganMs = performance.now();
    await test(topic);
    console.log(`${performance.now() - beganMs}`);
  }
})();
