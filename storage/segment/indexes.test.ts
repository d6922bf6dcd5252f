/** The three indexes of a segment against lists of their entries, also on a full disk, and their checks at startup. */
import { expect, test } from "bun:test";
import { modelTest, stepsOf } from "../../base/testing/model.ts";
import { putInt32, putInt64 } from "../../protocol/records/batch.ts";
import { indexName, logName, timeIndexName, txnIndexName } from "../files/names.ts";
import { batchAt, fixture } from "../testing/log-fixture.ts";
import { FilePool } from "./file-pool.ts";
import { indexFault } from "./index-check.ts";
import type { AbortedTransaction } from "./log-read.ts";
import { SegmentStore } from "./segment-store.ts";

const BASE = 100;

function store(segmentIndexBytes = 1_200) {
  const { disk, clock, options } = fixture({ segmentIndexBytes, indexIntervalBytes: 0 }, { path: "/data" });
  return { disk, clock, store: new SegmentStore(options, new FilePool(disk), () => {}) };
}

type Step = { kind: "append" | "truncate"; by: number } | { kind: "fill" | "free" | "flush" | "reopen" };

modelTest<null, Step>(
  "indexes have the entries that were appended and not truncated, whether those are in memory or in the file",
  {
    generate: (dice) => ({
      setup: null,
      steps: stepsOf<Step>(dice, 40, [
        [6, () => ({ kind: "append", by: dice.between(1, 3) })],
        [1, () => ({ kind: "truncate", by: dice.below(8) })],
        [4, () => ({ kind: dice.pick(["fill", "free", "flush", "reopen"]) })],
      ]),
    }),
    run({ steps }, { dice }) {
      const { disk, store: segments } = store();
      let segment = segments.open(BASE);
      segment.activate(false);
      let offsets: number[] = [];
      const aborted = (lastOffset: number): AbortedTransaction => ({
        producerId: 1,
        firstOffset: lastOffset - 2,
        lastOffset,
        lastStableOffset: 0,
      });
      for (const step of steps) {
        const last = offsets.at(-1) ?? BASE;
        if (step.kind === "append") {
          const offset = last + step.by;
          offsets.push(offset);
          segment.offsets.append(offset, 10 * offset);
          segment.times.maybeAppend(2 * offset, offset);
          segment.aborted.append(aborted(offset));
        } else if (step.kind === "truncate") {
          offsets = offsets.filter((offset) => offset < last - step.by);
          for (const index of [segment.offsets, segment.times, segment.aborted]) index.truncateTo(last - step.by);
        } else if (step.kind === "flush") segment.flushIndexes();
        else disk.fault = (operation) => (step.kind === "fill" && operation === "write" ? "ENOSPC" : null);
        if (step.kind === "reopen") {
          expect(segment.flushIndexes()).toBe(true);
          segment.seal();
          segment.close();
          segment = segments.open(BASE);
          segment.activate(false);
        }
        const probe = dice.between(BASE, last + 2);
        const [below, above] = [
          offsets.findLast((offset) => offset <= probe),
          offsets.find((offset) => offset >= probe),
        ];
        const collected: AbortedTransaction[] = [];
        segment.aborted.collect(probe, probe + 3, collected);
        expect({
          lookup: segment.offsets.lookup(probe),
          from: segment.offsets.offsetFrom(10 * probe),
          time: segment.times.lookup(2 * probe).offset,
          firstTime: segment.times.firstFrom(2 * probe)?.offset,
          free: [segment.offsets.freeEntries, segment.times.freeEntries],
          all: segment.aborted.all(),
          collected,
        }).toEqual({
          lookup: { offset: below ?? BASE, position: 10 * (below ?? 0) },
          from: above ?? null,
          time: below ?? BASE,
          firstTime: above,
          free: [150 - offsets.length, 99 - offsets.length],
          all: offsets.map(aborted),
          collected: offsets.filter((offset) => offset >= probe && offset - 2 < probe + 3).map(aborted),
        });
      }
    },
  },
  { seeds: 15 },
);

