/** A search's filters and decoders, for the reads and tails of /records. */
import { Decoder } from "../../search/decode/decoder.ts";
import { compileFilter, type RecordFilter } from "../../search/filter/filter.ts";
import type { Filters } from "../../search/types.ts";
import type { Session } from "../kafka/session.ts";
import { schemaDecodersOf } from "./decoders.ts";

export interface RecordTests {
  readonly decoder: Decoder;
  readonly filter: RecordFilter | null;
}

/** @throws KafkaError for an invalid filter */
export async function recordTestsOf(session: Session, topic: string, filters: Filters): Promise<RecordTests> {
  const decoder = new Decoder(topic, filters, schemaDecodersOf(session, topic));
  return { decoder, filter: await compileFilter(filters, decoder) };
}
