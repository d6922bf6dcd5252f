/** Writes plain JSON as UTF-8 in one walk, which also checks that the value is plain. */
import { CLOSE_ARRAY, CLOSE_OBJECT, COLON, COMMA, OPEN_ARRAY, OPEN_OBJECT } from "../../json/characters.ts";
import { codecOutput as output } from "./byte-output.ts";
import { generate, literal } from "./generate.ts";
import { checkSize } from "./limits.ts";

/** The output may begin with a schema id. The caller checks the exact size at the end. */
const PREFIX_BYTES_MAX = 5;
const POINT = 0x2e;
const ZERO = 0x30;

/** For one place, such as the items of one array. Objects with other names there take the general loop. */
const SHAPES_MAX = 4;
/** For one writer. */
const ALL_SHAPES_MAX = 200;
const SHAPE_CHARACTERS_MAX = 2_000;

/** Returns null, before any byte, if the object has other names. */
type WriteShape = (object: object, depthLeft: number) => boolean | null;

/** A place in the values of one schema. Its objects mostly have the same names, whose bytes are then constants. */
interface Place {
  readonly shapes: WriteShape[];
  readonly all: { shapes: number };
  /** For the members of objects that have none of the shapes. */
  others?: Place;
}

/**
 * The function writes the bytes of `JSON.stringify`. It returns false, after any part of them, if the value is not what
 * `plainJsonSize` calls plain. It throws PayloadError if the value is too large.
 */
export function plainJsonWriter(): (value: unknown, depthLeft: number) => boolean {
  const root: Place = { shapes: [], all: { shapes: 0 } };
  return (value, depthLeft) => writeValue(value, depthLeft, root);
}

function writeValue(value: unknown, depthLeft: number, place: Place): boolean {
  if (typeof value === "string") writeString(value);
  else if (typeof value === "number") return writeNumber(value);
  else if (typeof value === "boolean" || value === null)
    output.text(value === null ? "null" : value ? "true" : "false");
  else if (typeof value !== "object" || depthLeft === 0) return false;
  else return Array.isArray(value) ? writeArray(value, depthLeft - 1, place) : writeObject(value, depthLeft - 1, place);
  return true;
}

function writeArray(items: readonly unknown[], depthLeft: number, place: Place): boolean {
  output.byte(OPEN_ARRAY);
  for (let index = 0; index < items.length; index++) {
    if (index > 0) output.byte(COMMA);
    if (!writeValue(items[index], depthLeft, place)) return false;
  }
  output.byte(CLOSE_ARRAY);
  checkSize(output.length - PREFIX_BYTES_MAX);
  return true;
}

function writeObject(object: object, depthLeft: number, place: Place): boolean {
  const { shapes, all } = place;
  for (let index = 0; index < shapes.length; index++) {
    const isPlain = shapes[index]!(object, depthLeft);
    if (isPlain !== null) return isPlain;
  }
  if (object.constructor !== Object) return false;
  if (shapes.length < SHAPES_MAX && all.shapes++ < ALL_SHAPES_MAX) shapes.push(shapeWriter(Object.keys(object), place));
  place.others ??= { shapes: [], all };
  let before = OPEN_OBJECT;
  for (const name in object) {
    output.byte(before);
    before = COMMA;
    writeString(name);
    output.byte(COLON);
    if (!writeValue((object as Record<string, unknown>)[name], depthLeft, place.others)) return false;
  }
  if (before === OPEN_OBJECT) output.byte(OPEN_OBJECT);
  output.byte(CLOSE_OBJECT);
  checkSize(output.length - PREFIX_BYTES_MAX);
  return true;
}

function shapeWriter(names: readonly string[], { all }: Place): WriteShape {
  const characters = names.reduce((sum, name) => sum + name.length + 10, 0);
  if (names.length === 0 || characters > SHAPE_CHARACTERS_MAX) return () => null;
  const statements = names.map(
    (name, at) => `${constantSource(`${at === 0 ? "{" : ","}${JSON.stringify(name)}:`)}
      member = value[${literal(name)}];
      if (typeof member === "string") { if (!output.quotedAscii(member)) writeString(member); }
      else if (!(typeof member === "number" ? writeNumber(member) : writeValue(member, depthLeft, places[${at}])))
        return false;`,
  );
  const places = names.map((): Place => ({ shapes: [], all }));
  return generate(
    { names, places, output, checkSize, writeString, writeNumber, writeValue },
    `(value, depthLeft) => {
      if (value.constructor !== Object) return null;
      let at = 0, member, view;
      for (const name in value) if (name !== names[at++]) return null;
      if (at !== ${names.length}) return null;
      ${statements.join("\n")}
      output.byte(${CLOSE_OBJECT});
      checkSize(output.length - ${PREFIX_BYTES_MAX});
      return true;
    }`,
  );
}

/** Writes four bytes at a time. What follows overwrites the last ones if they are too many. */
function constantSource(text: string): string {
  const size = Buffer.byteLength(text);
  const words = Buffer.alloc(4 * Math.ceil(size / 4));
  words.write(text);
  const stores = Array.from(
    { length: words.length / 4 },
    (_, at) => `view.setInt32(at + ${4 * at}, ${words.readInt32LE(4 * at)}, true);`,
  );
  return `if (output.at + ${words.length} > output.bytes.length) output.reserve(${words.length});
    view = output.view; at = output.at; ${stores.join(" ")} output.at = at + ${size};`;
}

function writeString(text: string): void {
  if (output.quotedAscii(text)) return;
  checkSize(output.length + text.length - PREFIX_BYTES_MAX);
  output.text(JSON.stringify(text));
}

function writeNumber(value: number): boolean {
  const cents = (value * 100 + 0.5) | 0;
  // With at most nine digits, no shorter text is the same double.
  if (value > 0 && value < 1e7 && cents / 100 === value) writeCents(cents);
  else if (!(Math.abs(value) < 2 ** 53) || Object.is(value, -0)) return false;
  else if (Number.isInteger(value)) output.digits(value);
  else output.text(String(value));
  return true;
}

/** Most numbers are counts and prices, so this takes no call for them, and only 32-bit arithmetic. */
function writeCents(cents: number): void {
  output.reserve(10);
  const { bytes } = output;
  let whole = (cents / 100) | 0;
  const fraction = cents - 100 * whole;
  let { at } = output;
  for (let limit = 1; limit <= whole || limit === 1; limit *= 10) at++;
  for (let index = at - 1; index >= output.at; index--) {
    const next = (whole / 10) | 0;
    bytes[index] = ZERO + whole - 10 * next;
    whole = next;
  }
  if (fraction > 0) {
    const tenths = (fraction / 10) | 0;
    bytes[at++] = POINT;
    bytes[at++] = ZERO + tenths;
    if (fraction > 10 * tenths) bytes[at++] = ZERO + fraction - 10 * tenths;
  }
  output.at = at;
}
