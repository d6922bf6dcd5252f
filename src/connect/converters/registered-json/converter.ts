/** Confluent's JsonSchemaConverter: JSON after the id of its schema in a registry. */
import { sharedOutput } from "../../../common/schemas/codec/byte-output.ts";
import { ID_PREFIX_BYTES, prefixBytesOf, prefixOf } from "../../../common/schemas/codec/framing.ts";
import { JsonCodec } from "../../../common/schemas/codec/json-codec.ts";
import { checkSize } from "../../../common/schemas/codec/limits.ts";
import { parseRegistered } from "../../../common/schemas/parse.ts";
import type { ConverterPlugin } from "../../api/processing.ts";
import type { Settings } from "../../api/settings.ts";
import type { JsonReader } from "../../values/json-reader.ts";
import { writeSchemaless } from "../../values/json-writer.ts";
import { inputOf } from "../json.ts";
import { registryConverter } from "../registry/converter.ts";
import { flag, registrySettings } from "../registry/settings.ts";
import { fromJsonSchema } from "./from-json-schema.ts";
import { payloadReader, payloadWriter } from "./payloads.ts";
import { toJsonSchemaText } from "./to-json-schema.ts";

const settings = {
  ...registrySettings,
  "decimal.format": {
    type: "string",
    default: "BASE64",
    oneOf: ["BASE64", "NUMERIC"],
    doc: "How a decimal is written. Both are read.",
  },
  "object.additional.properties": flag(true, "Whether the schema of a struct allows properties that it does not name."),
  "use.optional.for.nonrequired": flag(false, "Whether every property that is not required is an optional field."),
  "json.fail.invalid.schema": flag(false, "Whether each key or value is validated against its schema."),
} as const satisfies Settings;

/** The schema of values without a Connect schema, which allows any JSON. */
const ANYTHING = "{}";

export const jsonSchemaConverter: ConverterPlugin<typeof settings> = registryConverter(settings, {
  className: "JsonSchemaConverter",
  name: "JSON",
  schemaType: "JSON",
  unsupported: [],

  derive(schema, config) {
    const options = {
      numericDecimals: config["decimal.format"].toUpperCase() === "NUMERIC",
      replaceNullWithDefault: !config["ignore.default.for.nullables"],
      allowsAdditionalProperties: config["object.additional.properties"],
    };
    const text = schema === null ? ANYTHING : toJsonSchemaText(schema, options);
    return {
      text,
      recordName: schema?.type === "struct" && !schema.optional ? (schema.name ?? null) : null,
      writer(id, chosen) {
        const write = schema === null ? writeSchemaless : payloadWriter(schema, options);
        // Nothing else ensures that the data fits a schema which was not derived from its own.
        const validates = chosen !== null || config["json.fail.invalid.schema"];
        const codec = validates
          ? new JsonCodec(parseRegistered("JSON", chosen ?? { schema: text, dependencies: [] }))
          : null;
        const prefix = prefixOf(id, null);
        return (value) => {
          sharedOutput.begin();
          sharedOutput.raw(prefix);
          write(sharedOutput, value);
          const bytes = sharedOutput.take();
          codec?.validate(bytes, ID_PREFIX_BYTES, bytes.length);
          return bytes;
        };
      },
    };
  },

  connectSchemaOf: (found) => fromJsonSchema(parseRegistered("JSON", found), false),

  reader(found, key, config) {
    const parsed = parseRegistered("JSON", found);
    const schema = fromJsonSchema(parsed, config["use.optional.for.nonrequired"]);
    const read: JsonReader = schema === null ? (input) => input.value() : payloadReader(schema);
    const codec = config["json.fail.invalid.schema"] ? new JsonCodec(parsed) : null;
    const start = prefixBytesOf(key);
    return (bytes) => {
      checkSize(bytes.length - start);
      codec?.validate(bytes, start, bytes.length);
      const input = inputOf(bytes, start);
      const value = read(input);
      input.end();
      return { schema, value };
    };
  },
});
