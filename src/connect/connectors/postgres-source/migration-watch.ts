/**
 * Notices migrations, which PostgreSQL does not log. A Relation message shows one just before the table's next change,
 * and so in time for its record. The catalog also shows those of idle tables, and those that keep the columns.
 */

import type { SourceMap } from "../../api/records.ts";
import { deflated, inflated } from "../../values/packed-json.ts";
import { idOf, type TableFilter, type TableName } from "../change-capture/table-filter.ts";
import type { TableStates } from "../change-capture/table-states.ts";
import type { Batch } from "../change-capture/tables.ts";
import type { Warnings } from "../change-capture/warnings.ts";
import { isTransient } from "../postgres/connection.ts";
import { findBlindSpots } from "./blind-spots.ts";
import { ColumnLineage } from "./column-lineage.ts";
import type { Query, Relation, Table } from "./events/catalog.ts";
import { type Lsn, parseLsn } from "./lsn.ts";
import {
  loadMemberships,
  matchingTables,
  preparePublication,
  rejectedStatementsWarning,
  withOneLevel,
} from "./publication.ts";
import type { Config } from "./settings.ts";
import { WAL_END_SQL } from "./slot.ts";
import {
  catalogDifference,
  type Difference,
  expectedStreamShape,
  loadShapes,
  loadShapesOf,
  type StreamShape,
  streamDifference,
  streamShapeOf,
  type TableShape,
} from "./table-shapes.ts";

export const SHAPES = "odradek_shapes";

const POLL_MS_MIN = 1_000;
const POLL_MS_MAX = 10_000;
/** While nothing is logged, only one of this many polls reads the catalog. */
const IDLE_POLLS = 10;
/** The pause after a query of the catalog is at least this many times as long as the query. */
const POLL_PAUSE_FACTOR = 50;
/** An offset must fit into one record of Kafka's default size. */
const ENCODED_CHARACTERS_MAX = 600_000;

/** A table as of the stream's position. */
interface KnownTable extends TableName {
  /** Absent if only the stream has shown the table so far. */
  shape?: TableShape;
  /** That of its last record, if it is not what `shape` suggests. */
  streamed?: StreamShape;
  /** The stream has shown the table, but the next reading of the catalog lacked it. */
  isUnconfirmed?: boolean;
  /** The stream has had changes of it under another name, which are not in this name's topic. */
  wasRenamed?: boolean;
  /** The stream has had a TRUNCATE, which explains the table's next new file. */
  wasTruncated?: boolean;
  /** The partitions that the stream has had changes of, but that `shape` lacks. */
  newPartitions?: number[];
  /** See `loadMemberships`. Release 0.6 did not store it. */
  membership?: readonly string[];
}

interface CatalogTable extends KnownTable {
  shape: TableShape;
  membership: readonly string[];
}

export interface WatchParts {
  readonly query: Query;
  readonly config: Config;
  readonly filter: TableFilter;
  readonly warnings: Warnings;
  readonly states: TableStates;
}

const lastStreamed = (known: KnownTable | undefined): StreamShape | undefined =>
  known?.streamed ?? (known?.shape && expectedStreamShape(known.shape));

function encode(tables: readonly KnownTable[]): string | null {
  const text = deflated(JSON.stringify(tables));
  return text.length <= ENCODED_CHARACTERS_MAX ? text : null;
}

function decode(text: string): KnownTable[] {
  try {
    return [...JSON.parse(inflated(text))];
  } catch (cause) {
    throw new Error(`The offset's ${SHAPES} is corrupt, or of a later release. Remove it from the offset`, { cause });
  }
}

export async function walEnd(query: Query): Promise<Lsn> {
  return parseLsn((await query(`SELECT ${WAL_END_SQL}`))[0]?.[0] as string);
}

export class MigrationWatch {
  readonly lineage: ColumnLineage;
  /** Counts the times that the tables' shapes have changed. */
  version = 0;
  readonly #parts: WatchParts;
  #tables = new Map<string, KnownTable>();
  /** False until the catalog has been read once, if the offset has no shapes. */
  #hasBaseline: boolean;
  /** What the catalog had when the log ended at `lsn`. It counts once the stream has passed that. */
  #pending: { readonly lsn: Lsn; readonly tables: readonly CatalogTable[] } | null = null;
  #polledLsn: Lsn | null = null;
  #idlePolls = 0;
  #pollAtMs = 0;
  #hasBlindSpots = false;
  /** The oids of the tables that the stream has had under a name that is not captured. */
  readonly #uncaptured = new Set<number>();
  /** For the offset. Undefined if the tables have changed since they were encoded. */
  #text: string | null | undefined;

