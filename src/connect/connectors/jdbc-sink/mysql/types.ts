/** Maps Connect's and Debezium's types to MySQL's column types, and their values to literals. */

import { DataError } from "../../../api/errors.ts";
import { LogicalType, type Schema, type Struct, type Value } from "../../../api/schema.ts";
import { bufferOf } from "../../../values/schemas.ts";
import { quoteText } from "../../mysql/connection.ts";
import type { NamedValue } from "../../sink-support/values.ts";
import { columnText, newColumnType } from "../types.ts";

const SCALE_MAX = 30;
const SHAPE_SCHEMA = /^io\.debezium\.data\.geometry\.(Point|Geometry|Geography)$/;
const SHAPE = /^(geom\w+|(multi)?(point|linestring|polygon))$/;
const NUMERIC = /^(\w*int|decimal|float|double|year|bit)$/;

/** By the type that a PostgreSQL column would get. */
const TYPES = new Map(
  Object.entries({
    smallint: "smallint",
    integer: "int",
    bigint: "bigint",
    real: "float",
    "double precision": "double",
    boolean: "boolean",
    bytea: "longblob",
    numeric: `decimal(65,${SCALE_MAX})`,
    date: "date",
    time: "time(6)",
    interval: "longtext",
    timetz: "longtext",
    timestamp: "datetime(6)",
    timestamptz: "datetime(6)",
    uuid: "char(36)",
    text: "longtext",
    varbit: "bit(64)",
  }),
);

/** How text and bytes are declared in a key. Keys must differ whenever their bytes do, which `collation` ensures. */
export interface KeyText {
  readonly collation: string;
  readonly length: number;
}

const INDEX_BYTES_MAX = 3072;
/** A decimal takes at most 30 bytes, and a UUID 36 characters. */
const FIXED_BYTES_MAX = 36 * 4;

/** The characters of each text in a key: 255, unless the key's columns would then exceed the limit of an index. */
export function keyTextLength(key: readonly NamedValue[]): number {
  const types = key.map(({ schema, value }) => mysqlColumnType(schema, value, null));
  const texts = types.filter((type) => type.startsWith("long")).length;
  const fixedBytes = types.reduce(
    (sum, type) => sum + (type.startsWith("long") ? 0 : /^(char|decimal)/.test(type) ? FIXED_BYTES_MAX : 8),
    0,
  );
  return Math.min(255, Math.floor((INDEX_BYTES_MAX - fixedBytes) / 4 / texts));
}

const KINDS: readonly (readonly [declaration: RegExp, kind: string])[] = [
  [/^(boolean|tinyint\(1\)$)/, "boolean"],
  [/^(tinyint|smallint(?!.*unsigned))/, "smallint"],
  [/^(smallint|mediumint|int(?!.*unsigned))/, "integer"],
  [/^(int|bigint(?!.*unsigned))/, "bigint"],
  [/^bigint/, "numeric(0)"],
  [/^float/, "real"],
  [/^double/, "double precision"],
  [/^(datetime|timestamp)/, "timestamp"],
  [/^char\(36\)/, "uuid"],
  // MariaDB's JSON.
  [/^longtext COLLATE utf8mb4_bin$/, "json"],
  [/^(\w*text|(var)?char)/, "text"],
  [/^(\w*blob|(var)?binary)/, "bytea"],
  [/^bit/, "varbit"],
];

/** A column's type in the terms of `fit.ts`. */
export function kindOfDeclaration(declaration: string): string {
  const [, places] = /^decimal\(\d+,(\d+)\)/.exec(declaration) ?? [];
  if (places !== undefined) return `numeric(${places})`;
  return KINDS.find(([pattern]) => pattern.test(declaration))?.[1] ?? declaration.replace(/\W.*/s, "");
}

export function mysqlColumnType(schema: Schema | null, value: Value, key: KeyText | null): string {
  const scale = Number(schema?.parameters?.scale);
  if (schema?.name === LogicalType.DECIMAL && scale >= 0 && scale <= SCALE_MAX) return `decimal(65,${scale})`;
  if (SHAPE_SCHEMA.test(schema?.name ?? "")) return "geometry";
  const type = TYPES.get(newColumnType(schema, value)) ?? "json";
  if (type === "longtext")
    return key === null ? "longtext CHARACTER SET utf8mb4" : `varchar(${key.length}) COLLATE ${key.collation}`;
  return type === "longblob" && key !== null ? `varbinary(${key.length})` : type;
}

/** `type` is a DATA_TYPE of information_schema. @throws DataError */
export function literalOf(schema: Schema | null, value: Value, type: string): string {
  if (value === null) return "NULL";
  if (SHAPE.test(type)) return shapeLiteral(value);
  const isBytes = /binary|blob/.test(type);
  const isTime = /date|time/.test(type);
  if (typeof value === "string" && !isBytes && !isTime && !NUMERIC.test(type)) {
    if (!value.isWellFormed()) throw new DataError("Text must be valid Unicode");
    return quoteText(value);
  }
  const name = isBytes ? "bytea" : isTime ? "timestamp" : type === "json" ? "json" : "text";
  const text = columnText(schema, value, { name, isArray: false }) as string;
  if (schema?.name === "io.debezium.data.Bits" && type === "bit") return `b'${text}'`;
  if (/^\\x[\da-f]*$/.test(text) && (isBytes || value instanceof Uint8Array)) return `X'${text.slice(2)}'`;
  if (isTime) return quoteText(text.replace("T", " ").replace(/Z$/, ""));
  if (!NUMERIC.test(type)) return quoteText(text);
  if (typeof value === "boolean") return String(Number(value));
  // MySQL would compare any other text with a key as 0.
  const [, fraction = ""] = /^-?\d+(?:\.(\d+))?(?:e[-+]?\d+)?$/i.exec(text) ?? fail(`A ${type} needs a finite number`);
  if (type === "decimal" && /[1-9]/.test(fraction.slice(SCALE_MAX))) fail(`A decimal has at most ${SCALE_MAX} places`);
  return text;
}

function fail(message: string): never {
  throw new DataError(message);
}

/** MySQL's own format: the SRID, and then WKB. */
function shapeLiteral(value: Value): string {
  const { wkb, srid } = value as Struct;
  if (!(wkb instanceof Uint8Array)) fail("A shape needs a struct with the bytes wkb");
  return `X'${Buffer.from(Int32Array.of(Number(srid ?? 0)).buffer).toString("hex")}${bufferOf(wkb).toString("hex")}'`;
}
