/** At startup: completes or rolls back the segment deletions and compaction swaps that a shutdown interrupted. */
import type { Disk } from "../../base/ports.ts";
import {
  CLEANED_SUFFIX,
  DELETED_SUFFIX,
  INDEX_SUFFIX,
  indexName,
  LOG_SUFFIX,
  logName,
  offsetOf,
  SNAPSHOT_SUFFIX,
  SWAP_SUFFIX,
  timeIndexName,
} from "../files/names.ts";
import { lastOffsetOf } from "../segment/batch-facts.ts";
import { WholeWalk } from "../segment/batch-walk.ts";
import { LEADER_EPOCHS_FILE } from "./leader-epochs.ts";

export function fileNames(disk: Disk, path: string): string[] {
  return disk
    .list(path)
    .filter((entry) => !entry.directory)
    .map((entry) => entry.name);
}

/**
 * The highest base offset of a segment that had records, and of which only the indexes are left. A crash leaves such
 * indexes too, but only of a segment that was being deleted, compacted or created.
 */
export function deletedByHand(names: readonly string[], fsyncedOffset: number): number | null {
  const offsetsOf = (suffix: string) => names.flatMap((name) => (name.endsWith(suffix) ? (offsetOf(name) ?? []) : []));
  const present = new Set(names);
  const hasSegment = (base: number) => present.has(logName(base)) || present.has(logName(base) + DELETED_SUFFIX);
  const orphaned = offsetsOf(INDEX_SUFFIX).filter((base) => !hasSegment(base) && present.has(timeIndexName(base)));
  if (orphaned.length === 0) return null;
  if (names.some((name) => name.endsWith(CLEANED_SUFFIX) || name.endsWith(SWAP_SUFFIX))) return null;
  // A truncation may create a segment below the snapshots and leader epochs of those that it has deleted.
  const wasTruncated = offsetsOf(LOG_SUFFIX + DELETED_SUFFIX).length > 0;
  const later = [...offsetsOf(LOG_SUFFIX), ...(wasTruncated ? [] : offsetsOf(SNAPSHOT_SUFFIX))];
  const hasEpochs = !wasTruncated && present.has(LEADER_EPOCHS_FILE);
  const endOffset = later.reduce(
    (highest, each) => Math.max(highest, each),
    Math.max(fsyncedOffset, Number(hasEpochs)),
  );
  const withRecords = orphaned.filter((base) => base < endOffset);
  return withRecords.length === 0 ? null : Math.max(...withRecords);
}

/**
 * Completes the step of a split (split-segment.ts) that a crash interrupted: the segment before the `.swap` file loses
 * the batches that were copied. Its offset index is deleted, so that all its indexes are rebuilt.
 */
export async function finishSplit(disk: Disk, path: string, names: readonly string[]): Promise<void> {
  const swap = names.find((name) => name.endsWith(LOG_SUFFIX + SWAP_SUFFIX));
  if (swap === undefined || names.some((name) => name.endsWith(CLEANED_SUFFIX))) return;
  const own = swap.slice(0, -SWAP_SUFFIX.length);
  if (names.includes(own) || names.includes(own + DELETED_SUFFIX)) return; // compaction keeps the base offset
  const before = names
    .filter((name) => name.endsWith(LOG_SUFFIX) && name < own)
    .sort()
    .at(-1);
  if (before === undefined) return;
  const index = indexName(offsetOf(before) ?? 0);
  if (names.includes(index)) disk.unlink(`${path}/${index}`);
  await disk.syncDirectory(path);
  const file = disk.open(`${path}/${before}`);
  try {
    const walk = new WholeWalk(disk, file, 0, disk.sizeBytes(file));
    let end = 0;
    while (walk.next() && lastOffsetOf(walk.bytes, walk.at) < (offsetOf(swap) ?? 0))
      end = walk.position + walk.sizeBytes;
    // Any other excess is corruption, which loading reports.
    if (disk.sizeBytes(file) - end === disk.info(`${path}/${swap}`)?.sizeBytes) disk.truncate(file, end);
    await disk.sync(file);
  } finally {
    disk.close(file);
  }
}