  constructor(parts: WatchParts, offset: SourceMap) {
    const stored = offset[SHAPES];
    this.#parts = parts;
    this.#hasBaseline = typeof stored === "string";
    if (typeof stored === "string") this.#tables = new Map(decode(stored).map((table) => [idOf(table), table]));
    const shapes = (): TableShape[] => [...this.#tables.values()].flatMap(({ shape }) => shape ?? []);
    this.lineage = new ColumnLineage(parts.query, parts.states.hidden, shapes, (table) => parts.filter.captures(table));
  }

  /** The key that the table had at the stream's position, as far as that is known. */
  earlierKey(relation: Relation): readonly string[] {
    const streamed = lastStreamed(this.#tables.get(idOf(relation)));
    return streamed?.oid === relation.oid ? streamed.key : [];
  }

  /** Call it for each Relation message, also of a table that is not captured. */
  named(relation: Relation): void {
    if (!this.#parts.filter.captures(relation)) this.#uncaptured.add(relation.oid);
    if (this.#tables.get(idOf(relation))?.shape?.oid === relation.oid) return;
    for (const known of this.#tables.values()) {
      if (known.shape?.oid === relation.oid) [known.wasRenamed, this.#text] = [true, undefined];
    }
  }

  /** The stream has described a table. Call it before the next record. */
  described(table: Table, partitions: readonly number[]): void {
    const { states } = this.#parts;
    const { schema, name } = table;
    const known = this.#tables.getOrInsertComputed(idOf(table), () => ({ schema, name }));
    for (const oid of partitions) {
      if (known.newPartitions?.includes(oid) || known.shape?.partitions.some(([each]) => each === oid)) continue;
      // The pending result of the catalog may be older than the partition.
      [known.newPartitions, this.#pending, this.#text] = [[...(known.newPartitions ?? []), oid], null, undefined];
    }
    const [before, after] = [lastStreamed(known), streamShapeOf(table)];
    // A shape from the catalog also has the columns that the publication leaves out.
    const sent = before?.columns.filter(([column]) => known.streamed || !table.unpublished?.includes(column)) ?? [];
    const difference = before ? streamDifference({ ...before, columns: sent }, after) : null;
    if (before !== undefined && difference === null) return;
    if (before === undefined && states.wasDropped(table)) states.changed(table, "it was created again");
    else if (difference !== null && difference !== "extended") states.changed(table, difference.change);
    [known.streamed, this.#text] = [after, undefined];
  }

  truncated(table: TableName): void {
    const known = this.#tables.get(idOf(table));
    if (known !== undefined) [known.wasTruncated, this.#text] = [true, undefined];
  }

  /**
   * For a snapshot, in whose transaction `query` runs. The topics may have the rows of an interrupted snapshot, from
   * before a migration. So earlier shapes are kept, unless all tables are outdated anyway.
   */
  async startAtSnapshot(): Promise<void> {
    if (!this.#hasBaseline || this.#parts.states.common.lostPosition !== undefined)
      await this.#apply(await this.#load());
  }

  /** Whether a chunk that was just read has the table as the stream knows it. */
  async isCurrent(table: TableName, oid: number): Promise<boolean> {
    const [known, [shape]] = [this.#tables.get(idOf(table))?.shape, await loadShapesOf(this.#parts.query, [oid])];
    if (known === undefined || shape === undefined) return false;
    return idOf(shape) === idOf(table) && catalogDifference(known, shape) === null;
  }

  /** Call it after each batch. `lsn`: the stream has passed all transactions that committed before it. */
  async follow(lsn: Lsn): Promise<void> {
    if (this.#pending === null && performance.now() >= this.#pollAtMs) await this.#poll();
    const pending = this.#pending;
    if (pending === null || (lsn < pending.lsn && this.#hasBaseline)) return;
    await this.#apply(pending.tables);
    this.#pending = null;
  }

  stamped(batch: Batch): Batch {
    if (this.#text === undefined && this.#hasBaseline) {
      this.#text = encode([...this.#tables.values()]);
      const problem = `The definitions of ${this.#tables.size} tables do not fit into an offset, so a migration is not noticed while the task is down. Divide the tables between several connectors`;
      this.#parts.warnings.warn("shapes", this.#text === null ? problem : null);
    }
    const { [SHAPES]: stored, ...rest } = batch.offset;
    if (stored === (this.#text ?? undefined)) return batch;
    return { ...batch, offset: this.#text ? { ...rest, [SHAPES]: this.#text } : rest };
  }

  async #poll(): Promise<void> {
    const { query, config, warnings } = this.#parts;
    const startMs = performance.now();
    // A commit is visible a moment after it is logged, so the catalog is read once more after the log has stopped.
    const before = await walEnd(query);
    this.#idlePolls = before === this.#polledLsn ? this.#idlePolls + 1 : 0;
    this.#polledLsn = before;
    if (this.#idlePolls < 2 || this.#idlePolls % IDLE_POLLS === 0) {
      const tables = await this.#published(await this.#load());
      await this.lineage.followAll();
      this.#pending = { tables, lsn: await walEnd(query) };
      warnings.warn("identities", await rejectedStatementsWarning(query, config["publication.name"]));
    }
    const nowMs = performance.now();
    this.#pollAtMs = nowMs + Math.min(POLL_MS_MAX, Math.max(POLL_MS_MIN, (nowMs - startMs) * POLL_PAUSE_FACTOR));
  }

  async #load(): Promise<CatalogTable[]> {
    const { query, filter, config } = this.#parts;
    const shapes = await loadShapes(query, (table) => filter.captures(table));
    const memberships = await loadMemberships(
      query,
      config["publication.name"],
      shapes.map(({ oid }) => oid),
    );
    return shapes.map((shape) => ({
      schema: shape.schema,
      name: shape.name,
      shape,
      membership: memberships.get(shape.oid) ?? [],
    }));
  }

  /** Adds new tables to a publication that the connector manages. If it may not, their states say what is missing. */
  async #published(tables: CatalogTable[]): Promise<CatalogTable[]> {
    const { query, filter, config, states } = this.#parts;
    const mode = config["publication.autocreate.mode"];
    const isNew = ({ shape, membership }: CatalogTable): boolean =>
      membership.length === 0 &&
      shape.key.length > 0 &&
      (mode === "all_tables" || (mode === "filtered" && states.rereads(shape))) &&
      !Bun.deepEquals(shape, this.#tables.get(idOf(shape))?.shape);
    if (!tables.some(isNew)) return tables;
    await preparePublication(query, config, filter).catch((error) => {
      if (isTransient(error)) throw error;
    });
    return this.#load();
  }

  async #apply(found: readonly CatalogTable[]): Promise<void> {
    const { states, filter } = this.#parts;
    const tables = new Map<string, KnownTable>();
    const changes: [TableShape, Difference][] = [];
    for (const table of found) {
      const known = this.#tables.get(idOf(table));
      let difference: Difference = null;
      if (known?.shape !== undefined) difference = knownDifference(known, known.shape, table);
      else if (this.#hasBaseline) difference = await this.#newDifference(known, table);
      if (difference !== null) changes.push([table.shape, difference]);
      const streamed = difference === null ? known?.streamed : undefined;
      const wasTruncated = known?.wasTruncated && known.shape?.file === table.shape.file;
      tables.set(idOf(table), { ...table, ...(streamed && { streamed }), ...(wasTruncated && { wasTruncated }) });
    }
    for (const [id, known] of this.#tables) {
      if (tables.has(id)) continue;
      // The stream can be ahead of this reading of the catalog. The next one decides about a table that it has found.
      if (known.shape === undefined && !known.isUnconfirmed) tables.set(id, { ...known, isUnconfirmed: true });
      else if (filter.captures(known) || !states.get(known)?.isExcluded) states.dropped(known);
      if (known.shape !== undefined && this.lineage.takeDroppedPartition(known.shape.oid)) states.hidden.unlink(known);
    }
    if (this.#hasBlindSpots && Bun.deepEquals(tables, this.#tables)) return;
    this.version++;
    const covered = await this.#renewBlindSpots(found);
    for (const [shape, difference] of changes.filter(([{ oid }]) => !covered.has(oid))) {
      if (difference === "extended") states.extended(shape);
      else if (difference !== null) states.changed(shape, difference.change);
    }
    [this.#tables, this.#hasBaseline, this.#hasBlindSpots, this.#text] = [tables, true, true, undefined];
  }

  /** A new table may have had rows before it was captured, or a migration since its first records. */
  async #newDifference(known: KnownTable | undefined, table: CatalogTable): Promise<Difference> {
    const [{ states, query }, { shape, membership }] = [this.#parts, table];
    if (states.wasDropped(shape)) return { change: "it was created again" };
    const hadOtherName = [...this.#tables.values()].some(
      (each) => each !== known && lastStreamed(each)?.oid === shape.oid,
    );
    if (hadOtherName || this.#uncaptured.delete(shape.oid)) return { change: "it had another name" };
    if (states.rereads(shape) && shape.key.length > 0) return { change: "it is new to the connector" };
    if (known?.streamed === undefined && shape.partitions.length === 0) {
      const [[bytes] = []] = await query(`SELECT pg_catalog.pg_relation_size(${shape.oid})`);
      if (bytes === "0") return null;
    }
    const wasAlwaysPublished = membership.some((way) => !way.startsWith("table"));
    if (!wasAlwaysPublished || shape.wasAltered || shape.partitions.some(([, , isAttached]) => isAttached))
      return { change: "it may have had rows before it was captured" };
    if (shape.file !== 0 && shape.file !== shape.oid) return { change: "it was rewritten" };
    if (known?.streamed === undefined) return null;
    const [, filled] = shape.columns.find(([, , , , flags]) => flags.includes("m")) ?? [];
    if (filled !== undefined) return { change: `column ${JSON.stringify(filled)} was added with a default` };
    return lostPartition(known, shape) ?? streamDifference(known.streamed, expectedStreamShape(shape));
  }

  /**
   * Returns the oids of the tables whose changes are sent under the name of another level of their partition tree. Its
   * query waits for locked tables, so it runs only when the catalog has changed.
   */
  async #renewBlindSpots(found: readonly CatalogTable[]): Promise<Set<number>> {
    const { query, config, filter, states, warnings } = this.#parts;
    const matching = await matchingTables(query, config, filter);
    const captured = new Map(withOneLevel(matching, config).map((table) => [table.oid, table]));
    const covered = matching.filter(({ oid }) => !captured.has(oid));
    for (const table of covered) if (states.get(table) !== undefined) states.dropped(table);
    // A table that has since been dropped is not listed. The next reading of the catalog deals with it.
    const tables = found.flatMap(({ schema, name, shape, membership }) => {
      const table = captured.get(shape.oid);
      return table ? { ...table, schema, name, isPublished: table.isPublished && membership.length > 0 } : [];
    });
    states.setBlindSpots(tables, await findBlindSpots(query, config, tables));
    warnings.warn("lists", found.length === 0 ? "No table matches the include and exclude lists" : null);
    return new Set(covered.map(({ oid }) => oid));
  }
}

/** A new table's file has the number of its oid, until it is truncated or rewritten. */
function lostPartition({ newPartitions = [] }: KnownTable, { partitions }: TableShape): Difference {
  const isIntact = (oid: number): boolean => partitions.some(([each, file]) => each === oid && file === oid);
  return newPartitions.every(isIntact)
    ? null
    : { change: "a new partition was detached, dropped, truncated or rewritten" };
}

function knownDifference(known: KnownTable, before: TableShape, { shape, membership }: CatalogTable): Difference {
  if (known.wasRenamed && before.oid === shape.oid) return { change: "it had another name for a while" };
  const difference = catalogDifference(before, shape);
  if (difference !== null && difference !== "extended") return difference;
  const lasting = membership.filter((way) => known.membership?.includes(way) ?? true);
  if (membership.length > 0 && lasting.length === 0)
    return { change: "it has joined the publication, or that was altered" };
  // The log lacks the writes between SET UNLOGGED and SET LOGGED, and a TRUNCATE if the publication leaves that out. Of
  // the statements that give a table a new file, VACUUM FULL and CLUSTER are known by keeping its TOAST table. A table
  // that the publication names cannot be made unlogged.
  const wasLogged =
    (shape.toast !== 0 && shape.toast === before.toast) || lasting.some((way) => way.startsWith("table"));
  if (shape.file !== before.file && !known.wasTruncated && !(wasLogged && publishesTruncates(membership)))
    return { change: "it was rewritten" };
  return lostPartition(known, shape) ?? difference;
}

const publishesTruncates = (membership: readonly string[]): boolean => membership.every((way) => way.endsWith(" t"));
