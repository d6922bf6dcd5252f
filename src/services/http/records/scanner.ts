/** Reads the partitions of a topic in bounded rounds, and merges the records that pass the filters by time. */

import { free } from "../../../../base/free-buffer.ts";
import type { Steps } from "../../../../base/slices.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type { ConsumerRecord, FetchedRecords } from "../../../client/requests/fetched-records.ts";
import { partitionName } from "../../../client/topic-partitions.ts";
import { badRequest } from "../../../common/http/errors.ts";
import { limits } from "../../../common/http/limits.ts";
import { outOfMemory } from "../../../common/http/memory.ts";
import { CHUNK_MEMORY_BYTES } from "../../../common/http/response.ts";
import type { RequestWork } from "../../../common/http/work.ts";
import { producersOf } from "../../search/batches.ts";
import { END, offsetsOf } from "../../search/cursor.ts";
import { SchemaPending } from "../../search/decode/schemas.ts";
import { hasFilters } from "../../search/has-filters.ts";
import { RecordSkipped } from "../../search/limits.ts";
import { type RecordSpans, spansAt, spansOf } from "../../search/record-line.ts";
import { transactionStates } from "../../search/transactions.ts";
import type { Annotations } from "../../search/types.ts";
import type { DeletedRecords, RecordsQuery, TopicPartition } from "../api-types.ts";
import {
  describeTopic,
  EARLIEST,
  type FetchOptions,
  fetchRecords,
  LATEST,
  leaderOf,
  listOffsets,
  type Position,
  partitionsOf,
} from "../kafka/partitions.ts";
import type { Session } from "../kafka/session.ts";
import { freeRecord, isSmall, type KeptRecord, RecordKeeper, sizeOf } from "./codec.ts";
import type { OpenBatches } from "./open-batches.ts";
import type { RecordTests } from "./record-tests.ts";

/** What is left to read of a partition: from `offset` to before `end`. */
export interface Range extends Position {
  readonly start: number;
  end: number;
}

export interface Round {
  /** In offset order within a partition. */
  readonly records: KeptRecord[];
  /** A range advanced, or the caller was throttled: another round may find more at once. */
  readonly hasMore: boolean;
  readonly failure: KafkaError | null;
}

export interface RoundOptions extends Pick<FetchOptions, "waitMs" | "signal"> {
  /** Of each partition. */
  readonly countMax: number;
  /** Of each leader's response. The round ends when its records take twice as much memory. */
  readonly bytesMax: number;
  /** Replaces `bytesMax` while memory is plentiful, which may change during the fetch. */
  readonly bytesMaxWithPlenty?: number;
  /** Asks each leader for less than `bytesMax`. */
  readonly fetchBytes?: number;
  /** Of all partitions. The ranges move back to the later records, which are never rendered. */
  readonly keptMax?: number;
  /** The records may stay views of the responses, which are then held until `holdOnly` keeps no record. */
  readonly mayHold?: boolean;
}

interface DecodeOptions extends Required<Pick<RoundOptions, "countMax" | "keptMax" | "mayHold">> {
  readonly memoryMax: number;
  readonly memoryMaxWithPlenty: number;
}

/** One partition of a round. */
interface Part {
  readonly fetched: FetchedRecords;
  readonly range: Range;
  readonly producerOf: (offset: number) => number | null;
}

interface Decoding {
  readonly mayHold: boolean;
  readonly matches: KeptRecord[];
  /** The batches that matches lie in. */
  readonly decompressed: Uint8Array[];
  decompressedBytes: number;
}

/** Decoded in one round, so in one step at most. */
const ROUND_RECORDS = 10_000;
const ROUND_BYTES = 8 << 20;
const DETACHED_BYTES_PER_STEP = 64 << 10;
/** About what the ranges, offsets and fetch of one partition take in memory. */
const PARTITION_BYTES = 1_000;

