/**
 * Decodes Protobuf's binary encoding in one pass. Each message gets its reader once, at its first use. It rejects what
 * a lenient walk of protobuf-validator.ts rejects, but leaves it to that walk to name the field. A value that has no
 * JSON form gets one from which the writer can restore it.
 */
import { create, type DescEnum, type DescMessage, fromBinary, ScalarType, toBinary, toJson } from "@bufbuild/protobuf";
import { asBuffer, BinaryInput } from "./binary-input.ts";
import { decimalValue, fromTwosComplement } from "./decimal.ts";
import { generate, literal, literalKey } from "./generate.ts";
import { messageNames } from "./hidden-member.ts";
import { doubleValue, floatValue, type JsonObject, type JsonValue, narrowed, setMember } from "./json-value.ts";
import { Budget, DEPTH_MAX, tooDeep, VALUES_MAX } from "./limits.ts";
import type { ValueStyle } from "./payload-codec.ts";
import { isMismatch, PayloadError } from "./payload-error.ts";
import {
  ANY_BYTES,
  asPayloadError,
  END_GROUP,
  FIXED32,
  FIXED64,
  isMessage,
  isNullValue,
  LENGTH,
  type Member,
  type ProtobufDescriptors,
  START_GROUP,
  tagOf,
  VARINT,
  type ValueType,
  wellKnownOf,
  wireTypeOf,
} from "./protobuf-descriptors.ts";
import { rememberUnknownFields, type UnknownField, unknownFieldsOf } from "./protobuf-unknown-fields.ts";

interface MessageReader {
  /** Reads to the input's end, or to `endTag` in a group. `depth` counts the messages around it. */
  read: (depth: number, endTag: number) => unknown;
}

/** Reads one value after its tag. */
type ReadValue = (depth: number) => unknown;

const NO_GROUP = 0;
/** A wider message keeps its fields in an array, and not on the stack, and looks its tags up in a map. */
const LOCAL_FIELDS_MAX = 64;
/** Enough zeros for the default of any type: a varint, 64 bits, or an empty length. */
const ZEROS = Buffer.alloc(8);

/** One payload is read at a time, without a wait. */
const input = new BinaryInput();
const budget = new Budget();
/** Validates that payload, unless it has passed already. */
let checkPayload: (() => void) | null = null;
let isKeepingUnknown = false;

/** A singular message that occurs twice is the merger of both. Writers do that rarely, by joining two payloads. */
class RepeatedMessage extends PayloadError {}

export class ProtobufReader {
  readonly #descriptors: ProtobufDescriptors;
  readonly #values: Record<ValueStyle, Map<DescMessage, MessageReader>> = byStyle();
  readonly #fields: Record<ValueStyle, Map<DescMessage, MessageReader>> = byStyle();

  constructor(descriptors: ProtobufDescriptors) {
    this.#descriptors = descriptors;
  }

  /** `check` validates the same bytes. It is called only if they are not read at the first attempt. @throws PayloadError */
  decode(
    type: DescMessage,
    bytes: Uint8Array,
    start: number,
    end: number,
    style: ValueStyle,
    keepsUnknown: boolean,
    check: () => void,
  ): JsonValue {
    budget.start(end - start, VALUES_MAX);
    checkPayload = check;
    isKeepingUnknown = keepsUnknown;
    try {
      return readMerged(type, this.#valueReader(type, style), asBuffer(bytes), start, end, 0) as JsonValue;
    } finally {
      checkPayload = null;
      input.close();
    }
  }

  #valueReader(type: DescMessage, style: ValueStyle): MessageReader {
    return this.#values[style].get(type) ?? lazily(this.#values[style], type, () => this.#prepareValue(type, style));
  }

  #fieldsReader(type: DescMessage, style: ValueStyle): MessageReader {
    return lazily(this.#fields[style], type, () => this.#prepareFields(type, style));
  }

