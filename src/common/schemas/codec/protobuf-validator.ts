/**
 * Checks Protobuf's binary encoding against a message, without building anything. Unknown field numbers pass, as in
 * every Protobuf parser. A known number with another wire type does not, although parsers would drop it in silence.
 */
import type { ProtobufField, ProtobufMessage, ProtobufSchema } from "../protobuf/types.ts";
import { BinaryInput, bufferOf } from "./binary-input.ts";
import { type Budget, checkSize, DEPTH_MAX, tooDeep } from "./limits.ts";
import { isMismatch, PayloadError, within } from "./payload-error.ts";
import { END_GROUP, FIXED32, FIXED64, LENGTH, START_GROUP, VARINT } from "./protobuf-descriptors.ts";

const NO_GROUP = 0;
const wireNames = ["a varint", "64 bits", "a length and bytes", "a group", "a group's end", "32 bits"];
const wireTypes: Readonly<Record<string, number>> = {
  double: FIXED64,
  fixed64: FIXED64,
  sfixed64: FIXED64,
  float: FIXED32,
  fixed32: FIXED32,
  sfixed32: FIXED32,
  string: LENGTH,
  bytes: LENGTH,
};

interface Field {
  readonly name: string;
  readonly wireType: number;
  readonly isRepeated: boolean;
  readonly isRequired: boolean;
  readonly isString: boolean;
  readonly message: ProtobufMessage | null;
  /** Of `message`, from its first use. */
  layout: Layout | null;
  /** The numbers of a closed enum. */
  readonly values: ReadonlySet<number> | null;
}

interface Layout {
  readonly fields: ReadonlyMap<number, Field>;
  readonly required: readonly Field[];
  readonly isAny: boolean;
}

const unknownGroup: Layout = { fields: new Map(), required: [], isAny: false };

export class ProtobufValidator {
  readonly #input = new BinaryInput();
  readonly #layouts = new Map<ProtobufMessage, Layout>();
  readonly #enumValues = new Map<object, ReadonlySet<number>>();
  readonly #types: ProtobufSchema["types"];
  #budget: Budget | null = null;
  #isLenient = false;

  constructor({ types }: ProtobufSchema) {
    this.#types = types;
  }

  /**
   * `budget` is charged for the values that decoding would build. With `isLenient`, any number passes for a closed enum,
   * and any content for an Any. @throws PayloadError
   */
  check(
    message: ProtobufMessage,
    bytes: Uint8Array,
    start: number,
    end: number,
    budget: Budget | null,
    isLenient = false,
  ): void {
    checkSize(end - start);
    this.#isLenient = isLenient;
    this.#budget = budget;
    this.#input.open(bytes, start, end);
    try {
      this.#message(this.#layoutOf(message), NO_GROUP, 1);
    } finally {
      this.#input.close();
    }
  }

  /** Reads to the input's end, or to the end of the group with this number. */
  #message(layout: Layout, group: number, depth: number): void {
    if (depth > DEPTH_MAX) throw tooDeep(DEPTH_MAX);
    this.#budget?.spend(1 + layout.fields.size);
    const input = this.#input;
    const start = input.at;
    const seen = layout.required.length === 0 ? null : new Set<Field>();
    while (input.at < input.end || group !== NO_GROUP) {
      const tagAt = input.at;
      const tag = input.varint();
      const wireType = tag & 7;
      if (tag < 8 || tag >= 2 ** 32 || wireType > FIXED32) throw new PayloadError(`${tag} is not a valid field tag`);
      const number = tag >>> 3;
      if (wireType === END_GROUP) {
        if (number === group) break;
        throw new PayloadError(`the group ${number} ends, but has not started`);
      }
      const field = layout.fields.get(number);
      try {
        if (field === undefined) this.#skip(wireType, number, depth);
        else this.#field(field, wireType, number, depth);
      } catch (cause) {
        if (field?.isRepeated && field.wireType === wireType) within(cause, this.#countBefore(number, start, tagAt));
        throw within(cause, field?.name ?? `#${number}`);
      }
      if (field?.isRequired) seen?.add(field);
    }
    if (seen !== null && seen.size < layout.required.length) {
      throw new PayloadError("is required, but missing", [layout.required.find((each) => !seen.has(each))!.name]);
    }
    if (layout.isAny && group === NO_GROUP) this.#any(start, depth);
  }

