/** What a search makes of a record that matches: a line of JSON, or for a copy its bytes. */
import type { ConsumerRecord } from "../../client/requests/fetched-records.ts";
import type { Decoder } from "./decode/decoder.ts";
import { RecordLines, spansOf, withTransaction } from "./record-line.ts";
import type { ScanQuery, TransactionState } from "./types.ts";

/** `length` counts toward the limits on the bytes of matches. */
export interface Sized {
  readonly length: number;
}

export interface MatchRenderer<Line extends Sized> {
  /** @throws SchemaPending */
  render(record: ConsumerRecord): Line;
  withState(line: Line, state: TransactionState): Line;
}

export type MatchFormat<Line extends Sized> = (
  topic: string,
  query: ScanQuery,
  decoder: Decoder,
) => MatchRenderer<Line>;

export const asJson: MatchFormat<string> = (topic, { format, truncate }, decoder) => {
  const lines = new RecordLines({ topic, format, truncate });
  return {
    render: (record) => lines.text(spansOf(record), decoder.annotate(record, truncate)),
    withState: withTransaction,
  };
};

export interface CopiedRecord extends Sized, Omit<ConsumerRecord, "timestamp" | "timestampType"> {
  readonly timestamp: number | undefined;
  /** Not aborted, and not in a transaction whose end is unknown. */
  readonly isCommitted: boolean;
}

/** About what the objects of a copied record take in memory, and those of a header. */
const COPY_OVERHEAD_BYTES = 200;

/**
 * Nothing is decoded or copied. Each match keeps its fetch response or decompressed batch in memory, so this suits a
 * search whose matches are most of what it fetches.
 */
export const asViews: MatchFormat<CopiedRecord> = () => ({ render: copiedRecord, withState });

/** Nothing is decoded, and each match has bytes of its own. */
export const asBytes: MatchFormat<CopiedRecord> = () => ({
  render(record) {
    const headers = record.headers.map(({ key, value }) => ({ key, value: copyOf(value) }));
    return copiedRecord({ ...record, key: copyOf(record.key), value: copyOf(record.value), headers });
  },
  withState,
});

const copyOf = (bytes: Uint8Array | null): Uint8Array | null => bytes && new Uint8Array(bytes);

function copiedRecord({ topic, partition, offset, timestamp, key, value, headers }: ConsumerRecord): CopiedRecord {
  let length = COPY_OVERHEAD_BYTES + (key?.length ?? 0) + (value?.length ?? 0);
  for (const header of headers) length += COPY_OVERHEAD_BYTES + header.key.length + (header.value?.length ?? 0);
  const known = timestamp < 0 ? undefined : timestamp;
  return { topic, partition, offset, timestamp: known, key, value, headers, isCommitted: true, length };
}

const withState = (record: CopiedRecord, state: TransactionState): CopiedRecord =>
  state === "committed" ? record : { ...record, isCommitted: false };
