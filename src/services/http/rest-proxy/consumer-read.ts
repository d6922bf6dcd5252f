/**
 * One read of a consumer instance: waits for records, fetches them, and renders them in its format.
 *
 * It does not use `FetchLoop`, which fetches ahead and keeps buffers. A read runs under the ACLs and the memory budget
 * of one HTTP request, holds no records after it, and moves the positions only when the response is sent.
 * It repeats no request: each round of its wait asks the current leaders again.
 */
import { exponentialBackoffMs } from "../../../../base/backoff.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import { isRetriable } from "../../../client/errors.ts";
import type { ConsumerRecord, FetchedRecords } from "../../../client/requests/fetched-records.ts";
import { partitionName } from "../../../client/topic-partitions.ts";
import { HttpError } from "../../../common/http/errors.ts";
import { limits } from "../../../common/http/limits.ts";
import { outOfMemory } from "../../../common/http/memory.ts";
import type { ResponseDelivery } from "../../../common/http/socket.ts";
import type { RequestWork } from "../../../common/http/work.ts";
import { JsonSink, Literal } from "../../../common/json/sink.ts";
import { EARLIEST, fetchRecords, LATEST, leaderOf, listOffsets } from "../kafka/partitions.ts";
import type { Session } from "../kafka/session.ts";
import type { AssignedPartition, ConsumerInstance } from "./consumer.ts";
import type { EmbeddedFormat } from "./embedded-format.ts";
import { errorCodes, ProxyError } from "./errors.ts";
import { embeddedFormats } from "./formats.ts";

export interface ReadOptions {
  readonly timeoutMs: number;
  /** Of the keys and values. */
  readonly bytesMax: number;
  /** Ends the wait. */
  readonly signal: AbortSignal;
}

/** A waiting read compares the end offsets, at growing intervals. A waiting Fetch would need its memory reserved. */
const CHECK_MS_MIN = 10;
const CHECK_MS_MAX = 250;
const PARTITIONS_PER_LOOKUP = 500;
const PARTITIONS_PER_FETCH = 16;
const FETCH_BYTES = 2 << 20;
/** The next round applies `auto.offset.reset`. */
const NO_OFFSET = -1;
/** Records in the binary format are rendered without a look at the clock, up to about this many bytes. */
const CLOCK_BYTES = 16 << 10;
const NULL = new Literal("null");
const VALUE = new Literal(',"value":');
const OFFSET = new Literal(',"offset":');
const PARTITION = new Literal(',"partition":');
const COMMA = 0x2c;
const OPENING_BRACKET = 0x5b;
const CLOSING_BRACE = 0x7d;

/** A key or value for a response: its JSON, or in the binary format its bytes. */
type Field = Uint8Array | null;

export class ConsumerRead {
  readonly #session: Session;
  readonly #work: RequestWork;
  readonly #consumer: ConsumerInstance;
  readonly #options: ReadOptions;
  readonly #format: EmbeddedFormat;
  /** The offsets after this read. The instance gets them once the response is sent. */
  readonly #nextOffsets = new Map<AssignedPartition, number>();
  /** The response without its closing bracket. Null until there is a record. */
  #json: JsonSink | null = null;
  #count = 0;
  #bytes = 0;
  #isFull = false;
  /** Reported only by a read without records, so that one partition does not hide the others. */
  #failure: KafkaError | null = null;

  constructor(session: Session, work: RequestWork, consumer: ConsumerInstance, options: ReadOptions) {
    this.#session = session;
    this.#work = work;
    this.#consumer = consumer;
    this.#options = options;
    this.#format = embeddedFormats.get(consumer.settings.format) as EmbeddedFormat;
  }

