/** The registry's schemas for the records of HTTP requests. Load it on demand. */
import { KafkaError } from "../../../../protocol/errors.ts";
import { badRequest } from "../../../common/http/errors.ts";
import type { RequestWork } from "../../../common/http/work.ts";
import { utf8Text } from "../../../common/schemas/codec/binary-input.ts";
import type { RecordPart } from "../../../common/schemas/codec/framing.ts";
import { isObject, parseJson, parseJsonInput } from "../../../common/schemas/codec/json-value.ts";
import { explain, PayloadError, UnusableSchemaError } from "../../../common/schemas/codec/payload-error.ts";
import { chosenSchema, RecordEncoder, type SchemaChoice } from "../../../common/schemas/codec/record-encoder.ts";
import type { SchemaSource } from "../../../common/schemas/codec/schema-source.ts";
import { hasRight } from "../../registry/access.ts";
import { type DecodedTopic, nodeSchemaSource } from "../../registry/validation/node-schemas.ts";
import type { Session } from "../kafka/session.ts";
import type { FieldEncoder, ProduceBody } from "./produce-body.ts";

/** Of a key or value that is encoded with a schema, which happens without a pause. */
const JSON_BYTES_MAX = 4 << 20;
/** What the parsed JSON and its encoding take in memory, for each byte. */
const MEMORY_PER_JSON_BYTE = 8;
const CHOICE_BYTES_MAX = 4_096;

/** It has the schemas of the subjects that the caller may read. */
export function schemaSourceOf(session: Session, decoded?: DecodedTopic): SchemaSource {
  return nodeSchemaSource(session.services.schemas, ({ subject }) => hasRight(session, "read", subject), decoded);
}

export function fieldEncoderOf(encoder: RecordEncoder): FieldEncoder {
  return (json, name) => {
    if (json.length > JSON_BYTES_MAX) {
      throw new KafkaError("MESSAGE_TOO_LARGE", `${name} has more than ${JSON_BYTES_MAX} bytes of JSON`);
    }
    try {
      return encoder.encode(parseJsonInput(utf8Text(json, 0, json.length)));
    } catch (cause) {
      throw new KafkaError("INVALID_RECORD", `${name} ${explain(cause, `schema id ${encoder.schemaId}`)}`);
    }
  };
}

/** @throws KafkaError */
export function reserveForEncoding({ memory }: RequestWork, jsonBytes: number): void {
  memory.add(MEMORY_PER_JSON_BYTE * Math.min(jsonBytes, JSON_BYTES_MAX));
}

/** Adds the encoders that the body's `keySchema` and `valueSchema` name. @throws KafkaError */
export async function withEncoders(
  body: ProduceBody,
  session: Session,
  work: RequestWork,
  topic: string,
): Promise<ProduceBody> {
  const encoders: { [Part in RecordPart]?: FieldEncoder } = {};
  for (const part of ["key", "value"] as const) {
    const span = body.schemaMembers?.get(`${part}Schema`);
    if (span === undefined) continue;
    try {
      const choice = choiceOf(body.bytes.subarray(span.start, span.end));
      const schema = await chosenSchema(schemaSourceOf(session), { subject: `${topic}-${part}`, ...choice });
      encoders[part] = fieldEncoderOf(new RecordEncoder(schema, "plain", choice.message));
    } catch (cause) {
      if (!(cause instanceof PayloadError || cause instanceof UnusableSchemaError)) throw cause;
      throw badRequest(`body/${part}Schema: ${cause.message}`);
    }
  }
  reserveForEncoding(work, body.largestRecordBytes);
  return { ...body, encoders };
}

const choiceMembers: Readonly<Record<string, (value: unknown) => boolean>> = {
  id: Number.isInteger,
  subject: (value) => typeof value === "string",
  version: (value) => Number.isInteger(value) || value === "latest",
  message: (value) => typeof value === "string",
};

function choiceOf(json: Buffer): SchemaChoice {
  const choice = json.length > CHOICE_BYTES_MAX ? null : parseJson(json.toString());
  const isValid = ([name, value]: [string, unknown]): boolean =>
    Object.hasOwn(choiceMembers, name) && choiceMembers[name]?.(value) === true;
  if (!isObject(choice) || !Object.entries(choice).every(isValid)) {
    throw new PayloadError(
      "must be an object with an integer id, or a subject and a version, and optionally a message",
    );
  }
  if ("id" in choice && ("subject" in choice || "version" in choice)) {
    throw new PayloadError("must have either an id, or a subject and a version");
  }
  return choice;
}
