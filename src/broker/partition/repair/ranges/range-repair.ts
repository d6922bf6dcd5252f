/**
 * Repeats the attempts to repair one replica until its log is valid. Nothing here is stored: after a restart, a read or
 * the scan finds the damage again.
 */
import { exponentialBackoffMs } from "../../../../../base/backoff.ts";
import { Limiter } from "../../../../../base/limiter.ts";
import { type Cancel, DiskError } from "../../../../../base/ports.ts";
import { KafkaError } from "../../../../../protocol/errors.ts";
import type { DamagedReplica, SalvagedSegment } from "../../../../../protocol/own/messages/salvage.ts";
import { isDiskFull } from "../../../../../storage/files/disk-full.ts";
import { CompactionStopped } from "../../../../../storage/log/compactable-log.ts";
import type { Log } from "../../../../../storage/log/log.ts";
import type { LogDirectory } from "../../../../../storage/log-dir/log-dir.ts";
import type { Replica } from "../../replica.ts";
import { Attempt, offsetsOf } from "./attempt.ts";
import type { RangeHost } from "./host.ts";
import { type RangeEffect, type RangeEvent, REPAIRING, stepRange } from "./range-machine.ts";

const RETRY_MIN_MS = 100;
const RETRY_MAX_MS = 5_000;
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
  private state = REPAIRING;
  private attempt: Attempt | null = null;
  private pendingAttempts = 0;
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
    const { phase, reason } = this.state;
    if (!this.isNeeded || phase === "stopped") return null;
    const ranges = this.log.damage.suspects.flatMap(({ badRanges }) => badRanges);
    return { ...this.subject, state: phase, reason, offsets: ranges.slice(0, OFFSETS_SHOWN).map(offsetsOf) };
  }

  /** @throws KafkaError, DiskError */
  salvage(execute: boolean): Promise<SalvagedSegment[]> {
    return this.inTurn((attempt) => attempt.salvage(execute));
  }

  async stop(): Promise<void> {
    this.handle({ type: "stop" });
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
    if (this.state.phase !== "stopped") this.cancelTimer = this.host.clock.after(delayMs, () => void this.step());
  }

  private async step(): Promise<void> {
    if (!this.isNeeded) return this.pendingAttempts > 0 ? this.stepAfter(RETRY_MIN_MS) : this.end();
    try {
      await this.inTurn(async (attempt) => {
        const obstacles = await attempt.repairHarmlessly();
        const obstacle = obstacles.find(({ kind }) => kind === "silence") ?? obstacles[0];
        if (obstacle !== undefined)
          this.handle({ type: "blocked", obstacle, copyHelps: attempt.copyHelps, isLeader: this.replica.isLeader });
      });
    } catch (error) {
      if (!(error instanceof KafkaError || error instanceof DiskError)) throw error;
      if (this.isNeeded)
        this.handle({ type: "failed", message: error.message, hasMinIsrWithout: this.hasMinIsrWithout });
    }
    if (this.isNeeded) {
      this.stepAfter(exponentialBackoffMs(RETRY_MIN_MS, this.state.failures, RETRY_MAX_MS));
      return this.handle({ type: "retry" });
    }
    if (!this.log.local.health.isUsable) return this.end();
    const backoffMs = this.host.repairs.history.corruptionFound({ ...this.subject, cause: "corruption" });
    const restMs = this.state.wasAllValid ? Math.min(REST_MAX_MS, backoffMs) : 0;
    if (restMs > 0 && this.hasMinIsrWithout) this.handle({ type: "recurring" });
    this.stepAfter(restMs);
  }

  /** Whether the partition accepts all writes without this replica. */
  private get hasMinIsrWithout(): boolean {
    const { role, rules } = this.replica;
    return role.isr.filter((id) => id !== this.host.nodeId).length >= rules.minInsyncReplicas;
  }

  private handle(event: RangeEvent): void {
    const [state, ...effects] = stepRange(this.state, event);
    this.state = state;
    for (const effect of effects) this.perform(effect);
  }

  private perform(effect: RangeEffect): void {
    const { host, replica, log, state } = this;
    if (effect === "requestCopy") host.repairs.request(replica, "corruption");
    else if (effect === "withdrawCopy") host.repairs.withdraw(replica);
    else if (effect === "acceptWrites") log.damage.rejectsWrites = false;
    else if (effect === "report") {
      const level = state.phase === "lost" ? "error" : "warn";
      host.logger[level](`${log.name}: The repair of its corrupt batches waits for ${state.reason}`);
    } else if (effect === "surveyAgain") {
      for (const segment of log.damage.suspects)
        segment.isSurveyed &&= !segment.badRanges.some((each) => each.isUnreadable);
    } else {
      this.directory.cleaner.admit(log.name);
      replica.changes.notify();
      host.onRepaired(replica);
    }
  }

  /** The log may have been repaired, or retention may have deleted the damaged segments. */
  private resumeIfValid(): void {
    if (this.log.local.health.isUsable && !this.log.damage.exists) this.handle({ type: "valid" });
  }

  private end(): void {
    if (this.state.failures > 0) this.resumeIfValid();
    this.events.ended();
  }

  private inTurn<Result>(work: (attempt: Attempt) => Promise<Result>): Promise<Result> {
    const { host, replica, log, directory } = this;
    const replaced = (offsets: DamagedReplica["offsets"], hasDropped: boolean): void => {
      this.handle({ type: "replaced", wasAllValid: offsets.length === 0 });
      this.events.replaced({
        ...this.subject,
        state: hasDropped ? "dropped" : "repaired",
        offsets: offsets.slice(0, OFFSETS_SHOWN),
      });
    };
    this.pendingAttempts++;
    return this.turns.run(async () => {
      try {
        if (this.state.phase === "stopped" || replica.log !== log) throw new CompactionStopped("the log is closed");
        this.attempt = new Attempt(host, replica, directory, this.disk, { replaced });
        return await work(this.attempt);
      } catch (error) {
        if (error instanceof CompactionStopped) throw new KafkaError("KAFKA_STORAGE_ERROR", error.message);
        throw isDiskFull(error) || !log.local.health.isUsable ? error : log.local.health.readFailed(error);
      } finally {
        this.attempt?.end();
        this.attempt = null;
        this.pendingAttempts--;
        this.resumeIfValid();
      }
    });
  }
}
