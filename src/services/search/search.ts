/**
 * A search of a whole topic. It advances the partitions that are furthest behind in time, one step at each leader, and
 * yields a match once the others have passed it. So matches come in the order of their timestamps, as far as offset
 * order allows, and a search that stops at its limit has read little more than it needed.
 */
import { KafkaError } from "../../../protocol/errors.ts";
import type { Client } from "../../client/client.ts";
import { BoundedReader, type Bounds } from "../../client/consumer/bounded-read.ts";
import { findLeaders, type LeaderOf } from "../../client/partition-leaders.ts";
import type { FetchedRecords } from "../../client/requests/fetched-records.ts";
import { fetchAt, type Source } from "./batches.ts";
import { cursorOf, END, offsetsOf } from "./cursor.ts";
import { hasFilters } from "./has-filters.ts";
import { SearchAborted, searchLimits } from "./limits.ts";
import type { Sized } from "./match-formats.ts";
import { PartitionScan } from "./partition-scan.ts";
import { added, type Step, type StepRequest } from "./scanner.ts";
import { SKIMMED_PARTITIONS_MAX, Skim } from "./skim.ts";
import type { SearchProgress, SearchQuery, SearchSummary, Tally } from "./types.ts";

export interface MatchLimits {
  readonly pendingBytes: number;
  readonly stepMatches: number;
}

export interface SearchOptions<Line extends Sized = string> {
  readonly client: Client;
  readonly topic: string;
  readonly topicId: string;
  readonly partitionCount: number;
  readonly query: SearchQuery;
  readonly signal: AbortSignal;
  /** Default: those of `searchLimits`, which suit a search that shares a node. */
  readonly limits?: MatchLimits;
  /** Whether the name now belongs to another topic than when the search began. @throws KafkaError */
  isRecreated(): boolean | Promise<boolean>;
  /** Runs a step, here or at the leader. @throws KafkaError, with `waitMs` if the caller is throttled */
  step(source: Source, request: StepRequest): Promise<Step<Line>>;
}

const THROTTLE_WAIT_MS_MAX = 1_000;
const PARTITIONS_PER_REQUEST = 500;
/** A round sorts all partitions, so it takes a step for this many of them, unless its time is over. */
const PARTITIONS_PER_STEP = 50;
const ROUND_MS = 200;

export class Search<Line extends Sized = string> {
  readonly #limits: MatchLimits;
  readonly #options: SearchOptions<Line>;
  readonly #isBackward: boolean;
  readonly #scans: PartitionScan<Line>[] = [];
  /** Of every partition that the query asks for. */
  readonly #origins = new Map<number, number>();
  #deletedRecords = 0;
  readonly #unread = new Map<number, KafkaError>();
  readonly #reader: BoundedReader;
  /** False if it was cancelled before each partition had its offsets or its failure. */
  #isOpen = false;
  #pendingBytes = 0;
  #matches = 0;
  #scannedRecords = 0;
  #scannedBytes = 0;
  #totalOffsets = 0;
  #skipped: Tally | null = null;
  #failed: Tally | null = null;

  /** Fixes the offsets to read: later records are not searched. @throws KafkaError, also if no partition is readable */
  static async open<Line extends Sized>(options: SearchOptions<Line>): Promise<Search<Line>> {
    const search = new Search(options);
    await search.#open();
    return search;
  }

