/** Single situations of ordinary life that need their own clients or checks. Node 1 is the only controller. */
import { expect, test } from "bun:test";
import { NO_TEST_TIMEOUT } from "../../../base/testing/model.ts";
import { errorName } from "../../../protocol/errors.ts";
import { CreateTopics } from "../../../protocol/generated/create-topics.ts";
import { EndTxn } from "../../../protocol/generated/end-txn.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { pinsOf } from "../../broker/metadata/leader-pins.ts";
import { alterOffsets, committedOffsets } from "../../client/admin/groups.ts";
import { createTopic } from "../../client/admin/topics.ts";
import { sendProduce } from "../../client/requests/produce.ts";
import { committedIn } from "../mirror/logs.ts";
import { Writer } from "../mirror/writer.ts";
import { Machine, newClient } from "../mistakes/machines.ts";
import { Network } from "../network.ts";
import { World } from "../world.ts";
import { Feed } from "./feed.ts";
import { MONTH_MS } from "./history.ts";

class Scene {
  world = new World(1, process.env.MODEL_TRACE ? console.log : null);
  network = new Network(this.world, { delayMeanMs: 1, cutsMax: 0, windowBytes: 1 << 20 });
  clients = 0;

  constructor(brokers: number) {
    const settings = {
      "offsets.topic.num.partitions": "1",
      "transaction.state.log.replication.factor": String(brokers),
      "log.initial.task.delay.ms": "0",
      "log.retention.check.interval.ms": "500",
      "log.cleaner.backoff.ms": "500",
    };
    this.setup = { size: brokers + 1, hasOneController: true, hasDedicatedControllers: true, directories: 1, settings };
    this.machines = Array.from({ length: brokers + 1 }, (_, n) => new Machine(this.network, this.setup, n + 1));
    this.client = this.newClient();
  }

  newClient = () => newClient(this.network, this.setup, `client ${++this.clients}`);
  machine = (id: number) => this.machines[id - 1];
  sleep = (ms: number) => this.world.sleep(ms);
  image = () => this.machine(1).services.image();
  leaderOf = (topic: string) => this.image().topicsByName.get(topic).partitions.get(0).leader;
  replica = (topic: string) => this.machine(this.leaderOf(topic)).services.replicas.get(topic, 0);

  start = async () => {
    for (const machine of this.machines) machine.start();
    while (!this.machines.every(({ node }) => node.isUp)) await this.sleep(100);
    await this.sleep(2_500);
  };

  /** Node 2 leads it. */
  create = (name: string, settings = {}) => {
    const assignments = [{ partitionIndex: 0, brokerIds: this.machines.slice(1).map(({ id }) => id) }];
    const configs = Object.entries(settings).map(([name, value]) => ({ name, value }));
    return createTopic(this.client, { name, numPartitions: -1, replicationFactor: -1, assignments, configs });
  };

  /** Writes to a new topic. The result stops that, and counts the acknowledged records that the leader lacks. */
  write = async (topic: string, acks: number, everyMs = 50) => {
    await this.create(topic);
    await this.sleep(100);
    const feed = new Feed(this.world, this.newClient(), topic, 0, acks);
    let isStopped = false;
    const writing = (async () => {
      for (let n = 0; !isStopped; await this.sleep(everyMs)) await feed.write([`${++n}`], "value");
    })();
    await this.sleep(1_000);
    return async () => {
      isStopped = true;
      await writing;
      await this.sleep(2_000);
      return feed.lostFrom(this.replica(topic)).length;
    };
  };

  /** Clients still reach the node. */
  cutOff = (id: number, ms: number) => {
    for (const { node } of this.machines.filter((each) => each.id !== id)) {
      for (const route of [
        [this.machine(id).node.host, node.host],
        [node.host, this.machine(id).node.host],
      ]) {
        this.network.block(...route);
        this.world.at(ms, () => this.network.unblock(...route));
      }
    }
  };
}

