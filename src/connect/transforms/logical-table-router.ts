/** Debezium's ByLogicalTableRouter: sends several tables to one topic, with one schema name and distinct keys. */

import { ConfigError } from "../api/errors.ts";
import type { TransformPlugin } from "../api/processing.ts";
import type { Schema, StructSchema } from "../api/schema.ts";
import { adjustName } from "../values/avro-names.ts";
import { BoundedCache } from "../values/bounded-cache.ts";
import { abandonsReading, withoutReading } from "../values/reading-header.ts";
import { perSchema, STRING } from "../values/schemas.ts";
import { defineTransform, requireStruct, requireStructSchema, structLike } from "./common.ts";
import { renamer } from "./routing.ts";

const PURPOSE = "routing by logical table";

/** Computes once for each schema and topic. */
function perTopic(compute: (schema: StructSchema, topic: string) => Schema): (schema: Schema, topic: string) => Schema {
  const caches = perSchema((_: Schema) => new BoundedCache<Schema>());
  return (schema, topic) =>
    caches(schema).get(topic) ?? caches(schema).set(topic, compute(requireStructSchema(schema, PURPOSE), topic));
}

function router(keyFieldName: string): TransformPlugin {
  const settings = {
    "topic.regex": { type: "string", doc: "A regular expression for the whole topic name." },
    "topic.replacement": { type: "string", doc: "The new topic name, with $1 for a group." },
    "key.enforce.uniqueness": { type: "boolean", default: true, doc: "Whether the key gets a field for its table." },
    "key.field.name": { type: "string", default: keyFieldName, doc: "The name of that field." },
    "key.field.regex": {
      type: "string",
      default: "",
      doc: "Derives its value from the topic. By default it is the topic.",
    },
    "key.field.replacement": { type: "string", default: "", doc: "Its value, with $1 for a group." },
    "schema.name.adjustment.mode": {
      type: "string",
      default: "none",
      oneOf: ["none", "avro", "avro_unicode"],
      doc: "Replaces the characters of schema names that Avro does not allow.",
    },
  } as const;
  return defineTransform(settings, (config) => {
    const { "key.field.name": field, "key.field.regex": keyRegex, "key.field.replacement": keyReplacement } = config;
    if (keyRegex && !keyReplacement)
      throw new ConfigError("key.field.replacement", "key.field.regex needs key.field.replacement");
    const route = renamer(["topic.regex", config["topic.regex"]], ["topic.replacement", config["topic.replacement"]]);
    const identify = keyRegex
      ? renamer(["key.field.regex", keyRegex], ["key.field.replacement", keyReplacement])
      : null;
    const isUnique = config["key.enforce.uniqueness"];
    const named = (name: string): string => adjustName(name, config["schema.name.adjustment.mode"], "schema");
    const keySchemaOf = perTopic((schema, topic) => ({
      ...structLike(schema, isUnique ? [...schema.fields, { name: field, schema: STRING }] : schema.fields),
      optional: schema.optional,
      name: named(`${topic}.Key`),
    }));
    const envelopeOf = perTopic((schema, topic) => {
      const row = schema.fields.find(({ name }) => name === "before" || name === "after")?.schema;
      const renamed = row && { ...row, name: named(`${topic}.Value`) };
      const fields = schema.fields.map((each) =>
        renamed && (each.name === "before" || each.name === "after") ? { ...each, schema: renamed } : each,
      );
      return { ...schema, name: named(`${topic}.Envelope`), fields };
    });
    return (record) => {
      const topic = route(record.topic);
      if (!topic) return record;
      if (abandonsReading(record)) return null;
      const { key = null, keySchema = null, valueSchema = null } = record;
      const struct = key === null ? null : requireStruct(key, PURPOSE);
      return {
        ...record,
        topic,
        ...(record.headers && { headers: withoutReading(record.headers) }),
        keySchema: struct && keySchema && keySchemaOf(keySchema, topic),
        key: struct && isUnique ? { ...struct, [field]: identify?.(record.topic) ?? record.topic } : struct,
        valueSchema: valueSchema?.name?.endsWith(".Envelope") ? envelopeOf(valueSchema, topic) : valueSchema,
      };
    };
  });
}

export const ByLogicalTableRouter = router("__dbz__physicalTableIdentifier");
/** Its newer name. */
export const ToLogicalTopicRouter = router("__dbz__sourceIdentifier");
