/** All repairs on this broker in which a replica fetches its entire log again. copy-machine.ts has their steps. */

import { type Cancel, DiskError } from "../../../../../base/ports.ts";
import type { RepairCause, ReplicaRepair } from "../../../../../protocol/own/messages/describe-event-loop.ts";
import { baseOffset } from "../../../../../protocol/records/batch.ts";
import { isDiskFull } from "../../../../../storage/files/disk-full.ts";
import { parseLogDirectoryName } from "../../../../../storage/files/names.ts";
import { MissingJournalEntries } from "../../../../../storage/log-dir/corrupt-journal.ts";
import type { LogDirectory } from "../../../../../storage/log-dir/log-dir.ts";
import type { SourceReply } from "../../../../../storage/repair/patch.ts";
import type { LogEnd } from "../../../metadata/best-log.ts";
import type { Replica } from "../../replica.ts";
import { RepairHistory } from "../history.ts";
import type { RepairedPartition } from "./copy-files.ts";
import { hasBadLog } from "./copy-machine.ts";
import { CopyQueue, internalFirst } from "./copy-queue.ts";
import { CopyRepair, type RepairHost } from "./copy-repair.ts";
import { isMarkedLost } from "./rules.ts";

const STEP_MS = 500;

const reasons: Readonly<Record<Exclude<RepairCause, "interrupted">, string>> = {
  corruption: "its log is corrupt",
  compaction: "it may have missed a tombstone or transaction marker that the leader has removed",
  request: "an operator has requested it",
};

const keyOf = (topicId: string, partition: number): string => `${topicId} ${partition}`;

export class CopyRepairs {
  readonly history: RepairHistory;
  private readonly host: RepairHost;
  private readonly running = new Map<string, CopyRepair>();
  private stage: "starting" | "started" | "stopped" = "starting";
  private cancelTimer: Cancel = () => {};

  constructor(host: RepairHost) {
    this.host = host;
    this.history = new RepairHistory(host.clock, host.logger);
  }

  get unfinished(): ReplicaRepair[] {
    return Array.from(this.running.values(), ({ status }) => status);
  }

  /**
   * Call once at startup, when the metadata is up to date. It resumes the repairs that a shutdown has interrupted, and
   * begins one for each log that has failed to load.
   */
  start(): void {
    const { topicsById, topicsByName } = this.host.image();
    const directories = this.host.directories.filter(({ offline }) => offline === null);
    for (const directory of directories) {
      for (const { topicId, partition } of [...directory.replaced.all, ...directory.manifests.found]) {
        this.repairOf({ topic: topicsById.get(topicId)?.name ?? topicId, topicId, partition }, directory);
      }
    }
    for (const directory of directories) {
      let isJournalCounted = false;
      for (const [name, reason] of directory.corruptLogs) {
        const { topic = "", partition = -1 } = parseLogDirectoryName(name) ?? {};
        const { id: topicId = "", partitions } = topicsByName.get(topic) ?? {};
        const isOwn = partitions?.get(partition)?.replicas.includes(this.host.nodeId) === true;
        if (isOwn && this.host.replicaOf(topicId, partition) === undefined) {
          // The journal is a write-ahead file that the logs of a disk share. The broker advises replacing a disk after
          // three corruptions in a day, and a corrupt journal counts as only one of them, however many logs it affects.
          const isOfJournal = reason instanceof MissingJournalEntries;
          const isCounted = isOfJournal && isJournalCounted;
          this.replaceLog(this.repairOf({ topic, topicId, partition }, directory), "corruption", isCounted);
          isJournalCounted ||= isOfJournal;
        }
      }
    }
    this.stage = "started";
    this.step();
  }

  async stop(): Promise<void> {
    this.stage = "stopped";
    this.cancelTimer();
    await Promise.all(Array.from(this.running.values(), ({ working }) => working));
  }

  /**
   * Requests that the replica fetch its log again. No file changes yet, so a read that finds corruption may call it.
   */
  request(replica: Replica, cause: keyof typeof reasons): void {
    const directory = this.host.directories.find(({ logs }) => logs.get(replica.name) === replica.log);
    if (directory !== undefined) this.replaceLog(this.repairOf(replica, directory), cause);
  }

  /**
   * Call when the replica's corruption has been repaired in place. That cancels the request to fetch its log again,
   * unless the old log has been renamed already, or the request had another cause than corruption.
   */
  withdraw({ topicId, partition }: Replica): void {
    const repair = this.find(topicId, partition);
    if (repair?.state.manifest.cause !== "corruption" || !hasBadLog(repair.state)) return;
    const hasOwnLog = repair.files.former === undefined && this.host.replicaOf(topicId, partition) !== undefined;
    if (hasOwnLog) repair.handle({ type: "withdrawn" });
  }

  /** Whether this broker reports the replica's log directory as lost, so that the controller does not elect it. */
  isLost(topicId: string, partition: number): boolean {
    if (this.stage !== "starting") return this.find(topicId, partition)?.state.isLost === true;
    if (!this.host.directories.some(({ replaced }) => replaced.of(topicId, partition) !== undefined)) return false;
    const state = this.host.image().topicsById.get(topicId)?.partitions.get(partition);
    return state !== undefined && isMarkedLost(state, this.host.nodeId);
  }

  /**
   * Whether the replica is fetching its log again, and has reported its log directory as lost. It is false while the
   * replica has not renamed its old log yet, even if it has reported the directory as lost. The replica then reports
   * its log end for an election as usual, and the election waits until the replica is electable again.
   */
  isUnfinishedCopy(topicId: string, partition: number): boolean {
    const hasFormerLog = this.host.directories.some(({ replaced }) => replaced.of(topicId, partition) !== undefined);
    return hasFormerLog && this.isLost(topicId, partition);
  }

