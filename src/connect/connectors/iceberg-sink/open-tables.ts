/** The tables that a task writes to: it opens, creates and claims them, and finds those that have a topic's rows. */
import type { SinkTaskContext } from "../../api/connector.ts";
import { DataError, RetriableError } from "../../api/errors.ts";
import type { SinkRecord } from "../../api/records.ts";
import type { Assignment } from "./assignment.ts";
import type { Catalog } from "./catalog/catalog.ts";
import { ancestorsOf, type Properties } from "./format/metadata.ts";
import type { Routing } from "./routing.ts";
import { type Change, DELETION } from "./rows/changes.ts";
import type { Shape } from "./rows/shapes.ts";
import { type IcebergConfig, type TableOptions, tableOptionsOf } from "./settings.ts";
import { type Progress, progressIn, progressNameOf } from "./table/progress.ts";
import { stateOf } from "./table/state.ts";
import { Table, TableGone } from "./table/table.ts";
import { StaleBatch } from "./writer/claims.ts";
import { newTableFor } from "./writer/new-table.ts";
import { TableWriter } from "./writer/table-writer.ts";

export const TABLES_MAX = 1_000;
export const EARLY_DELETIONS_MAX = 100_000;

export class ListingRefused extends Error {}

export class OpenTables {
  readonly #config: IcebergConfig;
  readonly #context: SinkTaskContext;
  readonly #catalog: Catalog;
  readonly #routing: Routing;
  readonly #assignment: Assignment;
  readonly #writers = new Map<string, TableWriter>();
  /**
   * By table: the deletions that came before it existed. An older record of their key may still come from another
   * partition. Null if there were too many to keep.
   */
  readonly #earlyDeletions = new Map<string, { record: SinkRecord; change: Change }[] | null>();
  /** All tables that a route can have led to are open. */
  #hasAllRouted = false;
  /** Since the last assignment, the tables that are not open have been searched for a rollback. */
  #hasSearched = false;
  /** The tables that this search has yet to look at. Null until it has listed them. */
  #unsearched: Set<string> | null = null;

  constructor(
    config: IcebergConfig,
    context: SinkTaskContext,
    catalog: Catalog,
    routing: Routing,
    assignment: Assignment,
  ) {
    this.#config = config;
    this.#context = context;
    this.#catalog = catalog;
    this.#routing = routing;
    this.#assignment = assignment;
  }

