/**
 * Notices migrations, which PostgreSQL does not log. A Relation message shows one just before the table's next change,
 * and so in time for its record. The catalog also shows those of idle tables, and those that keep the columns.
 */

import { deflateRawSync, inflateRawSync } from "node:zlib";
import type { SourceMap } from "../../api/records.ts";
import { topicOf } from "../change-capture/names.ts";
import type { Rereads } from "../change-capture/rereads.ts";
import { qualifiedName, type TableFilter, type TableName } from "../change-capture/table-filter.ts";
import type { Warnings } from "../change-capture/warnings.ts";
import { quoteLiteral } from "../postgres/identifiers.ts";
import { rereadCommand } from "../sink-support/readings.ts";
import type { Query, Relation, Table } from "./events/catalog.ts";
import type { ChangePosition } from "./events/changes.ts";
import { type Lsn, parseLsn } from "./lsn.ts";
import { capturedTables } from "./publication.ts";
import type { Config } from "./settings.ts";
import { WAL_END_SQL } from "./slot.ts";
import {
  catalogDifference,
  type Difference,
  expectedStreamShape,
  generatedColumns,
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
const DECODED_BYTES_MAX = 256 << 20;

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
}

export interface WatchParts {
  readonly query: Query;
  readonly config: Config;
  readonly filter: TableFilter;
  readonly warnings: Warnings;
  readonly rereads: Rereads<ChangePosition>;
}

const idOf = ({ schema, name }: TableName): string => `${schema}\0${name}`;
const knownOf = (shape: TableShape): KnownTable => ({ schema: shape.schema, name: shape.name, shape });
const lastStreamed = (known: KnownTable | undefined): StreamShape | undefined =>
  known?.streamed ?? (known?.shape && expectedStreamShape(known.shape));

function encode(tables: readonly KnownTable[]): string | null {
  const text = deflateRawSync(JSON.stringify(tables)).toString("base64");
  return text.length <= ENCODED_CHARACTERS_MAX ? text : null;
}

function decode(text: string): KnownTable[] {
  try {
    const bytes = inflateRawSync(Buffer.from(text, "base64"), { maxOutputLength: DECODED_BYTES_MAX });
    return [...JSON.parse(bytes.toString())];
  } catch (cause) {
    throw new Error(`The offset's ${SHAPES} is corrupt, or of a later release. Remove it from the offset`, { cause });
  }
}

/** For the offsets of a snapshot. `query` runs in its transaction. */
export async function encodedShapes(query: Query, filter: TableFilter): Promise<string | null> {
  return encode((await loadShapes(query, (table) => filter.captures(table))).map(knownOf));
}

export async function walEnd(query: Query): Promise<Lsn> {
  return parseLsn((await query(`SELECT ${WAL_END_SQL}`))[0]?.[0] as string);
}

export class MigrationWatch {
  readonly #parts: WatchParts;
  #tables = new Map<string, KnownTable>();
  /** False until the catalog has been read once, if the offset has no shapes. */
  #hasBaseline: boolean;
  /** What the catalog had when the log ended at `lsn`. It counts once the stream has passed that. */
  #pending: { readonly lsn: Lsn; readonly shapes: readonly TableShape[] } | null = null;
  #polledLsn: Lsn | null = null;
  #idlePolls = 0;
  #pollAtMs = 0;
  #hasWarned = false;
  /** For the offset. Undefined if the tables have changed since they were encoded. */
  #text: string | null | undefined;

  constructor(parts: WatchParts, offset: SourceMap) {
    const stored = offset[SHAPES];
    this.#parts = parts;
    this.#hasBaseline = typeof stored === "string";
    if (typeof stored === "string") this.#tables = new Map(decode(stored).map((table) => [idOf(table), table]));
  }

