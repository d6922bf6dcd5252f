/** Parses the definition of a column into what information_schema would say about it. */
import { type Column, charsetName, isTextType, NOW, STORED_AS_BINARY } from "../table.ts";
import { SqlMode, type Tokens } from "./tokens.ts";

export interface ColumnClause {
  /** A text column without a charset takes its table's. */
  readonly column: Column;
  readonly key: "primary" | "unique" | null;
  /** Null for FIRST. Undefined if the clause has no position. */
  readonly after?: string | null;
  /** What gives existing rows a value other than null. */
  readonly fill?: "default" | "expression";
}

type Draft = { -readonly [Name in keyof Column]: Column[Name] };

/** Longer phrases come before their beginnings. */
const SYNONYMS: readonly (readonly [phrase: string, type: string])[] = [
  ["NATIONAL CHAR|CHARACTER VARYING", "nvarchar"],
  ["NATIONAL|NCHAR VARCHAR|VARCHARACTER|VARYING", "nvarchar"],
  ["NATIONAL CHAR|CHARACTER", "nchar"],
  ["CHAR|CHARACTER VARYING", "varchar"],
  ["LONG VARBINARY", "mediumblob"],
  ["LONG CHAR|CHARACTER VARYING", "mediumtext"],
  ["LONG VARCHAR|VARCHARACTER", "mediumtext"],
  ["LONG", "mediumtext"],
  ["DOUBLE PRECISION", "double"],
  ["CHARACTER", "char"],
  ["VARCHARACTER", "varchar"],
  ["INT1", "tinyint"],
  ["INT2", "smallint"],
  ["INT3|MIDDLEINT", "mediumint"],
  ["INT4|INTEGER", "int"],
  ["INT8", "bigint"],
  ["FLOAT4", "float"],
  ["FLOAT8", "double"],
  ["DEC|NUMERIC|FIXED", "decimal"],
  ["BOOL", "boolean"],
  ["GEOMETRYCOLLECTION", "geomcollection"],
];
const TYPES = new RegExp(
  "^((tiny|small|medium|big)?int|(tiny|medium|long)?(text|blob)|(var)?(char|binary)|float|double|decimal|bit|year|" +
    "date|time|datetime|timestamp|enum|set|json|vector|geometry|geomcollection|(multi)?(point|linestring|polygon))$",
);
const DEFAULT_LENGTHS = new Map([
  ...["char", "binary", "bit"].map((type) => [type, 1] as const),
  ...["time", "datetime", "timestamp"].map((type) => [type, 0] as const),
  ["decimal", 10],
]);
/** Attributes that change nothing in a record, and the number of tokens or groups in parentheses that follow each. */
const IGNORED: readonly (readonly [phrase: string, operands: number])[] = [
  ["SIGNED|BINARY|VISIBLE|INVISIBLE|VIRTUAL|STORED|PERSISTENT|ENFORCED", 0],
  ["NOT ENFORCED|SECONDARY", 0],
  ["GENERATED ALWAYS", 0],
  ["COMPRESSED|REF_SYSTEM_ID|ENGINE_ATTRIBUTE|SECONDARY_ENGINE_ATTRIBUTE =", 1],
  ["COMPRESSED", 0],
  ["COMMENT|SRID|COLUMN_FORMAT|STORAGE|ENGINE_ATTRIBUTE|SECONDARY_ENGINE_ATTRIBUTE|CHECK", 1],
  ["CONSTRAINT CHECK", 1],
  ["CONSTRAINT", 1],
  ["MATCH", 1],
  ["ON DELETE|UPDATE CASCADE|RESTRICT", 0],
  ["ON DELETE|UPDATE SET|NO", 1],
];

/** `CHARACTER SET x` or `COLLATE x`, if one is next. The charset is "default" for the word DEFAULT. */
export function acceptCharset(tokens: Tokens): string | undefined {
  if (!tokens.accept("CHARACTER|CHAR SET") && !tokens.accept("CHARSET|COLLATE")) return undefined;
  tokens.accept("=");
  const name = tokens.next().text.toLowerCase();
  // MariaDB has collations that fit several charsets.
  return name.startsWith("uca") ? undefined : charsetName(name.split("_")[0] as string);
}