export class Scanner {
  readonly session: Session;
  readonly work: RequestWork;
  readonly query: RecordsQuery;
  readonly keeper: RecordKeeper;
  /** The partitions that `open` could not get the offsets of. Their ranges are empty. */
  readonly offline = new Map<number, KafkaError>();
  /** What was deleted between a cursor and the start of its log. */
  readonly deleted: DeletedRecords[] = [];
  /** Of the topic that `open` found. */
  topicId = "";
  scannedRecords = 0;
  #scannedBytes = 0;
  #rounds = 0;
  /** What the request holds besides records. */
  #fixedBytes = 0;
  /** The records that have buffers to free. */
  #held: KeptRecord[] = [];
  /** The fetch responses and decompressed batches that records lie in. */
  #responses: Uint8Array[] = [];
  #tests: RecordTests | null = null;
  /** A schema that the next record needs. */
  #loading: Promise<void> | null = null;
  readonly #isCommitted: boolean;
  readonly #openBatches: OpenBatches | null;
  /** A held fetch that a round has ended in, if it was that round's only one. */
  #unfinished: { readonly key: string; readonly fetched: FetchedRecords } | null = null;

  constructor(session: Session, work: RequestWork, query: RecordsQuery, openBatches: OpenBatches | null = null) {
    const starts = (["from", "offset", "timestamp"] as const).filter((name) => query[name] !== undefined);
    if (starts.length > 1) throw badRequest(`${starts.join(" and ")} exclude each other.`);
    this.session = session;
    this.work = work;
    this.query = query;
    this.keeper = new RecordKeeper(query, work.memory);
    this.#isCommitted = query.isolation !== "read_uncommitted";
    // A mask may change between two pages.
    this.#openBatches = session.isMasked ? null : openBatches;
  }

