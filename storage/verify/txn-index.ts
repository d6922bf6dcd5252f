/** Compares a `.txnindex` with the aborted transactions in its segment. */
import type { Disk } from "../../base/ports.ts";
import { int16, int64 } from "../../protocol/records/batch.ts";
import type { AbortedTransaction } from "../segment/log-read.ts";
import type { AbortedHere } from "./producers.ts";
import type { VerifyReport } from "./report.ts";

const ENTRY_BYTES = 34;

export interface TxnIndexToVerify {
  readonly disk: Disk;
  readonly report: VerifyReport;
  readonly path: string;
  /** False if the next startup rebuilds the index anyway. */
  readonly trusted: boolean;
  /** The producer state before the segment is known. */
  readonly exact: boolean;
  /** Compaction keeps no entry for transactions that ended below it. */
  readonly logStart: number;
}

export function verifyTxnIndex(index: TxnIndexToVerify, aborted: readonly AbortedHere[]): void {
  const { disk, report, path, trusted, exact, logStart } = index;
  const wrong = (message: string, position: number | null = null) => {
    if (trusted) report.damage(path, message, position);
    else report.note(path, `${message}; the index is rebuilt at the next startup`, position);
  };
  const found = new Map<number, AbortedTransaction>();
  const info = disk.info(path);
  if (info !== null) {
    report.file();
    report.read(info.sizeBytes);
    if (info.sizeBytes % ENTRY_BYTES !== 0) wrong("the index size is not a multiple of the entry size");
    const file = disk.open(path, { readOnly: true });
    try {
      const bytes = disk.read(file, 0, info.sizeBytes);
      for (let at = 0; at + ENTRY_BYTES <= bytes.length; at += ENTRY_BYTES) {
        if (int16(bytes, at) !== 0) wrong(`the entry has unsupported version ${int16(bytes, at)}`, at);
        const entry = read(bytes, at);
        found.set(entry.lastOffset, entry);
        const expected = aborted.find(({ lastOffset }) => lastOffset === entry.lastOffset);
        if (expected === undefined) {
          if (exact) wrong(`the entry has offset ${entry.lastOffset}, where no transaction was aborted`, at);
        } else if (exact && !matches(entry, expected)) {
          wrong(`the entry has ${text(entry)}; the log has ${text(expected)}`, at);
        }
      }
    } finally {
      disk.close(file);
    }
  }
  // This holds even after compaction: without its entry, an aborted transaction would be read as committed.
  for (const entry of aborted) {
    const hidesNothing = entry.readable?.firstOffset === entry.lastOffset;
    if (hidesNothing || (!exact && entry.lastOffset < logStart)) continue;
    if (!found.has(entry.lastOffset))
      wrong(`no entry for the transaction that was aborted at offset ${entry.lastOffset}`);
  }
}

function read(bytes: Uint8Array, at: number): AbortedTransaction {
  return {
    producerId: int64(bytes, at + 2),
    firstOffset: int64(bytes, at + 10),
    lastOffset: int64(bytes, at + 18),
    lastStableOffset: int64(bytes, at + 26),
  };
}

function matches(entry: AbortedTransaction, expected: AbortedHere): boolean {
  if (text(entry) === text(expected) || text(entry) === text(asFollower(expected))) return true;
  const { readable } = expected;
  if (readable === undefined || entry.producerId !== expected.producerId) return false;
  const isBetween = (value: number, lowest: number, highest: number): boolean => lowest <= value && value <= highest;
  return (
    text(readable) !== text(expected) &&
    isBetween(entry.firstOffset, expected.firstOffset, readable.firstOffset) &&
    isBetween(entry.lastStableOffset, expected.lastStableOffset, readable.orStableTo)
  );
}

const asFollower = (aborted: AbortedHere) => ({ ...aborted, lastStableOffset: aborted.orStableTo });

const text = ({ producerId, firstOffset, lastOffset, lastStableOffset }: AbortedTransaction): string =>
  `producer ${producerId} from ${firstOffset} to ${lastOffset}, last stable offset ${lastStableOffset}`;