  /** The log end that a replica reports for an election while it fetches its log again. Null if it is unknown. */
  logEndOfCopy(topicId: string, partition: number): LogEnd | "offline" | null {
    return this.find(topicId, partition)?.logEndOfCopy() ?? null;
  }

  /**
   * Whether an election must wait, because this replica may be about to swap its partly fetched log for its old one.
   */
  isChangingLog(topicId: string, partition: number): boolean {
    if (this.stage === "starting") return this.isLost(topicId, partition);
    return this.find(topicId, partition)?.isChangingLog === true;
  }

  isCopying({ topicId, partition }: Replica): boolean {
    return this.find(topicId, partition)?.state.phase === "copying";
  }

  /** False if the replica is fetching its log again, and its disk has no room for these bytes. Otherwise true. */
  mayAppend({ topicId, partition }: Replica, bytes: number): boolean {
    const repair = this.find(topicId, partition);
    return repair?.state.phase !== "copying" || repair.mayGrow(bytes);
  }

  /** The fetcher calls this when a replica that is fetching its log again has reached the leader's log end offset. */
  copied({ topicId, partition }: Replica): void {
    this.find(topicId, partition)?.handle({ type: "caughtUp" });
  }

  /**
   * Returns the next batch that a replica needs while it fetches its log again, from its old log. Call it when the
   * leader cannot read that batch. Null if the batch is not valid in the old log. Also null if compaction has removed a
   * tombstone or transaction marker from the old log at or after the new log's end offset.
   *
   * Example: the new log ends at 40, and has a key's value at offset 10. If the old log has dropped that key's
   * tombstone at 45, continuing from the old log would bring the deleted key back.
   */
  formerBatch(replica: Replica): Uint8Array | null {
    const { logEndOffset } = replica.log;
    const found = this.readFormer(replica, logEndOffset);
    if (found === null) return null;
    this.find(replica.topicId, replica.partition)?.handle({ type: "batchSupplied" });
    return found.lastExpiredOffset < logEndOffset ? found.bytes : null;
  }

  /**
   * Reads the batch at the offset from the old log that the replica keeps during its repair. In a compacted topic the
   * result may be a later batch. Null if there is no valid batch.
   */
  readFormer(
    { topicId, partition, log, rules }: Replica,
    offset: number,
  ): Extract<SourceReply, { has: "batches" }> | null {
    const repair = this.find(topicId, partition);
    if (repair?.files.former === undefined) return null;
    const { directory, former } = repair.files;
    try {
      const bytes = directory.replaced.nextBatch(former, log, offset);
      if (bytes === null || (!rules.compacted && baseOffset(bytes, 0) !== offset)) return null;
      const lastExpiredOffset =
        directory.replaced.lastExpiredOffset(former) ?? (rules.compacted ? Number.MAX_SAFE_INTEGER : -1);
      return { has: "batches", bytes, lastExpiredOffset };
    } catch (error) {
      if (isDiskFull(error)) return null;
      if (error instanceof DiskError) directory.fail(error);
      throw error;
    }
  }

  /** Lets each repair take its next step. Call it after each metadata update; a timer also calls it. */
  step(): void {
    if (this.stage !== "started" || this.running.size === 0) return;
    this.stepAfter(STEP_MS);
    for (const [{ reserve }, repairs] of Map.groupBy(this.running.values(), ({ files }) => files.directory)) {
      const queue = new CopyQueue(() => reserve.measured());
      for (const repair of repairs) if (repair.state.isAdmitted) queue.add(repair.demand());
      for (const repair of repairs.sort(internalFirst)) repair.observe(queue);
    }
  }

  private stepAfter(delayMs: number): void {
    this.cancelTimer();
    if (this.stage === "started") this.cancelTimer = this.host.clock.after(delayMs, () => this.step());
  }

  private replaceLog(repair: CopyRepair, cause: keyof typeof reasons, isCounted = false): void {
    const { host } = this;
    const isNew = !hasBadLog(repair.state);
    if (!isNew && cause === repair.state.manifest.cause) return;
    const replicas = host.image().topicsById.get(repair.topicId)?.partitions.get(repair.partition)?.replicas ?? [];
    if (isNew && replicas.length > 1) {
      const level = cause === "corruption" ? "warn" : "info";
      host.logger[level](`${repair.files.name}: The replica will be copied again, because ${reasons[cause]}`);
    }
    const delayMs = isNew && cause === "corruption" && !isCounted ? this.history.corruptionFound(repair.status) : 0;
    repair.handle({ type: "requested", cause, copiesAfterMs: host.clock.ticksMs() + delayMs });
  }

  private find(topicId: string, partition: number): CopyRepair | undefined {
    return this.running.size === 0 ? undefined : this.running.get(keyOf(topicId, partition));
  }

  private repairOf(subject: RepairedPartition, fallback: LogDirectory): CopyRepair {
    const { topicId, partition } = subject;
    const { directories } = this.host;
    return this.running.getOrInsertComputed(keyOf(topicId, partition), (key) => {
      const directory = directories.find(({ replaced }) => replaced.of(topicId, partition) !== undefined) ?? fallback;
      const [manifest = "missing"] = [directory, ...directories].flatMap(
        ({ manifests }) => manifests.take(topicId, partition) ?? [],
      );
      const ended = (isRepaired: boolean): void => {
        this.running.delete(key);
        if (isRepaired) this.history.repaired(repair.status);
      };
      const advanced = (): void => this.stepAfter(0);
      const repair: CopyRepair = new CopyRepair({ host: this.host, subject, directory, manifest, advanced, ended });
      return repair;
    });
  }
}
