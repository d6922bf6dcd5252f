/**
 * Runs the repair in which one replica fetches its entire log again. It gives the current metadata and disk state to
 * the state machine in copy-machine.ts, and performs the actions that the machine chooses.
 */

import { assert } from "../../../../../base/assert.ts";
import { messageOf } from "../../../../../base/message-of.ts";
import { type Clock, DiskError, type Logger, type Random } from "../../../../../base/ports.ts";
import { KafkaError } from "../../../../../protocol/errors.ts";
import type { ReplicaRepair } from "../../../../../protocol/own/messages/describe-event-loop.ts";
import { isDiskFull } from "../../../../../storage/files/disk-full.ts";
import type { LogDirectory } from "../../../../../storage/log-dir/log-dir.ts";
import type { FoundManifest, RepairManifest } from "../../../../../storage/log-dir/repair-manifests.ts";
import { isLater, type LogEnd } from "../../../metadata/best-log.ts";
import { supports } from "../../../metadata/features.ts";
import type { MetadataImage, PartitionRegistration } from "../../../metadata/image.ts";
import { independentIn } from "../../../metadata/machines.ts";
import { logEndOf } from "../../log-end.ts";
import type { Replica } from "../../replica.ts";
import { type RepairedPartition, RepairFiles } from "./copy-files.ts";
import { hasBadLog, initialState, mayDeletePassed, mustRestore, step } from "./copy-machine.ts";
import { bytesForCopies, type CopyDemand, type CopyQueue, STALLED_MS } from "./copy-queue.ts";
import type { RepairEffect, RepairEvent, RepairFacts, RepairState } from "./copy-state.ts";
import { hasLeft, isMarkedLost, needsFormerLog } from "./rules.ts";

const RETURNED_WAIT_MS = 4_000;

/** What a replica's repair needs from the broker's replica manager. */
export interface RepairHost {
  readonly nodeId: number;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly directories: readonly LogDirectory[];
  image(): MetadataImage;
  /** The partition's replica on this broker. Undefined if its log has failed to load. */
  replicaOf(topicId: string, partition: number): Replica | undefined;
  pause(replica: Replica): Promise<void>;
  resume(replica: Replica): void;
  isLeaderServing(replica: Replica): Promise<boolean>;
  /** Tells the controller which log directory has the replica, or that its directory is lost (KIP-858). */
  reportDirectory(topicId: string, partition: number): void;
  /**
   * Stops the replica, runs `change` on its files, and starts a new replica on the result. No metadata update is
   * applied meanwhile. It does nothing if `isWanted` returns false just before the replica would be stopped.
   */
  reopen(partition: RepairedPartition, isWanted: () => boolean, change: () => Promise<void>): Promise<void>;
}

export interface RepairOptions {
  readonly host: RepairHost;
  readonly subject: RepairedPartition;
  readonly directory: LogDirectory;
  readonly manifest: FoundManifest["manifest"];
  /**
   * Called when the repair has entered another phase, so that the broker lets all repairs take their next steps now,
   * instead of waiting for its timer.
   */
  advanced(): void;
  ended(isRepaired: boolean): void;
}

export class CopyRepair implements RepairedPartition {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  readonly files: RepairFiles;
  /** The repair's running disk operations, or null if there are none. A disk error does not reject this promise. */
  working: Promise<void> | null = null;
  private readonly host: RepairHost;
  private readonly options: RepairOptions;
  private current: RepairState;
  private paused: Replica | null = null;
  private isRestoring = false;
  /**
   * When fetched records were last appended to the new log (before the first append, when the repair was allowed to
   * start), and whether the last attempt to append lacked disk space.
   */
  private growth: { readonly atMs: number; readonly lacksRoom: boolean };

  constructor(options: RepairOptions) {
    const { host, subject } = options;
    this.host = host;
    this.options = options;
    this.topic = subject.topic;
    this.topicId = subject.topicId;
    this.partition = subject.partition;
    this.files = new RepairFiles(this, host.directories, options.directory);
    this.growth = { atMs: host.clock.ticksMs(), lacksRoom: false };
    const manifest = typeof options.manifest === "string" ? this.newManifest() : options.manifest;
    const { registration, files } = this;
    this.current = initialState({
      manifest,
      isLoaded: this.replica !== undefined,
      isMarked: registration !== undefined && isMarkedLost(registration, host.nodeId),
      hasFormer: files.former !== undefined,
      hasAbandonedCopy: files.hasAbandonedCopy(manifest),
    });
  }

