/** A live tail as server-sent events. It fetches only when the client has taken what was sent. */
import type { ServerResponse } from "node:http";
import { errors, KafkaError } from "../../../../protocol/errors.ts";
import type { TopicImage } from "../../../broker/metadata/image.ts";
import { bodyOf, statusOf, TooManyRequests, unknownTopic } from "../../../common/http/errors.ts";
import { type Pieces, write, writePieces } from "../../../common/http/response.ts";
import { Literal } from "../../../common/json/sink.ts";
import { cursorOf, END } from "../../search/cursor.ts";
import type { DeletedRecords } from "../api-types.ts";
import { leaderOf, partitionsOf } from "../kafka/partitions.ts";
import type { KeptRecord, Separator } from "./codec.ts";
import type { Range, Scanner } from "./scanner.ts";

export const EVENT_STREAM_TYPE = "text/event-stream; charset=utf-8";
/** Small, because a tail holds the records of a fetch for as long as its client takes to read them. */
const FETCH_BYTES = 256 << 10;
/**
 * While memory is plentiful, a round takes all of a batch of 1 MB. Otherwise such a batch is fetched and
 * decompressed again for each part of it.
 */
const BATCH_ROUND_BYTES = 4 << 20;
/** The pause after a fetch that found nothing. */
const POLL_MS = 100;
/** The long poll of a tail whose leaders are all this node. */
const WAIT_MS = 1_000;
const KEEP_ALIVE_MS = 15_000;
/** A cursor grows with the partitions. Beyond this many, only the last event of each fetch has an id. */
const IDS_UP_TO_PARTITIONS = 64;

const ID = new Literal("id: ");
const DATA = new Literal("data: ");
const EVENT_END = new Literal("\n\n");
const DOT = 0x2e;

export interface TailOptions {
  readonly response: ServerResponse;
  readonly hasExpired: () => boolean;
}

export class Tail {
  readonly #scanner: Scanner;
  readonly #topic: TopicImage;
  readonly #ranges: Range[];
  readonly #options: TailOptions;
  #sentMs = 0;

