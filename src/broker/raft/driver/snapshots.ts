/** Lists, reads, writes and deletes the snapshot files of one metadata log directory. */

import { messageOf } from "../../../../base/message-of.ts";
import { type Cancel, type Disk, DiskError } from "../../../../base/ports.ts";
import { nextSlice } from "../../../../base/slices.ts";
import { isDiskFull, withDiskSpace } from "../../../../storage/files/disk-full.ts";
import { DELETED_SUFFIX } from "../../../../storage/files/names.ts";
import { removeFile } from "../../../../storage/files/remove-tree.ts";
import { isCorruption } from "../../../../storage/segment/corrupt-file.ts";
import type { OffsetAndEpoch } from "../state.ts";
import type { RaftOptions } from "./options.ts";
import {
  compareSnapshots,
  type DecodedSnapshot,
  decodeSnapshot,
  encodeSnapshot,
  parseSnapshotName,
  SNAPSHOT_BATCH_BYTES_MAX,
  type SnapshotContent,
  snapshotFileName,
} from "./snapshot.ts";

interface SnapshotFile {
  readonly id: OffsetAndEpoch;
  readonly sizeBytes: number;
  /** Read from the header on first use. */
  lastContainedLogTimeMs: number | null;
}

type SnapshotOptions = Pick<RaftOptions, "disk" | "clock" | "logger" | "path" | "settings" | "onFatal">;

const PARTIAL_SUFFIX = ".part";

export class Snapshots {
  onCorruption: () => void = () => {};
  private readonly options: SnapshotOptions;
  private readonly disk: Disk;
  private readonly path: string;
  /** Oldest first. */
  private kept: SnapshotFile[] = [];
  private writing: Promise<unknown> = Promise.resolve();
  private readonly deletions = new Set<Cancel>();

  /** Lists the snapshots, and removes partial and deleted files left by a crash. */
  constructor(options: SnapshotOptions) {
    const { disk, path } = options;
    this.options = options;
    this.disk = disk;
    this.path = path;
    for (const { name, directory } of disk.list(path)) {
      if (directory) continue;
      const file = `${path}/${name}`;
      const id = parseSnapshotName(name);
      if (id !== null) this.keep(id, disk.info(file)?.sizeBytes ?? 0, null);
      else if (name.endsWith(`.checkpoint${PARTIAL_SUFFIX}`) || name.endsWith(`.checkpoint${DELETED_SUFFIX}`))
        disk.unlink(file);
    }
  }

  private keep(id: OffsetAndEpoch, sizeBytes: number, lastContainedLogTimeMs: number | null): void {
    this.kept.push({ id, sizeBytes, lastContainedLogTimeMs });
    this.kept.sort((a, b) => compareSnapshots(a.id, b.id));
  }

  get latestId(): OffsetAndEpoch | null {
    return this.kept.at(-1)?.id ?? null;
  }

  get earliestId(): OffsetAndEpoch | null {
    return this.kept[0]?.id ?? null;
  }

  read(id: OffsetAndEpoch): DecodedSnapshot & { sizeBytes: number } {
    const path = `${this.path}/${snapshotFileName(id)}`;
    const file = this.disk.open(path, { readOnly: true });
    try {
      const sizeBytes = this.disk.sizeBytes(file);
      return { ...decodeSnapshot(this.disk.read(file, 0, sizeBytes), path), sizeBytes };
    } finally {
      this.disk.close(file);
    }
  }

  /** Reads at most `maxBytes` from `position`. Null if the snapshot does not exist. */
  readPart(id: OffsetAndEpoch, position: number, maxBytes: number): { bytes: Uint8Array; sizeBytes: number } | null {
    const kept = this.kept.find((other) => compareSnapshots(other.id, id) === 0);
    if (kept === undefined) return null;
    if (position === 0) this.validate(id);
    const { sizeBytes } = kept;
    if (position < 0 || position >= sizeBytes) return { bytes: new Uint8Array(0), sizeBytes };
    const file = this.disk.open(`${this.path}/${snapshotFileName(id)}`, { readOnly: true });
    try {
      return { bytes: this.disk.read(file, position, Math.min(maxBytes, sizeBytes - position)), sizeBytes };
    } finally {
      this.disk.close(file);
    }
  }

  /** A follower rejects a corrupt snapshot, and would fetch the same one for ever. */
  private validate(id: OffsetAndEpoch): void {
    try {
      this.read(id);
    } catch (error) {
      if (error instanceof DiskError && !isCorruption(error)) throw error;
      this.options.logger.error(`A new metadata snapshot will replace this one: ${messageOf(error)}`);
      this.onCorruption();
    }
  }

  /** Registers a snapshot that was fetched from the leader. */
  add(id: OffsetAndEpoch, sizeBytes: number): void {
    if (this.kept.some((other) => compareSnapshots(other.id, id) === 0)) return;
    this.keep(id, sizeBytes, null);
  }

