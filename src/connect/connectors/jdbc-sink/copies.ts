/**
 * The driver of `copy-machine.ts` for a database: it turns records and what it finds there into events, and stores the
 * results. A task plans with the states that it last read, and its transaction checks that they still hold.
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
/** Stands in the remedy for a table of which the task has had no record. */
const UNKNOWN_TOPICS: CopyTopics = { topic: "", sourceTopic: "TOPIC" };
const UNTRACKED = "The sink's user may not create its table of states, so a snapshot removes no rows";

/** An event, or what finds it from the present state while no other task can change that. Null for none. */
type EventSource = CopyEvent | ((now: StoredCopy, save: SaveState) => Promise<CopyEvent | null>);

function topicsOf({ record: { origin }, mark }: Destination): CopyTopics {
  return { topic: origin.topic, sourceTopic: mark?.topic ?? origin.topic };
}

/** Where a change goes: to `table`, and its key also to `keys`. */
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
  /** Null for a copy that has no state. */
  #cache = new BoundedCache<StoredCopy | null>(CACHED_COPIES_MAX);
  readonly #feeds = new BoundedCache<string>(CACHED_COPIES_MAX);
  /** The copies whose tables this task has seen. */
  readonly #seen = new BoundedCache<true>(CACHED_COPIES_MAX);
  /** The same copies, by the quoted names of their tables. */
  readonly #owners = new BoundedCache<CopyTopics & { readonly copy: string }>(CACHED_COPIES_MAX);
  /** By copy: why its snapshot could not be published, and when to try again. */
  readonly #blocked = new Map<string, { readonly problem: string; readonly retryAtMs: number }>();
  /**
   * The copies whose states could not be stored, for lack of a privilege or a valid name, each as the status has it.
   */
  readonly #unstored = new Map<string, TableState | null>();
  /**
   * By copy and revision of its state: why its table could not be changed for a record of the present batch. Each
   * attempt makes the writer plan the batch again, so there must be only one.
   */
  readonly #obstacles = new Map<string, Misfit>();
  /** The source has ended some snapshot that is not yet published. */
  isBusy = false;
  /** This task has changed a state since the last upkeep. */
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
   * Whether the source has taken a snapshot since the record, which has the record's row if that still exists. Unlike
   * `isSuperseded`, this also holds for a sink that ignores deletes, whose snapshots remove no rows.
   */
  isReadAgain({ table, record, mark }: Destination): boolean {
    const state = this.#cache.get(table);
    return isSuperseded(state && !state.isShared ? { ...state, supersedes: true } : null, record, mark);
  }

  isShared({ table }: Destination): boolean {
    return this.#cache.get(table)?.isShared === true;
  }

  /** Lets a later task notice that the topic of a paused record was deleted and created again. */
  async notePause(destination: Destination): Promise<void> {
    const { topic, partition, offset } = destination.record.origin;
    const topicId = this.#context.topicId(topic);
    if (topicId === null || this.#cache.get(destination.table)?.pausedAt || this.#unstored.has(destination.table))
      return;
    if (this.checkName(destination) === null)
      await this.#apply(destination, { type: "paused", at: { topic, partition, offset, topicId } });
  }

  /** Notes that a late change in the table of `cause` is about to change rows of this table. */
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

  /** Null if the database takes the table's name. */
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

  /** Notes what the record says about its table's snapshot. Returns the state under which it is to be written. */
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

  /** Call it before a change is written whose table is not cached. A table that is created now may lack older rows. */
  async checkTable(change: Change, state: StoredCopy | null): Promise<void> {
    if (!change.isCaptured || change.kind !== "write" || !this.#options.createsTables) return;
    if (state?.snapshot?.mode === "rebuild" || this.#unstored.has(change.table)) return;
    const event = { type: "tableMissing" } as const;
    if (state !== null && stepCopy(state, event).state === state) return;
    const exists = (): Promise<boolean> => this.#target.exists(this.#tables.nameOf(change.table));
    if ((await exists()) || !(await this.#hadRecords(change))) return;
    // Another task may have created the table, and committed its records, meanwhile.
    await this.#apply(change, async () => ((await exists()) ? null : event));
    if (this.#unstored.has(change.table)) this.#noteUnstored(change, FAULTS.createdLate);
  }

  /** Call it when the table for a change has been found or created. */
  async foundTable(change: Change, state: StoredCopy | null, table: Table): Promise<void> {
    if (change.isCaptured && !this.#seen.get(change.table)) {
      this.#seen.set(change.table, true);
      this.#owners.set(table.quotedName, { ...topicsOf(change), copy: change.table });
      this.#context.noteCopy?.(change.table);
    }
    if (state?.awaitsTable) await this.#apply(change, { type: "tableCreated" });
  }

  /** Null if there is nothing to write, or if the state has changed and the batch is planned again. @throws Misfit */
  async route(change: Change, state: StoredCopy | null): Promise<Route | null> {
    const table = this.#tables.nameOf(change.table);
    // Its key is invented, and it only shows the columns of an empty table.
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
   * The snapshot of an empty table has not always shown its columns. Returns what is still in the change's way, or null
   * if the table was replaced or its state has changed, so that the batch is planned again.
   */
  async replaceIfEmpty(change: Change, state: StoredCopy | null, misfit: Misfit): Promise<Misfit | null> {
    const isComplete = state !== null && state.snapshot === null && state.fault === null && !state.isShared;
    if (change.kind !== "write" || !isComplete || change.mark?.id !== state.id) return misfit;
    const replace: EventSource = async (now, save) => {
      if (now.revision !== state.revision) return null;
      const isReplaced = await this.#rebuilds.recreateIfEmpty(change, now.slot).catch((error: Error) => {
        // A policy or a view keeps the empty table from being replaced.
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

  /** Notes that the table's definition makes the sink skip records. */
  async skipped(destination: Destination, state: StoredCopy | null, { message }: Misfit): Promise<void> {
    const text = `Records of ${shown(destination.table)} are skipped. ${printable(message, [])}`;
    if (this.#unstored.has(destination.table)) return this.#noteUnstored(destination, `${text}. ${UNTRACKED}`);
    // Different messages can alternate, so the first one stands.
    if (standingFault(state)?.code === "skipped") return;
    await this.#apply(destination, async (now) => {
      // The record was judged by an outdated state, and is planned again.
      if (now.revision !== (state?.revision ?? 0)) return null;
      this.#context.log("warn", text);
      return { type: "skipped", text };
    });
  }

  /**
   * Notes rows of one copy that it cannot take in full, until later changes of them are written. False if the copy's
   * state cannot be stored, so that the rows would be forgotten.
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

  /** Call it when a whole later version of a rejected row, or its deletion, is committed. */
  async repaired(destination: Destination): Promise<void> {
    await this.#apply(destination, { type: "repaired", key: keyDigest(destination.record) });
  }

  /**
   * Notes missed records in the state of the topic's copy. Otherwise the rest of a snapshot would pass for the whole
   * table, and remove the other rows. `record` is one of that topic. False if the copy is not known yet.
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
   * The source table is gone, so its snapshot never ends. The copy stays, and the snapshot's late records are skipped.
   */
  async abandon(record: SinkRecord, mark: ReadingMark): Promise<void> {
    const { topic } = record.origin;
    // A tombstone names no table if the name comes from the envelope.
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
   * In the transaction, before its writes: whether the states that exist are still those of the plan. They then
   * stay so.
   * After its writes: whether the other copies still have none. A snapshot that has written one of these rows has one.
   */
  async areCurrent(planned: ReadonlyMap<string, StoredCopy | null>, isBefore: boolean): Promise<boolean> {
    const copies = [...planned].filter(([, state]) => (state !== null) === isBefore).map(([copy]) => copy);
    const states = await this.#states.read(copies, this.#target.shareLock);
    return copies.every((copy) => states.get(copy)?.revision === planned.get(copy)?.revision);
  }

  /** Publishes the snapshots that all tasks have written. Returns the copies that are not complete. */
  async upkeep(): Promise<TableState[]> {
    const states = await this.#states.readAll();
    for (const [copy, state] of states) if (state.pausedAt) states.set(copy, await this.#followPause(copy, state));
    for (const [copy, state] of states) {
      if (state.end === null || !awaitsTasks(state)) continue;
      // The task that publishes sees the progress of the others only in their committed offsets.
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

  /** Forgets the paused record once it is committed. If its topic was created again before that, it is lost. */
  async #followPause(copy: string, state: StoredCopy): Promise<StoredCopy> {
    const { topic, partition, offset, topicId } = state.pausedAt as PausedRecord;
    if ((this.#context.topicId(topic) ?? topicId) !== topicId) {
      const text = `in ${topic}-${partition}, the topic was created again while it was paused`;
      const ends = await readingEnds(this.#context, topic);
      await this.#transition(copy, state, { type: "gap", text, atMs: Date.now(), ends, precedesState: false });
    } else {
      const committed = await this.#context.committedOffsets?.(topic, partition + 1);
      // Only a task that reads the topic knows whether these offsets are of the same one.
      if (this.#context.topicId(topic) === null || (committed?.[partition] ?? 0) <= offset) return state;
    }
    return (await this.#transition(copy, state, { type: "paused", at: undefined })) ?? state;
  }

  /** The copy that has this table. Another task may write it, so as a last resort it is named like its parent. */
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

  /** At a new snapshot: if the source says that the table's first feed is gone, this topic takes the table over. */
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
    // Another task may have replaced the table since.
    if (first === undefined || differ(first, feed))
      first = this.#feeds.set(copy, firstFeedOf(await this.#tables.find(this.#tables.nameOf(copy))) ?? first ?? feed);
    return differ(first, feed) && topicOfFeed(first) !== state?.formerTopic;
  }

  #share(destination: Destination): Promise<StoredCopy | null> {
    const [topic, first = topic] = [destination.record.origin.topic, topicOfFeed(this.#feeds.get(destination.table))];
    const isSimilar = first !== topic && foldedTopic(first) === foldedTopic(topic);
    return this.#apply(destination, { type: "shared", isSimilar });
  }

  /** Whether the sink has read records for this copy before. */
  async #hadRecords({ table, record, feed }: Destination): Promise<boolean> {
    if (this.#seen.get(table)) return true;
    const { topic } = record.origin;
    // One topic has the records of several tables, so its offsets say nothing about this one.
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
      // A snapshot that stays undecided is that of an empty table, so its first row cannot just be a bad record.
      const decision = await this.#rebuilds.decide(change, now).catch((error: Error) => {
        throw error instanceof DataError || this.#dialect.failureOf(error).isBadRecord
          ? new Misfit(error.message)
          : error;
      });
      return { type: "decided", ...decision };
    });
  }

  /** The source has a new column with the name of one that it dropped, whose values must not stay. */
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

  /** A table of the snapshot is missing: another task has moved on or died while publishing, or the user dropped it. */
  async #recover(destination: Destination, planned: StoredCopy): Promise<void> {
    await this.#apply(destination, async (now) => {
      if (now.revision !== planned.revision || now.snapshot === null) return null;
      return now.snapshot.isPublishing ? this.#written(destination.table, now, now.id) : { type: "workDropped" };
    });
  }

  /** A view or a long query can keep one table from being published, which must not stop the others. */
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

  /** Null if the copy has no state afterwards, as when that cannot be stored. */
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

  /** Applies an event to the copy's present state, or `initial` if it has none, while no other task does so. */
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