  /** The key that the table had at the stream's position, as far as that is known. */
  earlierKey(relation: Relation): readonly string[] {
    const streamed = lastStreamed(this.#tables.get(idOf(relation)));
    return streamed?.oid === relation.oid ? streamed.key : [];
  }

  /** Call it for each Relation message, also of a table that is not captured. */
  named(relation: Relation): void {
    if (this.#tables.get(idOf(relation))?.shape?.oid === relation.oid) return;
    for (const known of this.#tables.values()) {
      if (known.shape?.oid === relation.oid) [known.wasRenamed, this.#text] = [true, undefined];
    }
  }

  /** The stream has described a table. Call it before the next record. */
  described(table: Table): void {
    const { rereads } = this.#parts;
    const { schema, name } = table;
    const known = this.#tables.getOrInsertComputed(idOf(table), () => ({ schema, name }));
    const [before, after] = [lastStreamed(known), streamShapeOf(table)];
    const difference = before ? streamDifference(before, after) : null;
    if (before !== undefined && difference === null) return;
    if (before === undefined && rereads.wasDropped(table)) rereads.changed(table, "it was created again");
    else if (difference !== null && difference !== "extended") rereads.changed(table, difference.change);
    [known.streamed, this.#text] = [after, undefined];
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
    await this.#apply(pending.shapes);
    this.#pending = null;
  }

  stamped(offset: SourceMap): SourceMap {
    if (this.#text === undefined && this.#hasBaseline) {
      this.#text = encode([...this.#tables.values()]);
      const problem = `The definitions of ${this.#tables.size} tables do not fit into an offset, so a migration is not noticed while the task is down. Divide the tables between several connectors`;
      this.#parts.warnings.warn("shapes", this.#text === null ? problem : null);
    }
    const { [SHAPES]: stored, ...rest } = offset;
    if (stored === (this.#text ?? undefined)) return offset;
    return this.#text ? { ...rest, [SHAPES]: this.#text } : rest;
  }

  async #poll(): Promise<void> {
    const { query, filter } = this.#parts;
    const startMs = performance.now();
    // A commit is visible a moment after it is logged, so the catalog is read once more after the log has stopped.
    const before = await walEnd(query);
    this.#idlePolls = before === this.#polledLsn ? this.#idlePolls + 1 : 0;
    this.#polledLsn = before;
    if (this.#idlePolls < 2 || this.#idlePolls % IDLE_POLLS === 0) {
      const shapes = await loadShapes(query, (table) => filter.captures(table));
      this.#pending = { shapes, lsn: await walEnd(query) };
    }
    const nowMs = performance.now();
    this.#pollAtMs = nowMs + Math.min(POLL_MS_MAX, Math.max(POLL_MS_MIN, (nowMs - startMs) * POLL_PAUSE_FACTOR));
  }

  async #apply(shapes: readonly TableShape[]): Promise<void> {
    const { rereads } = this.#parts;
    const earlierOids = new Set([...this.#tables.values()].map((known) => lastStreamed(known)?.oid));
    const tables = new Map<string, KnownTable>();
    const changes: [TableShape, Difference][] = [];
    for (const shape of shapes) {
      const known = this.#tables.get(idOf(shape));
      const difference = this.#hasBaseline ? this.#differenceOf(known, shape, earlierOids) : null;
      if (difference !== null) changes.push([shape, difference]);
      const streamed = difference === null ? known?.streamed : undefined;
      tables.set(idOf(shape), { ...knownOf(shape), ...(streamed && { streamed }) });
    }
    const isStreamed = await this.#streamedTest(changes.length > 0 || !this.#hasWarned, shapes);
    for (const [shape, difference] of changes.filter(([shape]) => isStreamed(shape))) {
      if (difference === "extended") rereads.extended(shape);
      else if (difference !== null) rereads.changed(shape, difference.change);
    }
    for (const [id, known] of this.#tables) {
      if (tables.has(id)) continue;
      // The stream can be ahead of this reading of the catalog. The next one decides about a table that it has found.
      if (known.shape === undefined && !known.isUnconfirmed) tables.set(id, { ...known, isUnconfirmed: true });
      else rereads.dropped(known);
    }
    if (!this.#hasBaseline || !Bun.deepEquals(tables, this.#tables)) this.#text = undefined;
    [this.#tables, this.#hasBaseline] = [tables, true];
  }

  #differenceOf(known: KnownTable | undefined, shape: TableShape, earlierOids: ReadonlySet<unknown>): Difference {
    const { rereads } = this.#parts;
    if (known?.wasRenamed && known.shape?.oid === shape.oid) return { change: "it had another name for a while" };
    if (known?.shape !== undefined) return catalogDifference(known.shape, shape);
    if (rereads.wasDropped(shape)) return { change: "it was created again" };
    if (known?.streamed?.oid !== shape.oid && earlierOids.has(shape.oid)) return { change: "it had another name" };
    // A new table may have had rows before it was captured, or a migration since its first records.
    if (rereads.mode === "auto") return shape.key.length > 0 ? { change: "it is new to the connector" } : null;
    const [, filled] = shape.columns.find(([, , , , flags]) => flags.includes("m")) ?? [];
    if (known?.streamed === undefined) return null;
    if (filled !== undefined) return { change: `column ${JSON.stringify(filled)} was added with a default` };
    return streamDifference(known.streamed, expectedStreamShape(shape));
  }

  /**
   * The test for the tables whose changes get records. Its query waits for locked tables, so it runs only if `isNeeded`.
   * It also renews the warning about generated columns.
   */
  async #streamedTest(isNeeded: boolean, shapes: readonly TableShape[]): Promise<(table: TableShape) => boolean> {
    if (!isNeeded) return () => false;
    const { query, config, filter, warnings, rereads } = this.#parts;
    const captured = await capturedTables(query, config, filter);
    const isAdded = config["publication.autocreate.mode"] === "filtered";
    // A table that has since been dropped or renamed is not listed. The next reading of the catalog deals with it.
    const oids = new Set(captured.filter(({ isPublished }) => isPublished || isAdded).map(({ oid }) => oid));
    const stale =
      rereads.mode === "ignore" ? [] : await this.#withUnpublishedColumns(shapes.filter(({ oid }) => oids.has(oid)));
    const named = stale.slice(0, 5).map((table) => `${qualifiedName(table)} (${generatedColumns(table).join(", ")})`);
    const command = rereadCommand(
      stale
        .slice(0, 5)
        .map((table) => topicOf(table, config))
        .join(" "),
    );
    const warning = `PostgreSQL does not send the generated columns of ${named.join(", ")} with changes, so a copy must compute them itself, or has the values of the last snapshot. To renew those, run: ${command}`;
    warnings.warn("generated", stale.length === 0 ? null : warning);
    this.#hasWarned = true;
    return ({ oid }) => oids.has(oid);
  }

  /** Since version 18, a publication can have generated columns. */
  async #withUnpublishedColumns(shapes: readonly TableShape[]): Promise<TableShape[]> {
    const { query, config } = this.#parts;
    const generating = shapes.filter((shape) => generatedColumns(shape).length > 0);
    if (generating.length === 0) return [];
    const published = await query(`SELECT FROM pg_catalog.pg_publication p
      WHERE pubname = ${quoteLiteral(config["publication.name"])} AND to_jsonb(p)->>'pubgencols' = 's'`);
    return published.length > 0 ? [] : generating;
  }
}