  #field(field: Field, wireType: number, number: number, depth: number): void {
    const input = this.#input;
    if (wireType !== field.wireType) {
      if (wireType !== LENGTH || !field.isRepeated || field.wireType === START_GROUP) {
        throw new PayloadError(`expected ${wireNames[field.wireType]}, found ${wireNames[wireType]}`);
      }
      const outerEnd = this.#enter();
      while (input.at < input.end) this.#field(field, field.wireType, number, depth);
      input.end = outerEnd;
      return;
    }
    this.#budget?.spend(1);
    if (field.isString) input.skipUtf8(input.varint());
    else if (field.message !== null) {
      field.layout ??= this.#layoutOf(field.message);
      const outerEnd = wireType === LENGTH ? this.#enter() : input.end;
      this.#message(field.layout, wireType === LENGTH ? NO_GROUP : number, depth + 1);
      input.end = outerEnd;
    } else if (field.values !== null && !this.#isLenient) {
      const value = input.int32();
      if (!field.values.has(value)) throw new PayloadError(`${value} is not a value of its enum`);
    } else this.#skip(wireType, number, depth);
  }

  /** Reads a length, and limits the input to it. Returns the previous end. */
  #enter(): number {
    const input = this.#input;
    const outerEnd = input.end;
    const start = input.skip(input.varint());
    input.end = input.at;
    input.at = start;
    return outerEnd;
  }

  #skip(wireType: number, number: number, depth: number): void {
    const input = this.#input;
    if (wireType === VARINT) input.varint();
    else if (wireType === START_GROUP) this.#message(unknownGroup, number, depth + 1);
    else input.skip(wireType === LENGTH ? input.varint() : wireType === FIXED64 ? 8 : 4);
  }

  /** Walks fields that are known to be valid. Returns where each one with this number starts, after its tag. */
  #occurrences(number: number, start: number, end: number): number[] {
    const input = this.#input;
    const starts: number[] = [];
    for (input.open(input.bytes, start, end); input.at < end;) {
      const tag = input.varint();
      if (tag >>> 3 === number) starts.push(input.at);
      this.#skip(tag & 7, tag >>> 3, 0);
    }
    return starts;
  }

  /** For an error's path. */
  #countBefore(number: number, start: number, end: number): number {
    this.#budget = null;
    return this.#occurrences(number, start, end).length;
  }

  /** Checks the content of a google.protobuf.Any that has just been read, if the schema has its type. */
  #any(start: number, depth: number): void {
    const input = this.#input;
    const { bytes, end } = input;
    const [urlAt, valueAt] = [1, 2].map((number) => this.#occurrences(number, start, end).at(-1));
    if (urlAt !== undefined && valueAt !== undefined) {
      input.at = urlAt;
      const url = bufferOf(bytes).toString("utf8", input.skip(input.varint()), input.at);
      const type = this.#types.get(url.slice(url.lastIndexOf("/") + 1));
      input.at = valueAt;
      this.#enter();
      try {
        if (type?.kind === "message") this.#message(this.#layoutOf(type), NO_GROUP, depth + 1);
      } catch (cause) {
        if (!this.#isLenient || !isMismatch(cause)) throw cause;
      }
    }
    input.open(bytes, end, end);
  }

  #layoutOf(message: ProtobufMessage): Layout {
    let layout = this.#layouts.get(message);
    if (layout === undefined) {
      const fields = new Map(message.fields.map((field) => [field.number, this.#fieldOf(field)]));
      const isAny = message.fullName === "google.protobuf.Any" && fields.get(1)?.isString === true;
      const required = [...fields.values()].filter(({ isRequired }) => isRequired);
      layout = { fields, required, isAny: isAny && fields.get(2)?.wireType === LENGTH };
      this.#layouts.set(message, layout);
    }
    return layout;
  }

  #fieldOf(field: ProtobufField): Field {
    const type = field.mapKey === null ? field.type : mapEntryOf(field);
    const message = typeof type !== "string" && type.kind === "message" ? type : null;
    const closed = typeof type !== "string" && type.kind === "enum" && type.isClosed ? type : null;
    if (closed !== null && !this.#enumValues.has(closed)) {
      this.#enumValues.set(closed, new Set(closed.values.map(({ number }) => number)));
    }
    const scalarWireType = typeof type === "string" ? (wireTypes[type] ?? VARINT) : VARINT;
    return {
      name: field.name,
      wireType: message === null ? scalarWireType : field.isGroup ? START_GROUP : LENGTH,
      isRepeated: field.label === "repeated" || field.mapKey !== null,
      isRequired: field.label === "required",
      isString: type === "string",
      message,
      layout: null,
      values: closed === null ? null : (this.#enumValues.get(closed) as ReadonlySet<number>),
    };
  }
}

/** A map is a repeated message of a key and a value. */
function mapEntryOf(map: ProtobufField): ProtobufMessage {
  const plain = { ...map, label: null, mapKey: null, isGroup: false };
  const key = { ...plain, name: "key", number: 1, type: map.mapKey ?? "string" };
  return {
    kind: "message",
    fullName: "",
    localName: "",
    isImplied: true,
    options: [],
    fields: [key, { ...plain, name: "value", number: 2 }],
    messages: [],
  };
}
