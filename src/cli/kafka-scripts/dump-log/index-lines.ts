/** The lines that dump-log prints for indexes and producer snapshots. Index entries are checked against the log. */
import { basename } from "node:path";
import { int16, int32, int64 } from "../../../../protocol/records/batch.ts";
import { decodeProducerSnapshot } from "../../../../storage/producer-state/producer-snapshot.ts";
import type { ToolContext } from "../../frame/context.ts";
import { ToolError } from "../../frame/tool.ts";
import { baseOffsetOf, lastOffsetOf, recordsOf, SegmentFile } from "./segment-file.ts";
import { labelled, optionalLong } from "./text.ts";

export interface IndexDumpOptions {
  readonly checksSanityOnly: boolean;
  readonly verifiesOnly: boolean;
  /** Receives what goes to standard error, under a heading. */
  report(heading: string, line: string): void;
}

const OFFSET_ENTRY_BYTES = 8;
const TIME_ENTRY_BYTES = 12;
const TRANSACTION_ENTRY_BYTES = 34;

/**
 * The position of each entry. The index of an open segment is padded with zeros: it ends before the first later entry
 * with a relative offset of 0.
 */
function entriesOf(bytes: Uint8Array, entryBytes: number, relativeOffsetAt: number): number[] {
  const entries: number[] = [];
  for (
    let at = 0;
    at + entryBytes <= bytes.length && (at === 0 || int32(bytes, at + relativeOffsetAt) !== 0);
    at += entryBytes
  ) {
    entries.push(at);
  }
  return entries;
}

const sibling = (path: string, suffix: string): string => path.replace(/\.\w+$/, suffix);

function sanityLine(path: string, problem: string | false): string {
  if (problem !== false) throw new ToolError(`Corrupt index ${path}: ${problem}.`);
  return `${path} passed sanity check.`;
}

export function* offsetIndexLines(path: string, options: IndexDumpOptions, context: ToolContext): Generator<string> {
  const baseOffset = baseOffsetOf(basename(path));
  const bytes = context.readFile(path);
  using log = new SegmentFile(context.io.ports.disk, context.path(sibling(path, ".log")));
  const entries = entriesOf(bytes, OFFSET_ENTRY_BYTES, 0);
  if (entries.length === 0) return yield `${path} is empty.`;
  if (options.checksSanityOnly) {
    return yield sanityLine(
      path,
      (bytes.length % OFFSET_ENTRY_BYTES !== 0 && `its size is not a multiple of ${OFFSET_ENTRY_BYTES}`) ||
        (int32(bytes, bytes.length - OFFSET_ENTRY_BYTES) < 0 && "its last offset is below its base offset"),
    );
  }
  for (const at of entries) {
    const [offset, position] = [baseOffset + int32(bytes, at), int32(bytes, at + 4)];
    const [first] = log.batches(position);
    const logOffset = first === undefined ? -1 : lastOffsetOf(first);
    if (logOffset !== offset) {
      options.report(`Mismatches in :${context.path(path)}`, `  Index offset: ${offset}, log offset: ${logOffset}`);
    }
    if (!options.verifiesOnly) yield labelled({ offset, position });
  }
}

export function* timeIndexLines(path: string, options: IndexDumpOptions, context: ToolContext): Generator<string> {
  const baseOffset = baseOffsetOf(basename(path));
  const bytes = context.readFile(path);
  using log = new SegmentFile(context.io.ports.disk, context.path(sibling(path, ".log")));
  if (options.checksSanityOnly) {
    const last = bytes.length - TIME_ENTRY_BYTES;
    return yield sanityLine(
      path,
      (bytes.length % TIME_ENTRY_BYTES !== 0 && `its size is not a multiple of ${TIME_ENTRY_BYTES}`) ||
        (last >= 0 && int64(bytes, last) < int64(bytes, 0) && "its last timestamp is below its first") ||
        (last >= 0 && int32(bytes, last + 8) < 0 && "its last offset is below its base offset"),
    );
  }
  const batches = log.batches(0);
  let current = batches.next().value as Uint8Array | undefined;
  let previous = -1;
  for (const at of entriesOf(bytes, TIME_ENTRY_BYTES, 8)) {
    const [timestamp, offset] = [int64(bytes, at), baseOffset + int32(bytes, at + 8)];
    const report = (heading: string, line: string): void => options.report(`${heading} :${context.path(path)}`, line);
    while (current !== undefined && lastOffsetOf(current) < offset) current = batches.next().value;
    const found = current === undefined ? -1 : lastOffsetOf(current);
    if (current === undefined || found !== offset) {
      report("The following indexed offsets are not found in", `Indexed offset: ${offset}, found log offset: ${found}`);
    } else {
      const logTimestamp = recordsOf(current).reduce((max, record) => Math.max(max, record.timestamp), -1);
      if (logTimestamp !== timestamp) {
        report("Found timestamp mismatch in", `  Index timestamp: ${timestamp}, log timestamp: ${logTimestamp}`);
      }
      if (previous >= timestamp) {
        report(
          "Found out of order timestamp in",
          `  Index timestamp: ${timestamp}, Previously indexed timestamp: ${previous}`,
        );
      }
    }
    if (!options.verifiesOnly) yield labelled({ timestamp, offset });
    previous = timestamp;
  }
}

export function* transactionIndexLines(bytes: Uint8Array): Generator<string> {
  for (let at = 0; at + TRANSACTION_ENTRY_BYTES <= bytes.length; at += TRANSACTION_ENTRY_BYTES) {
    yield labelled({
      version: int16(bytes, at),
      producerId: int64(bytes, at + 2),
      firstOffset: int64(bytes, at + 10),
      lastOffset: int64(bytes, at + 18),
      lastStableOffset: int64(bytes, at + 26),
    });
  }
}

export function* producerSnapshotLines(
  path: string,
  options: IndexDumpOptions,
  context: ToolContext,
): Generator<string> {
  const entries = decodeProducerSnapshot(context.readFile(path));
  if (typeof entries === "string") return options.report(`Corrupt snapshot ${context.path(path)}`, `  ${entries}`);
  for (const {
    producerId,
    producerEpoch,
    coordinatorEpoch,
    currentTxnFirstOffset: first,
    lastTimestamp,
    batches,
  } of entries) {
    const currentTxnFirstOffset = optionalLong(first < 0 ? null : first);
    const texts = batches.map(({ lastSequence, lastOffset, offsetDelta, timestamp }) => {
      const firstSequence = (lastSequence - offsetDelta) & 0x7fff_ffff;
      return labelled({ firstSequence, lastSequence, lastOffset, offsetDelta, timestamp });
    });
    yield [
      labelled({ producerId, producerEpoch, coordinatorEpoch, currentTxnFirstOffset, lastTimestamp }),
      ...texts,
    ].join(" ");
  }
}
