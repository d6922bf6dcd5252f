import { describe, expect, test } from "bun:test";
import { Prng } from "../../base/prng.ts";
import { FakeClock } from "../../base/testing/fake-clock.ts";
import { MemoryDisk } from "../../base/testing/memory-disk.ts";
import { removeTree } from "../files/remove-tree.ts";
import { defaultLogSettings } from "../settings.ts";
import { append, batchAt, settle, silent } from "../testing/log-fixture.ts";
import { LogDirectory, type LogDirectoryOptions } from "./log-dir.ts";

const topicId = "S7lkWmYJQbS8F3X3Ho0dCw";
const settings = { ...defaultLogSettings, segmentBytes: 500, segmentIndexBytes: 800 };
const text = (disk: MemoryDisk, path: string) => new TextDecoder().decode(disk.contentOf(path));

function made() {
  const clock = new FakeClock();
  const disk = new MemoryDisk(() => clock.nowMs());
  const options: LogDirectoryOptions = {
    disk,
    clock,
    random: new Prng(7),
    logger: silent,
    path: "/data",
    settingsFor: () => settings,
  };
  const open = async (more: Partial<LogDirectoryOptions> = {}) => {
    const opening = LogDirectory.open({ ...options, ...more });
    await settle(clock);
    return opening;
  };
  return { clock, disk, open, lock: () => LogDirectory.lock(options) };
}

const names = (disk: MemoryDisk) =>
  disk
    .list("/data")
    .map(({ name }) => name)
    .sort();

