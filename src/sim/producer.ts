/**
 * A producer of batches with unique values. It uses the acks, in-flight limit and retries of its plan, and reports the
 * outcome of each batch to the model.
 */

import type { Dice } from "../../base/testing/dice.ts";
import { ZERO_UUID } from "../../base/uuid.ts";
import { InitProducerId } from "../../protocol/generated/init-producer-id.ts";
import { Produce, type ProduceResponse } from "../../protocol/generated/produce.ts";
import { crc as crcOf } from "../../protocol/records/batch.ts";
import { buildBatch } from "../../protocol/records/builder.ts";
import type { PartitionModel, SentBatch } from "./model.ts";
import type { ProducerPlan } from "./plan.ts";
import type { LiveTopic, Scenario } from "./scenario.ts";
import type { WireClient, WireConnection } from "./wire.ts";

const utf8 = new TextEncoder();
const REQUEST_TIMEOUT_MS = 8_000;
/** So large that real sequence numbers never close the gap. */
const SEQUENCES_SKIPPED = 1_000_000;

interface Identity {
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly baseSequence: number;
}

interface Queued {
  readonly batch: SentBatch;
  readonly bytes: Uint8Array;
}

/** The pending batches of one partition, oldest first. */
interface PartitionQueue {
  readonly diskGeneration: number;
  readonly topic: LiveTopic;
  readonly index: number;
  readonly model: PartitionModel;
  readonly queue: Queued[];
  nextSequence: number;
  nextOrder: number;
  busy: boolean;
  /** A batch of this producer id and epoch is known to be in the log. */
  isKnown: boolean;
}

interface SendResult {
  readonly error: string;
  readonly offset: number;
}

export class SimProducer {
  private readonly scenario: Scenario;
  private readonly plan: ProducerPlan;
  private readonly name: string;
  private readonly dice: Dice;
  private client: WireClient;
  private partitions = new Map<number, PartitionQueue>();
  private producerId = -1;
  private producerEpoch = -1;
  private generation = 0;
  private made = 0;

  constructor(scenario: Scenario, plan: ProducerPlan, name: string) {
    this.scenario = scenario;
    this.plan = plan;
    this.name = name;
    this.dice = scenario.world.dice(name);
    this.client = scenario.client(name);
    // After a disk loss, the new cluster reuses the producer ids.
    scenario.onDiskLost(() => {
      this.producerId = -1;
    });
  }

  start(): void {
    void this.run(this.generation);
  }

  /** Crashes and restarts the producer. The outcome of its pending batches becomes unknown. */
  crash(): void {
    this.generation++;
    this.client.life.alive = false;
    this.scenario.network.ended(this.client.life, this.dice.chance(0.5));
    for (const partition of this.partitions.values()) for (const { batch } of partition.queue) this.unknown(batch);
    this.partitions = new Map();
    this.producerId = -1;
    this.client = this.scenario.client(this.name);
    this.start();
  }

  get isIdle(): boolean {
    for (const partition of this.partitions.values()) {
      if (partition.queue.length > 0 && partition.diskGeneration === this.scenario.diskGeneration) return false;
    }
    return true;
  }

  private async run(generation: number): Promise<void> {
    while (generation === this.generation && !this.scenario.windingDown) {
      await this.client.sleep(this.dice.exponential(this.plan.everyMs));
      const topic = this.scenario.topics.get(this.plan.topic);
      if (topic === undefined || this.scenario.windingDown) continue;
      if (this.plan.idempotent && this.producerId < 0 && !(await this.initialize())) continue;
      this.add(topic);
      if (!this.plan.idempotent) continue;
      if (this.dice.chance(0.02)) this.startOver(); // simulates a delivery timeout
      if (this.dice.chance(0.04)) await this.sendInvalidBatch();
    }
  }

