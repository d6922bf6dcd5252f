/** What startup does with a corrupt metadata log. The end that it remembers decides whom the node may vote for. */

import { expect, test } from "bun:test";
import { MemoryDisk } from "../../../../base/testing/memory-disk.ts";
import { CorruptFile } from "../../../../storage/segment/corrupt-file.ts";
import { bytes, path, silent } from "../testing/raft-fixture.ts";
import { encodeEntries } from "./batches.ts";
import { electionText, readElection } from "./quorum-store.ts";
import { MetadataRepair, setAsideCorruptLog } from "./repair.ts";

const SEGMENT = "00000000000000000000.log";
const batch = (offset: number, epoch = 2) => encodeEntries({ records: [bytes("a")] }, offset, epoch, 0);
const flipped = (valid: Uint8Array) => valid.with(-2, 0);

/** The node has seen epoch 3, and its log begins with a corrupt batch. Returns the disk after a power loss. */
async function setAside(rest: Uint8Array[], more = {}, failure = new CorruptFile("corrupt")) {
  const disk = MemoryDisk.holding([
    [`${path}/${SEGMENT}`, new Uint8Array(Buffer.concat([flipped(batch(0)), ...rest]))],
    [`${path}/quorum-state`, bytes(electionText({ epoch: 3, leaderId: 2, votedFor: null }, 1, []))],
  ]);
  disk.crash("all");
  const quorum = { self: { id: 1 }, staticVoters: [{ id: 1 }, { id: 2 }], bootstrapServers: [] };
  await setAsideCorruptLog({ disk, path, logger: silent, ...quorum, ...more }, failure);
  return disk.crashImage("none");
}

test("the files are kept aside, and the election state remembers where the log ended", async () => {
  const disk = await setAside([batch(1)], { committedOffset: 2 });
  expect([path, `${path}.corrupt-stray`].map((each) => disk.list(each).map(({ name }) => name))).toEqual([
    ["quorum-state"],
    [SEGMENT],
  ]);
  expect(readElection(disk, `${path}/quorum-state`)).toMatchObject({ epoch: 3, formerEnd: { offset: 2, epoch: 2 } });
});

test.each([
  ["is corrupt", [flipped(batch(1))], {}],
  ["is torn", [batch(1), batch(2).subarray(0, 30)], {}],
  ["has a wrong offset", [batch(0)], {}],
  ["has a lower epoch", [batch(1, 1)], {}],
  ["has an epoch that the node never saw", [batch(1, 4)], {}],
  ["ends below the committed offset", [batch(1)], { committedOffset: 3 }],
])("if the last batch %s, the log may have had every record of the node's epoch", async (_, rest, more) => {
  const { formerEnd } = readElection(await setAside(rest, more), `${path}/quorum-state`);
  expect([formerEnd.epoch, formerEnd.offset > 2 ** 40]).toEqual([3, true]);
});

test("the only voter has no other copy, so its startup fails", async () => {
  await expect(setAside([batch(1)], { staticVoters: [{ id: 1 }] })).rejects.toThrow("corrupt");
});

test.each([RangeError, ReferenceError, Error])(
  "a bug, which all controllers share, sets nothing aside: %p",
  async (Bug) => {
    await expect(setAside([batch(1)], {}, new Bug("a bug"))).rejects.toThrow("a bug");
  },
);

test("the former files stay until the new log has all that the leader has committed", async () => {
  const disk = await setAside([batch(1)], { committedOffset: 2 });
  const log = { logEndOffset: 0, setOwner() {} };
  const repair = new MetadataRepair({ disk, path, logger: silent, clock: { ticksMs: () => 0 } }, log, {});
  const hasFormerFilesAt = (offset) => {
    log.logEndOffset = offset;
    repair.step({ highWatermark: offset, leaderHighWatermark: 500, role: { name: "follower" } });
    return disk.info(`${path}.corrupt-stray`) !== null;
  };
  expect([hasFormerFilesAt(499), hasFormerFilesAt(500)]).toEqual([true, false]);
});
