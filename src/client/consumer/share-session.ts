/**
 * A share consumer's session with one broker: it acquires records, renews their locks, and carries their
 * acknowledgements back. Each request has the session's next epoch, so only one may be in flight.
 */

import { code } from "../../../protocol/errors.ts";
import { ShareAcknowledge, type ShareAcknowledgeResponse } from "../../../protocol/generated/share-acknowledge.ts";
import {
  type AcknowledgementBatch,
  type FetchTopic,
  type PartitionData,
  ShareFetch,
} from "../../../protocol/generated/share-fetch.ts";
import { acknowledgeTypes } from "../../../protocol/share-acknowledge-types.ts";
import type { TopicPartition } from "../admin/topics.ts";
import type { Client } from "../client.ts";
import { check, failureOf, nullIfUnsupported } from "../errors.ts";
import { type ConsumerRecord, FetchedRecords } from "../requests/fetched-records.ts";
import { partitionName } from "../topic-partitions.ts";
import { CLOSE_TIMEOUT_MS, type FetchSettings } from "./settings.ts";
import { ShareLocks } from "./share-locks.ts";

export interface SharePartition extends TopicPartition {
  readonly topicId: string;
}

export type OwnAcknowledgement = "giveBack" | "fail";

export interface ShareSessionOptions {
  readonly client: Client;
  readonly settings: FetchSettings;
  readonly nodeId: number;
  readonly groupId: string;
  readonly memberId: string;
  /** Why the broker rejected acknowledgements, or why they were lost. The records will be delivered again. */
  onAcknowledgeFailure(failure: unknown): void;
  /** The broker has turned out to lack the acknowledge type `giveBack`. */
  onCountsEveryDelivery?(): void;
}

export interface ShareFetchResult {
  readonly records: ConsumerRecord[];
  /** By `partitionName`. */
  readonly failures: Map<string, unknown>;
}

const OPEN_EPOCH = 0;
const CLOSE_EPOCH = -1;
const purpose = "fetch";
const BATCH_OPTIMIZED = 0;
const RECORD_LIMIT = 1;
/** Acknowledgements and renewals wait for the fetch in flight, so a fetch is short while records are held. */
const BUSY_WAIT_MS = 250;
/** The default of `share.record.lock.duration.ms`, until the broker has reported the group's value. */
const LOCK_DURATION_MS = 30_000;

export class ShareSession {
  readonly locks = new ShareLocks();
  lockDurationMs = LOCK_DURATION_MS;
  readonly #options: ShareSessionOptions;
  #epoch = OPEN_EPOCH;
  /** Apache Kafka has neither, and Odradek up to 1.0.0-rc.3 only `giveBack`. */
  readonly #rejectedTypes = new Set<OwnAcknowledgement>();
  #hasProbed = false;
  /** The partitions that the broker has in this session. */
  #partitions = new Map<string, SharePartition>();
  /** Also those that have left the session: their records can still be held. */
  readonly #everFetched = new Map<string, SharePartition>();
  #acknowledgements = new Map<string, AcknowledgementBatch[]>();

  constructor(options: ShareSessionOptions) {
    this.#options = options;
  }

  get nodeId(): number {
    return this.#options.nodeId;
  }

  get isEmpty(): boolean {
    return this.#partitions.size === 0 && this.#acknowledgements.size === 0;
  }

  /** Whether `flush` or `renew` has anything to do. */
  get isBusy(): boolean {
    return !this.locks.isEmpty || this.#acknowledgements.size > 0;
  }