function scripted(name: string, brokers: number, script: (scene: Scene) => Promise<void>): void {
  const run = () => {
    const scene = new Scene(brokers);
    const { world } = scene;
    let isDone = false;
    const play = async () => {
      for (const machine of scene.machines) await machine.format(true);
      await script(scene);
      isDone = true;
    };
    play().catch((failure) => world.fail("the script completes", failure.stack));
    world.run(600_000, () => isDone);
    if (world.violation !== null) throw world.violation;
    expect(isDone).toBe(true);
  };
  test(name, run, NO_TEST_TIMEOUT);
}

scripted("in a short cut, only the partitions without acks=0 and acks=1 get a new leader", 3, async (scene) => {
  const { start, write, cutOff, sleep, leaderOf } = scene;
  await start();
  const ends = [await write("zero", 0), await write("one", 1), await write("all", -1)];
  cutOff(2, 6_000);
  await sleep(2_000);
  expect(leaderOf("all")).toBe(3);
  await sleep(5_000);
  expect([leaderOf("zero"), leaderOf("one")]).toEqual([2, 2]);
  expect(await Promise.all(ends.map((end) => end()))).toEqual([0, 0, 0]);
});

scripted("a pinned partition loses a silent leader after its session, and a dead one at once", 3, async (scene) => {
  const { start, write, cutOff, sleep, leaderOf, machine } = scene;
  await start();
  await write("one", 1);
  cutOff(2, 11_000);
  await sleep(11_000);
  expect(leaderOf("one")).toBe(3);
  await sleep(8_000);
  expect(pinsOf(scene.image(), 3)).toBeDefined();
  await machine(3).stop(true);
  await sleep(500);
  expect([2, 4]).toContain(leaderOf("one"));
});

scripted("a leader with a stalled disk hands a pinned partition over, with all its records", 3, async (scene) => {
  await scene.start();
  const end = await scene.write("one", 1, 2);
  scene.machine(2).node.disk.faults = { failure: () => null, stallMs: () => 60_000 };
  await scene.sleep(10_000);
  expect(scene.leaderOf("one")).toBe(3);
  expect(await end()).toBe(0);
});

scripted("a clean shutdown waits for lagging followers, and leaves no pins", 3, async (scene) => {
  await scene.start();
  const end = await scene.write("one", 1, 10);
  for (const id of [3, 4]) {
    scene.machine(id).node.disk.faults = {
      failure: () => null,
      stallMs: (path) => (path.includes("__cluster") ? 0 : 200),
    };
  }
  await scene.sleep(500);
  await scene.machine(2).stop();
  expect(await end()).toBe(0);
  expect(pinsOf(scene.image(), 2)).toBeUndefined();
});

scripted("a replaced coordinator gives a retriable error for the transaction of its successor", 3, async (scene) => {
  const { start, create, cutOff, sleep, leaderOf, client } = scene;
  await start();
  await create("orders");
  const writer = await new Writer(client, "writer").init();
  const former = leaderOf("__transaction_state");
  cutOff(former, 30_000);
  await sleep(2_000);
  const request = { transactionalId: "writer", producerId: writer.producerId, producerEpoch: 0, committed: true };
  const other = scene.newClient();
  const address = { host: scene.machine(former).node.host, port: 9092 };
  await writer.send("orders", 0, [["key", "value"]]);
  const { errorCode } = await other.send(address, EndTxn, request, { versionMax: 3, timeoutMs: 30_000 });
  expect(errorName(errorCode)).toBe("COORDINATOR_NOT_AVAILABLE");
  await writer.end(true);
});

scripted("coordinators respond promptly while there is no controller", 3, async (scene) => {
  const { start, create, sleep, machine, client, world } = scene;
  await start();
  await create("orders");
  await alterOffsets(client, "readers", [{ topic: "orders", partition: 0, offset: 1 }]);
  await machine(1).stop();
  await sleep(12_000);
  expect(machine(2).services.health.mayLackMetadata).toBe(true);
  const beganMs = world.nowMs;
  for (let n = 0; n < 10; n++) expect(await committedOffsets(client, "readers")).toMatchObject([{ offset: 1 }]);
  expect(world.nowMs - beganMs).toBeLessThan(1_000); // simulated time; one idle fetch waits 500 ms
});

