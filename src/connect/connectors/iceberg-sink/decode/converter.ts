/** A converter for sinks that finds the format of each key or value, so that `odradek iceberg` need not be told. */
import { isUtf8 } from "node:buffer";
import { describeKey, schemaKeyAt } from "../../../../common/schemas/codec/framing.ts";
import { ConfigError, DataError } from "../../../api/errors.ts";
import type { ConverterPlugin } from "../../../api/processing.ts";
import type { Schema, SchemaAndValue } from "../../../api/schema.ts";
import type { RawConfig, Settings } from "../../../api/settings.ts";
import { avroConverter } from "../../../converters/avro/converter.ts";
import { jsonConverter } from "../../../converters/json.ts";
import { parseSettings } from "../../../settings/parse-settings.ts";
import { bufferOf, isStruct, OPTIONAL_STRING } from "../../../values/schemas.ts";
import { fieldsOf } from "../../sink-support/values.ts";
import { type Read, RegisteredReader } from "./registered.ts";

const settings = {
  ...avroConverter.settings,
  "schema.registry.url": { ...avroConverter.settings["schema.registry.url"], default: "" },
} as const satisfies Settings;

const BYTES: Schema = { type: "bytes", optional: true };
const NULL: SchemaAndValue = { schema: null, value: null };
const ENVELOPE_START = Buffer.from('"schema"');
const [OPEN_OBJECT, QUOTE] = [0x7b, 0x22];

function jsonReader(raw: RawConfig): Read {
  const config = parseSettings(jsonConverter.settings, { "replace.null.with.default": "false", ...raw });
  return jsonConverter.create(config, "value", raw).toConnectData;
}

function skipSpace(bytes: Uint8Array, from: number): number {
  let at = from;
  while (bytes[at] === 0x20 || bytes[at] === 0x0a || bytes[at] === 0x0d || bytes[at] === 0x09) at++;
  return at;
}

function startsLikeEnvelope(bytes: Uint8Array, objectAt: number): boolean {
  const at = skipSpace(bytes, objectAt + 1);
  return bytes[at] === QUOTE && ENVELOPE_START.every((byte, index) => bytes[at + index] === byte);
}

/** The big-endian number of a key has control characters, so its column does not depend on its value. */
const isText = (bytes: Uint8Array): boolean => isUtf8(bytes) && !bytes.some((byte) => byte < 0x09);

export const detectingConverter: ConverterPlugin<typeof settings> = {
  type: "converter",
  settings,
  validate(config, raw) {
    if (config["schema.registry.url"] !== "") return avroConverter.validate?.(config, raw);
  },
  create(config, role, raw) {
    if (role === "header") throw new ConfigError("header.converter", "The DetectingConverter cannot convert headers.");
    const [plain, envelope] = [jsonReader({ "schemas.enable": "false" }), jsonReader({})];
    const registered = config["schema.registry.url"] === "" ? null : new RegisteredReader(config, role, raw, plain);

    /** Plain JSON can have a field of that name too. */
    const envelopeOrPlain: Read = (topic, bytes) => {
      try {
        return envelope(topic, bytes);
      } catch (error) {
        const data = plain(topic, bytes) as SchemaAndValue;
        const [schema, payload, ...others] = fieldsOf(null, data.value) ?? [];
        if (payload?.name === "payload" && others.length === 0 && isStruct(schema?.value)) throw error;
        return data;
      }
    };

    return {
      fromConnectData() {
        throw new ConfigError(`${role}.converter`, "The DetectingConverter only reads, so a source cannot use it.");
      },
      toConnectData(topic, bytes) {
        if (bytes === null) return NULL;
        const start = skipSpace(bytes, 0);
        if (bytes[start] === OPEN_OBJECT) {
          return startsLikeEnvelope(bytes, start) ? envelopeOrPlain(topic, bytes) : plain(topic, bytes);
        }
        const id = schemaKeyAt(bytes, 0, bytes.length);
        // No registry has an id below 1. A GUID is too much like other bytes to be taken for one without a registry.
        if (id !== null && (typeof id === "string" || id > 0)) {
          if (registered !== null) return registered.read(topic, id, bytes);
          if (role === "value" && typeof id === "number") {
            const remedy = "name its schema registry, or choose the format bytes";
            throw new DataError(`The value seems to have ${describeKey(id)}: ${remedy}`);
          }
        }
        if (role === "key" && isText(bytes)) return { schema: OPTIONAL_STRING, value: bufferOf(bytes).toString() };
        return { schema: BYTES, value: bytes };
      },
    };
  },
};
