/**
 * Journal entries that cannot be replayed, because a broker that knows no journal has loaded their log. If a power loss
 * had taken their records from the segments, the journal is the last copy, and is kept under another name.
 */
import { NameMap } from "../../base/name-map.ts";
import type { Disk } from "../../base/ports.ts";
import * as batch from "../../protocol/records/batch.ts";
import { parseLogDirectoryName } from "../files/names.ts";
import { SKIPPED_JOURNAL_PREFIX } from "../files/own-files.ts";
import { lastOffsetOf } from "../segment/batch-facts.ts";
import { isTokenFileName, type JournalEntry } from "./format.ts";
import { entriesIn, segmentPath } from "./read.ts";

const KEPT_FILE = /^odradek\.skipped-journal\.(\d+)$/;

export interface LostBatch {
  /** The name of the log's directory. */
  readonly log: string;
  readonly bytes: Uint8Array;
}

/** The batches of the chosen logs that are in the journal files and not in their segments, each once. */
export function* lostBatches(
  disk: Disk,
  directory: string,
  paths: readonly string[],
  isChosen: (log: string) => boolean,
): Generator<LostBatch> {
  const ends = new Map<string, number>();
  for (const entry of entriesIn(disk, paths)) {
    const { log, token, position, batches } = entry;
    if (log.includes("/") || !isChosen(log)) continue;
    const found = segmentBytes(disk, directory, entry);
    const from = ends.get(token) ?? 0;
    ends.set(token, position + batches.length);
    for (let at = 0; at < batches.length; at += batch.sizeBytes(batches, at)) {
      const bytes = batches.subarray(at, at + batch.sizeBytes(batches, at));
      if (position + at < from || Buffer.compare(bytes, found.subarray(at, at + bytes.length)) === 0) continue;
      yield { log, bytes };
    }
  }
}

function segmentBytes(disk: Disk, directory: string, entry: JournalEntry): Uint8Array {
  const path = segmentPath(directory, entry);
  if (disk.info(path) === null) return new Uint8Array(0);
  const file = disk.open(path, { readOnly: true });
  try {
    return disk.read(file, entry.position, entry.batches.length);
  } finally {
    disk.close(file);
  }
}

/**
 * Whether another broker has loaded the log. This one leaves a token file when it rolls or truncates a log, and a
 * renamed directory when it deletes one: records that are missing then were removed on purpose.
 */
export function wasLoadedByAnother(disk: Disk, directory: string): (log: string) => boolean {
  const names = disk.list(directory).flatMap(({ name, directory }) => (directory ? [name] : []));
  const removed = names.flatMap((name) => parseLogDirectoryName(name) ?? []).filter(({ kind }) => kind !== "current");
  const candidates = new Set(names);
  for (const { topic, partition } of removed) candidates.delete(`${topic}-${partition}`);
  const known = new NameMap<boolean>();
  const hasNoToken = (log: string): boolean =>
    !disk.list(`${directory}/${log}`).some(({ name }) => isTokenFileName(name));
  return (log) => candidates.has(log) && known.getOrInsertComputed(log, hasNoToken);
}

/** By the name of the log. */
export function recordCounts(lost: Iterable<LostBatch>): Map<string, number> {
  const counts = new NameMap<number>();
  for (const { log, bytes } of lost) {
    const records = batch.magic(bytes, 0) < 2 ? 1 : lastOffsetOf(bytes, 0) - batch.baseOffset(bytes, 0) + 1;
    counts.set(log, (counts.get(log) ?? 0) + records);
  }
  return counts;
}

/** Oldest first. */
export function keptJournalPaths(disk: Disk, directory: string): string[] {
  return keptNumbers(disk, directory).map((number) => keptPath(directory, number));
}

/** Renames the files, which needs no free space. The caller fsyncs the directory. */
export function keepAside(disk: Disk, directory: string, paths: readonly string[]): void {
  const last = keptNumbers(disk, directory).at(-1) ?? 0;
  for (const [n, path] of paths.entries()) disk.rename(path, keptPath(directory, last + 1 + n));
}

const keptPath = (directory: string, number: number): string => `${directory}/${SKIPPED_JOURNAL_PREFIX}${number}`;

function keptNumbers(disk: Disk, directory: string): number[] {
  const numbers = disk.list(directory).flatMap(({ name }) => KEPT_FILE.exec(name)?.[1] ?? []);
  return numbers.map(Number).sort((a, b) => a - b);
}
