import { beforeEach, describe, expect, test } from "bun:test";
import { Prng } from "../../base/prng.ts";
import { FakeClock } from "../../base/testing/fake-clock.ts";
import { MemoryDisk } from "../../base/testing/memory-disk.ts";
import type { Log } from "../log/log.ts";
import { defaultLogSettings } from "../settings.ts";
import { append, settle, silent } from "../testing/log-fixture.ts";
import { resolveDuplicateLogs } from "./duplicate-logs.ts";
import { LogDirectory } from "./log-dir.ts";

const TOPIC_ID = "S7lkWmYJQbS8F3X3Ho0dCw";
const clock = new FakeClock();
let disk = new MemoryDisk();
beforeEach(() => {
  disk = new MemoryDisk();
});

async function open(path: string): Promise<LogDirectory> {
  const settings = { ...defaultLogSettings, segmentIndexBytes: 8000 };
  const opening = LogDirectory.open({
    disk,
    clock,
    random: new Prng(3),
    logger: silent,
    path,
    settingsFor: () => settings,
  });
  await settle(clock);
  return opening;
}

test("uses the longer of two logs, with the other's checkpointed offsets", async () => {
  const [original, copy] = await Promise.all([open("/a"), open("/b")]);
  const log = await original.create("orders", 0, TOPIC_ID);
  append(log, { count: 3 });
  append(log, { count: 3 });
  await log.sync();
  log.updateHighWatermark(5);
  log.advanceLogStart(2, "records deleted");
  await original.checkpoint();
  const moved = await copy.create("orders", 0, TOPIC_ID);
  for (let n = 0; n < 3; n++) append(moved, { count: 3 });
  await moved.sync();
  disk.crash("none");

  const directories = await Promise.all([open("/a"), open("/b")]);
  await resolveDuplicateLogs(directories, silent);
  expect(directories.map((directory) => directory.log("orders", 0)?.logEndOffset)).toEqual([undefined, 9]);
  const used = directories[1]?.log("orders", 0);
  expect([used?.logStartOffset, used?.highWatermark]).toEqual([2, 5]);
  expect(disk.list("/a").some(({ name }) => /^orders-0\.[0-9a-f]{32}-stray$/.test(name))).toBe(true);
});

/** Power is lost when the copy has two of three batches. `settled`: it has its plain name already. */
async function interrupted(settled: boolean): Promise<void> {
  const [original, target] = (await Promise.all([open("/a"), open("/b")])) as [LogDirectory, LogDirectory];
  const log = await original.create("orders", 0, TOPIC_ID);
  let copy = await target.moving.create("orders", 0, TOPIC_ID);
  for (let n = 0; n < 3; n++) append(log, { count: 3 });
  for (let n = 0; n < 2; n++) append(copy, { count: 3 });
  await Promise.all([log.sync(), copy.sync()]);
  await original.checkpoint();
  if (settled) copy = await target.moving.settle(copy);
  disk.crash("none");
}

function corruptLog(): void {
  const file = disk.open("/a/orders-0/00000000000000000000.log");
  disk.write(file, 100, [new Uint8Array(8)]);
  disk.close(file);
}

/** Where the log of each directory ends. */
async function start(): Promise<(number | undefined)[]> {
  const directories = await Promise.all([open("/a"), open("/b")]);
  await resolveDuplicateLogs(directories, silent);
  return directories.map((directory) => directory.log("orders", 0)?.logEndOffset);
}

const names = () => disk.list("/b").flatMap(({ name }) => (name.startsWith("orders") ? [name] : []));

describe("the copy of an interrupted move", () => {
  test("is kept if the log with its name is of a deleted topic", async () => {
    await interrupted(false);
    const file = disk.open("/a/orders-0/partition.metadata");
    disk.write(file, 0, [Buffer.from(`version: 0\ntopic_id: ${TOPIC_ID.replace("S", "T")}`)]);
    disk.close(file);
    expect(await start()).toEqual([9, undefined]);
    expect(names()).toEqual([expect.stringMatching(/-stray$/)]);
  });

  test("is deleted if the original is valid", async () => {
    await interrupted(false);
    expect(await start()).toEqual([9, undefined]);
    expect(names()).toEqual([]);
  });

  test("is kept as stray if the original is corrupt, and no startup or move reuses it", async () => {
    await interrupted(false);
    corruptLog();
    expect(await start()).toEqual([undefined, undefined]);
    expect(names()).toEqual([expect.stringMatching(/^orders-0\.[0-9a-f]{32}-stray$/)]);
  });

  test("does not replace a corrupt log that had more records", async () => {
    await interrupted(true);
    corruptLog();
    expect(await start()).toEqual([undefined, undefined]);
    expect(names()).toEqual(["orders-0"]);
  });
});

test("a copy ignores the checkpoints of an earlier log of its name", async () => {
  const target = await open("/b");
  const former = await target.create("orders", 0, TOPIC_ID);
  append(former, { count: 3 });
  await former.sync();
  former.updateHighWatermark(3);
  await target.checkpoint();
  await target.markStray("orders", 0);
  const copy = await target.moving.settle(await target.moving.create("orders", 0, TOPIC_ID));
  append(copy, { count: 3 });
  disk.crash("none");

  const again = await open("/b");
  expect([again.corruptLogs.size, again.log("orders", 0)?.logEndOffset]).toEqual([0, 0]);
});

/** Nine offsets, the first six compacted to nothing: above the recovery point that looks like a loss. */
async function compactedLog(directory: LogDirectory): Promise<Log> {
  const log = await directory.create("orders", 0, TOPIC_ID);
  append(log, { count: 3 });
  append(log, { count: 3 });
  log.roll();
  append(log, { count: 3 });
  await log.sync();
  const compacted = log.compaction.openCleaned(0);
  compacted.seal();
  await compacted.syncAll();
  await log.compaction.replace(log.compaction.sealedFrom(0), compacted);
  return log;
}

test("a replaced log stays in the checkpoints while its copy may be incomplete", async () => {
  const source = await open("/a");
  source.moving.giveUp(await compactedLog(source));
  await source.checkpoint();
  disk.crash("none");

  expect((await open("/a")).log("orders", 0)?.logEndOffset).toBe(9);
});

test.each(["moved", "deleted", "stray"])(
  "a %s log stays in the checkpoints as long as it has its name",
  async (how) => {
    const source = await open("/a");
    const log = await compactedLog(source);
    disk.gate = (path) => (path.endsWith(".log") ? new Promise(() => {}) : Promise.resolve());
    append(log, { count: 3 });
    void log.sync(); // it is renamed when this is over
    await settle(clock);
    if (how === "moved") {
      source.moving.giveUp(log);
      void source.moving.discard("orders", 0);
    } else void (how === "deleted" ? source.delete("orders", 0) : source.markStray("orders", 0));
    await settle(clock);
    await source.checkpoint();
    disk = disk.crashImage("none");

    expect((await open("/a")).log("orders", 0)?.logEndOffset).toBe(9);
  },
);
