/** A split truncates a file whose pages a real socket still refers to. */
import { expect, onTestFinished, test } from "bun:test";
import { mkdtempSync, rmSync, statfsSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Log } from "../../../../storage/log/log.ts";
import { SegmentSplit } from "../../../../storage/log/split-segment.ts";
import { append, fixture } from "../../../../storage/testing/log-fixture.ts";
import { BunClock } from "../bun-clock.ts";
import { BunDisk } from "./bun-disk.ts";
import { loadSystemCalls } from "./bun-mmap.ts";

const TMPFS = 0x01021994;
const hasDirectIo = process.platform === "linux" && statfsSync(tmpdir()).type !== TMPFS;

test.if(hasDirectIo)("a consumer that reads its socket long after a split gets the batches unchanged", async () => {
  const folder = mkdtempSync(join(tmpdir(), "odradek-split-"));
  const ports = { disk: new BunDisk(loadSystemCalls()), clock: new BunClock() };
  const log = await Log.open({ ...fixture().options, ...ports, path: join(folder, "orders-0") });
  const written = Buffer.concat(Array.from({ length: 10 }, () => append(log, { valueBytes: 3_000 })));
  log.updateHighWatermark(10);
  const accepted = Promise.withResolvers();
  const complete = Promise.withResolvers();
  let received = Buffer.alloc(0);
  const data = (_, bytes) => {
    received = Buffer.concat([received, bytes]);
    if (received.length === written.length) complete.resolve();
  };
  const server = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { open: accepted.resolve, data() {} } });
  onTestFinished(() => {
    server.stop(true);
    log.local.abandon();
    rmSync(folder, { recursive: true });
  });
  const consumer = await Bun.connect({ hostname: "127.0.0.1", port: server.port, socket: { data } });
  consumer.pause();
  const read = log.read(0, written.length, 10, true);
  read.hold();
  expect(read.sendTo((await accepted.promise).fd, 0, written.length)).toBe(written.length);
  read.release();
  log.local.segments.first.sent = null; // as after a minute, or a restart

  const space = { pieceBytesMax: () => 10_000, frees: (_, move) => move().then(() => true) };
  await new SegmentSplit(log, { offset: 2, reason: "records deleted" }, () => false).run(space);
  expect([log.local.segments.baseOffsets(), received.length]).toEqual([[2, 4, 7, 10], 0]);
  consumer.resume();
  await complete.promise;
  expect(received.equals(written)).toBe(true);
  expect(Buffer.from(log.readCopy(2, 1 << 20, 10, true))).toEqual(
    written.subarray((written.length / 10) * 2, (written.length / 10) * 4),
  );
});