  #prepareValue(type: DescMessage, style: ValueStyle): MessageReader["read"] {
    const from = <Fields>(fieldStyle: ValueStyle, convert: (fields: Fields, depth: number) => unknown) => {
      const fields = this.#fieldsReader(type, fieldStyle);
      return (depth: number, endTag: number) => convert(fields.read(depth, endTag) as Fields, depth);
    };
    switch (wellKnownOf(type)) {
      case null:
        if (style !== "typed" || !resemblesAnother(type)) return this.#prepareFields(type, style);
        return from<object>(style, (fields) => {
          messageNames.set(fields, type.typeName);
          return fields;
        });
      case "Any":
        return from<{ type_url: string; value: Buffer }>("typed", (any, depth) =>
          this.#any(any.type_url, any.value, style, depth + 1),
        );
      case "Decimal":
        if (style === "standard") return this.#prepareFields(type, style);
        return from<{ value: Buffer; scale: number }>("typed", ({ value, scale }) =>
          decimalValue({ unscaled: fromTwosComplement(value), scale }, style),
        );
      case "Duration":
      case "FieldMask":
      case "Timestamp":
        return from<JsonObject>("typed", (fields) => textOrFields(type, fields, style));
      default:
        return from<JsonObject>(style, (fields) => {
          for (const name in fields) return fields[name];
          // A Value without a kind. Google's JSON has null for it, which would be written as another message.
          return style === "typed" ? Buffer.alloc(0) : null;
        });
    }
  }

  /** Google's parser does not look into an Any, so one of another file, or with invalid content, stays bytes. */
  #any(url: string, content: Buffer, style: ValueStyle, depth: number): unknown {
    if (url === "" && content.length === 0) return {};
    budget.spend(content.length >> 6);
    const type = this.#descriptors.message(url);
    if (type !== undefined) {
      const isWrapped = wellKnownOf(type) !== null && wellKnownOf(type) !== "Decimal";
      const reader = isWrapped ? this.#valueReader(type, style) : this.#fieldsReader(type, style);
      try {
        const value = readAside(() => readMerged(type, reader, content, 0, content.length, depth));
        return isWrapped
          ? { "@type": url, value }
          : copyUnknownFields(value, { "@type": url, ...(value as JsonObject) }, type);
      } catch (cause) {
        if (!isMismatch(cause)) throw cause;
      }
    }
    return { "@type": url, [ANY_BYTES]: style === "typed" ? content : content.toString("base64") };
  }

  #prepareFields(type: DescMessage, style: ValueStyle): MessageReader["read"] {
    const members = this.#descriptors.membersOf(type);
    const numbers = new Set(members.map(({ number }) => number));
    const { source, caseOfTag } = messageSource(members, style);
    const values = members.map((member) => this.#memberReader(member, style));
    return generate(
      {
        input,
        values,
        caseOfTag,
        messages: members.map(({ type }) => (isMessage(type) ? this.#valueReader(type, style) : null)),
        zeros: members.map((member, at) => (member.shape === "single" ? zeroOf(values[at] as ReadValue) : null)),
        budget,
        enter,
        narrow,
        setMember,
        skip(tag: number, depth: number, unknown: UnknownField[] | undefined): UnknownField[] | undefined {
          if (numbers.has(tag >>> 3)) throw new PayloadError(`the field ${tag >>> 3} has another wire type`);
          const start = input.at;
          skipField(tag, depth);
          if (!isKeepingUnknown) return undefined;
          budget.spend(1);
          const fields = unknown ?? [];
          fields.push([tag, new Uint8Array(input.bytes.subarray(start, input.at))]);
          return fields;
        },
        remember: (result: object, unknown: UnknownField[]) => rememberUnknownFields(result, type.typeName, unknown),
        repeated: () => new RepeatedMessage("an extension that is a message occurs twice"),
        missing: (at: number) => new PayloadError("is required, but missing", [members[at]!.name]),
      },
      source,
    );
  }

  /** That of a map takes the map too, and adds one entry to it. */
  #memberReader({ type, mapKey }: Member, style: ValueStyle): ReadValue | ((depth: number, map: JsonObject) => void) {
    const readValue = this.#singleReader(type, style);
    if (mapKey === null) return readValue;
    const readKey = scalarReader(mapKey, "plain");
    const [keyTag, valueTag] = [tagOf(1, wireTypeOf(mapKey)), tagOf(2, wireTypeOf(type))];
    const [zeroKey, zeroValue] = [zeroOf(readKey), zeroOf(readValue)];
    return (depth: number, map: JsonObject) => {
      enter(depth + 1, 5);
      const outerEnd = narrow();
      let key: unknown;
      let value: unknown;
      while (input.at < input.end) {
        const tag = input.varint();
        if (tag === keyTag) key = readKey(depth + 1);
        else if (tag === valueTag) value = readValue(depth + 1);
        else if (tag >>> 3 > 2) skipField(tag, depth + 1);
        else throw new PayloadError(`${tag} is not a tag of a map's entry`);
      }
      input.end = outerEnd;
      setMember(map, String(key ?? zeroKey(depth + 1)), value === undefined ? zeroValue(depth + 1) : value);
    };
  }

  #singleReader(type: ValueType, style: ValueStyle): ReadValue {
    if (typeof type === "number") return scalarReader(type, style);
    if (type.kind === "enum") return enumReader(type);
    const message = this.#valueReader(type, style);
    return (depth) => {
      const outerEnd = narrow();
      const value = message.read(depth, NO_GROUP);
      input.end = outerEnd;
      return value;
    };
  }
}