scripted("a broker that starts a month ahead still knows its producers", 1, async (scene) => {
  const { start, create, machine, client, replica } = scene;
  await start();
  await create("orders", { "internal.segment.bytes": "100" });
  const [writer, other] = [await new Writer(client).init(), await new Writer(client).init()];
  // A producer in the last two segments is kept whatever the time.
  for (const each of [writer, other, other, other]) await each.send("orders", 0, [["key", "value"]]);
  await machine(2).stop();
  machine(2).node.wall.jump(MONTH_MS);
  await start();
  expect(replica("orders").log.producers.entry(writer.producerId)).toMatchObject({ last: { lastOffset: 0 } });
  expect(committedIn(replica("orders"))).toHaveLength(4);
});

scripted("a controller that is a month ahead does not hold up the retention of transactions", 1, async (scene) => {
  const { start, create, machine, client, replica, sleep } = scene;
  machine(1).node.wall.jump(MONTH_MS);
  await start();
  await create("orders", { "retention.ms": "2000" });
  const writer = await new Writer(client, "writer").init();
  await writer.send("orders", 0, [["key", "value"]]);
  await writer.end(true);
  await sleep(4_000);
  expect(replica("orders").log.logStartOffset).toBe(2);
});

for (const id of [1, 2]) {
  scripted(`tombstones and records without a timestamp outlast a slow clock on node ${id} of two`, 1, async (scene) => {
    const { start, create, machine, client, replica, sleep } = scene;
    machine(id).node.wall.jump(-MONTH_MS);
    await start();
    await create("untimed");
    await create("table", { "cleanup.policy": "compact", "segment.ms": "100", "min.cleanable.dirty.ratio": "0.01" });
    const writer = await new Writer(client).init();
    const compact = async () => {
      for (let n = 0; n < 12; n++, await sleep(500)) await writer.send("table", 0, [["busy", "value"]]);
    };
    await writer.send("table", 0, [["deleted", null]]);
    const records = buildBatch([{ timestamp: -1, key: null, value: Buffer.from("value") }]);
    await sendProduce(client, 2, [{ topic: "untimed", partition: 0, records }]);
    await compact();
    machine(id).node.wall.jump(MONTH_MS);
    await compact();
    expect(committedIn(replica("table"))[0]).toMatchObject({ key: "deleted" });
    expect(committedIn(replica("table")).length).toBeLessThan(10);
    expect(committedIn(replica("untimed"))).toHaveLength(1);
  });
}

for (const [cause, delay] of [
  ["it is cut off from the controller for 100 ms", (scene) => blockController(scene, 100)],
  ["it is cut off from the controller for 3 s", (scene) => blockController(scene, 3_000)],
]) {
  scripted(`acks=0 records reach a leader that learns of its topic late, because ${cause}`, 2, async (scene) => {
    const { start, client, newClient, machine, sleep, replica } = scene;
    await start();
    const producer = newClient();
    await Promise.all([producer.metadata([]), client.metadata([])]);
    delay(scene);
    const assignments = [{ partitionIndex: 0, brokerIds: [2, 3] }];
    const topics = [{ name: "late", numPartitions: -1, replicationFactor: -1, assignments, configs: [] }];
    const created = client.send(3, CreateTopics, { topics, timeoutMs: 5_000, validateOnly: false });
    while (!machine(3).services.image().topicsByName.has("late")) await sleep(1);
    expect(machine(2).services.image().topicsByName.has("late")).toBe(false);
    const timestamp = producer.ports.clock.nowMs();
    for (const value of ["a", "b", "c"]) {
      const records = buildBatch([{ timestamp, key: null, value: Buffer.from(value) }]);
      await sendProduce(producer, 2, [{ topic: "late", partition: 0, records }], { acks: 0 });
    }
    producer.close();
    await created;
    await sleep(8_000);
    expect(committedIn(replica("late")).map(({ value }) => value)).toEqual(["a", "b", "c"]);
  });
}

function blockController({ network, world, machine }, forMs) {
  const route = [machine(1).node.host, machine(2).node.host];
  network.block(...route);
  world.at(forMs, () => network.unblock(...route));
}