/** Text, which may be in several parts, with a charset's name before it, or in hexadecimal digits. */
function acceptString(tokens: Tokens): string | undefined {
  const { kind, keyword } = tokens.peek();
  if (kind === "word" && tokens.peek(1).kind === "string" && /^(_\w+|N|X)$/.test(keyword)) {
    tokens.next();
    if (keyword === "X") return Buffer.from(tokens.next().text, "hex").toString();
  } else if (kind !== "string") return undefined;
  let text = "";
  while (tokens.peek().kind === "string") text += tokens.next().text;
  return text;
}

/** The text of a constant, or `NOW`. Undefined for NULL and for an expression. */
export function parseDefault(tokens: Tokens): string | undefined {
  const text = acceptString(tokens);
  if (text !== undefined) return text;
  if (tokens.is("(")) return void tokens.skip();
  const sign = tokens.is("-|+") ? tokens.next().text.replace("+", "") : "";
  const token = tokens.next();
  if (token.kind === "number") return sign + token.text;
  if (token.keyword === "B" && tokens.peek().kind === "string") return `b'${tokens.next().text}'`;
  if (tokens.is("(")) tokens.skip();
  if (token.keyword === "TRUE" || token.keyword === "FALSE") return token.keyword === "TRUE" ? "1" : "0";
  return /^(CURRENT_TIMESTAMP|NOW|LOCALTIME(STAMP)?)$/.test(token.keyword) ? NOW : undefined;
}

/** Keeps only a default that the server stores as it is written. A TIMESTAMP's depends on the session's time zone. */
export function checkedDefault({ type }: Pick<Column, "type">, text: string | undefined): string | undefined {
  if (text === undefined || isTextType(type)) return text;
  if (text === NOW) return type === "datetime" || type === "timestamp" ? text : undefined;
  if (type === "bit")
    return /^b'[01]+'$/.test(text) ? text : /^\d+$/.test(text) ? `b'${BigInt(text).toString(2)}'` : undefined;
  const forms: Readonly<Record<string, RegExp>> = {
    date: /^\d{4}-\d\d-\d\d$/,
    time: /^-?\d\d+:\d\d:\d\d(\.\d+)?$/,
    datetime: /^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d(\.\d+)?$/,
    year: /^\d{4}$/,
  };
  const number = /^(float|double|decimal)$/.test(type) ? /^-?\d+(\.\d+)?$/ : /^-?\d+$/;
  return (forms[type] ?? (/^(\w*int|float|double|decimal)$/.test(type) ? number : null))?.test(text) ? text : undefined;
}

function parseSize(tokens: Tokens, column: Draft): void {
  if (column.type === "enum" || column.type === "set") {
    column.labels = tokens.list(() => (acceptString(tokens) ?? tokens.reject()).replace(/ +$/, ""));
    return;
  }
  const [length, scale] = tokens.is("(") ? tokens.list(() => Number(tokens.next().text)) : [];
  if (column.type === "float" && length !== undefined && scale === undefined) {
    // FLOAT(P) chooses a type by the bits of its precision.
    column.type = length > 24 ? "double" : "float";
  } else if (!/text|blob/.test(column.type)) {
    column.length = length ?? DEFAULT_LENGTHS.get(column.type) ?? null;
    column.scale = scale ?? (column.type === "decimal" ? 0 : null);
    if (column.type === "decimal") column.length ||= 10;
  }
}

