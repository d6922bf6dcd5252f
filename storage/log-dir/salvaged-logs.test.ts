/** The logs that a partition without a leader falls back on: a corrupt one, and the former files of a copy. */
import { expect, test } from "bun:test";
import { logName } from "../files/names.ts";
import { defaultLogSettings } from "../settings.ts";
import { append, finish, fixture } from "../testing/log-fixture.ts";
import { LogDirectory } from "./log-dir.ts";

const TOPIC_ID = "TTTTTTTTTT-TTTTTTTTTTA";
const SEGMENT = `/data/orders-0/${logName(0)}`;

/** Five committed batches of one record. */
async function begin() {
  const { disk, clock, options } = fixture();
  const settingsFor = () => ({ ...defaultLogSettings, segmentIndexBytes: 800 });
  const run = (work) => finish(clock, work);
  const open = () => run(LogDirectory.open({ ...options, path: "/data", settingsFor }));
  const directory = await open();
  const log = await run(directory.create("orders", 0, TOPIC_ID));
  const batches = Array.from({ length: 5 }, () => append(log));
  await run(log.sync());
  log.updateHighWatermark(5);
  await run(directory.checkpoint());
  const flip = (offset: number, byte: number): void => {
    disk.write(disk.open(SEGMENT), offset * batches[0].length + byte, [Uint8Array.of(batches[offset][byte] ^ 16)]);
  };
  const restart = () => {
    disk.crash("all");
    return open();
  };
  return { disk, run, open, restart, directory, log, batches, flip };
}

function readEach(log) {
  return Array.from({ length: log.logEndOffset }, (_, offset) => {
    try {
      return log.readCopy(offset, 1, log.logEndOffset, true);
    } catch ({ error }) {
      return error;
    }
  });
}

test.each([
  ["records", 0, 70],
  ["records", 4, 70],
  ["length", 2, 8],
  ["length", 2, 11],
  ["length", 4, 8],
  ["magic", 2, 16],
  ["base offset", 2, 7],
])("a log with corrupt %s in batch %i serves the others once it is salvaged", async (_, offset, byte) => {
  const { run, restart, batches, flip } = await begin();
  flip(offset, byte);
  const directory = await restart();
  expect(directory.log("orders", 0)).toBeNull();
  await run(directory.salvaged.load("orders", 0));
  expect(readEach(directory.log("orders", 0))).toEqual(batches.with(offset, "CORRUPT_MESSAGE"));
});

test.each([2, 4])("recovery does not take the corrupt epoch of fsynced batch %i for a new one", async (offset) => {
  const { restart, batches, flip } = await begin();
  flip(offset, 14);
  expect(readEach((await restart()).log("orders", 0))).toEqual(batches.with(offset, "CORRUPT_MESSAGE"));
});

test("a salvaged log rejects producers, and is corrupt after a clean shutdown too", async () => {
  const { run, open, restart, flip } = await begin();
  flip(1, 70);
  let directory = await restart();
  for (let n = 0; n < 2; n++) {
    expect([...directory.corruptLogs.keys()]).toEqual(["orders-0"]);
    await run(directory.salvaged.load("orders", 0));
    const log = directory.log("orders", 0);
    expect([log.lastStableOffset, log.highWatermark]).toEqual([5, 5]);
    expect(() => append(log)).toThrow("waits for its repair");
    await run(directory.close(1));
    directory = await open();
  }
});

test("a log that lacks fsynced batches is not salvaged", async () => {
  const { disk, run, restart, batches } = await begin();
  disk.truncate(disk.open(SEGMENT), 3 * batches[0].length);
  const directory = await restart();
  await run(directory.salvaged.load("orders", 0));
  expect([directory.log("orders", 0), directory.salvaged.mayLoad("orders-0")]).toEqual([null, false]);
});

test("former files come back with their offsets, also after a restart, and the copy is kept", async () => {
  const { run, restart, directory, log } = await begin();
  log.advanceLogStart(2, "records deleted");
  await run(directory.replaced.replace("orders", 0, TOPIC_ID));
  append(await run(directory.create("orders", 0, TOPIC_ID)));
  const { replaced } = await restart();
  await run(replaced.abandonCopy("orders", 0, { id: "id" }));
  await run(replaced.restore(replaced.all[0], "orders", 0));
  const last = await restart();
  expect(last.log("orders", 0)).toMatchObject({ logStartOffset: 2, highWatermark: 5, logEndOffset: 5 });
  expect([last.replaced.all.length, last.setAside.all.length]).toEqual([0, 1]);
});

test.each([
  ["records", 1, 5, 70],
  ["last offset", 4, undefined, 26],
  ["length", 2, undefined, 8],
])("former files that failed to load, with corrupt %s in batch %i, end at %p", async (_, offset, end, byte) => {
  const { run, restart, flip } = await begin();
  flip(offset, byte);
  const { replaced } = await restart();
  await run(replaced.replace("orders", 0, TOPIC_ID));
  expect(replaced.endOf(replaced.all[0])?.logEndOffset).toBe(end);
});

test("former files do not come back once a segment has made room for the copy", async () => {
  const { run, directory, log } = await begin();
  const { replaced } = directory;
  log.roll();
  await run(replaced.replace("orders", 0, TOPIC_ID));
  expect(replaced.canRestore(replaced.all[0])).toBe(true);
  await directory.kept.delete(replaced.all[0].name, { why: "passed", repair: {}, log, endOffset: 5 });
  expect(replaced.canRestore(replaced.all[0])).toBe(false);
});

test.each([0, 1])("a longer copy lacks former records if it has another epoch there: epoch %i", async (epoch) => {
  const { run, directory } = await begin();
  const { replaced } = directory;
  await run(replaced.replace("orders", 0, TOPIC_ID));
  const copy = await run(directory.create("orders", 0, TOPIC_ID));
  append(copy, { count: 3 });
  append(copy, { count: 3, epoch });
  expect(replaced.isAheadOf(replaced.all[0], copy)).toBe(epoch === 1);
  expect(replaced.isContainedIn(replaced.all[0], copy)).toBe(epoch === 0);
});

test("retention keeps a salvaged segment whose only recent batch is corrupt, also after a restart", async () => {
  const { disk, run, restart, directory, log, flip, batches } = await begin();
  const { retentionMs } = defaultLogSettings;
  const writtenMs = 1_700_000_060_000; // a minute after the other batches
  batches.push(append(log, { timestamp: writtenMs }));
  await run(log.sync());
  log.updateHighWatermark(6);
  await run(directory.checkpoint());
  flip(5, 8);
  let salvaged = log;
  for (let n = 0; n < 2; n++) {
    const restarted = await restart();
    await run(restarted.salvaged.load("orders", 0));
    disk.setModified(SEGMENT, writtenMs);
    salvaged = restarted.log("orders", 0);
    expect(salvaged.applyRetention(writtenMs + retentionMs)).toBe(0);
    await run(salvaged.sync());
    await run(restarted.checkpoint());
  }
  expect(salvaged.applyRetention(writtenMs + retentionMs + 1)).toBe(1);
});