describe("a log directory", () => {
  test("is used by one process", async () => {
    const { open } = made();
    await open();
    await expect(open()).rejects.toThrow("in use by another process");
  });

  test("forgets the names of deleted logs even if none is created again", async () => {
    const { clock, disk, open } = made();
    const directory = await open();
    for (let n = 0; n < 1_000; n++) await directory.create(`topic-${n}`, 0, topicId);
    await directory.checkpoint();
    const named = () => text(disk, "/data/recovery-point-offset-checkpoint").split("\n").length - 3;
    expect(named()).toBe(1_000);
    for (let n = 0; n < 1_000; n++) await directory.delete(`topic-${n}`, 0);
    await settle(clock);
    expect(named()).toBe(0);
  });

  test("loads its logs from the checkpoints after a clean shutdown", async () => {
    const { disk, open } = made();
    const directory = await open();
    const orders = await directory.create("orders", 0, topicId);
    expect(await directory.create("orders", 0, topicId)).toBe(orders);
    for (let i = 0; i < 30; i++) append(orders);
    orders.updateHighWatermark(30);
    orders.advanceLogStart(17, "records deleted");
    await directory.close(42);
    expect(text(disk, "/data/.kafka_cleanshutdown")).toBe('{"version":0,"brokerEpoch":42}');
    expect(text(disk, "/data/recovery-point-offset-checkpoint")).toBe("0\n1\norders 0 30\n");
    expect(text(disk, "/data/log-start-offset-checkpoint")).toMatch(
      /^0\n2\norders 0 17\n__odradek_checksum \d+ \d+\n$/,
    );
    expect(text(disk, "/data/replication-offset-checkpoint")).toBe("0\n+1\norders 0 30\n");
    expect(text(disk, "/data/orders-0/partition.metadata")).toBe(`version: 0\ntopic_id: ${topicId}`);
    disk.crash();
    const again = await open();
    expect([again.cleanShutdown, again.previousBrokerEpoch]).toEqual([true, 42]);
    const log = again.log("orders", 0);
    expect([log?.logStartOffset, log?.logEndOffset, log?.highWatermark, log?.topicId]).toEqual([17, 30, 30, topicId]);
    expect(disk.info("/data/.kafka_cleanshutdown")).toBeNull();
  });

  test("yields to the event loop while it maintains many logs", async () => {
    const { clock, open } = made();
    const directory = await open({ settingsFor: () => ({ ...settings, retentionMs: 1000 }) });
    for (let n = 0; n < 100; n++) {
      const log = await directory.create("orders", n, topicId);
      append(log);
      log.updateHighWatermark(1);
    }
    const emptied = () => [...directory.logs.values()].filter(({ sizeBytes }) => sizeBytes === 0).length;
    const maintained = directory.maintain(clock.nowMs() + 10_000);
    const meanwhile = await new Promise((resolve) => clock.turnEnd(() => resolve(emptied())));
    expect(meanwhile).toBeLessThan(50);
    await maintained;
    expect(emptied()).toBe(100);
  });

  test("deletes the many segments of one log in slices, and stops if the log is deleted meanwhile", async () => {
    const { clock, open } = made();
    const directory = await open();
    const logs = [await directory.create("orders", 0, topicId), await directory.create("orders", 1, topicId)];
    for (const log of logs) {
      for (let n = 0; n < 100; n++) {
        append(log);
        log.roll();
      }
      await log.sync();
      log.updateHighWatermark(100);
      log.advanceLogStart(90, "records deleted");
    }
    await clock.nextTurn();
    const retained = directory.applyRetention(0);
    await clock.nextTurn();
    expect(logs[0].segmentCount).toBeWithin(50, 100);
    const deleted = directory.delete("orders", 0);
    await clock.nextTurn(false);
    await Promise.all([retained, deleted]);
    expect(logs[1].segmentCount).toBe(11);
  });

  test("that was locked and not loaded stays as it was", async () => {
    const { disk, open, lock } = made();
    const directory = await open();
    append(await directory.create("orders", 0, topicId));
    await directory.close(42);
    const before = text(disk, "/data/recovery-point-offset-checkpoint");
    const locked = await lock();
    expect([locked.cleanShutdown, locked.previousBrokerEpoch, locked.logs.size]).toEqual([true, 42, 0]);
    await locked.close(43);
    expect(text(disk, "/data/recovery-point-offset-checkpoint")).toBe(before);
    expect(text(disk, "/data/.kafka_cleanshutdown")).toContain('"brokerEpoch":42');
    expect((await open()).log("orders", 0)?.logEndOffset).toBe(1);
  });

  test("recovers from the recovery points after an unclean shutdown, and reports progress", async () => {
    const { disk, clock, open } = made();
    const directory = await open();
    for (let partition = 0; partition < 5; partition++) {
      const log = await directory.create("orders", partition, topicId);
      for (let i = 0; i < 30; i++) append(log);
      await log.sync();
    }
    disk.crash();
    const seen: string[] = [];
    const again = await open({
      onProgress: (p) => seen.push(`${p.logsLoaded}/${p.logsTotal} ${p.segmentsRecovered}/${p.segmentsTotal}`),
    });
    await settle(clock);
    expect([...again.logs.values()].map((log) => [log.logEndOffset, log.durableOffset])).toEqual(
      Array.from({ length: 5 }, () => [30, 30]),
    );
    expect(seen[0]).toBe("0/5 0/0");
    expect(seen.at(-1)).toMatch(/^5\/5 (\d+)\/\1$/);
    expect(again.previousBrokerEpoch).toBe(-1);
  });

  test("writes recovery points as soon as enough sealed segments are fsynced", async () => {
    const { disk, clock, open } = made();
    const directory = await open({ recoveryPointBytes: () => 1000 });
    const log = await directory.create("orders", 0, topicId);
    while (log.segmentCount < 4) append(log); // the third that is closed makes it more than a thousand
    expect(text(disk, "/data/recovery-point-offset-checkpoint")).toBe("0\n0\n");
    await settle(clock);
    const closedTo = log.logEndOffset - 1; // each roll syncs all that there is
    expect(text(disk, "/data/recovery-point-offset-checkpoint")).toBe(`0\n1\norders 0 ${closedTo}\n`);
    disk.crash("none");
    let read = 0;
    const again = await open({ onProgress: ({ segmentsTotal }) => (read = segmentsTotal) });
    await settle(clock);
    expect([read, again.log("orders", 0)?.logEndOffset]).toEqual([1, log.logEndOffset]);
  });

  test("checkpoints no offset that is only in the page cache", async () => {
    const { disk, clock, open } = made();
    const directory = await open();
    const log = await directory.create("orders", 0, topicId);
    for (let i = 0; i < 28; i++) append(log);
    await Promise.all([log.sync(), settle(clock)]);
    append(log);
    log.updateHighWatermark(29);
    log.advanceLogStart(29, "records deleted");
    await directory.checkpoint();
    expect(text(disk, "/data/replication-offset-checkpoint")).toBe("0\n+1\norders 0 28\n");
    disk.crash("none");
    const again = await open();
    expect([again.corruptLogs.size, again.log("orders", 0)?.logEndOffset]).toEqual([0, 28]);
  });

  test("formats no checkpoint until an offset or the set of logs has changed", async () => {
    const { disk, clock, open } = made();
    const directory = await open();
    const [idle, active] = [await directory.create("idle", 0, topicId), await directory.create("orders", 0, topicId)];
    let lines = 0;
    Object.defineProperty(idle, "topic", { get: () => ++lines && "idle" });
    const checkpointed = async (file: string) => {
      await directory.checkpoint();
      lines = 0;
      await directory.checkpoint();
      expect(lines).toBe(0);
      return text(disk, `/data/${file}-offset-checkpoint`).split("\n").slice(2, -1);
    };
    expect(await checkpointed("recovery-point")).toEqual(["idle 0 0", "orders 0 0"]);
    for (let i = 0; i < 3; i++) append(active);
    await Promise.all([active.sync(), settle(clock)]);
    expect(await checkpointed("recovery-point")).toEqual(["idle 0 0", "orders 0 2"]);
    active.updateHighWatermark(3);
    expect(await checkpointed("replication")).toEqual(["idle 0 0", "orders 0 3"]);
    active.advanceLogStart(1, "records deleted");
    expect(await checkpointed("log-start")).toEqual(["orders 0 1", expect.stringContaining("checksum")]);
    await directory.create("new", 0, topicId);
    expect(await checkpointed("replication")).toEqual(["idle 0 0", "orders 0 3", "new 0 0"]);
    await Promise.all([directory.delete("new", 0), settle(clock)]);
    expect(await checkpointed("replication")).toEqual(["idle 0 0", "orders 0 3"]);
  });

  test("gives the cleaner only the logs that are compacted now", async () => {
    const byTopic = { orders: { ...settings }, state: { ...settings, cleanupCompact: true } };
    const directory = await made().open({ settingsFor: (topic) => byTopic[topic] });
    for (const topic of ["orders", "state"]) await directory.create(topic, 0, topicId);
    const compacted = async () => (await directory.compactedLogs()).map(({ topic }) => topic);
    expect(await compacted()).toEqual(["state"]);
    byTopic.orders.cleanupCompact = true;
    expect(await compacted()).toEqual(["orders", "state"]);
  });

  test("does not apply a deleted log's checkpoints to a new log of the same name", async () => {
    const { disk, clock, open } = made();
    const directory = await open();
    for (const count of [28, 5]) {
      const log = await directory.create("orders", 0, topicId);
      for (let i = 0; i < count; i++) append(log);
      await Promise.all([log.sync(), settle(clock)]);
      log.updateHighWatermark(count);
      if (count === 5) break; // power loss before the next checkpoint
      await directory.checkpoint();
      await directory.delete("orders", 0);
    }
    disk.crash("none");
    const again = await open();
    expect([again.corruptLogs.size, again.log("orders", 0)?.logEndOffset]).toEqual([0, 5]);
  });

  test.each([
    ["ours", "+1", 1],
    ["Apache's", "1", 0],
  ])("detects missing records below %s high watermarks, if they were fsynced", async (_, count, corruptCount) => {
    const { disk, clock, open } = made();
    const directory = await open();
    const log = await directory.create("orders", 0, topicId);
    for (let i = 0; i < 28; i++) append(log);
    await Promise.all([log.sync(), settle(clock)]);
    disk.crash("none");
    disk.plant("/data/replication-offset-checkpoint", new TextEncoder().encode(`0\n${count}\norders 0 29\n`));
    expect((await open()).corruptLogs.size).toBe(corruptCount);
  });

  test("deletes a partition by renaming it first", async () => {
    const { disk, clock, open } = made();
    const directory = await open();
    const log = await directory.create("orders", 3, topicId);
    append(log);
    await directory.delete("orders", 3);
    expect(directory.log("orders", 3)).toBeNull();
    expect(names(disk).find((name) => name.startsWith("orders"))).toMatch(/^orders-3\.[0-9a-f]{32}-delete$/);
    expect(() => append(log)).toThrow("closed");
    const anew = await directory.create("orders", 3, "AAAAAAAAAAAAAAAAAAAAAg");
    expect(anew.logEndOffset).toBe(0);
    clock.advance(60_000);
    expect(names(disk).filter((name) => name.startsWith("orders"))).toEqual(["orders-3"]);
  });

  test("completes a deletion that a shutdown interrupted", async () => {
    const { disk, clock, open } = made();
    const directory = await open();
    append(await directory.create("orders", 3, topicId));
    await directory.delete("orders", 3);
    disk.kill();
    await open();
    clock.advance(60_000);
    expect(names(disk).filter((name) => name.startsWith("orders"))).toEqual([]);
  });

  test.each(["before it begins", "while it runs"])(
    "stays online if an operator frees space by hand %s to delete",
    async (when) => {
      const { disk, clock, open } = made();
      const directory = await open();
      append(await directory.create("orders", 3, topicId));
      await directory.delete("orders", 3);
      const marked = names(disk).find((name) => name.startsWith("orders"));
      if (when === "before it begins") removeTree(disk, `/data/${marked}`);
      else disk.fault = (operation) => (operation === "unlink" || operation === "removeDirectory" ? "ENOENT" : null);
      clock.advance(60_000);
      expect(directory.offline).toBeNull();
    },
  );

  test("keeps an unassigned log as stray", async () => {
    const { disk, open } = made();
    const directory = await open();
    append(await directory.create("orders", 3, topicId));
    await directory.close(1);
    const again = await open();
    await again.markStray("orders", 3);
    expect(again.logs.size).toBe(0);
    expect(names(disk).some((name) => /^orders-3\.[0-9a-f]{32}-stray$/.test(name))).toBe(true);
  });

  test("goes offline as a whole when one operation fails", async () => {
    const { disk, open } = made();
    const offline: string[] = [];
    const directory = await open({ onOffline: (_, error) => offline.push(error.code) });
    const orders = await directory.create("orders", 0, topicId);
    const other = await directory.create("other", 0, "AAAAAAAAAAAAAAAAAAAAAg");
    append(orders);
    append(other);
    disk.fault = (operation, path) => (operation === "sync" && path.includes("orders-0") ? "EIO" : null);
    await expect(orders.sync()).rejects.toThrow("EIO");
    disk.fault = () => null;
    expect(offline).toEqual(["EIO"]);
    expect(directory.offline?.code).toBe("EIO");
    expect(() => append(other)).toThrow("EIO");
    await expect(directory.create("third", 0, topicId)).rejects.toThrow("EIO");
    await directory.close(5);
    expect(names(disk)).not.toContain(".kafka_cleanshutdown");
  });

  test("that is removed while it is idle goes offline at the next checkpoint", async () => {
    const { disk, open } = made();
    const directory = await open();
    await directory.checkpoint();
    await directory.checkpoint();
    expect(directory.offline).toBeNull();
    disk.fault = (_, path) => (path.startsWith("/data/") ? "ENOENT" : null);
    await expect(directory.checkpoint()).rejects.toThrow("ENOENT");
    expect(directory.offline?.code).toBe("ENOENT");
  });

  test("that fails while it is opened is offline, and leaves no marker", async () => {
    const { disk, open } = made();
    const directory = await open();
    append(await directory.create("orders", 0, topicId));
    await directory.close(1);
    disk.fault = (operation, path) => (operation === "open" && path.endsWith(".timeindex") ? "EIO" : null);
    const failures: string[] = [];
    const failed = await open({ onOffline: ({ path }, error) => failures.push(`${path} ${error.code}`) });
    expect(failures).toEqual(["/data EIO"]);
    expect([failed.offline?.code, failed.log("orders", 0)]).toEqual(["EIO", null]);
    await failed.close(2);
    expect(names(disk)).not.toContain(".kafka_cleanshutdown");
  });

  test("does not treat compaction gaps as data loss", async () => {
    const { disk, open } = made();
    const directory = await open();
    const log = await directory.create("orders", 0, topicId);
    for (let i = 0; i < 30; i++) append(log);
    await log.sync();
    disk.kill();
    const first = "/data/orders-0/00000000000000000000.log";
    const whole = disk.contentOf(first);
    disk.plant(first, whole.slice(0, whole.length - batchAt(0).length));
    disk.plant("/data/cleaner-offset-checkpoint", new TextEncoder().encode("0\n1\norders 0 25\n"));
    expect((await open()).log("orders", 0)?.logEndOffset).toBe(30);
    disk.kill();
    disk.unlink("/data/cleaner-offset-checkpoint");
    disk.plant("/data/recovery-point-offset-checkpoint", new TextEncoder().encode("0\n0\n"));
    expect((await open()).log("orders", 0)?.logEndOffset).toBe(whole.length / batchAt(0).length - 1);
  });

  test("does not treat a follower's replicated compaction gaps as data loss", async () => {
    const { disk, open } = made();
    const log = await (await open()).create("orders", 0, topicId);
    for (let offset = 0; offset < 60; offset += 3) log.append(batchAt(offset), "replication"); // two of three are gone
    expect(log.segmentCount).toBeGreaterThan(2);
    log.append(batchAt(2 ** 32), "replication"); // no segment holds both this and the one before
    await log.sync();
    disk.kill();
    expect((await open()).log("orders", 0)?.logEndOffset).toBe(2 ** 32 + 1);
  });

  const leaveAsApache = (disk: MemoryDisk) =>
    disk.plant("/data/replication-offset-checkpoint", new TextEncoder().encode("0\n0\n"));

  test.each([false, true])(
    "keeps gaps between segments that Apache has left, no others (compacted: %s)",
    async (cleanupCompact) => {
      const { disk, open } = made();
      const settingsFor = () => ({ ...settings, cleanupCompact });
      const endAfterKill = async () => {
        disk.kill();
        return (await open({ settingsFor })).log("orders", 0)?.logEndOffset;
      };
      const log = await (await open({ settingsFor })).create("orders", 0, topicId);
      for (let i = 0; i < 30; i++) append(log);
      await log.sync();
      const first = "/data/orders-0/00000000000000000000.log";
      const batchBytes = batchAt(0).length;
      const left = disk.contentOf(first).length / batchBytes - 1;
      disk.plant(first, disk.contentOf(first).slice(0, left * batchBytes));
      leaveAsApache(disk);
      expect(await endAfterKill()).toBe(30);
      expect(await endAfterKill()).toBe(30); // what was found is below the recovery point
      disk.plant("/data/recovery-point-offset-checkpoint", new TextEncoder().encode("0\n0\n"));
      expect(await endAfterKill()).toBe(left);
    },
  );

  test("keeps Apache's gaps even after an index rebuild", async () => {
    const { disk, open } = made();
    const directory = await open();
    const log = await directory.create("orders", 0, topicId);
    for (let i = 0; i < 30; i++) append(log);
    await directory.close(1);
    const first = "/data/orders-0/00000000000000000000";
    disk.plant(`${first}.log`, disk.contentOf(`${first}.log`).slice(0, -batchAt(0).length));
    disk.unlink(`${first}.timeindex`);
    leaveAsApache(disk);
    await open();
    expect(text(disk, "/data/replication-offset-checkpoint")).toStartWith("0\n+1\n"); // gaps are losses from now on
    disk.kill();
    expect((await open()).log("orders", 0)?.logEndOffset).toBe(30);
  });

  test.each(["stop", "kill"])(
    "ends with its last batch where it was truncated into a gap of compaction: %s",
    async (how) => {
      const { disk, open, clock } = made();
      const directory = await open();
      const log = await directory.create("orders", 0, topicId);
      for (const offset of [0, 1, 2, 10, 11]) log.append(batchAt(offset), "replication");
      await log.sync();
      log.updateHighWatermark(10);
      const truncated = log.truncateTo(10);
      await settle(clock);
      expect([await truncated, log.logEndOffset]).toEqual([true, 3]);
      if (how === "stop") await directory.close(1);
      else disk.kill();
      expect((await open()).log("orders", 0)?.logEndOffset).toBe(3);
    },
  );

  test.each(["stop", "kill"])("ends where Apache has truncated it into a gap of compaction: %s", async (how) => {
    const { disk, open } = made();
    const directory = await open();
    const log = await directory.create("orders", 0, topicId);
    for (const offset of [0, 1, 5, 6]) log.append(batchAt(offset), "replication");
    await log.sync();
    if (how === "stop") await directory.close(1);
    else disk.kill();
    // Truncated to 10, where a new epoch of the leader begins: the file ends with 6.
    const plant = (path: string, content: string) => disk.plant(path, new TextEncoder().encode(content));
    plant("/data/recovery-point-offset-checkpoint", "0\n1\norders 0 10\n");
    plant("/data/replication-offset-checkpoint", "0\n1\norders 0 10\n");
    plant("/data/orders-0/leader-epoch-checkpoint", "0\n2\n0 0\n1 10\n");
    const again = (await open()).log("orders", 0);
    expect([again?.logEndOffset, again?.epochs.latest?.epoch]).toEqual([7, 0]);
  });

  test("rejects a log of another topic, and one corrupt log leaves the others online", async () => {
    const { disk, open } = made();
    const directory = await open();
    const orders = await directory.create("orders", 0, topicId);
    await expect(directory.create("orders", 0, "AAAAAAAAAAAAAAAAAAAAAg")).rejects.toThrow("has topic id");
    await directory.create("other", 0, "AAAAAAAAAAAAAAAAAAAAAg");
    for (let i = 0; i < 3; i++) append(orders);
    await orders.sync();
    await directory.checkpoint();
    disk.kill();
    const path = "/data/orders-0/00000000000000000000.log";
    disk.plant(path, disk.contentOf(path).fill(0, 100, 110));
    const again = await open();
    expect([...again.logs.keys()]).toEqual(["other-0"]);
    expect(again.corruptLogs.get("orders-0")?.message).toContain("corrupt at byte");
    await expect(again.create("orders", 0, topicId)).rejects.toThrow("corrupt");
    // Neither the next startup nor one after a clean shutdown treats the corruption as a torn write.
    disk.kill();
    const third = await open();
    expect(third.corruptLogs.get("orders-0")?.message).toContain("corrupt at byte");
    await third.close(7);
    expect((await open()).corruptLogs.get("orders-0")?.message).toContain("corrupt at byte");
  });

  test("starts beside the lost+found of a new volume", async () => {
    const { disk, open } = made();
    disk.makeDirectory("/data/lost+found");
    expect(await (await open()).create("orders", 0, topicId)).toBeDefined();
  });

  test("fails to start if it contains a directory that is not a partition's", async () => {
    const { disk, open } = made();
    disk.makeDirectory("/data/backups");
    await expect(open()).rejects.toThrow("not the directory of a partition");
  });
});
