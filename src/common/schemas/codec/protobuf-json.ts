/** Protobuf to and from JSON, by @bufbuild/protobuf. The plain style differs in names, integers and decimals. */
import {
  create,
  createFileRegistry,
  type DescExtension,
  type DescField,
  type DescMessage,
  type FileRegistry,
  fromBinary,
  fromJson,
  type JsonValue as LibraryJson,
  ScalarType,
  toBinary,
  toJson,
} from "@bufbuild/protobuf";
import { FileDescriptorSetSchema, hasCustomJsonRepresentation } from "@bufbuild/protobuf/wkt";
import { digitCount, toTwosComplement } from "../../numbers/decimal.ts";
import type { ProtobufSchema } from "../protobuf/types.ts";
import { decimalOf, decimalValue, fromTwosComplement, integerOf } from "./decimal.ts";
import {
  floatValue,
  isNumber,
  isObject,
  type JsonObject,
  type JsonValue,
  mismatch,
  narrowed,
  setMember,
} from "./json-value.ts";
import { Budget, DEPTH_MAX, PAYLOAD_BYTES_MAX, VALUES_MAX } from "./limits.ts";
import type { JsonStyle } from "./payload-codec.ts";
import { PayloadError, shortened, UnusableSchemaError, within } from "./payload-error.ts";

const DECIMAL = "confluent.type.Decimal";
const { INT64, UINT64, SINT64, FIXED64, SFIXED64, FLOAT, DOUBLE } = ScalarType;
const longTypes: ReadonlySet<ScalarType | undefined> = new Set([INT64, UINT64, SINT64, FIXED64, SFIXED64]);

/** Changes the JSON of a scalar, a decimal or a well-known type. `scalar` is also set for a wrapper. */
type Convert = (value: JsonValue, scalar: ScalarType | undefined, message: DescMessage | undefined) => JsonValue;

/** The library's view of a schema and its imports. @throws UnusableSchemaError */
export function fileRegistryOf(schema: ProtobufSchema): FileRegistry {
  try {
    return createFileRegistry(create(FileDescriptorSetSchema, { file: schema.descriptors() }));
  } catch (cause) {
    throw new UnusableSchemaError(shortened((cause as Error).message, 300));
  }
}

export class ProtobufJson {
  readonly #registry: FileRegistry;
  readonly #fieldsByName = new Map<DescMessage, ReadonlyMap<string, DescField>>();
  readonly #budget = new Budget();

  /** @throws UnusableSchemaError */
  constructor(schema: ProtobufSchema) {
    this.#registry = fileRegistryOf(schema);
  }

