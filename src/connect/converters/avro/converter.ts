/** Confluent's AvroConverter: Avro's binary encoding after the id of a schema in a registry. */
import { isNamed } from "../../../common/schemas/avro/types.ts";
import { AvroCodec } from "../../../common/schemas/codec/avro-codec.ts";
import { encodeAvro } from "../../../common/schemas/codec/avro-writer.ts";
import { sharedOutput } from "../../../common/schemas/codec/byte-output.ts";
import { describeKey, prefixBytesOf, prefixOf } from "../../../common/schemas/codec/framing.ts";
import { PAYLOAD_BYTES_MAX } from "../../../common/schemas/codec/limits.ts";
import { parseRegistered, parseSchema } from "../../../common/schemas/parse.ts";
import { DataError } from "../../api/errors.ts";
import type { ConverterPlugin } from "../../api/processing.ts";
import type { ConfigOf, Settings } from "../../api/settings.ts";
import { registryConverter } from "../registry/converter.ts";
import { flag, registrySettings } from "../registry/settings.ts";
import { ANYTHING_SCHEMA, fromAnything, toAnything } from "./anything.ts";
import { fromAvro } from "./from-avro.ts";
import { ANYTHING } from "./names.ts";
import { avroText, type MappingOptions, toAvroSchema } from "./to-avro-schema.ts";
import { type AvroWriter, avroWriter } from "./writer.ts";

const settings = {
  ...registrySettings,
  "connect.meta.data": flag(true, "Whether the Avro schema keeps Connect's names, versions and parameters."),
  "enhanced.avro.schema.support": flag(false, "Write enums as enums, and name a union's fields by full names."),
  "scrub.invalid.names": flag(false, "Replace the characters of a name that Avro does not allow."),
} as const satisfies Settings;

export type AvroConfig = ConfigOf<typeof settings>;

export const avroConverter: ConverterPlugin<typeof settings> = registryConverter(settings, {
  className: "AvroConverter",
  name: "Avro",
  schemaType: "AVRO",
  unsupported: ["allow.optional.map.keys", "discard.type.doc.default", "flatten.singleton.unions"],

  derive(schema, config) {
    const mapping = mappingOf(config);
    const own = schema === null ? parseSchema("AVRO", ANYTHING_SCHEMA).root : toAvroSchema(schema, mapping);
    return {
      text: avroText(own),
      recordName: isNamed(own) ? own.fullName : null,
      writer(id, chosen) {
        const type = chosen === null ? own : parseRegistered("AVRO", chosen).root;
        const replaceNullWithDefault = !config["ignore.default.for.nullables"];
        const write: AvroWriter = schema
          ? avroWriter(schema, type, { ...mapping, replaceNullWithDefault })
          : (output, value) => output.raw(encodeAvro(type, toAnything(value), "standard", PAYLOAD_BYTES_MAX));
        const prefix = prefixOf(id, null);
        return (value) => {
          sharedOutput.begin();
          sharedOutput.raw(prefix);
          // Bytes at the top have no length before them.
          if (type.kind === "bytes" && value instanceof Uint8Array) sharedOutput.raw(value);
          else write(sharedOutput, value);
          return sharedOutput.take();
        };
      },
    };
  },

  connectSchemaOf(found, config) {
    const { root } = parseRegistered("AVRO", found);
    return isNamed(root) && root.fullName === ANYTHING ? null : fromAvro(root, mappingOf(config)).schema;
  },

  reader(found, key, config) {
    const parsed = parseRegistered("AVRO", found);
    const codec = new AvroCodec(parsed);
    const isAnything = isNamed(parsed.root) && parsed.root.fullName === ANYTHING;
    if (isAnything && avroText(parsed.root) !== ANYTHING_SCHEMA) {
      throw new DataError(`The ${describeKey(key)} has the name ${ANYTHING}, but other fields`);
    }
    const { schema, convert } = isAnything
      ? { schema: null, convert: fromAnything }
      : fromAvro(parsed.root, mappingOf(config));
    const start = prefixBytesOf(key);
    return (bytes) => ({ schema, value: convert(codec.decode(bytes, start, bytes.length, "standard"), false) });
  },
});

function mappingOf(config: AvroConfig): MappingOptions {
  return {
    connectMetaData: config["connect.meta.data"],
    enhanced: config["enhanced.avro.schema.support"],
    scrubNames: config["scrub.invalid.names"],
  };
}
