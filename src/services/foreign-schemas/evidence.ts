/**
 * Decides whether a key or value that begins like a schema id, and decodes with that schema, has one. For 8 bytes
 * that is not enough, because many 64-bit numbers do both. The console runs this too.
 */
import { sourcesOfRetryTopic } from "../../client/retry-topic-names.ts";
import { originTopicHeaders } from "../masking/dead-letter-headers.ts";
import type { ExportedVersion, RecordPart, SchemaKey } from "./exported-schema.ts";
import { type SubjectVersion, topicNamedBy } from "./meaning.ts";
import { type Base64Record, schemaHeaderIn } from "./prefixes.ts";

/** Eight bytes in base64. */
const LONG = /^.{10}[^=]=$/;

type RecordOfTopic = Base64Record & { readonly topic?: string };

/** `version` is one that has the id `key`. Without its subject or the record's topic, the schema is taken as given. */
export function isEvidence(
  { subject, schema }: Pick<ExportedVersion, "subject" | "schema">,
  record: RecordOfTopic,
  part: RecordPart,
  key: SchemaKey,
): boolean {
  if (subject === undefined || record.topic === undefined) return true;
  if (typeof key === "string" || schemaHeaderIn(record, part) !== null) return true;
  return !LONG.test(record[part] ?? "") || isOwnSubject({ subject, schema }, record, part);
}

/** Whether the subject is that of the record's topic, or of the topic that a retry or a dead letter has come from. */
export function isOwnSubject(version: SubjectVersion, record: RecordOfTopic, part: RecordPart): boolean {
  const owner = topicNamedBy(version);
  if (owner === null || version.subject.endsWith(part === "key" ? "-value" : "-key")) return false;
  if (owner === record.topic || sourcesOfRetryTopic(record.topic ?? "").includes(owner)) return true;
  return record.headers.some((header) => originTopicHeaders.has(header.key) && atob(header.value ?? "") === owner);
}
