import { expect, test } from "bun:test";
import { modelTest } from "../../../../base/testing/model.ts";
import {
  type CopyEvent,
  type CopyState,
  isSuperseded,
  newCopy,
  newsIn,
  REJECTED_ROWS_MAX,
  stepCopy,
} from "./copy-machine.ts";
import type { ReadingMark } from "./readings.ts";

const topics = { topic: "t", sourceTopic: "t" };
const markOf = (phase: ReadingMark["phase"], id: number): ReadingMark => ({ phase, id, topic: "t" });
const after = (...events: CopyEvent[]): CopyState =>
  events.reduce((state, event) => stepCopy(state, event).state, newCopy(topics));

const end = { offsets: [10], timestamp: 100 };
const BEGAN = { type: "began", id: 5, topics, supersedes: true, table: "present" } as const;
const MERGE = { type: "decided", mode: "merge", obsolete: [] } as const;
const LAST = { type: "progressed", mark: markOf("last", 5), end } as const;
const DONE = { ...LAST, mark: markOf("done", 5) };
const WRITTEN = { type: "written", id: 5, deletes: true, hasTables: true } as const;

test("only a greater id begins a snapshot", () => {
  for (const state of [after(BEGAN, MERGE, LAST), after(BEGAN, MERGE, LAST, WRITTEN)]) {
    expect([4, 5, 6].map((id) => newsIn(state, markOf("open", id)))).toEqual([null, null, "snapshot"]);
    expect(stepCopy(state, BEGAN)).toEqual({ state });
  }
});

test("a record without the snapshot's id is written if it is after that snapshot's end", () => {
  const isSkipped = (offset: number, timestamp: number): boolean =>
    isSuperseded(after(BEGAN, LAST), { origin: { topic: "t", partition: 0, offset }, timestamp }, null);
  expect([isSkipped(9, 100), isSkipped(10, 100), isSkipped(9, 101)]).toEqual([true, false, false]);
});

test("an earlier record is skipped only for a snapshot that supersedes it", () => {
  const record = { origin: { topic: "t", partition: 0, offset: 0 }, timestamp: 0 };
  const states = [null, after({ ...BEGAN, supersedes: false }), after(BEGAN)];
  expect(states.map((state) => isSuperseded(state, record, null))).toEqual([false, false, true]);
});

const TOO_MANY = {
  type: "rejected",
  keys: Array.from({ length: REJECTED_ROWS_MAX + 1 }, (_, n) => `${n}`),
  reason: "",
};

test.each([
  ["missedSnapshot", [BEGAN, MERGE, DONE]],
  ["routed", [{ ...BEGAN, supersedes: false }, LAST]],
  ["shared", [BEGAN, MERGE, { type: "shared", isSimilar: false }, LAST]],
  ["skipped", [BEGAN, MERGE, TOO_MANY, LAST]],
  ["createdLate", [{ ...BEGAN, table: "gone" }, { ...MERGE, mode: "fresh" }, DONE]],
  ["createdLate", [{ ...BEGAN, table: "moved" }, { ...MERGE, mode: "fresh" }, LAST]],
])("a snapshot ends with the fault %s, and removes no row (%#)", (code, events) => {
  const { state, effect = "discard" } = stepCopy(after(...events), WRITTEN);
  expect([state.fault?.code, state.snapshot, effect]).toEqual([code, null, "discard"]);
});

const OPEN = { type: "progressed", mark: markOf("open", 5), end: null } as const;
const SHARED = { type: "shared", isSimilar: false } as const;
const SIMILAR = { ...SHARED, isSimilar: true };
const SKIPPED = { type: "skipped", text: "" } as const;
const MISSING = { type: "tableMissing" } as const;
const DROPPED = { type: "sourceDropped", mark: markOf("done", 6), end, deletes: true } as const;
const RENAMED = { type: "renamed", formerTopic: "T", topics } as const;
const [FRESH, REBUILD] = ["fresh", "rebuild"].map((mode) => ({ ...MERGE, mode }));
const UPSERTS = { ...BEGAN, supersedes: false };
/** When the sink noticed the gap, the topic ended at `offset`. */
const gapAt = (offset: number, precedesState = false) => ({
  type: "gap",
  text: "",
  atMs: 0,
  ends: [offset],
  precedesState,
});
const at = (offset: number) => ({ partition: 0, offset });
const firstAt = (offset: number) => ({ type: "firstRecord", id: 5, position: at(offset) });
const rejected = (...keys: string[]) => ({ type: "rejected", keys, reason: "" });

