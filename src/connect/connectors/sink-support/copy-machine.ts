/**
 * What a sink knows about one copy, as a pure function of its state and an event (ADR 59 and 77). It alone decides
 * whether a snapshot may remove rows. The JDBC and the Iceberg sink store the state, and perform the effects.
 */
import { assert } from "../../../../base/assert.ts";
import type { RecordPosition, SinkRecord } from "../../api/records.ts";
import type { ReadingMark } from "./readings.ts";

/** With more rows that it could not take, a copy needs a new snapshot. */
export const REJECTED_ROWS_MAX = 1000;

/** Why a copy may differ from its source. Decisions use the codes; the texts are only shown. */
export const FAULTS = {
  skipped: "records are skipped",
  gap: "the sink has missed records",
  shared: "several topics or tables feed it, so a snapshot of one has removed no rows and changed no key",
  similar: "two topics with similar names feed it, as after a rename that only changed the case",
  routed:
    "it may keep rows that its source no longer has. Other topics may feed it too, " +
    'so a snapshot removes rows only if its comment starts with "odradek"',
  missedSnapshot: "the sink has missed a snapshot: it got only the records after it",
  workDropped: "a table for its snapshot was dropped",
  createdLate:
    "the sink created it after it had read earlier records of its topic, as when a copy is dropped or gets another name",
} as const;

const UNCHOSEN_DELETES = "a snapshot has removed no rows, because delete.enabled is neither true nor false";

export interface CopyFault {
  readonly code: keyof typeof FAULTS;
  readonly text: string;
}

/**
 * - `upsert`: the records are written as any others, and no row is removed.
 * - `undecided`: no record has shown the table's columns yet.
 * - `fresh`: there was no table, so there is nothing to remove.
 * - `merge`: rows go to the table, and their keys to the work table. Rows of other keys are removed at the end.
 * - `rebuild`: rows go to a new version, which replaces the table at the end.
 */
export const SNAPSHOT_MODES = ["upsert", "undecided", "fresh", "merge", "rebuild"] as const;

export interface CopySnapshot {
  readonly mode: (typeof SNAPSHOT_MODES)[number];
  /** The sink's columns that the source no longer has. A merge drops them at its end. */
  readonly obsolete: readonly string[];
  /** A record of the phase `open` or `last` has arrived. */
  readonly hasRows: boolean;
  /** A record of the snapshot was skipped, so its result is not the whole table. */
  readonly isSpoiled: boolean;
  /** The new version may already have replaced the table. */
  readonly isPublishing: boolean;
  /** There was no table, although the sink had read records of the topic before. */
  readonly lacksEarlierRecords?: boolean | undefined;
}

/** Of a record in the copy's topic. */
type CopyPosition = Pick<RecordPosition, "partition" | "offset">;

export interface SnapshotEnd {
  /** The high watermark of each partition, taken after the source had finished. All its rows are below them. */
  readonly offsets: readonly number[];
  /** Of the record that showed that the source had finished. Null if it had none. */
  readonly timestamp: number | null;
  /** That record was written after the last gap, so the next snapshot begins after the gap too. */
  readonly followsGap?: boolean | undefined;
}

/** The rows whose latest change the table lacks: a digest of each key, and the last cause. */
export interface RejectedRows {
  readonly keys: readonly string[];
  readonly reason: string;
}

export interface PausedRecord extends RecordPosition {
  readonly topicId: string;
}

/** The topic that the sink reads, and the one that the source gave the table. */
export interface CopyTopics {
  readonly topic: string;
  readonly sourceTopic: string;
}

export interface CopyState extends CopyTopics {
  /** Of the latest snapshot, or 0. */
  readonly id: number;
  /** Null once that has ended. */
  readonly snapshot: CopySnapshot | null;
  /** Records from before that snapshot are superseded by it. */
  readonly supersedes: boolean;
  readonly end: SnapshotEnd | null;
  /** Which of two names the work table has. A new one never takes the name of one that tasks may still write. */
  readonly slot: 0 | 1;
  /** Several topics or source tables feed the table, so no snapshot is of all its rows. */
  readonly isShared: boolean;
  readonly fault: CopyFault | null;
  readonly rejected?: RejectedRows | undefined;
  /** The first record of the latest snapshot, once a task has read it. */
  readonly first?: CopyPosition | undefined;
  /**
   * The topic's high watermarks after the sink last found records missing from it. A snapshot may lack rows unless its
   * first record is at or above them. Offsets give that order, because the source and the sink have different clocks.
   */
  readonly gapEnds?: readonly number[] | undefined;
  /** The sink's time at that gap. Releases up to 0.8 store and read only this, so it counts only without `gapEnds`. */
  readonly gapMs?: number | undefined;
  /** The topic that fed the table before its source table was renamed, such as from "Users" to users. */
  readonly formerTopic?: string | undefined;
  /** There has been no table since the latest snapshot began, so its absence is no loss. */
  readonly awaitsTable?: boolean | undefined;
  /** A record at which a partition has paused. Unlike the committed offset, this outlasts a deletion of the topic. */
  readonly pausedAt?: PausedRecord | undefined;
}

