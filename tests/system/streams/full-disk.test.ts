/** A `state.dir` on a file system in memory that is really full. Only root can mount it. */
import { afterAll, afterEach, expect, test } from "bun:test";
import { cpSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { StateDirectory } from "../../../src/streams/state/state-directory.ts";
import { has, temporary } from "../../harness/place.ts";

const place = temporary("streams-full");
const isMounted = has("mount") && Bun.spawnSync(["mount", "-t", "tmpfs", "-o", "size=4m", "tmpfs", place.path]).success;
const filler = join(place.path, "filler");
const fill = () => expect(() => writeFileSync(filler, new Uint8Array(5 << 20))).toThrow("ENOSPC");

afterEach(() => {
  for (const name of readdirSync(place.path)) rmSync(join(place.path, name), { recursive: true });
});
afterAll(() => {
  if (isMounted) Bun.spawnSync(["umount", "--lazy", place.path]);
  place.remove();
});

test.skipIf(!isMounted)("a new state directory or store on a full disk fails with that cause", async () => {
  const directory = await StateDirectory.lock(place.path, "first");
  fill();
  expect(() => directory.database("0_0", "counts")).toThrow(/counts.mdb: its disk is full/);
  await expect(StateDirectory.lock(place.path, "second")).rejects.toThrow(/second: its disk is full/);
  await directory.release();
});

test.skipIf(!isMounted)("a checkpoint that fills the disk names that cause, and keeps the one before", async () => {
  const directory = await StateDirectory.lock(place.path, "app");
  const [kept, lost] = [Uint8Array.of(1), Uint8Array.of(2)];
  const database = directory.database("0_0", "counts");
  database.put(kept, kept);
  database.commit();
  database.put(lost, new Uint8Array(5 << 20));
  expect(() => database.commit()).toThrow(/counts.mdb: its disk is full/);
  await database.close();
  const reopened = directory.database("0_0", "counts");
  expect([reopened.get(kept), reopened.get(lost)]).toEqual([kept, undefined]);
  await reopened.close();
  await directory.release();
});

test.skipIf(!isMounted)("RocksDB names a full disk too, and a new process finds the commit before", async () => {
  const directory = await StateDirectory.lock(place.path, "large", { lmdbBytesMax: 0 });
  const [kept, lost] = [Uint8Array.of(1), Uint8Array.of(2)];
  const database = directory.database("0_0", "counts");
  for (let n = 0; n < 100; n++) database.put(kept, kept);
  database.commit();
  fill();
  database.put(lost, new Uint8Array(1 << 20));
  expect(() => database.commit()).toThrow(/counts.rdb: its disk is full/);
  await database.close().catch(() => {});
  rmSync(filler);
  cpSync(join(directory.path, "0_0"), join(directory.path, "0_1"), { recursive: true });
  // In the same process the store starts empty, and is restored.
  const emptied = directory.database("0_0", "counts");
  expect(emptied.get(kept)).toBeUndefined();
  await emptied.close();
  const reopened = directory.database("0_1", "counts");
  expect([reopened.get(kept), reopened.get(lost)]).toEqual([kept, undefined]);
  await reopened.close();
  await directory.release();
});

test.skipIf(!isMounted)("a store whose migration fills the disk goes on in LMDB", async () => {
  const warnings = [];
  const directory = await StateDirectory.lock(place.path, "copy", {
    lmdbBytesMax: 0,
    warn: (line) => warnings.push(line),
  });
  const database = directory.database("0_0", "counts");
  for (let n = 0; n < 1_000; n++) database.put(Uint8Array.of(1), new Uint8Array(10_000));
  database.commit();
  expect(warnings).toEqual([expect.stringMatching(/stays in LMDB.*disk is full/)]);
  expect(readdirSync(join(directory.path, "0_0")).sort()).toEqual(["counts.mdb", "counts.mdb-lock"]);
  await database.close();
  await directory.release();
});
