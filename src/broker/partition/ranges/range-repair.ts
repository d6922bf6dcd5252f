/**
 * Repeats the attempts to repair one replica until its log is valid. Nothing here is stored: after a restart, a read or
 * the scan finds the damage again.
 */
import { exponentialBackoffMs } from "../../../../base/backoff.ts";
import { Limiter } from "../../../../base/limiter.ts";
import { type Cancel, DiskError } from "../../../../base/ports.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import { isDiskFull } from "../../../../storage/files/disk-full.ts";
import { CompactionStopped } from "../../../../storage/log/compactable-log.ts";
import type { Log } from "../../../../storage/log/log.ts";
import type { LogDirectory } from "../../../../storage/log-dir/log-dir.ts";
import type { DamagedReplica, SalvagedSegment } from "../../../client/network/salvage.ts";
import type { Replica } from "../replica.ts";
import { Attempt, describeObstacle, type Obstacle, offsetsOf } from "./attempt.ts";
import type { RangeHost } from "./host.ts";

const RETRY_MIN_MS = 100;
const RETRY_MAX_MS = 5_000;
/** About 3 s, in which the other replicas survey their own damage, and learn of new offsets. */
const FAILURES_BEFORE_COPY = 6;
/** The longest pause between rewrites that find no bad batch, and yet do not end the errors. */
const REST_MAX_MS = 60_000;
const OFFSETS_SHOWN = 10;

export interface RangeRepairEvents {
  replaced(result: DamagedReplica): void;
  ended(): void;
}

export class RangeRepair {
  private readonly host: RangeHost;
  private readonly replica: Replica;
  private readonly log: Log;
  private readonly directory: LogDirectory;
  private readonly disk: Limiter;
  private readonly events: RangeRepairEvents;
  /** An operator's attempt takes turns with the broker's own. */
  private readonly turns = new Limiter(1);
  private attempt: Attempt | null = null;
  private pendingAttempts = 0;
  private verdict: Pick<DamagedReplica, "state" | "reason"> = { state: "repairing" };
  private failures = 0;
  /** The last segment that was replaced had no bad batch. */
  private wasAllValid = false;
  private hasRequestedCopy = false;
  private isStopped = false;
  private cancelTimer: Cancel = () => {};

  constructor(host: RangeHost, replica: Replica, directory: LogDirectory, disk: Limiter, events: RangeRepairEvents) {
    this.host = host;
    this.replica = replica;
    this.log = replica.log;
    this.directory = directory;
    this.disk = disk;
    this.events = events;
    this.stepAfter(0);
  }

  /** Null if the log is valid, or no longer in use. */
  get status(): DamagedReplica | null {
    if (!this.isNeeded) return null;
    const ranges = this.log.damage.suspects.flatMap(({ badRanges }) => badRanges);
    return { ...this.subject, ...this.verdict, offsets: ranges.slice(0, OFFSETS_SHOWN).map(offsetsOf) };
  }

  /** @throws KafkaError, DiskError */
  salvage(execute: boolean): Promise<SalvagedSegment[]> {
    return this.inTurn((attempt) => attempt.salvage(execute));
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    this.cancelTimer();
    this.attempt?.end();
    if (this.attempt !== null) this.log.stopWaitingForSpace();
    await this.turns.run(async () => {});
  }

  private get subject(): Pick<DamagedReplica, "topic" | "partition" | "path"> {
    return { topic: this.log.topic, partition: this.log.partition, path: this.directory.path };
  }

  private get isNeeded(): boolean {
    return this.log.local.health.isUsable && this.log.damage.exists;
  }

  private stepAfter(delayMs: number): void {
    if (!this.isStopped) this.cancelTimer = this.host.clock.after(delayMs, () => void this.step());
  }

  private async step(): Promise<void> {
    if (!this.isNeeded) return this.pendingAttempts > 0 ? this.stepAfter(RETRY_MIN_MS) : this.end();
    try {
      await this.inTurn(async (attempt) => this.judge(await attempt.repairHarmlessly(), attempt));
    } catch (error) {
      if (!(error instanceof KafkaError || error instanceof DiskError)) throw error;
      if (this.failures >= FAILURES_BEFORE_COPY && this.isNeeded) {
        if (this.isSpare) this.requestCopy();
        else this.decide("waiting", `the end of this error: ${error.message}`);
      }
    }
    if (this.isNeeded) return this.stepAfter(this.retryDelayMs());
    if (!this.log.local.health.isUsable) return this.end();
    const backoffMs = this.host.repairs.history.corruptionFound({ ...this.subject, cause: "corruption" });
    const restMs = this.wasAllValid ? Math.min(REST_MAX_MS, backoffMs) : 0;
    if (restMs > 0 && this.isSpare) this.requestCopy();
    this.stepAfter(restMs);
  }

