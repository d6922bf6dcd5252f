/** Compiles a table into the schemas of its keys and rows, and the functions that build them. */
import { DataError } from "../../api/errors.ts";
import type { Field, Schema, Struct, Value } from "../../api/schema.ts";
import { adjustName } from "../../values/avro-names.ts";
import { type ColumnChange, isMask } from "./column-rules.ts";
import type { HiddenColumns } from "./hidden-columns.ts";
import { keyPatterns } from "./patterns.ts";
import type { RecordConfig } from "./record-settings.ts";
import type { TableName } from "./table-filter.ts";
import type { ColumnDescription, Row, TableDescription } from "./tables.ts";
import { asText, type FieldType } from "./types/field-type.ts";

interface ColumnField extends Field {
  readonly index: number;
  readonly column: string;
  /** Null if the value is the text. */
  readonly parse: ((text: string) => Value) | null;
  readonly loss: FieldType["loss"];
  /** In a NOT NULL column, null only marks a value that was not sent, as in an old row that has only its key. */
  readonly ifNull: Value;
  readonly ifUnavailable: Value | undefined;
  readonly map: ((value: Value) => Value) | null;
}

/** Returns the value to write in place of one that could not be converted, or throws. */
type OnFailure = (field: ColumnField, reason: string, isOldRow: boolean) => Value;

const hasOptionalDefault = ({ schema }: Field): boolean => schema.optional && (schema.defaultValue ?? null) !== null;

const columnLoss = (column: string, reason: string): string =>
  `records lack a value of column ${JSON.stringify(column)}, or a part of it: ${reason}`;

export const unsupportedType = ({ typeName }: ColumnDescription): string =>
  `The type ${typeName} is not supported; see include.unknown.datatypes`;

export const FULL_IDENTITY_REMEDY = "Set REPLICA IDENTITY FULL, also on each partition";

/** The fields of a key, or of `before` and `after`. */
export class RowFormat {
  readonly fields: readonly Field[];
  readonly indexes: readonly number[];
  /** The names of the optional fields that have a default. */
  readonly defaulted: readonly string[];
  /** What the result of the last `build` lacks of its row, or null. */
  loss: string | null = null;
  /** Of a key: the indexes of its columns that are not in the replica identity, so that old rows have null there. */
  unlogged: readonly number[] = [];
  /** What every result lacks. */
  private readonly omission: string | null;
  private readonly columns: readonly ColumnField[];
  private readonly onFailure: OnFailure;
  /** Copies share its shape. Its own properties also make assignments to `__proto__` plain ones. */
  private readonly template: Record<string, Value>;

  constructor(columns: readonly ColumnField[], onFailure: OnFailure, omission: string | null = null) {
    this.omission = omission;
    this.columns = columns;
    this.onFailure = onFailure;
    this.fields = columns.map(({ name, schema }) => ({ name, schema }));
    this.indexes = columns.map(({ index }) => index);
    this.defaulted = columns.filter(hasOptionalDefault).map(({ name }) => name);
    this.template = Object.fromEntries(columns.map(({ name }) => [name, null]));
  }

  /** The same without the defaults of optional fields, which a converter would write in place of null. */
  withoutDefaults(): RowFormat {
    const columns = this.columns.map((field) => {
      const { defaultValue: _, ...schema } = field.schema;
      return hasOptionalDefault(field) ? { ...field, schema } : field;
    });
    return new RowFormat(columns, this.onFailure);
  }

  /** Whether a struct of this format has null in a field with a default. */
  hasNullWithDefault(struct: Struct | null): boolean {
    return struct !== null && this.defaulted.some((name) => struct[name] === null);
  }

  build(row: Row, isOldRow = false): Struct {
    const struct = { ...this.template };
    this.loss = this.omission;
    for (const field of this.columns) {
      const text = row[field.index];
      const value =
        text === null
          ? field.ifNull
          : field.parse === null && text !== undefined
            ? text
            : this.convert(field, text, isOldRow);
      struct[field.name] = field.map === null || text === undefined ? value : field.map(value);
    }
    return struct;
  }

