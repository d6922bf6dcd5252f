/** One bounded step of a search in one partition. It keeps no state between steps, so any broker can run the next. */

import type { Clock } from "../../../base/ports.ts";
import { sleep } from "../../../base/sleep.ts";
import { nextSlice } from "../../../base/slices.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import type { ConsumerRecord, FetchedRecords } from "../../client/requests/fetched-records.ts";
import { batchesOf, bytesEndingIn, FETCH_BYTES, fetchAt, producersOf, type Source } from "./batches.ts";
import { Decoder } from "./decode/decoder.ts";
import { type SchemaDecoders, SchemaPending } from "./decode/schemas.ts";
import { compileFilter, compileRuleOut, type RecordFilter } from "./filter/filter.ts";
import { RecordSkipped } from "./limits.ts";
import { asJson, type MatchFormat, type MatchRenderer, type Sized } from "./match-formats.ts";
import { type Transactional, transactionStates } from "./transactions.ts";
import type { ScanQuery, Tally } from "./types.ts";

export interface StepRequest {
  readonly partition: number;
  /** From `from` to before `to`. */
  readonly from: number;
  readonly to: number;
  /** Of the matches that are returned. One is, whatever its size. */
  readonly countMax: number;
  readonly bytesMax: number;
  /** `first` ends the step at those limits; `last` goes on, and drops the earlier matches. */
  readonly keeps: "first" | "last";
}

export interface Match<Line extends Sized = string> {
  readonly offset: number;
  readonly timestamp: number;
  readonly line: Line;
}

export interface Step<Line extends Sized = string> {
  /** In offset order. */
  matches: Match<Line>[];
  hasDropped: boolean;
  /** Everything before it has been examined. */
  next: number;
  /** Of the first and last record that was examined. */
  firstTimestamp: number | null;
  lastTimestamp: number | null;
  records: number;
  bytes: number;
  skipped: Tally | null;
  failed: Tally | null;
}

export interface ScannerOptions {
  readonly clock: Clock;
  readonly schemas: SchemaDecoders | null;
  /** How long it runs before it lets the event loop serve others. */
  readonly sliceMs: number;
  /** FETCH_BYTES by default. */
  readonly fetchBytes?: number;
  /** A step throws its reason at the next pause. */
  readonly signal?: AbortSignal;
}

const STEP_BYTES = 8 << 20;
const STEP_MS = 200;
/** How long to examine one fetch. What is left of it has to be fetched again, which can be slow. */
const FETCH_MS = 1_000;
/** After a record that took longer, the scan rests for as long, so that it cannot take over the event loop. */
const COSTLY_MS = 50;
/** Without a filter, the first fetch of a step expects records of this size. */
const EXPECTED_RECORD_BYTES = 4 << 10;
/** Reading the clock costs as much as a cheap filter, which therefore does it once for this many bytes. */
const CLOCK_BYTES = 8 << 10;
const RECORD_OVERHEAD_BYTES = 64;
const REASON_CHARACTERS_MAX = 200;
/** In reports of event loop stalls. */
const WORK_NAME = "record search";

export const added = (a: Tally | null, b: Tally | null): Tally | null =>
  a === null || b === null ? (a ?? b) : { records: a.records + b.records, reason: a.reason };

interface KeptMatch<Line extends Sized> extends Match<Line> {
  readonly producerId: number | null;
}

export class Scanner<Line extends Sized = string> {
  readonly #query: ScanQuery;
  readonly #renderer: MatchRenderer<Line>;
  readonly #filter: RecordFilter | null;
  readonly #rulesOut: FetchedRecords["rulesOut"];
  readonly #options: ScannerOptions;
  #sliceEndMs = 0;

  /** @throws KafkaError for an invalid filter */
  static create(topic: string, query: ScanQuery, options: ScannerOptions): Promise<Scanner> {
    return Scanner.inFormat(asJson, topic, query, options);
  }

  /** @throws KafkaError for an invalid filter */
  static async inFormat<Line extends Sized>(
    format: MatchFormat<Line>,
    topic: string,
    query: ScanQuery,
    options: ScannerOptions,
  ): Promise<Scanner<Line>> {
    const decoder = new Decoder(topic, query, options.schemas);
    return new Scanner(query, decoder, format(topic, query, decoder), await compileFilter(query, decoder), options);
  }

  private constructor(
    query: ScanQuery,
    decoder: Decoder,
    renderer: MatchRenderer<Line>,
    filter: RecordFilter | null,
    options: ScannerOptions,
  ) {
    this.#query = query;
    this.#renderer = renderer;
    this.#filter = filter;
    this.#rulesOut = compileRuleOut(query, decoder);
    this.#options = options;
  }

