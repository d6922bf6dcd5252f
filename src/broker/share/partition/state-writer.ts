/**
 * Persists one share partition's state, with one write in flight. Changes that arrive meanwhile share the next write.
 * It may contain several states of one record; the coordinator keeps the one with the highest delivery count, and then
 * the highest state.
 */
import { type ErrorName, errorName, KafkaError } from "../../../../protocol/errors.ts";
import type { SharePersister } from "../persister.ts";
import type { Change, RecordState, StateBatch } from "./flights.ts";

const stateIds = { available: 0, acquired: 1, acknowledged: 2, archiving: 3, archived: 4 } as const satisfies Record<
  RecordState,
  number
>;

export interface StoredState {
  readonly stateEpoch: number;
  /** -1 if the group has not started to read the partition. */
  readonly startOffset: number;
  readonly batches: readonly StateBatch[];
}

/** The fields of a write besides its batches. They are read when the write starts. */
export interface Progress {
  readonly startOffset: number;
  readonly finishedCount: number;
}

export interface SharePartitionKey {
  readonly groupId: string;
  readonly topicId: string;
  readonly partition: number;
  readonly leaderEpoch: number;
}

interface Waiting {
  readonly change: Change;
  readonly settled: (error: KafkaError | null) => void;
}

export class StateWriter {
  private readonly persister: SharePersister;
  private readonly key: SharePartitionKey;
  private readonly progress: () => Progress;
  private queue: Waiting[] = [];
  /** Resolves when no write is in flight or queued. */
  idle: Promise<void> = Promise.resolve();
  isWriting = false;
  private stateEpoch = 0;

  constructor(persister: SharePersister, key: SharePartitionKey, progress: () => Progress) {
    this.persister = persister;
    this.key = key;
    this.progress = progress;
  }

  /** @throws KafkaError as mapped by `errorOf` */
  async read(): Promise<StoredState> {
    const { groupId, topicId, partition, leaderEpoch } = this.key;
    const topics = [{ topicId, partitions: [{ partition, leaderEpoch }] }];
    const { results } = await this.persister.read({ groupId, topics });
    const found = partitionIn(results, this.key);
    const error = errorOf(found.errorCode, found.errorMessage);
    if (error !== null) throw error;
    this.stateEpoch = found.stateEpoch;
    return { ...found, batches: found.stateBatches.map(fromStored) };
  }

  /** Stores where the group starts, before any other write. @throws KafkaError */
  async writeStart(startOffset: number): Promise<void> {
    const error = await this.writeNow([], { startOffset, finishedCount: 0 });
    if (error !== null) throw error;
  }

  /** `settled` receives the result of the write. */
  write(change: Change, settled: Waiting["settled"]): void {
    this.queue.push({ change, settled });
    if (!this.isWriting) this.idle = this.writeAll();
  }

  private async writeAll(): Promise<void> {
    this.isWriting = true;
    while (this.queue.length > 0) {
      const writing = this.queue;
      this.queue = [];
      const error = await this.writeNow(
        writing.flatMap(({ change }) => change.batches),
        this.progress(),
      );
      for (const { settled } of writing) settled(error);
    }
    this.isWriting = false;
  }

  private async writeNow(
    batches: readonly StateBatch[],
    { startOffset, finishedCount }: Progress,
  ): Promise<KafkaError | null> {
    const { groupId, topicId, partition, leaderEpoch } = this.key;
    const stateBatches = batches.map(toStored);
    const state = { partition, stateEpoch: this.stateEpoch, leaderEpoch, startOffset, stateBatches };
    const topics = [{ topicId, partitions: [{ ...state, deliveryCompleteCount: finishedCount }] }];
    try {
      const { results } = await this.persister.write({ groupId, topics });
      const { errorCode, errorMessage } = partitionIn(results, this.key);
      return errorOf(errorCode, errorMessage);
    } catch (cause) {
      return cause instanceof KafkaError ? cause : new KafkaError("UNKNOWN_SERVER_ERROR", null, cause);
    }
  }
}

interface Results<Partition> {
  readonly topicId: string;
  readonly partitions: readonly Partition[];
}

function partitionIn<Partition extends { readonly partition: number }>(
  results: readonly Results<Partition>[],
  key: SharePartitionKey,
): Partition {
  const topic = results.find(({ topicId }) => topicId === key.topicId);
  const found = topic?.partitions.find(({ partition }) => partition === key.partition);
  if (found === undefined)
    throw new KafkaError("UNKNOWN_SERVER_ERROR", "The share coordinator's response lacks this partition");
  return found;
}

const toStored = ({ firstOffset, lastOffset, state, deliveryCount }: StateBatch) => ({
  firstOffset,
  lastOffset,
  deliveryState: stateIds[state],
  deliveryCount,
});

interface StoredBatch {
  readonly firstOffset: number;
  readonly lastOffset: number;
  readonly deliveryState: number;
  readonly deliveryCount: number;
}

/** Acquisition locks do not survive a leader change, so acquired records become available. */
const storedStates: readonly RecordState[] = ["available", "available", "acknowledged", "archiving", "archived"];

function fromStored({ firstOffset, lastOffset, deliveryState, deliveryCount }: StoredBatch): StateBatch {
  const state = storedStates[deliveryState] ?? (deliveryState < 0 ? "available" : "archived");
  return { firstOffset, lastOffset, state, deliveryCount };
}

/** Maps the coordinator's errors to those that clients get, as Kafka's SharePartition.fetchPersisterError does. */
const clientErrors: Partial<Record<ErrorName, ErrorName>> = {
  NOT_COORDINATOR: "COORDINATOR_NOT_AVAILABLE",
  COORDINATOR_NOT_AVAILABLE: "COORDINATOR_NOT_AVAILABLE",
  COORDINATOR_LOAD_IN_PROGRESS: "COORDINATOR_NOT_AVAILABLE",
  GROUP_ID_NOT_FOUND: "GROUP_ID_NOT_FOUND",
  UNKNOWN_TOPIC_OR_PARTITION: "UNKNOWN_TOPIC_OR_PARTITION",
  FENCED_LEADER_EPOCH: "NOT_LEADER_OR_FOLLOWER",
  FENCED_STATE_EPOCH: "NOT_LEADER_OR_FOLLOWER",
};

function errorOf(errorCode: number, message: string | null): KafkaError | null {
  if (errorCode === 0) return null;
  return new KafkaError(clientErrors[errorName(errorCode)] ?? "UNKNOWN_SERVER_ERROR", message);
}
