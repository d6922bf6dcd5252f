/** The one order that no quorum can notice: an old copy of a voter and a lagging voter go on without the third. */
import { expect, test } from "bun:test";
import { NO_TEST_TIMEOUT } from "../../../base/testing/model.ts";
import { setMetadataLogAside } from "../../broker/identity/repair/metadata-files.ts";
import { committedIn } from "../mirror/logs.ts";
import { Writer } from "../mirror/writer.ts";
import { Machine } from "../mistakes/machines.ts";
import { copyOf } from "../mistakes/mistakes.ts";
import { Network } from "../network.ts";
import { World } from "../world.ts";
import { Workload } from "./workload.ts";

const PARTITIONS = [0, 1, 2, 3, 4, 5];

test(
  "a replica of the lost history sets its records aside, and does not mix them with the other's",
  () => {
    const world = new World(1, null);
    const network = new Network(world, { delayMeanMs: 1, cutsMax: 0, windowBytes: 1 << 20 });
    const setup = { size: 3, isDynamic: false, directories: 1 } as const;
    const machines = [1, 2, 3].map((id) => new Machine(network, setup, id));
    const [first, second, third] = machines;
    const workload = new Workload(network, setup);
    const start = (...some: Machine[]) => {
      for (const machine of some) machine.start();
      return world.sleep(20_000);
    };
    const blackout = () => Promise.all(machines.map((machine) => machine.stop(true)));
    const write = (...values: string[]) =>
      workload.withClient(async (client) => {
        const writer = await new Writer(client).init();
        for (const value of values) for (const n of PARTITIONS) await writer.send("orders", n, [["key", value]]);
        await world.sleep(6_000); // the high watermark is checkpointed
      });
    let isDone = false;
    const run = async () => {
      for (const machine of machines) await machine.format(true);
      await start(...machines);
      await workload.createTopic(
        PARTITIONS.map(() => [1, 2, 3]),
        "orders",
      );
      await blackout();
      const old = copyOf(second.node.disk.root);
      await start(first, second);
      await write("lost");
      await blackout();
      second.node.disk.root = old;
      await start(second, third);
      await write("new", "newer");
      await first.runTool((ports) => setMetadataLogAside(ports, "/data"));
      await start(first);
      isDone = true;
    };
    run().catch((failure) => world.fail("the script completes", String(failure)));
    world.run(600_000, () => isDone);
    expect(world.violation).toBeNull();
    const { replicas } = first.services;
    for (const n of PARTITIONS)
      expect(
        committedIn(replicas.get("orders", n))
          .slice(1)
          .map(({ value }) => value),
      ).toEqual(["new", "newer"]);
    expect(replicas.directories[0].setAside.all.map(({ kind }) => kind)).toEqual(PARTITIONS.map(() => "committed"));
  },
  NO_TEST_TIMEOUT,
);
