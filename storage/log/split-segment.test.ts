/** Splits that meet an obstacle. space-model.test.ts has the others. */
import { expect, mock, test } from "bun:test";
import { reclaimLog } from "../log-dir/reclaim.ts";
import { SplitGuard } from "../log-dir/split-guard.ts";
import { append, finish, fixture, opened, silent } from "../testing/log-fixture.ts";

async function halfDeleted() {
  const warn = mock();
  const made = fixture({ retentionMs: -1 }, { logger: { ...silent, warn } });
  const log = await opened(made);
  for (let n = 0; n < 10; n++) append(log, { valueBytes: 10_000 });
  log.updateHighWatermark(10);
  const usableBytes = () => made.disk.space("/data").usableBytes;
  const guard = new SplitGuard({ ...made.options, usableBytes, appendedBytes: () => 0, expedite() {} });
  const effort = { bytesMin: 1, copiedPerFreedMax: 8, limitedBy: "disk" };
  const reclaim = (isStopped = () => false, start = {}) => {
    const findStart = async () => ({ offset: 5, reason: "retention size", ...start });
    return finish(made.clock, reclaimLog(log, findStart, effort, guard, isStopped));
  };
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

test("the log start stays if a split would copy too much, or a reader returns during the copy", async () => {
  const { log, reclaim } = await halfDeleted();
  await reclaim(undefined, { offset: 1 });
  await reclaim(undefined, { isStillAllowed: () => log.segmentCount === 1 });
  expect(log.logStartOffset).toBe(0);
});
