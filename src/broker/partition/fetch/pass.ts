/** The result of reading each partition of a fetch once, and the files and memory that it holds. */
import type { ResponsePart } from "../../../../protocol/bytes/file-range.ts";
import { REFERENCE_BYTES_MIN } from "../../../../protocol/bytes/writer.ts";
import type { FrameMemory } from "../../../../protocol/frame-cutter.ts";
import type { LogRead, ViewHolder } from "../../../../storage/segment/log-read.ts";
import type { Replica } from "../replica.ts";
import { BLOCK_BYTES_MIN, LeasedMemory } from "./leased-memory.ts";
import type { FetchTarget } from "./sessions.ts";

/**
 * How a reader gets larger records (ADR 8): as a copy that it owns, as a mapped view that only a socket may read, as a
 * range that the connection reads from the file, or as one that the kernel sends.
 */
export type Delivery = "copy" | "view" | "read" | "sendFile";

/** The node's limit on the memory of unsent responses. */
export interface OutputMemory {
  readonly shareBytes: number;
  changed(bytes: number): void;
}

/** Beyond this, a response leaves smaller pieces in their files too, so that a slow reader holds little memory. */
export const COPIED_BYTES_MAX = 128 << 10;

/** More than a partition and its topic usually take in a response, without the records. A writer grows if it must. */
const PARTITION_BYTES = 96;

/** One partition of the response, with the field names of FetchResponse. */
export interface FetchedPartition {
  readonly partitionIndex: number;
  readonly errorCode: number;
  readonly highWatermark: number;
  readonly lastStableOffset: number;
  readonly logStartOffset: number;
  readonly divergingEpoch: { epoch: number; endOffset: number };
  currentLeader: { leaderId: number; leaderEpoch: number };
  readonly snapshotId: { endOffset: number; epoch: number };
  readonly abortedTransactions: { producerId: number; firstOffset: number }[] | null;
  readonly preferredReadReplica: number;
  readonly records: ResponsePart | null;
  /** Not sent: the replica's `changes.count` after the read, or -1. */
  readonly changeCount: number;
}

export class FetchPass {
  readonly partitions: FetchedPartition[] = [];
  bytes = 0;
  /** The response must not be delayed, for example because of an error or a diverging epoch. */
  urgent = false;
  /** Partitions that a consumer has read up to the high watermark while acknowledged records wait for their fsync. */
  unsynced: Replica[] | null = null;
  /** A partition with such records also has more visible records than fit into this response. */
  hasBacklog = false;
  /** Targets whose records are being loaded from the remote tier, and when to read them again. */
  remoteWaits: Map<FetchTarget, Promise<void>> | null = null;
  /** Resolves when the remaining partitions have been read, in later turns. Null if all were read at once. */
  rest: Promise<void> | null = null;
  /** False once the pages have been prefetched and validated. Any that were not are then read synchronously. */
  readonly mayBeCold: boolean;
  /** The pass only checks the partitions and notes the follower's progress, because the fetch may linger. */
  readonly skipsRecords: boolean;
  /** The records that were read into memory. */
  copiedBytes = 0;
  private counted: { readonly output: OutputMemory; bytes: number } | null = null;
  private memory: LeasedMemory | null = null;
  /** The leased records that the encoder copies, instead of referring to them. */
  private inlinedBytes = 0;
  private readonly reads: LogRead[] = [];
  private readonly preparing: Promise<void>[] = [];

  constructor(mayBeCold: boolean, skipsRecords: boolean) {
    this.mayBeCold = mayBeCold;
    this.skipsRecords = skipsRecords;
  }

  /** Null if the records can be sent now. Otherwise resolves when they are prefetched; the pass is then repeated. */
  prepared(): Promise<unknown> | null {
    return this.preparing.length === 0 ? null : Promise.allSettled(this.preparing);
  }

  /** Registers the connection that holds the mapped records until the peer has received them. */
  heldBy(holder: ViewHolder): void {
    for (const read of this.reads) read.holder = holder;
  }

  /** A large pass takes several turns, beside those of other consumers, so its copies count before they are sent. */
  copied(bytes: number, output: OutputMemory | undefined): void {
    this.copiedBytes += bytes;
    if (output === undefined || this.copiedBytes < COPIED_BYTES_MAX) return;
    this.counted ??= { output, bytes: 0 };
    this.counted.bytes += bytes;
    output.changed(bytes);
  }

  /** Returns memory for one partition's records, which is valid until `release`. */
  lease(pool: FrameMemory, length: number): Uint8Array {
    if (length < REFERENCE_BYTES_MIN) this.inlinedBytes += length;
    this.memory ??= new LeasedMemory(pool);
    return this.memory.allocate(length);
  }

  /** Returns memory that the encoded response fits, which is valid until `release`; null for a small response. */
  leaseForEncoding(): Uint8Array | null {
    if (this.memory === null || this.inlinedBytes < BLOCK_BYTES_MIN) return null;
    return this.memory.allocate(this.inlinedBytes + (this.partitions.length + 1) * PARTITION_BYTES);
  }

  get leasedBytes(): number {
    return this.memory?.heldBytes ?? 0;
  }

  /** How many more bytes of records the response may hold in memory. */
  memoryLeft(output: OutputMemory | undefined): number {
    return output === undefined ? Infinity : Math.max(0, output.shareBytes - this.copiedBytes);
  }

  uncount(): void {
    this.counted?.output.changed(-this.counted.bytes);
    this.counted = null;
  }

  release(): void {
    this.uncount();
    for (const read of this.reads) read.release();
    this.reads.length = 0;
    this.memory?.release();
    this.memory = null;
  }

  keep(read: LogRead, preparing: Promise<void> | null): void {
    this.reads.push(read);
    if (preparing === null) return;
    preparing.catch(() => {}); // the next pass reports the error
    this.preparing.push(preparing);
  }
}