  private async initialize(): Promise<boolean> {
    const request = { transactionalId: null, transactionTimeoutMs: 60_000, producerId: -1, producerEpoch: -1 };
    try {
      const diskGeneration = this.scenario.diskGeneration;
      const flags = { enable2Pc: false, keepPreparedTxn: false };
      const reply = await this.client.call(InitProducerId, 4, { ...request, ...flags }, REQUEST_TIMEOUT_MS);
      if (reply.errorCode !== 0) {
        this.scenario.error(reply.errorCode, "InitProducerId");
        return false;
      }
      if (diskGeneration !== this.scenario.diskGeneration) return false;
      this.scenario.producerIdGiven(reply.producerId);
      this.producerId = reply.producerId;
      this.producerEpoch = reply.producerEpoch;
      return true;
    } catch {
      return false;
    }
  }

  private add(topic: LiveTopic): void {
    const index = this.dice.below(topic.partitions.length);
    const partition = this.partition(topic, index);
    if (partition.queue.length >= this.plan.inFlightMax * 2) return;
    partition.queue.push(this.make(partition));
    if (!partition.busy) void this.pump(partition, this.generation);
  }

  private partition(topic: LiveTopic, index: number): PartitionQueue {
    const known = this.partitions.get(index);
    if (known !== undefined && known.topic === topic) return known;
    const model = topic.partitions[index] as PartitionModel;
    const { diskGeneration } = this.scenario;
    const fresh = { busy: false, isKnown: false };
    const partition: PartitionQueue = {
      diskGeneration,
      topic,
      index,
      model,
      queue: [],
      nextSequence: 0,
      nextOrder: 0,
      ...fresh,
    };
    this.partitions.set(index, partition);
    return partition;
  }

  private make(partition: PartitionQueue): Queued {
    const { producerId, producerEpoch } = this;
    const identity = { producerId, producerEpoch, baseSequence: partition.nextSequence };
    const made = this.makeBatch(partition, this.plan.idempotent ? identity : null);
    partition.nextSequence += made.batch.count;
    partition.nextOrder++;
    return made;
  }

  private makeBatch(partition: PartitionQueue, identity: Identity | null): Queued {
    const { acks, recordsMax, recordBytesMax } = this.plan;
    const id = `${this.name}.${this.generation}.${++this.made}`;
    const count = this.dice.between(1, recordsMax);
    const values = Array.from({ length: count }, (_, n) => {
      return `${id}/${n} ${"x".repeat(this.dice.below(recordBytesMax))}`;
    });
    const timestamp = this.scenario.node.wall.nowMs();
    const records = values.map((value) => ({ timestamp, key: utf8.encode(id), value: utf8.encode(value) }));
    const bytes = buildBatch(records, identity ?? {});
    const producer = `${this.name}.${identity?.producerId}.${identity?.producerEpoch}`;
    const batch: SentBatch = {
      id,
      producer,
      order: partition.nextOrder,
      idempotent: identity !== null,
      acks,
      count,
      crc: crcOf(bytes, 0),
      values,
      attempts: 0,
      sentMs: 0,
      outcome: "pending",
    };
    partition.model.batches.set(id, batch);
    return { batch, bytes };
  }

  /** Sends one window of batches at a time, and waits for all its responses. */
  private async pump(partition: PartitionQueue, generation: number): Promise<void> {
    partition.busy = true;
    while (partition.queue.length > 0 && generation === this.generation) {
      if (partition.diskGeneration !== this.scenario.diskGeneration) break;
      try {
        const connection = await this.client.connectedTo(partition.topic.name, partition.index);
        await this.sendWindow(partition, connection);
      } catch {
        await this.client.sleep(50 + this.dice.below(300));
      }
    }
    partition.busy = false;
  }

