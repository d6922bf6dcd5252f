/** A compacted log allows fewer checks, because its producer state came from removed batches. */
import { expect, test } from "bun:test";
import { CompactedLog } from "../testing/compacted-log.ts";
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

async function corruptionIn({ made: { disk }, log: { directory, name } }: CompactedLog): Promise<string[]> {
  const report = new VerifyReport();
  const unknown = { recoveryPoint: null, highWatermark: null, logStart: null, topicId: null, checkRecord: null };
  const breathe = async () => {};
  await verifyPartition({ disk, report, directory, name, clean: true, compacted: true, breathe, ...unknown });
  return report.findings.filter(({ severity }) => severity === "damage").map(({ message }) => message);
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