  /**
   * Creates the repair's state if its state file is corrupt or missing, as after release 0.8, which wrote none. If the
   * replica's old log had failed to load, a leader may have been elected without comparing that log. So
   * `missedElection` is set, which keeps the old log on disk unless the newly fetched log is known to have the old
   * log's last record.
   */
  private newManifest(): RepairManifest {
    return {
      id: this.files.directory.kept.randomId(),
      cause: "interrupted",
      keepsFiles: this.options.manifest === "corrupt",
      missedElection: this.files.former?.fsynced === null,
      suppliedBatch: false,
    };
  }

  get state(): RepairState {
    return this.current;
  }

  get status(): ReplicaRepair {
    const { topic, partition, state } = this;
    const subject = { topic, partition, cause: state.manifest.cause, path: this.files.directory.path };
    if (hasBadLog(state)) return { ...subject, state: "waiting", waitsFor: state.waitsFor };
    if (this.growth.lacksRoom) return { ...subject, state: "waiting", waitsFor: "more free disk space" };
    return { ...subject, state: "copying" };
  }

  /**
   * Whether the replica is about to put its old log back in use. A leader election must wait until then, so that it
   * compares the old log's end with those of the other replicas.
   */
  get isChangingLog(): boolean {
    return this.isRestoring || this.mustRestore;
  }

  private get mustRestore(): boolean {
    return this.files.directory.offline === null && this.guard(() => mustRestore(this.state, this.facts())) === true;
  }

  /**
   * The log end that a replica reports for an election while it fetches its log again. If the replica is still eligible
   * for election, it reports the later end of its two logs: 100, if the new log ends at 30 and the old one at 100. The
   * high watermark would be too low, because a follower learns it only after the leader has acknowledged the records to
   * the producer. Returns "offline" if the election should ignore this replica, and null if the end is unknown.
   */
  logEndOfCopy(): LogEnd | "offline" | null {
    const { registration, files, replica } = this;
    if (registration === undefined || files.former === undefined || files.directory.offline !== null) return "offline";
    const copy = replica === undefined ? null : logEndOf(replica.log);
    // The new log is complete, so the replica is about to become electable with it. The controller may still use the
    // log end that is returned here, so that must be the end of the new log.
    if (this.state.phase === "whole") return copy;
    if (!needsFormerLog(registration, this.host.nodeId)) return "offline";
    const former = this.guard(() => files.formerEnd());
    return former !== null && copy !== null && isLater(copy, former) ? copy : former;
  }

  demand(): CopyDemand {
    const { files, registration, state, host } = this;
    const { former, directory } = files;
    const sizes = this.guard(() => directory.replaced.segmentSizes(former?.name ?? files.name)) ?? [];
    const copiedBytes = former === undefined ? 0 : (this.replica?.log.sizeBytes ?? 0);
    const remainingBytes = Math.max(0, sizes.reduce((sum, each) => sum + each, 0) - copiedBytes);
    const mayDelete =
      registration !== undefined && mayDeletePassed(state, registration, host.nodeId, independentIn(host.image()));
    return {
      remainingBytes,
      leastBytes: mayDelete ? sizes.reduce((largest, each) => Math.max(largest, each), 0) : remainingBytes,
      isStalled: host.clock.ticksMs() - this.growth.atMs >= STALLED_MS,
    };
  }

  /** Whether the disk has room to append that many bytes to the log that is being fetched again. */
  mayGrow(bytes: number): boolean {
    const lacksRoom = bytes > (this.guard(() => bytesForCopies(this.files.directory.reserve.measured())) ?? 0);
    this.growth = { atMs: lacksRoom ? this.growth.atMs : this.host.clock.ticksMs(), lacksRoom };
    return !lacksRoom;
  }

  /** Gives the repair's state machine the current metadata and disk state, and starts the actions that it chooses. */
  observe(queue: CopyQueue): void {
    const wasAdmitted = this.state.isAdmitted;
    if (this.files.directory.offline !== null) this.resume();
    else this.guard(() => this.handle({ type: "observed", facts: this.facts(queue), isBusy: this.working !== null }));
    if (wasAdmitted || !this.state.isAdmitted) return;
    this.growth = { atMs: this.host.clock.ticksMs(), lacksRoom: false };
    queue.add(this.demand());
  }

