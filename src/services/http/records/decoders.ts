/** The schemas that a caller's records are decoded with: those of the subjects that it may read. */
import type { SchemaSource } from "../../../common/schemas/codec/schema-source.ts";
import { type SchemaDecoders, schemaDecoders } from "../../search/decode/schemas.ts";
import type { Session } from "../kafka/session.ts";

export async function openSchemas(session: Session, topic: string): Promise<SchemaSource> {
  return (await import("./schemas.ts")).schemaSourceOf(session, { topic });
}

export const schemaDecodersOf = (session: Session, topic: string): SchemaDecoders =>
  schemaDecoders(() => openSchemas(session, topic));
