/** Fails each disk operation of a workload once. No fsynced record is lost, and only EIO takes the logs offline. */
import { expect, test } from "bun:test";
import type { DiskError } from "../../base/ports.ts";
import { LogDirectory } from "../log-dir/log-dir.ts";
import { allBytes, append, type Fixture, finish, fixture } from "../testing/log-fixture.ts";

const topicId = "S7lkWmYJQbS8F3X3Ho0dCw";

interface Outcome {
  acknowledged: number;
  readonly errors: string[];
}

async function open(made: Fixture, onOffline: (directory: LogDirectory, error: DiskError) => void) {
  const { disk, clock } = made;
  const { random, logger, settings } = made.options;
  const opening = LogDirectory.open({
    disk,
    clock,
    random,
    logger,
    path: "/data",
    settingsFor: () => settings,
    onOffline,
  });
  return finish(clock, opening);
}

/** Appends, syncs, rolls, checkpoints, truncates, deletes and closes; stops at the first error. */
async function work(made: Fixture, outcome: Outcome): Promise<void> {
  const directory = await open(made, (_, error) => outcome.errors.push(`offline ${error.code}`));
  const log = await directory.create("orders", 0, topicId);
  outcome.acknowledged = Math.max(outcome.acknowledged, log.durableOffset);
  for (let i = 0; i < 12; i++) {
    append(log, { count: 2, producerId: 5, producerEpoch: 0, baseSequence: 2 * i, epoch: 1 + Math.floor(i / 5) });
    if (i % 3 !== 2) continue;
    await log.sync();
    outcome.acknowledged = log.durableOffset;
    log.updateHighWatermark(log.durableOffset);
    await directory.checkpoint();
  }
  outcome.acknowledged = 20; // the truncated records are no longer expected
  await log.truncateTo(20);
  append(log, { count: 2, epoch: 9 });
  await log.sync();
  outcome.acknowledged = 22;
  await directory.maintain(made.clock.nowMs());
  made.clock.advance(60_000);
  await directory.close(3);
}

test.each(["EIO", "ENOSPC"])("each operation fails once with %s", async (code) => {
  let failed = true;
  let total = 0;
  for (let n = 1; failed; n++) {
    const made = fixture({ segmentBytes: 500, retentionBytes: 900, retentionMs: -1 });
    const outcome: Outcome = { acknowledged: 0, errors: [] };
    let count = 0;
    let isRead = false;
    failed = false;
    made.disk.fault = (operation) => {
      if (code === "ENOSPC" && !/^(write|sync|makeDirectory)/.test(operation)) return null;
      count++;
      if (count !== n) return null;
      failed = true;
      isRead = operation === "read"; // a shorter read is tried next, which succeeds
      return code;
    };
    await finish(made.clock, work(made, outcome)).catch((error) => outcome.errors.push(String(error)));
    if (!failed) break;
    total = n;
    made.disk.fault = () => null;
    made.clock.dropTimers();
    made.disk.crash();
    if (code === "EIO" && !isRead) expect(outcome.errors.length).toBeGreaterThan(0);
    else expect(outcome.errors).not.toContain("offline ENOSPC");
    const directory = await open(made, () => {});
    expect([...directory.corruptLogs.values()]).toEqual([]);
    const log = await directory.create("orders", 0, topicId);
    expect(log.logEndOffset).toBeGreaterThanOrEqual(outcome.acknowledged);
    if (log.logEndOffset > log.logStartOffset) expect(allBytes(log).length).toBeGreaterThan(0);
  }
  expect(total).toBeGreaterThan(code === "EIO" ? 150 : 50);
});
