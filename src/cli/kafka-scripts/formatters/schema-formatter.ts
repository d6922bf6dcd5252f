/**
 * Prints framed keys and values as JSON, in the columns of the default formatter. With one of Confluent's classes they
 * must be framed, and the JSON is the format's standard one. With only a registry's URL it is plain, and any other
 * key or value is printed as it is.
 */
import type { ConsumerRecord } from "../../../client/requests/fetched-records.ts";
import type { RecordPart } from "../../../common/schemas/codec/framing.ts";
import { jsonText } from "../../../common/schemas/codec/json-value.ts";
import { PayloadError } from "../../../common/schemas/codec/payload-error.ts";
import { RecordDecoder } from "../../../common/schemas/codec/record-decoder.ts";
import type { ToolContext } from "../../frame/context.ts";
import { asCommandFailure, registryClientOf } from "../../frame/schema-registry-client.ts";
import { ToolError } from "../../frame/tool.ts";
import { defaultFormatter, type Formatter, isTrue } from "./default-formatter.ts";
import { isSchemaDeserializer } from "./schema-classes.ts";

const bothParts: readonly RecordPart[] = ["key", "value"];

export async function schemaFormatter(
  given: ReadonlyMap<string, string>,
  isConfluents: boolean,
  context: ToolContext,
): Promise<Formatter> {
  const properties = new Map(given);
  const chosen = bothParts.filter((part) => isSchemaDeserializer(given.get(`${part}.deserializer`)));
  for (const part of chosen) {
    const prefix = `${part}.deserializer.`;
    properties.delete(`${part}.deserializer`);
    for (const [name, value] of given) if (name.startsWith(prefix)) properties.set(name.slice(prefix.length), value);
  }
  const decodesAll = isConfluents || given.has("schema.registry.url");
  const parts = (decodesAll ? bothParts : chosen).filter(
    (part) => isTrue(given.get(`print.${part}`) ?? String(part === "value")) && !properties.has(`${part}.deserializer`),
  );
  const decoder = new RecordDecoder(await registryClientOf(properties, context), isConfluents ? "standard" : "plain");
  const idSeparator = isTrue(given.get("print.schema.ids")) ? (given.get("schema.id.separator") ?? "\t") : null;
  const nullLiteral = given.get("null.literal") ?? "null";

  const printed = (record: ConsumerRecord, part: RecordPart): Uint8Array | null => {
    const bytes = record[part];
    if (!parts.includes(part)) return bytes;
    if (bytes === null) return idSeparator === null ? null : Buffer.from(`${nullLiteral}${idSeparator}${nullLiteral}`);
    const decoded = decoder.decode(record, part);
    if (decoded?.error === null) {
      const text = textOf(() => jsonText(decoded.value), part);
      return Buffer.from(idSeparator === null ? text : `${text}${idSeparator}${decoded.schemaId ?? nullLiteral}`);
    }
    if (isConfluents || chosen.includes(part) || decoded?.isUnknownSchema === false) {
      throw new ToolError(decoded?.error ?? `the ${part} has no schema id; ${part}.deserializer names another format.`);
    }
    if (decoded !== null) context.warn(`A ${part} with a schema id that is not registered is printed as it is.`);
    return bytes;
  };
  const format = defaultFormatter(properties);
  const formatter: Formatter = (record, sink) =>
    format({ ...record, key: printed(record, "key"), value: printed(record, "value") }, sink);
  formatter.prepare = (record) => decoder.prepare(record, parts)?.catch(asCommandFailure) ?? null;
  return formatter;
}

function textOf(print: () => string, part: RecordPart): string {
  try {
    return print();
  } catch (cause) {
    throw cause instanceof PayloadError ? new ToolError(`the ${part} is too large: ${cause.message}`) : cause;
  }
}
