/** Quotas of clients on a whole node: what a reply tells its client, and what the settings change of it. */
import { afterEach, expect, test } from "bun:test";
import { FakeClock } from "../../../base/testing/fake-clock.ts";
import { ZERO_UUID } from "../../../base/uuid.ts";
import { AlterClientQuotas } from "../../../protocol/generated/alter-client-quotas.ts";
import { CreateTopics } from "../../../protocol/generated/create-topics.ts";
import { Fetch } from "../../../protocol/generated/fetch.ts";
import { Produce } from "../../../protocol/generated/produce.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { consumerFetch, consumerPartition } from "../../../protocol/testing/consumer-fetch.ts";
import { LiveConfig } from "../../../src/broker/config/live.ts";
import { parseStatic } from "../../../src/broker/config/static.ts";
import type { MetadataImage } from "../../../src/broker/metadata/image.ts";
import type { QuotaName } from "../../../src/broker/quota/limits.ts";
import { quotasOf } from "../../../src/broker/quota/testing/quotas.ts";
import { controllerMutations, mutationQuotas } from "../../../src/node/quotas.ts";
import { createTopic, metadata, record } from "./support/admin.ts";
import { MemoryNode } from "./support/memory-node.ts";

let node: MemoryNode;
afterEach(() => node.stop());

/** For the client id of the tests. */
async function hold(key: QuotaName, value: number): Promise<void> {
  const entity = [{ entityType: "client-id", entityName: "test" }];
  await node.call(AlterClientQuotas, 1, {
    entries: [{ entity, ops: [{ key, value, remove: false }] }],
    validateOnly: false,
  });
}

async function produce(sizeBytes: number): Promise<number> {
  const partitionData = [{ index: 0, records: buildBatch([record(node, sizeBytes)]) }];
  const topicData = [{ name: "orders", topicId: ZERO_UUID, partitionData }];
  const reply = await node.call(Produce, 9, { transactionalId: null, acks: 1, timeoutMs: 1_000, topicData });
  return reply.throttleTimeMs;
}

test("quota.window.num and quota.window.size.seconds: how long a burst may make up for silence", async () => {
  const waits: number[] = [];
  for (const [num, seconds] of [
    ["11", "1"],
    ["6", "1"],
    ["6", "2"],
  ] as const) {
    node = await MemoryNode.start({ "quota.window.num": num, "quota.window.size.seconds": seconds });
    await createTopic(node, "orders");
    await hold("producer_byte_rate", 1_000);
    waits.push(Math.floor((await produce(12_000)) / 1_000));
    await node.stop();
  }
  expect(waits).toEqual([2, 7, 2]);
});

test("a batch of 900 KB arrives under a consumer quota of 64 KB/s, and the next one when that is covered", async () => {
  node = await MemoryNode.start();
  await createTopic(node, "orders");
  for (let n = 0; n < 2; n++) await produce(900_000);
  await hold("consumer_byte_rate", 64_000);
  const arrivedMs: number[] = [];
  for (let attempt = 0; attempt < 10 && arrivedMs.length < 2; attempt++) {
    const request = consumerFetch({ topic: "orders" }, [consumerPartition(0, arrivedMs.length)]);
    const { responses, throttleTimeMs } = await node.call(Fetch, 12, request);
    if (responses.length > 0) arrivedMs.push(node.clock.ticksMs());
    node.clock.advance(throttleTimeMs);
  }
  expect(arrivedMs).toHaveLength(2);
  expect(arrivedMs[1]! - arrivedMs[0]!).toBeWithin(14_000, 15_000);
});

test("controller.quota.window.num and controller.quota.window.size.seconds: how much may be created at once", async () => {
  const waits: number[] = [];
  for (const [num, seconds] of [
    ["11", "1"],
    ["6", "1"],
    ["6", "2"],
  ] as const) {
    const settings = { "controller.quota.window.num": num, "controller.quota.window.size.seconds": seconds };
    node = await MemoryNode.start(settings);
    await hold("controller_mutation_rate", 1);
    const topic = { name: "orders", numPartitions: 20, replicationFactor: 1, assignments: [], configs: [] };
    const reply = await node.call(CreateTopics, 5, { topics: [topic], timeoutMs: 1_000, validateOnly: false });
    waits.push(Math.ceil(reply.throttleTimeMs / 1_000));
    await node.stop();
  }
  expect(waits).toEqual([9, 14, 8]);
});

test("max.connection.creation.rate: over it a new connection waits its turn", async () => {
  node = await MemoryNode.start({ "max.connection.creation.rate": "2", "quota.window.num": "3" });
  const began = node.clock.ticksMs();
  const answeredMs: number[] = [];
  for (let n = 0; n < 6; n++) {
    await metadata(node, "orders");
    answeredMs.push(Math.floor((node.clock.ticksMs() - began) / 100) * 100);
  }
  expect(answeredMs).toEqual([0, 0, 0, 0, 500, 1_000]);
});

test("what another node asks the controller for itself is free; for a client it is not", () => {
  const config = new LiveConfig(parseStatic({ file: null, workingDirectory: "/" }), { warn: () => {} });
  const held = mutationQuotas(controllerMutations(new FakeClock(), config));
  const quotas = quotasOf([{ user: null }, { controller_mutation_rate: 1 }]);
  const image = { clientQuotas: quotas } as MetadataImage;
  const context = { principal: "User:ANONYMOUS", clientId: "n", clientHost: "", apiVersion: 7 };
  const waits = [false, true].map((isForwarded) => {
    const quota = held(image, { ...context, listenerKind: "controller", isForwarded }, 9);
    quota.record(50);
    return quota.throttleTimeMs;
  });
  expect(waits).toEqual([0, 39_000]);
});
