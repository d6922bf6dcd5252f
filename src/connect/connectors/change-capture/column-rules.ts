/** The settings that mask, hash or truncate a column's values, or add its type to its schema. */
import { createHash } from "node:crypto";
import { ConfigError } from "../../api/errors.ts";
import type { Value } from "../../api/schema.ts";
import type { RawConfig } from "../../api/settings.ts";
import { anyPattern, type NameTest } from "./patterns.ts";
import type { RecordConfig } from "./record-settings.ts";
import type { ColumnDescription } from "./tables.ts";
import { plain, textual } from "./types/field-type.ts";

export interface ColumnChange {
  readonly parameters?: Readonly<Record<string, string>>;
  /** Also gets null, but not what stands for a value that the database did not send. */
  readonly map?: (value: Value) => Value;
  /** What the field is built from, if that is not the column as it is. */
  readonly column?: ColumnDescription;
}

type Change = (column: ColumnDescription) => ColumnChange;

/** The first rule that matches a column applies. */
export interface ColumnRule {
  readonly setting: string;
  /** What follows the table's name in the text that `test` takes. */
  readonly part: keyof RuledColumn;
  readonly test: NameTest;
  readonly change: Change;
}

export type RuledColumn = Pick<ColumnDescription, "name"> & { readonly typeName?: string };

const LENGTH_MAX = 1 << 20;
const HASHES = new Map(
  Object.entries({
    MD5: "md5",
    SHA: "sha1",
    SHA1: "sha1",
    "SHA-1": "sha1",
    "SHA-224": "sha224",
    "SHA-256": "sha256",
    "SHA-384": "sha384",
    "SHA-512": "sha512",
    "SHA3-256": "sha3-256",
    "SHA3-512": "sha3-512",
  }),
);

const truncation =
  (length: number): Change =>
  (column) => {
    if ((column.length ?? Infinity) <= length) return {};
    const map = (value: Value): Value =>
      typeof value === "string" || value instanceof Uint8Array ? value.slice(0, length) : value;
    const defaultValue = column.defaultValue === undefined ? undefined : map(column.defaultValue);
    return { parameters: { truncateLength: String(length) }, map, column: { ...column, defaultValue } };
  };

/** A column that has no character type becomes a string, and the mask gets the database's text of its values. */
function masking(mapOf: (column: ColumnDescription) => (value: Value) => Value, constant?: string): Change {
  return (own) => {
    const asText = { type: textual(plain("string")), length: null };
    const ifUnavailable = constant ?? own.textIfUnavailable;
    // The schema would show the default, which is the value of each row that took it.
    const column = { ...own, ...(!own.isText && asText), defaultValue: undefined, ifUnavailable };
    return { parameters: { masked: "true" }, map: mapOf(column), column };
  };
}

/** A string as Java's `ObjectOutputStream` writes it: a header, a length and modified UTF-8. */
function javaSerialized(text: string): Buffer {
  const bytes: number[] = [];
  for (let at = 0; at < text.length; at++) {
    const unit = text.charCodeAt(at);
    if (unit < 0x80 && unit > 0) bytes.push(unit);
    else if (unit < 0x800) bytes.push(0xc0 | (unit >> 6), 0x80 | (unit & 0x3f));
    else bytes.push(0xe0 | (unit >> 12), 0x80 | ((unit >> 6) & 0x3f), 0x80 | (unit & 0x3f));
  }
  const length = bytes.length.toString(16);
  const header = bytes.length <= 0xffff ? `74${length.padStart(4, "0")}` : `7c${length.padStart(16, "0")}`;
  return Buffer.concat([Buffer.from(`aced0005${header}`, "hex"), Buffer.from(bytes)]);
}

function hashing(algorithm: string, salt: string, isVersion2: boolean): Change {
  return masking((column) => {
    const length = column.length ?? Infinity;
    return (value) => {
      if (typeof value !== "string") return null;
      const hash = createHash(algorithm).update(salt);
      return hash
        .update(isVersion2 ? value : javaSerialized(value))
        .digest("hex")
        .slice(0, length);
    };
  });
}

/** `shown` is the setting's name without its salt. */
function changeOf(setting: string, shown: string): Change {
  const [, kind, digits] = /^column\.(mask\.with|truncate\.to)\.(\d+)\.chars$/.exec(setting) ?? [];
  const length = Number(digits);
  if (kind === "truncate.to") return truncation(length);
  if (kind === "mask.with" && length <= LENGTH_MAX) {
    const mask = "*".repeat(length);
    return masking(() => () => mask, mask);
  }
  const [, version2, name = "", salt] = /^column\.mask\.hash\.(v2\.)?([^.]+)\.with\.salt\.(.+)$/.exec(setting) ?? [];
  const algorithm = HASHES.get(name.toUpperCase());
  if (algorithm !== undefined && salt !== undefined) return hashing(algorithm, salt, version2 !== undefined);
  throw new ConfigError(
    shown,
    `Invalid setting ${shown}: expected column.truncate.to.N.chars, column.mask.with.N.chars with N up to ` +
      `${LENGTH_MAX}, or column.mask.hash.[v2.]ALGORITHM.with.salt.SALT with one of ${[...HASHES.keys()].join(", ")}`,
  );
}

export const isMask = (setting: string): boolean => setting.startsWith("column.mask");

export const hidesValues = (setting: string): boolean => isMask(setting) || setting.startsWith("column.truncate");

function rule(setting: string, patterns: string, change: Change, part: keyof RuledColumn = "name"): ColumnRule {
  return { setting, part, test: anyPattern(setting, patterns), change };
}

function sourceTypeParameters({ name, typeName, length, scale }: ColumnDescription): Record<string, string> {
  return {
    "__debezium.source.column.type": typeName.toUpperCase(),
    ...(length !== null && { "__debezium.source.column.length": String(length) }),
    ...(scale !== null && { "__debezium.source.column.scale": String(scale) }),
    "__debezium.source.column.name": name,
  };
}

/** Unlike in Debezium, masks come first, so that no other rule can expose a value. @throws ConfigError */
export function columnRules(config: RecordConfig, raw: RawConfig): ColumnRule[] {
  const rules = ["column.mask.with", "column.mask", "column.truncate"].flatMap((prefix) =>
    Object.entries(raw)
      .filter(([setting]) => setting.startsWith(prefix))
      .map(([setting, patterns]) => {
        const shown = setting.replace(/(\.salt\.).*/s, "$1[hidden]");
        return rule(shown, patterns, changeOf(setting, shown));
      }),
  );
  const propagation: Change = (column) => ({ parameters: sourceTypeParameters(column) });
  return [
    ...rules,
    rule("column.propagate.source.type", config["column.propagate.source.type"], propagation),
    rule("datatype.propagate.source.type", config["datatype.propagate.source.type"], propagation, "typeName"),
  ];
}