  handle(event: RepairEvent): void {
    const { phase } = this.state;
    const { state, effects } = step(this.state, event);
    this.current = state;
    // The actions get the log end offset on which the state machine has based its decision, because the replica fetcher
    // may append more records before they run.
    const work = this.perform(effects, this.replica?.logEndOffset ?? 0);
    if (work === undefined) {
      if (state.phase !== phase) this.options.advanced();
      return;
    }
    assert(this.working === null, "a repair does one piece of disk work at a time");
    this.working = work
      .catch((error: unknown) => this.failed(error))
      .finally(() => {
        this.working = null;
        if (this.state.phase !== phase) this.options.advanced();
      });
  }

  private get replica(): Replica | undefined {
    return this.host.replicaOf(this.topicId, this.partition);
  }

  private get registration(): PartitionRegistration | undefined {
    const state = this.host.image().topicsById.get(this.topicId)?.partitions.get(this.partition);
    return state?.replicas.includes(this.host.nodeId) ? state : undefined;
  }

  private facts(queue?: CopyQueue): RepairFacts {
    const { host, files, replica } = this;
    const rules = replica?.rules;
    const demand = (): CopyDemand => this.demand();
    return {
      nodeId: host.nodeId,
      nowMs: host.clock.ticksMs(),
      partition: this.registration,
      machineOf: independentIn(host.image()),
      canMarkLost: supports.directoryAssignment(host.image().features.metadataVersion ?? 0),
      log: rules === undefined ? null : { minInsync: rules.minInsyncReplicas, isCompacted: rules.compacted },
      maySalvage: files.directory.salvaged.mayLoad(files.name),
      former: files.compare(replica?.log, rules !== undefined && rules.mirror !== null),
      isDiskTight: this.growth.lacksRoom,
      get returnedWaitMs() {
        return host.random.below(RETURNED_WAIT_MS);
      },
      get queueWaitsFor() {
        assert(queue !== undefined, "only a round of steps admits a copy");
        return queue.waitsFor(demand);
      },
    };
  }

  /**
   * Performs the state machine's actions in order. It is synchronous up to the first action that waits for the disk.
   */
  private perform([effect, ...rest]: readonly RepairEffect[], endOffset: number): Promise<void> | undefined {
    if (effect === undefined) return undefined;
    const { manifest } = this.state;
    const work = this.performOne(effect, endOffset);
    if (work === undefined) return this.perform(rest, endOffset);
    // An election during the disk work may have changed the repair's state: after an unclean one, for example, the old
    // log must not be deleted. The remaining actions are then skipped, and the state machine chooses again at its next
    // run.
    return work.then(() => (this.state.manifest === manifest ? this.perform(rest, endOffset) : undefined));
  }

  private performOne(effect: RepairEffect, endOffset: number): Promise<void> | undefined {
    const { host, files } = this;
    const { manifest } = this.state;
    switch (effect) {
      case "store":
        return files.store(manifest).then(() => this.handle({ type: "stored", manifest }));
      case "pause":
        return void this.pause();
      case "resume":
        return void this.resume();
      case "report":
        return this.registration === undefined ? undefined : void host.reportDirectory(this.topicId, this.partition);
      case "replace":
        return this.replace();
      case "restore":
        return this.restore();
      case "warnCannotLead":
        return void this.warnCannotLead();
      case "fsync":
        return this.replica?.log.sync();
      case "deletePassed":
        return this.deletePassed();
      case "deleteKept":
        return this.deleteKept(endOffset);
      case "setAside":
        return this.setAside();
      case "end":
        return void this.end();
    }
  }

  /** Stops the replica's fetcher, because a further fetch would make the leader add the replica to the ISR again. */
  private pause(): void {
    this.paused = this.replica ?? null;
    if (this.paused !== null) void this.host.pause(this.paused);
  }

  private resume(): void {
    if (this.paused !== null) this.host.resume(this.paused);
    this.paused = null;
  }

