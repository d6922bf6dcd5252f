/** Commits a task's records to one table, exactly once: the rows, and their offsets, in one snapshot. */
import { assert } from "../../../../../base/assert.ts";
import type { RestoredFrom } from "../../../../common/config/restored-from.ts";
import type { TableState } from "../../../api/table-state.ts";
import type { Properties } from "../format/metadata.ts";
import type { TableOptions } from "../settings.ts";
import { ORPHAN_AGE_MS } from "../table/cleaner.ts";
import { Deletes } from "../table/deletes.ts";
import type { EndOffsets } from "../table/key-log-files.ts";
import {
  type PartitionProgress,
  type Progress,
  progressIn,
  progressNameOf,
  topicOfPartition,
  topicsNameOf,
  writingTopicsIn,
} from "../table/progress.ts";
import { COPY_OF, CREATED_BY, ONLY_CONNECTOR } from "../table/properties.ts";
import { nextSnapshot } from "../table/snapshots.ts";
import { hasState, stateOf } from "../table/state.ts";
import type { Attempt, Table } from "../table/table.ts";
import { Batch } from "./batch.ts";
import { Claims, hasOtherTopic, type Partitions, StaleBatch } from "./claims.ts";
import { type Arrival, type Obstacle, Rebuilder } from "./rebuilder.ts";
import { RowWriter } from "./row-writer.ts";
import { Upkeep } from "./upkeep.ts";

/** The files of an older batch are looked up before its commit: another engine may have taken them for orphans. */
const UNCHECKED_AGE_MS = 600_000;

const goesBack = (before: PartitionProgress | undefined, after: PartitionProgress | undefined): boolean =>
  (after?.offset ?? 0) < (before?.offset ?? 0);

export class TableWriter {
  readonly table: Table;
  readonly rows: RowWriter;
  readonly upkeep: Upkeep;
  readonly rebuilder: Rebuilder;
  claims: Claims;
  /** That of all tasks, as of the last `readState`. */
  progress: Progress = {};
  readonly #options: TableOptions;
  /** With upserts, and a route field or transforms: the topics that the table has recorded as having rows in it. */
  readonly #writingTopics = new Set<string>();
  /** Those that it has yet to record. */
  readonly #newTopics = new Set<string>();
  /** The topics that the connector has claimed in the table. */
  #claimedTopics = new Set<string>();
  #hasOtherConnectors = false;
  /** The offsets of a commit that has failed, and may still have taken effect. */
  #unconfirmed: Progress | null = null;
  /** Something has failed since the batch began, so another engine may have had the time to remove its files. */
  #wasInterrupted = false;

  constructor(table: Table, options: TableOptions, warn: (message: string) => void) {
    const deletes = new Deletes(table);
    this.table = table;
    this.#options = options;
    this.claims = new Claims(table.name);
    this.rows = new RowWriter(table, deletes, options, warn);
    this.upkeep = new Upkeep(table, deletes);
    this.rebuilder = new Rebuilder(table, options, this);
  }