test.each([
  ["has just begun", [BEGAN], ["progress", "end", "end"]],
  ["has rows", [BEGAN, OPEN], [null, "end", "end"]],
  ["has its end, but no rows", [BEGAN, DONE], ["progress", "progress", null]],
  ["has both", [BEGAN, OPEN, DONE], [null, null, null]],
  ["is of a shared table", [SHARED], [null, "progress", null]],
  ["is of a shared table with a fault", [SIMILAR], [null, null, null]],
])("the news in each phase of a snapshot that %s", (_, events, expected) => {
  expect(["open", "last", "done"].map((phase) => newsIn(after(...events), markOf(phase, 5)))).toEqual(expected);
});

test.each([
  ["the end of an earlier snapshot", [BEGAN], { ...LAST, mark: markOf("last", 4) }],
  ["the tasks' progress in an earlier snapshot", [BEGAN, LAST], { ...WRITTEN, id: 4 }],
  ["the tasks' progress before the end", [BEGAN, OPEN], { ...WRITTEN, hasTables: false }],
  ["the tasks' progress while a row is rejected", [BEGAN, LAST, rejected("a"), { type: "publishing" }], WRITTEN],
  ["a snapshot of a shared table", [SHARED], BEGAN],
  ["a gap before the snapshot", [BEGAN, firstAt(4)], gapAt(4, true)],
  ["the first record of an earlier snapshot", [BEGAN], { ...firstAt(4), id: 4 }],
  ["a drop before the snapshot", [BEGAN], { ...DROPPED, mark: markOf("done", 5) }],
  ["the drop of another table", [], { ...DROPPED, mark: { ...DROPPED.mark, topic: "other" } }],
  ["a missing table that is yet to be created", [{ ...BEGAN, table: "new" }], MISSING],
  ["a missing table of a fresh snapshot", [BEGAN, FRESH], MISSING],
  ["a missing table beside another fault", [SKIPPED], MISSING],
  ["a table that was not awaited", [], { type: "tableCreated" }],
  ["a repair without a rejected row", [], { type: "repaired", key: "a" }],
])("%s changes nothing", (_, events, event) => {
  const state = after(...events);
  expect(stepCopy(state, event).state).toBe(state);
});

test.each([
  ["a shared table skips no record", [BEGAN, SHARED], { supersedes: false, fault: { code: "shared" } }],
  ["a snapshot of a shared table is a fault", [SHARED, LAST], { fault: { code: "shared" } }],
  ["a rename explains a similar topic", [SIMILAR, RENAMED], { isShared: false, formerTopic: "T" }],
  ["a rename does not explain another topic", [SHARED, RENAMED], { isShared: true }],
  ["a rename does not share a table", [RENAMED], { isShared: false, supersedes: false }],
  ["a drop supersedes earlier records", [SKIPPED, DROPPED], { id: 6, supersedes: true, fault: null }],
  ["a drop of a routed table supersedes nothing", [UPSERTS, DROPPED], { supersedes: false, snapshot: null }],
  [
    "a snapshot from before a gap is spoiled",
    [gapAt(5), BEGAN, { ...OPEN, position: at(4) }],
    { snapshot: { isSpoiled: true } },
  ],
  ["a topic that is created again spoils a snapshot", [BEGAN, firstAt(4), gapAt(0)], { snapshot: { isSpoiled: true } }],
  ["a gap that is stored late keeps a later one's offsets", [gapAt(5), gapAt(4, true)], { gapEnds: [5] }],
  ["a gap's offsets do not outlast their topic", [gapAt(99), BEGAN, LAST, WRITTEN], { gapEnds: [10] }],
  ["a gap voids an open snapshot's end", [BEGAN, LAST, gapAt(5)], { end: null, snapshot: { isSpoiled: true } }],
  ["a gap keeps a finished snapshot's end", [BEGAN, LAST, WRITTEN, gapAt(6)], { end, fault: { code: "gap" } }],
  [
    "a created table can be lost",
    [SKIPPED, BEGAN, FRESH, { type: "tableCreated" }, MISSING],
    { fault: { code: "createdLate" } },
  ],
  ["the first snapshot takes the other work table", [BEGAN], { slot: 1 }],
  ["the second takes the first again", [BEGAN, { ...BEGAN, id: 6 }], { slot: 0 }],
  [
    "a dropped column is no longer obsolete",
    [BEGAN, { ...MERGE, obsolete: ["a", "b"] }, { type: "columnsDropped", names: ["a"] }],
    { snapshot: { obsolete: ["b"] } },
  ],
  [
    "a repair clears one row",
    [rejected("a"), rejected("b"), { type: "repaired", key: "b" }],
    { rejected: { keys: ["a"] } },
  ],
])("%s", (_, events, expected) => {
  expect(after(...events)).toMatchObject(expected);
});

