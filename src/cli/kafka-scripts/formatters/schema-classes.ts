/** Confluent's Java classes for the console tools, and the properties that they take. It loads no codec. */
import type { SchemaType } from "../../../common/schemas/schema.ts";

const stems = { AVRO: "Avro", PROTOBUF: "protobuf.Protobuf", JSON: "json.JsonSchema" } as const;
const types = Object.keys(stems) as SchemaType[];

export const readerClassOf = (type: SchemaType): string => `io.confluent.kafka.formatter.${stems[type]}MessageReader`;

export const formatterClassOf = (type: SchemaType): string =>
  `io.confluent.kafka.formatter.${stems[type]}MessageFormatter`;

export const typeOfReader = (className: string | undefined): SchemaType | undefined =>
  types.find((type) => readerClassOf(type) === className);

export const isSchemaFormatter = (className: string | undefined): boolean =>
  types.some((type) => formatterClassOf(type) === className);

export const isSchemaDeserializer = (className: string | undefined): boolean =>
  /^io\.confluent\.kafka\.serializers\.(KafkaAvro|protobuf\.KafkaProtobuf|json\.KafkaJsonSchema)Deserializer$/.test(
    className ?? "",
  );

/** For `namePattern`. */
export const registryKeys = "schema.registry.* basic.auth.* bearer.auth.*";
