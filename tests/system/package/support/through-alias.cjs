// Published libraries that load "kafkajs", which is an alias of the client here, and the tracing example.
require("reflect-metadata");
const { Controller, Module } = require("@nestjs/common");
const { NestFactory } = require("@nestjs/core");
const { ClientKafka, EventPattern, MessagePattern, Transport } = require("@nestjs/microservices");
const { firstValueFrom } = require("rxjs");
// It must be registered before anything loads kafkajs.
const { KafkaJsInstrumentation } = require("@opentelemetry/instrumentation-kafkajs");
// As in docs/from-kafkajs.md, for a release candidate.
class Instrumentation extends KafkaJsInstrumentation {
  init() {
    return Object.assign(super.init(), { includePrerelease: true });
  }
}
const instrumentation = new Instrumentation();
const { Kafka } = require("kafkajs");

const client = { brokers: [process.argv[2]], logLevel: 0, retry: { retries: 10 } };

async function nest() {
  let onEvent;
  const event = new Promise((resolve) => {
    onEvent = resolve;
  });
  class Sums {
    sum({ numbers }) {
      return { total: numbers.reduce((a, b) => a + b) };
    }
    noted(data) {
      onEvent(data);
    }
  }
  const decorate = (decorator, name) =>
    decorator(Sums.prototype, name, Object.getOwnPropertyDescriptor(Sums.prototype, name));
  decorate(MessagePattern("math.sum"), "sum");
  decorate(EventPattern("math.noted"), "noted");
  Controller()(Sums);
  class App {}
  Module({ controllers: [Sums] })(App);
  const app = await NestFactory.createMicroservice(App, {
    logger: false,
    transport: Transport.KAFKA,
    options: { client },
  });
  await app.listen();
  const caller = new ClientKafka({ client, consumer: { groupId: "caller" } });
  caller.subscribeToResponseOf("math.sum");
  await caller.connect();
  const reply = await firstValueFrom(caller.send("math.sum", { numbers: [1, 2, 3] }));
  await firstValueFrom(caller.emit("math.noted", { note: "hello" }));
  const result = { reply, event: await event };
  await Promise.all([caller.close(), app.close()]);
  return result;
}

async function subscriptions() {
  const { KafkaPubSub } = require("graphql-kafkajs-subscriptions");
  const pubsub = await KafkaPubSub.create({ topic: "graphql", kafka: new Kafka(client), groupIdPrefix: "graphql" });
  const received = new Promise((resolve) => pubsub.subscribe("news", ({ value }) => resolve(String(value))));
  await pubsub.publish("news", "extra");
  const result = await received;
  await Promise.all([pubsub.producer.disconnect(), pubsub.consumer.disconnect()]);
  return result;
}

async function instrumented() {
  const { InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor } = require("@opentelemetry/sdk-trace-node");
  const exporter = new InMemorySpanExporter();
  instrumentation.setTracerProvider(new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }));
  const producer = new Kafka(client).producer();
  await producer.connect();
  await producer.send({ topic: "patched", messages: [{ value: "v" }] });
  await producer.disconnect();
  const subscription = { topics: ["patched"], fromBeginning: true };
  const [consumer, worker] = [
    new Kafka(client).consumer({ groupId: "loop" }),
    new Kafka(client).shareConsumer({ groupId: "queue" }),
  ];
  await Promise.all([consumer.subscribe(subscription), worker.subscribe(subscription)]);
  const stop = new AbortController();
  for await (const _ of consumer.messages({ signal: stop.signal })) stop.abort();
  await new Promise((resolve) => worker.run({ eachMessage: async () => resolve() }));
  await Promise.all([consumer.disconnect(), worker.disconnect()]);
  instrumentation.disable();
  return exporter.getFinishedSpans().map(({ name }) => name);
}

async function tracing() {
  const { InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor } = require("@opentelemetry/sdk-trace-node");
  const exporter = new InMemorySpanExporter();
  const provider = new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] });
  provider.register();
  await import("./tracing.mjs");
  const kafka = new Kafka(client);
  const [producer, consumer] = [kafka.producer(), kafka.consumer({ groupId: "traced" })];
  await producer.connect();
  await producer.send({ topic: "first", messages: [{ value: "v" }] });
  await consumer.subscribe({ topics: ["first"], fromBeginning: true });
  await new Promise((resolve) => {
    const eachMessage = async () => {
      await producer.send({ topic: "second", messages: [{ value: "w" }] });
      provider.getTracer("application").startSpan("own").end();
      resolve();
    };
    consumer.run({ eachMessage });
  });
  await Promise.all([consumer.disconnect(), producer.disconnect()]);
  await provider.forceFlush();
  const spans = exporter.getFinishedSpans();
  const nameOf = (id) => spans.find((span) => span.spanContext().spanId === id)?.name ?? null;
  return Object.fromEntries(spans.map((span) => [span.name, nameOf(span.parentSpanContext?.spanId)]));
}

void (async () => {
  const { name } = require("kafkajs/package.json");
  console.log(
    JSON.stringify({
      name,
      nest: await nest(),
      subscriptions: await subscriptions(),
      spans: await instrumented(),
      parents: await tracing(),
    }),
  );
})();
