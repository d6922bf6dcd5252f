/** Writes MySQL's binary JSON as text without spaces. Numbers keep all their digits, and members their order. */
import { javaDouble } from "../../../../common/numbers/java.ts";
import { Cursor } from "./cursor.ts";
import { decimalReader, packedDateTime, packedTime } from "./values.ts";

const LITERALS = ["null", "true", "false"];
/** MySQL's own limit is 100. */
const DEPTH_MAX = 200;

export function jsonText(bytes: Buffer): string {
  return bytes.length === 0 ? "null" : valueText(bytes[0] as number, new Cursor(bytes, 1), 0);
}

function valueText(type: number, cursor: Cursor, depth: number): string {
  const { bytes } = cursor;
  switch (type) {
    case 0:
    case 1:
    case 2:
    case 3:
      return containerText(cursor, type < 2, type % 2 === 0 ? 2 : 4, depth);
    case 4:
      return LITERALS[cursor.uint(1)] as string;
    case 5:
      return String(bytes.readInt16LE(cursor.at));
    case 6:
      return String(cursor.uint(2));
    case 7:
      return String(bytes.readInt32LE(cursor.at));
    case 8:
      return String(cursor.uint(4));
    case 9:
      return String(bytes.readBigInt64LE(cursor.at));
    case 10:
      return String(cursor.uint64());
    case 11:
      return javaDouble(bytes.readDoubleLE(cursor.at));
    case 12:
      return JSON.stringify(cursor.text(lengthOf(cursor)));
    case 15:
      return opaqueText(cursor.uint(1), cursor.take(lengthOf(cursor)));
    default:
      throw new Error(`A JSON value has the unknown type ${type}`);
  }
}

function lengthOf(cursor: Cursor): number {
  let length = 0;
  for (let factor = 1; ; factor *= 128) {
    const byte = cursor.uint(1);
    length += (byte & 0x7f) * factor;
    if (byte < 0x80) return length;
  }
}

/** A count, a size, the entries of the keys and those of the values. A value that fits is in its entry. */
function containerText(cursor: Cursor, isObject: boolean, width: number, depth: number): string {
  if (depth > DEPTH_MAX) throw new Error(`A JSON value is nested deeper than ${DEPTH_MAX} levels`);
  const { bytes, at: start } = cursor;
  const count = cursor.uint(width);
  cursor.skip(width);
  const items: string[] = [];
  for (let index = 0; isObject && index < count; index++) {
    items.push(`${JSON.stringify(new Cursor(bytes, start + cursor.uint(width)).text(cursor.uint(2)))}:`);
  }
  for (let index = 0; index < count; index++) {
    const type = cursor.uint(1);
    const isInline = type >= 4 && type <= (width === 4 ? 8 : 6);
    const at = isInline ? cursor.skip(width) : start + cursor.uint(width);
    items[index] = (items[index] ?? "") + valueText(type, new Cursor(bytes, at), depth + 1);
  }
  return isObject ? `{${items.join(",")}}` : `[${items.join(",")}]`;
}

/** A value of a column type, as MySQL prints it. */
function opaqueText(type: number, bytes: Buffer): string {
  if (type === 246) return decimalReader(bytes[0] as number, bytes[1] as number)(new Cursor(bytes, 2));
  if (![7, 10, 11, 12].includes(type)) {
    // MySQL breaks base64 into lines of 76 characters.
    return JSON.stringify(`base64:type${type}:${bytes.toString("base64").replace(/.{76}(?=.)/g, "$&\n")}`);
  }
  const signed = bytes.readBigInt64LE(0);
  const value = signed < 0 ? -signed : signed;
  const [packed, micros] = [Number(value >> 24n), String(value & 0xffffffn).padStart(6, "0")];
  if (type === 10) return `"${packedDateTime(packed).slice(0, 10)}"`;
  return `"${type === 11 ? packedTime(signed < 0, packed) : packedDateTime(packed)}.${micros}"`;
}