/** The application may take such a message out of a record, and write it as a record of its own. */
function resemblesAnother(type: DescMessage): boolean {
  const names = new Set(type.fields.map(({ name }) => name));
  return type.file.messages.some((other) => other !== type && other.fields.some(({ name }) => names.has(name)));
}

const byStyle = <Value>(): Record<ValueStyle, Map<DescMessage, Value>> => ({
  plain: new Map(),
  standard: new Map(),
  typed: new Map(),
});

/** Prepared by its first value, because a message may contain itself, or a chain of thousands of others. */
function lazily(
  readers: Map<DescMessage, MessageReader>,
  type: DescMessage,
  prepare: () => MessageReader["read"],
): MessageReader {
  return readers.getOrInsertComputed(type, () => {
    const reader: MessageReader = {
      read(depth, endTag) {
        reader.read = prepare();
        return reader.read(depth, endTag);
      },
    };
    return reader;
  });
}

/** The names in the source are those of the scope in `#prepareFields`. */
function messageSource(
  members: readonly Member[],
  style: ValueStyle,
): { source: string; caseOfTag: Map<number, number> } {
  const isWide = members.length > LOCAL_FIELDS_MAX;
  const slot = (at: number): string => (isWide ? `slots[${at}]` : `slot${at}`);
  /** After the slots of the fields, each oneof has one for the index of the field that is set. */
  const oneofs = new Map<string, number>();
  const choiceOf = (oneof: string): string =>
    slot(oneofs.getOrInsertComputed(oneof, () => members.length + oneofs.size));
  const isSet = ({ oneof }: Member, at: number): string =>
    oneof === null ? `${slot(at)} !== undefined` : `${choiceOf(oneof)} === ${at}`;
  const caseOfTag = new Map<number, number>();
  const caseOf = (tag: number, statements: string): string => {
    caseOfTag.set(tag, caseOfTag.size);
    return `case ${isWide ? caseOfTag.size - 1 : tag}: ${statements} continue;`;
  };
  const cases = members.map((member, at) => {
    const { number, wireType, shape, oneof, type } = member;
    const tag = tagOf(number, wireType);
    if (shape === "map") return caseOf(tag, `values[${at}](depth, ${slot(at)} ??= {});`);
    const read = !isMessage(type)
      ? `value = values[${at}](depth);`
      : wireType === START_GROUP
        ? `value = messages[${at}].read(depth, ${tagOf(number, END_GROUP)});`
        : `outerEnd = narrow(); value = messages[${at}].read(depth, ${NO_GROUP}); input.end = outerEnd;`;
    if (shape === "single") {
      const once = isMessage(type) ? `if (${isSet(member, at)}) throw repeated();` : "";
      return caseOf(tag, `${once} ${read} ${slot(at)} = value; ${oneof === null ? "" : `${choiceOf(oneof)} = ${at};`}`);
    }
    const push = `budget.spend(1); ${read} (${slot(at)} ??= []).push(value);`;
    if (wireTypeOf(type) === LENGTH) return caseOf(tag, push);
    const packed = `outerEnd = narrow(); while (input.at < input.end) { ${push} } input.end = outerEnd;`;
    return caseOf(tag, push) + caseOf(tagOf(number, LENGTH), packed);
  });
  const nameOf = (member: Member): string => (style === "standard" ? member.jsonName : member.name);
  const resultOf = ({ shape, presence }: Member, at: number): string => {
    if (presence !== "implicit") return slot(at);
    return `${slot(at)} ?? ${shape === "single" ? `zeros[${at}](depth)` : shape === "list" ? "[]" : "{}"}`;
  };
  // The fields before the first optional one make an object literal, and the others follow in their order.
  const optionalAt = members.findIndex(({ presence }) => presence !== "implicit");
  const leading = members.slice(0, optionalAt < 0 ? members.length : optionalAt);
  const assignments = members.map((member, at) => {
    if (at < leading.length) return "";
    const [name, value] = [literal(nameOf(member)), resultOf(member, at)];
    const assign =
      nameOf(member) === "__proto__" ? `setMember(result, ${name}, ${value});` : `result[${name}] = ${value};`;
    if (member.presence === "implicit") return assign;
    return `if (${isSet(member, at)}) ${assign} ${member.presence === "required" ? `else throw missing(${at});` : ""}`;
  });
  const count = members.length + oneofs.size;
  const slots = isWide ? [`slots = new Array(${count})`] : Array.from({ length: count }, (_, at) => slot(at));
  const source = `(depth, endTag) => {
    enter(++depth, ${1 + members.length});
    let ${["value", "outerEnd", "unknown", ...slots].join(", ")};
    while (input.at < input.end || endTag !== ${NO_GROUP}) {
      const tag = input.varint();
      switch (${isWide ? "caseOfTag.get(tag)" : "tag"}) { ${cases.join("\n")} }
      if (tag === endTag && endTag !== ${NO_GROUP}) break;
      unknown = skip(tag, depth, unknown);
    }
    const result = { ${leading.map((member, at) => `${literalKey(nameOf(member))}: ${resultOf(member, at)}`).join(", ")} };
    ${assignments.join("\n")}
    if (unknown !== undefined) remember(result, unknown);
    return result;
  }`;
  return { source, caseOfTag };
}

