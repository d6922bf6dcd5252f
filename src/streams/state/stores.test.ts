import { afterAll, describe, expect, test } from "bun:test";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Worker } from "node:worker_threads";
import { Prng } from "../../../base/prng.ts";
import { stringSerde } from "../serdes.ts";
import { ByteStore } from "./byte-store.ts";
import { MemoryDatabase } from "./database.ts";
import { ExpiringByteStore } from "./expiring-store.ts";
import { StateDirectory } from "./state-directory.ts";
import { StateStore } from "./state-store.ts";
import { VersionedByteStore } from "./versioned-store.ts";

const home = mkdtempSync(join(tmpdir(), "odradek-stores-"));
afterAll(() => rmSync(home, { recursive: true }));

function storeOf(database, more = {}) {
  const spec = { name: "s", kind: "keyValue", keySerde: stringSerde, valueSerde: stringSerde, isCached: true, ...more };
  const host = { origin: null, cacheBytes: 0 };
  return new StateStore({ spec, bytes: new ByteStore(database, spec), topic: "t", host, usesCache: true, log() {} });
}

const pairs = (entries) => Array.from(entries, ({ key, value }) => [key, value]);
const LONG = "m".repeat(5_000);

describe.each(["memory", "lmdb", "rocksdb"])("in %s", (kind) => {
  async function withDatabase(use) {
    if (kind === "memory") return use(new MemoryDatabase());
    const directory = await StateDirectory.lock(
      home,
      crypto.randomUUID(),
      kind === "rocksdb" ? { lmdbBytesMax: 0 } : {},
    );
    const database = directory.database("0_0", "s");
    for (let n = 0; n < 100; n++) database.put(Uint8Array.of(0), Uint8Array.of(0));
    database.commit();
    expect(database.commitsByAppending).toBe(kind === "rocksdb");
    await use(database);
    await database.close();
    await directory.release();
  }

  test("a key-value store equals a map, with empty and long keys, before and after flushes", () =>
    withDatabase((database) => {
      const store = storeOf(database);
      const random = new Prng(1);
      const keys = [
        "",
        "a",
        "ab",
        "b",
        LONG,
        `${LONG}x`,
        `${LONG}y`,
        "z",
        ...Array.from({ length: 30 }, (_, n) => `n${n}`),
      ];
      const model = new Map();
      const pick = () => keys[random.below(keys.length)];
      for (let step = 0; step < 1_500; step++) {
        const [key, value] = [pick(), random.below(4) === 0 ? null : `v${step}`];
        store.put(key, value, step);
        if (value === null) model.delete(key);
        else model.set(key, value);
        if (random.below(4) === 0) store.flush();
        if (random.below(30) === 0 && !store.flush()) store.clearCache();
        const [from, to] = [pick(), pick()];
        expect(store.get(from)?.value).toBe(model.get(from));
        const expected = [...model].filter(([each]) => each >= from && each <= to);
        expect(pairs(store.range(from, to)).sort()).toEqual(expected.sort());
      }
    }));

  test("a versioned store equals a list of all versions within its history, and deletes the rest", () =>
    withDatabase((database) => {
      const store = new VersionedByteStore(database, { kind: "versioned", retentionMs: 50 });
      const random = new Prng(1);
      const keys = ["", "a", "a\0", LONG].map((key) => ({ bytes: Buffer.from(key), versions: new Map() }));
      let observedMs = 0;
      for (let now = 100; now < 2_000; now++) {
        const { bytes, versions } = keys[random.below(keys.length)];
        const [timestamp, value] = [now - random.below(70), random.below(4) === 0 ? null : `v${now}`];
        store.put(bytes, value && Buffer.from(value), timestamp);
        if (timestamp >= observedMs - 50) versions.set(timestamp, value);
        observedMs = Math.max(observedMs, timestamp);
        const asOfMs = observedMs - random.below(51);
        const found = store.asOf(bytes, asOfMs);
        const validFrom = Math.max(...[...versions.keys()].filter((each) => each <= asOfMs));
        expect(found && Buffer.from(found.value).toString()).toBe(versions.get(validFrom) ?? null);
      }
      expect(database.scan(Uint8Array.of(1), Uint8Array.of(4), 10_000).length).toBeLessThan(100);
    }));

  test("a window store keeps keys apart that are prefixes of each other, and deletes what has expired", () =>
    withDatabase((database) => {
      const store = storeOf(database, { kind: "window", windowSizeMs: 1_000, retentionMs: 120_000, isCached: false });
      for (let start = 0; start < 600_000; start += 1_000) {
        for (const key of ["a", "a\0", LONG]) store.put({ key, window: { start } }, `${start}`, start);
      }
      for (const key of ["a", LONG]) {
        expect(pairs(store.windows(key, 0, 481_000))).toEqual(
          [480_000, 481_000].map((start) => [{ key, window: { start, end: start + 1_000 } }, `${start}`]),
        );
      }
      expect([...store.windows(null, 0, Infinity)]).toHaveLength(3 * 120);
      expect(database.scan(Uint8Array.of(1), Uint8Array.of(2), 10_000)).toHaveLength(3 * 180);
    }));
});

