/**
 * The records that a log directory keeps outside its partitions' logs, such as a replica's old log during a repair, or
 * records that a follower had to truncate (ADR 78). Each such *kept log* is a directory `TOPIC-N.KIND_ID-stray`. Apache
 * Kafka opens every such directory as a log, and deletes its segments below the partition's log start offset. So the
 * files of a kept log are *hidden* from Apache Kafka: their names end in `.kept`.
 */
import { assert } from "../../base/assert.ts";
import type { Disk } from "../../base/ports.ts";
import { Slices } from "../../base/slices.ts";
import { replaceFile } from "../files/checkpoint.ts";
import { type SpaceWait, withDiskSpace } from "../files/disk-full.ts";
import {
  DELETE_DIRECTORY_SUFFIX,
  LOG_SUFFIX,
  logName,
  markedDirectoryName,
  offsetOf,
  STRAY_DIRECTORY_SUFFIX,
} from "../files/names.ts";
import { KEPT_SUFFIX, type KeptKind } from "../files/own-files.ts";
import { removeFile, removeTree } from "../files/remove-tree.ts";
import { fileNames } from "../log/interrupted-work.ts";
import type { Log } from "../log/log.ts";
import type { LogDirectoryOptions } from "./log-dir-options.ts";
import type { RepairManifest } from "./repair-manifests.ts";

/**
 * Why a `-stray` directory of saved records may be deleted. Before the deletion, assertions check that the reason fits
 * that kind of directory.
 */
export type Deletion =
  | { readonly why: "unconfirmed" }
  /**
   * The directory has copies of records that were about to be truncated, but the truncation has not taken place, so the
   * log still has them.
   */
  | { readonly why: "unfinished" }
  /**
   * The directory is a replica's old log, and the replica has fetched the records below `endOffset` again, into `log`.
   * The reason "copied" deletes the whole directory. The reason "passed" deletes only the segments that end at or below
   * that offset.
   */
  | {
      readonly why: "copied" | "passed";
      readonly repair: RepairManifest;
      readonly log: Log;
      readonly endOffset: number;
    }
  /** The partition was deleted, or has moved to other brokers. */
  | { readonly why: "unassigned"; readonly repair: RepairManifest };

/**
 * This empty file is created in a `-stray` directory once all its files have the suffix `.kept`. Any file there without
 * the suffix is then one that Apache Kafka has created since.
 */
const HIDDEN_MARK = `odradek${KEPT_SUFFIX}`;
const NAME = /\.(committed|unconfirmed|replaced|dropped)_\w+-stray$/;

export const keptKindOf = (name: string): KeptKind | undefined => NAME.exec(name)?.[1] as KeptKind | undefined;

/**
 * The name of a `-stray` directory of saved records. `id` must have no hyphen, because Apache Kafka finds the topic and
 * the partition by splitting the name at its last hyphens.
 */
export const keptName = (topic: string, partition: number, kind: KeptKind, id: string): string =>
  markedDirectoryName(topic, partition, `${kind}_${id}`, STRAY_DIRECTORY_SUFFIX);

/**
 * Whether the directory is a log that this repair had partly fetched from the leader, and gave up when it put the
 * replica's old log back in use. The name of such a directory has the repair's id.
 */
export const isAbandonedCopyOf = (name: string, { id }: RepairManifest): boolean => name.includes(`.committed_${id}_`);

/**
 * The paths of the segment files in a `-stray` directory, by ascending offset. Their names end in `.log.kept`, or in
 * `.log` if release 0.8 wrote the directory and no later release has started on it.
 */
export function keptSegments(disk: Disk, path: string): string[] {
  const names = fileNames(disk, path);
  const suffixes = [LOG_SUFFIX + KEPT_SUFFIX, ...(names.includes(HIDDEN_MARK) ? [] : [LOG_SUFFIX])];
  return names.flatMap((name) => (suffixes.some((each) => name.endsWith(each)) ? `${path}/${name}` : [])).sort();
}

export class KeptLogs {
  private readonly options: LogDirectoryOptions;
  private readonly deleteSoon: (name: string) => void;

  constructor(options: LogDirectoryOptions, deleteSoon: (name: string) => void) {
    this.options = options;
    this.deleteSoon = deleteSoon;
  }

  /**
   * At startup: adds the suffix `.kept` to each file that lacks it in the `-stray` directories of saved records, as
   * after release 0.8 or a crash. The suffix keeps Apache Kafka from deleting them.
   */
  async found(strays: readonly string[], wait: SpaceWait): Promise<void> {
    for (const name of strays) if (keptKindOf(name) !== undefined) await this.hide(name, wait);
  }

  /**
   * Creates an empty `-stray` directory for records that are saved outside their log, and returns its path. The caller
   * must fsync the directory and its parent.
   */
  create(name: string): string {
    const { disk } = this.options;
    const path = this.pathOf(name);
    disk.makeDirectory(path);
    // Only the broker's user may read the directory, because some topics hold passwords.
    disk.makePrivate?.(path);
    disk.close(disk.open(`${path}/${HIDDEN_MARK}`));
    return path;
  }

  /**
   * Saves corrupt bytes that a repair is about to drop from the log, until an operator deletes them. Returns the path
   * of the file.
   */
  async keepBytes(log: Log, fromOffset: number, toOffset: number, bytes: Uint8Array): Promise<string> {
    const { disk, path } = this.options;
    const name = keptName(log.topic, log.partition, "dropped", `${fromOffset}_${toOffset}_${this.randomId()}`);
    const file = `${this.create(name)}/${logName(fromOffset)}${KEPT_SUFFIX}`;
    await replaceFile(disk, file, bytes);
    await disk.syncDirectory(path);
    return file;
  }

