import { afterAll, afterEach, expect, test } from "bun:test";
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, truncateSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import * as lmdb from "lmdb";
import { Prng } from "../../../base/prng.ts";
import { seedCount } from "../../../base/testing/long.ts";
import { seedsOf } from "../../../base/testing/model.ts";
import { concat, int32, int32Bytes } from "../bytes.ts";
import { MemoryDatabase } from "./database.ts";
import { DiskDatabase } from "./disk-database.ts";
import { LmdbDatabase } from "./lmdb-database.ts";
import { loadRocksDb } from "./rocksdb-addon.ts";

const home = mkdtempSync(join(tmpdir(), "odradek-disk-"));
afterAll(() => rmSync(home, { recursive: true }));
afterEach(() => delete process.env.ODRADEK_STREAMS_BUFFER_WRITES);

const newPath = () => join(mkdtempSync(join(home, "task-")), "store");
const enginesOf = (more = {}) => ({
  lmdb,
  lmdbBytesMax: 0,
  lmdbBytes: new Map(),
  loadRocksDb,
  warn: expect.unreachable,
  ...more,
});
const keyOf = (n, prefix = 1) => concat(Uint8Array.of(prefix), int32Bytes(n));
const digest = (bytes) => bytes && Bun.hash(bytes);
const text = (pair) => pair?.map(digest).join("=");
const rowsOf = (database) => database.scan(Uint8Array.of(0), Uint8Array.of(9), Infinity);

function fill(database, rows, value = int32Bytes(0)) {
  for (let n = 0; n < rows; n++) database.put(keyOf(n), value);
  database.commit();
}

/** The files as a killed process would leave them. */
function crashCopy(path) {
  const copy = newPath();
  cpSync(dirname(path), dirname(copy), { recursive: true });
  return copy;
}

test.each(seedsOf(seedCount(4, 40), 0))(
  "seed %d: a file of release 0.8 equals a map through migrations, and reopens at its last commit",
  async (seed) => {
    process.env.ODRADEK_STREAMS_BUFFER_WRITES = `${seed % 4 === 3}`;
    const random = new Prng(seed);
    const keys = seed % 2 ? 600 : 20;
    let [path, model] = [newPath(), new MemoryDatabase()];
    const old = new LmdbDatabase(lmdb, `${path}.mdb`);
    for (const each of [old, model]) fill(each, keys);
    await old.close();
    let [database, committed, stepsInRocksDb] = [new DiskDatabase(enginesOf(), path), rowsOf(model), 0];
    const pick = () => keyOf(random.below(keys), 1 + random.below(2));
    for (let step = 1; step <= 5_000; step++) {
      const [from, to] = [random.below(3) ? pick() : Uint8Array.of(1 + random.below(2)), pick()];
      const [kind, limit] = [random.below(6), 1 + random.below(5)];
      const key = (kind === 0 && model.scan(from, to, 1)[0]?.[0]) || pick();
      const value = Buffer.alloc(random.below(300) ? random.below(9) : 70_000, step);
      const [actual, expected] = [database, model].map((each) => {
        if (kind < 3) each.delete(key);
        else each.put(key, value);
        return [digest(each.get(to)), each.scan(from, to, limit).map(text), text(each.last(from, to))];
      });
      expect(actual).toEqual(expected);
      if (!existsSync(`${path}.mdb`)) stepsInRocksDb++;
      if (random.below(100) === 0) {
        database.commit();
        committed = rowsOf(model);
      } else if (step === 4_000) {
        for (const each of [database, model]) await each.clear();
        committed = [];
      } else if (step === 200 || random.below(900) === 0) {
        // A compaction may be changing the files of an open RocksDB, so the test below kills a process instead.
        if (existsSync(`${path}.mdb`)) path = crashCopy(path);
        await database.close();
        [database, model] = [new DiskDatabase(enginesOf(), path), new MemoryDatabase()];
        for (const pair of committed) model.put(...pair);
        expect(rowsOf(database).map(text)).toEqual(committed.map(text));
      }
    }
    await database.close();
    expect(stepsInRocksDb).toBeGreaterThan(0);
  },
);

