/** A compacted log allows fewer checks, because its producer state came from removed batches. */

import { expect, test } from "bun:test";
import * as batch from "../../protocol/records/batch.ts";
import { readRecords } from "../../protocol/records/cursor.ts";
import { withZeroDeltas } from "../../protocol/testing/zero-deltas.ts";
import { CompactedLog } from "../testing/compacted-log.ts";
import { allBytes, append, batchAt, finish, fixture, opened } from "../testing/log-fixture.ts";
import { markerAt } from "../testing/special-batches.ts";
import { verifyPartition } from "./partition.ts";
import { VerifyReport } from "./report.ts";

/** Has transactions before and after the first dirty offset. */
async function closedAfterCompaction(): Promise<CompactedLog> {
  const run = new CompactedLog(1, { keys: 200, transactions: true });
  await run.start();
  for (let n = 0; n < 300; n++) run.write();
  await run.sync();
  expect(await run.compact()).toBe(true);
  for (let n = 0; n < 50; n++) run.write();
  await run.finish(run.log.close());
  return run;
}

async function findingsIn({ made: { disk }, log: { directory, name } }: CompactedLog, options = {}) {
  const report = new VerifyReport();
  const unknown = { recoveryPoint: null, highWatermark: null, logStart: null, topicId: null, checkRecord: null };
  const breathe = async () => {};
  await verifyPartition({
    disk,
    report,
    directory,
    name,
    clean: true,
    compacted: true,
    breathe,
    ...unknown,
    ...options,
  });
  return report.findings;
}

async function corruptionIn(run: CompactedLog): Promise<string[]> {
  return (await findingsIn(run)).filter(({ severity }) => severity === "damage").map(({ message }) => message);
}

test("producer snapshots may refer to batches that compaction has removed", async () => {
  expect(await corruptionIn(await closedAfterCompaction())).toEqual([]);
});

test("a lost index of aborted transactions is found in a compacted log too", async () => {
  const run = await closedAfterCompaction();
  const { disk } = run.made;
  for (const { name } of disk.list(run.log.directory)) {
    if (name.endsWith(".txnindex")) disk.unlink(`${run.log.directory}/${name}`);
  }
  expect(await corruptionIn(run)).toContainEqual(
    expect.stringContaining("no entry for the transaction that was aborted"),
  );
});

test("the entry of a transaction below the log start must not hide the entries after it", async () => {
  const made = fixture();
  const log = await opened(made);
  for (const producerId of [1, 2])
    append(log, { producerId, producerEpoch: 0, baseSequence: 0, isTransactional: true });
  for (const producerId of [1, 2]) log.append(markerAt(log.logEndOffset, "ABORT", { producerId }), "coordinator");
  log.updateHighWatermark(4);
  log.advanceLogStart(1, "records deleted");
  await finish(made.clock, log.close());
  const findings = () => findingsIn({ made, log }, { compacted: false, logStart: 1 });
  expect(await findings()).toEqual([]);
  const path = `${log.directory}/00000000000000000000.txnindex`;
  const bytes = made.disk.contentOf(path).slice();
  batch.putInt64(bytes, 26, 4); // the last stable offset, which was 1
  made.disk.plant(path, bytes);
  expect(await findings()).toMatchObject([{ severity: "damage", message: expect.stringContaining("offset 4;") }]);
});

/** Has batches of three records whose offset deltas are all 0, with seven keys in turn. */
async function writtenByOldSarama(): Promise<CompactedLog> {
  const run = new CompactedLog(1, { keys: 7, transactions: false });
  await run.start();
  for (let n = 0; n < 100; n++) run.log.append(withZeroDeltas(batchAt(3 * n, { count: 3 })), "replication");
  await run.finish(run.log.sync());
  run.log.updateHighWatermark(300);
  return run;
}

test("offset deltas that are all 0 get one note", async () => {
  const run = await writtenByOldSarama();
  await run.finish(run.log.close());
  const findings = await findingsIn(run);
  expect(findings).toMatchObject([{ severity: "note", message: expect.stringContaining("wrong offset deltas") }]);
});

test("compaction keeps the last value of each key in batches whose offset deltas are all 0", async () => {
  const run = await writtenByOldSarama();
  const cleanedEnd = run.log.segments.active.baseOffset;
  expect(await run.compact()).toBe(true);
  const bytes = allBytes(run.log);
  const values: string[] = [];
  for (let at = 0; at < bytes.length && batch.baseOffset(bytes, at) < cleanedEnd; at += batch.sizeBytes(bytes, at)) {
    for (const { value } of readRecords(bytes.subarray(at))) values.push(Buffer.from(value ?? []).toString());
  }
  expect(values).toEqual(Array.from({ length: 7 }, (_, n) => `v${cleanedEnd - 7 + n}`.padEnd(10, ".")));
  await run.finish(run.log.close());
  expect(await corruptionIn(run)).toEqual([]);
});
