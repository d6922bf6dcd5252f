/**
 * Reserves disk space that producers cannot use. A full disk then rejects only produce requests, while deletion,
 * retention, compaction, the metadata log and checkpoints keep working.
 */
import type { Clock, Logger } from "../../base/ports.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { LogOwner } from "../log/log-options.ts";
import type { AppendOrigin } from "../producer-state/append-origin.ts";
import type { DiskBudget } from "./disk-budget.ts";

/** Other processes write to the disk too, so a measurement expires after this time. */
const MEASURED_MS = 1000;
/** The shorter interval while the disk is full. */
const RECHECK_MS = 100;
/** The reserve is at most the disk's size divided by this. */
const PARTS_OF_DISK = 20;
/** Several times what commit rounds can hold in memory. */
const AMPLE_BYTES = 64 << 20;

export interface DiskReserveOptions {
  readonly path: string;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly space: () => { readonly totalBytes: number; readonly usableBytes: number };
  /** `odradek.disk.reserve.bytes` */
  readonly reserveBytes: () => number;
}

export class DiskReserve {
  /** @internal The broker replaces it whenever it has measured the logs. */
  budget: DiskBudget | null = null;
  /** @internal Since startup. */
  admittedBytes = 0;
  private readonly options: DiskReserveOptions;
  private measuredMs = Number.NEGATIVE_INFINITY;
  private usableBytes = 0;
  private totalBytes = 0;
  private reserveBytes = 0;
  /** Appended since the space was measured. */
  private takenBytes = 0;
  private full = false;
  private neededBytes = 0;
  /** The appends of one turn share a clock read. */
  private isCheckedInTurn = false;
  private readonly turnEnded = (): void => {
    this.isCheckedInTurn = false;
  };

  constructor(options: DiskReserveOptions) {
    this.options = options;
  }

  /** Whether produce requests are being rejected. */
  get isFull(): boolean {
    return this.full;
  }

  /**
   * Call before each append. Replication and coordinators may use half of the reserve, the metadata log all of it.
   * @throws KAFKA_STORAGE_ERROR, which clients retry.
   */
  readonly admit = (bytes: number, origin: AppendOrigin, topic = "", owner: LogOwner | null = null): void => {
    if (origin === "raftLeader") return;
    this.refresh(bytes);
    if (origin === "client" ? this.full : !this.leavesHalf(bytes)) {
      throw new KafkaError("KAFKA_STORAGE_ERROR", `The disk of ${this.options.path} is full`);
    }
    const isPaused = owner?.isPaused === true;
    if (isPaused && owner.isLeader === true && origin !== "coordinator")
      throw new KafkaError("KAFKA_STORAGE_ERROR", "An in-sync follower has reached its disk budget");
    this.budget?.check(origin, topic, isPaused);
    if (this.budget !== null) this.budget.usedBytes += bytes;
    this.takenBytes += bytes;
    this.admittedBytes += bytes;
  };

  /** Whether, as of the last `admit`, there is enough free space to defer writes and to grow the journal. */
  get hasAmpleSpace(): boolean {
    return this.spareBytes >= AMPLE_BYTES;
  }

  /** Compaction needs space before it frees any. It stops once half of the reserve is used. */
  get hasRoomToCompact(): boolean {
    const nowMs = this.options.clock.ticksMs();
    if (nowMs - this.measuredMs >= RECHECK_MS) this.measure(nowMs);
    return this.leavesHalf(0);
  }

  /** Whether that many bytes fit without the reserve. */
  hasSpare(bytes: number): boolean {
    this.measure(this.options.clock.ticksMs());
    return this.spareBytes >= bytes;
  }

  /** @internal The free space above the reserve, and the disk's size. */
  measured(): { readonly spareBytes: number; readonly totalBytes: number } {
    const totalBytes = this.measure(this.options.clock.ticksMs());
    return { spareBytes: this.spareBytes, totalBytes };
  }

  /** @internal As `measured`, without a system call. Null before the first measurement. */
  get lastMeasured(): { readonly spareBytes: number; readonly totalBytes: number } | null {
    return this.totalBytes > 0 ? { spareBytes: this.full ? 0 : this.spareBytes, totalBytes: this.totalBytes } : null;
  }

  /** Measures the free space, so that `isFull` is current in a directory that gets no appends. */
  check(): void {
    this.measure(this.options.clock.ticksMs());
    this.update(0);
  }

  private refresh(bytes: number): void {
    if (this.isCheckedInTurn && !this.full && this.spareBytes >= bytes) return;
    if (!this.isCheckedInTurn) this.options.clock.turnEnd(this.turnEnded);
    this.isCheckedInTurn = true;
    const nowMs = this.options.clock.ticksMs();
    const validMs = this.full ? RECHECK_MS : MEASURED_MS;
    if (nowMs - this.measuredMs >= validMs || (!this.full && this.spareBytes < bytes)) this.measure(nowMs);
    this.update(bytes);
  }

  private update(bytes: number): void {
    // Hysteresis: stay full until the largest rejected batch fits, with a margin.
    if (this.full) this.neededBytes = Math.max(this.neededBytes, bytes + this.reserveBytes / 8);
    else this.neededBytes = bytes;
    const isFull = this.spareBytes < this.neededBytes;
    if (isFull !== this.full) this.setFull(isFull);
  }

  private leavesHalf(bytes: number): boolean {
    return this.spareBytes + this.reserveBytes / 2 >= bytes;
  }

  /** The bytes that producers may still append. */
  private get spareBytes(): number {
    return this.usableBytes - this.reserveBytes - this.takenBytes;
  }

  /** Returns the disk's size. */
  private measure(nowMs: number): number {
    const { totalBytes, usableBytes } = this.options.space();
    this.measuredMs = nowMs;
    this.usableBytes = usableBytes;
    this.totalBytes = totalBytes;
    this.reserveBytes = Math.min(this.options.reserveBytes(), Math.floor(totalBytes / PARTS_OF_DISK));
    this.takenBytes = 0;
    return totalBytes;
  }

  private setFull(isFull: boolean): void {
    this.full = isFull;
    const { path, logger } = this.options;
    const free = `${this.usableBytes} bytes are free, ${this.reserveBytes} are reserved`;
    const write = this.neededBytes > 0 ? `, and a write needs ${this.neededBytes}` : "";
    const effect = "producers are refused until there is more free space";
    if (isFull) logger.error(`The disk of log directory ${path} is full (${free}${write}): ${effect}`);
    else logger.info(`The disk of log directory ${path} is no longer full (${free}): accepting produce requests again`);
  }
}
