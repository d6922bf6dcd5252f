/** What a broker asks of a log directory beyond loading it: strays, moves, and logs that are missing or withheld. */
import { describe, expect, test } from "bun:test";
import { DiskError } from "../../base/ports.ts";
import { logName } from "../files/names.ts";
import { append, batchAt, finish, fixture } from "../testing/log-fixture.ts";
import { LogDirectory } from "./log-dir.ts";

const TOPIC_ID = "S7lkWmYJQbS8F3X3Ho0dCw";
const OTHER_ID = "T7lkWmYJQbS8F3X3Ho0dCw";

/** A directory with the log orders-0, which has one committed record in each of two segments. */
async function inUse() {
  const { disk, clock, options } = fixture();
  const done = (promise) => finish(clock, promise);
  const open = (on = disk, more = {}) =>
    done(LogDirectory.open({ ...options, disk: on, path: "/data", settingsFor: () => options.settings, ...more }));
  const directory = await open();
  const log = await done(directory.create("orders", 0, TOPIC_ID));
  append(log, { producerId: 7, producerEpoch: 0, baseSequence: 0 });
  log.roll();
  append(log);
  await done(log.sync());
  log.updateHighWatermark(2);
  await done(directory.checkpoint());
  const kinds = (on = disk) =>
    on.list("/data").flatMap((each) => (each.directory ? each.name.replace(/\.\w+/, "") : []));
  return { disk, clock, directory, log, done, open, kinds, afterPowerLoss: () => open(disk.crashImage("none")) };
}

function corrupt(disk, path) {
  const bytes = disk.contentOf(path);
  disk.plant(path, bytes.with(-2, bytes.at(-2) ^ 1));
}

const failing = (wanted) => (operation) => (operation === wanted ? "EIO" : null);

test("a withheld log is closed, cannot be created again, and keeps its topic id until it is deleted", async () => {
  const { directory, log, done, kinds } = await inUse();
  await done(directory.withhold(log, "it is suspect"));
  expect(() => append(log)).toThrow();
  expect([directory.log("orders", 0), directory.topicIdOf("orders", 0)]).toEqual([null, TOPIC_ID]);
  await expect(directory.create("orders", 0, TOPIC_ID)).rejects.toThrow("it is suspect");
  await done(directory.delete("orders", 0));
  expect([kinds(), directory.topicIdOf("orders", 0)]).toEqual([["orders-0-delete"], null]);
  expect((await done(directory.create("orders", 0, OTHER_ID))).logEndOffset).toBe(0);
});

test("maintenance expires producers", async () => {
  const { directory, log, done } = await inUse();
  await done(directory.expireProducers(1_700_000_000_000));
  expect(log.producers.entry(7)).not.toBeNull();
  await done(directory.maintain(1_700_000_000_000 + 2 * 86_400_000));
  expect(log.producers.entry(7)).toBeNull();
});

test.each([false, true])("corruption is counted, and takes the directory offline if it should: %p", async (isFatal) => {
  const { disk, directory, done, open } = await inUse();
  await done(directory.close(1));
  corrupt(disk, `/data/orders-0/${logName(0)}`);
  const again = await open(disk, { corruptionIsFailure: () => isFatal });
  expect(() => again.log("orders", 0).readCopy(0, 1 << 20, 2, true)).toThrow();
  expect([again.found.corruptBatches, again.offline?.code]).toEqual([1, isFatal ? "EBADMSG" : undefined]);
});

test("recovery counts the torn bytes that it truncates", async () => {
  const { disk, open } = await inUse();
  const [image, path] = [disk.crashImage("none"), `/data/orders-0/${logName(1)}`];
  image.plant(path, Uint8Array.of(...image.contentOf(path), ...batchAt(2).subarray(0, 30)));
  expect((await open(image)).found).toMatchObject({ cuts: 1, cutBytes: 30 });
});