function parseType(tokens: Tokens, column: Draft): void {
  const { isMariaDb, sqlMode } = tokens.context;
  const type = SYNONYMS.find(([phrase]) => tokens.accept(phrase))?.[1] ?? tokens.name().toLowerCase();
  const binaryLength = STORED_AS_BINARY.get(type);
  if (binaryLength !== undefined) Object.assign(column, { type: "binary", length: binaryLength, declaredAs: type });
  else if (type === "boolean") Object.assign(column, { type: "tinyint", length: 1, declaredAs: type });
  else if (type === "json" && isMariaDb) Object.assign(column, { type: "longtext", charset: "utf8mb4" });
  else {
    if (type === "nchar" || type === "nvarchar") Object.assign(column, { type: type.slice(1), charset: "utf8mb3" });
    else if (type === "real") column.type = sqlMode & SqlMode.REAL_AS_FLOAT ? "float" : "double";
    else column.type = TYPES.test(type) ? type : tokens.reject();
    parseSize(tokens, column);
  }
}

/** False if the next token starts no attribute that the parser knows. */
function parseAttribute(tokens: Tokens, column: Draft): boolean {
  if (tokens.is("CHARACTER|CHAR SET") || tokens.is("CHARSET|COLLATE")) {
    const charset = acceptCharset(tokens);
    if (charset !== undefined && charset !== "default") column.charset = charset;
  } else if (tokens.accept("UNSIGNED|ZEROFILL")) column.isUnsigned = column.type.endsWith("int");
  else if (tokens.accept("ASCII")) column.charset = "latin1";
  else if (tokens.accept("UNICODE")) column.charset = "ucs2";
  else if (tokens.accept("BYTE")) column.charset = "binary";
  else if (tokens.accept("NOT NULL") || tokens.accept("AUTO_INCREMENT")) column.isNullable = false;
  else if (tokens.accept("NULL")) column.isNullable = true;
  else if (tokens.accept("DEFAULT")) column.defaultText = checkedDefault(column, parseDefault(tokens));
  else if (tokens.is("AS (")) for (const _ of [0, 1]) tokens.skip();
  else if (tokens.accept("REFERENCES")) {
    do tokens.name();
    while (tokens.accept("."));
    if (tokens.is("(")) tokens.skip();
  } else {
    const ignored = IGNORED.find(([phrase]) => tokens.accept(phrase));
    for (let left = ignored?.[1] ?? 0; left > 0; left--) tokens.skip();
    if (ignored !== undefined) return true;
    if (!tokens.accept("ON UPDATE")) return false;
    parseDefault(tokens);
  }
  return true;
}

/** Reads from the column's name to the end of its clause. @throws UnreadableSqlError */
export function parseColumn(tokens: Tokens): ColumnClause {
  const name = tokens.name();
  const column: Draft = { name, type: "", isNullable: true, isUnsigned: false, length: null, scale: null, labels: [] };
  let key: ColumnClause["key"] = null;
  let after: ColumnClause["after"];
  let fill: ColumnClause["fill"];
  if (tokens.accept("SERIAL")) {
    Object.assign(column, { type: "bigint", isUnsigned: true, isNullable: false });
    [key, fill] = ["unique", "expression"];
  } else parseType(tokens, column);
  // An ALTER TABLE can end with a clause about partitions, which no comma precedes.
  while (!tokens.isAtItemEnd && !tokens.is("PARTITION BY") && !tokens.is("REMOVE PARTITIONING")) {
    if (tokens.is("AS (")) fill = "expression";
    // The server numbers the rows that have 0 or NULL there.
    else if (tokens.is("AUTO_INCREMENT|SERIAL")) fill = "expression";
    else if (tokens.is("DEFAULT") && !tokens.is("DEFAULT NULL")) fill ??= "default";
    if (tokens.accept("FIRST")) after = null;
    else if (tokens.accept("AFTER")) after = tokens.name();
    else if (tokens.accept("PRIMARY KEY") || tokens.accept("KEY")) key = "primary";
    else if (tokens.accept("UNIQUE KEY") || tokens.accept("UNIQUE")) key ??= "unique";
    else if (tokens.accept("SERIAL DEFAULT VALUE")) [column.isNullable, key] = [false, key ?? "unique"];
    else if (!parseAttribute(tokens, column)) tokens.reject();
  }
  return { column, key, ...(after !== undefined && { after }), ...(fill && { fill }) };
}
