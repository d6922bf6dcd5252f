/**
 * Decides whether a key or value that begins like a schema id has one. That it decodes is not enough: so do many 64-bit
 * numbers. The console runs this too.
 */
import { sourcesOfRetryTopic } from "../../client/retry-topic-names.ts";
import { originTopicHeaders } from "../masking/dead-letter-headers.ts";
import type { ExportedVersion, RecordPart, SchemaKey } from "./exported-schema.ts";
import { contextPrefixOf, topicNamedBy } from "./meaning.ts";
import { type Base64Record, schemaHeaderIn } from "./prefixes.ts";

/** Eight bytes in base64. */
const LONG = /^.{11}=$/;

/** `version` is one that has the id `key`. Without its subject or the record's topic, the schema is taken as given. */
export function isEvidence(
  { subject, schema }: Pick<ExportedVersion, "subject" | "schema">,
  record: Base64Record & { readonly topic?: string },
  part: RecordPart,
  key: SchemaKey,
): boolean {
  if (subject === undefined || record.topic === undefined) return true;
  if (typeof key === "string" || schemaHeaderIn(record, part) !== null) return true;
  const owner = topicNamedBy(subject);
  if (owner === null) return !LONG.test(record[part] ?? "") && isRecordName(subject, schema);
  if (subject.endsWith(part === "key" ? "-value" : "-key")) return false;
  if (owner === record.topic || sourcesOfRetryTopic(record.topic).includes(owner)) return true;
  return record.headers.some((header) => originTopicHeaders.has(header.key) && atob(header.value ?? "") === owner);
}

/** It looks for the name without its namespace, as a string of Avro or JSON Schema, or as a Protobuf message. */
function isRecordName(subject: string, schema: string): boolean {
  const name = subject.slice(Math.max(contextPrefixOf(subject).length, subject.lastIndexOf(".") + 1));
  return [`"${name}"`, `.${name}"`, `message ${name}`].some((text) => schema.includes(text));
}
