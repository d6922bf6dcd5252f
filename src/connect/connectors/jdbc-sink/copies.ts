/**
 * Tracks each *copy*: a target table that the JDBC sink keeps equal to a change capture source's table. It turns
 * records into events for the state machine in `copy-machine.ts`, and stores the resulting states in the database. A
 * task plans a batch's writes with the table states in its cache, and checks in the write transaction that the stored
 * states are still the same.
 */

import { printable } from "../../../common/runtime/object-store/s3-errors.ts";
import type { SinkTaskContext } from "../../api/connector.ts";
import { DataError } from "../../api/errors.ts";
import type { SinkRecord } from "../../api/records.ts";
import type { TableState } from "../../api/table-state.ts";
import { BoundedCache } from "../../values/bounded-cache.ts";
import {
  awaitsTasks,
  type CopyEvent,
  type CopySnapshot,
  type CopyTopics,
  FAULTS,
  isSuperseded,
  newCopy,
  newsIn,
  type PausedRecord,
  standingFault,
  stepCopy,
  type TablePresence,
} from "../sink-support/copy-machine.ts";
import {
  beginsReading,
  FORMER_TOPIC_HEADER,
  foldedTopic,
  hasCommitted,
  headerText,
  type ReadingMark,
  readingEnds,
} from "../sink-support/readings.ts";
import { isTolerant } from "../sink-support/rejections.ts";
import { rereadRemedy } from "../sink-support/table-states.ts";
import { type Change, type Destination, destinationOf, Misfit, shapeOf, shown } from "./changes.ts";
import { CopyStates, keyDigest, type StoredCopy, tableStateOf } from "./copy-states.ts";
import type { Dialect, Table, Target, TargetName } from "./dialect.ts";
import { differ, firstFeedOf, isOnlyFeed, topicOfFeed } from "./feeds.ts";
import type { SinkOptions } from "./options.ts";
import { Rebuilds, type SaveState } from "./rebuilds.ts";
import type { Tables } from "./tables.ts";
import type { TopicGap } from "./topic-gaps.ts";

const CACHED_COPIES_MAX = 10_000;
const PUBLISH_RETRY_MS = 5_000;

const GRANT_STEP = "Grant the sink's user CREATE, restart the task";
/**
 * The task's status advises `odradek reread TOPIC` for an incomplete table. The word "TOPIC" stays in that advice if
 * this task has seen no record of the table, and so does not know its topic.
 */
const UNKNOWN_TOPICS: CopyTopics = { topic: "", sourceTopic: "TOPIC" };
const UNTRACKED = "The sink's user may not create its table of states, so a snapshot removes no rows";

/**
 * An event for a table's state machine, or a function that derives the event from the table's stored state, while a
 * lock keeps other tasks from changing that state. The function returns null if there is nothing to apply.
 */
type EventSource = CopyEvent | ((now: StoredCopy, save: SaveState) => Promise<CopyEvent | null>);

function topicsOf({ record: { origin }, mark }: Destination): CopyTopics {
  return { topic: origin.topic, sourceTopic: mark?.topic ?? origin.topic };
}

/**
 * Where a record is written: its row goes to `table`. If `keys` is set, its key also goes to that table, which collects
 * the keys of a running snapshot.
 */
export interface Route {
  readonly table: TargetName;
  readonly keys: Table | null;
}

