/** The columns that identify a row in a table with upserts, and their values in a record. */
import { DataError } from "../../../api/errors.ts";
import type { SinkRecord } from "../../../api/records.ts";
import { inField } from "../../../values/field-error.ts";
import { fieldsOf, type NamedValue } from "../../sink-support/values.ts";
import { columnNameOf } from "../format/schema-rules.ts";
import type { Column, Scalar } from "../format/types.ts";
import { bytesOf, type Change } from "./changes.ts";
import { type CellConverter, cellConverterOf, Findings } from "./converter.ts";
import { type Shape, shapeOfSchema, shapeOfValue } from "./shapes.ts";

/** The column of a key that has no fields, unless a setting names one. */
const PLAIN_KEY = "_key";

/** The key's fields. A key without fields is one field, named after the only key column. */
function fieldsOfKey({ key = null, keySchema = null }: SinkRecord, names: readonly string[]): NamedValue[] {
  if (key === null) return [];
  const name = names.length === 0 ? PLAIN_KEY : names.length === 1 ? (names[0] as string) : null;
  return fieldsOf(keySchema, key) ?? (name === null ? [] : [{ name, schema: keySchema, value: key }]);
}

/** The key columns of a new table, with the shapes that the record's key gives them. */
export function keyShapesOf(record: SinkRecord, change: Change, named: readonly string[]): Map<string, Shape | null> {
  if (change.isRaw) return new Map([["key", null]]);
  const fields = fieldsOfKey(record, named);
  const shapes = new Map(
    fields.map(({ name, schema, value }) => [name, schema ? shapeOfSchema(schema) : shapeOfValue(value)]),
  );
  return named.length === 0 ? shapes : new Map(named.map((name) => [name, shapes.get(name) ?? null]));
}

export class KeyReader {
  readonly #columns: readonly Column[];
  readonly #names: readonly string[];
  readonly #isWholeKey: boolean;
  readonly #findings: Findings;
  /** For each column, the converter of the schema that was seen last. */
  readonly #converters: ({ schema: NamedValue["schema"]; convert: CellConverter } | undefined)[] = [];

  /** `isWholeKey`: the columns were made from the fields of the records' keys, and not chosen by the user. */
  constructor(columns: readonly Column[], isWholeKey: boolean, unitNanos: Findings["unitNanos"]) {
    this.#findings = new Findings(unitNanos);
    this.#isWholeKey = isWholeKey;
    this.#columns = columns;
    this.#names = columns.map(({ name }) => name);
  }

  /**
   * The value of a column comes from the key's field of that name, or else from the row. A key without fields may be
   * something else than a column that the user has named, so it counts only if the row has no value. @throws DataError
   */
  read(record: SinkRecord, change: Change): Scalar[] {
    const fields = fieldsOfKey(record, this.#names);
    if (this.#isWholeKey && change.operation !== undefined) this.#checkIsSameKey(fields);
    else if (this.#isWholeKey && fields.length > this.#names.length) this.#checkFields(fields);
    const isPlain = fields[0]?.value === record.key && this.#names[0] !== PLAIN_KEY && !change.isRaw;
    return this.#columns.map((column, at) => {
      const isIt = ({ name, value }: NamedValue): boolean => value !== null && isSameName(name, column.name);
      const ofKey = fields.find(isIt);
      const field = ofKey && !isPlain ? ofKey : (fieldsOf(change.schema, change.value)?.find(isIt) ?? ofKey);
      if (field === undefined) throw new DataError(`The record has no value for the key column ${column.name}`);
      let converter = this.#converters[at];
      const schema = column.type === "binary" ? null : field.schema;
      if (converter?.schema !== schema) {
        converter = { schema, convert: cellConverterOf(column, schema, this.#findings) };
        this.#converters[at] = converter;
      }
      try {
        return converter.convert(column.type === "binary" ? bytesOf(field.schema, field.value) : field.value) as Scalar;
      } catch (error) {
        throw inField(column.name, error);
      }
    });
  }

  /**
   * An event's key is the source table's primary key. If that has changed, the old key columns may still be in the row,
   * but they no longer identify it: two rows could replace each other.
   */
  #checkIsSameKey(fields: readonly NamedValue[]): void {
    const names = this.#names;
    if (fields.length === names.length && fields.every(({ name }) => names.some((own) => isSameName(own, name))))
      return;
    const key = fields.length === 0 ? "no key" : `the key ${fields.map(({ name }) => name).join(", ")}`;
    throw new DataError(`The record has ${key}, but the table's key is ${names.join(", ")}`);
  }

  #checkFields(fields: readonly NamedValue[]): void {
    const other = fields.find(({ name, value }) => value !== null && !this.#names.some((own) => isSameName(own, name)));
    if (other === undefined) return;
    throw new DataError(
      `The record's key has the field ${other.name}, but the table's key is ${this.#names.join(", ")}: ` +
        "name the key columns in iceberg.table.TABLE.id-columns",
    );
  }
}

export const isSameName = (a: string, b: string): boolean =>
  a === b || columnNameOf(a).toLowerCase() === columnNameOf(b).toLowerCase();