  /** For the task's status. Null if the table is not known to differ from its source. */
  get state(): TableState | null {
    const { state } = this.rebuilder;
    if (state !== null || !this.rows.isKeyless) return state;
    const [topic = ""] = [...this.#writingTopics, ...this.#claimedTopics];
    const reason = "its source has no key, so inserts are appended, and updates and deletes cannot be applied";
    return {
      table: this.table.name,
      topic,
      state: "incomplete",
      reason,
      remedy: "Give the source table a primary key",
    };
  }

  get batch(): Batch | null {
    return this.rows.batch;
  }

  get hasDeclaredTypes(): boolean {
    return this.#options.declaredTypes.size > 0;
  }

  /** The topics that the connector's tasks have claimed in the table. */
  get claimedTopics(): ReadonlySet<string> {
    return this.#claimedTopics;
  }

  /** Its outcome must be known before the batch takes more rows. */
  get hasUnconfirmedCommit(): boolean {
    return this.#unconfirmed !== null;
  }

  /**
   * Fences the earlier owners of those partitions that this writer does not have yet. Returns the partitions of which
   * the table has records that a restore has not brought back.
   */
  async claim(
    partitions: Partitions,
    restoredFrom: (topic: string) => Promise<RestoredFrom | null>,
  ): Promise<string[]> {
    const added = new Map([...partitions].filter(([name]) => this.claims.get(name) === undefined));
    if (added.size === 0) return [];
    let claimed: Progress = {};
    const ahead = new Set<string>();
    await this.table.commit(async () => {
      const state = await this.readState();
      const origins = new Map<string, RestoredFrom | null>();
      for (const [name, topicId] of added) {
        const topic = topicOfPartition(name);
        if (hasOtherTopic(this.progress[name], topicId) && !origins.has(topic))
          origins.set(topic, await restoredFrom(topic));
      }
      claimed = this.claims.toClaim(added, this.progress, origins);
      const { readingId } = this.table;
      for (const [name, entry] of Object.entries(claimed)) {
        const isUnrepaired = this.progress[name]?.aheadAtReading === readingId;
        const isLowered = goesBack(this.progress[name], entry);
        if (isLowered || isUnrepaired) claimed = { ...claimed, [name]: { ...entry, aheadAtReading: readingId } };
        if (isLowered || (isUnrepaired && !this.rebuilder.missed.isAwaitingSnapshot)) ahead.add(name);
      }
      return await nextSnapshot(this.table, { operation: "append", state: this.#withProgress(state, claimed) });
    });
    this.claims.claimed(claimed);
    for (const name of added.keys()) this.#claimedTopics.add(topicOfPartition(name));
    return [...ahead];
  }

  /** The table's state. The writer learns from it which topics the table's rows are of. */
  async readState(): Promise<Properties> {
    const state = await stateOf(this.table);
    const { connector } = this.#options;
    this.progress = progressIn(state, connector);
    this.#hasOtherConnectors = Object.keys(state).some(
      (name) => name.startsWith(progressNameOf("")) && name !== progressNameOf(connector),
    );
    for (const topic of writingTopicsIn(state, connector)) this.#writingTopics.add(topic);
    for (const name of Object.keys(this.progress)) this.#claimedTopics.add(topicOfPartition(name));
    return state;
  }

  /** Call it before a record is written that is news to the rebuilder. @throws DataError */
  async followReading(arrival: Arrival): Promise<void> {
    // The batch has only records from before the new reading, so it is dropped, and its offsets count as skipped.
    if (await this.rebuilder.follow(arrival)) this.rows.batch = null;
  }

  /** A rebuild removes every row that the reading lacks, so the table must have no rows but those of its topic. */
  obstacleTo(topic: string): Obstacle | null {
    const { connector, upserts, isRouted } = this.#options;
    const { properties = {} } = this.table.metadata;
    const { [COPY_OF]: copied, [CREATED_BY]: creator } = properties;
    if (!upserts) return { reason: "the sink only appends", remedy: null };
    if (isRouted) return { reason: "a route field chooses the tables", remedy: null };
    if (this.#hasOtherConnectors && properties[ONLY_CONNECTOR] !== connector) {
      return {
        reason: "another connector has written to it",
        remedy: `let the sink delete that connector's rows by setting the table property ${ONLY_CONNECTOR} to ${connector}`,
      };
    }
    const isOnly = (topics: ReadonlySet<string>): boolean => topics.size === Number(topics.has(topic));
    // With transforms, a task claims all its partitions in each table, also those that have no records for it.
    const hasOtherRows = this.#options.recordsTopics
      ? !isOnly(this.#writingTopics) || !isOnly(this.#newTopics)
      : !isOnly(this.#claimedTopics);
    if (hasOtherRows || (copied ?? topic) !== topic) return { reason: "several topics go to it", remedy: null };
    if (copied === topic || (creator === connector && isOnly(this.#claimedTopics))) return null;
    return {
      reason: creator === connector ? "it may have rows of other topics" : "the sink has not created it",
      remedy: `let the sink replace its rows and columns by setting the table property ${COPY_OF} to ${topic}`,
    };
  }

  wroteRowOf(topic: string): void {
    if (this.#options.recordsTopics && !this.#writingTopics.has(topic)) this.#newTopics.add(topic);
  }

  /** Whether the table has rows of the topic. Null if no topic is recorded, and several may have written it. */
  hasRowsOf(topic: string): boolean | null {
    if (this.#writingTopics.has(topic) || this.#newTopics.has(topic)) return true;
    if (this.#writingTopics.size + this.#newTopics.size > 0) return false;
    return this.#claimedTopics.has(topic) && (this.#claimedTopics.size === 1 || null);
  }

  /** Lets the other tasks know of the topics that have begun to write rows. */
  async recordTopics(): Promise<void> {
    if (this.#newTopics.size === 0) return;
    await this.table.commit(async () => {
      const state = await this.readState();
      if (this.#newTopics.isSubsetOf(this.#writingTopics)) return null;
      const topics = JSON.stringify([...this.#writingTopics.union(this.#newTopics)].sort());
      const changed = { ...state, [topicsNameOf(this.#options.connector)]: topics };
      return await nextSnapshot(this.table, { operation: "append", state: changed });
    });
    for (const topic of this.#newTopics) this.#writingTopics.add(topic);
    this.#newTopics.clear();
  }

  /**
   * For a writer without a batch, which would not notice a rollback otherwise. It puts the state on top of another
   * engine's snapshots while it can still follow them back to the sink's. @throws StaleBatch
   */
  async check(): Promise<void> {
    await this.table.commit(async () => {
      const state = await this.readState();
      this.claims.isCommitted({}, this.progress);
      const { snapshot } = this.table;
      if (snapshot === undefined || hasState(snapshot) || Object.keys(this.progress).length === 0) return null;
      return await nextSnapshot(this.table, { operation: "append", state });
    });
  }

  /** Makes the next `commit` store the offsets that have advanced, even if no record was for this table. */
  includeOffsets(): void {
    if (this.claims.hasAdvanced) this.rows.batch ??= new Batch(this.table);
  }

  /** Passes a record from before a reading. The next commit has its offset, for which the rebuild waits. */
  skip(partition: string, offset: number): void {
    this.claims.took(partition, offset);
    if (this.batch === null) this.includeOffsets();
  }

  /** Drops the batch and all claims. Its stored files are left to the removal of orphans. */
  reset(): void {
    this.claims = new Claims(this.table.name);
    this.rows.batch = null;
    this.#newTopics.clear();
    this.#unconfirmed = null;
  }

  /** After a failure: the table's credentials may have expired, and another engine may have replaced its files. */
  async recover(): Promise<void> {
    this.#wasInterrupted = true;
    await this.table.refresh();
  }

  /** False if there was nothing to commit. @throws StaleBatch */
  async commit(endsOf: (topics: ReadonlySet<string>) => Promise<EndOffsets>): Promise<boolean> {
    const { table, batch } = this;
    if (batch === null) return false;
    await batch.store();
    const ends = await endsOf(batch.topics);
    const progress = this.#unconfirmed ?? this.claims.toCommit();
    this.#unconfirmed = progress;
    await table.commit(() => this.#attempt(batch, progress, ends));
    this.claims.committed(progress);
    this.rows.batch = null;
    this.#unconfirmed = null;
    this.#wasInterrupted = false;
    this.rows.upserts?.committed(batch);
    return true;
  }

  async close(): Promise<void> {
    this.table.close();
    await this.rows.upserts?.close();
  }

  async #attempt(batch: Batch, progress: Progress, ends: EndOffsets): Promise<Attempt | null> {
    const state = await this.readState();
    const before = this.progress;
    if (this.claims.isCommitted(progress, before)) return null;
    assert(this.#newTopics.size === 0, "a table records a topic before its rows");
    await this.#checkFiles(batch);
    await this.rows.followTable();
    const upserted = await this.rows.upserts?.attempt(batch, { ...before, ...progress }, ends);
    const { deleteFiles = [], files: written = [] } = upserted ?? {};
    const { updates, files } = await nextSnapshot(this.table, {
      operation: deleteFiles.length === 0 ? "append" : batch.files.size === 0 ? "delete" : "overwrite",
      added: [...batch.files.values(), ...deleteFiles],
      state: { ...this.#withProgress(state, progress), ...upserted?.state },
    });
    return { updates, files: [...files, ...written] };
  }

  /** @throws StaleBatch */
  async #checkFiles(batch: Batch): Promise<void> {
    const { name, files } = this.table;
    if (Date.now() - batch.startedMs > ORPHAN_AGE_MS / 2) {
      throw new StaleBatch(`The new files of table ${name} are so old that they may be removed as orphans`);
    }
    batch.checkFitsTable();
    const hasWaited = this.#wasInterrupted || Date.now() - batch.startedMs > UNCHECKED_AGE_MS;
    for (const path of hasWaited ? batch.files.keys() : []) {
      if ((await files.find(path, 0, 1)) === null) throw new StaleBatch(`${path} was removed before its commit`);
    }
  }

  #withProgress(state: Properties, changes: Progress): Properties {
    const { connector } = this.#options;
    const before = progressIn(state, connector);
    for (const [name, next] of Object.entries(changes)) {
      const isRestored = next.topicId !== before[name]?.topicId;
      assert(isRestored || !goesBack(before[name], next), "a commit never lowers an offset of the same topic");
    }
    return { ...state, [progressNameOf(connector)]: JSON.stringify({ ...before, ...changes }) };
  }
}