export class Copies {
  readonly #target: Target;
  readonly #tables: Tables;
  readonly #dialect: Dialect;
  readonly #options: SinkOptions;
  readonly #context: SinkTaskContext;
  readonly #states: CopyStates;
  readonly #rebuilds: Rebuilds;
  /** Each target table's snapshot state, as this task last read it from the database. Null if none is stored. */
  #cache = new BoundedCache<StoredCopy | null>(CACHED_COPIES_MAX);
  readonly #feeds = new BoundedCache<string>(CACHED_COPIES_MAX);
  /** The names of the change capture target tables that this task has found or created in the database. */
  readonly #seen = new BoundedCache<true>(CACHED_COPIES_MAX);
  /**
   * For each target table that this task has found or created, by quoted SQL name: its topics, and the name under which
   * the sink stores its state (`copy`).
   */
  readonly #owners = new BoundedCache<CopyTopics & { readonly copy: string }>(CACHED_COPIES_MAX);
  /**
   * By target table: the error that kept the sink from ending its snapshot (by deleting the rows that the snapshot
   * lacks, or swapping in a new table), and when to try again.
   */
  readonly #blocked = new Map<string, { readonly problem: string; readonly retryAtMs: number }>();
  /**
   * The target tables whose snapshot state the sink could not store, for lack of a privilege or a valid table name. The
   * value is the table's entry in the task's status, or null if there is nothing to report yet.
   */
  readonly #unstored = new Map<string, TableState | null>();
  /**
   * The errors with which a table could not be created or altered for the current batch, by table and state revision.
   * After each attempt to create or alter a table, the task plans the batch's writes again. Without this map, it would
   * repeat a failed attempt forever.
   */
  readonly #obstacles = new Map<string, Misfit>();
  /**
   * The source has finished a snapshot of some table, but the sink has not yet removed the target table's rows that the
   * snapshot lacks.
   */
  isBusy = false;
  /** This task has changed the snapshot state or the status of a target table since the last call of `upkeep`. */
  hasChanged = false;

  constructor(target: Target, tables: Tables, dialect: Dialect, options: SinkOptions, context: SinkTaskContext) {
    this.#target = target;
    this.#tables = tables;
    this.#dialect = dialect;
    this.#options = options;
    this.#context = context;
    this.#states = new CopyStates(target, context.connectorName);
    this.#rebuilds = new Rebuilds(target, tables, this.#states);
  }

  clear(): void {
    this.#cache = new BoundedCache(CACHED_COPIES_MAX);
    this.#states.clear();
  }

  beginBatch(): void {
    this.#obstacles.clear();
  }

  /**
   * Whether the source has begun a newer snapshot of the table since it sent this record. That snapshot has the
   * record's row, if the row still exists. Unlike `isSuperseded`, this method can also return true in a sink that
   * ignores deletes.
   */
  isReadAgain({ table, record, mark }: Destination): boolean {
    const state = this.#cache.get(table);
    return isSuperseded(state && !state.isShared ? { ...state, supersedes: true } : null, record, mark);
  }

  isShared({ table }: Destination): boolean {
    return this.#cache.get(table)?.isShared === true;
  }