describe("a stray log", () => {
  async function withStray() {
    const made = await inUse();
    await made.done(made.directory.markStray("orders", 0));
    await made.done(made.directory.close(1));
    const directory = await made.open();
    return { ...made, directory, stray: directory.straysOf(TOPIC_ID, 0)[0] };
  }

  test("is found by its topic id and partition, and is restored durably, once", async () => {
    const { directory, stray, done, afterPowerLoss } = await withStray();
    expect([directory.straysOf(OTHER_ID, 0), directory.straysOf(TOPIC_ID, 1)]).toEqual([[], []]);
    const log = await done(directory.restoreStray(stray, "orders"));
    expect([directory.log("orders", 0) === log, directory.straysOf(TOPIC_ID, 0)]).toEqual([true, []]);
    expect([log.logEndOffset, (await afterPowerLoss()).log("orders", 0).logEndOffset]).toEqual([2, 2]);
  });

  test("has its recovery point in the checkpoint before its rename, and only one entry afterwards", async () => {
    const { disk, directory, stray, done } = await withStray();
    const points = (on) => Buffer.from(on.contentOf("/data/recovery-point-offset-checkpoint")).toString();
    let atRename = null;
    disk.fault = (operation, path) => {
      if (operation === "rename" && path.includes("orders-0")) atRename ??= points(disk.crashImage("none"));
      return null;
    };
    await done(directory.restoreStray(stray, "orders"));
    await done(directory.checkpoint());
    expect([atRename, points(disk)]).toEqual(["0\n1\norders 0 1\n", "0\n1\norders 0 1\n"]);
  });

  test("that cannot be loaded is offline alone, and a disk error takes the directory offline", async () => {
    const broken = await withStray();
    broken.disk.plant(`${broken.stray.path}/partition.metadata`, Buffer.from("x"));
    const restored = broken.done(broken.directory.restoreStray(broken.stray, "orders"));
    await expect(restored).rejects.toMatchObject({ error: "KAFKA_STORAGE_ERROR" });
    expect([[...broken.directory.corruptLogs.keys()], broken.directory.offline]).toEqual([["orders-0"], null]);
    const { disk, directory, stray, done } = await withStray();
    disk.fault = (operation, path) => (operation === "rename" && path.includes("orders-0") ? "EIO" : null);
    await expect(done(directory.restoreStray(stray, "orders"))).rejects.toBeInstanceOf(DiskError);
    expect([directory.corruptLogs.size, directory.offline?.code]).toEqual([0, "EIO"]);
  });
});

describe("a move", () => {
  test("keeps its mark until the copy is whole, and makes it the current log only at the end", async () => {
    const { disk, directory, done, kinds, afterPowerLoss } = await inUse();
    const { moving } = directory;
    const copy = await done(moving.create("orders", 1, TOPIC_ID));
    append(copy);
    expect([kinds().sort(), moving.left(), moving.isCopy(copy)]).toEqual([["orders-0", "orders-1-future"], [], true]);
    const settled = await done(moving.settle(copy));
    expect(kinds(disk.crashImage("none")).sort()).toEqual(["orders-0", "orders-1"]);
    expect([directory.log("orders", 1), moving.isCopy(settled), settled.topicId]).toEqual([null, true, TOPIC_ID]);
    await done(moving.isWhole(settled));
    moving.takeOver(settled);
    expect([directory.log("orders", 1) === settled, [...moving.all()].length]).toEqual([true, 0]);
    const again = await afterPowerLoss();
    expect([again.moving.isCopy(again.log("orders", 1)), again.log("orders", 1).logEndOffset]).toEqual([false, 1]);
  });

  test("removes the leftovers of its own partition only, and none that was kept as a stray", async () => {
    const { directory, done, afterPowerLoss } = await inUse();
    const partitions = [
      ["orders", 1],
      ["orders", 2],
      ["other", 1],
      ["other", 2],
    ];
    for (const each of partitions) await done((await done(directory.moving.create(...each, TOPIC_ID))).sync());
    const { moving } = await afterPowerLoss();
    const left = () =>
      moving
        .left()
        .map(({ topic, partition }) => `${topic}-${partition}`)
        .sort();
    const { name } = moving.left().find(({ topic, partition }) => topic === "other" && partition === 2);
    expect(await done(moving.markStray(name))).toBe(name.replace(/future$/, "stray"));
    await done(moving.create("orders", 1, TOPIC_ID));
    expect(left()).toEqual(["orders-2", "other-1"]);
    await done(moving.drop("orders", 1));
    expect([...moving.all()]).toEqual([]);
  });

  test("deletes the replaced log only when it is discarded, and a failed directory takes both offline", async () => {
    const { directory, log, done, kinds } = await inUse();
    directory.moving.giveUp(log);
    expect([directory.log("orders", 0), kinds()]).toEqual([null, ["orders-0"]]);
    await done(directory.moving.discard("orders", 0));
    expect(kinds()).toEqual(["orders-0-delete"]);
    const other = await inUse();
    const copy = await other.done(other.directory.moving.create("orders", 1, TOPIC_ID));
    other.directory.moving.giveUp(other.log);
    other.directory.fail(new DiskError("write", "/data", "EIO"));
    for (const each of [copy, other.log]) expect(() => append(each)).toThrow("EIO");
  });

  test.each([
    ["settle", "rename", (moving, copy) => moving.settle(copy)],
    ["isWhole", "syncDirectory", (moving, copy) => moving.isWhole(copy)],
    ["drop", "list", (moving) => moving.drop("other", 0)],
  ])("whose %s fails at %s takes the directory offline", async (_, operation, step) => {
    const { disk, directory, done } = await inUse();
    const copy = await done(directory.moving.create("orders", 1, TOPIC_ID));
    await done(copy.sync());
    disk.fault = failing(operation);
    await expect(done(step(directory.moving, copy))).rejects.toThrow("EIO");
    expect(directory.offline?.code).toBe("EIO");
  });
});

