/**
 * The contract between a change capture source that reads a table again and the sinks that rebuild their copy from that
 * reading. ADR 59 explains it, with an example.
 */

import type { SinkTaskContext } from "../../api/connector.ts";
import { RetriableError } from "../../api/errors.ts";
import type { ConnectRecord, Header } from "../../api/records.ts";
import { REREAD_REQUEST } from "../../settings/reread-requests.ts";
import { FIRST_RECORD_HEADER, READING_HEADER } from "../../values/reading-header.ts";
import { bufferOf, STRING } from "../../values/schemas.ts";

export { READING_HEADER, REREAD_REQUEST };

/** The source's setting that says what follows a migration: `auto`, `warn` or `ignore`. */
export const REREAD_MODE = "odradek.reread.mode";

/**
 * - `open`: the source is still reading the table.
 * - `last`: the first record after that. Kafka had acknowledged all earlier records before this one was sent.
 * - `done`: any later record.
 * - `dropped`: a tombstone with an invented key. The table is gone, so its unfinished reading is abandoned.
 */
export type ReadingPhase = "open" | "last" | "done" | "dropped";

export interface ReadingMark {
  readonly phase: ReadingPhase;
  /** A later reading of a table has a greater id. A record without the header counts as 0. */
  readonly id: number;
  /** The topic that the source gave the table, before any transform. */
  readonly topic: string;
}

export function readingHeader({ phase, id, topic }: ReadingMark): Header {
  return { key: READING_HEADER, schema: STRING, value: `${phase} ${id} ${topic}` };
}

/**
 * The topic of a dropped or renamed table whose name a sink may not tell from this one's, such as "Users" for users.
 */
export const FORMER_TOPIC_HEADER = "__odradek.former.topic";

/** What is left of a topic's name in the name of a table that has no capitals, dots or hyphens. */
export const foldedTopic = (topic: string): string => topic.toLowerCase().replace(/[.-]/g, "_");

/** The header may have been converted to text or to bytes. */
export function headerText(headers: ConnectRecord["headers"], name: string): string | null {
  const value = headers?.findLast(({ key }) => key === name)?.value;
  if (value === undefined) return null;
  return value instanceof Uint8Array ? bufferOf(value).toString() : String(value);
}

/** Null for a record of a table that was never read again. */
export function readingOf({ headers }: Pick<ConnectRecord, "headers">): ReadingMark | null {
  const text = headerText(headers, READING_HEADER);
  if (text === null) return null;
  const [, phase, id, topic = ""] = /^(open|last|done|dropped) (\d{1,15}) ([\w.-]+)$/.exec(text) ?? [];
  return phase === undefined ? null : { phase: phase as ReadingPhase, id: Number(id), topic };
}

export const firstRecordHeader = (id: number): Header => ({ key: FIRST_RECORD_HEADER, schema: STRING, value: `${id}` });

export const beginsReading = ({ headers }: Pick<ConnectRecord, "headers">, { id }: ReadingMark): boolean =>
  headerText(headers, FIRST_RECORD_HEADER) === `${id}`;

/** The command that makes a source read the table of a topic again. */
export const rereadCommand = (topic: string): string => `odradek reread ${topic}`;

/**
 * The high watermark of each partition. Call it after a record of the phase `last` or `done`: all rows of that reading
 * are then below these offsets. @throws RetriableError
 */
export async function readingEnds(context: Pick<SinkTaskContext, "offsetRanges">, topic: string): Promise<number[]> {
  const ranges = await context.offsetRanges(topic);
  return ranges.map((range, partition) => {
    if (range === null) throw new RetriableError(`The leader of ${topic}-${partition} does not report its end offset`);
    // An empty partition has nothing to wait for, and may never get a committed offset.
    return range.start === range.end ? 0 : range.end;
  });
}

/** Whether the sink's tasks have committed the offsets of `readingEnds`. @throws RetriableError */
export async function hasCommitted(
  context: Pick<SinkTaskContext, "committedOffsets">,
  topic: string,
  ends: readonly number[],
): Promise<boolean> {
  const committed = (await context.committedOffsets?.(topic, ends.length)) ?? [];
  return ends.every((end, partition) => (committed[partition] ?? 0) >= end);
}
