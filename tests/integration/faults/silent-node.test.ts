/** What a silent node may still acknowledge, and what waits for it. All times are simulated. */
import { expect, test } from "bun:test";
import { atOnce } from "../../../base/slices.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { Kafka, logLevel } from "../../../src/client/api/index.ts";
import { sendProduce } from "../../../src/client/requests/produce.ts";
import { partitionMetrics } from "../../../src/services/metrics/partition-metrics.ts";
import { DiskFaultInjector } from "../../../src/sim/disk-faults.ts";
import { Sites } from "../../../src/sim/mirror/sites.ts";
import { PORT } from "../../../src/sim/node.ts";
import { World } from "../../../src/sim/world.ts";

const servicesOf = (node) => node.current.broker.services;

/** `node` leads `partition`, and is not the active controller. */
function scenario(name, settings, script) {
  test(name, () => {
    const world = new World(1);
    const sites = new Sites(world, { sizes: [3, 1], settings: { a: settings } });
    const { a: site, network } = sites;
    sites.run(async () => {
      await site.createTopic("t", 3);
      await site.client.sleep(3_000);
      const controllerId = servicesOf(site.nodes[0]).controllerId();
      const nodeId = (controllerId % 3) + 1;
      const node = site.nodes[nodeId - 1];
      const partition = [0, 1, 2].find((each) => servicesOf(node).replicas.get("t", each).isLeader);
      const image = () => servicesOf(site.nodes[controllerId - 1]).image();
      const leads = () => image().topicsByName.get("t").partitions.get(partition).leader === nodeId;
      const produce = async (acks, batchOptions = {}) => {
        const records = buildBatch([{ timestamp: 1, key: null, value: null }], batchOptions);
        const [[, result]] = await sendProduce(site.client, nodeId, [{ topic: "t", partition, records }], { acks });
        return result.error ?? "acknowledged";
      };
      const produceWithAcks1 = (batchOptions) => produce(1, batchOptions);
      const cutOff = () => {
        for (const { host } of site.nodes.filter((each) => each !== node)) {
          network.block(host, node.host);
          network.block(node.host, host);
        }
      };
      expect(await produce(-1)).toBe("acknowledged"); // acks=1 would pin the partition to its leader
      const { life } = node.current;
      const sleep = (ms) => site.client.sleep(ms);
      await script({ world, sites, site, life, partition, image, leads, produceWithAcks1, cutOff, sleep });
    });
    expect(world.violation?.message).toBeUndefined();
  }, 120_000);
}

scenario("a leader that is cut off stops acknowledging acks=1", {}, async ({ produceWithAcks1, cutOff, sleep }) => {
  cutOff();
  await sleep(2_500);
  expect(await produceWithAcks1()).toBe("NOT_LEADER_OR_FOLLOWER");
});

scenario("a leader that was replaced during a pause does not acknowledge what has waited", {}, async (helpers) => {
  const { world, life, leads, produceWithAcks1, sleep } = helpers;
  world.pause(life);
  const outcome = produceWithAcks1();
  await sleep(1_500);
  expect(leads()).toBe(false);
  world.resume(life);
  expect(await outcome).toBe("NOT_LEADER_OR_FOLLOWER");
});

scenario("a replaced leader does not judge a sequence that has continued at its successor", {}, async (helpers) => {
  const { world, life, produceWithAcks1, cutOff, sleep } = helpers;
  const send = (baseSequence) => produceWithAcks1({ producerId: 1, producerEpoch: 0, baseSequence });
  expect([await send(0), await send(5)]).toEqual(["acknowledged", "OUT_OF_ORDER_SEQUENCE_NUMBER"]);
  world.pause(life);
  cutOff();
  await sleep(1_500);
  world.resume(life);
  expect(await send(5)).toBe("NOT_LEADER_OR_FOLLOWER");
});

scenario("a replaced leader acknowledges nothing while it reconnects to the controller", {}, async (helpers) => {
  const { world, sites, site, life, produceWithAcks1, sleep } = helpers;
  const { host } = site.nodes.find(({ current }) => current.life === life);
  const controllers = site.nodes.map((each) => `${each.host}:${PORT + 1}`);
  for (const each of controllers) sites.network.block(host, each);
  await sleep(600); // its last fetch of metadata ends
  world.pause(life);
  await sleep(1_500);
  world.resume(life);
  await sleep(3_000);
  const outcome = produceWithAcks1();
  await sleep(100);
  for (const each of controllers) sites.network.unblock(host, each);
  expect(await outcome).toBe("NOT_LEADER_OR_FOLLOWER");
});