/** For a log that is not loaded: does with its `.swap` files what startup would. Returns false if it has none. */
export async function finishSwaps(disk: Disk, path: string): Promise<boolean> {
  const names = fileNames(disk, path);
  if (!names.some((name) => name.endsWith(SWAP_SUFFIX))) return false;
  await finishSplit(disk, path, names);
  finishInterruptedWork(disk, path, names);
  await disk.syncDirectory(path);
  return true;
}

/** `names` are the files of the log. Returns those that are left, or null if a compaction was interrupted. */
export function finishInterruptedWork(disk: Disk, path: string, names: readonly string[]): string[] | null {
  const remove = (which: (name: string) => boolean) => {
    for (const name of names) if (which(name)) disk.unlink(`${path}/${name}`);
  };
  // An interrupted deletion may have renamed only the segment. Its time index goes first: see `deletedByHand`.
  const present = new Set(names);
  const halfDeleted = names.flatMap((name) => {
    const base = name.endsWith(LOG_SUFFIX + DELETED_SUFFIX) ? offsetOf(name) : null;
    return base === null || present.has(logName(base)) ? [] : [timeIndexName(base)];
  });
  const orphans = new Set(halfDeleted);
  remove((name) => orphans.has(name));
  remove((name) => name.endsWith(DELETED_SUFFIX));
  if (!names.some((name) => name.endsWith(CLEANED_SUFFIX) || name.endsWith(SWAP_SUFFIX))) {
    return names.filter((name) => !name.endsWith(DELETED_SUFFIX) && !orphans.has(name));
  }
  const cleanedFrom = Math.min(
    ...names.filter((name) => name.endsWith(CLEANED_SUFFIX)).map((name) => offsetOf(name) ?? 0),
  );
  const incomplete = (name: string) => name.endsWith(SWAP_SUFFIX) && (offsetOf(name) ?? 0) >= cleanedFrom;
  // The `.cleaned` files mark the swaps as incomplete. They are deleted last, in case this is interrupted as well.
  remove(incomplete);
  remove((name) => name.endsWith(CLEANED_SUFFIX));
  const swaps = names.filter((name) => name.endsWith(SWAP_SUFFIX) && !incomplete(name));
  completeSwaps(disk, path, new Set(swaps.sort(logsFirst)));
  return null;
}

/** Compaction had finished these segments: they replace the segments that they were made from. */
function completeSwaps(disk: Disk, path: string, swaps: ReadonlySet<string>): void {
  let from = Number.POSITIVE_INFINITY;
  let to = Number.NEGATIVE_INFINITY;
  for (const name of swaps) {
    if (!name.endsWith(LOG_SUFFIX + SWAP_SUFFIX)) continue;
    const base = offsetOf(name) ?? 0;
    from = Math.min(from, base);
    to = Math.max(to, endOffsetOf(disk, `${path}/${name}`, base));
  }
  for (const name of fileNames(disk, path)) {
    const offset = swaps.has(name) ? null : offsetOf(name);
    if (offset === from && name.endsWith(SNAPSHOT_SUFFIX)) continue; // it has the state before these segments
    if (offset !== null && offset >= from && offset < to) disk.unlink(`${path}/${name}`);
  }
  for (const name of swaps) disk.rename(`${path}/${name}`, `${path}/${name.slice(0, -SWAP_SUFFIX.length)}`);
}

/** By offset, each `.log` before its indexes: once it is in place, a repeated attempt deletes nothing of its base. */
function logsFirst(a: string, b: string): number {
  const byOffset = (offsetOf(a) ?? 0) - (offsetOf(b) ?? 0);
  return byOffset !== 0 ? byOffset : Number(b.includes(LOG_SUFFIX)) - Number(a.includes(LOG_SUFFIX));
}

function endOffsetOf(disk: Disk, path: string, baseOffset: number): number {
  const file = disk.open(path, { readOnly: true });
  try {
    const walk = new WholeWalk(disk, file, 0, disk.sizeBytes(file));
    let next = baseOffset;
    while (walk.next()) next = lastOffsetOf(walk.bytes, walk.at) + 1;
    return next;
  } finally {
    disk.close(file);
  }
}