  /**
   * Adds the suffix `.kept` to each file of a log that has just been renamed to a `-stray` directory, so that Apache
   * Kafka, if it is ever started on this disk, does not open and delete the segments.
   */
  async hide(name: string, wait: SpaceWait = this.options): Promise<void> {
    const { disk } = this.options;
    const path = this.pathOf(name);
    if (disk.info(`${path}/${HIDDEN_MARK}`) !== null) return;
    await withDiskSpace(wait, async () => {
      const isOwn = (file: string): boolean => !isHidden(file) && disk.info(file + KEPT_SUFFIX) === null;
      await this.eachFile(path, isOwn, (file) => disk.rename(file, file + KEPT_SUFFIX));
      disk.close(disk.open(`${path}/${HIDDEN_MARK}`));
      await disk.syncDirectory(path);
    });
  }

  /**
   * Removes the suffix `.kept` from the files of a `-stray` directory that is about to become its partition's log
   * again. If the broker crashes before the directory is renamed, startup adds the suffix again.
   */
  async reveal(name: string): Promise<void> {
    const { disk } = this.options;
    const path = this.pathOf(name);
    await withDiskSpace(this.options, async () => {
      if (disk.info(`${path}/${HIDDEN_MARK}`) !== null) {
        await this.eachFile(
          path,
          (file) => !isHidden(file),
          (file) => removeFile(disk, file),
        );
        removeFile(disk, `${path}/${HIDDEN_MARK}`);
      }
      await disk.syncDirectory(path);
      await this.eachFile(path, isHidden, (file) => disk.rename(file, file.slice(0, -KEPT_SUFFIX.length)));
    });
  }

  /** Durably renames a directory of saved records. Returns false if it is gone, because an operator has deleted it. */
  async rename(name: string, to: string): Promise<boolean> {
    const { disk, path } = this.options;
    const exists = disk.info(this.pathOf(name)) !== null;
    if (exists) disk.rename(this.pathOf(name), this.pathOf(to));
    await withDiskSpace(this.options, () => disk.syncDirectory(path));
    return exists;
  }

  /**
   * The only function that deletes the records that are saved in `-stray` directories. For example, the segments of a
   * replica's old log begin at 0, 100 and 200, and the replica has fetched and fsynced a new log up to 150. The reason
   * `passed` then deletes only the first segment. The reason `copied` deletes all three, once the new log has caught up
   * with the leader.
   */
  async delete(name: string, deletion: Deletion): Promise<void> {
    assertMayDelete(name, deletion);
    const { disk } = this.options;
    const path = this.pathOf(name);
    if (deletion.why === "passed") {
      const isReached = (file: string): boolean => (offsetOf(file.slice(path.length + 1)) ?? 0) <= deletion.endOffset;
      const reached = disk.info(path) === null ? [] : keptSegments(disk, path).filter(isReached);
      for (const file of reached.slice(0, -1)) removeFile(disk, file);
    } else if ("repair" in deletion) {
      // The directory is renamed to `-delete` first, so that startup cannot take a half-deleted log for a whole one.
      const deleted = this.deletedName();
      if (await this.rename(name, deleted)) this.deleteSoon(deleted);
    } else removeTree(disk, path);
  }

  deletedName(): string {
    return markedDirectoryName("replaced", 0, this.randomId(), DELETE_DIRECTORY_SUFFIX);
  }

  randomId(): string {
    return Buffer.from(this.options.random.bytes(8)).toString("hex");
  }

  private pathOf(name: string): string {
    return `${this.options.path}/${name}`;
  }

  /** Applies `change` to each chosen file of the directory, and then fsyncs the directory. */
  private async eachFile(
    path: string,
    isChosen: (file: string) => boolean,
    change: (file: string) => void,
  ): Promise<void> {
    const { disk, clock } = this.options;
    const slices = new Slices(clock, "setting records aside");
    for (const name of fileNames(disk, path)) {
      if (slices.isOver()) await slices.next();
      if (isChosen(`${path}/${name}`)) change(`${path}/${name}`);
    }
    await disk.syncDirectory(path);
  }
}

const isHidden = (file: string): boolean => file.endsWith(KEPT_SUFFIX);

function assertMayDelete(name: string, deletion: Deletion): void {
  const kind = keptKindOf(name);
  assert(kind !== undefined && kind !== "dropped", "only an operator deletes dropped bytes and other stray logs");
  if (deletion.why === "unconfirmed") assert(kind === "unconfirmed", "committed records do not expire");
  else if (deletion.why === "unfinished") assert(kind !== "replaced", "former files are not set aside by a truncation");
  else {
    const { repair } = deletion;
    assert(kind === "replaced" || isAbandonedCopyOf(name, repair), "a repair deletes only its own files");
    assert(!repair.keepsFiles, "files with records that the leader may lack are kept");
    assert(deletion.why === "copied" || !repair.missedElection, "files that no election has compared are kept");
    if (deletion.why === "unassigned") return;
    assert(deletion.log.flushedOffset >= deletion.endOffset, "the copy is fsynced before the former files are deleted");
    assert(deletion.why === "copied" || !repair.suppliedBatch, "files with a batch that the leader lacks stay whole");
  }
}