  /** A JSON array. @throws KafkaError */
  async run(): Promise<Buffer> {
    const { clock } = this.#session.services;
    const { timeoutMs, signal } = this.#options;
    const consumer = this.#consumer;
    const deadlineMs = clock.ticksMs() + timeoutMs;
    for (let round = 0; ; round++) {
      await consumer.requireMembership();
      if (!consumer.isRebalancing) await this.#round().catch((failure: unknown) => this.#failed(failure));
      const leftMs = deadlineMs - clock.ticksMs();
      const hasEnough = this.#isFull || (this.#count > 0 && this.#bytes >= consumer.settings.minBytes);
      if (hasEnough || this.#failure !== null || leftMs <= 0 || signal.aborted) break;
      await this.#session.sleep(Math.min(exponentialBackoffMs(CHECK_MS_MIN, round, CHECK_MS_MAX), leftMs));
    }
    consumer.followTopicIds();
    // After a rebalance, another member may own the partitions.
    const isStale = consumer.isRebalancing || this.#nextOffsets.keys().some((state) => !this.#owns(state));
    if (isStale || signal.aborted) {
      this.#nextOffsets.clear();
      this.#count = 0;
    }
    if (this.#count > 0) consumer.markUnprocessed();
    else if (this.#failure !== null) throw this.#failure;
    if (this.#json === null || this.#count === 0) return Buffer.from("[]");
    this.#json.text("]");
    return this.#json.take();
  }

  /** After the response is sent. The partitions that were read take their next turn last. */
  advance(delivery: ResponseDelivery): void {
    const { partitions } = this.#consumer;
    const offsets = new Map(Array.from(this.#nextOffsets.keys(), (state) => [state, state.feed.offset]));
    if (this.#count > 0) this.#consumer.responseSent({ offsets, delivery });
    for (const [state, offset] of this.#nextOffsets) {
      state.seek(offset);
      if (this.#owns(state) && partitions.delete(partitionName(state))) partitions.set(partitionName(state), state);
    }
  }

  #owns(state: AssignedPartition): boolean {
    return this.#consumer.partitions.get(partitionName(state)) === state;
  }

  /** The next round tries again after a leader change. A quota or the memory budget is the caller's to wait for. */
  #failed(failure: unknown): void {
    if (!(failure instanceof KafkaError)) throw failure;
    if (failure instanceof HttpError || !isRetriable(failure) || failure.error === "CORRUPT_MESSAGE")
      this.#failure ??= failure;
  }

  #offsetOf(state: AssignedPartition): number {
    return this.#nextOffsets.get(state) ?? state.feed.offset;
  }

  async #round(): Promise<void> {
    this.#consumer.followTopicIds();
    const states = [...this.#consumer.partitions.values()];
    while (states.length > 0 && !this.#isFull) {
      const unread = await this.#withRecords(states.splice(0, PARTITIONS_PER_LOOKUP));
      for (const led of Map.groupBy(unread, (state) => leaderOf(this.#session, state)).values()) {
        while (led.length > 0 && !this.#isFull) await this.#fetch(led.splice(0, PARTITIONS_PER_FETCH));
      }
      if (states.length > 0) await this.#work.slices.turn();
    }
  }

  /** Also gives a position to those that have none. */
  async #withRecords(states: readonly AssignedPartition[]): Promise<AssignedPartition[]> {
    const { offsetReset, isCommitted } = this.#consumer.settings;
    const ends = await listOffsets(this.#session, states, LATEST, isCommitted);
    const unset = states.filter(({ feed }) => feed.offset < 0);
    const starts =
      offsetReset === "earliest" && unset.length > 0 ? await listOffsets(this.#session, unset, EARLIEST) : ends;
    return states.filter((state) => {
      try {
        if (state.feed.offset < 0 && offsetReset === "none") throw noOffset(state);
        if (state.feed.offset < 0) state.seek(starts.require(state));
        return this.#offsetOf(state) !== ends.require(state);
      } catch (failure) {
        this.#failed(failure);
        return false;
      }
    });
  }

  async #fetch(states: readonly AssignedPartition[]): Promise<void> {
    const { memory } = this.#work;
    const { isCommitted } = this.#consumer.settings;
    const positions = states.map((state) => ({
      topic: state.topic,
      partition: state.partition,
      offset: this.#offsetOf(state),
    }));
    memory.add(FETCH_BYTES);
    const fetched = await fetchRecords(this.#session, positions, { isCommitted, maxBytes: FETCH_BYTES });
    // A batch can be larger than the fetch.
    const heldBytes = fetched
      .values()
      .reduce((sum, each) => sum + (each instanceof KafkaError ? 0 : each.sizeBytes), 0);
    memory.add(heldBytes - FETCH_BYTES);
    for (const state of states) {
      const records = fetched.get(partitionName(state));
      if (records === undefined || this.#isFull) continue;
      if (!(records instanceof KafkaError))
        await this.#take(state, records).catch((failure: unknown) => this.#failed(failure));
      else if (records.error !== "OFFSET_OUT_OF_RANGE") this.#failed(records);
      else if (!this.#nextOffsets.has(state)) this.#reset(state);
    }
    memory.set(memory.bytes - heldBytes);
  }

  /** The REST Proxy's response has no place for a warning. */
  #reset(state: AssignedPartition): void {
    const { groupId, settings } = this.#consumer;
    this.#session.services.logger.warn(
      `Offset ${state.feed.offset} of ${partitionName(state)} is not in the log: its records were deleted or lost. ` +
        `A REST Proxy consumer of group ${groupId} applies auto.offset.reset=${settings.offsetReset}.`,
    );
    state.seek(NO_OFFSET);
  }

  async #take(state: AssignedPartition, records: FetchedRecords): Promise<void> {
    const { memory, slices } = this.#work;
    const start = new Literal(`{"topic":${JSON.stringify(state.topic)},"key":`);
    const isBinary = this.#format.toJson === null;
    let batchBytes = 0;
    let nextOffset = NO_OFFSET;
    let clockAtBytes = 0;
    try {
      for (let record = records.read(1)[0]; record !== undefined; record = records.read(1)[0]) {
        if (records.decompressedBytes !== batchBytes) {
          memory.add(records.decompressedBytes - batchBytes);
          batchBytes = records.decompressedBytes;
        }
        const { key, value } = record;
        const size = (key?.length ?? 0) + (value?.length ?? 0);
        const count = this.#count;
        this.#isFull = count === limits.consumedRecords || (count > 0 && this.#bytes + size > this.#options.bytesMax);
        if (this.#isFull) return;
        const keyField = isBinary || key === null ? key : await this.#toJson(record, key, true);
        const valueField = isBinary || value === null ? value : await this.#toJson(record, value, false);
        const length = this.#add(start, record, keyField, valueField);
        this.#bytes += size;
        nextOffset = record.offset + 1;
        if (isBinary && length < clockAtBytes) continue;
        clockAtBytes = length + CLOCK_BYTES;
        if (!slices.hasTime()) await slices.turn();
      }
      // Past markers and aborted records too.
      nextOffset = records.nextOffset;
    } finally {
      if (nextOffset !== NO_OFFSET) this.#nextOffsets.set(state, nextOffset);
      memory.set(memory.bytes - batchBytes);
    }
  }

  async #toJson({ topic, partition, offset, headers }: ConsumerRecord, bytes: Uint8Array, isKey: boolean) {
    const toJson = this.#format.toJson as NonNullable<EmbeddedFormat["toJson"]>;
    try {
      const field = { bytes: Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length), headers };
      return await toJson(field, { session: this.#session, work: this.#work, topic, isKey });
    } catch (cause) {
      if (!(cause instanceof KafkaError) || cause instanceof HttpError || isRetriable(cause)) throw cause;
      const what = `The ${isKey ? "key" : "value"} of ${topic}-${partition} at offset ${offset}`;
      const message = `${what} cannot be read as ${this.#consumer.settings.format}: ${cause.message}. Seek past it, or use the binary format.`;
      throw new ProxyError(errorCodes.final, message, "INVALID_RECORD");
    }
  }

  /** Returns the length of the response so far. @throws TooManyRequests */
  #add(start: Literal, { partition, offset }: ConsumerRecord, key: Field, value: Field): number {
    this.#json ??= new JsonSink();
    const json = this.#json;
    const before = json.length;
    json.byte(this.#count === 0 ? OPENING_BRACKET : COMMA);
    json.literal(start);
    this.#addField(json, key);
    json.literal(VALUE);
    this.#addField(json, value);
    json.literal(PARTITION);
    json.integer(partition);
    json.literal(OFFSET);
    json.integer(offset);
    json.byte(CLOSING_BRACE);
    // The sink grows by doubling, and the buffer before that waits for the garbage collector.
    this.#isFull = !this.#work.memory.tryAdd(3 * (json.length - before));
    if (this.#isFull) {
      json.length = before;
      throw outOfMemory();
    }
    this.#count++;
    return json.length;
  }

  #addField(json: JsonSink, field: Field): void {
    if (field === null) json.literal(NULL);
    else if (this.#format.toJson === null) json.base64(field);
    else json.bytes(field);
  }
}

function noOffset(state: AssignedPartition): ProxyError {
  const message = `${partitionName(state)} has no valid offset, and auto.offset.reset is none. Seek to an offset.`;
  return new ProxyError(errorCodes.illegalState, message, "OFFSET_OUT_OF_RANGE");
}