/**
 * What a snapshot finds at its first record. Without a table, the sink has either read nothing of the topic (`new`),
 * or earlier records (`gone`), or even a part of this snapshot, into a table of another name (`moved`).
 */
export type TablePresence = "present" | "new" | "gone" | "moved";

export type CopyEvent = Readonly<
  | { type: "began"; id: number; topics: CopyTopics; supersedes: boolean; table: TablePresence }
  | { type: "progressed"; mark: ReadingMark; end: SnapshotEnd | null; position?: CopyPosition }
  | { type: "firstRecord"; id: number; position: CopyPosition }
  | { type: "decided"; mode: CopySnapshot["mode"]; obsolete: readonly string[] }
  | { type: "columnsDropped"; names: readonly string[] }
  // All tasks have written their partitions up to the snapshot's end. `deletes` is null if the user has not chosen.
  // `otherFeed` says which other sink writes the table, if one does.
  | { type: "written"; id: number; deletes: boolean | null; hasTables: boolean; otherFeed?: string | null }
  | { type: "publishing" | "workDropped" | "tableMissing" | "tableCreated" }
  | { type: "sourceDropped"; mark: ReadingMark; end: SnapshotEnd; deletes: boolean }
  | { type: "renamed"; formerTopic: string; topics: CopyTopics }
  | { type: "shared"; isSimilar: boolean }
  | { type: "skipped"; text: string }
  // `precedesState`: the copy had no state yet when the task took `ends`, and the task has kept the gap since.
  | { type: "gap"; text: string; atMs: number; ends: readonly number[]; precedesState: boolean }
  | ({ type: "rejected" } & RejectedRows)
  | { type: "repaired"; key: string }
  | { type: "paused"; at: PausedRecord | undefined }
>;

export interface CopyStep {
  /** The same object if the event changes nothing. */
  readonly state: CopyState;
  /**
   * `discard` drops the snapshot's work. The others first publish it, and must be done by the time that the state is
   * stored: `replace` swaps the new version in, `prune` removes the rows that the snapshot lacks, and `empty` all rows.
   */
  readonly effect?: "discard" | "replace" | "prune" | "empty";
}

export const NEW_SNAPSHOT = { obsolete: [], hasRows: false, isSpoiled: false, isPublishing: false } as const;

export function newCopy(topics: CopyTopics): CopyState {
  return { ...topics, id: 0, snapshot: null, supersedes: false, end: null, slot: 0, isShared: false, fault: null };
}

/** The hot path. What a record shows that the state lacks: a later snapshot, its end, or other progress. */
export function newsIn(state: CopyState | null, { id, phase }: ReadingMark): "snapshot" | "end" | "progress" | null {
  if (state?.isShared) return phase === "last" && state.fault === null ? "progress" : null;
  if (id > (state?.id ?? 0)) return "snapshot";
  if (state?.id !== id || state.snapshot === null) return null;
  if (phase !== "open" && state.end === null) return "end";
  return phase !== "done" && !state.snapshot.hasRows ? "progress" : null;
}

/** The hot path. Whether the latest snapshot includes the record's effect. */
export function isSuperseded(
  state: CopyState | null,
  { origin, timestamp }: Pick<SinkRecord, "origin" | "timestamp">,
  mark: ReadingMark | null,
): boolean {
  if (state === null || !state.supersedes || (mark?.id ?? 0) >= state.id) return false;
  if (state.end === null) return true;
  // A source whose offsets were reset sends no id again. Its records are younger than the snapshot's last one, but are
  // below the end offsets if the sink was behind when it stored them.
  const isYounger = (timestamp ?? 0) > (state.end.timestamp ?? Infinity);
  return !isYounger && origin.offset < (state.end.offsets[origin.partition] ?? 0);
}

/** The fault, unless a snapshot that will repair it is under way. */
export const standingFault = (state: CopyState | null): CopyFault | null =>
  state === null || state.snapshot?.isSpoiled === false ? null : state.fault;

/** The copy has missed records, and takes no others until a new snapshot begins. None can repair a shared copy. */
export const awaitsSnapshot = (state: CopyState): boolean => standingFault(state)?.code === "gap" && !state.isShared;

/** Whether only the tasks' progress is awaited. A snapshot that lacks a rejected row would remove it from the copy. */
export const awaitsTasks = ({ snapshot, end, rejected }: CopyState): boolean =>
  snapshot !== null && end !== null && rejected === undefined;

