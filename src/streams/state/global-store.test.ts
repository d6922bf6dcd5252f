import { expect, test } from "bun:test";
import { withHooks } from "../serde-hooks.ts";
import { Serdes } from "../serdes.ts";
import { MemoryDatabase } from "./database.ts";
import { globalStore, UndecodableRecord } from "./global-store.ts";

/** "k" and "K" are two encodings of one key. */
const anyCase = withHooks(
  { ...Serdes.String() },
  { stableKey: (key) => (key === "?" ? null : Buffer.from(key.toLowerCase())) },
);

function tableOf(database, keySerde = Serdes.String(), valueSerde = Serdes.Json()) {
  const spec = { source: { topics: ["names"] }, store: { kind: "keyValue", name: "names", keySerde, valueSerde } };
  const store = globalStore(spec, database);
  const follow = (key, value, partition = 0, timestamp = 0) => {
    store.follow({ key: Buffer.from(key), value: value && Buffer.from(value), partition, timestamp });
    return store.get("k")?.value ?? null;
  };
  return { store, follow };
}

test("within a partition the later record wins, and between two encodings' partitions the later timestamp", () => {
  const { store, follow } = tableOf(new MemoryDatabase(), anyCase);
  expect([follow("k", "1", 0, 20), follow("k", "2", 0, 10), follow("K", "3", 1, 9)]).toEqual([1, 2, 2]);
  expect([follow("K", null, 1, 10), follow("k", "4", 0, 9), store.get("?")]).toEqual([null, null, null]);
});

test("a plain key takes every record, and one that cannot be decoded changes nothing", () => {
  const { store, follow } = tableOf(new MemoryDatabase());
  expect([follow("k", "1", 0, 20), follow("k", "2", 1, 10)]).toEqual([1, 2]);
  expect(() => follow("k", "{")).toThrow(UndecodableRecord);
  expect(store.get("k").value).toBe(2);
});

test("a local file is used only if its rows are as this process would store them", async () => {
  const fileWith = (key, value) => {
    const database = new MemoryDatabase();
    tableOf(database).store.bytes.put(Buffer.from(key), Buffer.from(value), 0);
    return database;
  };
  let [isLoaded, reads] = [false, 0];
  const counting = { deserialize: () => reads++ };
  const load = () => Bun.sleep(0).then(() => (isLoaded = true));
  const loading = { load, deserialize: () => expect(isLoaded).toBe(true) };
  const followed = new MemoryDatabase();
  tableOf(followed).follow("k", "1");
  const isUsable = (...args) => tableOf(...args).store.loadRows();
  expect(await isUsable(fileWith("k", "1"), anyCase)).toBe(true);
  expect(await isUsable(fileWith("K", "1"), anyCase)).toBe(false);
  expect(await isUsable(fileWith("k", "{"))).toBe(false);
  expect([await isUsable(followed, undefined, counting), reads]).toEqual([true, 0]);
  expect([await isUsable(followed, undefined, loading), isLoaded]).toEqual([true, true]);
});
