/** One of three nodes starts on an empty disk, as a container does without its volume. Node 3 has an only replica. */
import { expect, test } from "bun:test";
import { NO_TEST_TIMEOUT } from "../../../base/testing/model.ts";
import { GiveUpLogs } from "../../../protocol/own/messages/give-up-logs.ts";
import { createTopic } from "../../client/admin/topics.ts";
import { SimDisk } from "../disk.ts";
import { committedIn } from "../mirror/logs.ts";
import { Writer } from "../mirror/writer.ts";
import { Network } from "../network.ts";
import { World } from "../world.ts";
import { Machine, newClient } from "./machines.ts";

function withoutVolume(isDynamic, script) {
  const world = new World(1, process.env.MODEL_TRACE ? console.log : null);
  const network = new Network(world, { delayMeanMs: 1, cutsMax: 0, windowBytes: 1 << 20 });
  const setup = { size: 3, isDynamic, directories: 1 } as const;
  const machines = [1, 2, 3].map((id) => new Machine(network, setup, id));
  const [first, , third] = machines;
  const client = newClient(network, setup, "client");
  const restart = async (disk, settings = {}) => {
    await third.stop();
    third.node.disk = disk;
    if (disk.info("/data") === null) await third.format(isDynamic);
    third.configure(settings);
    third.start();
    await world.sleep(20_000);
  };
  const served = (topic) => {
    const { leader } = first.services.image().topicsByName.get(topic).partitions.get(0);
    const replica = machines[leader - 1]?.services?.replicas.get(topic, 0);
    return replica === undefined ? "offline" : committedIn(replica).map(({ value }) => value);
  };
  const write = async (topic, value) => (await new Writer(client).init()).send(topic, 0, [["key", value]]);
  const giveUp = async () => {
    const { result: logs } = await client.send(3, GiveUpLogs, { logs: null });
    expect(await client.send(3, GiveUpLogs, { logs })).toEqual({ errorCode: 0, result: [] });
  };
  let isDone = false;
  const run = async () => {
    for (const machine of machines) await machine.format(true);
    for (const machine of machines) machine.start();
    await world.sleep(10_000);
    for (const [name, brokerIds] of Object.entries({ lone: [3], wide: [3, 1, 2] })) {
      const assignments = [{ partitionIndex: 0, brokerIds }];
      await createTopic(client, { name, numPartitions: -1, replicationFactor: -1, assignments, configs: [] });
      await write(name, "old");
    }
    const volume = third.node.disk;
    const empty = new SimDisk(world, "empty", volume.options);
    await restart(empty);
    expect([served("lone"), served("wide")]).toEqual(["offline", ["old"]]);
    await restart(empty);
    expect(served("lone")).toBe("offline");
    await script({ third, volume, empty, giveUp, restart, served, write });
    isDone = true;
  };
  run().catch((failure) => world.fail("the script completes", failure.stack));
  world.run(600_000, () => isDone);
  expect([world.violation?.message, isDone]).toEqual([undefined, true]);
}

// With initial controllers, the empty disk is formatted with the directory id of the volume.
const quorums = [
  ["a new directory id", false],
  ["its former directory id", true],
];

test.each(quorums)(
  "with %s, its only replica is offline until the volume returns",
  (_, isDynamic) =>
    withoutVolume(isDynamic, async ({ volume, restart, served, write }) => {
      await write("wide", "new");
      await restart(volume);
      expect([served("lone"), served("wide")]).toEqual([["old"], ["old", "new"]]);
    }),
  NO_TEST_TIMEOUT,
);

test.each(quorums)(
  "with %s, the operator can give up whatever is missing",
  (_, isDynamic) =>
    withoutVolume(isDynamic, async ({ empty, giveUp, restart, served, write }) => {
      await restart(empty, { "odradek.lost.directory.ids": "*" });
      expect(served("lone")).toBe("offline");
      await giveUp();
      await write("lone", "new");
      await restart(empty);
      expect(served("lone")).toEqual(["new"]);
    }),
  NO_TEST_TIMEOUT,
);

test(
  "a volume that was given up is refused when it returns",
  () =>
    withoutVolume(false, async ({ third, volume, empty, restart, served, write }) => {
      const settings = { "odradek.lost.directory.ids": third.services.replicas.missingLogs()[0].directoryId };
      await restart(empty, settings);
      await write("lone", "new");
      await restart(volume, settings);
      expect([third.failure, served("lone")]).toEqual([expect.stringContaining("/data was given up"), "offline"]);
    }),
  NO_TEST_TIMEOUT,
);