test.each([0, 1, 6])("a process that is killed after commit %d leaves a whole commit", async (last) => {
  const path = newPath();
  const script = `const { DiskDatabase } = await import("./disk-database.ts");
    const engines = { ...(await import("./rocksdb-addon.ts")), lmdb: await import("lmdb") };
    const limits = { lmdbBytesMax: 50_000, lmdbBytes: new Map() };
    const database = new DiskDatabase({ ...engines, ...limits }, ${JSON.stringify(path)});
    for (let round = 0; round < 1_000; round++) {
      const value = Uint8Array.of(0, 0, round >> 8, round);
      for (let n = 0; n < 3_000; n++) database.put(Uint8Array.of(1, n, n >> 8), value);
      database.commit();
      if (round === ${last}) console.log("committed");
    }`;
  const child = Bun.spawn([process.execPath, "-e", script], { cwd: import.meta.dir, stdout: "pipe" });
  await child.stdout.getReader().read();
  child.kill("SIGKILL");
  await child.exited;
  const database = new DiskDatabase(enginesOf(), path);
  const rounds = rowsOf(database).map(([, value]) => int32(value, 0));
  await database.close();
  expect(rounds).toEqual(Array(3_000).fill(Math.max(last, rounds[0])));
});

test("a write-ahead log whose end a power loss has truncated opens at the commit before", async () => {
  const path = newPath();
  const database = new DiskDatabase(enginesOf(), path);
  for (const round of [1, 2, 3]) fill(database, 100, int32Bytes(round));
  const copy = crashCopy(path);
  await database.close();
  const log = join(
    `${copy}.rdb`,
    readdirSync(`${copy}.rdb`).find((name) => name.endsWith(".log")),
  );
  truncateSync(log, statSync(log).size - 100);
  const reopened = new DiskDatabase(enginesOf(), copy);
  expect(rowsOf(reopened).map(([, value]) => int32(value, 0))).toEqual(Array(100).fill(2));
  await reopened.close();
});

test("an unfinished copy does not pass for the store if the LMDB file is deleted", async () => {
  const path = newPath();
  const database = new DiskDatabase(enginesOf(), path);
  for (let n = 0; n < 100; n++) database.put(keyOf(n), int32Bytes(n));
  const copy = crashCopy(path);
  await database.close();
  rmSync(`${copy}.mdb`);
  const reopened = new DiskDatabase(enginesOf(), copy);
  expect(rowsOf(reopened)).toEqual([]);
  await reopened.close();
});

test("a small store stays in LMDB beside one that migrates", async () => {
  const engines = enginesOf({ lmdbBytesMax: 200_000 });
  const both = [newPath(), newPath()].map((path) => new DiskDatabase(engines, path));
  for (let round = 0; round < 4; round++) for (const at of [0, 1]) fill(both[at], at ? 3_000 : 300, Buffer.alloc(100));
  expect(both.map((each) => each.commitsByAppending)).toEqual([false, true]);
  for (const each of both) await each.close();
});

test("without the addon, a store starts again in LMDB and stays there, with warnings", async () => {
  const [path, warnings] = [newPath(), []];
  const before = new DiskDatabase(enginesOf(), path);
  fill(before, 100);
  await before.close();
  const database = new DiskDatabase(
    enginesOf({ loadRocksDb: () => new Error("missing"), warn: (line) => warnings.push(line) }),
    path,
  );
  expect(rowsOf(database)).toEqual([]);
  fill(database, 1_000);
  expect(rowsOf(database)).toHaveLength(1_000);
  expect(warnings).toEqual([expect.stringMatching(/^Discarding.*missing/), expect.stringMatching(/stays in LMDB/)]);
  await database.close();
});

test.skipIf(!existsSync("/proc/self/io"))("updates of random keys write less than three times their size", async () => {
  const [path, random] = [newPath(), new Prng(1)];
  const writtenBytes = () => Number(/wchar: (\d+)/.exec(readFileSync("/proc/self/io", "utf8"))[1]);
  const filled = new DiskDatabase(enginesOf(), path);
  fill(filled, 20_000, Buffer.alloc(200));
  await filled.close();
  const [database, before] = [new DiskDatabase(enginesOf(), path), writtenBytes()];
  for (let n = 1; n <= 2_000; n++) {
    database.put(keyOf(random.below(20_000)), crypto.getRandomValues(new Uint8Array(200)));
    if (n % 200 === 0) database.commit();
  }
  await database.close();
  expect((writtenBytes() - before) / (2_000 * 200)).toBeWithin(1, 3);
});