  private async replace(): Promise<void> {
    const { host, files, replica } = this;
    const leaderEpoch = this.registration?.leaderEpoch;
    const isWanted = (): boolean => {
      const { partition, canMarkLost } = this.facts();
      if (partition === undefined || this.state.phase !== "leaving" || this.state.mustStore) return false;
      return partition.leaderEpoch === leaderEpoch && hasLeft(partition, host.nodeId, canMarkLost);
    };
    // The metadata may name a leader that has just died and is not fenced yet. This replica might then be needed as the
    // leader, so it replaces its log by an empty one only after that leader has responded to a request.
    if (replica !== undefined && !(await host.isLeaderServing(replica))) return;
    await host.reopen(this, isWanted, async () => {
      await files.replace();
      this.handle({ type: "replaced" });
      const kept = `${files.directory.path}/${files.former?.name}`;
      host.logger.info(
        `${files.name}: Copying the replica from its leader. Its former files stay in ${kept} until then`,
      );
    });
  }

  private async restore(): Promise<void> {
    const change = (): Promise<void> => {
      this.handle({ type: "restoring" });
      return this.files.restore(this.state.manifest);
    };
    this.isRestoring = true;
    try {
      await this.host.reopen(this, () => this.mustRestore, change);
    } finally {
      this.isRestoring = false;
    }
  }

  private warnCannotLead(): void {
    const { name, directory, former } = this.files;
    this.host.logger.warn(
      `${name}: The unfinished copy and its former files in ${directory.path}/${former?.name} cannot lead. The partition ` +
        "waits for a replica that is known to have their records, or for an unclean election. Their log end offset " +
        `is ${this.files.formerEnd()?.endOffset ?? "unknown"}`,
    );
  }

  /**
   * Frees disk space by deleting the old log's segments whose offsets the replica has fetched again. If the old
   * segments begin at 0, 100 and 200, and the new log is committed and fsynced up to 150, the first old segment is
   * deleted.
   */
  private async deletePassed(): Promise<void> {
    const { directory, former } = this.files;
    const log = this.replica?.log;
    if (former === undefined || log === undefined) return;
    const endOffset = Math.min(log.flushedOffset, log.highWatermark);
    await directory.kept.delete(former.name, { why: "passed", repair: this.state.manifest, log, endOffset });
  }

  /**
   * Deletes the replica's old log. `endOffset` is where the newly fetched log ended when the repair decided that it is
   * complete. If that is 120, nothing is deleted until the new log is fsynced up to 120.
   */
  private async deleteKept(endOffset: number): Promise<void> {
    const { manifest: repair } = this.state;
    const log = this.replica?.log;
    if (this.registration === undefined && !repair.missedElection)
      await this.files.deleteKept({ why: "unassigned", repair });
    // The new log may have been truncated or moved to another disk since the decision to delete the old log. Nothing is
    // deleted then, and the state machine compares the two logs again at its next run.
    else if (log === undefined || log.flushedOffset < endOffset) return;
    else await this.files.deleteKept({ why: "copied", repair, log, endOffset });
    this.handle({ type: "released" });
  }

  private async setAside(): Promise<void> {
    const path = await this.files.setAside();
    if (path !== null) {
      this.host.logger.error(
        `${this.files.name}: The leader may lack committed records, so the former files are kept in ${path}`,
      );
    }
    this.handle({ type: "released" });
  }

  private end(): void {
    const { files, replica } = this;
    const isRepaired = this.state.isAdmitted;
    this.options.ended(isRepaired);
    if (replica !== undefined) {
      const outcome = isRepaired
        ? `is repaired, with log end offset ${replica.logEndOffset}`
        : "no longer needs a copy";
      this.host.logger.info(`${files.name}: The replica ${outcome}`);
    }
    this.guard(() => files.removeManifest());
  }

  /** Returns the function's result, or null if it has failed with a disk error or a Kafka error. */
  private guard<Result>(use: () => Result): Result | null {
    try {
      return use();
    } catch (error) {
      this.failed(error);
      return null;
    }
  }

  /**
   * Handles the failure of a repair step. A disk error takes the log directory offline, unless the disk is only full.
   * After any other failure, the step is retried when the broker next checks its repairs, within half a second.
   */
  private failed(error: unknown): void {
    if (!(error instanceof DiskError || error instanceof KafkaError)) throw error;
    if (error instanceof DiskError && !isDiskFull(error)) this.files.directory.fail(error);
    this.host.logger.debug(`${this.files.name}: A step of the repair has failed: ${messageOf(error)}`);
  }
}