  get writers(): TableWriter[] {
    return [...this.#writers.values()];
  }

  /** For the task's status. */
  get warnings(): string[] {
    // With transforms, a table has the claims of all topics, and it may be meant to get several.
    const isByTopic = this.#config["odradek.iceberg.namespace"] !== "" && !this.#context.rawConfig.transforms?.trim();
    return this.writers.flatMap(({ upkeep, claimedTopics, table }) => {
      const warnings = upkeep.warning === null ? [] : [upkeep.warning];
      if (!isByTopic || claimedTopics.size <= 1) return warnings;
      const shared =
        `The topics ${[...claimedTopics].join(", ")} share the table ${table.name}, because its name has _ for . and -. ` +
        "Rename one with the RegexRouter transform, and write to a new table.";
      return [...warnings, shared];
    });
  }

  get hasAllRouted(): boolean {
    return this.#hasAllRouted;
  }

  get(name: string): TableWriter | undefined {
    return this.#writers.get(name);
  }

  /** Partitions were added or taken away. Their former owner may have written tables that this task does not know. */
  reassigned(): void {
    this.#hasSearched = false;
    this.#unsearched = null;
    this.#hasAllRouted = false;
  }

  /** The writer, with a claim of all assigned partitions that can write to the table. Null if it does not exist. */
  async claimed(name: string): Promise<TableWriter | null> {
    let writer = this.#writers.get(name);
    if (writer === undefined) {
      const table = await this.#load(name);
      if (table === null) return null;
      writer = this.#open(table);
    }
    const { claims } = writer;
    const writing = this.#assignment.partitions.filter(
      ({ topic }) => this.#routing.tablesOfTopic(topic)?.includes(name) ?? true,
    );
    if (writing.some((each) => claims.get(each.name) === undefined)) {
      const topicIds = new Map(writing.map((each) => [each.name, this.#context.topicId(each.topic)]));
      const ahead = await writer.claim(topicIds, async (topic) => (await this.#context.restoredFrom?.(topic)) ?? null);
      for (const partition of writing.filter((each) => ahead.includes(each.name))) {
        const cause = `the topic was restored from a backup that lacks records which table ${name} has`;
        // Later changes to those rows may be lost too, so a copy needs a new snapshot.
        if (this.#config["iceberg.tables.upsert-mode-enabled"])
          this.#context.pauses?.addGap(partition, "missed", cause);
        else this.#context.log("warn", `In ${partition.name}, ${cause}. Their rows stay`);
      }
      this.report(writer);
      this.checkNothingIsSkipped();
    }
    if (this.#earlyDeletions.has(name)) await this.#applyEarlyDeletions(writer);
    return writer;
  }

  /** @throws DataError if the record cannot be the table's first */
  async create(name: string, record: SinkRecord, change: Change, shape: () => Shape | null): Promise<TableWriter> {
    if (!this.#config["iceberg.tables.auto-create-enabled"]) {
      const Failure = this.#config["iceberg.tables.dynamic-enabled"] ? DataError : Error;
      throw new Failure(`Table ${name} does not exist, and iceberg.tables.auto-create-enabled is false`);
    }
    await this.#catalog.create(name, newTableFor(record, change, shape(), this.#optionsOf(name)));
    const writer = await this.claimed(name);
    if (writer === null) throw new Error(`Table ${name} was created, but the catalog does not have it`);
    this.#context.log("info", `Created table ${name} at ${writer.table.metadata.location}`);
    return writer;
  }

  /**
   * Creates a table for a deletion that belongs to a reading. That may be the only record of the reading, as after a
   * TRUNCATE, and the table must know of it when another partition brings older rows. Null if it cannot be created.
   */
  async createEmpty(
    name: string,
    record: SinkRecord,
    change: Change,
    shape: () => Shape | null,
  ): Promise<TableWriter | null> {
    if (!this.#config["iceberg.tables.auto-create-enabled"] || this.#optionsOf(name).isRouted) return null;
    try {
      return await this.create(name, record, change, shape);
    } catch (failure) {
      if (failure instanceof DataError) return null;
      throw failure;
    }
  }

  /** For a table that does not exist. */
  deleteLater(name: string, record: SinkRecord, change: Change): void {
    const { isRouted, ordersKeys } = this.#optionsOf(name);
    const kept = isRouted || !ordersKeys ? null : this.#earlyDeletions.getOrInsert(name, []);
    if (kept === null) return;
    if (kept.length >= EARLY_DELETIONS_MAX) this.#earlyDeletions.set(name, null);
    else kept.push({ record, change: change.value === null ? DELETION : change });
  }

  /** Opens the tables with early deletions that another task has created since. */
  async openCreated(): Promise<void> {
    for (const name of [...this.#earlyDeletions.keys()]) await this.claimed(name);
  }

  /** With a route field: opens all tables that the connector may have written. */
  async openRouted(): Promise<void> {
    for (const writer of this.writers) {
      await writer.table.refresh().catch(unlessGone);
      await writer.readState();
    }
    for (const name of this.#routing.tables ?? (await this.#listTables())) {
      const table = await this.#loadUnopened(name);
      if (table !== null) await this.#open(table).readState();
    }
    this.#hasAllRouted = true;
  }

  /** @throws StaleBatch if a rollback has taken records from before where the task began to read */
  checkNothingIsSkipped(): void {
    for (const { claims, table } of this.#writers.values()) {
      const skipped = [...claims.lostFrom].filter(
        ([name, offset]) => (this.#assignment.get(name)?.began ?? 0) > offset,
      );
      if (skipped.length === 0) continue;
      const [name, offset] = skipped[0] as [string, number];
      throw new StaleBatch(`Table ${table.name} was rolled back to offset ${offset} of ${name}`, {
        lostFrom: new Map(skipped),
      });
    }
  }

  /**
   * Looks at the tables that the task has no records for, and claims those that need its partitions all the same: a
   * table that was rolled back, and with `ordersRoutes` one that has rows of their topics. Returns the writers
   * whose tables still exist. @throws StaleBatch
   */
  async check(ordersRoutes: boolean): Promise<Set<TableWriter>> {
    const { partitions } = this.#assignment;
    if (!this.#hasSearched && partitions.some(({ topic }) => this.#routing.tablesOfTopic(topic) === null)) {
      await this.#search(ordersRoutes);
    }
    await this.#claimHidden();
    const existing = new Set<TableWriter>();
    for (const writer of this.writers) {
      try {
        if (writer.batch === null) await writer.check();
        const hasRows = ordersRoutes && partitions.some(({ topic }) => writer.hasRowsOf(topic));
        if (hasRows || this.#hasLostRecords(writer.progress)) await this.claimed(writer.table.name);
        existing.add(writer);
      } catch (failure) {
        unlessGone(failure);
      }
    }
    return existing;
  }

  /** The console shows these metrics on a topic's page. 0 if the table has no snapshot that changed rows. */
  report(writer: TableWriter): void {
    const { name, metadata } = writer.table;
    const lastMs = ancestorsOf(metadata).find(({ summary = {} }) => hasChangedRows(summary))?.["timestamp-ms"] ?? 0;
    const claimed = this.#assignment.partitions.filter((each) => writer.claims.get(each.name) !== undefined);
    for (const topic of new Set(claimed.map((each) => each.topic))) {
      this.#context.setMetric(`iceberg-commit-ms ${topic} ${name}`, lastMs);
    }
  }

  /** After a failure: what the catalog has said before may be its cause. */
  async recover(): Promise<void> {
    this.#catalog.forget();
    for (const writer of this.#writers.values()) await writer.recover().catch(unlessGone);
  }

  /** Drops all batches and claims. */
  reset(): void {
    for (const writer of this.#writers.values()) writer.reset();
    this.#earlyDeletions.clear();
    this.#hasAllRouted = false;
  }

  async close(): Promise<void> {
    this.#catalog.close();
    for (const writer of this.#writers.values()) await writer.close();
  }

  #optionsOf(table: string): TableOptions {
    return tableOptionsOf(this.#config, this.#context.rawConfig, this.#context.connectorName, table);
  }

  #load(name: string): Promise<Table | null> {
    if (this.#writers.size >= TABLES_MAX) throw new DataError(`A task writes to at most ${TABLES_MAX} tables`);
    return Table.loadForWriting(this.#catalog, name, this.#config["iceberg.catalog.warehouse"]);
  }

  #open(table: Table): TableWriter {
    const writer = new TableWriter(table, this.#optionsOf(table.name), (message) => this.#context.log("warn", message));
    this.#writers.set(table.name, writer);
    return writer;
  }

  /** Another task may have created a table, and now be rebuilding it. That needs the offsets of all partitions. */
  async #claimHidden(): Promise<void> {
    const names = this.#assignment.partitions.flatMap(({ topic }) => this.#routing.tablesOfTopic(topic) ?? []);
    if (!this.#config["iceberg.tables.upsert-mode-enabled"]) return;
    for (const name of new Set(names)) {
      const table = await this.#loadUnopened(name);
      table?.close();
      if (table?.isHidden) await this.claimed(name);
    }
  }

  #hasLostRecords(progress: Progress): boolean {
    return this.#assignment.partitions.some(({ name }) => progress[name]?.lostUntil !== undefined);
  }

  /** A failure of the listing, or of a table that gets no records, must not hold up the commits to the others. */
  async #search(ordersRoutes: boolean): Promise<void> {
    try {
      await (ordersRoutes ? this.openRouted() : this.#openRolledBack());
    } catch (failure) {
      if (failure instanceof RetriableError) {
        this.#context.log("warn", `The search for rollbacks has failed, and goes on later: ${failure.message}`);
        return;
      }
      if (!(failure instanceof ListingRefused)) throw failure;
      const reason = (failure.cause as Error).message;
      this.#context.log("warn", `Cannot list the tables, so a rollback shows only at a table's next record: ${reason}`);
    }
    this.#hasSearched = true;
  }

  /** A connector can have far more old tables than a task may keep open. */
  async #openRolledBack(): Promise<void> {
    const unsearched = this.#unsearched ?? new Set(this.#routing.tables ?? (await this.#listTables()));
    this.#unsearched = unsearched;
    for (const name of [...unsearched]) {
      unsearched.delete(name);
      try {
        await this.#openIfRolledBack(name);
      } catch (failure) {
        // It is the last one next time, so a table that always fails hides no other.
        unsearched.add(name);
        throw failure;
      }
    }
  }

  async #openIfRolledBack(name: string): Promise<void> {
    const table = await this.#loadUnopened(name);
    if (table === null) return;
    const state = await stateOf(table).catch((failure: Error) => {
      if (failure instanceof RetriableError) {
        table.close();
        throw failure;
      }
      // It stops the task when a record goes to the table.
      this.#context.log("warn", failure.message);
      return {};
    });
    if (this.#hasLostRecords(progressIn(state, this.#context.connectorName))) this.#open(table);
    else table.close();
  }

  /** Null if the table is open, or is not one that the connector may have written. */
  async #loadUnopened(name: string): Promise<Table | null> {
    if (this.#writers.has(name)) return null;
    if (this.#routing.tables !== null) return await this.#load(name);
    let table: Table | null = null;
    try {
      table = await this.#load(name);
    } catch (failure) {
      // A table that the sink may not load, or cannot write, is not one of its own.
      if (failure instanceof RetriableError) throw failure;
    }
    if (table === null || table.metadata.properties?.[progressNameOf(this.#context.connectorName)]) return table;
    table.close();
    return null;
  }

  /** @throws ListingRefused */
  async #listTables(): Promise<string[]> {
    try {
      return await this.#catalog.list();
    } catch (cause) {
      if (cause instanceof RetriableError) throw cause;
      const reason = (cause as Error).message;
      throw new ListingRefused(
        `Upserts with dynamic routing must list the catalog's tables to find a key's row: ${reason}`,
        {
          cause,
        },
      );
    }
  }

  async #applyEarlyDeletions(writer: TableWriter): Promise<void> {
    const { name } = writer.table;
    const deletions = this.#earlyDeletions.get(name) ?? null;
    if (deletions === null && (await this.#assignment.hasSeveralPartitions())) {
      throw new Error(
        `More than ${EARLY_DELETIONS_MAX} deletions came before table ${name} existed, and older records of their ` +
          "keys may follow in other partitions. Restart the task, which then reads them again.",
      );
    }
    for (const { record, change } of deletions ?? []) {
      const partition = `${record.origin.topic}-${record.origin.partition}`;
      if (record.origin.offset < (writer.claims.get(partition)?.next ?? Infinity)) continue;
      try {
        await writer.rows.deleteSlowly(record, change);
      } catch (error) {
        // It has no key of the table, so it deletes nothing.
        if (!(error instanceof DataError)) throw error;
      }
      writer.claims.took(partition, record.origin.offset);
    }
    this.#earlyDeletions.delete(name);
  }
}

/** The console shows when rows last arrived. A snapshot that only claims partitions or merges files does not count. */
function hasChangedRows(summary: Properties): boolean {
  return summary.operation !== "replace" && "added-files-size" in summary;
}

/** A table that was dropped stops the task only when that has something to commit to it. */
function unlessGone(failure: unknown): void {
  if (!(failure instanceof TableGone)) throw failure;
}
