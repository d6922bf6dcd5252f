/** The embedded formats: how a key or value is written in the JSON of a request or response. */
import { isUtf8 } from "node:buffer";
import type { Steps } from "../../../../base/slices.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import { badRequest } from "../../../common/http/errors.ts";
import { limits } from "../../../common/http/limits.ts";
import { JsonReader } from "../../../common/json/reader.ts";
import { JsonWriter } from "../../../common/json/writer.ts";
import type { SchemaType } from "../../../common/schemas/schema.ts";
import type { RecordFormat } from "../api-types.ts";
import { scanBody } from "../records/produce-body.ts";
import type { EmbeddedFormat, EncodedField, FieldContext, FramedField, V3Field } from "./embedded-format.ts";

const schemaFormats = () => import("./schema-formats.ts");

/** By the name in a v2 media type or a consumer's `format`, which in upper case is the `type` of v3. */
export const embeddedFormats: ReadonlyMap<string, EmbeddedFormat> = new Map([
  ["binary", { scan: scanAs("base64"), encode: encodeBinary, toJson: null }],
  ["json", { scan: scanAs("json"), encode: encodeJson, toJson: storedJson }],
  ["avro", schemaFormat("AVRO")],
  ["jsonschema", schemaFormat("JSON")],
  ["protobuf", schemaFormat("PROTOBUF")],
]);

type Encoder = Pick<EmbeddedFormat, "encode">;

/** v3 has one more type. */
export const v3Types: ReadonlyMap<string, Encoder> = new Map<string, Encoder>([
  ...Array.from(embeddedFormats, ([name, format]) => [name.toUpperCase(), format] as const),
  ["STRING", { encode: encodeString }],
]);

/** For a v3 key or value without a type, which names a registered schema or has the latest of its subject. */
export const registeredType: Encoder = {
  encode: async (field, context) => (await schemaFormats()).encode(null, field, context),
};

export const V2_TYPE = "application/vnd.kafka.v2+json";
export const mediaTypeOf = (format: string): string => `application/vnd.kafka.${format}.v2+json`;
/** They stand for the binary format. */
export const plainTypes: readonly string[] = [V2_TYPE, "application/vnd.kafka+json", "application/json"];

/** Without its parameters. */
export const bareType = (header = ""): string => header.split(";")[0]?.trim().toLowerCase() ?? "";

function schemaFormat(type: SchemaType): EmbeddedFormat {
  return {
    scan: async (bytes, context) => (await schemaFormats()).scan(type, bytes, context),
    encode: async (field, context) => (await schemaFormats()).encode(type, field, context),
    toJson: async (field, context) => (await schemaFormats()).toJson(type, field, context),
  };
}

function scanAs(format: RecordFormat): EmbeddedFormat["scan"] {
  return async (bytes, { work }) => ({
    body: await work.slices.run(scanBody(bytes, format)),
    keySchemaId: null,
    valueSchemaId: null,
  });
}

/** @throws KafkaError */
export function fromBase64(text: unknown): Buffer {
  if (typeof text === "string") {
    // Buffer.from skips what it cannot decode.
    const bytes = Buffer.from(text, "base64");
    const canonical = bytes.toString("base64");
    if (canonical === text.padEnd(canonical.length, "=")) return bytes;
  }
  throw badRequest("it is not a string of base64");
}

function encodeBinary({ reader, data }: V3Field): EncodedField {
  return { bytes: fromBase64(reader.stringAt(data)) };
}

function encodeString({ reader, data }: V3Field): EncodedField {
  const text = reader.stringAt(data);
  if (!text?.isWellFormed()) throw badRequest("it is not a string that UTF-8 can encode");
  return { bytes: Buffer.from(text) };
}

async function encodeJson({ reader, data }: V3Field, { work }: FieldContext): Promise<EncodedField> {
  if (data.depth > limits.jsonDepth) throw badRequest(`it is nested deeper than ${limits.jsonDepth} levels`);
  const writer = new JsonWriter(reader.bytes, { bytesMax: limits.bodyBytes, keepsDigits: false });
  const bytes = await work.slices.run(writer.write(data));
  writer.free();
  if (bytes === null) throw new KafkaError("MESSAGE_TOO_LARGE", `it is larger than ${limits.bodyBytes} bytes`);
  return { bytes };
}

/** As stored, so that no number or member changes. */
function storedJson({ bytes }: FramedField, { work }: FieldContext): Promise<Buffer> {
  function* validate(): Steps<Buffer> {
    if (!isUtf8(bytes)) throw badRequest("it is not UTF-8");
    const reader = new JsonReader(bytes);
    try {
      yield* reader.skip();
      reader.expectEnd();
    } catch (cause) {
      throw cause instanceof SyntaxError ? badRequest(`it is not JSON (${cause.message})`) : cause;
    }
    return bytes;
  }
  return work.slices.run(validate());
}
