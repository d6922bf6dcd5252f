/** Finds the table for a change, and creates, extends or widens it as far as the settings allow. */

import { DataError } from "../../api/errors.ts";
import { BoundedCache } from "../../values/bounded-cache.ts";
import { Placeholder } from "../postgres/placeholder.ts";
import type { NamedValue } from "../sink-support/values.ts";
import { BadValue, type Change, Misfit, shown } from "./changes.ts";
import { type Column, type Dialect, OWN_COMMENT, type Table, type Target, type TargetName } from "./dialect.ts";
import { cuts, holds } from "./fit.ts";
import { followsKeys, type SinkOptions } from "./options.ts";

/** Records choose the names, so the cache has a limit. */
const CACHED_TABLES_MAX = 10_000;
/** While a table cannot take its records, it is described again this often. */
const RECHECK_MS = 1_000;
const WIDEN_RETRY_MS = 60_000;
const CREATED_KIND =
  /^(boolean|smallint|integer|bigint|real|double|numeric|text|bytea|date|time|interval|uuid|json$|varbit|point)/;

/** What a table needs before it can take a change. */
interface Alteration {
  readonly added: NamedValue[];
  readonly widened: (readonly [Column, NamedValue])[];
}

/** A view or a foreign key is in the way. The column still takes the values that fit. */
class NotWidened extends Error {}

const idOf = ({ schema, name }: TargetName): string => `${schema}\0${name}`;

/** The comment of a new table says where its rows come from, so that a second source of them is noticed. */
export const commentFor = ({ feed }: Change): string => `${OWN_COMMENT}: a copy of ${feed}`.slice(0, 1000);

export class Tables {
  readonly #target: Target;
  readonly #dialect: Dialect;
  readonly #options: SinkOptions;
  readonly #warn: (message: string) => void;
  readonly #placeholder: Placeholder;
  readonly #rejectedUntilMs = new WeakMap<Table, number>();
  readonly #narrowUntilMs = new BoundedCache<number>(CACHED_TABLES_MAX);
  #cache = new BoundedCache<Table>(CACHED_TABLES_MAX);
  readonly #names = new BoundedCache<TargetName>(CACHED_TABLES_MAX);
  /** Counts the changes of definitions. Rows that were built before one may have a column's former type. */
  version = 0;

  constructor(target: Target, dialect: Dialect, options: SinkOptions, warn: (message: string) => void) {
    this.#target = target;
    this.#dialect = dialect;
    this.#options = options;
    this.#warn = warn;
    this.#placeholder = new Placeholder(options.placeholder);
  }

  clear(): void {
    this.#cache = new BoundedCache(CACHED_TABLES_MAX);
    this.version++;
  }

  /** @throws DataError */
  nameOf(table: string): TargetName {
    return this.#names.get(table) ?? this.#names.set(table, this.#target.nameOf(table));
  }

  /** Whether the sink may change the types of the table's columns, and replace it. */
  isOwn({ comment }: Table): boolean {
    return this.#options.addsColumns && this.#options.createsTables && comment.startsWith(OWN_COMMENT);
  }

  async find(name: TargetName): Promise<Table | null> {
    const table = this.#cache.get(idOf(name)) ?? (await this.#target.describe(name));
    return table && this.#cache.set(idOf(name), table);
  }

