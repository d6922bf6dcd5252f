/**
 * A transaction coordinator on an in-memory log, with partitions that apply markers as Kafka's do. The network between
 * them can lose requests and responses.
 */
import type { Prng } from "../../../../base/prng.ts";
import { sleep } from "../../../../base/sleep.ts";
import { code, type ErrorName } from "../../../../protocol/errors.ts";
import type {
  WritableTxnMarker,
  WriteTxnMarkersRequest,
  WriteTxnMarkersResponse,
} from "../../../../protocol/generated/write-txn-markers.ts";
import { CoordinatorWorld } from "../../coordinator/testing/coordinator-world.ts";
import type { TransactionSettings } from "../settings.ts";
import { TransactionCoordinatorService } from "../transaction-coordinator-service.ts";

type Mutable<T> = { -readonly [K in keyof T]: T[K] };

interface Writer {
  epoch: number;
  coordinatorEpoch: number;
  /** The test's name for the open transaction. */
  open: string | null;
}

/** A partition's producer state, and the outcome of each transaction on it. */
export class TestPartition {
  readonly writers = new Map<number, Writer>();
  readonly outcomes = new Map<string, boolean>();

  write(producerId: number, epoch: number, transaction: string): ErrorName {
    const writer = this.writer(producerId);
    if (epoch < writer.epoch) return "INVALID_PRODUCER_EPOCH";
    if (writer.open !== null && writer.open !== transaction)
      throw new Error(`${transaction} writes into ${writer.open}`);
    writer.epoch = epoch;
    writer.open = transaction;
    return "NONE";
  }

  end(marker: WritableTxnMarker): ErrorName {
    const writer = this.writer(marker.producerId);
    const { producerEpoch, coordinatorEpoch, transactionVersion } = marker;
    const isRepeated = producerEpoch === writer.epoch && writer.open === null;
    const isStale = transactionVersion >= 2 ? producerEpoch <= writer.epoch : producerEpoch < writer.epoch;
    if (isStale && !isRepeated) return "INVALID_PRODUCER_EPOCH";
    if (coordinatorEpoch < writer.coordinatorEpoch) return "TRANSACTION_COORDINATOR_FENCED";
    if (writer.open !== null) this.outcomes.set(writer.open, marker.transactionResult);
    Object.assign(writer, { epoch: producerEpoch, coordinatorEpoch, open: null });
    return "NONE";
  }

  private writer(producerId: number): Writer {
    let writer = this.writers.get(producerId);
    if (writer === undefined) {
      writer = { epoch: -1, coordinatorEpoch: -1, open: null };
      this.writers.set(producerId, writer);
    }
    return writer;
  }
}

export class TransactionWorld extends CoordinatorWorld {
  readonly settings: Mutable<TransactionSettings> = {
    timeoutMaxMs: 900_000,
    idExpirationMs: 7 * 24 * 3_600_000,
    timeoutCheckIntervalMs: 10_000,
    expiryCheckIntervalMs: 3_600_000,
    loadBytes: 5_242_880,
    topicPartitions: 1,
    writeTimeoutMs: 30_000,
    transactionVersion: 2,
  };
  /** The partitions of topic "t"; undefined if deleted. */
  readonly partitions: (TestPartition | undefined)[];
  /** Null: the network loses nothing. */
  faults: Prng | null = null;
  coordinator: TransactionCoordinatorService;
  /** The partition that has no leader. */
  leaderless: number | null = null;
  markerRequests = 0;
  private producerIds = 1000;

  constructor(partitions = 1) {
    super();
    this.partitions = Array.from({ length: partitions }, () => new TestPartition());
    this.coordinator = this.start();
  }

  /** Loads a new coordinator from the committed part of the log. With faults, the high watermark lags meanwhile. */
  async restart(): Promise<void> {
    this.coordinator.close();
    this.log.truncate();
    if (this.faults !== null) {
      this.settings.loadBytes = 500 + this.faults.below(5_000);
      this.log.forgetHighWatermark(1 + this.faults.below(10));
    }
    this.coordinator = this.start();
    await this.load();
    this.log.commit(); // a later restart must not lose what was committed before this one
  }

  protected override get led() {
    return this.coordinator;
  }

  private start(): TransactionCoordinatorService {
    return new TransactionCoordinatorService({
      settings: this.settings,
      writer: this.log,
      clock: this.clock,
      logger: this.logger,
      leaderOf: (_, partition) => {
        if (this.partitions[partition] === undefined) return "deleted";
        return partition === this.leaderless || this.faults?.below(5) === 0 ? "none" : partition % 2;
      },
      send: (_, request) => this.send(request),
      takeProducerId: () => this.producerIds++,
    });
  }

  private async send(request: WriteTxnMarkersRequest): Promise<WriteTxnMarkersResponse> {
    this.markerRequests++;
    const { faults } = this;
    if (faults !== null) await sleep(this.clock, faults.below(300));
    if (faults?.below(4) === 0) throw new Error("the request is lost");
    const response = {
      markers: request.markers.map((marker) => ({
        producerId: marker.producerId,
        topics: marker.topics.map(({ name, partitionIndexes }) => ({
          name,
          partitions: partitionIndexes.map((partitionIndex) => ({
            partitionIndex,
            errorCode: code(this.endOn(partitionIndex, marker)),
          })),
        })),
      })),
    };
    if (faults?.below(4) === 0) throw new Error("the response is lost");
    return response;
  }

  private endOn(partition: number, marker: WritableTxnMarker): ErrorName {
    if (this.faults?.below(5) === 0) return "NOT_LEADER_OR_FOLLOWER";
    return this.partitions[partition]?.end(marker) ?? "UNKNOWN_TOPIC_OR_PARTITION";
  }
}
