import { expect, test } from "bun:test";
import { Prng } from "../../../base/prng.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { FetchedRecords } from "../../client/requests/fetched-records.ts";
import { PartitionScan } from "./partition-scan.ts";
import { Skim } from "./skim.ts";

/** Its batches leave gaps, as after compaction, and the range ends within the log. */
function randomLog(random, partition) {
  const batches = [];
  const records = [];
  for (let offset = 0, count = 0; count < 5; count++, offset += random.below(3)) {
    const own = Array.from({ length: 1 + random.below(6) }, () => ({
      timestamp: random.below(20),
      key: null,
      value: null,
    }));
    records.push(...own.map(({ timestamp }, at) => ({ partition, offset: offset + at, timestamp })));
    batches.push({ bytes: buildBatch(own, { baseOffset: offset }), end: offset + own.length });
    offset += own.length;
  }
  const [low, high] = [random.below(4), batches.at(-1).end - random.below(4)];
  const scan = new PartitionScan(partition, low, high, false, { count: 1, countMax: 1, bytes: 1 });
  return { batches, scan, records: records.filter(({ offset }) => offset >= low && offset < high) };
}

test("a skim visits the earliest next record each time, and leaves exactly the rest to the search", async () => {
  const endings = new Set();
  for (let seed = 1; seed <= 300; seed++) {
    const random = new Prng(seed);
    const logs = Array.from({ length: 1 + random.below(3) }, (_, partition) => randomLog(random, partition));
    const fetch = async (partition, fetchOffset) => {
      const { bytes } = logs[partition].batches.find(({ end }) => end > fetchOffset);
      const fault = random.below(30);
      const records = fault === 0 ? bytes.with(-1, 0xff) : bytes;
      const fetched = { topic: "t", partition, fetchOffset, records, abortedTransactions: null, checkCrcs: true };
      return fault === 1 ? null : new FetchedRecords(fetched);
    };
    const skim = new Skim(
      logs.map(({ scan }) => scan),
      fetch,
    );
    while (await skim.fill()) {
      skim.visit(({ offset, timestamp }, partition) => {
        const heads = logs.flatMap(({ records }) => records.slice(0, 1));
        expect({ partition, offset, timestamp }).toEqual(heads.sort((a, b) => a.timestamp - b.timestamp)[0]);
        if (random.below(5) === 0) return false;
        logs[partition].lastVisited = logs[partition].records.shift().offset;
        return true;
      });
    }
    skim.confirm();
    for (const [partition, { scan, records }] of logs.entries()) {
      expect(scan.position, `seed ${seed}, partition ${partition}`).toBeLessThanOrEqual(records[0]?.offset ?? scan.end);
      expect(scan.position).toBeGreaterThan(logs[partition].lastVisited ?? -1);
    }
    endings.add(logs.every(({ scan }) => scan.isRead));
  }
  expect(endings.size).toBe(2);
});
