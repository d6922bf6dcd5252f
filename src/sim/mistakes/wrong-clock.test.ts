/** Wall clocks jump in a simulated cluster whose retention is seven days. */
import { expect, test } from "bun:test";
import { NO_TEST_TIMEOUT } from "../../../base/testing/model.ts";
import { alterOffsets, committedOffsets } from "../../client/admin/groups.ts";
import { createTopic } from "../../client/admin/topics.ts";
import { Writer } from "../mirror/writer.ts";
import { Network } from "../network.ts";
import { World } from "../world.ts";
import { Machine, newClient } from "./machines.ts";

const MONTH_MS = 30 * 86_400_000;
const settings = {
  "log.retention.check.interval.ms": "100",
  "log.initial.task.delay.ms": "0",
  "offsets.retention.check.interval.ms": "100",
  "offsets.topic.num.partitions": "1",
};

/** Writes a record and commits an offset, runs the script, and returns how many of both are left. */
function keptAfter(size: 1 | 3, script): { records: number[]; offsets: number } {
  const world = new World(1, null);
  const network = new Network(world, { delayMeanMs: 1, cutsMax: 0, windowBytes: 1 << 20 });
  const setup = {
    size,
    isDynamic: false,
    directories: 1,
    settings: { ...settings, "offsets.topic.replication.factor": String(size) },
  };
  const machines = Array.from({ length: size }, (_, n) => new Machine(network, setup, n + 1));
  const run = async () => {
    for (const machine of machines) await machine.format(true);
    for (const machine of machines) machine.start();
    await world.sleep(8_000);
    const client = newClient(network, setup, "client");
    await createTopic(client, {
      name: "orders",
      numPartitions: 1,
      replicationFactor: size,
      assignments: [],
      configs: [],
    });
    await (await new Writer(client).init()).send("orders", 0, [["key", "value"]]);
    const commit = () => alterOffsets(client, "readers", [{ topic: "orders", partition: 0, offset: 1 }]);
    await commit();
    await script(
      machines.map(({ node }) => node.wall),
      () => world.sleep(7_000),
      commit,
    );
    const logs = machines.map(({ services }) => services.replicas.get("orders", 0).log);
    return {
      records: logs.map((log) => log.logEndOffset - log.logStartOffset),
      offsets: (await committedOffsets(client, "readers")).length,
    };
  };
  let result = null;
  run().then(
    (kept) => {
      result = kept;
    },
    (failure) => world.fail("the script completes", String(failure)),
  );
  world.run(600_000, () => result !== null);
  if (world.violation !== null) throw world.violation;
  return result;
}

test(
  "one clock of three that is a month ahead deletes and expires nothing",
  () => {
    const kept = keptAfter(3, async (clocks, wait) => {
      for (const clock of clocks) {
        clock.jump(MONTH_MS);
        await wait();
        clock.jump(-MONTH_MS);
        await wait();
      }
    });
    expect(kept).toEqual({ records: [1, 1, 1], offsets: 1 });
  },
  NO_TEST_TIMEOUT,
);

test.each([0, 1, 2])(
  "an offset does not expire because clock %d was a month behind at its commit",
  (n) => {
    const kept = keptAfter(3, async (clocks, wait, commit) => {
      clocks[n].jump(-MONTH_MS);
      await commit();
      clocks[n].jump(MONTH_MS);
      await wait();
    });
    expect(kept.offsets).toBe(1);
  },
  NO_TEST_TIMEOUT,
);

test(
  "after all three machines have slept for a month, retention goes on",
  () => {
    const kept = keptAfter(3, async (clocks, wait) => {
      for (const clock of clocks) clock.jump(MONTH_MS);
      await wait();
    });
    expect(kept).toEqual({ records: [0, 0, 0], offsets: 0 });
  },
  NO_TEST_TIMEOUT,
);

test(
  "the clock of a single node that is a month ahead for some seconds deletes and expires nothing",
  () => {
    const kept = keptAfter(1, async ([clock], wait) => {
      clock.jump(MONTH_MS);
      await wait();
      clock.jump(-MONTH_MS);
      await wait();
    });
    expect(kept).toEqual({ records: [1], offsets: 1 });
  },
  NO_TEST_TIMEOUT,
);
