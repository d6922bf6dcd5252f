/**
 * Copies the journal into the segments after an unclean shutdown, before any log is loaded. An entry names its position
 * in its segment, so a replay that a crash interrupts is simply repeated.
 */

import { NameMap } from "../../base/name-map.ts";
import { inParallelSlices } from "../../base/parallel.ts";
import type { Disk, Logger } from "../../base/ports.ts";
import type { SliceClock } from "../../base/slices.ts";
import { nextSlice } from "../../base/slices.ts";
import { FilePool, PooledFile } from "../segment/file-pool.ts";
import { compare, hasToken, isCurrent, journalEntries, journalPaths, segmentPath } from "./read.ts";
import { keepAside, lostBatches, recordCounts, wasLoadedByAnother } from "./skipped.ts";

const FSYNCS_AT_ONCE = 16;
const OPEN_FILES_MAX = 256;
const LOGS_LISTED_MAX = 100;
const BYTES_PER_TURN = 4 << 20;

export interface JournalState {
  /** By the name of the log: how many of the journal's bytes its segment lacks. */
  readonly missingBytes: ReadonlyMap<string, number>;
  /** Logs with entries that were skipped, because the log was loaded, changed or removed after they were written. */
  readonly staleLogs: ReadonlySet<string>;
  /** By the name of the log: how many records of skipped entries its segments lack. The journal is then kept. */
  readonly lostRecords: ReadonlyMap<string, number>;
  /** By the name of the log: the base offset of a segment that has current entries, but no file. */
  readonly missingSegments?: ReadonlyMap<string, number>;
}

export interface ReplayOptions {
  readonly disk: Disk;
  readonly clock: SliceClock;
  readonly logger: Logger;
  /** Of the log directory, which the caller has locked. */
  readonly path: string;
}

/**
 * Restores and fsyncs the segments, and then deletes the journal, unless it is the last copy of some records.
 * Returns null if there is none.
 * @throws DiskError, JournalCorrupt
 */
export async function replayJournal({ disk, clock, logger, path }: ReplayOptions): Promise<JournalState | null> {
  const paths = journalPaths(disk, path);
  if (paths.length === 0) return null;
  const pool = new FilePool(disk, OPEN_FILES_MAX);
  /** The segment of each journal token file (see format.ts); null if its entries are stale. */
  const segments = new Map<string, PooledFile | null>();
  const files: PooledFile[] = [];
  const missingBytes = new NameMap<number>();
  const staleLogs = new Set<string>();
  const missingSegments = new NameMap<number>();
  /** Logs whose token exists, but whose segment has other bytes than their journal entries. */
  const changedLogs = new Set<string>();
  try {
    let turnBytes = 0;
    for (const entry of journalEntries(disk, path)) {
      const { log, token, position, batches } = entry;
      let segment = segments.get(token);
      if (segment === undefined) {
        segment = isCurrent(disk, path, entry) ? new PooledFile(pool, segmentPath(path, entry)) : null;
        segments.set(token, segment);
        if (segment !== null) files.push(segment);
        else if (hasToken(disk, path, entry)) missingSegments.set(log, entry.baseOffset);
      }
      const found = segment === null ? "stale" : compare(disk, segment.get(), entry);
      if (segment === null || found === "stale") {
        if (segment !== null) {
          logger.warn(`${segment.path} was changed at byte ${position}: skipping its journal entries`);
          changedLogs.add(log);
        }
        segments.set(token, null);
        staleLogs.add(log);
        continue;
      }
      if (found === "missing") missingBytes.set(log, (missingBytes.get(log) ?? 0) + batches.length);
      // Rewrite matching bytes too: after a failed fsync they may be only in cached pages that are marked clean.
      disk.write(segment.get(), position, [batches]);
      turnBytes += batches.length;
      if (turnBytes < BYTES_PER_TURN) continue;
      turnBytes = 0;
      await nextSlice(clock, "replaying the journal");
    }
    await inParallelSlices(files, FSYNCS_AT_ONCE, clock, (file) => file.sync());
  } finally {
    for (const file of files) file.close();
  }
  const isSkipped = wasLoadedByAnother(disk, path);
  const isSuspect = (log: string): boolean => staleLogs.has(log) && (changedLogs.has(log) || isSkipped(log));
  const lostRecords = recordCounts(staleLogs.size === 0 ? [] : lostBatches(disk, path, paths, isSuspect));
  if (lostRecords.size > 0) keepAside(disk, path, paths);
  else for (const each of paths) disk.unlink(each);
  const state = { missingBytes, staleLogs, lostRecords, missingSegments };
  if (lostRecords.size > 0) logger.error(describeLoss(path, lostRecords));
  await disk.syncDirectory(path);
  if (segments.size > 0) logger.info(describeReplay(path, state));
  return state;
}

function describeLoss(directory: string, lostRecords: ReadonlyMap<string, number>): string {
  const counts = [...lostRecords].map(([log, records]) => `${log}: ${records}`);
  const total = [...lostRecords.values()].reduce((sum, each) => sum + each, 0);
  const more = counts.length > LOGS_LISTED_MAX ? `, and ${counts.length - LOGS_LISTED_MAX} more partitions` : "";
  return (
    `${total} records of the journal of ${directory} are missing from the segments (${counts.slice(0, LOGS_LISTED_MAX).join(", ")}${more}). ` +
    "They cannot be restored, because another broker has opened the directory since. The journal is kept as " +
    `odradek.skipped-journal.*; print its records with: odradek recover --print ${directory}`
  );
}

export function describeReplay(directory: string, { missingBytes, staleLogs, lostRecords }: JournalState): string {
  const bytes = [...missingBytes.values()].reduce((sum, each) => sum + each, 0);
  const nothing = lostRecords.size === 0 ? "nothing to restore" : "restored nothing";
  const restored = bytes === 0 ? nothing : `restored ${bytes} bytes in ${missingBytes.size} logs`;
  const skipped = `; skipped entries of ${staleLogs.size} logs that were rolled, changed or loaded by a broker since`;
  return `Replayed the journal of ${directory}: ${restored}${staleLogs.size === 0 ? "" : skipped}`;
}
