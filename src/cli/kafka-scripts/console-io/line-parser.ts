/** Kafka's LineMessageReader: a line is `[headers TAB][key TAB]value`. Keys and values keep their bytes. */
import type { NewRecord, RecordHeader } from "../../../../protocol/records/builder.ts";
import { namePattern } from "../../../common/config/spelling.ts";
import { ToolError } from "../../frame/tool.ts";
import { isTrue } from "../formatters/default-formatter.ts";
import { registryKeys } from "../formatters/schema-classes.ts";
import { regexOf } from "./common.ts";

/** @throws ToolError for a line without a separator, unless ignore.error is set */
export type LineParser = (line: Buffer, lineNumber: number, timestamp: number) => NewRecord;
/** Returns null for a line that holds no record. */
export type SkippingParser = (...line: Parameters<LineParser>) => NewRecord | null;

export const readerKeys = namePattern(`
  topic parse.key parse.headers ignore.error null.marker key.separator headers.delimiter headers.separator
  headers.key.separator key.schema* value.schema* key.refs value.refs key.serializer value.serializer auto.register*
  use.latest.version normalize.schemas key.subject.name.strategy value.subject.name.strategy ${registryKeys}`);

const QUOTED_CHARACTERS_MAX = 200;

/** @throws ToolError */
export function lineParser(properties: ReadonlyMap<string, string>): LineParser {
  const parsesKey = isTrue(properties.get("parse.key"));
  const parsesHeaders = isTrue(properties.get("parse.headers"));
  const ignoresErrors = isTrue(properties.get("ignore.error"));
  const marks = {
    "null.marker": properties.get("null.marker"),
    "headers.delimiter": properties.get("headers.delimiter") ?? "\t",
    "headers.separator": properties.get("headers.separator") ?? ",",
    "headers.key.separator": properties.get("headers.key.separator") ?? ":",
  };
  const keySeparator = properties.get("key.separator") ?? "\t";
  requireDistinct(marks);
  requireDistinct({ "null.marker": marks["null.marker"], "key.separator": keySeparator });
  const nullMarker = marks["null.marker"] === undefined ? null : Buffer.from(marks["null.marker"]);
  const orNull = (field: Buffer): Buffer | null => (nullMarker?.equals(field) ? null : field);
  const betweenHeaders = regexOf("headers.separator", marks["headers.separator"]);

  const parseHeaders = (text: string, lineNumber: number): RecordHeader[] => {
    const pairs = text.split(betweenHeaders);
    while (text !== "" && pairs.at(-1) === "") pairs.pop();
    return pairs.map((pair) => {
      const at = pair.indexOf(marks["headers.key.separator"]);
      if (at < 0 && ignoresErrors) return { key: pair, value: null };
      if (at < 0)
        throw new ToolError(`No header key separator found in pair '${quoted(pair)}' on line number ${lineNumber}.`);
      const key = pair.slice(0, at);
      if (key === marks["null.marker"])
        throw new ToolError(`A header key on line number ${lineNumber} is the null marker.`);
      return { key, value: orNull(Buffer.from(pair.slice(at + marks["headers.key.separator"].length))) };
    });
  };
  const headersEnd = Buffer.from(marks["headers.delimiter"]);
  const keyEnd = Buffer.from(keySeparator);
  const find = (line: Buffer, from: number, mark: Buffer, what: string, lineNumber: number): number => {
    const at = line.indexOf(mark, from);
    if (at >= 0 || ignoresErrors) return at;
    throw new ToolError(`No ${what} found on line number ${lineNumber}: '${quoted(line.toString())}'`);
  };

  return (line, lineNumber, timestamp) => {
    const headersLength = parsesHeaders ? find(line, 0, headersEnd, "headers delimiter", lineNumber) : -1;
    const keyAt = headersLength < 0 ? 0 : headersLength + headersEnd.length;
    const keyEndAt = parsesKey ? find(line, keyAt, keyEnd, "key separator", lineNumber) : -1;
    const valueAt = keyEndAt < 0 ? keyAt : keyEndAt + keyEnd.length;
    const key = keyEndAt < 0 ? null : orNull(line.subarray(keyAt, keyEndAt));
    const value = orNull(valueAt === 0 ? line : line.subarray(valueAt));
    const headers = headersLength < 0 ? null : orNull(line.subarray(0, headersLength));
    if (headers === null) return { timestamp, key, value };
    return { timestamp, key, value, headers: parseHeaders(headers.toString(), lineNumber) };
  };
}

function requireDistinct(marks: Readonly<Record<string, string | undefined>>): void {
  const entries = Object.entries(marks);
  for (const [name, mark] of entries) {
    const [first] = entries.find(([, other]) => other === mark) ?? [];
    if (first !== name) throw new ToolError(`${first} and ${name} may not be equal.`);
  }
}

function quoted(text: string): string {
  return text.length > QUOTED_CHARACTERS_MAX ? `${text.slice(0, QUOTED_CHARACTERS_MAX)}...` : text;
}