  get hasFilter(): boolean {
    return Boolean(this.#tests?.filter);
  }

  get isAtScanLimit(): boolean {
    return this.scannedRecords >= limits.scannedRecords || this.#scannedBytes >= limits.scannedBytes;
  }

  /** The ranges that the query asks for; a cursor overrides its start. @throws KafkaError, also if all are offline */
  async open(name: string): Promise<Range[]> {
    const { session, query } = this;
    session.require("READ", "TOPIC", name);
    if (query.decode || hasFilters(query))
      this.#tests = await (await import("./record-tests.ts")).recordTestsOf(session, name, query);
    await this.work.slices.turn();
    const topic = await describeTopic(session, name);
    const partitions = partitionsOf(topic, query.partition === undefined ? undefined : [query.partition]);
    const cursor = query.cursor === undefined ? undefined : offsetsOf(query.cursor, name, topic.id);
    this.topicId = topic.id;
    this.work.memory.add(CHUNK_MEMORY_BYTES + PARTITION_BYTES * partitions.length);
    this.#fixedBytes = this.work.memory.bytes;
    const wholes = await this.wholeRanges(partitions);
    const timestamp = cursor === undefined ? query.timestamp : undefined;
    const timed = timestamp === undefined ? null : await listOffsets(session, partitions, timestamp, this.#isCommitted);
    const ranges = partitions.map((each, index): Range => {
      const given = cursor ? cursor(each.partition) : (query.offset ?? 0);
      const whole = wholes[index] as Range | KafkaError;
      const atTime = timed?.result(each);
      if (whole instanceof KafkaError || atTime instanceof KafkaError) {
        this.offline.set(each.partition, whole instanceof KafkaError ? whole : (atTime as KafkaError));
        const offset = cursor === undefined && query.from === "latest" ? END : given;
        return { ...each, start: offset, offset, end: offset };
      }
      if (cursor !== undefined && given < whole.start)
        this.deleted.push({ partition: each.partition, records: whole.start - given });
      const wanted = atTime === -1 ? whole.end : (atTime ?? given);
      return { ...whole, offset: Math.min(whole.end, Math.max(whole.start, wanted)) };
    });
    if (this.offline.size === ranges.length) throw this.offline.values().next().value;
    return ranges;
  }

  /** @throws TooManyRequests */
  async wholeRanges(partitions: readonly TopicPartition[]): Promise<(Range | KafkaError)[]> {
    const [starts, ends] = await Promise.all([
      listOffsets(this.session, partitions, EARLIEST),
      listOffsets(this.session, partitions, LATEST, this.#isCommitted),
    ]);
    return partitions.map(({ topic, partition }) => {
      const [start, end] = [starts.result({ topic, partition }), ends.result({ topic, partition })];
      if (start instanceof KafkaError) return start;
      return end instanceof KafkaError ? end : { topic, partition, start, offset: start, end };
    });
  }

  /** Frees all records but these. */
  holdOnly(records: readonly KeptRecord[]): void {
    const wanted = new Set(this.#held.length === 0 ? [] : records);
    for (const record of this.#held) if (!wanted.has(record)) freeRecord(record);
    this.#held = this.#held.filter((record) => wanted.has(record));
    if (records.length === 0) this.#freeResponses();
    this.work.memory.set(this.#fixedBytes + memoryOf(records) + lengthOf(this.#responses));
  }

  #freeResponses(): void {
    const last = this.#unfinished;
    this.#unfinished = null;
    const nowMs = this.session.services.clock.ticksMs();
    const passedOn = last !== null && this.#openBatches?.add(last.key, last.fetched, nowMs) ? last.fetched.buffers : [];
    for (const bytes of this.#responses.splice(0)) {
      if (!passedOn.some(({ buffer }) => buffer === bytes.buffer)) free(bytes);
    }
  }

  /** Another leader may have other records at the offset. */
  #keyOf({ topic, partition, offset }: Range): string {
    const { caller, image } = this.session;
    const epoch = image.topicsByName.get(topic)?.partitions.get(partition)?.leaderEpoch;
    return `${this.topicId} ${partition} ${epoch} ${offset} ${this.#isCommitted} ${caller.principal}`;
  }

  /** Fetches once and advances the ranges. The records count toward the memory budget until `holdOnly`. */
  async round(ranges: readonly Range[], roundOptions: RoundOptions): Promise<Round> {
    const { countMax, bytesMax, fetchBytes = bytesMax, keptMax = Infinity, mayHold = false, ...rest } = roundOptions;
    const { bytesMaxWithPlenty = bytesMax, ...wait } = rest;
    const { memory, slices } = this.work;
    const unread = ranges.filter(({ offset, end }) => offset < end);
    // Only the first partition of a fetch is certain to get a batch, so they take turns.
    const first = this.#rounds++ % Math.max(1, unread.length);
    const ordered = [...unread.slice(first), ...unread.slice(0, first)];
    const options = { ...wait, maxBytes: fetchBytes, isCommitted: this.#isCommitted };
    const [next] = ordered;
    const nowMs = this.session.services.clock.ticksMs();
    const resumed = mayHold && next !== undefined ? (this.#openBatches?.take(this.#keyOf(next), nowMs) ?? null) : null;
    const results: Map<string, FetchedRecords | KafkaError> =
      resumed === null
        ? await fetchRecords(this.session, ordered, options)
        : new Map([[partitionName(next as Range), resumed]]);
    let fetchedBytes = 0;
    for (const each of results.values()) fetchedBytes += each instanceof KafkaError ? 0 : each.sizeBytes;
    if (!memory.tryAdd(fetchedBytes)) {
      for (const each of results.values()) if (!(each instanceof KafkaError)) each.buffers.forEach(free);
      throw outOfMemory();
    }
    const memoryMax = memory.bytes + 2 * bytesMax;
    const memoryMaxWithPlenty = memory.bytes + 2 * bytesMaxWithPlenty;
    const round = await slices
      .run(this.#decode(ordered, results, { countMax, keptMax, mayHold, memoryMax, memoryMaxWithPlenty }))
      .finally(() => memory.set(memory.bytes - fetchedBytes));
    await this.#markTransactions(ranges, round.records);
    const loading = this.#loading;
    this.#loading = null;
    await loading;
    return { ...round, hasMore: round.hasMore || loading !== null || resumed !== null };
  }

  /** The ranges have advanced already, so a failure leaves the state unknown. */
  async #markTransactions([range]: readonly Range[], records: readonly KeptRecord[]): Promise<void> {
    const { session, work } = this;
    const transactional = records.filter(({ producerId }) => producerId !== null);
    for (const [partition, own] of Map.groupBy(transactional, (record) => record.partition)) {
      const place = { topic: (range as Range).topic, partition };
      const source = { ...place, client: session.client, leaderId: leaderOf(session, place) };
      const asked = own.map(({ offset, producerId }) => ({ offset, producerId: producerId as number }));
      const states = this.#isCommitted
        ? null
        : await transactionStates(source, asked, () => work.slices.turn()).catch((failure) => {
            if (failure instanceof KafkaError) return new Map<number, never>();
            throw failure;
          });
      for (const record of own) {
        const transaction = states === null ? "committed" : (states.get(record.offset) ?? "unknown");
        record.annotations = { ...record.annotations, transaction };
      }
    }
  }

  /**
   * Suspends only between partitions, so that among all requests at most one decompressed batch is outside the
   * budget. A filter that can be costly ends the round instead, when the time slice is over.
   */
  *#decode(
    ranges: readonly Range[],
    results: Map<string, FetchedRecords | KafkaError>,
    { countMax, keptMax, mayHold, memoryMax, memoryMaxWithPlenty }: DecodeOptions,
  ): Steps<Round> {
    const { memory } = this.work;
    const recordsMax = this.scannedRecords + ROUND_RECORDS;
    const bytesMax = this.#scannedBytes + ROUND_BYTES;
    const { filter, regex, text, exactKey, decode } = this.query;
    const isCostly = Boolean(filter || regex || text || exactKey || decode);
    const round: Decoding = { mayHold, matches: [], decompressed: [], decompressedBytes: 0 };
    // Held batches do not count, or they would decide how many partitions are compared by time.
    const hasRoom = () =>
      this.scannedRecords < recordsMax &&
      this.#scannedBytes < bytesMax &&
      memory.bytes - round.decompressedBytes < (memory.hasPlenty ? memoryMaxWithPlenty : memoryMax) &&
      this.#loading === null;
    const { matches } = round;
    const parts: Part[] = [];
    const responses: Uint8Array[] = [];
    let hasMore = results.size < ranges.length;
    let failure: KafkaError | null = null;
    for (const range of ranges) {
      yield;
      const fetched = results.get(partitionName(range));
      if (fetched instanceof KafkaError) failure ??= fetched;
      if (fetched === undefined || fetched instanceof KafkaError) continue;
      const { offset } = range;
      const part = { fetched, range, producerOf: producersOf(fetched) };
      const matchesMax = matches.length + countMax;
      try {
        while (matches.length < matchesMax && hasRoom() && this.#readOne(part, round)) {
          if (isCostly && !this.work.slices.hasTime()) break;
        }
      } catch (unread) {
        if (unread instanceof SchemaPending) this.#loading = unread.loaded;
        else if (unread instanceof KafkaError) failure ??= unread;
        else throw unread;
      }
      hasMore ||= range.offset > offset;
      const [response, decompressed] = fetched.buffers;
      if (decompressed !== undefined && decompressed.buffer !== round.decompressed.at(-1)?.buffer) free(decompressed);
      if (fetched.sizeBytes > 0) parts.push(part);
      responses.push(response as Uint8Array);
      results.delete(partitionName(range));
    }
    const records = byTime(matches);
    if (records.length > keptMax) rewind(ranges, records.splice(keptMax));
    const hasViews = records.some(({ fetched }) => fetched !== null);
    const batches = round.decompressed.map(({ buffer }) => new Uint8Array(buffer));
    const buffers = [...responses, ...batches];
    const isWorthHolding = memory.hasPlenty || lengthOf(buffers) <= 2 * memoryOf(records);
    if (mayHold && hasViews && isWorthHolding && records.every(isSmall)) {
      this.#responses.push(...buffers);
      const only = parts.length === 1 && failure === null ? parts[0] : undefined;
      if (only !== undefined && canResume(only, round))
        this.#unfinished = { key: this.#keyOf(only.range), fetched: only.fetched };
      // The caller takes the fetched bytes out of the reservation again, so this does not grow it.
      memory.set(memory.bytes + lengthOf(responses));
      return { records, hasMore, failure };
    }
    for (let start = 0; start < records.length; yield) start = this.#detachSome(records, start);
    memory.set(memory.bytes - round.decompressedBytes);
    buffers.forEach(free);
    return { records, hasMore, failure };
  }

  /** Returns where to go on. */
  #detachSome(records: readonly KeptRecord[], start: number): number {
    let index = start;
    for (let bytes = 0; index < records.length && bytes < DETACHED_BYTES_PER_STEP; index++) {
      const record = records[index] as KeptRecord;
      this.#detach(record);
      bytes += record.memoryBytes;
    }
    return index;
  }

  #detach(record: KeptRecord): void {
    if (record.fetched === null) return;
    this.keeper.detach(record);
    if (typeof record.content !== "string") this.#held.push(record);
  }

  /** Returns whether there was a record. @throws KafkaError or SchemaPending, with the range before that record */
  #readOne(part: Part, round: Decoding): boolean {
    const { fetched, range } = part;
    const cursor = this.#tests === null ? fetched.skim() : null;
    const record = cursor === null ? fetched.read(1)[0] : undefined;
    const spans = cursor === null ? record && spansOf(record) : spansAt(cursor, range.partition);
    const isInRange = spans !== undefined && spans.offset < range.end;
    if (isInRange) {
      const { decode, truncate } = this.query;
      if (record === undefined) this.#keep(spans, null, part, round);
      else if (this.#passes(record)) {
        const annotations = decode ? (this.#tests as RecordTests).decoder.annotate(record, truncate) : null;
        this.#keep(spans, annotations, part, round);
      }
      this.scannedRecords++;
      this.#scannedBytes += sizeOf(spans);
    }
    range.offset = Math.min(range.end, fetched.nextOffset);
    return isInRange;
  }

  /** @throws TooManyRequests */
  #keep(spans: RecordSpans, annotations: Annotations | null, { fetched, producerOf }: Part, round: Decoding): void {
    const kept = this.keeper.keep(spans, producerOf(spans.offset), annotations);
    if (kept === null) throw outOfMemory();
    if (!fetched.isInResponse && !this.#holds(fetched.decompressed, round)) this.#detach(kept);
    round.matches.push(kept);
  }

  /** Whether the decompressed batch counts toward the budget, so that it can wait for the end of the round. */
  #holds(batch: Uint8Array | null, round: Decoding): boolean {
    const { decompressed, mayHold } = round;
    if (batch === null || batch === decompressed.at(-1)) return batch !== null;
    const { memory } = this.work;
    if (!mayHold || !memory.hasPlenty || !memory.tryAdd(batch.buffer.byteLength)) return false;
    decompressed.push(batch);
    round.decompressedBytes += batch.buffer.byteLength;
    return true;
  }

  /** @throws KafkaError, SchemaPending */
  #passes(record: ConsumerRecord): boolean {
    try {
      return (this.#tests?.filter?.(record) ?? true) === true;
    } catch (cause) {
      if (!(cause instanceof RecordSkipped)) throw cause;
      const where = `${record.topic}-${record.partition} at offset ${record.offset}`;
      throw new KafkaError("MESSAGE_TOO_LARGE", `For the record of ${where}, ${cause.message}.`);
    }
  }
}

/** It stands at the range's offset, and none of its buffers has been freed. */
const canResume = ({ fetched, range }: Part, { decompressed }: Decoding): boolean =>
  fetched.hasUnread &&
  fetched.nextOffset === range.offset &&
  (fetched.isInResponse || (decompressed.length > 0 && fetched.decompressed === decompressed.at(-1)));

const memoryOf = (records: readonly KeptRecord[]): number => records.reduce((sum, each) => sum + each.memoryBytes, 0);

const lengthOf = (buffers: readonly Uint8Array[]): number => buffers.reduce((sum, { length }) => sum + length, 0);

/** Moves each range back to the first of these records, which are left to a later read. */
export function rewind(ranges: readonly Range[], records: readonly KeptRecord[]): void {
  const byPartition = new Map(ranges.map((range) => [range.partition, range]));
  for (const { partition, offset } of records) {
    const range = byPartition.get(partition) as Range;
    range.offset = Math.min(range.offset, offset);
  }
}

/** Sorts by timestamp, but never against the offset order of a partition, which the input must have. */
export function byTime(records: readonly KeptRecord[]): KeptRecord[] {
  if (records.every(({ partition }) => partition === records[0]?.partition)) return [...records];
  const newest = new Map<number, number>();
  const times = records.map(({ partition, timestamp }) => {
    const time = Math.max(timestamp, newest.get(partition) ?? -Infinity);
    newest.set(partition, time);
    return time;
  });
  const order = times.map((_, index) => index).sort((a, b) => (times[a] as number) - (times[b] as number));
  return order.map((index) => records[index] as KeptRecord);
}