export const snapshotReason = ({ end }: Pick<CopyState, "end">): string =>
  end === null ? "the source has not ended its snapshot" : "not all tasks have written its snapshot";

const faultOf = (code: CopyFault["code"], text: string = FAULTS[code]): CopyFault => ({ code, text });

const withSnapshot = (state: CopyState, changes: Partial<CopySnapshot>): CopyState =>
  state.snapshot === null ? state : { ...state, snapshot: { ...state.snapshot, ...changes } };

const spoiled = (state: CopyState, fault: CopyFault): CopyState =>
  withSnapshot({ ...state, fault }, { isSpoiled: true });

const isAtOrAbove = (position: CopyPosition | undefined, ends: readonly number[]): boolean =>
  position !== undefined && position.offset >= (ends[position.partition] ?? 0);

export function stepCopy(state: CopyState, event: CopyEvent): CopyStep {
  const step = transition(state, event);
  assert(step.state.id >= state.id, "a copy never returns to an earlier snapshot");
  assert(!step.state.isShared || step.state.snapshot === null, "a shared copy follows no snapshot");
  return step;
}

function transition(state: CopyState, event: CopyEvent): CopyStep {
  switch (event.type) {
    case "began":
      return began(state, event);
    case "progressed":
      return { state: progressed(state, event) };
    case "firstRecord": {
      const { partition, offset } = event.position;
      return { state: event.id === state.id && !state.first ? { ...state, first: { partition, offset } } : state };
    }
    case "decided":
      assert(state.snapshot?.mode === "undecided", "a snapshot's mode is chosen once");
      return {
        state: withSnapshot(
          { ...state, awaitsTable: event.mode === "fresh" || undefined },
          { mode: event.mode, obsolete: event.obsolete },
        ),
      };
    case "columnsDropped": {
      const obsolete = state.snapshot?.obsolete.filter((name) => !event.names.includes(name)) ?? [];
      return { state: withSnapshot(state, { obsolete }) };
    }
    case "written":
      return written(state, event);
    case "publishing":
      return { state: withSnapshot(state, { isPublishing: true }) };
    case "workDropped":
      return { state: withSnapshot(spoiled(state, faultOf("workDropped")), { mode: "fresh" }) };
    case "tableMissing":
      return { state: state.awaitsTable || standingFault(state) ? state : spoiled(state, faultOf("createdLate")) };
    case "tableCreated":
      return { state: state.awaitsTable ? { ...state, awaitsTable: undefined } : state };
    case "sourceDropped": {
      const { mark, end, deletes } = event;
      if (newsIn(state, mark) !== "snapshot" || state.sourceTopic !== mark.topic) return { state };
      const supersedes = state.id === 0 ? deletes : state.supersedes;
      const cleared = { snapshot: null, fault: null, rejected: undefined };
      return { state: { ...state, ...cleared, id: mark.id, supersedes, end }, effect: "discard" };
    }
    case "renamed": {
      const isShared = state.isShared && state.fault?.code !== "similar";
      return { state: { ...state, ...event.topics, formerTopic: event.formerTopic, isShared } };
    }
    case "shared": {
      const fault = event.isSimilar ? faultOf("similar") : state.snapshot === null ? state.fault : faultOf("shared");
      return { state: { ...state, isShared: true, snapshot: null, supersedes: false, fault }, effect: "discard" };
    }
    case "skipped":
      return { state: spoiled(state, faultOf("skipped", event.text)) };
    case "gap":
      return { state: withGap(state, event) };
    case "paused":
      return { state: { ...state, pausedAt: event.at } };
    case "rejected": {
      const keys = [...new Set([...(state.rejected?.keys ?? []), ...event.keys])];
      if (keys.length <= REJECTED_ROWS_MAX) return { state: { ...state, rejected: { keys, reason: event.reason } } };
      const text = `the last change of over ${REJECTED_ROWS_MAX} of its rows was skipped. ${event.reason}`;
      return { state: spoiled({ ...state, rejected: undefined }, faultOf("skipped", text)) };
    }
    case "repaired": {
      if (state.rejected === undefined) return { state };
      const keys = state.rejected.keys.filter((key) => key !== event.key);
      return { state: { ...state, rejected: keys.length === 0 ? undefined : { ...state.rejected, keys } } };
    }
  }
}

function began(state: CopyState, { id, topics, supersedes, table }: CopyEvent & { type: "began" }): CopyStep {
  if (id <= state.id || state.isShared) return { state };
  const snapshot: CopySnapshot = {
    ...NEW_SNAPSHOT,
    mode: supersedes ? "undecided" : "upsert",
    lacksEarlierRecords: table === "gone" || undefined,
  };
  const [slot, awaitsTable] = [state.slot === 0 ? 1 : 0, table !== "present" || undefined] as const;
  let next: CopyState = {
    ...state,
    ...topics,
    id,
    snapshot,
    supersedes,
    end: null,
    first: undefined,
    rejected: undefined,
    slot,
    awaitsTable,
  };
  if (table === "moved") next = spoiled(next, faultOf("createdLate"));
  if (state.gapEnds === undefined && id <= (state.gapMs ?? 0)) next = spoiled(next, state.fault ?? faultOf("gap"));
  return { state: next, effect: "discard" };
}