/** If a message occurs twice, the library merges them, after the validation has bounded what it has to build. */
function readMerged(
  type: DescMessage,
  reader: MessageReader,
  bytes: Buffer,
  start: number,
  end: number,
  depth: number,
): unknown {
  try {
    input.open(bytes, start, end);
    return reader.read(depth, NO_GROUP);
  } catch (cause) {
    // The invalid content of an Any is no fault of the payload.
    if (depth > 0 && !(cause instanceof RepeatedMessage)) throw cause;
    const check = checkPayload;
    checkPayload = null;
    try {
      if (cause instanceof PayloadError) check?.();
    } catch (failure) {
      // An Any passes over this failure, so the payload's own reader has to get it too.
      checkPayload = () => {
        throw failure;
      };
      throw failure;
    }
    if (!(cause instanceof RepeatedMessage)) throw cause;
  }
  const merged = asPayloadError(() => toBinary(type, fromBinary(type, bytes.subarray(start, end))));
  input.open(asBuffer(merged), 0, merged.length);
  return reader.read(depth, NO_GROUP);
}

/** Lets `read` open other bytes, and then returns to the payload. */
function readAside(read: () => unknown): unknown {
  const { bytes, at, end } = input;
  try {
    return read();
  } finally {
    input.open(bytes, at, end);
  }
}

function copyUnknownFields(from: unknown, to: object, { typeName }: DescMessage): object {
  const fields = isKeepingUnknown ? unknownFieldsOf(from, typeName) : [];
  if (fields.length > 0) rememberUnknownFields(to, typeName, fields);
  return to;
}

