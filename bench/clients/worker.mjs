// One library's run, in a process of its own: node worker.mjs LIBRARY MODULE BOOTSTRAP TOPIC RECORDS PHASE
import { createRequire } from "node:module";

const [library, modulePath, bootstrap, topic, records, phase] = process.argv.slice(2);
const count = Number(records);
const PER_SEND = 100;
const SENDS_IN_FLIGHT = 8;
const ROUND_TRIPS = 500;
const value = Buffer.alloc(100, "v");
const keys = Array.from({ length: 1_000 }, (_, n) => Buffer.from(`key-${n}`));

const cpuMicroseconds = () => process.cpuUsage().user + process.cpuUsage().system;
const beforeImport = cpuMicroseconds();
const loaded = library === "platformatic" ? await import(modulePath) : createRequire(import.meta.url)(modulePath);
const importCpu = cpuMicroseconds() - beforeImport;

async function kafkajsInterface() {
  const { Kafka, Partitioners } = loaded;
  const kafka = new Kafka({ brokers: [bootstrap], logLevel: 0, connectionTimeout: 30_000, retry: { retries: 10 } });
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();
  return {
    message: (key) => ({ key, value }),
    send: (messages) => producer.send({ topic, messages }),
    async consume(groupId, onValue) {
      const consumer = kafka.consumer({ groupId });
      await consumer.connect();
      await consumer.subscribe({ topics: [topic], fromBeginning: true });
      await consumer.run({ eachMessage: async ({ message }) => onValue(message.value) });
    },
  };
}

async function confluent() {
  const kafka = new loaded.KafkaJS.Kafka({ kafkaJS: { brokers: [bootstrap], logLevel: 0 } });
  // By default it would wait 5 ms in each awaited send.
  const producer = kafka.producer(phase === "produce" ? {} : { "linger.ms": 0 });
  await producer.connect();
  return {
    message: (key) => ({ key, value }),
    send: (messages) => producer.send({ topic, messages }),
    async consume(groupId, onValue) {
      const consumer = kafka.consumer({ kafkaJS: { groupId, fromBeginning: true } });
      await consumer.connect();
      await consumer.subscribe({ topics: [topic] });
      await consumer.run({ eachMessage: async ({ message }) => onValue(message.value) });
    },
  };
}

async function platformatic() {
  const { Consumer, Producer } = loaded;
  const options = { clientId: "bench", bootstrapBrokers: [bootstrap] };
  const producer = new Producer(options);
  return {
    message: (key) => ({ topic, key, value }),
    send: (messages) => producer.send({ messages, acks: -1 }),
    async consume(groupId, onValue) {
      const consumer = new Consumer({ ...options, groupId });
      const stream = await consumer.consume({ topics: [topic], mode: "earliest", autocommit: 1_000 });
      stream.on("data", (message) => onValue(message.value));
    },
  };
}

const client = await ({ platformatic, confluent }[library] ?? kafkajsInterface)();
/** The first fifth of the sends warms the code up, and is not counted. */
const warmCount = count / 5;

const phases = {
  async produce() {
    let [sent, startCpu] = [0, 0];
    const sendAll = async () => {
      while (sent < count) {
        if (sent === warmCount) startCpu = cpuMicroseconds();
        await client.send(Array.from({ length: PER_SEND }, () => client.message(keys[sent++ % keys.length])));
      }
    };
    await Promise.all(Array.from({ length: SENDS_IN_FLIGHT }, sendAll));
    return { cpu: (cpuMicroseconds() - startCpu) / (count - warmCount) };
  },
  /** A whole second pass is counted, because a library may decode many records before it hands out the first. */
  async consume() {
    const pass = (groupId) =>
      new Promise((resolve, reject) => {
        let seen = 0;
        const onValue = ({ length }) => {
          if (length !== value.length) reject(new Error("a value has changed"));
          if (++seen === count) resolve();
        };
        client.consume(groupId, onValue).catch(reject);
      });
    await pass(`${topic}-warm`);
    const startCpu = cpuMicroseconds();
    await pass(topic);
    return { cpu: (cpuMicroseconds() - startCpu) / count };
  },
  import: () => ({ cpu: importCpu }),
  async send() {
    let startCpu = 0;
    for (let sent = 0; sent < count; sent++) {
      if (sent === warmCount) startCpu = cpuMicroseconds();
      await client.send([client.message(keys[sent % keys.length])]);
    }
    return { cpu: (cpuMicroseconds() - startCpu) / (count - warmCount) };
  },
  /** Another process sends, and each value is its time. Records from before the first delivery are a backlog. */
  trickle: () =>
    new Promise((resolve, reject) => {
      let [seen, startCpu, firstMs] = [0, 0, 0];
      const onValue = (sentMs) => {
        firstMs ||= Date.now();
        if (Number(sentMs) < firstMs) return;
        if (++seen === warmCount) startCpu = cpuMicroseconds();
        if (seen === count) resolve({ cpu: (cpuMicroseconds() - startCpu) / (count - warmCount) });
      };
      client.consume(`${topic}-${process.pid}`, onValue).catch(reject);
    }),
  async latency() {
    let arrived = () => {};
    await client.consume(topic, () => arrived());
    const times = [];
    for (let n = 0; n < ROUND_TRIPS; n++) {
      const startMs = performance.now();
      const arrival = new Promise((resolve) => {
        arrived = () => resolve(times.push(performance.now() - startMs));
      });
      await Promise.all([arrival, client.send([client.message(keys[0])])]);
    }
    const sorted = times.slice(ROUND_TRIPS / 5).sort((a, b) => a - b);
    return { p50: sorted[sorted.length >> 1], p99: sorted[Math.floor(sorted.length * 0.99)] };
  },
};

console.log(JSON.stringify({ ...(await phases[phase]()), rssMegabytes: process.resourceUsage().maxRSS / 1024 }));
process.exit(0);