function progressed(state: CopyState, { mark, end, position }: CopyEvent & { type: "progressed" }): CopyState {
  if (!["end", "progress"].includes(newsIn(state, mark) ?? "")) return state;
  if (state.isShared) return { ...state, fault: faultOf("shared") };
  const hasRows = state.snapshot?.hasRows || mark.phase !== "done";
  const next = withSnapshot({ ...state, end: state.end ?? end }, { hasRows });
  if (state.gapEnds === undefined || position === undefined) return next;
  if (!isAtOrAbove(position, state.gapEnds)) return spoiled(next, state.fault ?? faultOf("gap"));
  return { ...next, end: next.end && { ...next.end, followsGap: true } };
}

function withGap(state: CopyState, { text, atMs, ends, precedesState }: CopyEvent & { type: "gap" }): CopyState {
  const fault = faultOf("gap", text);
  if (!precedesState) {
    // The stored offsets may be those of a deleted topic. The next record brings a new end.
    const end = state.snapshot === null ? state.end : null;
    return spoiled({ ...state, end, first: undefined, gapEnds: ends, gapMs: atMs }, fault);
  }
  // Meanwhile another task may have begun the snapshot that repairs the copy, or stored a later gap.
  if (isAtOrAbove(state.first, ends)) return state;
  const length = Math.max(ends.length, state.gapEnds?.length ?? 0);
  const gapEnds = Array.from({ length }, (_, at) => Math.max(ends[at] ?? 0, state.gapEnds?.[at] ?? 0));
  return { ...state, end: state.end && { ...state.end, followsGap: undefined }, gapEnds, gapMs: atMs, fault };
}

const mayOverlapGap = ({ first, gapEnds }: CopyState): boolean => gapEnds !== undefined && !isAtOrAbove(first, gapEnds);

/** Whether the running snapshot is known to lack no record, before it has ended. */
export const isWholeSoFar = (state: CopyState): boolean => state.snapshot?.isSpoiled === false && !mayOverlapGap(state);

/** At the end of a snapshot: forgets the last gap if all later snapshots are known to begin after it. */
function withoutPassedGap(state: CopyState): CopyState {
  const { gapEnds, end } = state;
  if (gapEnds === undefined || end === null) return state;
  if (end.followsGap || !mayOverlapGap(state)) return { ...state, gapEnds: undefined, gapMs: undefined };
  // A topic that was created again while the sink was stopped might never reach the former one's offsets.
  return { ...state, gapEnds: gapEnds.map((offset, at) => Math.min(offset, end.offsets[at] ?? 0)) };
}

function written(state: CopyState, event: CopyEvent & { type: "written" }): CopyStep {
  const { id, deletes, hasTables, otherFeed } = event;
  if (state.id !== id || state.snapshot === null) return { state };
  const { mode, hasRows, isSpoiled, isPublishing, lacksEarlierRecords } = state.snapshot;
  // A task has died while it published. If the new version is in place, the snapshot must end whatever came since.
  if (!awaitsTasks(state) && !(isPublishing && !hasTables)) return { state };
  const ended: CopyState = { ...withoutPassedGap(state), snapshot: null, fault: null };
  const failed = (fault: CopyFault): CopyStep => ({ state: { ...ended, fault }, effect: "discard" });
  if (isSpoiled || mayOverlapGap(state)) return failed(state.fault ?? faultOf("gap"));
  if (!hasRows && lacksEarlierRecords) return failed(faultOf("createdLate"));
  // A new sink has read the whole topic, in which compaction may have replaced every record of the snapshot.
  if (mode === "fresh") return { state: ended, effect: "discard" };
  if (!hasRows) return failed(faultOf("missedSnapshot"));
  const mayRemove = mode === "upsert" ? deletes !== false : hasTables || !isPublishing;
  if (otherFeed && mayRemove) return failed(faultOf("shared", otherFeed));
  if (mode === "upsert" && deletes === null) return failed(faultOf("skipped", UNCHOSEN_DELETES));
  if (mode === "upsert") return deletes ? failed(faultOf("routed")) : { state: ended, effect: "discard" };
  if (mode === "undecided") return { state: ended, effect: "empty" };
  if (!hasTables && !isPublishing) return failed(faultOf("workDropped"));
  if (mode === "merge") return { state: ended, effect: "prune" };
  return { state: { ...ended, formerTopic: undefined }, effect: hasTables ? "replace" : "discard" };
}
