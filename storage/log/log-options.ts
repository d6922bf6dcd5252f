/** What a log is opened with: its place, its checkpoints, and what it shares with the other logs of its directory. */

import type { DiskError } from "../../base/ports.ts";
import type { KafkaError } from "../../protocol/errors.ts";
import type { Removals } from "../files/removals.ts";
import type { AppendOrigin } from "../producer-state/append-origin.ts";
import type { CorruptLog } from "../segment/corrupt-log.ts";
import type { FilePool } from "../segment/file-pool.ts";
import type { LogPlace } from "../settings.ts";
import type { CommitRounds } from "./commit-rounds.ts";
import type { Log } from "./log.ts";

/**
 * "committed": some of the records were committed, or an unclean election has dropped them. Only an operator deletes
 * these. "unconfirmed": they lie above the high watermark that the replica knows, which lags, above all after a crash.
 */
export type SetAsideKind = "committed" | "unconfirmed";

export interface SetAsideRequest {
  readonly offset: number;
  readonly kind: SetAsideKind;
  /** Unless a follower truncates them: the id in the copy's name, and the start of the log line. */
  readonly purpose?: { readonly id: string; readonly text: string };
  /** Once false, the copy is given up. Until then, nothing else appends to the log or truncates it. */
  isWanted(): boolean;
}

/** The replica that a log belongs to. */
export interface LogOwner {
  /** Called each time that the error is about to be thrown. */
  corruptionFound(error: CorruptLog): void;
  /** Compaction keeps the tombstones and transaction markers from this offset on, however old they are. */
  keepsTombstonesFrom(): number;
  /** Compaction does not read the records from this offset on, because they may still be undone. */
  compactsBelow?(): number;
  /** Retention keeps the records from this offset on, whatever their age and size. */
  retainsFrom?(): number;
  readonly isLeader?: boolean;
  /** The partition's leader takes no new records, because an in-sync follower has reached its disk budget. */
  readonly isPaused?: boolean;
}

export interface LogOptions extends LogPlace {
  /** From the directory's checkpoint; 0 if that does not list this partition. */
  readonly logStartOffset?: number;
  /** From the directory's checkpoint. */
  readonly recoveryPoint?: number;
  /** From the checkpoint, only if everything below it was fsynced. Recovery never truncates below it. */
  readonly highWatermark?: number;
  /** After an unclean shutdown, recover every segment regardless of the recovery point. */
  readonly recoverAll?: boolean;
  /**
   * @internal Recovery keeps bad ranges in place. If the last bytes are bad, only "anyEnd" takes the log end offset from
   * the checkpoints of a crashed node, although later records may have been acknowledged.
   */
  readonly salvages?: "knownEnd" | "anyEnd";
  /** @internal Whether the log stays in service after this error of a read. */
  readonly isBadRange?: (error: DiskError) => boolean;
  /** Whether a gap between two segments above the recovery point means lost records (default true). */
  readonly gapsAreLosses?: boolean;
  /** The cleaner checkpoint. Compaction may have left gaps between segments below this offset. */
  readonly compactedTo?: number;
  /** If false, the log is recovered from the recovery point before it opens (default true). */
  readonly cleanShutdown?: boolean;
  /** Shared by the logs of a directory, so that their open files have one limit. */
  readonly files?: FilePool;
  /** Shared by the logs of a directory, so that their file deletions run one after another. */
  readonly removals?: Removals;
  /** The directory's commit rounds. Without them every append is written at once, and `persist` is `sync`. */
  readonly rounds?: CommitRounds;
  /**
   * Wraps a truncation to `offset`. It must lower the checkpoints that exceed the offset, and keep other work off the
   * log's files.
   */
  readonly truncation?: (
    offset: number,
    change: () => Promise<void>,
    withSpace: (work: () => Promise<void>) => Promise<void>,
  ) => Promise<void>;
  /** @internal Copies records that are about to be truncated. */
  readonly setAside?: (log: Log, request: SetAsideRequest) => Promise<void>;
  /** @internal The directory's record of the logs that have had records. */
  readonly marks?: { add(name: string, topicId: string | null): void; save(): Promise<void> | null };
  /** Writes the directory's checkpoint of log start offsets. */
  readonly checkpointLogStarts?: () => Promise<void>;
  /** Called at the first failed write or sync: the directory goes offline, and all later calls throw the same error. */
  readonly onDiskError?: (error: DiskError) => void;
  /** Called when sealed segments, of that many bytes together, have become durable with their indexes. */
  readonly onSealedDurable?: (bytes: number) => void;
  /** Called once for each corruption that a read finds. */
  readonly onCorruption?: (error: KafkaError) => void;
  /** Called at most once, with the number of bytes that recovery has truncated. */
  readonly onRecoveryCut?: (bytes: number) => void;
  /** Called before each append; throws KAFKA_STORAGE_ERROR if the disk is too full. */
  readonly admit?: (bytes: number, origin: AppendOrigin, topic: string, owner: LogOwner | null) => void;
  /** @internal */
  readonly onLogStartMoved?: () => void;
  /** Segments read so far and to read, during recovery. */
  readonly onProgress?: (recovered: number, total: number) => void;
}