  /** It is sent with the next request. */
  acknowledge(partition: TopicPartition, firstOffset: number, lastOffset: number, type: number): void {
    addAcknowledgement(this.#acknowledgements, partition, firstOffset, lastOffset, type);
  }

  /**
   * After a rejection the next fetch opens a new session, and the broker releases the records of this one. The broker
   * keeps to a `recordsMax` below the settings' exactly, if it can (KIP-1206); otherwise it completes the last batch.
   */
  async fetch(wanted: readonly SharePartition[], recordsMax = Infinity): Promise<ShareFetchResult> {
    const { client, settings, nodeId, groupId, memberId } = this.#options;
    const previous = [...this.#partitions];
    for (const each of wanted) this.#forgetIfRecreated(each);
    const acknowledged = this.#partitionsOf(this.#acknowledgements);
    this.#partitions = new Map([...acknowledged, ...wanted].map((each) => [partitionName(each), each]));
    for (const [key, partition] of this.#partitions) this.#everFetched.set(key, partition);
    const maxRecords = Math.min(recordsMax, settings.pollRecordsMax);
    const forgotten = previous
      .filter(([key, { topicId }]) => this.#partitions.get(key)?.topicId !== topicId)
      .map(([, partition]) => partition);
    const request = {
      groupId,
      memberId,
      shareSessionEpoch: this.#epoch,
      maxWaitMs: Math.min(settings.maxWaitMs, this.locks.isEmpty ? Infinity : BUSY_WAIT_MS),
      minBytes: settings.minBytes,
      maxBytes: settings.maxBytes,
      maxRecords,
      batchSize: maxRecords,
      shareAcquireMode: maxRecords < settings.pollRecordsMax ? RECORD_LIMIT : acquireMode(client),
      isRenewAck: false,
      topics: this.#takeAcknowledgements(this.#partitions.values()),
      forgottenTopicsData: forgotten.map(({ topicId, partition }) => ({ topicId, partitions: [partition] })),
    };
    try {
      const timeoutMs = client.requestTimeoutMs + settings.maxWaitMs;
      const response = await client.send(nodeId, ShareFetch, request, { purpose, timeoutMs });
      this.#advance(response);
      const result: ShareFetchResult = { records: [], failures: new Map() };
      const byId = new Map([...this.#partitions.values()].map((each) => [`${each.topicId}-${each.partition}`, each]));
      for (const { topicId, partitions } of response.responses) {
        for (const data of partitions) {
          const partition = byId.get(`${topicId}-${data.partitionIndex}`);
          if (partition !== undefined) this.#receive(partition, data, result);
        }
      }
      this.locks.acquired(result.records, client.ports.clock.ticksMs() + this.lockDurationMs);
      return result;
    } catch (failure) {
      if (acknowledged.length > 0) this.#options.onAcknowledgeFailure(failure);
      this.#reset();
      throw failure;
    }
  }

  /** Sends the pending acknowledgements without a fetch. Never rejects. */
  async flush(): Promise<void> {
    if (this.#acknowledgements.size === 0) return;
    try {
      const response = await this.#send(this.#takeAcknowledgements(this.#partitionsOf(this.#acknowledgements)), false);
      const rejection = response.responses.flatMap(({ partitions }) => partitions).find((each) => each.errorCode !== 0);
      if (rejection !== undefined) this.#options.onAcknowledgeFailure(failureOf(rejection));
    } catch (failure) {
      this.#options.onAcknowledgeFailure(failure);
      this.#reset();
    }
  }

  /**
   * Renews the locks of the records that are still held (KIP-1222). It is a request of its own, because a broker that
   * rejects a renewal also undoes the partition's acknowledgements beside it. Resolves with the reason if a lock was
   * not renewed, and otherwise with null.
   */
  async renew(): Promise<unknown> {
    try {
      return await this.#renewLocks();
    } catch (failure) {
      this.#reset();
      return failure;
    }
  }

  /**
   * Returns records to the group without using up a delivery, and resolves with those that the member has to keep.
   * Apache Kafka counts every release, so there only a first delivery is released: otherwise a record could reach its
   * limit without ever getting to a handler. Never rejects.
   */
  async giveBack(
    records: readonly ConsumerRecord[],
    timeoutMs?: number,
    type: OwnAcknowledgement = "giveBack",
  ): Promise<ConsumerRecord[]> {
    const { client } = this.#options;
    const held = records.filter((record) => this.locks.holds(record, client.ports.clock.ticksMs()));
    const isReturned =
      held.length === 0 ||
      (type === "fail" && (await this.#sendOwn(held, "fail", timeoutMs))) ||
      (await this.#sendOwn(held, "giveBack", timeoutMs));
    const kept = new Set<ConsumerRecord>();
    for (const record of isReturned ? [] : held) {
      if (this.mayKeep(record)) kept.add(record);
      else this.acknowledge(record, record.offset, record.offset, acknowledgeTypes.release);
    }
    for (const record of records) if (!kept.has(record)) this.locks.forget(record);
    return [...kept];
  }

  /** Finds out once whether the broker has `giveBack`, with an offset that no record has. Never rejects. */
  async probeGiveBack(record: ConsumerRecord): Promise<void> {
    if (this.#hasProbed || this.#epoch === OPEN_EPOCH) return;
    this.#hasProbed = true;
    await this.#sendOwn([{ ...record, offset: -1 }], "giveBack");
  }

  /** False if the broker does not have the type. If the request fails, the end of the session releases the records. */
  async #sendOwn(records: readonly ConsumerRecord[], type: OwnAcknowledgement, timeoutMs?: number): Promise<boolean> {
    if (this.#rejectedTypes.has(type)) return false;
    try {
      const { responses } = await this.#send(this.#topicsWith(records, acknowledgeTypes[type]), false, timeoutMs);
      const results = responses.flatMap(({ partitions }) => partitions);
      // A leader that has reloaded its state reports offsets that it does not know with this code too.
      const isRejected = results.some(
        (each) => each.errorCode === code("INVALID_REQUEST") && !each.errorMessage?.includes("not found"),
      );
      if (isRejected) this.#rejectedTypes.add(type);
      if (isRejected && type === "giveBack") this.#options.onCountsEveryDelivery?.();
      return !isRejected;
    } catch (failure) {
      if (this.#acknowledgements.size > 0) this.#options.onAcknowledgeFailure(failure);
      this.#reset();
      return true;
    }
  }

  /** Whether `giveBack` can resolve with the record. */
  mayKeep({ deliveryCount }: ConsumerRecord): boolean {
    return deliveryCount !== 1;
  }

  /** Sends the last acknowledgements. The broker releases the other acquired records. No fetch may be in flight. */
  async close(): Promise<void> {
    if (this.#epoch === OPEN_EPOCH) return;
    const { client, nodeId, groupId, memberId } = this.#options;
    const topics = this.#takeAcknowledgements(this.#partitionsOf(this.#acknowledgements));
    const request = { groupId, memberId, shareSessionEpoch: CLOSE_EPOCH, isRenewAck: false, topics };
    try {
      const response = await client.send(nodeId, ShareAcknowledge, request, { purpose, timeoutMs: CLOSE_TIMEOUT_MS });
      for (const result of [response, ...response.responses.flatMap((topic) => topic.partitions)]) check(result);
    } catch (failure) {
      if (topics.length > 0) this.#options.onAcknowledgeFailure(failure);
    }
  }

  async #renewLocks(): Promise<unknown> {
    const { clock } = this.#options.client.ports;
    const records = this.locks.renewable(clock.ticksMs());
    if (records.length === 0) return null;
    const response = await this.#send(this.#topicsWith(records, acknowledgeTypes.renew), true).catch(nullIfUnsupported);
    let reason: unknown =
      response === null ? new Error("The broker cannot renew locks; Kafka 4.2 and later can.") : null;
    const renewed = new Set<string>();
    for (const { topicId, partitions } of response?.responses ?? []) {
      for (const result of partitions) {
        if (result.errorCode === 0) renewed.add(`${topicId}-${result.partitionIndex}`);
        else reason = failureOf(result);
      }
    }
    const endsMs = clock.ticksMs() + this.lockDurationMs;
    for (const record of records) {
      const topicId = this.#everFetched.get(partitionName(record))?.topicId;
      this.locks.renewed(record, renewed.has(`${topicId}-${record.partition}`) ? endsMs : null);
    }
    return reason;
  }

  #topicsWith(records: readonly ConsumerRecord[], type: number): FetchTopic[] {
    const batches = new Map<string, AcknowledgementBatch[]>();
    for (const each of records) addAcknowledgement(batches, each, each.offset, each.offset, type);
    return topicsOf(this.#partitionsOf(batches), batches);
  }

  async #send(
    topics: FetchTopic[],
    isRenewAck: boolean,
    timeoutMs = this.#options.client.requestTimeoutMs,
  ): Promise<ShareAcknowledgeResponse> {
    const { client, nodeId, groupId, memberId } = this.#options;
    const request = { groupId, memberId, shareSessionEpoch: this.#epoch, isRenewAck, topics };
    const response = await client.send(nodeId, ShareAcknowledge, request, { purpose, timeoutMs });
    this.#advance(response);
    return response;
  }

  /** @throws the error of the response as a whole */
  #advance(response: Omit<ShareAcknowledgeResponse, "responses">): void {
    check(response);
    this.#epoch = this.#epoch === 0x7fff_ffff ? 1 : this.#epoch + 1;
    if (response.acquisitionLockTimeoutMs > 0) this.lockDurationMs = response.acquisitionLockTimeoutMs;
  }

  /** The offsets of a deleted topic's records must not be acknowledged in the new one. */
  #forgetIfRecreated(partition: SharePartition): void {
    const key = partitionName(partition);
    if ((this.#everFetched.get(key)?.topicId ?? partition.topicId) === partition.topicId) return;
    this.#acknowledgements.delete(key);
    this.locks.forgetPartition(key);
  }

  #reset(): void {
    this.#epoch = OPEN_EPOCH;
    this.#partitions.clear();
    this.#acknowledgements.clear();
    this.locks.forgetAll();
  }

  #partitionsOf(batches: ReadonlyMap<string, unknown>): SharePartition[] {
    return [...batches.keys()].flatMap((key) => this.#everFetched.get(key) ?? []);
  }

  #takeAcknowledgements(partitions: Iterable<SharePartition>): FetchTopic[] {
    const pending = this.#acknowledgements;
    this.#acknowledgements = new Map();
    return topicsOf(partitions, pending);
  }

  /** A batch may hold records that were not acquired. Acquired offsets without a record are acknowledged as gaps. */
  #receive(partition: SharePartition, data: PartitionData, { records, failures }: ShareFetchResult): void {
    const rejection = failureOf({ errorCode: data.acknowledgeErrorCode, errorMessage: data.acknowledgeErrorMessage });
    if (rejection !== null) this.#options.onAcknowledgeFailure(rejection);
    if (data.errorCode !== 0) failures.set(partitionName(partition), failureOf(data));
    const { checkCrcs } = this.#options.settings;
    const fetched = new FetchedRecords({
      ...partition,
      fetchOffset: 0,
      records: data.records,
      abortedTransactions: null,
      checkCrcs,
    });
    let record = fetched.read(1)[0];
    for (const { firstOffset, lastOffset, deliveryCount } of data.acquiredRecords) {
      let next = firstOffset;
      for (; record !== undefined && record.offset <= lastOffset; record = fetched.read(1)[0]) {
        if (record.offset < firstOffset) continue;
        if (record.offset > next) this.acknowledge(partition, next, record.offset - 1, acknowledgeTypes.gap);
        records.push({ ...record, deliveryCount });
        next = record.offset + 1;
      }
      if (next <= lastOffset) this.acknowledge(partition, next, lastOffset, acknowledgeTypes.gap);
    }
  }
}

function acquireMode({ properties }: Client): number {
  const mode = properties.choice("share.acquire.mode", ["batch_optimized", "record_limit"], "batch_optimized");
  return mode === "record_limit" ? RECORD_LIMIT : BATCH_OPTIMIZED;
}

function addAcknowledgement(
  byPartition: Map<string, AcknowledgementBatch[]>,
  partition: TopicPartition,
  firstOffset: number,
  lastOffset: number,
  type: number,
): void {
  const batches = byPartition.getOrInsertComputed(partitionName(partition), () => []);
  const last = batches.at(-1);
  if (last?.lastOffset === firstOffset - 1 && last.acknowledgeTypes[0] === type) last.lastOffset = lastOffset;
  else batches.push({ firstOffset, lastOffset, acknowledgeTypes: [type] });
}

function topicsOf(
  partitions: Iterable<SharePartition>,
  batches: ReadonlyMap<string, AcknowledgementBatch[]>,
): FetchTopic[] {
  return [...Map.groupBy(partitions, ({ topicId }) => topicId)].map(([topicId, items]) => ({
    topicId,
    partitions: items.map((item) => ({
      partitionIndex: item.partition,
      acknowledgementBatches: (batches.get(partitionName(item)) ?? []).sort((a, b) => a.firstOffset - b.firstOffset),
    })),
  }));
}
