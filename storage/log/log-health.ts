/**
 * Whether a log can be used. Its first disk error takes it offline for good, and every later use throws that error.
 * Only a read that has changed nothing may fail without that: it has found a bad range.
 */

import { DiskError } from "../../base/ports.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { offsetOf } from "../files/names.ts";
import { CorruptLog, KnownCorruption } from "../segment/corrupt-log.ts";
import type { LogDamage } from "./log-damage.ts";
import type { LogOptions, LogOwner } from "./log-options.ts";

export class LogHealth {
  failure: DiskError | null = null;
  closed = false;
  owner: LogOwner | null = null;
  /** The messages of the corruption that was already logged. */
  private reported: Set<string> | null = null;
  private readonly options: LogOptions;
  private readonly damage: LogDamage;

  constructor(options: LogOptions, damage: LogDamage) {
    this.damage = damage;
    this.options = options;
  }

  get isUsable(): boolean {
    return this.failure === null && !this.closed;
  }

  ensureUsable(): void {
    if (this.failure !== null) throw this.failure;
    if (!this.closed) return;
    const { topic, partition } = this.options;
    throw new KafkaError("NOT_LEADER_OR_FOLLOWER", `The log of ${topic}-${partition} is closed`);
  }

  /** Takes the log offline if this is its first disk error, and reports corruption. Ignores other errors. */
  failed(error: unknown): void {
    if (error instanceof CorruptLog) this.reportCorruption(error);
    if (this.failure !== null || !(error instanceof DiskError)) return;
    this.failure = error;
    this.options.logger.error(`Log ${this.options.path} is offline: ${error.message}`);
    this.options.onDiskError?.(error);
  }

  /** As `failed`, for work that a failed read leaves consistent. Returns the error to throw. */
  readFailed(cause: unknown): unknown {
    let error = cause;
    if (cause instanceof DiskError && this.failure === null && this.options.isBadRange?.(cause) === true) {
      const baseOffset = offsetOf(cause.path.slice(cause.path.lastIndexOf("/") + 1)) ?? Infinity;
      const corrupt = new CorruptLog(`${cause.path} is corrupt: a read has failed with ${cause.code}`, baseOffset);
      corrupt.mayPass = true;
      error = corrupt;
    }
    this.failed(error);
    return error;
  }

  /** Corruption that returns after a repair is logged and counted again. */
  repaired(): void {
    this.reported = null;
  }

  private reportCorruption(error: CorruptLog): void {
    this.damage.suspect(error.segmentOffset);
    this.reported ??= new Set();
    if (!(error instanceof KnownCorruption) && !this.reported.has(error.message)) {
      this.reported.add(error.message);
      this.options.logger.error(
        `${error.message}; the batch is not served. Run odradek doctor to see whether it is repaired.`,
      );
      this.options.onCorruption?.(error);
    }
    this.owner?.corruptionFound(error);
  }

  /** Runs an operation that may touch the disk. */
  guard<T>(operation: () => T): T {
    this.ensureUsable();
    try {
      return operation();
    } catch (error) {
      this.failed(error);
      throw error;
    }
  }

  /** As `guard`, for an operation that only reads. */
  guardRead<T>(operation: () => T): T {
    this.ensureUsable();
    try {
      return operation();
    } catch (error) {
      throw this.readFailed(error);
    }
  }
}
