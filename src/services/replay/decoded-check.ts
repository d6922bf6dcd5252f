/** Decodes the keys and values of an import as its export did, and compares the texts. */
import type { ConsumerRecord } from "../../client/requests/fetched-records.ts";
import { schemaHeaders } from "../../common/schemas/codec/framing.ts";
import { jsonText } from "../../common/schemas/codec/json-value.ts";
import { PayloadError } from "../../common/schemas/codec/payload-error.ts";
import { RecordDecoder } from "../../common/schemas/codec/record-decoder.ts";
import type { SchemaSource } from "../../common/schemas/codec/schema-source.ts";
import { decodeAsChoices } from "../search/decode/choices.ts";
import { Decoder } from "../search/decode/decoder.ts";
import type { DecodeAs } from "../search/types.ts";
import type { DecodedField } from "./target.ts";

/**
 * The index of the first field whose bytes do not decode to its text; null if all do. The formats of Kafka's internal
 * topics are not checked. `pause` is awaited before each field. Rejects as `source` does.
 */
export async function firstMismatch(
  fields: readonly DecodedField[],
  source: Pick<SchemaSource, "find">,
  pause?: () => Promise<void> | null,
): Promise<number | null> {
  const bySchema = new RecordDecoder(source);
  const byFormat = new Map<string, Decoder>(
    decodeAsChoices.map((valueAs: DecodeAs) => [valueAs, new Decoder("", { valueAs }, null)]),
  );
  for (const [index, { bytes, header, format, text }] of fields.entries()) {
    const headers = header === null ? [] : [{ key: schemaHeaders.value, value: Buffer.from(header, "base64") }];
    const record = { key: null, value: Buffer.from(bytes, "base64"), headers } as unknown as ConsumerRecord;
    const waiting = pause?.() ?? null;
    if (waiting !== null) await waiting;
    if (format === "schema") {
      const loading = bySchema.prepare(record);
      if (loading !== null) await loading;
      if (textBySchema(bySchema, record) !== text) return index;
    } else if (byFormat.has(format) && byFormat.get(format)?.value(record)?.text !== text) return index;
  }
  return null;
}

function textBySchema(decoder: RecordDecoder, record: ConsumerRecord): string | null {
  const decoded = decoder.decode(record, "value");
  try {
    return decoded?.error === null ? jsonText(decoded.value) : null;
  } catch (cause) {
    if (cause instanceof PayloadError) return null;
    throw cause;
  }
}
