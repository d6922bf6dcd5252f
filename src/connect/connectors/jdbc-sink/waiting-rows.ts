/**
 * The change events that their tables cannot take yet, at `errors.tolerance=none`. No I/O.
 *
 * A partition's offset is not committed past its first waiting record, so a later task finds them all again. The other
 * records are written meanwhile. A record stops waiting when a retry writes it, or a later change replaces its row.
 *
 * Only so many records are kept in memory. For the others, the partition is read again: as soon as the kept ones are
 * written, and otherwise at growing intervals, because a kept row may be waiting for one that was not kept.
 */
import { assert } from "../../../../base/assert.ts";
import { exponentialBackoffMs } from "../../../../base/backoff.ts";
import { partitionName } from "../../../client/topic-partitions.ts";
import type { RecordPosition, SinkRecord, TopicPartition } from "../../api/records.ts";
import type { TableState } from "../../api/table-state.ts";
import { readingOf, rereadCommand } from "../sink-support/readings.ts";

/** For all partitions of a task. Beyond that, each partition keeps one record. */
const KEPT_BYTES_MAX = 32 << 20;
const RECORD_OVERHEAD_BYTES = 2_000;
const REPLAY_MS = { first: 60_000, max: 86_400_000 };

/** What writing a record does. A `part` of a row leaves out a large value that has not changed. */
export interface RowEffect {
  readonly table: string;
  /** Null if the record names no row. Keys that a collation may take as equal, such as bob and Bob, are the same. */
  readonly key: string | null;
  /** Tells those apart. */
  readonly spelling?: string;
  readonly replaces: "part" | "row" | "table";
}

/** The offsets of a partition's kept records, in order. All other records before `end` are written. */
export interface WaitingOffsets extends TopicPartition {
  readonly offsets: readonly number[];
  readonly end: number;
}

interface Kept {
  readonly record: SinkRecord;
  readonly table: string;
  readonly spelling: string | undefined;
  readonly bytes: number;
  /** Null for a record that was written, but must be written again after an earlier record. */
  problem: string | null;
}

interface Backlog extends TopicPartition {
  /** By table and key, in the order of their turns for a retry. Each row's records are sorted by offset. */
  readonly rows: Map<string, Kept[]>;
  /** From this offset on, no record is kept. */
  overflow: { readonly offset: number; replayAtMs: number } | null;
  lastOffset: number;
}

function bytesOf(value: unknown): number {
  if (typeof value === "string" || value instanceof Uint8Array) return value.length;
  if (typeof value !== "object" || value === null) return 8;
  return (value instanceof Map ? [...value] : Object.values(value)).reduce((sum, each) => sum + 16 + bytesOf(each), 0);
}

const offsetOf = ({ record }: Kept): number => record.origin.offset;

export class WaitingRows {
  readonly #effectOf: (record: SinkRecord) => RowEffect | null;
  readonly #bytesMax: number;
  /** By partition name. */
  readonly #backlogs = new Map<string, Backlog>();
  /** By partition name: how often it was read again without any progress, and how far it had been read before. */
  readonly #replays = new Map<string, { readonly count: number; readonly lastOffset: number; isAsked: boolean }>();
  #bytes = 0;

  /** `effectOf` returns null for a record that changes nothing. */
  constructor(effectOf: (record: SinkRecord) => RowEffect | null, bytesMax = KEPT_BYTES_MAX) {
    this.#effectOf = effectOf;
    this.#bytesMax = bytesMax;
  }

  get isEmpty(): boolean {
    return this.#backlogs.size === 0;
  }

  get keptBytes(): number {
    return this.#bytes;
  }

