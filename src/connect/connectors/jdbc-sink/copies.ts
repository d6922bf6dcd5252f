/**
 * The sink's side of ADR 59: follows the readings of each copy, says where a change belongs, and remembers what could
 * not be written. A task plans with the states that it last read, and its transaction checks that they still hold.
 */

import { printable } from "../../../common/runtime/object-store/s3-errors.ts";
import type { SinkTaskContext } from "../../api/connector.ts";
import { DataError } from "../../api/errors.ts";
import type { SinkRecord } from "../../api/records.ts";
import type { TableState } from "../../api/table-state.ts";
import { BoundedCache } from "../../values/bounded-cache.ts";
import {
  FORMER_TOPIC_HEADER,
  foldedTopic,
  hasCommitted,
  headerText,
  type ReadingMark,
  readingEnds,
} from "../sink-support/readings.ts";
import { rereadRemedy } from "../sink-support/table-states.ts";
import { type Change, type Destination, destinationOf, Misfit, shapeOf, shown } from "./changes.ts";
import { type CopyReading, type CopyState, CopyStates, keyDigest, tableStateOf } from "./copy-states.ts";
import { type Dialect, OWN_COMMENT, type Table, type Target, type TargetName } from "./dialect.ts";
import { differ, firstFeedOf, isOnlyFeed, topicOfFeed } from "./feeds.ts";
import type { SinkOptions } from "./options.ts";
import { Rebuilds, type SaveState } from "./rebuilds.ts";
import type { Tables } from "./tables.ts";
import type { TopicGap } from "./topic-gaps.ts";

const CACHED_COPIES_MAX = 10_000;
const PUBLISH_RETRY_MS = 5_000;
/** With more rows that it could not take, a copy needs a new reading. */
const REJECTED_ROWS_MAX = 1000;

