/** The replicas of this broker that are being copied again, or wait for it. `Repair` has the steps. */
import { type Cancel, DiskError } from "../../../../base/ports.ts";
import { baseOffset } from "../../../../protocol/records/batch.ts";
import { isDiskFull } from "../../../../storage/files/disk-full.ts";
import { parseLogDirectoryName } from "../../../../storage/files/names.ts";
import { MissingJournalEntries } from "../../../../storage/log-dir/corrupt-journal.ts";
import type { LogDirectory } from "../../../../storage/log-dir/log-dir.ts";
import type { RepairCause, ReplicaRepair } from "../../../client/network/describe-event-loop.ts";
import type { LogEnd } from "../../metadata/best-log.ts";
import type { Replica } from "../replica.ts";
import { RepairHistory } from "./history.ts";
import { Repair, type RepairedPartition, type RepairHost } from "./repair.ts";
import { isMarkedLost } from "./rules.ts";

const STEP_MS = 500;

const reasons: Readonly<Record<Exclude<RepairCause, "interrupted">, string>> = {
  corruption: "its log is corrupt",
  compaction: "it may have missed a tombstone or transaction marker that the leader has removed",
  request: "an operator has requested it",
};

const keyOf = (topicId: string, partition: number): string => `${topicId} ${partition}`;

export class Repairs {
  readonly history: RepairHistory;
  private readonly host: RepairHost;
  private readonly running = new Map<string, Repair>();
  private stage: "starting" | "started" | "stopped" = "starting";
  private cancelTimer: Cancel = () => {};

  constructor(host: RepairHost) {
    this.host = host;
    this.history = new RepairHistory(host.clock, host.logger);
  }

  get unfinished(): ReplicaRepair[] {
    return Array.from(this.running.values(), ({ status }) => status);
  }

  /** The metadata is up to date. Continues the interrupted copies, and repairs the logs that have failed to load. */
  start(): void {
    const { topicsById, topicsByName } = this.host.image();
    const directories = this.host.directories.filter(({ offline }) => offline === null);
    for (const directory of directories) {
      for (const { topicId, partition } of directory.replaced.all) {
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
          this.replaceLog(this.repairOf({ topic, topicId, partition }, directory), "corruption", { isCounted });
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

  /** Only notes the request, so a read may call it. */
  request(replica: Replica, cause: keyof typeof reasons, segmentOffset = Infinity): void {
    const { topic, topicId, partition, log } = replica;
    const { directories } = this.host;
    const directory =
      directories.find(({ replaced }) => replaced.of(topicId, partition) !== undefined) ??
      directories.find((each) => each.log(topic, partition) === log);
    if (directory !== undefined) this.replaceLog(this.repairOf(replica, directory), cause, { segmentOffset });
  }

  /** Whether the controller must not elect this replica. */
  isLost(topicId: string, partition: number): boolean {
    if (this.stage !== "starting") return this.find(topicId, partition)?.isLost === true;
    if (!this.host.directories.some(({ replaced }) => replaced.of(topicId, partition) !== undefined)) return false;
    const state = this.host.image().topicsById.get(topicId)?.partitions.get(partition);
    return state !== undefined && isMarkedLost(state, this.host.nodeId);
  }

  /** A replica that still has its own log reports that, so that an election waits until it has withdrawn its mark. */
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
    const repair = this.find(topicId, partition);
    return repair !== undefined && !repair.isLogBad && !repair.isWhole;
  }

  /** The copy has reached its leader's log end offset. */
  copied({ topicId, partition }: Replica): void {
    const repair = this.find(topicId, partition);
    if (repair !== undefined) repair.isWhole = true;
    this.stepAfter(0);
  }

  /** The batch that continues a copy, from the replica's former files; null if they have no valid one. */
  formerBatch({ topicId, partition, log, rules, role }: Replica): Uint8Array | null {
    // Joining two compacted logs can revive a deleted key, so the copy waits while another replica can take over.
    if (rules.compacted && role.isr.length > 1) return null;
    const repair = this.find(topicId, partition);
    if (repair?.formerLog === undefined) return null;
    const { directory, formerLog } = repair;
    try {
      const bytes = directory.replaced.nextBatch(formerLog, log);
      if (bytes === null || (!rules.compacted && baseOffset(bytes, 0) !== log.logEndOffset)) return null;
      if (rules.compacted && !repair.hasFormerBatch) {
        this.host.logger.warn(
          `${repair.name}: The leader is corrupt at offset ${log.logEndOffset}, so the copy continues from the former ` +
            "files. If only one of the two logs has let a tombstone expire, its key can return",
        );
      }
      repair.hasFormerBatch = true;
      return bytes;
    } catch (error) {
      if (isDiskFull(error)) return null;
      if (error instanceof DiskError) directory.fail(error);
      throw error;
    }
  }

  /** Call after each metadata update. */
  step(): void {
    if (this.stage !== "started" || this.running.size === 0) return;
    for (const repair of [...this.running.values()]) repair.step();
    this.stepAfter(STEP_MS);
  }

  private stepAfter(delayMs: number): void {
    this.cancelTimer();
    if (this.stage === "started") this.cancelTimer = this.host.clock.after(delayMs, () => this.step());
  }

  private replaceLog(
    repair: Repair,
    cause: keyof typeof reasons,
    { segmentOffset = Infinity, isCounted = false },
  ): void {
    repair.lastBadSegment = Math.max(repair.lastBadSegment, segmentOffset);
    if (repair.isLogBad) return;
    const { host } = this;
    const replicas = host.image().topicsById.get(repair.topicId)?.partitions.get(repair.partition)?.replicas ?? [];
    if (replicas.length > 1) {
      const level = cause === "corruption" ? "warn" : "info";
      host.logger[level](`${repair.name}: The replica will be copied again, because ${reasons[cause]}`);
    }
    repair.replaceLog(cause, cause === "corruption" && !isCounted ? this.history.corruptionFound(repair.status) : 0);
    this.stepAfter(0);
  }

  private find(topicId: string, partition: number): Repair | undefined {
    return this.running.size === 0 ? undefined : this.running.get(keyOf(topicId, partition));
  }

  private repairOf(partition: RepairedPartition, directory: LogDirectory): Repair {
    return this.running.getOrInsertComputed(keyOf(partition.topicId, partition.partition), (key) => {
      const repair: Repair = new Repair(this.host, partition, directory, (isRepaired) => {
        this.running.delete(key);
        if (isRepaired) this.history.repaired(repair.status);
      });
      return repair;
    });
  }
}