  private async sendWindow(partition: PartitionQueue, connection: WireConnection): Promise<void> {
    const { scenario } = this;
    const { memoryLosses } = scenario;
    const leader = scenario.leaderOf(partition.topic.name, partition.index);
    const wasSentToLeader = scenario.isLatest(this.client, leader, leader);
    const window = partition.queue.slice(0, this.plan.inFlightMax);
    const results = await Promise.all(window.map((queued) => this.send(partition, queued, connection)));
    if (partition.diskGeneration !== this.scenario.diskGeneration || this.partitions.get(partition.index) !== partition)
      return;
    // A stale leader lacks the producer state of its successors.
    const isFromLeader = wasSentToLeader && scenario.leaderOf(partition.topic.name, partition.index) === leader;
    let retry = false;
    for (const [n, queued] of window.entries()) {
      const isStale = queued.batch.acks === 1 && memoryLosses !== this.scenario.memoryLosses;
      const result = isStale ? staleResult : (results[n] as SendResult);
      const settled = this.settle(partition, queued, result, retry, isFromLeader);
      if (settled) partition.queue.splice(partition.queue.indexOf(queued), 1);
      else retry = true;
      if (this.partitions.get(partition.index) !== partition) return;
    }
    if (retry) this.client.forgetLeaders();
    if (retry) await this.client.sleep(20 + this.dice.below(200));
  }

  private async send(partition: PartitionQueue, queued: Queued, connection: WireConnection): Promise<SendResult> {
    const { batch, bytes } = queued;
    batch.attempts++;
    batch.sentMs = this.scenario.world.nowMs;
    const version = this.dice.pick([3, 7, 9, 11, 13]);
    const topicData = [
      {
        name: version >= 13 ? "" : partition.topic.name,
        topicId: version >= 13 ? partition.topic.id : ZERO_UUID,
        partitionData: [{ index: partition.index, records: bytes }],
      },
    ];
    const request = { transactionalId: null, acks: batch.acks, timeoutMs: 5_000, topicData };
    if (batch.acks === 0) {
      connection.sendWithoutResponse(Produce, version, request);
      return { error: "none", offset: -1 };
    }
    try {
      const reply = await connection.call(Produce, version, request, REQUEST_TIMEOUT_MS);
      return this.resultOf(reply);
    } catch {
      return { error: "indeterminate", offset: -1 };
    }
  }

  private resultOf({ responses: [topic] }: ProduceResponse): SendResult {
    const partition = topic?.partitionResponses[0];
    if (partition === undefined) {
      this.scenario.world.fail("a Produce response names its partition", this.name);
      return { error: "indeterminate", offset: -1 };
    }
    if (partition.errorCode === 0) return { error: "none", offset: partition.baseOffset };
    return { error: this.scenario.error(partition.errorCode, "Produce"), offset: partition.baseOffset };
  }

  /** Handles a response. Returns true if the batch needs no retry. */
  private settle(
    partition: PartitionQueue,
    { batch }: Queued,
    { error, offset }: SendResult,
    earlierFailed: boolean,
    isFromLeader: boolean,
  ): boolean {
    if (error === "none") {
      if (batch.acks === 0) this.unknown(batch);
      else {
        partition.isKnown = batch.idempotent;
        this.scenario.acknowledged(partition.topic, partition.index, batch, offset);
      }
      return true;
    }
    const isFinal = fatalErrors.has(error);
    this.scenario.world.note(`${batch.id} ${error}`);
    // This error may also come after the append: with acks=all, and for an acks=1 write that waits for the followers.
    // The response to that write has its offset.
    const isNotLeader = error === "NOT_LEADER_OR_FOLLOWER" && batch.acks !== -1 && offset === -1;
    const isBefore = definiteErrors.has(error) || isNotLeader;
    if (isFinal || (isBefore && !this.plan.retries)) {
      this.markRejected(batch);
      if (isFinal && this.plan.idempotent) this.startOver(); // its sequence numbers would leave a gap
      return true;
    }
    if (sequenceErrors.has(error)) {
      if (earlierFailed) return false;
      // A retry cannot be recognized once its batch has been deleted.
      const isRemembered = !partition.model.deletes;
      if (isFromLeader && (batch.attempts === 1 || isRemembered)) this.reportSequenceError(partition, batch, error);
      this.startOver();
      return false;
    }
    if (this.plan.retries) return false;
    this.unknown(batch);
    return true;
  }

