/**
 * Tracks each *copy*: a target table that the JDBC sink keeps equal to a change capture source's table. It turns the
 * records of snapshots into events for the state machine in `copy-machine.ts`, and chooses the table that each record
 * goes to. A task plans a batch's writes with the table states in its cache, and checks in the write transaction that
 * the stored states are still the same.
 */

import type { SinkTaskContext } from "../../api/connector.ts";
import { DataError } from "../../api/errors.ts";
import type { SinkRecord, TopicPartition } from "../../api/records.ts";
import { BoundedCache } from "../../values/bounded-cache.ts";
import {
  awaitsSnapshot,
  type CopySnapshot,
  FAULTS,
  isSuperseded,
  newsIn,
  stepCopy,
  type TablePresence,
} from "../sink-support/copy-machine.ts";
import {
  beginsReading,
  FORMER_TOPIC_HEADER,
  foldedTopic,
  headerText,
  type ReadingMark,
  readingEnds,
} from "../sink-support/readings.ts";
import { unlessBad } from "../sink-support/rejections.ts";
import { type Change, type Destination, destinationOf, Misfit, shapeOf, shown } from "./changes.ts";
import { CopyFaults } from "./copy-faults.ts";
import type { StoredCopy } from "./copy-states.ts";
import { CACHED_COPIES_MAX, type CopyParts, CopyStore, type EventSource, topicsOf, UNTRACKED } from "./copy-store.ts";
import { CopyUpkeep } from "./copy-upkeep.ts";
import type { Dialect, Table, Target, TargetName } from "./dialect.ts";
import { differ, firstFeedOf, isOnlyFeed, topicOfFeed } from "./feeds.ts";
import type { SinkOptions } from "./options.ts";
import type { Tables } from "./tables.ts";

/**
 * Where a record is written: its row goes to `table`. If `keys` is set, its key also goes to that table, which collects
 * the keys of a running snapshot.
 */
export interface Route {
  readonly table: TargetName;
  readonly keys: Table | null;
}

export class Copies {
  readonly store: CopyStore;
  readonly faults: CopyFaults;
  readonly upkeep: CopyUpkeep;
  readonly #target: Target;
  readonly #tables: Tables;
  readonly #dialect: Dialect;
  readonly #options: SinkOptions;
  readonly #context: SinkTaskContext;
  readonly #feeds = new BoundedCache<string>(CACHED_COPIES_MAX);
  /** By table: the topics that the database is known to have as its feeds, each with its id. */
  readonly #registered = new BoundedCache<Map<string, string | null>>(CACHED_COPIES_MAX);
  /** The names of the change capture target tables that this task has found or created in the database. */
  readonly #seen = new BoundedCache<true>(CACHED_COPIES_MAX);
  /**
   * The errors with which a table could not be created or altered for the current batch, by table and state revision.
   * After each attempt to create or alter a table, the task plans the batch's writes again. Without this map, it would
   * repeat a failed attempt forever.
   */
  readonly #obstacles = new Map<string, Misfit>();

  constructor(parts: CopyParts) {
    this.#target = parts.target;
    this.#tables = parts.tables;
    this.#dialect = parts.dialect;
    this.#options = parts.options;
    this.#context = parts.context;
    this.store = new CopyStore(parts);
    this.faults = new CopyFaults(parts, this.store);
    this.upkeep = new CopyUpkeep(parts, this.store, this.faults);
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
    const state = this.store.cache.get(table);
    return isSuperseded(state && !state.isShared ? { ...state, supersedes: true } : null, record, mark);
  }

  isShared({ table }: Destination): boolean {
    return this.store.cache.get(table)?.isShared === true;
  }