test("a store on disk reopens at its last checkpoint", async () => {
  const directory = await StateDirectory.lock(home, "reopened");
  const store = storeOf(directory.database("0_0", "s"), { isCached: false });
  store.put("k", "committed", 1);
  store.bytes.checkpoint({ topicId: "id", offsets: [7] });
  store.put("k", "aborted", 2);
  await store.bytes.close();
  const again = storeOf(directory.database("0_0", "s"));
  expect([again.bytes.load(), again.get("k")]).toMatchObject([{ offsets: [7] }, { value: "committed", timestamp: 1 }]);
  await again.bytes.close();
  const windowed = storeOf(directory.database("0_0", "s"), { kind: "window", retentionMs: 1 });
  expect(windowed.bytes.load()).toBeNull();
  await windowed.bytes.close();
  await directory.release();
});

test("a directory belongs to one process, until that is killed", async () => {
  const script = `const { StateDirectory } = await import(${JSON.stringify(join(import.meta.dir, "state-directory.ts"))});
    globalThis.kept = await StateDirectory.lock(${JSON.stringify(home)}, "shared");
    console.log(kept.processId);
    setTimeout(() => {}, 60_000);`;
  const child = Bun.spawn([process.execPath, "-e", script], { stdout: "pipe" });
  const processId = Buffer.from((await child.stdout.getReader().read()).value)
    .toString()
    .trim();
  const second = await StateDirectory.lock(home, "shared");
  child.kill("SIGKILL");
  await child.exited;
  const successor = await StateDirectory.lock(home, "shared");
  expect([second.path, successor.path].map((path) => path.slice(-10))).toEqual(["instance-1", "instance-0"]);
  expect(successor.processId).toBe(processId);
  await Promise.all([second.release(), successor.release()]);
});

test("a worker thread takes a directory of its own", async () => {
  const own = await StateDirectory.lock(home, "threads");
  const script = `import(${JSON.stringify(join(import.meta.dir, "state-directory.ts"))}).then(async ({ StateDirectory }) => {
    const directory = await StateDirectory.lock(${JSON.stringify(home)}, "threads");
    await directory.release();
    require("node:worker_threads").parentPort.postMessage(directory.path);
  });`;
  const [path] = await once(new Worker(script, { eval: true }), "message");
  await own.release();
  expect([own.path, path].map((each) => each.slice(-10))).toEqual(["instance-0", "instance-1"]);
});

test.each([
  ["a time to live", ExpiringByteStore, 1, 2 * 3],
  ["versions", VersionedByteStore, 2, 3 * 3 + 5],
])("a store with %s counts its index among the writes that call for a checkpoint", (_, Store, writes, bytes) => {
  const [plain, indexed] = [ByteStore, Store].map((Kind) => {
    const store = new Kind(new MemoryDatabase(), { kind: "keyValue", retentionMs: 10 });
    store.put(Buffer.from("key"), Buffer.from("value"), 1);
    return store;
  });
  expect([indexed.pendingWrites - plain.pendingWrites, indexed.pendingBytes - plain.pendingBytes]).toEqual([
    writes,
    bytes,
  ]);
});