test.each([
  ["an empty table", [BEGAN, LAST], {}, "empty", undefined],
  ["a merge", [BEGAN, MERGE, LAST], {}, "prune", undefined],
  ["a rebuild", [BEGAN, REBUILD, LAST], {}, "replace", undefined],
  ["a new sink of a compacted topic", [BEGAN, FRESH, DONE], {}, "discard", undefined],
  ["a table that was gone", [{ ...BEGAN, table: "gone" }, FRESH, LAST], {}, "discard", undefined],
  ["a sink that never deletes", [UPSERTS, LAST], { deletes: false }, "discard", undefined],
  ["a table after a gap", [gapAt(4), BEGAN, MERGE, LAST, firstAt(4)], {}, "prune", undefined],
  ["a table after a gap that is stored late", [BEGAN, MERGE, gapAt(4, true), firstAt(4), LAST], {}, "prune", undefined],
  ["a table before a gap", [gapAt(5), BEGAN, MERGE, LAST, firstAt(4)], {}, "discard", "gap"],
  ["a table whose first record may be in a gap", [gapAt(4), BEGAN, MERGE, LAST], {}, "discard", "gap"],
  ["a lost work table", [BEGAN, MERGE, LAST], { hasTables: false }, "discard", "workDropped"],
  [
    "a task that died after the swap",
    [BEGAN, REBUILD, LAST, { type: "publishing" }, rejected("a")],
    { hasTables: false },
    "discard",
    undefined,
  ],
])("how the snapshot of %s ends", (_, events, found, effect, fault) => {
  const step = stepCopy(after(...events), { ...WRITTEN, ...found });
  expect([step.effect, step.state.fault?.code, step.state.snapshot]).toEqual([effect, fault, null]);
});

test("a gap that release 0.8 has stored, without offsets, still spoils an earlier snapshot", () => {
  const isSpoiled = (gapMs) => stepCopy({ ...newCopy(topics), gapMs }, BEGAN).state.snapshot.isSpoiled;
  expect([4, 5].map(isSpoiled)).toEqual([false, true]);
});

type Rows = Map<number, number>;
/** A null value deletes the row. */
type Change = { key: number; value: number | null; mark: ReadingMark | null; timestamp: number; isFirst: boolean };

/** A table, and its topic of two partitions. */
class ModelSource {
  readonly rows: Rows = new Map();
  readonly log: Change[][] = [[], []];
  nowMs = 1;
  #id = 0;
  /** A source of release 0.8 does not mark a snapshot's first record. */
  marksFirst = true;
  #isFirst = false;
  /** The keys that the open snapshot has yet to read. */
  #unread: number[] | null = null;

  write(key: number, value: number | null, phase: ReadingMark["phase"] = this.#unread ? "open" : "done"): void {
    if (value === null) this.rows.delete(key);
    else this.rows.set(key, value);
    this.log[key % 2].push({
      key,
      value,
      mark: this.#id === 0 ? null : markOf(phase, this.#id),
      timestamp: ++this.nowMs,
      isFirst: this.#isFirst,
    });
    this.#isFirst = false;
  }