  /**
   * Updates the table's state if the record begins, continues or ends a snapshot of the source table. Returns the state
   * that decides how the record is written, or null if the table has none.
   */
  async track(destination: Destination): Promise<StoredCopy | null> {
    const { table: copy, mark, record } = destination;
    let state = this.store.cache.get(copy);
    if (state === undefined)
      state = this.store.cache.set(copy, (await this.store.states.read([copy])).get(copy) ?? null);
    if (mark !== null && this.store.unstored.get(copy) === null) this.store.noteUnstored(destination, UNTRACKED);
    if (!destination.isCaptured || this.store.unstored.has(copy)) return state;
    if (!this.#isRegistered(destination)) state = await this.#register(destination, state);
    if (mark !== null && mark.id > (state?.id ?? 0)) state = await this.#followRename(destination, state);
    if (!state?.isShared && (await this.#hasOtherFeed(destination, state))) state = await this.#share(destination);
    if (mark === null) return state;
    if (newsIn(state, mark) === "snapshot") state = await this.#begin(destination, mark);
    if (state?.snapshot && state.id === mark.id && !state.first && beginsReading(record, mark))
      state = await this.store.apply(destination, { type: "firstRecord", id: mark.id, position: record.origin });
    const news = state && newsIn(state, mark);
    if (news === null) return state;
    const offsets = news === "end" ? await readingEnds(this.#context, record.origin.topic) : null;
    const end = offsets && { offsets, timestamp: record.timestamp ?? null };
    return this.store.apply(destination, { type: "progressed", mark, end, position: record.origin });
  }

  /**
   * Call it before a record is written to a table whose state this task has not loaded. If the table is missing from
   * the database although the sink has read records for it before, the table is marked as incomplete, because a new
   * table would lack those rows.
   */
  async checkTable(change: Change, state: StoredCopy | null): Promise<void> {
    if (!change.isCaptured || change.kind !== "write" || !this.#options.createsTables) return;
    if (state?.snapshot?.mode === "rebuild" || this.store.unstored.has(change.table)) return;
    const event = { type: "tableMissing" } as const;
    if (state !== null && stepCopy(state, event).state === state) return;
    const exists = (): Promise<boolean> => this.#target.exists(this.#tables.nameOf(change.table));
    if ((await exists()) || !(await this.#hadRecords(change))) return;
    // The check is repeated under the lock: another task may have created the table and committed offsets meanwhile.
    await this.store.apply(change, async () => ((await exists()) ? null : event));
    if (this.store.unstored.has(change.table)) this.store.noteUnstored(change, FAULTS.createdLate);
  }

  /**
   * Call it when the record's table has been found or created. If that table goes missing later, the sink marks it as
   * incomplete, because its rows are lost.
   */
  async foundTable(change: Change, state: StoredCopy | null): Promise<void> {
    if (change.isCaptured && !this.#seen.get(change.table)) {
      this.#seen.set(change.table, true);
      this.#context.noteCopy?.(change.table);
    }
    if (change.isCaptured && !this.#isRegistered(change)) await this.#register(change, state);
    if (state?.awaitsTable) await this.store.apply(change, { type: "tableCreated" });
  }

  /**
   * Chooses the tables to which the record is written. Null if there is nothing to write, or if the table's snapshot
   * state has just changed, in which case the caller plans the batch's writes again.
   * @throws Misfit if the table's definition cannot take the record
   */
  async route(change: Change, state: StoredCopy | null): Promise<Route | null> {
    const table = this.#tables.nameOf(change.table);
    if (change.kind === "truncate" && change.isCaptured) {
      const otherFeed = await this.store.otherFeedOf(change.table, change.record.origin.topic);
      if (otherFeed !== null) throw new Misfit(`The record truncates ${shown(change.table)}, but ${otherFeed}`);
    }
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
    const work = await this.#tables.find(this.store.rebuilds.workName(change.table, present, state.slot));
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
      const isReplaced = await this.store.rebuilds.recreateIfEmpty(change, now.slot).catch((error: Error) => {
        // A row security policy, or a view that depends on the empty table, can prevent its replacement.
        const isKept = error instanceof Misfit || this.#dialect.failureOf(error).isDependedOn;
        throw isKept ? new Misfit(`${misfit.message}, and ${error.message}`) : error;
      });
      if (!isReplaced) throw misfit;
      await save(now);
      return null;
    };
    try {
      await this.#oncePerBatch(change, state, () => this.store.apply(change, replace));
      return null;
    } catch (error) {
      if (error instanceof Misfit) return error;
      throw error;
    }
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
      [...(await this.store.states.readAll())].find(([, state]) => state.sourceTopic === mark.topic)?.[0];
    if (table === undefined) return;
    const destination = { table, record, mark, isCaptured: true, feed: topic };
    if (this.faults.checkName(destination) !== null) return void this.store.unstored.delete(table);
    const end = { offsets: await readingEnds(this.#context, topic), timestamp: record.timestamp ?? null };
    await this.store.apply(destination, { type: "sourceDropped", mark, end, deletes: this.#options.deletes === true });
  }

  /**
   * Records the tables that the partition's last written records went to. Releases up to 1.0.0-rc.3 recorded none, and
   * another sink must not remove the rows of a topic that is idle.
   */
  async registerWritten({ topic, partition }: TopicPartition): Promise<void> {
    const committed = (await this.#context.committedOffsets?.(topic, partition + 1))?.[partition] ?? 0;
    // The last offset may be a transaction's marker, and the one before it a tombstone.
    const offsets = [committed - 3, committed - 2, committed - 1].filter((offset) => offset >= 0);
    if (offsets.length === 0) return;
    for (const record of (await this.#context.recordsAt?.({ topic, partition }, offsets)) ?? []) {
      const destination = unlessBad(() => destinationOf(record, this.#options));
      if (destination?.isCaptured && !this.#isRegistered(destination) && this.faults.checkName(destination) === null)
        await this.#register(destination, null);
    }
  }

  /** The hot path. */
  #isRegistered({ table, record: { origin } }: Destination): boolean {
    return this.#registered.get(table)?.get(origin.topic) === this.#context.topicId(origin.topic);
  }

  /**
   * Records in the database that the record's topic feeds its table, if that exists. Returns the table's state, which
   * has a gap if the topic was created again while the sink was stopped.
   */
  async #register(destination: Destination, before: StoredCopy | null): Promise<StoredCopy | null> {
    const [copy, { topic }] = [destination.table, destination.record.origin];
    const table = await this.#tables.find(this.#tables.nameOf(copy));
    if (table === null) return before;
    let state = before;
    const onRecreated = async (): Promise<void> => {
      const [text, ends] = [
        `${topic} was created again, so records may be missing`,
        await readingEnds(this.#context, topic),
      ];
      // A running task has had that gap from the worker.
      state = await this.store.apply(destination, async (now) =>
        awaitsSnapshot(now) ? null : { type: "gap", text, atMs: Date.now(), ends, precedesState: false },
      );
    };
    try {
      await this.store.feeds.register(table, topic, onRecreated);
    } catch (error) {
      if (!this.#dialect.failureOf(error).isDenied) throw error;
      this.#context.log("info", `Other sinks cannot know that this one writes ${shown(copy)}: its user lacks CREATE`);
    }
    const topicIds = this.#registered.get(copy) ?? this.#registered.set(copy, new Map());
    topicIds.set(topic, this.#context.topicId(topic));
    return state;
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
    return this.store.apply(destination, { type: "renamed", formerTopic, topics: topicsOf(destination) });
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
    return this.store.apply(destination, { type: "shared", isSimilar });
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
    const others = [...(await this.store.states.readAll()).values()];
    return others.some((each) => each.id === id && each.topic === destination.record.origin.topic) ? "moved" : "gone";
  }

  #begin(destination: Destination, mark: ReadingMark): Promise<StoredCopy | null> {
    const { deletes, tableFormat } = this.#options;
    return this.store.apply(destination, async (now) => {
      if (newsIn(now, mark) !== "snapshot") return null;
      const found = await this.#target.describe(this.#tables.nameOf(destination.table));
      const supersedes =
        (deletes ?? found === null) &&
        isOnlyFeed(destination, found, tableFormat, this.#context.rawConfig) &&
        (await this.store.feeds.otherFeed(found, destination.record.origin.topic)) === null;
      const table = found === null ? await this.#absenceOf(destination, mark.id) : "present";
      this.#context.log("info", `Snapshot ${mark.id} of ${shown(destination.table)} has begun`);
      return { type: "began", id: mark.id, topics: topicsOf(destination), supersedes, table };
    });
  }

  async #decide(change: Change, id: number): Promise<void> {
    await this.store.apply(change, async (now) => {
      if (now.id !== id || now.snapshot?.mode !== "undecided") return null;
      // An error in preparing the tables for the snapshot is not blamed on this one record, which could then be
      // skipped. If all rows were skipped like that, the snapshot would look like that of an empty table, and the sink
      // would delete all rows at its end.
      const decision = await this.store.rebuilds.decide(change, now).catch((error: Error) => {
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
    await this.store.apply(change, async (now) => {
      const names = now.snapshot?.obsolete.filter((name) => reused.includes(name)) ?? [];
      if (names.length === 0) return null;
      await this.store.rebuilds.dropColumns((await this.#target.describe(table)) ?? table, names);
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
    await this.store.apply(destination, async (now) => {
      if (now.revision !== planned.revision || now.snapshot === null) return null;
      return now.snapshot.isPublishing ? this.upkeep.written(destination.table, now, now.id) : { type: "workDropped" };
    });
  }
}