const NEW_READING = { obsolete: [], hasRows: false, isSpoiled: false, isPublishing: false };
const UNTRACKED = "The sink's user may not create its table of states, so a reading removes no rows";
const SHARED = "several topics or tables feed it, so a reading of one has removed no rows and changed no key";
const SIMILAR = "two topics with similar names feed it, as after a rename that only changed the case";
const ROUTED = `may keep rows that its source no longer has. Other topics may feed it too, so a reading removes rows only if its comment starts with "${OWN_COMMENT}"`;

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
  #cache = new BoundedCache<CopyState | null>(CACHED_COPIES_MAX);
  readonly #feeds = new BoundedCache<string>(CACHED_COPIES_MAX);
  /** By copy: why its reading could not be published, and when to try again. */
  readonly #blocked = new Map<string, { readonly problem: string; readonly retryAtMs: number }>();
  /**
   * The copies whose states could not be stored, for lack of a privilege or a valid name, each as the status has it.
   */
  readonly #unstored = new Map<string, TableState | null>();
  /** The source has ended some reading that is not yet published. */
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

  /** Null if the database takes the table's name. Otherwise the status names the table, and its records are skipped. */
  checkName(destination: Destination): Misfit | null {
    try {
      this.#tables.nameOf(destination.table);
      return null;
    } catch (error) {
      if (!(error instanceof DataError)) throw error;
      const step = "Change table.name.format, or rename the topic with a RegexRouter";
      this.#noteUnstored(destination, `its records are skipped. ${printable(error.message, [])}`, step);
      return new Misfit(error.message);
    }
  }

  /** Notes what the record says about its table's reading. Returns the state under which it is to be written. */
  async track(destination: Destination): Promise<CopyState | null> {
    const { table: copy, mark, record } = destination;
    let state = this.#cache.get(copy);
    if (state === undefined) state = this.#cache.set(copy, (await this.#states.read([copy])).get(copy) ?? null);
    if (mark !== null && this.#unstored.get(copy) === null) this.#noteUnstored(destination, UNTRACKED);
    if (!destination.isCaptured || this.#unstored.has(copy)) return state;
    if (mark !== null && mark.id > (state?.id ?? 0)) state = await this.#followRename(destination, state);
    if (!state?.isShared && (await this.#hasOtherFeed(destination, state))) state = await this.#share(destination);
    if (mark === null) return state;
    if (state?.isShared) return mark.phase === "last" ? this.#note(destination, SHARED) : state;
    if (mark.id > (state?.id ?? 0)) state = await this.#begin(destination, mark.id);
    if (state?.id !== mark.id || state.reading === null) return state;
    const [bringsRows, bringsEnd] = [
      mark.phase !== "done" && !state.reading.hasRows,
      mark.phase !== "open" && state.end === null,
    ];
    if (!bringsRows && !bringsEnd) return state;
    const offsets = bringsEnd ? await readingEnds(this.#context, record.origin.topic) : null;
    return this.#change(destination, async (now, save) => {
      if (now.id !== mark.id || now.reading === null) return;
      const end = now.end ?? (offsets && { offsets, timestamp: record.timestamp ?? null });
      await save({ ...now, end, reading: { ...now.reading, hasRows: now.reading.hasRows || bringsRows } });
    });
  }

  /** Whether the table's latest reading includes the record's effect. */
  isSuperseded({ mark, record }: Destination, state: CopyState | null): boolean {
    if (state === null || !state.supersedes || (mark?.id ?? 0) >= state.id) return false;
    if (state.end === null) return true;
    const isYounger = (record.timestamp ?? 0) > (state.end.timestamp ?? Infinity);
    return !isYounger && record.origin.offset < (state.end.offsets[record.origin.partition] ?? 0);
  }

  /** Null if there is nothing to write, or if the state has changed and the batch is planned again. @throws Misfit */
  async route(change: Change, state: CopyState | null): Promise<Route | null> {
    const table = this.#tables.nameOf(change.table);
    // Its key is invented, and it only shows the columns of an empty table.
    const isInvented = change.kind === "delete" && change.mark?.phase === "last";
    const reading = state?.reading ?? null;
    if (state === null || reading === null || reading.mode === "upsert" || reading.mode === "fresh")
      return isInvented ? null : { table, keys: null };
    if (reading.mode === "undecided") {
      if (reading.isSpoiled) return isInvented ? null : { table, keys: null };
      const first = isInvented ? shapeOf(change, this.#options) : change;
      if (first?.kind === "write") await this.#decide(first, state.id);
      return null;
    }
    if (isInvented) return null;
    const present = await this.#tables.find(table);
    const work = await this.#tables.find(this.#rebuilds.workName(change.table, present, state.slot));
    if (work === null || (present === null && reading.mode === "merge")) {
      await this.#recover(change, state);
      return null;
    }
    if (reading.mode === "rebuild") return { table: work, keys: null };
    if (reading.obsolete.length > 0 && (await this.#dropReused(change, present as Table, reading))) return null;
    return { table, keys: work };
  }

  /** Returns false if the table was replaced instead, so that the change fits now. */
  async misfit(
    destination: Destination,
    change: Change | null,
    state: CopyState | null,
    { message }: Misfit,
  ): Promise<boolean> {
    const { mark } = destination;
    const trouble = `Records of ${shown(destination.table)} are skipped. ${printable(message, [])}`;
    if (this.#unstored.has(destination.table)) {
      this.#noteUnstored(destination, `${trouble}. ${UNTRACKED}`);
      return true;
    }
    let isReplaced = false;
    // Different messages can alternate, so the first one stands.
    if (state?.trouble?.startsWith("Records of") && state.reading?.isSpoiled !== false) return true;
    const step = async (now: CopyState, save: SaveState): Promise<void> => {
      // The record was judged by an outdated state, and is planned again.
      if (now.revision !== (state?.revision ?? 0)) return;
      // The reading of an empty table has not always shown its columns.
      if (
        change?.kind === "write" &&
        now.reading === null &&
        now.trouble === null &&
        mark?.id === now.id &&
        !now.isShared
      )
        isReplaced = await this.#rebuilds.recreateIfEmpty(change, now.slot);
      if (isReplaced) return save(now);
      this.#context.log("warn", trouble);
      await save({ ...now, trouble, reading: now.reading && { ...now.reading, isSpoiled: true } });
    };
    try {
      await this.#change(destination, step);
    } catch (error) {
      // A policy or a view keeps the empty table from being replaced.
      if (change === null || !(error instanceof Misfit || this.#dialect.failureOf(error).isDependedOn)) throw error;
      return this.misfit(destination, null, state, new Misfit(`${message}, and ${(error as Error).message}`));
    }
    return !isReplaced;
  }

  /**
   * Notes a row that the table cannot take, until a later change of it is written. False if the copy's state cannot be
   * stored, so that the row would be forgotten.
   */
  async reject(destination: Destination, { message }: Error): Promise<boolean> {
    const { table: copy, record } = destination;
    const [key, known] = [keyDigest(record), this.#cache.get(copy)];
    if (known?.rejected?.keys.includes(key) || (known?.trouble && known.reading?.isSpoiled !== false)) return true;
    const { topic, partition, offset } = record.origin;
    const reason = `${printable(message, [])}, at offset ${offset} of ${topic}-${partition}`;
    this.#context.log("warn", `A row of ${shown(copy)} is skipped. ${reason}`);
    const state = await this.#change(destination, async (now, save) => {
      if (this.isSuperseded(destination, now)) return;
      const keys = [...new Set(now.rejected?.keys).add(key)];
      if (keys.length <= REJECTED_ROWS_MAX) return save({ ...now, rejected: { keys, reason } });
      const trouble = `Records of ${shown(copy)} are skipped. ${reason}`;
      await save({ ...now, rejected: undefined, trouble, reading: now.reading && { ...now.reading, isSpoiled: true } });
    });
    return state !== null;
  }

  /** Call it when a whole later version of a rejected row, or its deletion, is committed. */
  async repaired(destination: Destination): Promise<void> {
    const key = keyDigest(destination.record);
    await this.#change(destination, async (now, save) => {
      if (now.rejected === undefined) return;
      const keys = now.rejected.keys.filter((each) => each !== key);
      await save({ ...now, rejected: keys.length === 0 ? undefined : { ...now.rejected, keys } });
    });
  }

  /**
   * Notes missed records in the state of the topic's copy. Otherwise the rest of a reading would pass for the whole
   * table, and remove the other rows. `record` is one of that topic. False if the copy is not known yet.
   */
  async missed({ topic, reason, atMs }: TopicGap, record: SinkRecord | undefined): Promise<boolean> {
    const step = async (now: CopyState, save: SaveState): Promise<void> => {
      if (now.id > atMs) return;
      // The end offsets may be those of a deleted topic. The next record brings new ones.
      const spoiled = now.reading && { reading: { ...now.reading, isSpoiled: true }, end: null };
      await save({ ...now, ...spoiled, trouble: reason, gapMs: atMs });
    };
    const destination = record && destinationOf(record, this.#options);
    if (destination) {
      if (!destination.isCaptured || this.checkName(destination) !== null) return true;
      if ((await this.#change(destination, step)) === null) this.#noteUnstored(destination, reason);
      return true;
    }
    const fed = [...(await this.#states.readAll())].filter(([, state]) => state.topic === topic);
    for (const [copy, state] of fed) await this.#transition(copy, state, step);
    return fed.length > 0;
  }

  /**
   * The source table is gone, so its reading never ends. The copy stays, and the reading's late records are skipped.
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
    await this.#change(destination, async (now, save) => {
      if (now.id >= mark.id || now.isShared || now.sourceTopic !== mark.topic) return;
      const supersedes = now.id === 0 ? this.#options.deletes : now.supersedes;
      await save({ ...now, id: mark.id, reading: null, supersedes, end, trouble: null, rejected: undefined });
      await this.#rebuilds.dropWork(table);
    });
  }

  /**
   * In the transaction, before its writes: whether the states that exist are still those of the plan. They then
   * stay so.
   * After its writes: whether the other copies still have none. A reading that has written one of these rows has one.
   */
  async areCurrent(planned: ReadonlyMap<string, CopyState | null>, isBefore: boolean): Promise<boolean> {
    const copies = [...planned].filter(([, state]) => (state !== null) === isBefore).map(([copy]) => copy);
    const states = await this.#states.read(copies, this.#target.shareLock);
    return copies.every((copy) => states.get(copy)?.revision === planned.get(copy)?.revision);
  }

  /** Publishes the readings that all tasks have written. Returns the copies that are not complete. */
  async upkeep(): Promise<TableState[]> {
    const states = await this.#states.readAll();
    for (const [copy, state] of states) {
      // A reading that lacks a rejected row would remove that row from the copy.
      if (state.reading === null || state.end === null || state.rejected !== undefined) continue;
      // The task that publishes sees the progress of the others only in their committed offsets.
      this.#context.requestCommit();
      if (performance.now() < (this.#blocked.get(copy)?.retryAtMs ?? 0)) continue;
      if (
        (await hasCommitted(this.#context, state.topic, state.end.offsets)) &&
        (await this.#hasDrained(state.formerTopic))
      )
        states.set(copy, await this.#tryToEnd(copy, state));
    }
    const reading = [...states].filter(([, state]) => state.reading !== null);
    for (const copy of this.#blocked.keys()) if (!states.get(copy)?.reading) this.#blocked.delete(copy);
    [this.isBusy, this.hasChanged] = [reading.some(([, { end, rejected }]) => end !== null && !rejected), false];
    this.#context.setMetric("RebuildingTables", reading.length);
    const stored = [...states].map(([copy, state]) => tableStateOf(copy, state, this.#blocked.get(copy)?.problem));
    return [...stored, ...this.#unstored.values()].filter((each) => each !== null);
  }

  #noteUnstored(
    { table, mark, record }: Destination,
    reason: string,
    step = "Grant the sink's user CREATE, restart the task",
  ): void {
    const topic = mark?.topic ?? record.origin.topic;
    this.hasChanged ||= !this.#unstored.get(table);
    this.#unstored.set(table, { table, topic, state: "incomplete", reason, remedy: rereadRemedy(topic, step) });
  }

  async #hasDrained(topic: string | undefined): Promise<boolean> {
    return topic === undefined || hasCommitted(this.#context, topic, await readingEnds(this.#context, topic));
  }

  /** At a new reading: if the source says that the table's first feed is gone, this topic takes the table over. */
  async #followRename(destination: Destination, state: CopyState | null): Promise<CopyState | null> {
    const { table: copy, record } = destination;
    const formerTopic = headerText(record.headers, FORMER_TOPIC_HEADER);
    if (formerTopic === null || formerTopic === state?.formerTopic) return state;
    const table = await this.#tables.find(this.#tables.nameOf(copy));
    if (topicOfFeed(firstFeedOf(table)) !== formerTopic) return state;
    return this.#change(destination, (now, save) => {
      const isShared = now.isShared && now.trouble !== SIMILAR;
      return save({
        ...now,
        formerTopic,
        isShared,
        topic: record.origin.topic,
        sourceTopic: destination.mark?.topic ?? now.sourceTopic,
      });
    });
  }

  async #hasOtherFeed({ table: copy, feed, mark, record }: Destination, state: CopyState | null): Promise<boolean> {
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

  #share(destination: Destination): Promise<CopyState | null> {
    return this.#change(destination, async (now, save) => {
      const [topic, first = topic] = [destination.record.origin.topic, topicOfFeed(this.#feeds.get(destination.table))];
      const isAccident = first !== topic && foldedTopic(first) === foldedTopic(topic);
      const trouble = isAccident ? SIMILAR : now.reading === null ? now.trouble : SHARED;
      await save({ ...now, isShared: true, reading: null, supersedes: false, trouble });
      await this.#rebuilds.dropWork(destination.table);
    });
  }

  async #note(destination: Destination, trouble: string): Promise<CopyState | null> {
    const state = this.#cache.get(destination.table) ?? null;
    return state?.trouble ? state : this.#change(destination, (now, save) => save({ ...now, trouble }));
  }

  #begin(destination: Destination, id: number): Promise<CopyState | null> {
    const { table: copy, record, mark } = destination;
    return this.#change(destination, async (now, save) => {
      if (now.id >= id || now.isShared) return;
      const table = await this.#target.describe(this.#tables.nameOf(copy));
      const supersedes =
        this.#options.deletes && isOnlyFeed(destination, table, this.#options.tableFormat, this.#context.rawConfig);
      const isSpoiled = id <= (now.gapMs ?? 0);
      const reading: CopyReading = { ...NEW_READING, isSpoiled, mode: supersedes ? "undecided" : "upsert" };
      const topics = { topic: record.origin.topic, sourceTopic: mark?.topic ?? record.origin.topic };
      await save({
        ...now,
        ...topics,
        id,
        reading,
        supersedes,
        end: null,
        rejected: undefined,
        slot: now.slot === 0 ? 1 : 0,
      });
      await this.#rebuilds.dropWork(copy);
      this.#context.log("info", `Reading ${id} of ${shown(copy)} has begun`);
    });
  }

  async #decide(change: Change, id: number): Promise<void> {
    await this.#change(change, async (now, save) => {
      if (now.id !== id || now.reading?.mode !== "undecided") return;
      // A reading that stays undecided is that of an empty table, so its first row cannot just be a bad record.
      const decision = await this.#rebuilds.decide(change, now).catch((error: Error) => {
        throw error instanceof DataError || this.#dialect.failureOf(error).isBadRecord
          ? new Misfit(error.message)
          : error;
      });
      await save({ ...now, reading: { ...now.reading, ...decision } });
    });
  }

  /** The source has a new column with the name of one that it dropped, whose values must not stay. */
  async #dropReused(change: Change, table: Table, { obsolete }: CopyReading): Promise<boolean> {
    const reused = change.fields
      .map(({ name }) => this.#target.columnOf(table, name)?.name ?? "")
      .filter((name) => obsolete.includes(name));
    if (reused.length === 0) return false;
    await this.#change(change, async (now, save) => {
      const names = now.reading?.obsolete.filter((name) => reused.includes(name)) ?? [];
      if (now.reading === null || names.length === 0) return;
      await this.#rebuilds.dropColumns((await this.#target.describe(table)) ?? table, names);
      await save({
        ...now,
        reading: { ...now.reading, obsolete: now.reading.obsolete.filter((name) => !names.includes(name)) },
      });
    });
    return true;
  }

  /** A table of the reading is missing: another task has moved on or died while publishing, or the user dropped it. */
  async #recover(destination: Destination, planned: CopyState): Promise<void> {
    await this.#change(destination, async (now, save) => {
      if (now.revision !== planned.revision || now.reading === null) return;
      if (now.reading.isPublishing) return this.#end(destination.table, now, save);
      const trouble = `A table for the reading of ${shown(destination.table)} was dropped`;
      await save({ ...now, trouble, reading: { ...now.reading, mode: "fresh", isSpoiled: true } });
    });
  }

  /** A view or a long query can keep one table from being published, which must not stop the others. */
  async #tryToEnd(copy: string, state: CopyState): Promise<CopyState> {
    try {
      const ended = await this.#transition(copy, state, (now, save) =>
        this.#target.impatiently(async () => {
          if (now.id === state.id && now.reading !== null && !now.rejected) await this.#end(copy, now, save);
        }),
      );
      return ended ?? state;
    } catch (error) {
      if (!(error instanceof Misfit) && /^0?$/.test(this.#dialect.failureOf(error).code)) throw error;
      const problem = printable((error as Error).message, []);
      this.#blocked.set(copy, { problem, retryAtMs: performance.now() + PUBLISH_RETRY_MS });
      return state;
    }
  }

  async #end(copy: string, state: CopyState, save: SaveState): Promise<void> {
    const { mode, hasRows, isSpoiled } = state.reading as CopyReading;
    const ended = {
      ...state,
      reading: null,
      trouble: null,
      ...(mode === "rebuild" && !isSpoiled && { formerTopic: undefined }),
    };
    if (isSpoiled) await save({ ...ended, trouble: state.trouble });
    else if (!hasRows && mode !== "fresh")
      await save({ ...ended, trouble: `The sink has missed a reading of ${shown(copy)}` });
    else if (mode === "upsert" && this.#options.deletes) await save({ ...ended, trouble: `${shown(copy)} ${ROUTED}` });
    else await this.#rebuilds.publish(copy, state, ended, save);
    await this.#rebuilds.dropWork(copy);
    this.#context.log("info", `Reading ${state.id} of ${shown(copy)} has ended`);
  }

  async #change(
    { table: copy, record, mark }: Destination,
    step: (now: CopyState, save: SaveState) => Promise<void>,
  ): Promise<CopyState | null> {
    const topics = { topic: record.origin.topic, sourceTopic: mark?.topic ?? record.origin.topic };
    const first = { id: 0, reading: null, supersedes: false, end: null, isShared: false, trouble: null, revision: 0 };
    try {
      await this.#states.prepare(copy);
    } catch (error) {
      if (!this.#dialect.failureOf(error).isDenied) throw error;
      this.#unstored.set(copy, null);
      this.hasChanged = true;
      this.#tables.clear();
      return null;
    }
    return this.#transition(copy, { ...topics, ...first, slot: 0 }, step);
  }

  /** Runs a step with the copy's present state, or `initial` if it has none, while no other task runs one. */
  async #transition(
    copy: string,
    initial: CopyState,
    step: (now: CopyState, save: SaveState) => Promise<void>,
  ): Promise<CopyState | null> {
    const target = this.#target;
    try {
      const result = await target.exclusively(this.#tables.nameOf(copy), async () => {
        let state = (await this.#states.read([copy], "FOR UPDATE")).get(copy) ?? null;
        await step(state ?? initial, async (next) => {
          const revised = { ...next, revision: (state?.revision ?? Date.now()) + 1 };
          await this.#states.write(copy, revised, state === null);
          state = revised;
        });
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