  /** @throws KafkaError */
  async step(source: Source, request: StepRequest): Promise<Step<Line>> {
    const { clock, fetchBytes = FETCH_BYTES } = this.#options;
    const isCommitted = this.#query.isolation === "read_committed";
    const step: Step<Line> = {
      matches: [],
      hasDropped: false,
      next: request.from,
      firstTimestamp: null,
      lastTimestamp: null,
      records: 0,
      bytes: 0,
      skipped: null,
      failed: null,
    };
    const kept = new KeptMatches<KeptMatch<Line>>(request);
    const deadlineMs = clock.ticksMs() + STEP_MS;
    const expectedBytes = this.#filter === null ? request.countMax * EXPECTED_RECORD_BYTES : Infinity;
    let fetchedBytes = 0;
    do {
      await this.#pause();
      const from = step.next;
      const maxBytes = Math.min(fetchBytes, fetchedBytes === 0 ? expectedBytes : Infinity);
      const fetched = await fetchAt(source, from, isCommitted, maxBytes).catch((failure) => {
        // The next step meets the failure again. A quota would otherwise let no step finish.
        if (from > request.from && failure instanceof KafkaError) return null;
        throw failure;
      });
      if (fetched === null) break;
      fetchedBytes += fetched.sizeBytes;
      await this.#examine(fetched, request, step, kept, clock.ticksMs() + FETCH_MS);
      step.bytes += bytesEndingIn(fetched, from, step.next);
      if (step.next === from) break;
    } while (step.next < request.to && !kept.isFull && fetchedBytes < STEP_BYTES && clock.ticksMs() < deadlineMs);
    return { ...step, hasDropped: kept.hasDropped, matches: await this.#withStates(source, kept.matches) };
  }

  async #examine(
    fetched: FetchedRecords,
    { to, countMax, keeps }: StepRequest,
    step: Step<Line>,
    kept: KeptMatches<KeptMatch<Line>>,
    deadlineMs: number,
  ): Promise<void> {
    const { clock, sliceMs } = this.#options;
    const producerOf = producersOf(fetched);
    fetched.rulesOut = this.#rulesOut;
    const run: Run = { fetched, to, step, records: [], index: 0, found: [], countMax: Infinity, loading: null };
    for (let isOver = false; !isOver;) {
      if (keeps === "first") run.countMax = countMax - kept.matches.length;
      const startMs = clock.ticksMs();
      isOver = this.#filterSlice(run);
      const overMs = clock.ticksMs() - startMs - sliceMs;
      if (overMs > COSTLY_MS) await sleep(clock, overMs);
      if (run.found.length > countMax) kept.clear();
      const found = run.found.splice(0).slice(-countMax);
      for (let index = 0; index < found.length;) {
        const { end, loading } = this.#renderSlice(found, index, producerOf, kept);
        index = end;
        if (loading !== null) await loading;
        else if (this.#isDue()) await this.#pause();
        if (!kept.isFull) continue;
        const last = found[index - 1] as ConsumerRecord;
        // The next step examines the later matches again.
        step.records -= found.length - index;
        step.next = last.offset + 1;
        step.lastTimestamp = last.timestamp;
        return;
      }
      await run.loading;
      run.loading = null;
      if (step.records > 0 && clock.ticksMs() >= deadlineMs) return;
      if (!isOver) await this.#pause();
    }
  }

  /** Filters records until the slice is over. Returns whether the fetch or the range has ended. */
  #filterSlice(run: Run): boolean {
    const { step, found } = run;
    const filter = this.#filter;
    const clockBytes = this.#query.filter || this.#query.regex ? 0 : CLOCK_BYTES;
    for (let bytes = 0; found.length < run.countMax; run.index++) {
      if (run.index === run.records.length && !readMore(run)) return true;
      const record = run.records[run.index] as ConsumerRecord;
      if (record.offset >= run.to) {
        step.next = run.to;
        return true;
      }
      if (bytes > clockBytes) {
        if (this.#isDue()) return false;
        bytes = 0;
      }
      try {
        const result = filter === null || filter(record);
        if (result === true) found.push(record);
        else if (result !== false) step.failed = added(step.failed, tallyOf(record, result));
      } catch (cause) {
        if (cause instanceof SchemaPending) {
          run.loading = cause.loaded;
          return false;
        }
        if (!(cause instanceof RecordSkipped)) throw cause;
        step.skipped = added(step.skipped, tallyOf(record, cause.message));
      }
      bytes += RECORD_OVERHEAD_BYTES * (1 + record.headers.length) + (record.key?.length ?? 0);
      bytes += record.value?.length ?? 0;
      step.records++;
      step.next = record.offset + 1;
      step.firstTimestamp ??= record.timestamp;
      step.lastTimestamp = record.timestamp;
    }
    return false;
  }

  /** Keeps records from `start` on, until the slice is over, the step is full, or a schema has to be loaded. */
  #renderSlice(
    found: readonly ConsumerRecord[],
    start: number,
    producerOf: (offset: number) => number | null,
    kept: KeptMatches<KeptMatch<Line>>,
  ): { end: number; loading: Promise<void> | null } {
    let end = start;
    try {
      for (let bytes = 0; end < found.length && !kept.isFull; end++) {
        if (bytes > CLOCK_BYTES) {
          if (this.#isDue()) break;
          bytes = 0;
        }
        const record = found[end] as ConsumerRecord;
        const { offset, timestamp } = record;
        const line = this.#renderer.render(record);
        kept.add({ offset, timestamp, line, producerId: producerOf(offset) });
        // A truncated line is short, although all of its record was decoded.
        bytes += line.length + (record.key?.length ?? 0) + (record.value?.length ?? 0);
      }
    } catch (cause) {
      if (!(cause instanceof SchemaPending)) throw cause;
      return { end, loading: cause.loaded };
    }
    return { end, loading: null };
  }

  async #withStates(source: Source, matches: KeptMatch<Line>[]): Promise<Match<Line>[]> {
    const isCommitted = this.#query.isolation === "read_committed";
    const asked = matches.filter((match): match is KeptMatch<Line> & Transactional => match.producerId !== null);
    if (asked.length === 0) return matches;
    const states = isCommitted ? null : await transactionStates(source, asked, () => this.#pause());
    return matches.map(({ offset, timestamp, line, producerId }) => ({
      offset,
      timestamp,
      line: producerId === null ? line : this.#renderer.withState(line, states?.get(offset) ?? "committed"),
    }));
  }

  #isDue(): boolean {
    return this.#options.clock.ticksMs() >= this.#sliceEndMs;
  }

