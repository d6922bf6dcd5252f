/** Reads one page of records: forward from a position, or the newest ones. */

import { bodyOf } from "../../../common/http/errors.ts";
import { limits } from "../../../common/http/limits.ts";
import type { Pieces } from "../../../common/http/response.ts";
import { cursorOf } from "../../search/cursor.ts";
import type { Records } from "../api-types.ts";
import type { KeptRecord, Separator } from "./codec.ts";
import { byTime, type Range, type RoundOptions, rewind, type Scanner } from "./scanner.ts";

interface Found {
  readonly records: KeptRecord[];
  readonly stopped: Records["stopped"];
}

/** The newest records are searched backward, in windows that grow from this many offsets. */
const FIRST_WINDOW = 8;
const FETCH_BYTES = 4 << 20;
/** For each record of a page. A partition gets a quarter of a fetch, so this expects records of 256 bytes. */
const EXPECTED_FETCH_BYTES = 1 << 10;

const COMMA = 0x2c;

/** Returns `Records` as JSON. @throws KafkaError */
export async function readRecords(scanner: Scanner, topic: string): Promise<Pieces> {
  const { query } = scanner;
  const { limit = 100 } = query;
  const ranges = await scanner.open(topic);
  const read = query.from === "latest" && query.cursor === undefined ? readNewest : readForward;
  const { records, stopped } = await read(scanner, ranges, limit);
  scanner.holdOnly(records);
  const unread = [...scanner.offline].map(([partition, failure]) => ({ partition, ...bodyOf(failure) }));
  const isIncomplete = unread.length > 0 && stopped === "end";
  // A client that reads until the end gets an error to wait on, once only the offline partitions are left.
  if (isIncomplete && records.length === 0) throw scanner.offline.values().next().value;
  const rest: Omit<Records, "records"> = {
    cursor: cursorOf(scanner.topicId, ranges),
    stopped: isIncomplete ? "incomplete" : stopped,
    scannedRecords: scanner.scannedRecords,
    ...(unread.length > 0 && { unread }),
    ...(scanner.deleted.length > 0 && { deleted: scanner.deleted }),
  };
  return pageJson(scanner, records, rest);
}

const withCommas: Separator = (sink, _, index) => {
  if (index > 0) sink.byte(COMMA);
};

function* pageJson({ keeper }: Scanner, records: readonly KeptRecord[], rest: Omit<Records, "records">): Pieces {
  yield '{"records":[';
  yield* keeper.json(records, withCommas);
  yield `],${JSON.stringify(rest).slice(1)}`;
}

/**
 * Reads rounds until the ranges end, the scan limit is reached, or `countLeft` is 0. `first` overrides options of the
 * first round. @throws KafkaError
 */
async function* rounds(
  scanner: Scanner,
  ranges: readonly Range[],
  countLeft: () => number,
  first: Partial<RoundOptions> = {},
) {
  for (let overrides = first; countLeft() > 0 && !scanner.isAtScanLimit && hasUnread(ranges); overrides = {}) {
    if (scanner.work.signal.aborted) break;
    const options = { countMax: countLeft(), bytesMax: FETCH_BYTES, ...overrides };
    const { records, hasMore, failure } = await scanner.round(ranges, options);
    if (failure !== null) throw failure;
    yield records;
    if (!hasMore) break;
  }
}

const hasUnread = (ranges: readonly Range[]): boolean => ranges.some(({ offset, end }) => offset < end);

/** How many of the records, from the first on, fit a response. One always does. */
function countThatFits(records: readonly KeptRecord[], limit: number): number {
  let bytes = 0;
  const over = records.findIndex((record, index) => {
    bytes += record.size;
    return index >= limit || (index > 0 && bytes > limits.returnedBytes);
  });
  return over < 0 ? records.length : over;
}

async function readForward(scanner: Scanner, ranges: readonly Range[], limit: number): Promise<Found> {
  let found: KeptRecord[] = [];
  const countLeft = () => (countThatFits(found, limit) < found.length ? 0 : limit - found.length);
  // With several partitions, a smaller fetch would change which records are compared by time.
  const isSmall = ranges.length === 1 && !scanner.hasFilter;
  const fetchBytes = isSmall ? Math.min(FETCH_BYTES, limit * EXPECTED_FETCH_BYTES) : FETCH_BYTES;
  for await (const round of rounds(scanner, ranges, countLeft, { keptMax: limit, fetchBytes, mayHold: true }))
    found = found.concat(round);
  const records = byTime(found);
  rewind(ranges, records.splice(countThatFits(records, limit)));
  if (!hasUnread(ranges)) return { records, stopped: "end" };
  return { records, stopped: records.length < limit && scanner.isAtScanLimit ? "scan-limit" : "limit" };
}

async function readNewest(scanner: Scanner, ranges: readonly Range[], limit: number): Promise<Found> {
  for (const range of ranges) range.offset = range.end;
  let windows = ranges.map((range) => ({ ...range }));
  let newest: KeptRecord[] = [];
  // Once a record of a partition has been dropped, its older ones cannot be among the newest.
  const finished = new Set<number>();
  const newestOf = (records: readonly KeptRecord[]): KeptRecord[] => {
    const all = byTime(records);
    const dropped = all.splice(0, all.length - countThatFits(all.toReversed(), limit));
    for (const { partition } of dropped) finished.add(partition);
    return all;
  };
  for (let size = FIRST_WINDOW; windows.length > 0 && !scanner.isAtScanLimit; size *= 2) {
    const sizeMax = scanner.hasFilter ? Infinity : limit;
    const next = windows.map((each) => ({
      ...each,
      end: each.offset,
      offset: Math.max(each.start, each.offset - Math.min(size, sizeMax)),
    }));
    const scanned = next.map((each) => ({ ...each }));
    let found: KeptRecord[] = [];
    for await (const round of rounds(scanner, scanned, () => Infinity)) {
      found = newestOf(found.concat(round));
      scanner.holdOnly([...found, ...newest]);
    }
    // The start of a window that the scan limit cut short would leave a gap before the newer records.
    const unfinished = new Set(scanned.flatMap(({ partition, offset, end }) => (offset < end ? partition : [])));
    const older = newest.length === 0 ? found : found.filter(({ partition }) => !unfinished.has(partition));
    newest = newestOf([...older, ...newest]);
    windows = next.filter(({ partition, offset, start }) => offset > start && !finished.has(partition));
  }
  if (scanner.isAtScanLimit) return { records: newest, stopped: "scan-limit" };
  return { records: newest, stopped: finished.size > 0 ? "limit" : "end" };
}
