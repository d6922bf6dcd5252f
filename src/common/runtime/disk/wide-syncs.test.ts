/** Wide syncs against a model of the kernel: whatever a sync acknowledges survives a power loss at that moment. */
import { expect, test } from "bun:test";
import { Prng } from "../../../../base/prng.ts";
import { FakeClock } from "../../../../base/testing/fake-clock.ts";
import { SyncfsTrial } from "./syncfs-trial.ts";
import { WideSyncs } from "./wide-syncs.ts";

const FILES = 40;
const pause = (clock, ms) => new Promise((done) => clock.after(ms, done));

/**
 * Each file counts its appends: in the page cache, in the drive's cache, and on the medium. A failed writeback drops
 * the pages, and is reported once to the file's descriptor and once to `syncfs`. `syncfs` flushes nothing, as on ext4
 * without a journal, and succeeds on a file system that was shut down.
 */
class Kernel {
  files = Array.from({ length: FILES }, () => ({ written: 0, sent: 0, stable: 0, lostFrom: Infinity, error: false }));
  hasError = false;
  isShutDown = false;
  syncfsCalls = 0;
  isInSyncfs = false;

  constructor(clock, random) {
    Object.assign(this, { clock, random });
  }

  writeBack(file, upTo = file.written) {
    if (this.isShutDown || upTo <= file.sent) return;
    if (this.random.below(1_500) === 0) {
      file.lostFrom = Math.min(file.lostFrom, file.sent + 1);
      file.error = true;
      this.hasError = true;
    }
    file.sent = upTo;
  }

  async syncFileSystem() {
    expect(this.isInSyncfs).toBe(false);
    this.isInSyncfs = true;
    this.syncfsCalls++;
    const dirty = this.files.map(({ written }) => written);
    await pause(this.clock, this.random.below(12) === 0 ? 400 : this.random.below(10));
    this.isInSyncfs = false;
    if (this.random.below(20) === 0) return false; // the thread has ended
    for (const [fd, file] of this.files.entries()) this.writeBack(file, dirty[fd]);
    const { hasError } = this;
    this.hasError = false;
    return !hasError;
  }

  takeWritebackError(fd) {
    const { error } = this.files[fd];
    this.files[fd].error = false;
    return error ? new Error("EIO") : null;
  }

  async fdatasync(fd) {
    this.writeBack(this.files[fd]);
    const sent = this.files.map((file) => file.sent);
    await pause(this.clock, this.random.below(5));
    if (this.isShutDown) throw new Error("EIO");
    for (const [n, file] of this.files.entries()) file.stable = Math.max(file.stable, sent[n]);
    const failure = this.takeWritebackError(fd);
    if (failure !== null) throw failure;
  }
}

const alwaysSyncfs = { usesSyncfs: true, began() {}, ended() {}, failed() {}, deadlineMs: () => 100 };

async function trace(seed, counts) {
  const [clock, random] = [new FakeClock(), new Prng(seed)];
  const kernel = new Kernel(clock, random);
  const syncs = new WideSyncs(kernel, clock, alwaysSyncfs);
  /** Syncing, or failed for good. */
  const busy = new Set();
  const faults = [];
  let waiting = 0;
  const sync = async (fd) => {
    const file = kernel.files[fd];
    const target = ++file.written;
    const beganMs = clock.ticksMs();
    busy.add(fd);
    waiting++;
    try {
      await syncs.sync({ fd, bytes: 1, fdatasync: () => kernel.fdatasync(fd) });
      if (target > file.stable || target >= file.lostFrom) faults.push(`seed ${seed}: file ${fd} lacks ${target}`);
      counts.acknowledged++;
      busy.delete(fd);
    } catch {
      if (!kernel.isShutDown && file.lostFrom === Infinity) faults.push(`seed ${seed}: file ${fd} failed unharmed`);
      counts.rejected++;
    }
    if (clock.ticksMs() - beganMs > 150) faults.push(`seed ${seed}: file ${fd} waited for a late syncfs`);
    waiting--;
  };
  for (let round = 0; round < 60; round++) {
    kernel.isShutDown ||= random.below(150) === 0;
    const share = random.below(FILES);
    for (const [fd, file] of kernel.files.entries()) {
      if (!busy.has(fd) && random.below(FILES) <= share) void sync(fd);
      else if (random.below(2) === 0) kernel.writeBack(file, ++file.written); // the kernel's own writeback
    }
    await clock.run(1 + random.below(12), 1);
  }
  await clock.run(500, 5);
  expect(waiting).toBe(0);
  counts.syncfs += kernel.syncfsCalls;
  return faults;
}

test("a sync succeeds only if its file is durable, fails only if it is not, and never waits for a late syncfs", async () => {
  const counts = { acknowledged: 0, rejected: 0, syncfs: 0 };
  for (let seed = 0; seed < 60; seed++) expect(await trace(seed, counts)).toEqual([]);
  for (const count of Object.values(counts)) expect(count).toBeGreaterThan(100);
});

/** Runs rounds of 32 files for two virtual minutes. Returns the share of them that called `syncfs`. */
async function syncfsShare(syncfsMs, files = 32) {
  const clock = new FakeClock();
  let [calls, rounds] = [0, 0];
  let isAfterSyncfs = false;
  const syncFileSystem = async () => {
    calls++;
    await pause(clock, syncfsMs);
    isAfterSyncfs = syncfsMs < 1_000;
    return true;
  };
  const syncs = new WideSyncs({ syncFileSystem, takeWritebackError: () => null }, clock);
  const fdatasync = () => pause(clock, isAfterSyncfs ? 0 : 100);
  void (async () => {
    for (; ; rounds++) {
      isAfterSyncfs = false;
      await Promise.all(Array.from({ length: files }, (_, fd) => syncs.sync({ fd, bytes: 80_000, fdatasync })));
    }
  })();
  await clock.run(120_000, 50);
  return calls / rounds;
}

test("syncfs is used where it is faster, and seldom where it is slower or late", async () => {
  expect(await syncfsShare(50)).toBeGreaterThan(0.9);
  expect(await syncfsShare(250)).toBeLessThan(0.05);
  expect(await syncfsShare(5_000)).toBeLessThan(0.01);
  expect(await syncfsShare(50, 12)).toBe(0);
});

test("time in which no file waits does not count", () => {
  let nowMs = 0;
  const trial = new SyncfsTrial(() => nowMs);
  const syncFor = (ms) => {
    nowMs += 60_000;
    trial.began();
    nowMs += ms;
    trial.ended(1_000 * ms);
  };
  syncFor(499);
  expect(trial.usesSyncfs).toBe(false);
  syncFor(1);
  expect(trial.usesSyncfs).toBe(true);
  expect([1, 50_000, 1e9].map((bytes) => trial.deadlineMs(bytes))).toEqual([100, 150, 1_000]);
});