  /** Removes a row without a record, and begins a snapshot. */
  migrate(key: number): void {
    this.rows.delete(key);
    this.#isFirst = this.marksFirst;
    [this.#id, this.#unread] = [++this.nowMs, [...this.rows.keys()]];
  }

  finishSnapshot(rowsMax = Infinity): void {
    for (const key of this.#unread?.splice(0, rowsMax) ?? [])
      if (this.rows.has(key)) this.write(key, this.rows.get(key));
    if (this.#unread?.length !== 0) return;
    const [[key, value] = [0, null]] = this.rows;
    this.write(key, value, "last");
    this.#unread = null;
  }
}

/** Performs the machine's effects on maps, as the JDBC sink does on tables. */
class ModelSink {
  state = newCopy(topics);
  table: Rows | null = new Map();
  work: Rows | null = null;
  readonly positions = [0, 0];
  /** How far its clock is ahead of the source's. */
  skewMs = 0;
  readonly #source: ModelSource;
  readonly #mode: "merge" | "rebuild";
  readonly #count: (event: string) => void;

  constructor(source: ModelSource, mode: "merge" | "rebuild", count: (event: string) => void) {
    [this.#source, this.#mode, this.#count] = [source, mode, count];
  }

  apply(event: CopyEvent): void {
    const { state, effect } = stepCopy(this.state, event);
    this.state = state;
    if (state.fault !== null) this.#count(state.fault.code);
    if (effect === undefined) return;
    this.#count(effect);
    const before = [...(this.table ?? [])];
    if (effect === "replace") this.table = this.work;
    if (effect === "empty") this.table?.clear();
    if (effect === "prune") this.table = new Map(before.filter(([key]) => this.work.has(key)));
    this.work = null;
    // No row is removed that the snapshot has, as far as the sink has read it.
    for (const [key] of before.filter(([key]) => !this.table.has(key))) {
      const read = this.#source.log[key % 2].slice(0, this.positions[key % 2]);
      expect(read.findLast((each) => each.key === key && each.mark?.id === state.id)?.value ?? null).toBeNull();
    }
  }

  read(partition: number, fate = "read"): void {
    const change = this.#source.log[partition][this.positions[partition]];
    if (change === undefined) return;
    const { key, mark, timestamp } = change;
    const origin = { topic: "t", partition, offset: this.positions[partition]++ };
    const offsets = this.#source.log.map(({ length }) => length);
    if (fate === "expire") this.apply({ ...gapAt(0), ends: offsets, atMs: this.#source.nowMs + this.skewMs });
    if (fate === "expire") return;
    if (mark !== null) {
      this.apply({ ...BEGAN, id: mark.id, table: this.table === null ? "gone" : "present" });
      if (change.isFirst) this.apply({ type: "firstRecord", id: mark.id, position: origin });
      const end = newsIn(this.state, mark) === "end" ? { offsets, timestamp } : null;
      this.apply({ type: "progressed", mark, end, position: origin });
    }
    if (isSuperseded(this.state, { origin, timestamp }, mark)) return;
    if (fate === "skip") this.apply({ type: "skipped", text: "" });
    else if (fate === "reject") this.apply({ type: "rejected", keys: [`${key}`], reason: "" });
    else this.#write(change);
  }

  upkeep(): void {
    const { id, end } = this.state;
    const hasTables = this.work !== null && (this.table !== null || this.#mode === "rebuild");
    if (end?.offsets.every((offset, at) => this.positions[at] >= offset)) this.apply({ ...WRITTEN, id, hasTables });
  }

  drain(): void {
    this.#source.finishSnapshot();
    for (const [partition, log] of this.#source.log.entries()) for (const _ of log) this.read(partition);
    this.upkeep();
  }

  #write({ key, value }: Change): void {
    const mode = (): string | undefined => this.state.snapshot?.mode;
    if (mode() === "undecided" && value !== null) {
      this.apply({ ...MERGE, mode: this.table === null ? "fresh" : this.#mode });
      this.work = new Map();
    }
    if (mode() === this.#mode && this.work === null) this.apply({ type: "workDropped" });
    if (mode() !== "rebuild" && this.table === null && value !== null) {
      for (const type of ["tableMissing", "tableCreated"] as const) this.apply({ type });
      this.table = new Map();
    }
    for (const rows of [this.work, mode() === "rebuild" ? null : this.table]) {
      if (value === null) rows?.delete(key);
      else rows?.set(key, value);
    }
    this.apply({ type: "repaired", key: `${key}` });
  }
}

const WEIGHTS = {
  write: 12,
  delete: 5,
  migrate: 3,
  chunk: 10,
  read: 50,
  upkeep: 15,
  drain: 3,
  expire: 1,
  skip: 1,
  reject: 2,
  dropTable: 1,
  dropWork: 1,
};

modelTest(
  "a copy is equal to its source or says why not, and an undisturbed snapshot repairs it",
  {
    generate: (dice) => ({
      setup: {
        mode: dice.pick(["merge", "rebuild"] as const),
        skewMs: dice.pick([-1000, -10, 0, 10, 1000]),
        marksFirst: dice.chance(0.8),
      },
      steps: Array.from({ length: 100 }, () => ({
        kind: dice.weighted(Object.entries(WEIGHTS).map(([kind, weight]) => [weight, kind])),
        key: dice.below(5),
      })),
    }),
    run({ setup, steps }, { count }) {
      const source = new ModelSource();
      const sink = new ModelSink(source, setup.mode, count);
      [source.marksFirst, sink.skewMs] = [setup.marksFirst, setup.skewMs];
      const isComplete = (): boolean => !sink.state.snapshot && !sink.state.fault && !sink.state.rejected;
      for (const { kind, key } of steps) {
        if (kind === "write" || kind === "delete") source.write(key, kind === "write" ? source.nowMs : null);
        else if (kind === "migrate") source.migrate(key);
        else if (kind === "chunk") source.finishSnapshot(2);
        else if (kind === "dropTable") sink.table = null;
        else if (kind === "dropWork") sink.work = null;
        else if (kind === "upkeep" || kind === "drain") sink[kind]();
        else sink.read(key % 2, kind);
        // A dropped table shows only at its next row.
        if (kind === "drain" && isComplete() && sink.table !== null) expect(sink.table).toEqual(source.rows);
      }
      source.migrate(0);
      sink.drain();
      // Without the mark, only the end of one snapshot shows that the next begins after a gap.
      if (!setup.marksFirst && steps.some(({ kind }) => kind === "expire")) {
        source.migrate(0);
        sink.drain();
      }
      expect([isComplete(), sink.table ?? new Map()]).toEqual([true, source.rows]);
    },
  },
  {
    seeds: 500,
    longSeeds: 20_000,
    mustReach: ["replace", "prune", "empty", "gap", "skipped", "workDropped", "createdLate"],
  },
);