  /** The table, if it is known to take the change as it is. @throws DataError */
  cached(name: TargetName, change: Change): Table | undefined {
    const table = this.#cache.get(idOf(name));
    if (table === undefined) return undefined;
    try {
      return this.#alteration(table, change) === null ? table : undefined;
    } catch (error) {
      // The user may have repaired the table.
      if (error instanceof Misfit && performance.now() > (this.#rejectedUntilMs.get(table) ?? 0)) return undefined;
      throw error;
    }
  }

  /**
   * Null if there is no table, and so nothing to delete. `check` runs before a table is changed, while no other task
   * can change the copy. @throws DataError
   */
  async prepare(name: TargetName, change: Change, check: () => Promise<void>): Promise<Table | null> {
    const target = this.#target;
    const earlier = this.#cache.get(idOf(name));
    let table = await target.describe(name);
    if (table === null && change.kind !== "write" && this.#options.createsTables) return null;
    if (earlier !== undefined && Bun.deepEquals(earlier, table)) table = earlier;
    if (table !== null) {
      this.#cache.set(idOf(name), table);
      this.#rejectedUntilMs.set(table, performance.now() + RECHECK_MS);
    }
    if (table === null || this.#alteration(table, change) !== null) {
      try {
        table = await target.exclusively(this.nameOf(change.table), () =>
          check().then(() => this.#define(name, change)),
        );
      } catch (error) {
        if (error instanceof NotWidened) return this.prepare(name, change, check);
        throw error;
      }
      if (table === null) throw new DataError(`${shown(change.table)} is not a table of a schema that may be written`);
      this.#cache.set(idOf(name), table);
    }
    if (earlier !== undefined && earlier !== table) this.version++;
    return table;
  }

  /**
   * Whether the table has the change's key, and its columns have the types that the sink would create, or can be
   * widened to them.
   */
  canBecome(table: Table, change: Change): boolean {
    const target = this.#target;
    const fits = (field: NamedValue, isKey: boolean): boolean => {
      const column = target.columnOf(table, field.name);
      // Without schemas, one record does not show the types.
      if (field.schema === null) return false;
      if (column === undefined || column.isGenerated) return !isKey;
      return isKey ? column.kind === target.kindOf(field) : holds(target.kindOf(field), column.kind);
    };
    return (
      this.#hasKey(table, change) &&
      change.key.every((field) => fits(field, true)) &&
      change.fields.every((field) => fits(field, false))
    );
  }

  /** A delete by a part of the table's key would remove other rows too. @throws Misfit */
  checkKey(table: Table, change: Change): void {
    if (this.#hasKey(table, change)) return;
    const names = change.key.map(({ name }) => shown(name)).join(", ");
    throw new Misfit(`Table ${table.quotedName} has no primary key or unique index on the record's key, ${names}`);
  }

  async #define(name: TargetName, change: Change): Promise<Table | null> {
    const target = this.#target;
    const table = await target.describe(name);
    if (table === null) {
      if (!this.#options.createsTables)
        throw new DataError(`Table ${shown(change.table)} does not exist: set schema.evolution=basic or auto.create`);
      await target.create(name, change.key, change.fields.filter(hasType), commentFor(change));
      return target.describe(name);
    }
    const { added = [], widened = [] } = this.#alteration(table, change) ?? {};
    for (const [column, field] of widened) {
      await target.widen(table, column, field, change.key).catch((error: Error) => {
        const { isDependedOn, isBadRecord } = this.#dialect.failureOf(error);
        if (!isDependedOn && !isBadRecord) throw error;
        this.#warn(`Column ${column.quotedName} of ${table.quotedName} cannot be widened: ${error.message}`);
        this.#narrowUntilMs.set(table.quotedName + column.quotedName, performance.now() + WIDEN_RETRY_MS);
        throw new NotWidened();
      });
    }
    // A change event's default is that of future rows, or stands for a computed one. Only a reading has the old rows'.
    if (added.length > 0) await target.addColumns(table, added, !change.isCaptured);
    for (const { name, schema } of change.isCaptured && change.mark?.phase !== "open" ? added : []) {
      if (schema !== null && (!schema.optional || schema.defaultValue !== undefined))
        this.#warn(
          `Column ${shown(name)} was added to ${table.quotedName} with NULL in the existing rows. A reading or a snapshot of the source table fills them`,
        );
    }
    return target.describe(name);
  }

  #hasKey(table: Table, { key }: Change): boolean {
    const names = key.map(({ name }) => this.#target.columnOf(table, name)?.name);
    if (table.uniqueKeys === null) return !names.includes(undefined);
    return table.uniqueKeys.some(
      (unique) => unique.length === names.length && unique.every((each) => names.includes(each)),
    );
  }

  /** Null if the table takes the change as it is. @throws Misfit */
  #alteration(table: Table, change: Change): Alteration | null {
    const { key, fields, isCaptured } = change;
    if (isCaptured && change.kind !== "truncate" && followsKeys(this.#options)) this.checkKey(table, change);
    const alteration: Alteration = { added: [], widened: [] };
    const isOwn = this.isOwn(table);
    for (const field of key) this.#plan(alteration, table, isOwn, change, field, true);
    for (const field of fields) this.#plan(alteration, table, isOwn, change, field, false);
    return alteration.added.length + alteration.widened.length === 0 ? null : alteration;
  }

  #plan(into: Alteration, table: Table, isOwn: boolean, change: Change, field: NamedValue, isKey: boolean): void {
    if (!hasType(field)) return;
    const column = this.#target.columnOf(table, field.name);
    if (column === undefined) {
      const problem = `Table ${table.quotedName} has no column ${shown(field.name)}`;
      if (isKey) throw new Misfit(`${problem}, which is in the record's key`);
      if (!this.#options.addsColumns) throw new Misfit(`${problem}: set schema.evolution=basic or auto.evolve`);
      into.added.push(field);
      return;
    }
    // A stray value in a topic without schemas is a bad record, and no reason to change a column.
    if (column.isGenerated || (!change.isCaptured && (field.schema === null || !isOwn))) return;
    const kind = this.#target.kindOf(field);
    if (holds(column.kind, kind)) return;
    const isWider = isOwn && holds(kind, column.kind);
    if (isWider && performance.now() > (this.#narrowUntilMs.get(table.quotedName + column.quotedName) ?? 0))
      into.widened.push([column, field]);
    else if (!change.isCaptured || field.value === null || this.#placeholder.matches(field.value)) return;
    // The user may have given one of the sink's columns a type that the sink never creates, such as an enum.
    else if ((isOwn && column.isOwn && !isWider && CREATED_KIND.test(column.kind)) || cuts(column.kind, kind, field)) {
      const adoption = isOwn ? "" : `; the sink changes it only in a table whose comment starts with "${OWN_COMMENT}"`;
      throw new (isOwn && column.isOwn ? Misfit : BadValue)(
        `Column ${column.quotedName} of ${table.quotedName} is ${column.declaration}, and cannot hold the source's ${kind}${adoption}`,
      );
    }
  }
}

/** A null without a schema has no type, so its column waits for a value. */
export const hasType = ({ schema, value }: NamedValue): boolean => schema !== null || value !== null;
