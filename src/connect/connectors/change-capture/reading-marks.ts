/** The header that says to which reading of its table a record belongs. */
import type { Header, SourceRecord } from "../../api/records.ts";
import type { Struct } from "../../api/schema.ts";
import { READING_HEADER, readingHeader, readingOf } from "../sink-support/readings.ts";

/** By topic. The builder of records adds the header, and `Rereads` sets it. */
export type ReadingMarks = Map<string, Header>;

/**
 * Marks the last record with a row that the batch has for this reading as the reading's `last`. Returns false if there
 * is none. A delete is chosen only if `isEmpty`, so sinks know that a `last` delete has an invented key.
 */
export function markLast(records: SourceRecord[], topic: string, id: number, isEmpty: boolean): boolean {
  const at = records.findLastIndex(
    (record) => record.topic === topic && (isEmpty || Boolean((record.value as Struct | null)?.after)),
  );
  const record = records[at];
  if (record === undefined || readingOf(record)?.id !== id) return false;
  const last = readingHeader({ phase: "last", id, topic });
  const headers = (record.headers ?? []).map((header) => (header.key === READING_HEADER ? last : header));
  records[at] = { ...record, headers, awaitsEarlier: true };
  return true;
}
