/** The values in own APIs and tagged fields that `Reader` and `Writer` lack. The generated codecs call these. */
import { DecodeError } from "../bytes/decode-error.ts";
import { Reader } from "../bytes/reader.ts";
import type { Writer } from "../bytes/writer.ts";

/** A tagged field has a reader of its own, so that bytes which a later release has appended are skipped. */
export function readField<Value>(from: Reader, size: number, read: (field: Reader) => Value): Value {
  return read(new Reader(from.raw(size)));
}

export function readText(from: Reader, bytesMax: number = Infinity): string {
  const bytes = from.bytes();
  if (bytes.length > bytesMax) throw new DecodeError(`a text of more than ${bytesMax} bytes`);
  return new TextDecoder().decode(bytes);
}

export function writeText(to: Writer, text: string): void {
  to.bytes(new TextEncoder().encode(text));
}

export function readJson<Value>(from: Reader, bytesMax: number = Infinity): Value {
  const text = readText(from, bytesMax);
  try {
    return JSON.parse(text);
  } catch {
    throw new DecodeError("invalid JSON"); // the parser's message quotes the text, which may hold credentials
  }
}

export function writeJson(to: Writer, value: unknown): void {
  writeText(to, JSON.stringify(value));
}

export function readRepeated<Element>(from: Reader, countMax: number, read: () => Element): Element[] {
  const elements: Element[] = [];
  while (from.remaining > 0 && elements.length < countMax) elements.push(read());
  return elements;
}

export function readNames(from: Reader, countMax: number): string[] {
  const names: string[] = [];
  for (let name = from.compactNullableString(); name !== null; name = from.compactNullableString()) {
    if (names.push(name) > countMax) throw new DecodeError(`more than ${countMax} names`);
  }
  return names;
}

export function writeNames(to: Writer, names: readonly string[]): void {
  for (const name of [...names, null]) to.compactNullableString(name);
}
