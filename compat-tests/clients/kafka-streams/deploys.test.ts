/** Deploys, rejected outputs and warm-ups of odradek/streams on Apache Kafka. */
import { afterAll, beforeAll, describe } from "bun:test";
import { Kafka, logLevel } from "kafkajs";
import { createTopics } from "../../../tests/harness/admin.ts";
import { startApache } from "../../../tests/harness/brokers.ts";
import { apacheAvailable, available, has } from "../../../tests/harness/place.ts";
import { run } from "../../../tests/harness/process.ts";
import { testDeploys } from "../../../tests/integration/streams/deploys.ts";
import { testRejections } from "../../../tests/integration/streams/rejections.ts";
import { testScaling } from "../../../tests/integration/streams/scaling.ts";
import { settings, useBroker } from "../../../tests/integration/streams/support.ts";

describe.skipIf(!apacheAvailable() || !available("kcat", has("kcat")))("on Apache Kafka", () => {
  let [apache, admin] = [];
  useBroker();
  beforeAll(async () => {
    apache = await startApache({ settings });
    admin = new Kafka({ brokers: [apache.bootstrap], logLevel: logLevel.NOTHING }).admin();
  }, 300_000);
  afterAll(async () => {
    await admin.disconnect();
    await apache[Symbol.asyncDispose]();
  });
  const kcat = (topic, flags, input) => run(["kcat", "-b", apache.bootstrap, "-t", topic, "-K=", flags], { input });
  const cluster = () => ({
    brokers: [apache.bootstrap],
    createTopic: ({ name, partitions }) => createTopics(admin, [{ topic: name, numPartitions: partitions }]),
    seed: (topic, records) => kcat(topic, "-P", records.map(({ key, value }) => `${key}=${value}\n`).join("")),
    read: async (topic) =>
      [...(await kcat(topic, "-Ceq")).stdout.matchAll(/(.*)=(.*)/g)].map(([, key, value]) => ({ key, value })),
  });
  testDeploys(cluster);
  testRejections(cluster);
  testScaling(cluster);
});