/** The JSON form is a text, which cannot hold the year 10000, or a path such as `address_line_1`. */
function textOrFields(type: DescMessage, fields: JsonObject, style: ValueStyle): unknown {
  try {
    const text = toJson(type, create(type, fields));
    if (Array.isArray(fields.paths) && fields.paths.some((path) => /^$|,/.test(path as string))) return fields;
    // The library prints the nanoseconds of a Duration whatever their size and sign.
    if (
      typeof fields.nanos !== "number" ||
      (Math.abs(fields.nanos) < 1e9 && Number(fields.seconds) * fields.nanos >= 0) ||
      type.name === "Timestamp"
    )
      return text;
  } catch {
    // The fields hold any value.
  }
  const { seconds } = fields;
  if (typeof seconds !== "bigint" || style === "typed") return fields;
  return { ...fields, seconds: style === "plain" ? narrowed(seconds) : String(seconds) };
}

/** What `read` makes of zeros is the default of its type, in its style. An object is built anew for each use. */
function zeroOf(read: ReadValue): ReadValue {
  let zero: unknown;
  return (depth) => {
    if (zero !== undefined) return zero;
    const value = readAside(() => {
      input.open(ZEROS, 0, ZEROS.length);
      return read(depth);
    });
    if (typeof value !== "object") zero = value;
    return value;
  };
}

function enter(depth: number, steps: number): void {
  if (depth > DEPTH_MAX) throw tooDeep(DEPTH_MAX);
  budget.spend(steps);
}

/** Reads a length, and limits the input to it. Returns the previous end. */
function narrow(): number {
  const outerEnd = input.end;
  const start = input.skip(input.varint());
  input.end = input.at;
  input.at = start;
  return outerEnd;
}

function skipField(tag: number, depth: number): void {
  const wireType = tag & 7;
  if (tag < 8 || tag >= 2 ** 32 || wireType > FIXED32 || wireType === END_GROUP) {
    throw new PayloadError(`${tag} is not a valid field tag`);
  }
  if (wireType === VARINT) input.varint();
  else if (wireType !== START_GROUP) input.skip(wireType === LENGTH ? input.varint() : wireType === FIXED64 ? 8 : 4);
  else {
    enter(depth + 1, 1);
    const endTag = tagOf(tag >>> 3, END_GROUP);
    for (let inner = input.varint(); inner !== endTag; inner = input.varint()) skipField(inner, depth + 1);
  }
}

function enumReader(type: DescEnum): ReadValue {
  const [{ value: byNumber }, isNull] = [type, isNullValue(type)];
  return () => {
    const number = input.int32();
    return isNull ? null : (byNumber[number]?.name ?? number);
  };
}

const readString = (): string => input.text(input.varint());
const readInt32 = (): number => input.int32();
const readDouble = (): number => input.double();

function scalarReader(type: ScalarType, style: ValueStyle): ReadValue {
  const long = (read: () => bigint): ReadValue =>
    style === "typed" ? read : style === "plain" ? () => narrowed(read()) : () => String(read());
  switch (type) {
    case ScalarType.STRING:
      return readString;
    case ScalarType.BOOL:
      return () => input.varint() !== 0;
    case ScalarType.INT32:
      return readInt32;
    case ScalarType.UINT32:
      return () => input.int32() >>> 0;
    case ScalarType.SINT32:
      return () => {
        const zigzag = input.int32();
        return (zigzag >>> 1) ^ -(zigzag & 1);
      };
    case ScalarType.FIXED32:
      return () => input.fixed32() >>> 0;
    case ScalarType.SFIXED32:
      return () => input.fixed32();
    case ScalarType.INT64:
      return long(() => input.int64(true));
    case ScalarType.UINT64:
      return long(() => input.int64(false));
    case ScalarType.SINT64:
      return long(() => input.zigzag64());
    case ScalarType.FIXED64:
      return long(() => input.fixed64(false));
    case ScalarType.SFIXED64:
      return long(() => input.fixed64(true));
    case ScalarType.FLOAT:
      return style === "typed" ? () => Number(floatValue(input.float())) : () => floatValue(input.float());
    case ScalarType.DOUBLE:
      return style === "typed" ? readDouble : () => doubleValue(input.double());
    default:
      // A copy: the input belongs to a fetch response or a store.
      if (style === "typed") return () => Buffer.from(input.bytes.subarray(input.skip(input.varint()), input.at));
      return () => (input.bytes as Buffer).toString("base64", input.skip(input.varint()), input.at);
  }
}