  constructor(scanner: Scanner, topic: TopicImage, ranges: Range[], options: TailOptions) {
    const { from, offset, timestamp, cursor } = scanner.query;
    const startsAtEnd = from !== "earliest" && (offset ?? timestamp ?? cursor) === undefined;
    this.#scanner = scanner;
    this.#topic = topic;
    const endOf = ({ partition, end }: Range): number => (scanner.offline.has(partition) ? END : end);
    this.#ranges = ranges.map((range) => ({
      ...range,
      offset: startsAtEnd ? endOf(range) : range.offset,
      end: Infinity,
    }));
    this.#options = options;
  }

  /** Ends when the client leaves, its credentials expire, or an error is final. */
  async run(): Promise<void> {
    const { response } = this.#options;
    const { signal } = this.#scanner.work;
    const { session } = this.#scanner;
    const { clock } = session.services;
    response.writeHead(200, {
      "content-type": EVENT_STREAM_TYPE,
      "cache-control": "no-store",
      "x-content-type-options": "nosniff",
      "x-accel-buffering": "no",
    });
    for (const deleted of this.#scanner.deleted) await this.#sendDeleted(deleted);
    await this.#sendPosition();
    while (!signal.aborted) {
      try {
        this.#checkSession();
        if (!(await this.#step())) await session.sleep(POLL_MS);
      } catch (failure) {
        if (!(failure instanceof KafkaError)) throw failure;
        if (!this.#isTemporary(failure))
          return this.#send(`event: failure\ndata: ${JSON.stringify(bodyOf(failure))}\n\n`);
        await session.sleep(Math.min(failure instanceof TooManyRequests ? failure.waitMs : 2 * POLL_MS, KEEP_ALIVE_MS));
      }
      if (clock.ticksMs() - this.#sentMs >= KEEP_ALIVE_MS) await this.#sendPosition();
    }
  }

  #checkSession(): void {
    if (this.#options.hasExpired()) throw new KafkaError("SASL_AUTHENTICATION_FAILED", "The session has expired.");
  }

  #isTemporary(failure: KafkaError): boolean {
    const exists = this.#scanner.session.image.topicsById.has(this.#topic.id);
    return (
      exists && (errors[failure.error].retriable || statusOf(failure) === 503) && failure.error !== "CORRUPT_MESSAGE"
    );
  }

  /** Returns whether to fetch again at once. */
  async #step(): Promise<boolean> {
    const scanner = this.#scanner;
    const { session } = scanner;
    const ranges = this.#ranges;
    await scanner.work.slices.turn();
    const topic = session.image.topicsById.get(this.#topic.id);
    if (topic === undefined) throw unknownTopic(this.#topic.name);
    if (scanner.query.partition === undefined && topic.partitions.size > ranges.length) {
      for (const added of partitionsOf(topic).slice(ranges.length))
        ranges.push({ ...added, start: 0, offset: 0, end: Infinity });
    }
    const offsets: number[] = [];
    for (const { partition, offset } of ranges) offsets[partition] = offset;
    const isLocal = ranges.every((range) => leaderOf(session, range) === session.services.nodeId);
    const { records, hasMore, failure } = await scanner.round(ranges, {
      countMax: Infinity,
      mayHold: true,
      bytesMax: FETCH_BYTES,
      bytesMaxWithPlenty: BATCH_ROUND_BYTES,
      waitMs: isLocal ? WAIT_MS : 0,
      signal: scanner.work.signal,
    });
    this.#checkSession(); // it may have ended while the fetch waited
    if (records.length > 0) await writePieces(this.#options.response, scanner.work, this.#events(records, offsets));
    scanner.holdOnly([]);
    if (failure?.error === "OFFSET_OUT_OF_RANGE") await this.#moveIntoLog();
    else if (failure !== null && !(hasMore && this.#isTemporary(failure))) throw failure;
    return hasMore;
  }

  /** `offsets` are by partition, from before these records. An id is what `cursorOf` gives after its record. */
  *#events(records: readonly KeptRecord[], offsets: number[]): Pieces {
    this.#sentMs = this.#scanner.session.services.clock.ticksMs();
    const afterOffsets = new Literal(`${cursorOf(this.#scanner.topicId, []).slice(1)}\ndata: `);
    const hasAllIds = this.#ranges.length <= IDS_UP_TO_PARTITIONS;
    const before: Separator = (sink, record, index) => {
      offsets[record.partition] = record.offset + 1;
      if (index > 0) sink.literal(EVENT_END);
      if (!hasAllIds && index < records.length - 1) return sink.literal(DATA);
      sink.literal(ID);
      for (let partition = 0; partition < offsets.length; partition++) {
        if (partition > 0) sink.byte(DOT);
        if (offsets[partition]) sink.integer(offsets[partition] as number);
      }
      sink.literal(afterOffsets);
    };
    yield* this.#scanner.keeper.json(records, before);
    yield "\n\n";
  }

  /** Retention or a truncation has passed a position. */
  async #moveIntoLog(): Promise<void> {
    const logs = await this.#scanner.wholeRanges(this.#ranges);
    for (const [index, log] of logs.entries()) {
      const range = this.#ranges[index] as Range;
      if (log instanceof KafkaError) continue;
      if (range.offset < log.start)
        await this.#sendDeleted({ partition: range.partition, records: log.start - range.offset });
      range.offset = Math.min(log.end, Math.max(log.start, range.offset));
    }
  }

  #sendDeleted(deleted: DeletedRecords): Promise<void> {
    return this.#send(`event: deleted\ndata: ${JSON.stringify(deleted)}\n\n`);
  }

  /** An id without data is no event, but a client that reconnects resumes from it. */
  #sendPosition(): Promise<void> {
    return this.#send(`id: ${cursorOf(this.#scanner.topicId, this.#ranges)}\n\n`);
  }

  #send(text: string): Promise<void> {
    const { session, work } = this.#scanner;
    this.#sentMs = session.services.clock.ticksMs();
    return write(this.#options.response, work.signal, text);
  }
}