  async #pause(): Promise<void> {
    const { clock, sliceMs, signal } = this.#options;
    await nextSlice(clock, WORK_NAME);
    signal?.throwIfAborted();
    clock.loop?.working(WORK_NAME);
    this.#sliceEndMs = clock.ticksMs() + sliceMs;
  }
}

/** The progress through one fetch. */
interface Run {
  readonly fetched: FetchedRecords;
  readonly to: number;
  readonly step: Step<Sized>;
  records: ConsumerRecord[];
  index: number;
  readonly found: ConsumerRecord[];
  countMax: number;
  loading: Promise<void> | null;
}

const READ_RECORDS = 64;

/** Returns whether there are more records. A batch beyond the limits is skipped. @throws KafkaError */
function readMore(run: Run): boolean {
  const { fetched, step, to } = run;
  const from = fetched.nextOffset;
  try {
    run.records = from < to ? fetched.read(READ_RECORDS) : [];
  } catch (cause) {
    if (!(cause instanceof KafkaError) || cause.error !== "MESSAGE_TOO_LARGE") throw cause;
    const batch = batchesOf(fetched).find(({ lastOffset }) => lastOffset >= fetched.nextOffset);
    if (batch === undefined) throw cause;
    step.next = Math.min(to, batch.lastOffset + 1);
    const records = Math.min(batch.count, step.next - Math.max(from, batch.baseOffset));
    if (records > 0) step.skipped = added(step.skipped, { records, reason: cause.message });
    return false;
  }
  run.index = 0;
  if (run.records.length === 0) step.next = Math.min(to, fetched.nextOffset);
  return run.records.length > 0;
}

const tallyOf = ({ partition, offset }: ConsumerRecord, reason: string): Tally => ({
  records: 1,
  reason: `Partition ${partition}, offset ${offset}: ${reason.slice(0, REASON_CHARACTERS_MAX)}.`,
});

/** The first or the last matches that fit the limits of a request. */
export class KeptMatches<Item extends Match<Sized>> {
  readonly matches: Item[] = [];
  hasDropped = false;
  readonly #request: Pick<StepRequest, "countMax" | "bytesMax" | "keeps">;
  #bytes = 0;

  constructor(request: Pick<StepRequest, "countMax" | "bytesMax" | "keeps">) {
    this.#request = request;
  }

  get isFull(): boolean {
    const { keeps, countMax, bytesMax } = this.#request;
    return keeps === "first" && (this.matches.length >= countMax || this.#bytes >= bytesMax);
  }

  /** Drops all. */
  clear(): void {
    this.matches.length = 0;
    this.#bytes = 0;
    this.hasDropped = true;
  }

  add(match: Item): void {
    const { keeps, countMax, bytesMax } = this.#request;
    const { matches } = this;
    matches.push(match);
    this.#bytes += match.line.length;
    while (keeps === "last" && matches.length > 1 && (matches.length > countMax || this.#bytes > bytesMax)) {
      this.#bytes -= (matches.shift() as Item).line.length;
      this.hasDropped = true;
    }
  }
}
