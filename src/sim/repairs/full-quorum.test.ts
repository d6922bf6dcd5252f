import { expect, test } from "bun:test";
import { NO_TEST_TIMEOUT } from "../../../base/testing/model.ts";
import { createTopic } from "../../client/admin/topics.ts";
import { ReplicaPair } from "./pair.ts";

test(
  "a quorum whose disks are all nearly full elects seldom, and goes on when there is space",
  () => {
    const pair = new ReplicaPair();
    pair.run({}, async () => {
      let freeBytes = 500_000;
      for (const { node } of pair.machines) node.disk.faults = { ...node.disk.faults, freeBytesMax: () => freeBytes };
      const epoch = () => pair.machines[0].services.quorum().epoch;
      const before = epoch();
      await pair.world.sleep(30_000);
      expect(epoch() - before).toBeLessThanOrEqual(12);
      freeBytes = Infinity;
      await createTopic(pair.client, {
        name: "u",
        numPartitions: 1,
        replicationFactor: 1,
        assignments: [],
        configs: [],
      });
    });
  },
  NO_TEST_TIMEOUT,
);