  /** The first waiting record of each partition that has one. */
  get positions(): RecordPosition[] {
    return Array.from(this.#backlogs.values(), ({ topic, partition, rows, overflow }) => {
      let offset = overflow?.offset ?? Infinity;
      for (const [first] of rows.values()) offset = Math.min(offset, offsetOf(first as Kept));
      assert(offset !== Infinity, "A backlog has a waiting record");
      return { topic, partition, offset };
    });
  }

  get offsets(): WaitingOffsets[] {
    return Array.from(this.#backlogs.values(), ({ topic, partition, rows, overflow, lastOffset }) => {
      const end = overflow?.offset ?? lastOffset + 1;
      const offsets = [...rows.values()].flatMap((row) => row.map(offsetOf));
      return { topic, partition, offsets: offsets.sort((a, b) => a - b), end };
    });
  }

  /** For the task's status. */
  get states(): TableState[] {
    const firsts = [...this.#backlogs.values()].flatMap(({ rows }) =>
      Array.from(rows.values(), ([first]) => first as Kept),
    );
    return Array.from(
      Map.groupBy(firsts, ({ table }) => table),
      ([table, own]) => {
        const { record, problem } = own.reduce((a, b) => (offsetOf(b) < offsetOf(a) ? b : a));
        const [name, topic] = [partitionName(record.origin), readingOf(record)?.topic ?? record.origin.topic];
        const count = `${this.#backlogs.get(name)?.overflow ? "at least " : ""}${own.length}`;
        const reason = `${count} of its rows cannot be written yet, from offset ${record.origin.offset} of ${name}. ${problem ?? "It is being retried"}`;
        const remedy = `Repair the table, or those rows in the source: the sink keeps trying. To skip them, set errors.tolerance=all. After a migration of the source, run: ${rereadCommand(topic)}`;
        return { table, topic, state: "incomplete", reason, remedy };
      },
    );
  }

  /** Call it after each attempt to write a record, retries included. `problem` is null if it has succeeded. */
  settle(record: SinkRecord, problem: string | null, nowMs: number): void {
    if (problem === null && this.isEmpty) return;
    const [name, { topic, partition, offset }] = [partitionName(record.origin), record.origin];
    if (problem === null && !this.#backlogs.has(name)) return;
    const backlog = this.#backlogs.getOrInsertComputed(name, () => ({
      topic,
      partition,
      rows: new Map(),
      overflow: null,
      lastOffset: offset,
    }));
    const effect = this.#effectOf(record);
    if (effect !== null) this.#apply(backlog, record, effect, problem, nowMs);
    if (backlog.rows.size === 0 && backlog.overflow === null) this.#backlogs.delete(name);
  }

  /** These records are settled, by this task or an earlier one. */
  reached(records: readonly SinkRecord[]): void {
    for (const { origin } of this.isEmpty ? [] : records) {
      const backlog = this.#backlogs.get(partitionName(origin));
      if (backlog !== undefined) backlog.lastOffset = origin.offset;
    }
  }

  /**
   * One round of retries. A round that is abandoned continues with the other rows next time. A row can have thousands
   * of failed records, so only its first and last ones are tried: any whole one that succeeds replaces those before.
   */
  *turns(recordsMax: number): Generator<SinkRecord[]> {
    const endRecords = Math.ceil(recordsMax / 2);
    for (const [name, backlog] of [...this.#backlogs]) {
      this.#backlogs.delete(name);
      this.#backlogs.set(name, backlog);
      let turn: SinkRecord[] = [];
      for (const id of [...backlog.rows.keys()]) {
        const row = backlog.rows.get(id) ?? [];
        if (backlog.rows.delete(id)) backlog.rows.set(id, row);
        const untried = new Set(row.filter(({ problem }) => problem !== null).slice(endRecords, -endRecords));
        for (const each of row) if (!untried.has(each)) turn.push(each.record);
        if (turn.length < recordsMax) continue;
        yield turn.sort((a, b) => a.origin.offset - b.origin.offset);
        turn = [];
      }
      if (turn.length > 0) yield turn.sort((a, b) => a.origin.offset - b.origin.offset);
    }
  }

  /** The partitions to read again now. They go on waiting until they are closed. */
  takeReplays(nowMs: number): TopicPartition[] {
    return [...this.#backlogs].flatMap(([name, { topic, partition, rows, overflow, lastOffset }]) => {
      const last = this.#replays.get(name);
      if (overflow === null || last?.isAsked) return [];
      if (rows.size > 0 && (nowMs < overflow.replayAtMs || lastOffset < (last?.lastOffset ?? 0))) return [];
      this.#replays.set(name, { count: rows.size === 0 ? 0 : (last?.count ?? 0) + 1, lastOffset, isAsked: true });
      return { topic, partition };
    });
  }

  /** The partition's uncommitted records will be delivered again, to this task or another. */
  close(partition: TopicPartition): void {
    const name = partitionName(partition);
    const [backlog, replay] = [this.#backlogs.get(name), this.#replays.get(name)];
    for (const id of backlog?.rows.keys() ?? []) this.#removeUpTo(backlog as Backlog, id, Infinity);
    this.#backlogs.delete(name);
    if (replay?.isAsked) replay.isAsked = false;
    else this.#replays.delete(name);
    assert(!this.isEmpty || this.#bytes === 0, "Only kept records count as memory");
  }

  #apply(backlog: Backlog, record: SinkRecord, effect: RowEffect, problem: string | null, nowMs: number): void {
    const [{ table, key, spelling, replaces }, { offset }] = [effect, record.origin];
    const id = `${table}\0${key ?? `at ${offset}`}`;
    if (problem === null && replaces === "row") this.#removeUpTo(backlog, id, offset - 1, spelling);
    const row = backlog.rows.get(id) ?? [];
    const kept = row.find((each) => offsetOf(each) === offset);
    const followsWaiting = row.some((each) => offsetOf(each) < offset);
    if (problem === null && !followsWaiting) {
      const ids =
        replaces === "table" ? [...backlog.rows.keys()].filter((each) => each.startsWith(`${table}\0`)) : [id];
      for (const each of ids) this.#removeUpTo(backlog, each, offset);
      // What has let this record in may let in those that were not kept.
      if (kept && backlog.overflow)
        backlog.overflow.replayAtMs = Math.min(backlog.overflow.replayAtMs, nowMs + REPLAY_MS.first);
    } else if (kept !== undefined) kept.problem = problem;
    else if (offset < (backlog.overflow?.offset ?? Infinity)) {
      const bytes = RECORD_OVERHEAD_BYTES + bytesOf(record.key) + bytesOf(record.value);
      const fits = backlog.rows.size === 0 || this.#bytes + bytes <= this.#bytesMax;
      if (fits) {
        backlog.rows.getOrInsert(id, row).push({ record, table, spelling, bytes, problem });
        this.#bytes += bytes;
      }
      // A truncation that succeeds late also removes the rows that were written after it.
      if (!fits || replaces === "table") {
        const count = this.#replays.get(partitionName(backlog))?.count ?? 0;
        const replayAtMs = nowMs + exponentialBackoffMs(REPLAY_MS.first, count, REPLAY_MS.max);
        backlog.overflow = { offset: fits ? offset + 1 : offset, replayAtMs };
      }
    }
  }

  /** With `spelling`, only the records of exactly that key. */
  #removeUpTo({ rows }: Backlog, id: string, offset: number, spelling?: string): void {
    const left: Kept[] = [];
    for (const each of rows.get(id) ?? []) {
      if (offsetOf(each) > offset || (spelling ?? each.spelling) !== each.spelling) left.push(each);
      else this.#bytes -= each.bytes;
    }
    if (left.length === 0) rows.delete(id);
    else rows.set(id, left);
  }
}
