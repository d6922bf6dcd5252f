/**
 * A table that has missed records of its topic takes no others, until a snapshot begins that is known to lack none.
 * `copy-machine.ts` decides which one that is. This file gives it the records' events, and stores its state in a property.
 */
import * as v from "valibot";
import { type RecordGap, snapshotRequestOf } from "../../../api/gaps.ts";
import type { SinkRecord } from "../../../api/records.ts";
import type { TableState } from "../../../api/table-state.ts";
import { type CopyState, isWholeSoFar, NEW_SNAPSHOT, newCopy, stepCopy } from "../../sink-support/copy-machine.ts";
import { beginsReading, type ReadingMark } from "../../sink-support/readings.ts";
import { rereadRemedy } from "../../sink-support/table-states.ts";
import { MISSED } from "../table/properties.ts";
import type { Table } from "../table/table.ts";

const missedSchema = v.object({
  sourceTopic: v.string(),
  reason: v.string(),
  atMs: v.number(),
  ends: v.array(v.number()),
  /** The latest snapshot since the gap, in the terms of `CopyState`. Releases up to 1.0.0-rc.3 did not store it. */
  latest: v.optional(
    v.object({
      id: v.number(),
      hasRows: v.boolean(),
      isSpoiled: v.boolean(),
      end: v.nullable(v.object({ followsGap: v.optional(v.boolean()) })),
    }),
  ),
  /** Of the first snapshot that is known to be whole. */
  wholeId: v.optional(v.number()),
});
type Missed = v.InferOutput<typeof missedSchema>;

/** `readingId` is that of the snapshot that the table is built from. */
function copyStateOf({ sourceTopic, ends, latest }: Missed, readingId: number): CopyState {
  const state = { ...newCopy({ topic: sourceTopic, sourceTopic }), id: readingId, gapEnds: ends };
  if (latest === undefined || latest.id <= readingId) return state;
  const { id, hasRows, isSpoiled, end } = latest;
  const snapshot = { ...NEW_SNAPSHOT, mode: "undecided", hasRows, isSpoiled } as const;
  return { ...state, id, snapshot, end: end && { ...end, offsets: ends, timestamp: null } };
}

/** Null if the record shows nothing new. */
function afterRecord(missed: Missed, readingId: number, record: SinkRecord, mark: ReadingMark): Missed | null {
  const [before, position, { id }] = [copyStateOf(missed, readingId), record.origin, mark];
  let state = before;
  if (id > state.id) {
    const topics = { topic: before.topic, sourceTopic: before.sourceTopic };
    // The table has taken no record of the earlier snapshot, so there is nothing to wait for or to publish.
    state = stepCopy(state, { type: "written", id: state.id, deletes: false, hasTables: false }).state;
    state = stepCopy(state, { type: "began", id, topics, supersedes: true, table: "present" }).state;
  }
  if (beginsReading(record, mark)) state = stepCopy(state, { type: "firstRecord", id, position }).state;
  const end = mark.phase === "open" ? null : { offsets: missed.ends, timestamp: null };
  state = stepCopy(state, { type: "progressed", mark, end, position }).state;
  if (state.snapshot === null || state.id !== id) return null;
  if (isWholeSoFar(state)) return { ...missed, wholeId: id };
  const { hasRows, isSpoiled } = state.snapshot;
  const latest = { id, hasRows, isSpoiled, end: state.end && { followsGap: state.end.followsGap === true } };
  return Bun.deepEquals(latest, missed.latest) ? null : { ...missed, latest };
}

export class MissedRecords {
  readonly #table: Table;

  constructor(table: Table) {
    this.#table = table;
  }

  /** The hot path. */
  get isAwaitingSnapshot(): boolean {
    return this.#standing !== null;
  }

  get state(): TableState | null {
    const missed = this.#standing;
    if (missed === null) return null;
    const { sourceTopic: topic, reason, atMs, latest } = missed;
    const failedId = latest?.hasRows && (latest.isSpoiled || latest.end !== null) ? latest.id : 0;
    return {
      ...{ table: this.#table.name, topic, state: "incomplete", reason },
      remedy: `${rereadRemedy(topic)}. Or, to go on without those records, remove the table property ${MISSED}`,
      // A task that did not know of the gap may have taken the requested snapshot, without noting that it was whole.
      snapshotRequest: snapshotRequestOf(atMs, Math.max(this.#table.readingId, failedId)),
    };
  }

  async note({ reason, atMs, ends }: RecordGap, sourceTopic: string): Promise<void> {
    await this.#update((earlier) => ({
      ...{ sourceTopic, reason, atMs },
      // Another task may have stored a later gap.
      ends: ends.map((end, at) =>
        earlier !== null && earlier.atMs > atMs ? Math.max(end, earlier.ends[at] ?? 0) : end,
      ),
    }));
  }

  /** Stores what the record shows about the snapshots. Returns whether the table may take it. */
  async admits(record: SinkRecord, mark: ReadingMark | null): Promise<boolean> {
    const id = mark?.id ?? 0;
    await this.#update((missed) =>
      missed === null || missed.wholeId !== undefined || mark === null
        ? null
        : afterRecord(missed, this.#table.readingId, record, mark),
    );
    const missed = this.#standing;
    return missed === null || id >= (missed.wholeId ?? Infinity);
  }

  #parsed: { readonly text: string; readonly missed: Missed } | null = null;

  /** Null once the table is being rebuilt from a whole snapshot. */
  get #standing(): Missed | null {
    const { metadata, name } = this.#table;
    const text = metadata.properties?.[MISSED];
    if (text === undefined) return null;
    try {
      if (this.#parsed?.text !== text) this.#parsed = { text, missed: v.parse(missedSchema, JSON.parse(text)) };
    } catch (cause) {
      throw new Error(`The property ${MISSED} of table ${name} is corrupt, or of a later release: remove it`, {
        cause,
      });
    }
    const { missed } = this.#parsed;
    return this.#table.readingId >= (missed.wholeId ?? Infinity) ? null : missed;
  }

  async #update(change: (standing: Missed | null) => Missed | null): Promise<void> {
    if (change(this.#standing) === null) return;
    await this.#table.commit(async () => {
      const next = change(this.#standing);
      return next && { updates: [{ action: "set-properties", updates: { [MISSED]: JSON.stringify(next) } }] };
    });
  }
}
