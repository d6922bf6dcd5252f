/** The leader of a compacted partition cannot read a batch while its only follower is being copied. */
import { expect, test } from "bun:test";
import { NO_TEST_TIMEOUT } from "../../../base/testing/model.ts";
import { Writer } from "../mirror/writer.ts";
import { ReplicaPair } from "./pair.ts";

const configs = { "retention.ms": "-1", "delete.retention.ms": "1" };
const LIVE_KEYS = ["a", "b", "c", "d", "e"];

/** Offset 1 has the key "gone", and offset 4 its tombstone or abort marker. The live keys are at 0, 2, 3, 5 and 6. */
async function write({ client, world }, end) {
  const writer = await new Writer(client).init();
  const other = await new Writer(client, end === "marker" ? "id" : undefined).init();
  await writer.send("t", 0, [["a", "v"]]);
  await other.send("t", 0, [["gone", "v"]]);
  // Large batches get index entries, so that the leader can read those after a corrupt one.
  for (const key of ["b", "c"]) await writer.send("t", 0, [[key, "v".repeat(9_000)]]);
  await (end === "marker" ? other.end(false) : other.send("t", 0, [["gone", null]]));
  await world.sleep(1_000);
  await writer.send("t", 0, [["d", "v"]]);
  await other.send("t", 0, [["e", "v"]]);
  if (end === "marker") await other.end(true); // without the abort marker, this would commit "gone" too
  await world.sleep(1_000);
}

function copyFromCorruptLeader({ end, compacted, corruptOffset, policy = "compact" }, check) {
  const pair = new ReplicaPair();
  const [leader, follower] = pair.machines;
  pair.run({ ...configs, "cleanup.policy": policy }, async () => {
    await write(pair, end);
    for (const name of compacted) await pair.compact({ leader, follower }[name]);
    for (const each of [leader, follower]) await pair.checkpoint(each);
    const { repairs, directories } = follower.services.replicas;
    repairs.request(pair.replica(follower), "request");
    await pair.until(() => directories[0].replaced.all.length === 1);
    pair.corrupt(leader, corruptOffset);
    await Array.fromAsync(pair.replica(leader).log.scan());
    await pair.world.sleep(20_000);
    await check(pair, leader, follower);
  });
}

test.each([
  { end: "tombstone", compacted: [], corruptOffset: 4 },
  { end: "marker", compacted: [], corruptOffset: 0 },
  { end: "tombstone", compacted: ["leader", "follower"], corruptOffset: 6 },
  { end: "tombstone", compacted: ["leader"], corruptOffset: 2 },
  { end: "marker", compacted: ["leader"], corruptOffset: 2 },
  { end: "tombstone", compacted: ["leader"], corruptOffset: 2, policy: "delete" },
  { end: "tombstone", compacted: ["leader", "follower"], corruptOffset: 2 },
  { end: "marker", compacted: ["leader", "follower"], corruptOffset: 2 },
])(
  "the former files supply the batch where that revives no record: %j",
  (history) =>
    copyFromCorruptLeader(history, (pair, ...machines) => {
      for (const each of machines)
        expect([pair.keys(each), pair.replica(each).role.isr.length]).toEqual([LIVE_KEYS, 2]);
    }),
  NO_TEST_TIMEOUT,
);

test.each([
  { end: "tombstone", compacted: ["follower"], corruptOffset: 4 },
  { end: "marker", compacted: ["follower"], corruptOffset: 4 },
])(
  "the copy waits for an operator, and keeps the former files, if their batch could revive a record: %j",
  (history) =>
    copyFromCorruptLeader(history, async (pair, leader, follower) => {
      expect(pair.replica(follower).logEndOffset).toBeLessThanOrEqual(history.corruptOffset);
      expect(pair.replica(leader).role.isr).toEqual([1]);
      expect(follower.services.replicas.directories[0].replaced.all.length).toBe(1);
      await leader.services.replicas.ranges.salvage(pair.replica(leader), true);
      await pair.until(() => pair.replica(leader).role.isr.length === 2);
    }),
  NO_TEST_TIMEOUT,
);