  /** The bytes have passed validation. @throws PayloadError */
  decode(name: string, bytes: Uint8Array, style: JsonStyle): JsonValue {
    const type = this.#registry.getMessage(name) as DescMessage;
    const options = { registry: this.#registry, alwaysEmitImplicit: true, useProtoFieldName: style === "plain" };
    const json = asPayloadError(() => toJson(type, fromBinary(type, bytes), options)) as JsonValue;
    this.#budget.start(PAYLOAD_BYTES_MAX);
    return this.#message(type, json, style === "plain" ? toPlain : toStandard);
  }

  /** Takes either style. @throws PayloadError */
  encode(name: string, value: JsonValue, sizeBytes: number): Uint8Array {
    const type = this.#registry.getMessage(name) as DescMessage;
    this.#budget.start(sizeBytes, VALUES_MAX);
    const json = this.#message(type, value, toLibrary) as LibraryJson;
    const options = { registry: this.#registry, recursionLimit: DEPTH_MAX };
    return asPayloadError(() => toBinary(type, fromJson(type, json, options)));
  }

  #message(type: DescMessage, json: JsonValue, convert: Convert): JsonValue {
    this.#budget.spend(1 + type.fields.length);
    if (type.typeName === "google.protobuf.Any" && isObject(json)) return this.#any(json, convert);
    if (type.typeName === DECIMAL || hasCustomJsonRepresentation(type)) {
      const isWrapper = type.fields.length === 1 && type.fields[0]?.name === "value";
      return convert(json, isWrapper ? type.fields[0]?.scalar : undefined, type);
    }
    if (!isObject(json)) throw mismatch(`an object (${shortened(type.typeName)})`, json);
    const fields = this.#fieldsOf(type);
    return mapMembers(json, (value, name) => {
      const field = fields.get(name);
      if (field !== undefined) return this.#field(field, value, convert);
      const extension = /^\[.+\]$/.test(name) ? this.#registry.getExtension(name.slice(1, -1)) : undefined;
      if (extension !== undefined) return this.#field(extension, value, convert);
      throw new PayloadError("is not in the schema");
    });
  }

  #any({ "@type": url, ...content }: JsonObject, convert: Convert): JsonValue {
    if (url === undefined) return content;
    const type = typeof url === "string" ? this.#registry.getMessage(url.slice(url.lastIndexOf("/") + 1)) : undefined;
    if (type === undefined) throw mismatch("the URL of a type that the schema has", url);
    if (!hasCustomJsonRepresentation(type)) {
      const converted = type.typeName === DECIMAL ? content : this.#message(type, content, convert);
      return { "@type": url, ...(converted as JsonObject) };
    }
    return { "@type": url, ...mapMembers(content, (value) => this.#message(type, value, convert)) };
  }

  #field({ fieldKind, message, scalar }: DescField | DescExtension, json: JsonValue, convert: Convert): JsonValue {
    const single = (value: JsonValue): JsonValue => {
      if (value === null) return null;
      return message === undefined ? convert(value, scalar, undefined) : this.#message(message, value, convert);
    };
    if (json === null || (fieldKind !== "list" && fieldKind !== "map")) return single(json);
    if (fieldKind === "map" && isObject(json)) return mapMembers(json, single);
    if (fieldKind === "map" || !Array.isArray(json))
      throw mismatch(fieldKind === "map" ? "an object" : "an array", json);
    return json.map((item, index) => {
      try {
        return single(item);
      } catch (cause) {
        throw within(cause, index);
      }
    });
  }

  #fieldsOf(type: DescMessage): ReadonlyMap<string, DescField> {
    let fields = this.#fieldsByName.get(type);
    if (fields === undefined) {
      fields = new Map(type.fields.flatMap((field) => [field.jsonName, field.name].map((name) => [name, field])));
      this.#fieldsByName.set(type, fields);
    }
    return fields;
  }
}

function mapMembers(object: JsonObject, map: (value: JsonValue, name: string) => JsonValue): JsonObject {
  const result: JsonObject = {};
  for (const name of Object.keys(object)) {
    try {
      setMember(result, name, map(object[name] as JsonValue, name));
    } catch (cause) {
      throw within(cause, name);
    }
  }
  return result;
}

export function asPayloadError<Result>(run: () => Result): Result {
  try {
    return run();
  } catch (cause) {
    throw new PayloadError(shortened((cause as Error).message, 300));
  }
}

const toStandard: Convert = (value, scalar) =>
  scalar === FLOAT && isNumber(value) ? floatValue(Number(value)) : value;

const toPlain: Convert = (value, scalar, message) => {
  if (longTypes.has(scalar)) return narrowed(BigInt(value as string));
  if (message?.typeName !== DECIMAL) return toStandard(value, scalar, message);
  const { value: base64 = "", scale = 0 } = value as { value?: string; scale?: number };
  return decimalValue({ unscaled: fromTwosComplement(Buffer.from(base64, "base64")), scale });
};

const toLibrary: Convert = (value, scalar, message) => {
  if (message?.typeName === DECIMAL && !isObject(value)) {
    const decimal = decimalOf(value);
    if (decimal === null) throw mismatch("a decimal", value);
    const { unscaled, scale } = decimal;
    return { value: toTwosComplement(unscaled).toString("base64"), precision: digitCount(unscaled), scale };
  }
  if (longTypes.has(scalar)) return String(integerOf(value, 65, "a 64-bit integer"));
  if (isNumber(value) && typeof value !== "number" && scalar !== undefined && scalar !== FLOAT && scalar !== DOUBLE) {
    return Number(integerOf(value, 33, `a value of the type ${ScalarType[scalar].toLowerCase()}`));
  }
  return rounded(value);
};

/** As in google.protobuf.Struct, whose numbers are doubles. */
function rounded(value: JsonValue): JsonValue {
  if (isNumber(value)) return Number(value);
  return Array.isArray(value) ? value.map(rounded) : isObject(value) ? mapMembers(value, rounded) : value;
}