  /** Does nothing if a later snapshot exists, such as one from the leader. */
  async write(id: OffsetAndEpoch, content: Omit<SnapshotContent, "epoch" | "nowMs">): Promise<void> {
    const { latestId } = this;
    if (latestId !== null && compareSnapshots(id, latestId) <= 0) return;
    const { clock } = this.options;
    const chunks = encodeSnapshot({ ...content, epoch: id.epoch, nowMs: clock.nowMs() });
    const nextTurn = () => nextSlice(clock, "writing a metadata snapshot");
    const write = writeSnapshot(this.disk, this.path, id, chunks, nextTurn).then(
      (sizeBytes) => {
        this.keep(id, sizeBytes, content.lastContainedLogTimeMs);
        this.options.logger.info(`Wrote a metadata snapshot at offset ${id.offset}`);
      },
      (error) => this.notWritten(id, error),
    );
    this.writing = Promise.allSettled([this.writing, write]).then(() => {});
    await write;
  }

  /** A full disk is not fatal here: the log is kept, and a later snapshot is attempted. */
  private notWritten(id: OffsetAndEpoch, error: unknown): void {
    const path = `${this.path}/${snapshotFileName(id)}`;
    if (!isDiskFull(error)) throw error;
    const isKept = this.kept.some((other) => compareSnapshots(other.id, id) === 0); // fetched meanwhile
    for (const each of isKept ? [] : [path, path + PARTIAL_SUFFIX]) removeFile(this.disk, each);
    this.options.logger.warn(
      `Not enough disk space for a metadata snapshot at offset ${id.offset}; will retry at a later offset`,
    );
  }

  /**
   * If the earliest snapshot exceeds the retention time, or the snapshots and the log exceed the retention size,
   * returns the next snapshot as the new log start. Otherwise null. The latest snapshot is always kept.
   */
  nextStart(logSizeBytes: number): OffsetAndEpoch | null {
    const { retentionMs, retentionBytes } = this.options.settings;
    const [earliest, next] = this.kept;
    if (earliest === undefined || next === undefined) return null;
    const totalBytes = this.kept.reduce((total, { sizeBytes }) => total + sizeBytes, logSizeBytes);
    if (retentionBytes >= 0 && totalBytes > retentionBytes) return next.id;
    if (retentionMs < 0) return null;
    earliest.lastContainedLogTimeMs ??= this.timeOf(earliest.id);
    return this.options.clock.nowMs() - earliest.lastContainedLogTimeMs > retentionMs ? next.id : null;
  }

  /** An unreadable snapshot counts as expired. A later one exists, so it is not needed. */
  private timeOf(id: OffsetAndEpoch): number {
    try {
      return this.read(id).lastContainedLogTimeMs;
    } catch (error) {
      const reason = messageOf(error);
      this.options.logger.warn(`Deleting an unreadable old metadata snapshot: ${reason}`);
      return Number.NEGATIVE_INFINITY;
    }
  }

  /** Durably deletes all snapshots but the latest, including one that is still being written. */
  async keepLatest(): Promise<void> {
    await this.writing;
    const { latestId } = this;
    if (latestId === null) return;
    this.deleteBefore(latestId);
    await withDiskSpace(this.options, () => this.disk.syncDirectory(this.path));
  }

  /** Renames the earlier snapshots at once, and unlinks them after the delete delay. */
  deleteBefore(id: OffsetAndEpoch): void {
    const { disk, clock, logger, settings, onFatal } = this.options;
    const deleted = this.kept.filter((other) => compareSnapshots(other.id, id) < 0);
    if (deleted.length === 0) return;
    this.kept = this.kept.filter((other) => compareSnapshots(other.id, id) >= 0);
    const paths = deleted
      .map((old) => `${this.path}/${snapshotFileName(old.id)}`)
      .filter((path) => disk.info(path) !== null);
    for (const path of paths) disk.rename(path, path + DELETED_SUFFIX);
    logger.info(`Marked ${deleted.length} metadata snapshot(s) before offset ${id.offset} for deletion`);
    const cancel = clock.after(settings.snapshotDeleteDelayMs, () => {
      this.deletions.delete(cancel);
      try {
        for (const path of paths) removeFile(disk, path + DELETED_SUFFIX);
      } catch (error) {
        onFatal(error);
      }
    });
    this.deletions.add(cancel);
  }

  /** Waits for a write in progress. Files marked for deletion are removed at the next startup. */
  async close(): Promise<void> {
    for (const cancel of this.deletions) cancel();
    this.deletions.clear();
    await this.writing;
  }
}

/**
 * Writes a snapshot atomically: to a `.part` file, which is fsynced and renamed. Yields between chunks, because 100,000
 * partitions would block the event loop for over half a second. Returns the size in bytes.
 */
export async function writeSnapshot(
  disk: Disk,
  directory: string,
  id: OffsetAndEpoch,
  chunks: Iterable<Uint8Array>,
  nextTurn: () => Promise<void> = () => Promise.resolve(),
): Promise<number> {
  const path = `${directory}/${snapshotFileName(id)}`;
  const partial = path + PARTIAL_SUFFIX;
  const file = disk.open(partial);
  let sizeBytes = 0;
  let inThisTurn = 0;
  try {
    disk.truncate(file, 0);
    for (const chunk of chunks) {
      disk.write(file, sizeBytes, [chunk]);
      sizeBytes += chunk.length;
      inThisTurn += chunk.length;
      if (inThisTurn < SNAPSHOT_BATCH_BYTES_MAX / 2) continue;
      await nextTurn();
      inThisTurn = 0;
    }
    await disk.sync(file);
  } finally {
    disk.close(file);
  }
  disk.rename(partial, path);
  await disk.syncDirectory(directory);
  return sizeBytes;
}