  /** Marks the batch as rejected, unless an earlier attempt may have been appended. */
  private markRejected(batch: SentBatch): void {
    if (batch.attempts > 1) {
      this.unknown(batch);
      return;
    }
    this.scenario.counts.refused++;
    batch.outcome = "refused";
  }

  /** All earlier batches were appended, so this one is next in sequence or a known duplicate, and must be accepted. */
  private reportSequenceError(partition: PartitionQueue, batch: SentBatch, error: string): void {
    const detail = `${batch.id}, sent ${batch.attempts} times, met ${error}`;
    partition.model.failUnlessExcused("P4 a sequence in order is taken", detail, null);
  }

  /** Abandons the pending batches, and continues with a bumped epoch (KIP-360) or a new producer id, as clients do. */
  private startOver(): void {
    for (const { queue } of this.partitions.values()) for (const { batch } of queue.splice(0)) this.unknown(batch);
    this.partitions = new Map();
    if (this.dice.chance(0.5)) this.producerEpoch++;
    else this.producerId = -1;
  }

  /** Sends a batch with a sequence gap or an old epoch, which the broker must reject. */
  private async sendInvalidBatch(): Promise<void> {
    const { diskGeneration } = this.scenario;
    const partitions = [...this.partitions.values()].filter(
      (partition) => partition.isKnown && partition.diskGeneration === diskGeneration && !partition.model.deletes,
    );
    if (partitions.length === 0) return;
    const partition = this.dice.pick(partitions);
    const hasOldEpoch = this.producerEpoch > 0 && this.dice.chance(0.5);
    const { producerId, producerEpoch, generation } = this;
    const invalid = this.makeBatch(partition, {
      producerId,
      producerEpoch: hasOldEpoch ? producerEpoch - 1 : producerEpoch,
      baseSequence: hasOldEpoch ? 0 : partition.nextSequence + SEQUENCES_SKIPPED,
    });
    const { batch } = invalid;
    // After an unclean election the leader may not know the producer.
    batch.outcome = partition.model.losses === null ? "refused" : "unknown";
    const connection = await this.client.connectedTo(partition.topic.name, partition.index).catch(() => null);
    // After a disk loss the broker knows no producer, and may accept the batch.
    if (connection === null || generation !== this.generation || diskGeneration !== this.scenario.diskGeneration)
      return;
    const { error } = await this.send(partition, invalid, connection);
    if (error !== "none" || diskGeneration !== this.scenario.diskGeneration) return;
    const invariant = hasOldEpoch ? "P4 an old epoch is rejected" : "P4 a gap in the sequence is rejected";
    partition.model.failUnlessExcused(invariant, `${batch.id} was taken`, null);
  }

  private unknown(batch: SentBatch): void {
    if (batch.outcome !== "pending") return;
    this.scenario.counts.indeterminate++;
    batch.outcome = "unknown";
  }
}

/** Replaces an acks=1 response whose batch a power loss may have dropped before the response arrived. */
const staleResult: SendResult = { error: "indeterminate", offset: -1 };
/** Errors that guarantee that nothing was appended. */
const definiteErrors: ReadonlySet<string> = new Set([
  "UNKNOWN_TOPIC_OR_PARTITION",
  "UNKNOWN_TOPIC_ID",
  "CORRUPT_MESSAGE",
]);
/** Non-retriable errors. INVALID_TIMESTAMP occurs when the clock was set back after the batch was built. */
const fatalErrors: ReadonlySet<string> = new Set(["RECORD_LIST_TOO_LARGE", "MESSAGE_TOO_LARGE", "INVALID_TIMESTAMP"]);
const sequenceErrors: ReadonlySet<string> = new Set([
  "OUT_OF_ORDER_SEQUENCE_NUMBER",
  "UNKNOWN_PRODUCER_ID",
  "INVALID_PRODUCER_EPOCH",
  "DUPLICATE_SEQUENCE_NUMBER",
]);
