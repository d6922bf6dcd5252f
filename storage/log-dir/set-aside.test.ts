import { expect, test } from "bun:test";
import { defaultLogSettings } from "../settings.ts";
import { append, finish, fixture } from "../testing/log-fixture.ts";
import { LogDirectory } from "./log-dir.ts";
import { batchesSetAside } from "./set-aside.ts";

/** A log of ten batches in several segments. The limit is in batches too. */
async function begin(limit = 100) {
  const { disk, clock, options } = fixture();
  const settingsFor = () => ({ ...defaultLogSettings, segmentBytes: 300, segmentIndexBytes: 800 });
  const setAsideBytes = () => limit * batches[0].length;
  const open = () => finish(clock, LogDirectory.open({ ...options, path: "/data", settingsFor, setAsideBytes }));
  const directory = await open();
  const log = await finish(clock, directory.create("orders", 0, "TTTTTTTTTT-TTTTTTTTTTA"));
  const batches = Array.from({ length: 10 }, () => append(log));
  const keep = (offset, kind, isWanted = () => true) => finish(clock, log.setAside({ offset, kind, isWanted }));
  const kept = () =>
    disk
      .list("/data")
      .flatMap(({ name }) => /\.(\w+?_\d+)_.*-stray$/.exec(name)?.[1] ?? [])
      .sort();
  return { disk, clock, open, directory, batches, keep, kept };
}

test("the records from the offset on survive a power loss, and are no log that could come back", async () => {
  const { disk, open, batches, keep } = await begin();
  await keep(4, "committed");
  disk.crash("none");
  const directory = await open();
  const [{ name, kind }] = directory.setAside.all;
  expect(kind).toBe("committed");
  expect(Array.from(batchesSetAside(disk, `/data/${name}`), (bytes) => bytes.slice())).toEqual(batches.slice(4));
  expect(directory.straysOf("TTTTTTTTTT-TTTTTTTTTTA", 0)).toEqual([]);
});

test("unconfirmed records make room, oldest first, and committed ones never do", async () => {
  const { directory, keep, kept } = await begin(8);
  await keep(7, "unconfirmed");
  await keep(8, "unconfirmed");
  await keep(4, "committed");
  await keep(5, "unconfirmed");
  expect(await keep(6, "committed").catch(String)).toContain("odradek.set.aside.bytes");
  expect([kept(), directory.setAside.waiting]).toEqual([["committed_4", "unconfirmed_8"], ["orders-0"]]);
});

test("only unconfirmed records expire", async () => {
  const { clock, directory, keep, kept } = await begin();
  await keep(7, "unconfirmed");
  await keep(4, "committed");
  await finish(clock, directory.setAside.expire(clock.nowMs() + 6 * 86_400_000));
  expect(kept()).toHaveLength(2);
  await finish(clock, directory.setAside.expire(clock.nowMs() + 8 * 86_400_000));
  expect(kept()).toEqual(["committed_4"]);
});

test("a copy that is given up leaves nothing, and a limit of 0 keeps nothing", async () => {
  const [some, none] = [await begin(), await begin(0)];
  let calls = 0;
  await some.keep(0, "committed", () => ++calls < 5);
  await none.keep(0, "committed");
  expect([some.kept(), none.kept()]).toEqual([[], []]);
});
