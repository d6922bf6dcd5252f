/**
 * Wide syncs (ADR 71) on a real ext4, with and without its journal. The loop device's image lies on a tmpfs: a copy of
 * the image is what a power loss leaves, and the device fails its writes while that tmpfs is full. Needs root.
 */
import { afterEach, describe, expect, test } from "bun:test";
import { closeSync, fdatasyncSync, mkdirSync, openSync, readFileSync, rmSync, writeSync } from "node:fs";
import { release } from "node:os";
import { join } from "node:path";
import { BunClock } from "../../src/common/runtime/bun-clock.ts";
import { BunDisk } from "../../src/common/runtime/disk/bun-disk.ts";
import { loadSystemCalls } from "../../src/common/runtime/disk/bun-mmap.ts";
import { trustsSyncfs } from "../../src/common/runtime/disk/syncfs.ts";
import { WideSyncs } from "../../src/common/runtime/disk/wide-syncs.ts";
import { canHangDevices } from "../cluster/loop-device.ts";
import { temporary } from "../lib/place.ts";

const FILES = 24;
const BYTES = 40_000;
const canRun = canHangDevices && trustsSyncfs(release(), 0xef53);
if (!canRun) console.log("NOT RUN: wide syncs need root, loop devices and Linux 5.17");

const cleanup: (() => unknown)[] = [];
afterEach(() => {
  for (const each of cleanup.splice(0).reverse()) each();
});

function shell(script: string, ...args: string[]): string {
  const { success, stdout, stderr } = Bun.spawnSync(["sh", "-c", script, ...args]);
  if (!success) throw new Error(`${script}: ${stderr}`);
  return stdout.toString().trim();
}

function mount(options: string, source: string, path: string): string {
  mkdirSync(path);
  shell(`mount ${options} "$0" "$1"`, source, path);
  cleanup.push(() => shell('umount -l "$0"', path));
  return path;
}

function device(features: string) {
  const { path: home, remove } = temporary("wide");
  cleanup.push(remove);
  const backing = mount("-t tmpfs -o size=48m", "tmpfs", join(home, "backing"));
  const image = join(backing, "image");
  shell(`truncate -s 128M "$0" && mkfs.ext4 -q -b 4096 -O ${features} "$0"`, image);
  const path = mount("-o loop,noinit_itable", image, join(home, "mount"));
  const fds = Array.from({ length: FILES }, (_, n) => openSync(join(path, String(n)), "w"));
  cleanup.push(() => fds.map((fd) => closeSync(fd)));
  shell('sync -f "$0"', path);
  const calls = loadSystemCalls().fileSystemOf(fds[0]);
  const trial = { usesSyncfs: true, began() {}, ended() {}, failed() {}, deadlineMs: () => 60_000 };
  const syncs = new WideSyncs(calls, new BunClock(), trial);
  let fdatasyncs = 0;
  return {
    path,
    fds,
    calls,
    fdatasyncs: () => fdatasyncs,
    append: (fd: number) => writeSync(fd, Buffer.alloc(BYTES, 7)),
    /** Whether each file's sync succeeded. */
    async syncAll(): Promise<boolean[]> {
      const sync = (fd: number) => {
        const fdatasync = async () => {
          fdatasyncs++;
          fdatasyncSync(fd);
        };
        return syncs.sync({ fd, bytes: BYTES, fdatasync });
      };
      return (await Promise.allSettled(fds.map(sync))).map(({ status }) => status === "fulfilled");
    },
    /** Returns the function that repairs the device. */
    fail(): () => void {
      shell('cat /dev/zero > "$0/filler"; true', backing);
      return () => rmSync(join(backing, "filler"));
    },
    /** How many appends each file has after a power loss; -1 if it has other bytes. */
    afterPowerLoss(): number[] {
      const copy = join(home, "copy");
      shell('cp --sparse=always "$0" "$1" && { e2fsck -fy "$1" || [ $? -le 2 ]; }', image, copy);
      const recovered = mount("-o loop,ro", copy, join(home, "recovered"));
      const contents = fds.map((_, n) => readFileSync(join(recovered, String(n))));
      return contents.map((bytes) => (bytes.every((byte) => byte === 7) ? bytes.length / BYTES : -1));
    },
  };
}

const all = (value: unknown) => Array(FILES).fill(value);

describe.skipIf(!canRun).each(["has_journal", "^has_journal"])("on ext4 with %s", (features) => {
  test("one fdatasync serves a round, and a power loss leaves every file whole", async () => {
    const disk = device(features);
    for (let round = 0; round < 3; round++) {
      for (const fd of disk.fds) disk.append(fd);
      expect(await disk.syncAll()).toEqual(all(true));
    }
    expect(disk.fdatasyncs()).toBe(3);
    expect(disk.afterPowerLoss()).toEqual(all(3));
  });

  test("no sync succeeds while the device fails", async () => {
    const disk = device(features);
    disk.fail();
    for (const fd of disk.fds) disk.append(fd);
    expect(await disk.syncAll()).toEqual(all(false));
  });

  test("a file that has lost pages fails, although an earlier syncfs has consumed the error", async () => {
    const disk = device(features);
    const repair = disk.fail();
    disk.append(disk.fds[5]);
    expect(await disk.calls.syncFileSystem([disk.fds[0]])).toBe(false);
    repair();
    expect((await disk.syncAll())[5]).toBe(false);
  });

  test("the disk takes this way for a wide round, and a second sync of a file shares the first one's failure", async () => {
    const { path, fail } = device(features);
    const system = loadSystemCalls();
    const fileSystem = system.fileSystemOf;
    let syncfsCalls = 0;
    let counted = null;
    const fileSystemOf = (fd: number) => {
      const calls = fileSystem(fd);
      counted ??= { ...calls, syncFileSystem: (fds) => ++syncfsCalls && calls.syncFileSystem(fds) };
      return counted;
    };
    const disk = new BunDisk({ ...system, fileSystemOf });
    const files = Array.from({ length: FILES }, (_, n) => disk.open(join(path, String(n))));
    cleanup.push(() => files.map((file) => disk.close(file)));
    const bytes = disk.allocate(BYTES);
    const write = (position: number) =>
      disk.writeMany(files.map((file) => ({ file, position, bytes, writesBack: true })));
    while (syncfsCalls === 0) {
      await (write(0) ?? Bun.sleep(5)); // until the writer thread runs, and the fdatasyncs have been measured
      await Promise.all(files.map((file) => disk.sync(file)));
    }
    fail();
    await write(2 * BYTES);
    const results = await Promise.allSettled([...files, ...files].map((file) => disk.sync(file)));
    expect(results.map(({ status }) => status)).toEqual([...all("rejected"), ...all("rejected")]);
  }, 120_000);
});