  /** Of a key. A partition can have a wider replica identity than its table, so the row decides. */
  isMissingFrom(before: Row): boolean {
    return this.unlogged.length > 0 && this.unlogged.some((index) => before[index] === null);
  }

  /** Of a key that `before` has only in part: whether that part shows a change. */
  hasChangedPart(before: Row, after: Row): boolean {
    return this.indexes.some(
      (index) => before[index] !== null && after[index] !== undefined && before[index] !== after[index],
    );
  }

  /** Whether both rows have the same text in these columns. An unchanged TOAST value in `after` is the same. */
  isUnchanged(before: Row, after: Row): boolean {
    return this.indexes.every((index) => after[index] === undefined || before[index] === after[index]);
  }

  private convert(field: ColumnField, text: string | undefined, isOldRow: boolean): Value {
    if (text === undefined) {
      return (
        field.ifUnavailable ??
        this.fail(field, "An unchanged TOAST value of this type needs REPLICA IDENTITY FULL", isOldRow)
      );
    }
    try {
      const value = field.parse?.(text) ?? null;
      const loss = field.loss?.(text);
      if (loss) this.loss = columnLoss(field.column, loss);
      return value;
    } catch (error) {
      if (error instanceof DataError) return this.fail(field, error.message, isOldRow);
      throw error;
    }
  }

  private fail(field: ColumnField, reason: string, isOldRow: boolean): Value {
    this.loss = columnLoss(field.column, reason);
    return this.onFailure(field, reason, isOldRow);
  }
}

export class RowFormats {
  private readonly config: RecordConfig;
  private readonly log: (message: string) => void;
  private readonly hidden: HiddenColumns;
  private readonly keyPatterns: readonly RegExp[];
  private readonly warnings = new Set<string>();

  constructor(config: RecordConfig, hidden: HiddenColumns, warn: (message: string) => void) {
    this.config = config;
    this.log = warn;
    this.hidden = hidden;
    this.keyPatterns = keyPatterns(config["message.key.columns"]);
  }

  value(table: TableDescription): RowFormat {
    const columns = table.columns.filter((column) => !column.isWithheld && this.hidden.includes(table, column.name));
    const fields = columns.flatMap((column) => {
      const warn = (message: string): void => this.warn(`Column ${fullName(table, column.name)} ${message}`);
      const change = this.hidden.ruleOf(table, column)?.change(column);
      const field = this.field(table, column, change);
      if (field === null) warn(`is left out: its type ${column.typeName} is not supported`);
      else if (column.warning !== undefined) warn(column.warning);
      return field ?? [];
    });
    const omitted = columns.find(({ name }) => !fields.some(({ column }) => column === name));
    const omission = omitted && columnLoss(omitted.name, unsupportedType(omitted));
    return this.format(table, fields, "value", omission);
  }

  /** The columns of the records' key, given the table's own `key`. Throws if it would show a hidden column. */
  keyNames(table: TableName, columns: readonly string[], key: readonly string[]): string[] {
    const custom = this.keyPatterns.flatMap((pattern) => columns.filter((name) => pattern.test(fullName(table, name))));
    const names = [...new Set(custom.length > 0 ? custom : key)];
    for (const name of names) {
      // Rows with one mask would have one key, and a hash is cut to its column's length.
      const { setting = "" } = this.hidden.ruleOf(table, { name }) ?? {};
      if (!isMask(setting)) continue;
      throw new Error(
        `${setting} matches ${fullName(table, name)}, which is in the records' key and cannot be masked there. ` +
          "Choose another key with message.key.columns, exclude the table, or take the column out of the mask",
      );
    }
    if (custom.length > 0) return names;
    const described = { schema: table.schema, name: table.name, columns: [...columns] };
    const exposed = this.hidden.exposedByKey(described, key);
    if (exposed !== undefined) {
      throw new Error(
        `${fullName(table, exposed)} is left out by column.exclude.list or column.include.list, but has become a ` +
          "part of the table's key, which the records would show. Choose the records' key with message.key.columns, " +
          "which may also name this column, or exclude the table",
      );
    }
    this.hidden.seeKey(described, key);
    // Leaving a key out of the value is ordinary, and nothing tells a surrogate key from a secret, so this is no error.
    for (const name of this.config["column.exclude.list"] ? names : []) {
      if (this.hidden.includes(table, name)) continue;
      this.warn(
        `Column ${fullName(table, name)} is excluded, but the records' key still shows it. To hide it, choose another ` +
          "key with message.key.columns. To keep it without this warning, name it there",
      );
    }
    return names;
  }