  private constructor(options: SearchOptions<Line>) {
    this.#options = options;
    this.#limits = options.limits ?? searchLimits;
    this.#isBackward = options.query.direction === "backward";
    this.#reader = new BoundedReader(
      options.client,
      (failure) => options.signal.aborted || failure instanceof SearchAborted || isThrottled(failure),
    );
  }

  /** Yields the lines of the matches after each round of steps, so also none. @throws KafkaError */
  async *run(): AsyncGenerator<Line[]> {
    let scans = this.#scans;
    while (!this.#isStopped) {
      scans = scans.filter((scan) => this.#isActive(scan)).sort(byRank);
      if (scans.length === 0) break;
      if (scans[0]?.pending.length === 0) {
        await this.#advance(scans);
        // Steps fetch by name.
        if (await this.#options.isRecreated()) throw recreated(this.#options.topic);
      }
      yield this.#take(scans);
    }
  }

  /** Null unless every record matches. Use it before `run`, which goes on after what the skim has confirmed. */
  skim(): Skim | null {
    const { client, topic, query, isRecreated } = this.#options;
    const isWhole = !this.#isBackward && !hasFilters(query) && query.limit === undefined && this.#unread.size === 0;
    if (!isWhole || this.#scans.length > SKIMMED_PARTITIONS_MAX) return null;
    const isCommitted = query.isolation === "read_committed";
    const fetch = async (partition: number, offset: number, maxBytes: number): Promise<FetchedRecords | null> => {
      const attempt = (leaderId: number): Promise<FetchedRecords> =>
        fetchAt({ client, leaderId, topic, partition }, offset, isCommitted, maxBytes);
      const fetched = await this.#reader.read({ topic, partition }, attempt);
      return fetched instanceof KafkaError || (await isRecreated()) ? null : fetched;
    };
    return new Skim(this.#scans, fetch);
  }

  get progress(): SearchProgress {
    const unread = this.#scans.reduce((sum, scan) => sum + scan.unreadOffsets, 0);
    return {
      scannedRecords: this.#scannedRecords,
      scannedBytes: this.#scannedBytes,
      scannedOffsets: this.#totalOffsets - unread,
      totalOffsets: this.#totalOffsets,
    };
  }

  /** Continues after the matches that have been yielded. */
  get cursor(): string {
    return this.#cursorOf([...this.#origins, ...this.#scans.map((scan) => [scan.partition, scan.position] as const)]);
  }

  get origin(): string {
    return this.#cursorOf([...this.#origins]);
  }

  get summary(): SearchSummary {
    const unread = [...this.#unread].map(([partition, { error, message }]) => ({ partition, error, message }));
    const atEnd = unread.length > 0 || this.#skipped !== null ? "incomplete" : "end";
    const early = this.#options.signal.aborted ? "cancelled" : "limit";
    const stopped = this.#isOpen && !this.#scans.some((scan) => this.#isActive(scan)) ? atEnd : early;
    const { cursor, origin, progress } = this;
    const deletedRecords = this.#deletedRecords;
    const problems = { unread, skipped: this.#skipped, failed: this.#failed };
    return {
      stopped,
      matches: this.#matches,
      ...progress,
      cursor,
      origin,
      ...problems,
      ...(deletedRecords > 0 && { deletedRecords }),
    };
  }

  get #isStopped(): boolean {
    return this.#options.signal.aborted || this.#matches >= (this.#options.query.limit ?? Infinity);
  }

  /** The last offset of a partition counts. */
  #cursorOf(offsets: readonly (readonly [partition: number, offset: number])[]): string {
    const positions = offsets.map(([partition, offset]) => ({ partition, offset }));
    return cursorOf(this.#options.topicId, positions);
  }

  #isActive(scan: PartitionScan<Line>): boolean {
    return scan.pending.length > 0 || !(scan.isRead || this.#unread.has(scan.partition));
  }

  async #open(): Promise<void> {
    const { topic, topicId, partitionCount, query } = this.#options;
    if ((query.partition ?? 0) >= partitionCount) {
      throw new KafkaError("UNKNOWN_TOPIC_OR_PARTITION", `Topic ${topic} has no partition ${query.partition}.`);
    }
    const all = query.partition === undefined ? [...Array(partitionCount).keys()] : [query.partition];
    const cursor = query.cursor === undefined ? null : offsetsOf(query.cursor, topic, topicId);
    for (const partition of all) {
      const given = cursor === null ? query.offset : cursor(partition);
      this.#origins.set(partition, Math.min(END, given ?? (this.#isBackward ? END : 0)));
    }
    const count = Math.ceil(Math.min(query.limit ?? END, END) / all.length) + 1;
    const share = { count, countMax: this.#limits.stepMatches, bytes: this.#limits.pendingBytes / 2 / all.length };
    for (let waiting = all; waiting.length > 0 && !this.#options.signal.aborted;) {
      const again: number[] = [];
      let waitMs = 0;
      for (let at = 0; at < waiting.length; at += PARTITIONS_PER_REQUEST) {
        for (const [partition, bounds] of await this.#bounds(waiting.slice(at, at + PARTITIONS_PER_REQUEST))) {
          if (bounds instanceof KafkaError) {
            const backoffMs = this.#onFailure(partition, bounds);
            if (backoffMs !== null) again.push(partition);
            waitMs = Math.max(waitMs, backoffMs ?? 0);
            continue;
          }
          const [start, end] = bounds;
          const origin = Math.min(end, Math.max(start, this.#origins.get(partition) as number));
          const [low, high] = this.#isBackward ? [start, origin] : [origin, end];
          if (cursor !== null && !this.#isBackward && query.since === undefined)
            this.#deletedRecords += Math.max(0, start - cursor(partition));
          this.#origins.set(partition, origin);
          this.#totalOffsets += high - low;
          // Nothing has to be merged, or left unread at a limit. So only its bytes limit a step.
          const isWhole =
            all.length === 1 && !this.#isBackward && !hasFilters(query) && (query.limit ?? Infinity) >= high - low;
          const own = isWhole ? { ...share, countMax: Infinity } : share;
          this.#scans.push(new PartitionScan(partition, low, high, this.#isBackward, own));
        }
      }
      if (again.length > 0) await this.#options.client.sleep(waitMs);
      waiting = again;
      this.#isOpen = waiting.length === 0;
    }
    if (this.#unread.size === all.length) throw this.#unread.values().next().value;
  }

  /** The offsets that can match. Timestamps need not ascend, so `until` cannot shorten the range as `since` does. */
  async #bounds(partitions: readonly number[]): Promise<Map<number, Bounds | KafkaError>> {
    const { topic, query } = this.#options;
    const items = partitions.map((partition) => ({ topic, partition }));
    const bounds = await this.#reader.bounds(items, Number(query.isolation === "read_committed"), query.since);
    return new Map(bounds.map((each, index) => [partitions[index] as number, each]));
  }

  /** Steps the first of the partitions that the next match waits for, one at a time at each leader. */
  async #advance(sorted: readonly PartitionScan<Line>[]): Promise<void> {
    const { client, topic } = this.#options;
    const { clock } = client.ports;
    const leaderOf = await client.retry(() => findLeaders(client, [{ topic, partition: 0 }]));
    const firstMatch = sorted.findIndex(({ pending }) => pending.length > 0);
    const behind = firstMatch < 0 ? sorted : sorted.slice(0, firstMatch);
    const byLeader = Map.groupBy(behind, ({ partition }) => leaderOf({ topic, partition }));
    const deadlineMs = clock.ticksMs() + ROUND_MS;
    let waitMs = 0;
    const stepAll = async (scans: PartitionScan<Line>[]): Promise<void> => {
      for (const scan of scans.slice(0, Math.ceil(sorted.length / PARTITIONS_PER_STEP))) {
        if (this.#options.signal.aborted) return;
        const backoffMs = await this.#step(scan, leaderOf);
        waitMs = Math.max(waitMs, backoffMs);
        if (backoffMs > 0 || clock.ticksMs() >= deadlineMs || this.#pendingBytes > this.#limits.pendingBytes) return;
      }
    };
    await Promise.all([...byLeader.values()].map(stepAll));
    if (waitMs > 0) await client.sleep(waitMs);
  }

  /** Returns how long to wait for the caller's quota. */
  async #step(scan: PartitionScan<Line>, leaderOf: LeaderOf): Promise<number> {
    const { client, topic, signal } = this.#options;
    const { partition, frontier } = scan;
    const request = scan.nextRequest();
    const attempt = async (leaderId: number): Promise<Step<Line>> => {
      const step = await this.#options.step({ client, leaderId, topic, partition }, request);
      if (step.next > request.from) return step;
      throw new KafkaError("OFFSET_NOT_AVAILABLE", `The leader returned no records at offset ${request.from}.`);
    };
    const step = await this.#reader.read({ topic, partition }, attempt, leaderOf).catch((cause: unknown) => {
      if (signal.aborted) return null;
      throw cause;
    });
    if (step === null || (step instanceof KafkaError && signal.aborted)) return 0;
    if (step instanceof KafkaError) {
      const bounds = step.error === "OFFSET_OUT_OF_RANGE" && (await this.#bounds([partition])).get(partition);
      if (!Array.isArray(bounds) || (request.from >= bounds[0] && request.from < bounds[1])) {
        return this.#onFailure(partition, step) ?? 0;
      }
      const { unreadOffsets } = scan;
      scan.limitTo(...bounds);
      this.#deletedRecords += unreadOffsets - scan.unreadOffsets;
      return 0;
    }
    this.#scannedRecords += step.records;
    this.#scannedBytes += step.bytes;
    this.#skipped = added(this.#skipped, step.skipped);
    this.#failed = added(this.#failed, step.failed);
    scan.advance(step);
    const isTooMuch = this.#pendingBytes > this.#limits.pendingBytes && scan.pending.length > 0;
    if (isTooMuch && scan.rank > frontier) scan.forget();
    this.#pendingBytes += scan.pendingBytes;
    return 0;
  }

  /** Returns the wait for the caller's quota, or null if the partition stays unread. @throws what ends the search */
  #onFailure(partition: number, failure: KafkaError): number | null {
    if (failure instanceof SearchAborted || failure.error.endsWith("_AUTHORIZATION_FAILED")) throw failure;
    if (isThrottled(failure)) return Math.min(failure.waitMs, THROTTLE_WAIT_MS_MAX);
    if (this.#options.signal.aborted) return 0;
    this.#unread.set(partition, failure);
    return null;
  }

  /** Takes matches for as long as no partition can still have an earlier one. */
  #take(all: readonly PartitionScan<Line>[]): Line[] {
    const scans = all.filter((scan) => this.#isActive(scan)).sort((a, b) => byRank(b, a));
    const lines: Line[] = [];
    const countMax = this.#isStopped ? 0 : (this.#options.query.limit ?? Infinity) - this.#matches;
    while (lines.length < countMax && scans.length > 0) {
      let at = scans.length - 1;
      const scan = scans[at] as PartitionScan<Line>;
      const match = scan.pending.pop();
      if (match === undefined) break;
      lines.push(match.line);
      this.#pendingBytes -= match.line.length;
      if (!this.#isActive(scan)) {
        scans.pop();
        continue;
      }
      for (; at > 0 && byRank(scans[at - 1] as PartitionScan<Line>, scan) < 0; at--)
        scans[at] = scans[at - 1] as PartitionScan<Line>;
      scans[at] = scan;
    }
    this.#matches += lines.length;
    return lines;
  }
}

const recreated = (topic: string): KafkaError =>
  new KafkaError("UNKNOWN_TOPIC_ID", `Topic ${topic} was deleted and created again during the search.`);

const isThrottled = (failure: unknown): failure is { readonly waitMs: number } =>
  failure instanceof KafkaError && "waitMs" in failure;

/** At the same rank, a match need not wait for unread records. */
const byRank = (a: PartitionScan<Sized>, b: PartitionScan<Sized>): number =>
  Number(a.rank > b.rank) - Number(a.rank < b.rank) ||
  Math.sign(b.pending.length) - Math.sign(a.pending.length) ||
  a.partition - b.partition;
