/**
 * Visits the first records of a search in its order, with no object for a record. It reports no problem: at the first
 * one it ends, and the search meets that problem again.
 */
import { KafkaError } from "../../../protocol/errors.ts";
import type { RecordCursor } from "../../../protocol/records/cursor.ts";
import type { FetchedRecords } from "../../client/requests/fetched-records.ts";
import type { Sized } from "./match-formats.ts";
import type { PartitionScan } from "./partition-scan.ts";

/** The next record is looked for among all partitions. */
export const SKIMMED_PARTITIONS_MAX = 32;
const FETCH_BYTES = 1 << 20;
/** Of all partitions, which each hold a fetch and one decompressed batch. Beyond it, the skim ends. */
const HELD_BYTES_MAX = 128 << 20;

/** Null after a failure. */
type Fetch = (partition: number, offset: number, maxBytes: number) => Promise<FetchedRecords | null>;

interface Lane {
  readonly scan: PartitionScan<Sized>;
  fetched: FetchedRecords | null;
  /** At the next record. Null if that has to be fetched. */
  head: RecordCursor | null;
  /** Everything before it has been visited. */
  position: number;
}

export class Skim {
  readonly #all: readonly Lane[];
  readonly #fetch: Fetch;
  /** Those with unread offsets, in the order of their partitions. */
  #lanes: readonly Lane[];
  #hasEnded = false;

  constructor(scans: readonly PartitionScan<Sized>[], fetch: Fetch) {
    this.#all = scans.map((scan) => ({ scan, fetched: null, head: null, position: scan.position }));
    this.#lanes = this.#all.toSorted((a, b) => a.scan.partition - b.scan.partition);
    this.#fetch = fetch;
  }

  /** Fetches until every partition has its next record. False if there is nothing more to visit. */
  async fill(): Promise<boolean> {
    let heldBytes = 0;
    for (const lane of this.#lanes) {
      while (!this.#hasEnded && lane.head === null && lane.position < lane.scan.end) {
        const from = lane.position;
        lane.fetched = await this.#fetch(lane.scan.partition, from, FETCH_BYTES);
        if (lane.fetched !== null) this.#advance(lane);
        this.#hasEnded ||= lane.head === null && lane.position === from;
      }
      heldBytes += (lane.fetched?.sizeBytes ?? 0) + (lane.fetched?.decompressedBytes ?? 0);
      this.#hasEnded ||= heldBytes > HELD_BYTES_MAX;
    }
    this.#lanes = this.#lanes.filter(({ head }) => head !== null);
    return !this.#hasEnded && this.#lanes.length > 0;
  }

  /** After `fill`. Goes on until a partition needs a fetch, or `accepts` returns false for a record, which then stays. */
  visit(accepts: (cursor: RecordCursor, partition: number) => boolean): void {
    const lanes = this.#lanes;
    for (;;) {
      let first = lanes[0] as Lane;
      for (let at = 1; at < lanes.length; at++) {
        const lane = lanes[at] as Lane;
        if ((lane.head as RecordCursor).timestamp < (first.head as RecordCursor).timestamp) first = lane;
      }
      const head = first.head as RecordCursor;
      const { timestamp } = head;
      // A record that is no later than the one before it is still the first.
      do {
        if (!accepts(head, first.scan.partition)) return;
        first.position = head.offset + 1;
        this.#advance(first);
        if (first.head === null) return;
      } while (head.timestamp <= timestamp);
    }
  }

  /** The search leaves out what has been visited so far. */
  confirm(): void {
    for (const { scan, position } of this.#all) scan.limitTo(position, scan.end);
  }

  #advance(lane: Lane): void {
    const fetched = lane.fetched as FetchedRecords;
    const { end } = lane.scan;
    lane.head = null;
    try {
      const next = fetched.skim();
      if (next !== null && next.offset < end) lane.head = next;
      else if (next !== null || fetched.isExhausted) lane.position = Math.min(end, fetched.nextOffset);
      else this.#hasEnded = true;
    } catch (failure) {
      if (!(failure instanceof KafkaError)) throw failure;
      this.#hasEnded = true;
    }
  }
}