  /** Null for a table without a key. The lists of columns do not apply to keys. */
  key(table: TableDescription): RowFormat | null {
    const all = table.columns.map(({ name }) => name);
    const columns = this.keyNames(table, all, table.keyColumns).flatMap(
      (name) => table.columns[all.indexOf(name)] ?? [],
    );
    if (columns.length === 0) return null;
    const unlogged: number[] = [];
    const fields = columns.map((column) => {
      const name = fullName(table, column.name);
      if (column.isUnloggedInPartition || (!column.isIdentity && table.columns.some(({ isIdentity }) => isIdentity))) {
        unlogged.push(table.columns.indexOf(column));
        this.warn(`Key column ${name} is not in the replica identity, so no delete is sent. ${FULL_IDENTITY_REMEDY}`);
      }
      const field = this.field(table, column);
      // Without the column, different rows would have one key, and compaction would drop some.
      if (field === null)
        throw new Error(
          `The type of key column ${name} is not supported. Set include.unknown.datatypes or message.key.columns`,
        );
      return field;
    });
    return Object.assign(this.format(table, fields, "key"), { unlogged });
  }

  private format(
    table: TableDescription,
    fields: readonly ColumnField[],
    part: "key" | "value",
    omission?: string,
  ): RowFormat {
    const names = new Set<string>();
    for (const { name } of fields) {
      if (names.has(name))
        throw new Error(`field.name.adjustment.mode gives two columns the name ${fullName(table, name)}`);
      names.add(name);
    }
    const failureMode = part === "key" ? "fail" : this.config["event.converting.failure.handling.mode"];
    const onFailure: OnFailure = ({ column, schema, ifNull }, reason, isOldRow) => {
      const name = fullName(table, column);
      // Otherwise the update or delete that removes such a value would stop the task too.
      if (isOldRow) {
        this.warn(`Old rows lack values of ${name}: ${reason}`);
        return ifNull;
      }
      if (failureMode === "fail" || !schema.optional)
        throw new DataError(`Cannot convert a value of ${name}: ${reason}. ${remedyOf(part, schema)}`);
      if (failureMode === "warn") this.warn(`Writing null for values of ${name}: ${reason}`);
      return null;
    };
    return new RowFormat(fields, onFailure, omission);
  }

  private field(table: TableDescription, column: ColumnDescription, change: ColumnChange = {}): ColumnField | null {
    const { type, defaultValue, isNullable, ifUnavailable } = change.column ?? column;
    if (type === null) return null;
    const schema: Schema = {
      ...type.schema,
      optional: isNullable || type.schema.optional,
      ...(change.parameters && { parameters: { ...type.schema.parameters, ...change.parameters } }),
      ...(defaultValue !== undefined && { defaultValue }),
    };
    return {
      name: adjustName(column.name, this.config["field.name.adjustment.mode"], "field"),
      schema,
      index: table.columns.indexOf(column),
      column: column.name,
      parse: type.parse === asText ? null : type.parse,
      loss: type.loss,
      ifNull: isNullable ? null : (defaultValue ?? type.empty),
      ifUnavailable,
      map: change.map ?? null,
    };
  }

  /** Each warning is logged once. */
  private warn(message: string): void {
    if (this.warnings.has(message)) return;
    this.warnings.add(message);
    this.log(message);
  }
}

/** To update the row is no remedy: the database's log still has the change that failed. */
function remedyOf(part: "key" | "value", { optional }: Schema): string {
  if (part === "key") return "To go on without this key column, choose another key with message.key.columns";
  const asNull = optional ? ", or set event.converting.failure.handling.mode=warn to write null" : "";
  return `To go on without the value, leave the column out with column.exclude.list or column.include.list${asNull}`;
}

const fullName = (table: TableName, column: string): string => `${table.schema}.${table.name}.${column}`;