  /**
   * Stores the offset and topic id of a record whose partition was paused because the record could not be written. A
   * later task can then notice if the topic was deleted and created again meanwhile, which loses that record.
   */
  async notePause(destination: Destination): Promise<void> {
    const { topic, partition, offset } = destination.record.origin;
    const topicId = this.#context.topicId(topic);
    if (topicId === null || this.#cache.get(destination.table)?.pausedAt || this.#unstored.has(destination.table))
      return;
    if (this.checkName(destination) === null)
      await this.#apply(destination, { type: "paused", at: { topic, partition, offset, topicId } });
  }

  /**
   * Marks the table `child` as incomplete. The record `cause` was delayed by a paused partition, and writing it now is
   * about to change rows of `child` through a cascading foreign key, which may undo newer changes there.
   */
  async cascaded(child: TargetName, cause: Destination): Promise<void> {
    const { copy, ...topics } = await this.#ownerOf(child, cause);
    const { topic, partition } = cause.record.origin;
    const text = `a foreign key has cascaded a change of ${shown(cause.table)} into it, which was late because ${topic}-${partition} had paused`;
    if (standingFault(this.#cache.get(copy) ?? null) === null)
      this.#context.log("warn", `${shown(copy)} is incomplete: ${text}`);
    const event: EventSource = async (now) => (standingFault(now) ? null : { type: "skipped", text });
    if ((await this.#applyTo(copy, topics, event)) !== null) return;
    const remedy = rereadRemedy(topics.sourceTopic, GRANT_STEP);
    this.#unstored.set(copy, { table: copy, topic: topics.sourceTopic, state: "incomplete", reason: text, remedy });
  }

  /** Returns the error if the record's table name is not valid in the database, and null if it is valid. */
  checkName(destination: Destination): Misfit | null {
    try {
      this.#tables.nameOf(destination.table);
      return null;
    } catch (error) {
      if (!(error instanceof DataError)) throw error;
      const step = "Change table.name.format, or rename the topic with a RegexRouter";
      if (!isTolerant(this.#context.rawConfig)) return new Misfit(`${error.message}. ${step}`);
      this.#noteUnstored(destination, `its records are skipped. ${printable(error.message, [])}`, step);
      return new Misfit(error.message);
    }
  }

  /**
   * Updates the table's state if the record begins, continues or ends a snapshot of the source table. Returns the state
   * that decides how the record is written, or null if the table has none.
   */
  async track(destination: Destination): Promise<StoredCopy | null> {
    const { table: copy, mark, record } = destination;
    let state = this.#cache.get(copy);
    if (state === undefined) state = this.#cache.set(copy, (await this.#states.read([copy])).get(copy) ?? null);
    if (mark !== null && this.#unstored.get(copy) === null) this.#noteUnstored(destination, UNTRACKED);
    if (!destination.isCaptured || this.#unstored.has(copy)) return state;
    if (mark !== null && mark.id > (state?.id ?? 0)) state = await this.#followRename(destination, state);
    if (!state?.isShared && (await this.#hasOtherFeed(destination, state))) state = await this.#share(destination);
    if (mark === null) return state;
    if (newsIn(state, mark) === "snapshot") state = await this.#begin(destination, mark);
    if (state?.snapshot && state.id === mark.id && !state.first && beginsReading(record, mark))
      state = await this.#apply(destination, { type: "firstRecord", id: mark.id, position: record.origin });
    const news = state && newsIn(state, mark);
    if (news === null) return state;
    const offsets = news === "end" ? await readingEnds(this.#context, record.origin.topic) : null;
    const end = offsets && { offsets, timestamp: record.timestamp ?? null };
    return this.#apply(destination, { type: "progressed", mark, end, position: record.origin });
  }

  /**
   * Call it before a record is written to a table whose state this task has not loaded. If the table is missing from
   * the database although the sink has read records for it before, the table is marked as incomplete, because a new
   * table would lack those rows.
   */
  async checkTable(change: Change, state: StoredCopy | null): Promise<void> {
    if (!change.isCaptured || change.kind !== "write" || !this.#options.createsTables) return;
    if (state?.snapshot?.mode === "rebuild" || this.#unstored.has(change.table)) return;
    const event = { type: "tableMissing" } as const;
    if (state !== null && stepCopy(state, event).state === state) return;
    const exists = (): Promise<boolean> => this.#target.exists(this.#tables.nameOf(change.table));
    if ((await exists()) || !(await this.#hadRecords(change))) return;
    // The check is repeated under the lock: another task may have created the table and committed offsets meanwhile.
    await this.#apply(change, async () => ((await exists()) ? null : event));
    if (this.#unstored.has(change.table)) this.#noteUnstored(change, FAULTS.createdLate);
  }

  /**
   * Call it when the record's table has been found or created. If that table goes missing later, the sink marks it as
   * incomplete, because its rows are lost.
   */
  async foundTable(change: Change, state: StoredCopy | null, table: Table): Promise<void> {
    if (change.isCaptured && !this.#seen.get(change.table)) {
      this.#seen.set(change.table, true);
      this.#owners.set(table.quotedName, { ...topicsOf(change), copy: change.table });
      this.#context.noteCopy?.(change.table);
    }
    if (state?.awaitsTable) await this.#apply(change, { type: "tableCreated" });
  }

  /**
   * Chooses the tables to which the record is written. Null if there is nothing to write, or if the table's snapshot
   * state has just changed, in which case the caller plans the batch's writes again.
   * @throws Misfit if the table's definition cannot take the record
   */
  async route(change: Change, state: StoredCopy | null): Promise<Route | null> {
    const table = this.#tables.nameOf(change.table);
    // The snapshot of an empty table ends with a delete of a made-up key. That record only carries the table's columns.
    const isInvented = change.kind === "delete" && change.mark?.phase === "last";
    const snapshot = state?.snapshot ?? null;
    if (state === null || snapshot === null || snapshot.mode === "upsert" || snapshot.mode === "fresh")
      return isInvented ? null : { table, keys: null };
    if (snapshot.mode === "undecided") {
      if (snapshot.isSpoiled) return isInvented ? null : { table, keys: null };
      const first = isInvented ? shapeOf(change, this.#options) : change;
      if (first?.kind === "write") await this.#oncePerBatch(first, state, () => this.#decide(first, state.id));
      return null;
    }
    if (isInvented) return null;
    const present = await this.#tables.find(table);
    const work = await this.#tables.find(this.#rebuilds.workName(change.table, present, state.slot));
    if (work === null || (present === null && snapshot.mode === "merge")) {
      await this.#recover(change, state);
      return null;
    }
    if (snapshot.mode === "rebuild") return { table: work, keys: null };
    if (snapshot.obsolete.length > 0 && (await this.#dropReused(change, present as Table, snapshot))) return null;
    return { table, keys: work };
  }

  /**
   * Handles a record that does not fit its table (`misfit`). If the table is still empty after a snapshot of its source
   * table, the sink may never have learned the real columns, so it creates the table again from this record. Returns
   * the error if the record still does not fit. Returns null if the table or its snapshot state has changed, in which
   * case the caller plans the batch's writes again.
   */
  async replaceIfEmpty(change: Change, state: StoredCopy | null, misfit: Misfit): Promise<Misfit | null> {
    const isComplete = state !== null && state.snapshot === null && state.fault === null && !state.isShared;
    if (change.kind !== "write" || !isComplete || change.mark?.id !== state.id) return misfit;
    const replace: EventSource = async (now, save) => {
      if (now.revision !== state.revision) return null;
      const isReplaced = await this.#rebuilds.recreateIfEmpty(change, now.slot).catch((error: Error) => {
        // A row security policy, or a view that depends on the empty table, can prevent its replacement.
        const isKept = error instanceof Misfit || this.#dialect.failureOf(error).isDependedOn;
        throw isKept ? new Misfit(`${misfit.message}, and ${error.message}`) : error;
      });
      if (!isReplaced) throw misfit;
      await save(now);
      return null;
    };
    try {
      await this.#oncePerBatch(change, state, () => this.#apply(change, replace));
      return null;
    } catch (error) {
      if (error instanceof Misfit) return error;
      throw error;
    }
  }

  /** Marks the table as incomplete, because the sink skips a record that does not fit the table's definition. */
  async skipped(destination: Destination, state: StoredCopy | null, { message }: Misfit): Promise<void> {
    const text = `Records of ${shown(destination.table)} are skipped. ${printable(message, [])}`;
    if (this.#unstored.has(destination.table)) return this.#noteUnstored(destination, `${text}. ${UNTRACKED}`);
    // Only a table's first error is stored. Otherwise two alternating errors would make the sink rewrite the table's
    // stored state for every record.
    if (standingFault(state)?.code === "skipped") return;
    await this.#apply(destination, async (now) => {
      // If another task has changed the table's state since the record was found not to fit, the table is not marked as
      // incomplete, and the record is tried again.
      if (now.revision !== (state?.revision ?? 0)) return null;
      this.#context.log("warn", text);
      return { type: "skipped", text };
    });
  }

  /**
   * Stores the keys of rows that the sink could not write in full to one table. The table counts as incomplete until a
   * later change of each row is written. Returns false if the keys cannot be stored, and so would be forgotten.
   */
  async reject(rows: readonly Destination[], message: string): Promise<boolean> {
    const first = rows[0] as Destination;
    const known = this.#cache.get(first.table) ?? null;
    if (standingFault(known) || rows.every(({ record }) => known?.rejected?.keys.includes(keyDigest(record))))
      return true;
    const { topic, partition, offset } = first.record.origin;
    const reason = `${printable(message, [])}, at offset ${offset} of ${topic}-${partition}`;
    this.#context.log("warn", `A row of ${shown(first.table)} is skipped. ${reason}`);
    const state = await this.#apply(first, async (now) => {
      const keys = rows.flatMap(({ record, mark }) => (isSuperseded(now, record, mark) ? [] : keyDigest(record)));
      return keys.length === 0 ? null : { type: "rejected", keys, reason };
    });
    if (state === null) this.#noteUnstored(first, reason);
    return state !== null;
  }

  /**
   * Removes the row's key from the stored list of rows that the sink could not write to this table. Call it when a
   * later version of the row, or its deletion, has been committed.
   */
  async repaired(destination: Destination): Promise<void> {
    await this.#apply(destination, { type: "repaired", key: keyDigest(destination.record) });
  }

  /**
   * Stores that the sink has missed records of a topic, in the state of the table that the topic feeds. Otherwise, if
   * the missed records were part of a snapshot, the sink would take the remaining ones for the whole table, and delete
   * all other rows. `record` is any record of that topic, and identifies the table. Returns false if the table is not
   * known yet.
   */
  async missed(gap: TopicGap, record: SinkRecord | undefined): Promise<boolean> {
    const { topic, reason, atMs } = gap;
    const destination = record && destinationOf(record, this.#options);
    if (destination && (!destination.isCaptured || this.checkName(destination) !== null)) return true;
    const ends = gap.ends ?? (await readingEnds(this.#context, topic));
    const event: CopyEvent = { type: "gap", text: reason, atMs, ends, precedesState: gap.ends !== undefined };
    if (destination) {
      if ((await this.#apply(destination, event)) === null) this.#noteUnstored(destination, reason);
      return true;
    }
    const fed = [...(await this.#states.readAll())].filter(([, state]) => state.topic === topic);
    for (const [copy, state] of fed) await this.#transition(copy, state, event);
    if (fed.length === 0) gap.ends = ends;
    return fed.length > 0;
  }

  /**
   * Handles the record with which the source connector says that a source table was dropped, and that its running
   * snapshot will therefore never end. The target table stays, and any later records of that snapshot are skipped.
   */
  async abandon(record: SinkRecord, mark: ReadingMark): Promise<void> {
    const { topic } = record.origin;
    // If table names come from a field of the record's value, a tombstone names no table. The table is then looked up
    // by its topic in the sink's stored table states.
    const table =
      destinationOf(record, this.#options)?.table ??
      [...(await this.#states.readAll())].find(([, state]) => state.sourceTopic === mark.topic)?.[0];
    if (table === undefined) return;
    const destination = { table, record, mark, isCaptured: true, feed: topic };
    if (this.checkName(destination) !== null) return void this.#unstored.delete(table);
    const end = { offsets: await readingEnds(this.#context, topic), timestamp: record.timestamp ?? null };
    await this.#apply(destination, { type: "sourceDropped", mark, end, deletes: this.#options.deletes });
  }

  /**
   * Whether the tables' stored states are still those with which the batch was planned. The write transaction calls it
   * twice. Before its writes (`isBefore`), it checks the tables that had a state, and locks those states until it ends.
   * After its writes, it checks that the other tables still have none, since a new state means that another task has
   * begun a snapshot, which may have written the same rows.
   */
  async areCurrent(planned: ReadonlyMap<string, StoredCopy | null>, isBefore: boolean): Promise<boolean> {
    const copies = [...planned].filter(([, state]) => (state !== null) === isBefore).map(([copy]) => copy);
    const states = await this.#states.read(copies, this.#target.shareLock);
    return copies.every((copy) => states.get(copy)?.revision === planned.get(copy)?.revision);
  }

  /**
   * Ends each snapshot whose records all tasks have written. It deletes the target table's rows that the snapshot
   * lacks, or swaps in the new table that the snapshot has filled. Returns the status of each table that is not
   * complete.
   */
  async upkeep(): Promise<TableState[]> {
    const states = await this.#states.readAll();
    for (const [copy, state] of states) if (state.pausedAt) states.set(copy, await this.#followPause(copy, state));
    for (const [copy, state] of states) {
      if (state.end === null || !awaitsTasks(state)) continue;
      // A task sees how far the other tasks have written only in their committed offsets, so each task commits now.
      this.#context.requestCommit();
      if (performance.now() < (this.#blocked.get(copy)?.retryAtMs ?? 0)) continue;
      if (
        (await hasCommitted(this.#context, state.topic, state.end.offsets)) &&
        (await this.#hasDrained(state.formerTopic))
      )
        states.set(copy, await this.#tryToEnd(copy, state));
    }
    const open = [...states.values()].filter(({ snapshot }) => snapshot !== null);
    for (const copy of this.#blocked.keys()) if (!states.get(copy)?.snapshot) this.#blocked.delete(copy);
    [this.isBusy, this.hasChanged] = [open.some(awaitsTasks), false];
    this.#context.setMetric("RebuildingTables", open.length);
    const stored = [...states].map(([copy, state]) => tableStateOf(copy, state, this.#blocked.get(copy)?.problem));
    return [...stored, ...this.#unstored.values()].filter((each) => each !== null);
  }

  async #oncePerBatch(
    { table }: Destination,
    { revision }: StoredCopy,
    attempt: () => Promise<unknown>,
  ): Promise<void> {
    const id = `${revision} ${table}`;
    if (this.#obstacles.has(id)) throw this.#obstacles.get(id);
    await attempt().catch((error: unknown) => {
      if (error instanceof Misfit) this.#obstacles.set(id, error);
      throw error;
    });
  }

  #noteUnstored({ table, mark, record }: Destination, reason: string, step = GRANT_STEP): void {
    const topic = mark?.topic ?? record.origin.topic;
    this.hasChanged ||= !this.#unstored.get(table);
    this.#unstored.set(table, { table, topic, state: "incomplete", reason, remedy: rereadRemedy(topic, step) });
  }

  /**
   * Checks on the record at which a partition was paused because it could not be written. Once the committed offset has
   * passed that record, its position is removed from the table's state. If its topic was deleted and created again
   * before that, the record is lost, and the table is marked as incomplete.
   */
  async #followPause(copy: string, state: StoredCopy): Promise<StoredCopy> {
    const { topic, partition, offset, topicId } = state.pausedAt as PausedRecord;
    if ((this.#context.topicId(topic) ?? topicId) !== topicId) {
      const text = `in ${topic}-${partition}, the topic was created again while it was paused`;
      const ends = await readingEnds(this.#context, topic);
      await this.#transition(copy, state, { type: "gap", text, atMs: Date.now(), ends, precedesState: false });
    } else {
      const committed = await this.#context.committedOffsets?.(topic, partition + 1);
      // Only a task that consumes the topic knows its id, and so whether the committed offsets are of the same topic.
      if (this.#context.topicId(topic) === null || (committed?.[partition] ?? 0) <= offset) return state;
    }
    return (await this.#transition(copy, state, { type: "paused", at: undefined })) ?? state;
  }

  /**
   * For a database table that a foreign key links to the table of `parent`, finds its topics, and the name under which
   * the sink stores its state. If this task has not written the linked table, and it has no stored state, that name is
   * derived from the name of the parent's table.
   */
  async #ownerOf(table: TargetName, parent: Destination): Promise<CopyTopics & { readonly copy: string }> {
    const known = this.#owners.get(this.#target.quote(table));
    if (known !== undefined) return known;
    const isBeside = table.schema === (await this.#tables.find(this.#tables.nameOf(parent.table)))?.schema;
    for (const [copy, { topic, sourceTopic }] of await this.#states.readAll()) {
      const { schema, name } = this.#tables.nameOf(copy);
      if (name === table.name && (schema === null ? isBeside : schema === table.schema))
        return { copy, topic, sourceTopic };
    }
    const copy = isBeside ? parent.table.replace(/[^.]*$/, () => table.name) : `${table.schema}.${table.name}`;
    return { ...UNKNOWN_TOPICS, copy };
  }

  async #hasDrained(topic: string | undefined): Promise<boolean> {
    return topic === undefined || hasCommitted(this.#context, topic, await readingEnds(this.#context, topic));
  }

  /**
   * Called when a snapshot begins. If the record's header says that the source table was renamed, and the target table
   * was fed by the topic of the old name, the record's topic becomes the one that feeds it.
   */
  async #followRename(destination: Destination, state: StoredCopy | null): Promise<StoredCopy | null> {
    const { table: copy, record } = destination;
    const formerTopic = headerText(record.headers, FORMER_TOPIC_HEADER);
    if (formerTopic === null || formerTopic === state?.formerTopic) return state;
    const table = await this.#tables.find(this.#tables.nameOf(copy));
    if (topicOfFeed(firstFeedOf(table)) !== formerTopic) return state;
    return this.#apply(destination, { type: "renamed", formerTopic, topics: topicsOf(destination) });
  }

  async #hasOtherFeed({ table: copy, feed, mark, record }: Destination, state: StoredCopy | null): Promise<boolean> {
    if (
      state !== null &&
      state.id > 0 &&
      (state.topic !== record.origin.topic || (mark && mark.topic !== state.sourceTopic))
    )
      return true;
    let first = this.#feeds.get(copy);
    // A target table's SQL comment names the topic and source table that feed it. If the cached value differs from this
    // record's, the comment is read again, because another task may have replaced the table.
    if (first === undefined || differ(first, feed))
      first = this.#feeds.set(copy, firstFeedOf(await this.#tables.find(this.#tables.nameOf(copy))) ?? first ?? feed);
    return differ(first, feed) && topicOfFeed(first) !== state?.formerTopic;
  }

  #share(destination: Destination): Promise<StoredCopy | null> {
    const [topic, first = topic] = [destination.record.origin.topic, topicOfFeed(this.#feeds.get(destination.table))];
    const isSimilar = first !== topic && foldedTopic(first) === foldedTopic(topic);
    return this.#apply(destination, { type: "shared", isSimilar });
  }

  /** Whether the sink has read records for this target table before, in this task or as its committed offsets show. */
  async #hadRecords({ table, record, feed }: Destination): Promise<boolean> {
    if (this.#seen.get(table)) return true;
    const { topic } = record.origin;
    // This topic has the records of several tables, so its committed offsets say nothing about this table.
    if (this.#options.tableFormat.includes("${source.") && !feed.endsWith(` ${topic}`)) return false;
    const { length } = await this.#context.offsetRanges(topic);
    return ((await this.#context.committedOffsets?.(topic, length)) ?? []).some((offset) => (offset ?? 0) > 0);
  }

  async #absenceOf(destination: Destination, id: number): Promise<TablePresence> {
    if (!(await this.#hadRecords(destination))) return "new";
    const others = [...(await this.#states.readAll()).values()];
    return others.some((each) => each.id === id && each.topic === destination.record.origin.topic) ? "moved" : "gone";
  }

  #begin(destination: Destination, mark: ReadingMark): Promise<StoredCopy | null> {
    const { deletes, tableFormat } = this.#options;
    return this.#apply(destination, async (now) => {
      if (newsIn(now, mark) !== "snapshot") return null;
      const found = await this.#target.describe(this.#tables.nameOf(destination.table));
      const supersedes = deletes && isOnlyFeed(destination, found, tableFormat, this.#context.rawConfig);
      const table = found === null ? await this.#absenceOf(destination, mark.id) : "present";
      this.#context.log("info", `Snapshot ${mark.id} of ${shown(destination.table)} has begun`);
      return { type: "began", id: mark.id, topics: topicsOf(destination), supersedes, table };
    });
  }

  async #decide(change: Change, id: number): Promise<void> {
    await this.#apply(change, async (now) => {
      if (now.id !== id || now.snapshot?.mode !== "undecided") return null;
      // An error in preparing the tables for the snapshot is not blamed on this one record, which could then be
      // skipped. If all rows were skipped like that, the snapshot would look like that of an empty table, and the sink
      // would delete all rows at its end.
      const decision = await this.#rebuilds.decide(change, now).catch((error: Error) => {
        throw error instanceof DataError || this.#dialect.failureOf(error).isBadRecord
          ? new Misfit(error.message)
          : error;
      });
      return { type: "decided", ...decision };
    });
  }

  /**
   * If the record has a column that the sink was going to drop at the snapshot's end, drops that column now. The source
   * has then added a new column with the old name, and the old values must not stay. Returns whether the record has
   * such a column.
   */
  async #dropReused(change: Change, table: Table, { obsolete }: CopySnapshot): Promise<boolean> {
    const reused = change.fields
      .map(({ name }) => this.#target.columnOf(table, name)?.name ?? "")
      .filter((name) => obsolete.includes(name));
    if (reused.length === 0) return false;
    await this.#apply(change, async (now) => {
      const names = now.snapshot?.obsolete.filter((name) => reused.includes(name)) ?? [];
      if (names.length === 0) return null;
      await this.#rebuilds.dropColumns((await this.#target.describe(table)) ?? table, names);
      return { type: "columnsDropped", names };
    });
    return true;
  }

  /**
   * Handles a target table or helper table that is missing while a snapshot writes to it. If another task has changed
   * the target table's stored state since `planned` was read, nothing is done. If a task died while it swapped the new
   * table in, the snapshot is finished now. Otherwise a user has dropped the missing table, and the target table is
   * marked as incomplete.
   */
  async #recover(destination: Destination, planned: StoredCopy): Promise<void> {
    await this.#apply(destination, async (now) => {
      if (now.revision !== planned.revision || now.snapshot === null) return null;
      return now.snapshot.isPublishing ? this.#written(destination.table, now, now.id) : { type: "workDropped" };
    });
  }

  /**
   * Tries to end a table's snapshot, by deleting the rows that the snapshot lacks or swapping in a new table. A view
   * that depends on the table, or a long query, can block that. The task then shows the error in its status and tries
   * again later, so that the other tables are not held up.
   */
  async #tryToEnd(copy: string, state: StoredCopy): Promise<StoredCopy> {
    try {
      return (await this.#transition(copy, state, (now) => this.#written(copy, now, state.id))) ?? state;
    } catch (error) {
      if (!(error instanceof Misfit) && /^0?$/.test(this.#dialect.failureOf(error).code)) throw error;
      const problem = printable((error as Error).message, []);
      this.#blocked.set(copy, { problem, retryAtMs: performance.now() + PUBLISH_RETRY_MS });
      return state;
    }
  }

  async #written(copy: string, now: StoredCopy, id: number): Promise<CopyEvent> {
    return {
      type: "written",
      id,
      deletes: this.#options.deletes,
      hasTables: await this.#rebuilds.hasTables(copy, now),
    };
  }

  /**
   * Gives `event`, such as "a snapshot has begun", to the state machine of `destination.table`. Returns that table's
   * new snapshot state, which is also stored in the database. Null if none is stored, as when the sink lacks the
   * privilege to create its table of states.
   */
  #apply(destination: Destination, event: EventSource): Promise<StoredCopy | null> {
    return this.#applyTo(destination.table, topicsOf(destination), event);
  }

  async #applyTo(copy: string, topics: CopyTopics, event: EventSource): Promise<StoredCopy | null> {
    try {
      await this.#states.prepare(copy);
    } catch (error) {
      if (!this.#dialect.failureOf(error).isDenied) throw error;
      this.#unstored.set(copy, null);
      this.hasChanged = true;
      this.#tables.clear();
      return null;
    }
    return this.#transition(copy, { ...newCopy(topics), revision: 0 }, event);
  }

  /**
   * Applies an event to the snapshot state that the database has for the target table `copy`, or to `initial` if it has
   * none. It then makes the table changes that the state machine asks for, such as deleting rows. A database lock keeps
   * other tasks from doing the same meanwhile.
   */
  async #transition(copy: string, initial: StoredCopy, source: EventSource): Promise<StoredCopy | null> {
    const target = this.#target;
    try {
      const result = await target.exclusively(this.#tables.nameOf(copy), async () => {
        let state = (await this.#states.read([copy], "FOR UPDATE")).get(copy) ?? null;
        const now = state ?? initial;
        const save: SaveState = async (next) => {
          const revised = { ...next, revision: (state?.revision ?? Date.now()) + 1 };
          await this.#states.write(copy, revised, state === null);
          state = revised;
        };
        const event = typeof source === "function" ? await source(now, save) : source;
        if (event === null) return state;
        const step = stepCopy(now, event);
        const perform = (): Promise<void> => this.#rebuilds.perform(copy, now, step, save);
        await (event.type === "written" ? target.impatiently(perform) : perform());
        if (now.snapshot && !step.state.snapshot)
          this.#context.log("info", `Snapshot ${now.id} of ${shown(copy)} has ended`);
        return state;
      });
      return this.#cache.set(copy, result);
    } catch (error) {
      this.#cache.delete(copy);
      throw error;
    } finally {
      this.#tables.clear();
      this.hasChanged = true;
    }
  }
}
