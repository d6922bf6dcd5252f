/**
 * The files of a replica that fetches its log again: the current log, the *former files* (its renamed old log), the
 * *abandoned copies* (new logs that it gave up half fetched), and the *manifest* (the repair's state file).
 */
import type { Log } from "../../../../../storage/log/log.ts";
import type { Deletion } from "../../../../../storage/log-dir/kept-logs.ts";
import type { LogDirectory } from "../../../../../storage/log-dir/log-dir.ts";
import type { RepairManifest } from "../../../../../storage/log-dir/repair-manifests.ts";
import type { ReplacedLog } from "../../../../../storage/log-dir/replaced-logs.ts";
import { isLater, type LogEnd } from "../../../metadata/best-log.ts";
import { logEndOf } from "../../log-end.ts";
import type { FormerFacts } from "./copy-state.ts";

export interface RepairedPartition {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
}

export class RepairFiles {
  readonly name: string;
  private readonly subject: RepairedPartition;
  private readonly directories: readonly LogDirectory[];
  private home: LogDirectory;

  constructor(subject: RepairedPartition, directories: readonly LogDirectory[], directory: LogDirectory) {
    this.name = `${subject.topic}-${subject.partition}`;
    this.subject = subject;
    this.directories = directories;
    this.home = directory;
  }

  /**
   * The log directory in which the repair works: the one that has the replica's renamed old log, or, before that
   * rename, the one that has its current log.
   */
  get directory(): LogDirectory {
    if (this.former === undefined) this.home = this.holders[0] ?? this.home;
    return this.home;
  }

  get former(): ReplacedLog | undefined {
    return this.home.replaced.of(this.subject.topicId, this.subject.partition);
  }

  private get online(): LogDirectory[] {
    return this.directories.filter(({ offline }) => offline === null);
  }

  /** The log directories that have the partition's log. After an interrupted move between disks there may be two. */
  private get holders(): LogDirectory[] {
    return this.online.filter(({ logs, corruptLogs }) => logs.has(this.name) || corruptLogs.has(this.name));
  }

  hasAbandonedCopy(manifest: RepairManifest): boolean {
    return this.online.some(({ replaced }) => replaced.abandonedCopiesOf(manifest).length > 0);
  }

  /**
   * Compares the replica's old log with `copy`, the new log that it is fetching from the leader. Each getter of the
   * result reads the disk. A mirror topic (one that is replicated from another cluster) may truncate committed records
   * on purpose, so its new log never counts as lacking records.
   */
  compare(copy: Log | undefined, isMirror: boolean): FormerFacts | null {
    const { former } = this;
    if (former === undefined) return null;
    const { replaced } = this.home;
    return {
      get canLead() {
        return replaced.canRestore(former);
      },
      get isReached() {
        const end = former.fsynced === null ? null : replaced.endOf(former);
        if (copy === undefined || end === null || copy.logEndOffset < former.highWatermark) return false;
        return !isLater(logEndOf(end), logEndOf(copy));
      },
      get isAhead() {
        return copy === undefined || (!isMirror && replaced.isAheadOf(former, copy));
      },
      get isContained() {
        return copy !== undefined && (isMirror || replaced.isContainedIn(former, copy));
      },
    };
  }

  /**
   * The log end offset and last leader epoch of the old log that the replica keeps while it fetches a new one. Null if
   * there is no old log, or its end is corrupt.
   */
  formerEnd(): LogEnd | null {
    const end = this.former === undefined ? null : this.home.replaced.endOf(this.former);
    return end === null ? null : logEndOf(end);
  }

  async store(manifest: RepairManifest): Promise<void> {
    const { topicId, partition } = this.subject;
    const { directory } = this;
    await directory.manifests.store(topicId, partition, manifest);
    for (const each of this.online) if (each !== directory) each.manifests.remove(topicId, partition);
  }

  removeManifest(): void {
    for (const { manifests } of this.online) manifests.remove(this.subject.topicId, this.subject.partition);
  }

  /**
   * Renames the faulty log, and creates an empty one to fetch into. If orders-0 had the offsets 0 to 99, they are
   * afterwards in `orders-0.replaced_…-stray`, and orders-0 begins at 0 again. If an earlier attempt has renamed the
   * old log already, the current log is only partly fetched, and is deleted.
   */
  async replace(): Promise<void> {
    const { topic, topicId, partition } = this.subject;
    const { directory } = this;
    for (const each of this.holders) {
      await (each === directory ? each.replaced.replace(topic, partition, topicId) : each.markStray(topic, partition));
    }
    await directory.create(topic, partition, topicId);
  }

  /**
   * Puts the replica's old log back in use, with its corrupt batches in place if it does not load otherwise. The partly
   * fetched new log is renamed and kept if it may have records that the old log lacks. For example, the new log has the
   * offsets 0 to 59, and the old log's batch at offset 40 is corrupt.
   */
  async restore(manifest: RepairManifest): Promise<void> {
    const { topic, partition } = this.subject;
    const { directory, former, holders, name } = this;
    try {
      if (former !== undefined) {
        const copy = holders[0]?.log(topic, partition) ?? undefined;
        const mayHaveMore = manifest.cause !== "compaction" || this.compare(copy, false)?.isReached === true;
        for (const { replaced } of holders) {
          if (mayHaveMore && copy?.sizeBytes !== 0) await replaced.abandonCopy(topic, partition, manifest);
          else await replaced.discardCopy(topic, partition);
        }
        await directory.replaced.restore(former, topic, copy?.logStartOffset ?? 0);
      }
    } catch (error) {
      if (!directory.salvaged.mayLoad(name)) throw error;
    }
    await directory.salvaged.load(topic, partition);
  }

  /**
   * Deletes the new logs that this repair began to fetch but gave up, and then the replica's renamed old log. In the
   * other order, a crash could leave only a log that was given up, and startup would wrongly conclude that the faulty
   * old log is in use again.
   */
  async deleteKept(deletion: Deletion & { readonly repair: RepairManifest }): Promise<void> {
    for (const { replaced } of this.online) await replaced.deleteAbandonedCopies(deletion);
    if (this.former !== undefined) await this.home.replaced.delete(this.former, deletion);
  }

  /**
   * Keeps the replica's old log on disk after the repair, until an operator deletes it. Returns its path, or null if
   * there is no old log.
   */
  async setAside(): Promise<string | null> {
    return this.former === undefined ? null : await this.home.replaced.setAside(this.former, this.subject.topic);
  }
}