test("a listener learns once of all the bytes of a round, and at once of a log that is durable or has failed", async () => {
  const { disk, clock, log } = await inUse();
  const calls = [];
  const listener = { committed: (bytes, failure) => calls.push([bytes, failure?.code ?? failure, log.durableOffset]) };
  for (const bytes of [1, 2]) {
    append(log);
    log.persistFor(listener, bytes, false);
  }
  await clock.run(2, 1);
  log.persistFor(listener, 4, false);
  expect(calls).toEqual([[3, null, 4]]);
  await clock.run(2, 1);
  disk.fault = failing("sync");
  append(log);
  for (const bytes of [5, 6]) {
    log.persistFor(listener, bytes, false);
    await clock.run(2, 1);
  }
  expect(calls.slice(1)).toEqual([
    [4, null, 4],
    [5, "EIO", 4],
    [6, "EIO", 4],
  ]);
});

describe("a log that is replaced by a copy", () => {
  async function beingReplaced() {
    const { disk, directory, done } = await inUse();
    const { replaced } = directory;
    await done(replaced.replace("orders", 0, TOPIC_ID));
    const former = replaced.of(TOPIC_ID, 0);
    const copy = await done(directory.create("orders", 0, TOPIC_ID));
    const passed = { why: "passed", repair: {}, log: { flushedOffset: 2 } };
    const deleteBelow = (endOffset) => directory.kept.delete(former.name, { ...passed, endOffset });
    return { disk, replaced, former, copy, done, deleteBelow, first: `/data/${former.name}/${logName(0)}.kept` };
  }

  test.each(["corrupt", "deleted"])("serves its valid batches, and does not skip a %s one", async (how) => {
    const { disk, replaced, former, copy, first, deleteBelow } = await beingReplaced();
    await deleteBelow(0);
    expect(disk.info(first)).not.toBeNull();
    if (how === "corrupt") {
      expect(replaced.nextBatch(former, copy)).toEqual(disk.contentOf(first));
      corrupt(disk, first);
    } else await deleteBelow(1);
    expect(replaced.nextBatch(former, copy)).toBeNull();
    append(copy);
    expect(replaced.nextBatch(former, copy)).toEqual(batchAt(1));
  });

  test("stays when the unfinished copy is replaced in turn", async () => {
    const { disk, replaced, former, done, first } = await beingReplaced();
    await done(replaced.replace("orders", 0, TOPIC_ID));
    expect([replaced.all, disk.info(first) !== null, disk.info("/data/orders-0")]).toEqual([[former], true, null]);
  });
});
