/** The converters that come with Odradek, by class name. Each is loaded when it is first used. */
import type { ConverterPlugin } from "../api/processing.ts";

type Loaders = Readonly<Record<string, () => Promise<{ readonly default: ConverterPlugin }>>>;

const delegates: Loaders = {
  "org.apache.kafka.connect.json.JsonConverter": async () => ({
    default: (await import("../converters/json.ts")).jsonConverter,
  }),
  "org.apache.kafka.connect.storage.StringConverter": async () => ({
    default: (await import("../converters/string.ts")).stringConverter,
  }),
  "org.apache.kafka.connect.storage.SimpleHeaderConverter": async () => ({
    default: (await import("../converters/simple-header.ts")).simpleHeaderConverter,
  }),
  "io.confluent.connect.avro.AvroConverter": async () => ({
    default: (await import("../converters/avro/converter.ts")).avroConverter,
  }),
  "io.confluent.connect.protobuf.ProtobufConverter": async () => ({
    default: (await import("../converters/protobuf/converter.ts")).protobufConverter,
  }),
  "io.confluent.connect.json.JsonSchemaConverter": async () => ({
    default: (await import("../converters/registered-json/converter.ts")).jsonSchemaConverter,
  }),
};

async function binaryDataConverter(): Promise<{ readonly default: ConverterPlugin }> {
  const loaded = Object.entries(delegates).map(async ([name, load]) => [name, (await load()).default] as const);
  const { binaryDataConverter } = await import("../converters/binary-data.ts");
  return { default: binaryDataConverter(new Map(await Promise.all(loaded))) };
}

export const builtInConverters: Loaders = {
  ...delegates,
  // Debezium has renamed it twice.
  "io.debezium.converters.BinaryDataConverter": binaryDataConverter,
  "io.debezium.converters.ByteArrayConverter": binaryDataConverter,
  "io.debezium.converters.ByteBufferConverter": binaryDataConverter,
  "odradek.iceberg.DetectingConverter": async () => ({
    default: (await import("../connectors/iceberg-sink/decode/converter.ts")).detectingConverter,
  }),
  ...Object.fromEntries(
    (["ByteArray", "Boolean", "Short", "Integer", "Long", "Float", "Double"] as const).map((name) => [
      `org.apache.kafka.connect.converters.${name}Converter`,
      async () => ({ default: (await import("../converters/binary.ts")).binaryConverters[name] }),
    ]),
  ),
};
