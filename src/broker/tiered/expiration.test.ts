/** What a leader may delete, when it may have been deposed without knowing. */
import { expect, test } from "bun:test";
import { FakeClock } from "../../../base/testing/fake-clock.ts";
import { MemoryDisk } from "../../../base/testing/memory-disk.ts";
import { ZERO_UUID } from "../../../base/uuid.ts";
import { LeaderEpochs } from "../../../storage/log/leader-epochs.ts";
import { FilePool } from "../../../storage/segment/file-pool.ts";
import { deleteObsolete } from "./expiration.ts";
import { Catalog } from "./metadata/catalog.ts";
import { readRecord, startRecord, updateRecord } from "./metadata/records.ts";
import { RemoteLog } from "./remote-log.ts";
import { states } from "./segment.ts";

/** Broker 1 believes that it leads epoch 0, with broker 2 in the ISR. The log starts at offset 10. */
function leader(segments: [name: string, startOffset: number, epoch: number, isFinished: boolean][]) {
  const owner = { topic: "t", topicId: ZERO_UUID, partition: 0 };
  const author = { brokerId: 1, eventTimestampMs: 0 };
  const catalog = new Catalog();
  const write = async (_, records) => {
    for (const record of records) catalog.apply(readRecord(record));
  };
  for (const [name, startOffset, epoch, isFinished] of segments) {
    const id = name.padEnd(22, "A");
    const epochs = [{ epoch, startOffset }];
    const segment = {
      owner,
      id,
      startOffset,
      endOffset: startOffset + 9,
      maxTimestamp: 0,
      sizeBytes: 1,
      epochs,
      checks: null,
    };
    void write(owner, [
      startRecord(segment, author),
      ...(isFinished ? [updateRecord(segment, states.copyFinished, author)] : []),
    ]);
  }
  const epochs = new LeaderEpochs(new FilePool(new MemoryDisk()), "/t-0");
  epochs.assign(0, 10);
  const changes = { notify() {} };
  const follower = { fetchCount: 5 };
  const followers = { hasMinInsync: true, maximalIsr: [1, 2], progressOf: () => follower };
  const log = { epochs, logStartOffset: 10, localLogStartOffset: 10, tiered: { isEnabled: true } };
  const replica = {
    ...owner,
    log,
    followers,
    changes,
    isLeader: true,
    leaderEpoch: 0,
    replicaIds: [1, 2],
    role: { leader: 1 },
  };
  const clock = new FakeClock();
  const deleted = new Set<string>();
  const store = { delete: async (key) => void deleted.add(/\d-([a-z]+)A+\./.exec(key)[1]) };
  const context = {
    nodeId: 1,
    clock,
    store,
    metadata: { write },
    logger: { info: () => {} },
    mayDelete: () => true,
    isStopped: () => false,
  };
  const done = deleteObsolete(context, new RemoteLog(replica, catalog));
  const followerFetches = async () => {
    follower.fetchCount++;
    await clock.run(1000);
  };
  return { replica, followers, deleted, done, followerFetches };
}

test("a segment is kept while its last record is the log's first", async () => {
  const { deleted, done, followerFetches } = leader([
    ["expired", 0, 0, true],
    ["kept", 1, 0, true],
  ]);
  await followerFetches();
  await followerFetches();
  await done;
  expect([...deleted]).toEqual(["expired"]);
});

test("an unfinished upload is kept while its last record is in no finished segment", async () => {
  const { deleted, done, followerFetches } = leader([
    ["finished", 10, 0, true],
    ["covered", 10, 0, false],
    ["kept", 11, 0, false],
  ]);
  await followerFetches();
  await followerFetches();
  await done;
  expect([...deleted]).toEqual(["covered"]);
});

test("nothing is deleted until each ISR member has fetched twice", async () => {
  const { deleted, done, followerFetches } = leader([["expired", 0, 0, true]]);
  await followerFetches();
  expect([...deleted]).toEqual([]);
  await followerFetches();
  await done;
  expect([...deleted]).toEqual(["expired"]);
});

test.each([
  ["a new epoch", ({ replica }) => replica.leaderEpoch++],
  ["an ISR below its minimum", ({ followers }) => Object.assign(followers, { hasMinInsync: false })],
])("nothing is deleted after %s", async (_, change) => {
  const state = leader([["expired", 0, 0, true]]);
  change(state);
  for (let n = 0; n < 2; n++) await state.followerFetches();
  await state.done;
  expect([...state.deleted]).toEqual([]);
});

test("an unfinished upload is deleted only if finished segments hold the same records", async () => {
  const { deleted, done, followerFetches } = leader([
    ["finished", 10, 0, true],
    ["covered", 10, 0, false],
    ["diverged", 10, 1, false],
    ["needed", 20, 0, false],
    ["newer", 20, 1, true],
  ]);
  for (let n = 0; n < 2; n++) await followerFetches();
  await done;
  expect([...deleted]).toEqual(["covered"]);
});
