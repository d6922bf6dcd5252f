/** Implements the PartitionWriter of src/broker/coordinator on this broker's replicas. */
import type { Cancel } from "../../../base/ports.ts";
import { DiskError } from "../../../base/ports.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { maxTimestamp } from "../../../protocol/records/batch.ts";
import { forEachBatch } from "../../../protocol/records/cursor.ts";
import { noTransaction, type TransactionFacts } from "../../../storage/producer-state/verification.ts";
import type { MetadataImage } from "../metadata/image.ts";
import { errorNameOf } from "./error-codes.ts";
import type { Replica } from "./replica.ts";
import type { ReplicaManager } from "./replica-manager.ts";
import type { CommitEvents } from "./waiters.ts";

/** PartitionWriter's type, which does not depend on storage. */
type AppendTransaction = { readonly version?: number; readonly verified?: unknown };

export class LocalPartitions {
  private readonly replicas: ReplicaManager;
  private readonly image: () => MetadataImage;

  constructor(replicas: ReplicaManager, image: () => MetadataImage) {
    this.replicas = replicas;
    this.image = image;
  }

  partitionCount(topic: string): number {
    return this.image().topicsByName.get(topic)?.partitions.size ?? 0;
  }

  append(
    topic: string,
    partition: number,
    leaderEpoch: number,
    batch: Uint8Array,
    transaction: AppendTransaction = noTransaction,
  ): number {
    const replica = this.leader(topic, partition);
    // The coordinator learns of a new epoch slightly after the replica.
    if (leaderEpoch < replica.leadsSince || leaderEpoch > replica.leaderEpoch) {
      throw new KafkaError(
        "NOT_LEADER_OR_FOLLOWER",
        `The leader epoch of ${topic}-${partition} is now ${replica.leaderEpoch}`,
      );
    }
    try {
      // The coordinator has stamped it with the cluster's time, which may have jumped since.
      const { firstOffset, lastOffset } = replica.append(
        batch,
        -1,
        "coordinator",
        transaction as TransactionFacts,
        null,
        maxTimestamp(batch, 0),
      );
      this.replicas.trafficOf(topic).appended(lastOffset - firstOffset + 1, batch.length);
      replica.wantCommit();
      return lastOffset;
    } catch (cause) {
      this.replicas.trafficOf(topic).rejected(errorNameOf(cause), batch.length);
      throw storageError(cause);
    }
  }

  batchBytesMax(topic: string, partition: number): number {
    return this.leader(topic, partition).rules.maxMessageBytes;
  }

  follow(topic: string, partition: number, events: CommitEvents): Cancel {
    return this.leader(topic, partition).follow(events);
  }

  range(topic: string, partition: number): { startOffset: number; endOffset: number; highWatermark: number } {
    const { log } = this.leader(topic, partition);
    return { startOffset: log.logStartOffset, endOffset: log.logEndOffset, highWatermark: log.highWatermark };
  }

  async read(topic: string, partition: number, offset: number, bytesMax: number): Promise<Uint8Array> {
    const { log } = this.leader(topic, partition);
    try {
      const bytes = log.readCopy(offset, bytesMax, log.logEndOffset, true);
      return bytes.subarray(0, wholeBatches(bytes)); // the last batch may be partial
    } catch (cause) {
      throw storageError(cause);
    }
  }

  private leader(topic: string, partition: number): Replica {
    const replica = this.replicas.online(topic, partition);
    replica.checkLeader();
    return replica;
  }
}

function storageError(cause: unknown): unknown {
  return cause instanceof DiskError ? new KafkaError("KAFKA_STORAGE_ERROR", cause.message, cause) : cause;
}

const wholeBatches = (bytes: Uint8Array): number => forEachBatch(bytes, () => {});