scenario("a client that reaches only outdated metadata at its leader finds the new one", {}, async (helpers) => {
  const { world, site, life, partition, cutOff } = helpers;
  const { host } = site.nodes.find(({ current }) => current.life === life);
  const producer = new Kafka(
    { brokers: [`${host}:${PORT}`], logLevel: logLevel.NOTHING },
    site.client.transport.ports,
  ).producer();
  await producer.connect();
  const send = () => producer.send({ topic: "t", messages: [{ partition, value: "v" }] });
  await send();
  const cutMs = world.nowMs;
  cutOff();
  await send();
  expect(world.nowMs - cutMs).toBeLessThan(3_000);
});

for (const settings of [
  { "broker.session.timeout.ms": "20000" },
  { "replica.lag.time.max.ms": "60000" },
  { "odradek.step.aside.enable": "false" },
]) {
  scenario(`a silent leader keeps its session with ${JSON.stringify(settings)}`, settings, async (helpers) => {
    const { leads, produceWithAcks1, cutOff, sleep } = helpers;
    cutOff();
    await sleep(6_000);
    expect([leads(), await produceWithAcks1()]).toEqual([true, "acknowledged"]);
  });
}

scenario(
  "acks=1 does not wait after a pause within a long session",
  { "broker.session.timeout.ms": "60000" },
  async (helpers) => {
    const { world, life, produceWithAcks1, cutOff, sleep } = helpers;
    cutOff();
    world.pause(life);
    await sleep(1_500);
    world.resume(life);
    expect(await produceWithAcks1()).toBe("acknowledged");
  },
);

scenario("a broker that was silent itself reports the next silent one in time", {}, async (helpers) => {
  const { world, site, life, image, sleep } = helpers;
  const isrSizes = () => [...image().topicsByName.get("t").partitions.values()].map(({ isr }) => isr.length);
  const controller = site.nodes[servicesOf(site.nodes[0]).controllerId() - 1];
  world.pause(life);
  await sleep(5_000);
  world.resume(life);
  await sleep(6_000);
  expect(isrSizes()).toEqual([3, 3, 3]);
  world.pause(site.nodes.find((each) => each !== controller && each.current.life !== life).current.life);
  await sleep(1_500);
  expect(isrSizes()).toEqual([2, 2, 2]);
});

scenario("no transaction waits for the session of a paused leader", {}, async ({ world, site, life }) => {
  const brokers = site.nodes.map(({ host }) => `${host}:${PORT}`);
  const kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING }, site.client.transport.ports);
  const producers = [..."abc"].map((transactionalId) => kafka.producer({ transactionalId }));
  const begin = async (producer) => {
    const transaction = await producer.transaction();
    await transaction.send({ topic: "t", messages: [0, 1, 2].map((partition) => ({ partition, value: "v" })) });
    return transaction;
  };
  for (const producer of producers) await producer.connect();
  const open = await Promise.all(producers.map(begin));
  const metrics = atOnce(partitionMetrics(servicesOf(site.nodes[0])));
  expect(metrics.find(({ name }) => name.endsWith("produceridcount")).samples[0].value).toBe(9);
  const pausedMs = world.nowMs;
  world.pause(life);
  await Promise.all(open.map((transaction) => transaction.commit()));
  await Promise.all(producers.map(begin));
  expect(world.nowMs - pausedMs).toBeLessThan(5_000);
});

scenario("a stall of all disks causes no election while a voter is down", {}, async (helpers) => {
  const { world, site, life, image, sleep } = helpers;
  const { epoch } = image().provenance;
  world.pause(life);
  const faults = new DiskFaultInjector(world, world.dice("disks"));
  for (const { disk } of site.nodes) disk.faults = faults;
  faults.freeze("/data", 5_000, 5_000, 0);
  await sleep(15_000);
  expect(image().provenance.epoch).toBe(epoch);
});

scenario("a mirror follows the new leader of its source", {}, async ({ world, sites, site, life, partition }) => {
  const copied = (count) => sites.until("it is copied", () => sites.b.leader("t", partition).logEndOffset === count);
  await sites.b.mirror({ action: "create", name: "m", source: site.asSource, topics: "t" });
  await copied(1);
  const [pausedMs, deposed] = [world.nowMs, site.leader("t", partition)];
  world.pause(life);
  await sites.until("there is a new leader", () => site.leader("t", partition) !== deposed);
  const nodeId = 1 + site.replicas("t", partition).indexOf(site.leader("t", partition));
  const records = buildBatch([{ timestamp: 1, key: null, value: null }]);
  await sendProduce(site.client, nodeId, [{ topic: "t", partition, records }]);
  await copied(2);
  expect(world.nowMs - pausedMs).toBeLessThan(3_000);
});