test("a long index finds its entries after most of them have left the memory", () => {
  const segment = store(80_000).store.open(BASE);
  segment.activate(false);
  for (let n = 1; n <= 6_000; n++) {
    segment.offsets.append(BASE + n, n);
    if (n % 500 === 0) segment.flushIndexes();
  }
  const wrong = Array.from({ length: 6_000 }, (_, n) => n).filter((n) => segment.offsets.entry(n).position !== n + 1);
  expect(wrong).toEqual([]);
});

const SIZE = batchAt(0).length;
const longer = (bytes: Uint8Array) => Uint8Array.of(...bytes, 0);

/** Three batches, of which the last two have index entries. */
test.each<[(base: number) => string, (bytes: Uint8Array) => unknown, string | null]>([
  [indexName, () => {}, null],
  [indexName, (bytes) => bytes.slice(0, 8), null],
  [indexName, () => new Uint8Array(), null],
  [indexName, longer, "not a multiple"],
  [indexName, (bytes) => putInt32(bytes, 12, 3 * SIZE), "past the end"],
  [indexName, (bytes) => putInt32(bytes, 12, SIZE), "do not increase"],
  [indexName, (bytes) => putInt32(bytes, 8, 0), "not above the base offset"],
  [indexName, (bytes) => putInt32(bytes, 8, 3), "the offset index has offset 103"],
  [timeIndexName, (bytes) => bytes.slice(0, 12).fill(0, 8), null],
  [timeIndexName, longer, "not a multiple"],
  [timeIndexName, (bytes) => putInt64(bytes, 12, 1), "do not increase"],
  [timeIndexName, (bytes) => putInt32(bytes, 20, -1), "below the base offset"],
  [timeIndexName, (bytes) => putInt32(bytes, 20, 3), "the time index has offset 103"],
  [txnIndexName, (bytes) => bytes.with(1, 1), "unsupported version 1"],
  [txnIndexName, (bytes) => putInt64(bytes, 18, BASE - 1), "below the base offset"],
  [txnIndexName, (bytes) => putInt64(bytes, 18, BASE + 2), null],
  [txnIndexName, (bytes) => putInt64(bytes, 18, BASE + 3), "the transaction index has offset 103"],
])("startup's check of indexes, case %#", (name, change, fault) => {
  const { disk, store: segments } = store();
  const written = segments.open(BASE);
  written.activate(false);
  for (let n = 0; n < 3; n++) written.append(batchAt(BASE + n, { timestamp: n }), BASE + n);
  written.aborted.append({ producerId: 1, firstOffset: 0, lastOffset: BASE, lastStableOffset: BASE + 1 });
  written.seal();
  const path = `/data/${name(BASE)}`;
  const bytes = disk.contentOf(path).slice();
  disk.plant(path, (change(bytes) as Uint8Array | undefined) ?? bytes);
  for (const nextBase of [BASE + 3, null]) {
    expect(indexFault(segments.open(BASE), nextBase)).toEqual(fault && expect.stringContaining(fault));
  }
});

test("a deleted segment keeps its files for file.delete.delay.ms, and then leaves nothing open", async () => {
  const { disk, clock, store: segments } = store();
  disk.plant(`/data/${txnIndexName(BASE)}.cleaned`, new Uint8Array(34));
  const segment = segments.openFresh(BASE, ".cleaned");
  segment.activate(false);
  segment.append(batchAt(BASE), BASE);
  disk.plant("/data/snapshot", new Uint8Array());
  segments.delete([segment], ["/data/snapshot"]);
  await clock.run(59_999);
  expect([segment.aborted.all(), disk.list("/data").length]).toEqual([[], 4]);
  await clock.run(5, 1);
  expect([disk.list("/data"), disk.openFiles]).toEqual([[], 0]);
});

test("a corrupt segment is not old by its timestamps, but it is once its file is", () => {
  const { disk, clock, store: segments } = store();
  disk.plant(`/data/${logName(BASE)}`, batchAt(BASE, { timestamp: 1 }).fill(0, -5));
  disk.setModified(`/data/${logName(BASE)}`, clock.nowMs());
  expect([100, 101].map((ms) => segments.open(BASE).isOlderThan(100, clock.nowMs() + ms))).toEqual([false, true]);
});
