/**
 * Keeps the state of one share partition with the share coordinator, through the persister. One write at a time; all
 * that comes meanwhile is in the next one. It may say several things of the same record: each delivery counts it up,
 * and for the coordinator the highest count holds, then the state that is further on.
 */
import { type ErrorName, errorName, KafkaError } from "../../../protocol/errors.ts";
import type { SharePersister } from "../persister.ts";
import type { Change, RecordState, StateBatch } from "./flights.ts";

const stateIds = { available: 0, acquired: 1, acknowledged: 2, archiving: 3, archived: 4 } as const satisfies Record<
  RecordState,
  number
>;

export interface StoredState {
  readonly stateEpoch: number;
  /** -1: the group has not begun to read the partition. */
  readonly startOffset: number;
  readonly batches: readonly StateBatch[];
}

/** What a write says beside the batches, as it is when the write begins. */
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
  /** Resolves when nothing is being written, nor waits for it. */
  idle: Promise<void> = Promise.resolve();
  isWriting = false;
  private stateEpoch = 0;

  constructor(persister: SharePersister, key: SharePartitionKey, progress: () => Progress) {
    this.persister = persister;
    this.key = key;
    this.progress = progress;
  }

  /** @throws KafkaError as `refusalOf` names it */
  async read(): Promise<StoredState> {
    const { groupId, topicId, partition, leaderEpoch } = this.key;
    const topics = [{ topicId, partitions: [{ partition, leaderEpoch }] }];
    const { results } = await this.persister.read({ groupId, topics });
    const found = partitionIn(results, this.key);
    const refusal = refusalOf(found.errorCode, found.errorMessage);
    if (refusal !== null) throw refusal;
    this.stateEpoch = found.stateEpoch;
    return { ...found, batches: found.stateBatches.map(fromStored) };
  }

  /** `settled` is told how the write ended. */
  write(change: Change, settled: Waiting["settled"]): void {
    this.queue.push({ change, settled });
    if (!this.isWriting) this.idle = this.writeAll();
  }

  private async writeAll(): Promise<void> {
    this.isWriting = true;
    while (this.queue.length > 0) {
      const writing = this.queue;
      this.queue = [];
      const error = await this.writeNow(writing.flatMap(({ change }) => change.batches));
      for (const { settled } of writing) settled(error);
    }
    this.isWriting = false;
  }

  private async writeNow(batches: readonly StateBatch[]): Promise<KafkaError | null> {
    const { groupId, topicId, partition, leaderEpoch } = this.key;
    const { startOffset, finishedCount } = this.progress();
    const stateBatches = batches.map(toStored);
    const state = { partition, stateEpoch: this.stateEpoch, leaderEpoch, startOffset, stateBatches };
    const topics = [{ topicId, partitions: [{ ...state, deliveryCompleteCount: finishedCount }] }];
    try {
      const { results } = await this.persister.write({ groupId, topics });
      const { errorCode, errorMessage } = partitionIn(results, this.key);
      return refusalOf(errorCode, errorMessage);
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

/** Locks do not survive their leader: acquired records are available. */
const storedStates: readonly RecordState[] = ["available", "available", "acknowledged", "archiving", "archived"];

function fromStored({ firstOffset, lastOffset, deliveryState, deliveryCount }: StoredBatch): StateBatch {
  const state = storedStates[deliveryState] ?? (deliveryState < 0 ? "available" : "archived");
  return { firstOffset, lastOffset, state, deliveryCount };
}

/** What a client hears of the coordinator's errors, as Apache's SharePartition.fetchPersisterError. */
const toldAs: Partial<Record<ErrorName, ErrorName>> = {
  NOT_COORDINATOR: "COORDINATOR_NOT_AVAILABLE",
  COORDINATOR_NOT_AVAILABLE: "COORDINATOR_NOT_AVAILABLE",
  COORDINATOR_LOAD_IN_PROGRESS: "COORDINATOR_NOT_AVAILABLE",
  GROUP_ID_NOT_FOUND: "GROUP_ID_NOT_FOUND",
  UNKNOWN_TOPIC_OR_PARTITION: "UNKNOWN_TOPIC_OR_PARTITION",
  FENCED_LEADER_EPOCH: "NOT_LEADER_OR_FOLLOWER",
  FENCED_STATE_EPOCH: "NOT_LEADER_OR_FOLLOWER",
};

function refusalOf(errorCode: number, message: string | null): KafkaError | null {
  if (errorCode === 0) return null;
  return new KafkaError(toldAs[errorName(errorCode)] ?? "UNKNOWN_SERVER_ERROR", message);
}
