/** The replicas of this broker that are being copied again, or wait for it. copy-machine.ts has the steps. */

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

  /** Call once the metadata is up to date. Continues interrupted copies, and repairs the logs that failed to load. */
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
          // A corrupt journal is one fault of the disk, however many logs it affects.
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

  /** Requests a copy of the replica. It changes no file yet, so a read that has found corruption may call it. */
  request(replica: Replica, cause: keyof typeof reasons): void {
    const directory = this.host.directories.find(({ logs }) => logs.get(replica.name) === replica.log);
    if (directory !== undefined) this.replaceLog(this.repairOf(replica, directory), cause);
  }

  /** Call when the replica's corruption is gone. That cancels its copy, unless it has begun or has another cause. */
  withdraw({ topicId, partition }: Replica): void {
    const repair = this.find(topicId, partition);
    if (repair?.state.manifest.cause !== "corruption" || !hasBadLog(repair.state)) return;
    const hasOwnLog = repair.files.former === undefined && this.host.replicaOf(topicId, partition) !== undefined;
    if (hasOwnLog) repair.handle({ type: "withdrawn" });
  }

  /** Whether the controller must not elect this replica. */
  isLost(topicId: string, partition: number): boolean {
    if (this.stage !== "starting") return this.find(topicId, partition)?.state.isLost === true;
    if (!this.host.directories.some(({ replaced }) => replaced.of(topicId, partition) !== undefined)) return false;
    const state = this.host.image().topicsById.get(topicId)?.partitions.get(partition);
    return state !== undefined && isMarkedLost(state, this.host.nodeId);
  }

  /**
   * Whether the replica is marked as lost and has former files. One that is marked but still has its own log is no
   * unfinished copy: it reports that log for an election, which then waits until the mark is withdrawn.
   */
  isUnfinishedCopy(topicId: string, partition: number): boolean {
    const hasFormerLog = this.host.directories.some(({ replaced }) => replaced.of(topicId, partition) !== undefined);
    return hasFormerLog && this.isLost(topicId, partition);
  }

  /** What an unfinished copy reports for an election. */
  logEndOfCopy(topicId: string, partition: number): LogEnd | "offline" | null {
    return this.find(topicId, partition)?.logEndOfCopy() ?? null;
  }

  /** Whether an election must wait for this replica, which may be about to load other files. */
  isChangingLog(topicId: string, partition: number): boolean {
    if (this.stage === "starting") return this.isLost(topicId, partition);
    return this.find(topicId, partition)?.isChangingLog === true;
  }

  isCopying({ topicId, partition }: Replica): boolean {
    return this.find(topicId, partition)?.state.phase === "copying";
  }

  /** False for a copy whose disk has no room for these bytes. */
  mayAppend({ topicId, partition }: Replica, bytes: number): boolean {
    const repair = this.find(topicId, partition);
    return repair?.state.phase !== "copying" || repair.mayGrow(bytes);
  }

  /** The copy has reached its leader's log end offset. */
  copied({ topicId, partition }: Replica): void {
    this.find(topicId, partition)?.handle({ type: "caughtUp" });
  }

  /**
   * The batch of the former files that continues the copy, for when the leader cannot read that batch. Null if they
   * have no valid one. Also null if compaction has removed a tombstone or a marker from them at or after the copy's
   * end.
   *
   * Example: the copy ends at 40, and has a key's value at offset 10. If the former files have dropped that key's
   * tombstone at 45, continuing from them would bring the deleted key back.
   */
  formerBatch(replica: Replica): Uint8Array | null {
    const { logEndOffset } = replica.log;
    const found = this.readFormer(replica, logEndOffset);
    if (found === null) return null;
    this.find(replica.topicId, replica.partition)?.handle({ type: "batchSupplied" });
    return found.lastExpiredOffset < logEndOffset ? found.bytes : null;
  }

  /** The valid batch at or after the offset in the former files; null if there is none. */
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

  /** Call after each metadata update. */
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
