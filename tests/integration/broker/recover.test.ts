/** `odradek recover`, `odradek verify` and the directory reader, on what a power loss leaves of a node. */
import { expect, test } from "bun:test";
import { FakeClock } from "../../../base/testing/fake-clock.ts";
import { recover } from "../../../src/cli/offline/recover.ts";
import { verify } from "../../../src/cli/offline/verify/command.ts";
import { openDataDirectory } from "../../../src/lib/data-directory.ts";
import { SegmentSplit } from "../../../storage/log/split-segment.ts";
import { createTopic, produce } from "./support/admin.ts";
import { MemoryNode } from "./support/memory-node.ts";

const SEGMENT = "/srv/data/orders-0/00000000000000000000.log";

async function running(settings = {}) {
  const node = await MemoryNode.start({ "log.dirs": "/srv/data", ...settings });
  await createTopic(node, "orders");
  for (let n = 0; n < 6; n++) await produce(node, "orders");
  return node;
}

async function run(command, disk, directory = "data", more = {}) {
  const clock = new FakeClock();
  const said = { out: "", err: "", exitCode: null };
  const print = (stream) => (text) => {
    said[stream] += text;
  };
  const terminal = { workingDirectory: "/srv", print: print("out"), printError: print("err") };
  void command({ directory, json: false, ...more }, { disk, clock, terminal, columns: null }).then((code) => {
    said.exitCode = code;
  });
  await clock.runUntil(() => said.exitCode !== null, 1);
  return said;
}

test("recover restores what only the journal has, durably, and leaves no journal", async () => {
  const node = await running();
  const image = node.disk.crashImage("none");
  const missing = node.disk.contentOf(SEGMENT).length - image.contentOf(SEGMENT).length;
  expect(missing).toBeGreaterThan(0);
  expect([...openDataDirectory("/srv/data", image).records()].map(({ offset }) => offset)).toEqual([0, 1, 2, 3, 4, 5]);
  const verified = await run(verify, image);
  expect([verified.exitCode, verified.out]).toEqual([
    3,
    expect.stringContaining(`${missing} bytes of records are only`),
  ]);
  expect(verified.out).toMatch(/needs odradek recover .*, \d+\.\d KiB\)\.\n$/);

  const out = `Replayed the journal of /srv/data: restored ${missing} bytes in 1 logs.\n`;
  expect(await run(recover, image)).toEqual({ out, err: "", exitCode: 0 });
  image.crash("none");
  expect(image.contentOf(SEGMENT)).toEqual(node.disk.contentOf(SEGMENT));
  expect((await run(verify, image)).out).not.toContain("journal");
  expect(await run(recover, image)).toMatchObject({ out: "/srv/data has no journal: nothing to do.\n", exitCode: 0 });
  await node.stop();
});

test("with odradek.journal.bytes=0 the segments have every record, and there is nothing to recover", async () => {
  const node = await running({ "odradek.journal.bytes": "0" });
  const image = node.disk.crashImage("none");
  expect(image.contentOf(SEGMENT)).toEqual(node.disk.contentOf(SEGMENT));
  expect((await run(recover, image)).out).toContain("has no journal");
  await node.stop();
});

test("recover fails for a directory in use, for one that is no log directory, and on a disk error", async () => {
  const node = await running();
  const failure = (err) => ({ out: "", err: expect.stringContaining(err), exitCode: 1 });
  expect(await run(recover, node.disk)).toEqual(failure("/srv/data is in use by a broker"));
  const image = node.disk.crashImage("none");
  expect(await run(recover, image, "none")).toEqual(failure("/srv/none does not exist"));
  expect(await run(recover, image, "/srv")).toEqual(failure("recover those inside it"));
  expect(await run(recover, image, "data/orders-0")).toEqual(failure("recover its parent"));
  image.fault = (operation) => (operation === "sync" ? "EIO" : null);
  expect(await run(recover, image)).toEqual(failure(SEGMENT));
  expect(image.info("/srv/data/odradek.journal.0")).not.toBeNull();
  await node.stop();
});

test("a journal that another broker has made stale is kept if it is the last copy, and can be printed", async () => {
  const node = await running();
  const image = node.disk.crashImage("none");
  for (const { name } of image.list("/srv/data/orders-0")) {
    if (name.endsWith(".deleted")) image.unlink(`/srv/data/orders-0/${name}`); // as every broker does when it loads
  }
  const kept = [...openDataDirectory("/srv/data", image).records()].length;
  expect(kept).toBeLessThan(6);
  const { err, exitCode } = await run(recover, image);
  expect([exitCode, err]).toEqual([1, expect.stringContaining(`missing from the segments (orders-0: ${6 - kept})`)]);
  image.crash("none");
  expect(await run(recover, image)).toMatchObject({ exitCode: 0, err: expect.stringContaining("is still kept") });
  const lines = (await run(recover, image, "data", { print: true })).out.trimEnd().split("\n");
  const stored = [...openDataDirectory("/srv/data", node.disk).records()].slice(kept);
  expect(lines.map((line) => JSON.parse(line))).toMatchObject(
    stored.map(({ offset, value }) => ({ topic: "orders", partition: 0, offset, value: value.toBase64() })),
  );
  await node.stop();
});

test("recover completes a split, so that no batch is in two segments", async () => {
  const node = await running();
  const { log } = node.broker.services.replicas.get("orders", 0);
  log.advanceLogStart(1, "records deleted");
  const names = (disk) => disk.list(log.directory).map(({ name }) => name);
  const written = Buffer.from(node.disk.contentOf(SEGMENT));
  let image = null;
  node.disk.fault = (operation) => {
    if (operation === "syncDirectory" && names(node.disk).some((name) => name.endsWith(".log.swap")))
      image ??= node.disk.crashImage({ below: (n) => n - 1 });
    return null;
  };
  const space = { pieceBytesMax: () => written.length / 2, frees: (_, move) => move().then(() => true) };
  await node.until(new SegmentSplit(log, { offset: 1, reason: "records deleted" }, () => false).run(space));
  const { out, exitCode } = await run(recover, image);
  image.crash("none");
  const logs = names(image).filter((name) => name.includes(".log"));
  expect(Buffer.concat(logs.sort().map((name) => image.contentOf(`${log.directory}/${name}`))).equals(written)).toBe(
    true,
  );
  expect(names(image).join()).not.toContain(".swap");
  expect([exitCode, out]).toEqual([0, expect.stringContaining("interrupted split or compaction of orders-0")]);
  await node.stop();
});
