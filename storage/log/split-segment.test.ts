/** Splits that meet an obstacle. space-model.test.ts has the others. */
import { expect, mock, test } from "bun:test";
import { reclaimLog } from "../log-dir/reclaim.ts";
import { append, finish, fixture, opened, silent } from "../testing/log-fixture.ts";

async function halfDeleted() {
  const warn = mock();
  const made = fixture({ retentionMs: -1 }, { logger: { ...silent, warn } });
  const log = await opened(made);
  for (let n = 0; n < 10; n++) append(log, { valueBytes: 10_000 });
  log.updateHighWatermark(10);
  log.advanceLogStart(5, "records deleted");
  const reclaim = (isStopped = () => false) =>
    finish(made.clock, reclaimLog(log, made.clock.nowMs(), { bytesMin: 1, copiedPerFreedMax: 8 }, isStopped));
  return { ...made, log, reclaim, warn };
}

test("a consumer that does not take its response is disconnected, and the space is freed", async () => {
  const { log, reclaim } = await halfDeleted();
  const read = log.read(5, 20_000, 10, true);
  read.hold();
  read.holder = { disconnect: () => read.release() };
  await reclaim();
  expect(log.local.segments.first.baseOffset).toBe(5);
});

test("a piece that is given up never looks complete without its indexes", async () => {
  const { log, disk, reclaim } = await halfDeleted();
  const isSwap = () => disk.list(log.directory).some(({ name }) => name.endsWith(".log.swap"));
  const atUnlink = new Set();
  disk.fault = (operation) => {
    if (operation === "unlink") atUnlink.add(isSwap());
    return null;
  };
  await reclaim(isSwap);
  expect([log.local.segments.first.baseOffset, ...atUnlink]).toEqual([0, false]);
});

test("a batch that is too large for the free space is reported once", async () => {
  const { disk, reclaim, warn } = await halfDeleted();
  disk.capacityBytes += 20_000 - disk.space("/data").usableBytes;
  await reclaim();
  await reclaim();
  expect(warn.mock.calls).toEqual([[expect.stringContaining("orders-0: Cannot free")]]);
});