  /** Whether the partition accepts all writes without this replica. */
  private get isSpare(): boolean {
    const { role, rules } = this.replica;
    return role.isr.filter((id) => id !== this.host.nodeId).length >= rules.minInsyncReplicas;
  }

  private retryDelayMs(): number {
    // An I/O error may pass, so such a segment is surveyed again, at doubling intervals.
    if (Number.isInteger(Math.log2(++this.failures))) {
      for (const segment of this.log.damage.suspects)
        segment.isSurveyed &&= !segment.badRanges.some((each) => each.isUnreadable);
    }
    return exponentialBackoffMs(RETRY_MIN_MS, this.failures - 1, RETRY_MAX_MS);
  }

  private judge(obstacles: readonly Obstacle[], attempt: Attempt): void {
    const obstacle = obstacles.find(({ kind }) => kind === "silence") ?? obstacles[0];
    if (obstacle === undefined || this.isStopped) return;
    const isDue = this.failures + 1 >= FAILURES_BEFORE_COPY;
    // A copy needs space too, but a leader first hands its readers over to a valid replica.
    if ((obstacle.kind !== "space" || this.replica.isLeader) && attempt.copyHelps) {
      if (isDue) this.requestCopy();
    } else if (obstacle.kind === "loss" || obstacle.kind === "size") {
      this.log.damage.rejectsWrites = false;
      this.withdrawCopy();
      this.decide("lost", "an operator, because no other copy can replace them: run odradek salvage");
    } else if (isDue) this.decide("waiting", describeObstacle(obstacle));
  }

  private decide(state: "waiting" | "lost", reason: string): void {
    if (this.verdict.reason === reason) return;
    this.verdict = { state, reason };
    this.host.logger[state === "lost" ? "error" : "warn"](
      `${this.log.name}: The repair of its corrupt batches waits for ${reason}`,
    );
  }

  private requestCopy(): void {
    this.decide("waiting", "a copy of the whole replica");
    this.hasRequestedCopy = true;
    this.host.repairs.request(this.replica, "corruption");
  }

  private withdrawCopy(): void {
    if (this.hasRequestedCopy) this.host.repairs.withdraw(this.replica);
    this.hasRequestedCopy = false;
  }

  /** The log is valid: it was repaired, or retention has deleted the damaged segments. */
  private resumeService(): void {
    if (this.isStopped || !this.log.local.health.isUsable || this.log.damage.exists) return;
    this.failures = 0;
    this.verdict = { state: "repairing" };
    this.withdrawCopy();
    this.directory.cleaner.admit(this.log.name);
    this.replica.changes.notify();
    this.host.onRepaired(this.replica);
  }

  private end(): void {
    if (this.failures > 0) this.resumeService();
    this.events.ended();
  }

  private inTurn<Result>(work: (attempt: Attempt) => Promise<Result>): Promise<Result> {
    const { host, replica, log, directory } = this;
    const replaced = (offsets: DamagedReplica["offsets"], hasDropped: boolean): void => {
      this.wasAllValid = offsets.length === 0;
      this.events.replaced({
        ...this.subject,
        state: hasDropped ? "dropped" : "repaired",
        offsets: offsets.slice(0, OFFSETS_SHOWN),
      });
    };
    this.pendingAttempts++;
    return this.turns.run(async () => {
      try {
        if (this.isStopped || replica.log !== log) throw new CompactionStopped("the log is closed");
        this.attempt = new Attempt(host, replica, directory, this.disk, { replaced });
        return await work(this.attempt);
      } catch (error) {
        if (error instanceof CompactionStopped) throw new KafkaError("KAFKA_STORAGE_ERROR", error.message);
        throw isDiskFull(error) || !log.local.health.isUsable ? error : log.local.health.readFailed(error);
      } finally {
        this.attempt?.end();
        this.attempt = null;
        this.pendingAttempts--;
        this.resumeService();
      }
    });
  }
}
