/** What a source remembers, in its offset, about the state of its tables. No I/O. */

import * as v from "valibot";
import type { SourceMap } from "../../api/records.ts";
import { packed, unpacked } from "../../values/packed-json.ts";
import { hiddenStateSchema } from "./hidden-columns.ts";

export const READINGS = "odradek_readings";

const tableSchema = v.object({
  schema: v.string(),
  name: v.string(),
  /** Of the table's latest reading. */
  id: v.optional(v.number()),
  /**
   * - `rows`: read the rows after the key `after`.
   * - `end`: all rows are read, but no record has said so yet.
   * - `sample`: read one row, whose record shows a new column to the sinks.
   */
  work: v.optional(v.picklist(["rows", "end", "sample"])),
  after: v.optional(v.array(v.string())),
  /** The rows that the chunks have had, and the keys that the stream has added and removed meanwhile. */
  tally: v.optional(v.object({ read: v.number(), added: v.number(), removed: v.number(), isRepeated: v.boolean() })),
  /** How the table's count contradicts the tally. The reading then stays open, so that no sink removes rows. */
  miscount: v.optional(v.string()),
  /** Only up to 1.0.0-rc.2: the new keys of rows whose large values were still to be read. */
  keys: v.optional(v.array(v.array(v.string()))),
  /** Why the reading that is under way began. */
  cause: v.optional(v.string()),
  /** No user has asked for that reading, and the topic has had its rows before. See `REPEAT_HEADER`. */
  isUnasked: v.optional(v.boolean()),
  /** The change that the topic lacks, while no reading is under way. */
  missed: v.optional(v.string()),
  /** Why the table cannot be read, as far as that was tried. */
  obstacle: v.optional(v.string()),
  isDropped: v.optional(v.boolean()),
  /** The table still exists, but the include and exclude lists no longer capture it. */
  isExcluded: v.optional(v.boolean()),
  /** What the conversion has lost of a value since the latest reading began. */
  loss: v.optional(v.string()),
  /** What keeps some of the table's changes out of the stream, for as long as it lasts. */
  blindSpot: v.optional(v.object({ reason: v.string(), remedy: v.string(), isTotal: v.optional(v.boolean()) })),
  /** While sinks wait for the end of a reading: the JSON of its records' key schema, in case the table is dropped. */
  openKeySchema: v.optional(v.string()),
  /** See `FORMER_TOPIC_HEADER`. */
  formerTopic: v.optional(v.string()),
});

const stateSchema = v.object({
  tables: v.array(tableSchema),
  /** By topic: the value of the last request that was accepted. */
  requests: v.array(v.tuple([v.string(), v.string()])),
  /** The include and exclude lists that are not empty. Release 0.6 did not store them. */
  lists: v.optional(v.record(v.string(), v.string())),
  /** Why the stream's position was lost, until the snapshot that follows has ended. */
  lostPosition: v.optional(v.string()),
  /** Of the last `DeliveryFault` that the states reflect. */
  faultId: v.optional(v.number()),
  /** What the masks and exclusions have matched. Releases up to 1.0.0-rc.3 did not store it. */
  hidden: v.optional(hiddenStateSchema),
});

export type TableReading = v.InferOutput<typeof tableSchema>;
export type ReadingState = v.InferOutput<typeof stateSchema>;

export function parseReadings(offset: SourceMap): ReadingState {
  const text = offset[READINGS];
  if (text === undefined) return { tables: [], requests: [] };
  try {
    return v.parse(stateSchema, unpacked(String(text)));
  } catch (cause) {
    throw new Error(`The offset's ${READINGS} is corrupt, or of a later release. Remove it from the offset`, { cause });
  }
}

export const encodeReadings = (state: ReadingState): string => packed(state);

/** The part of an offset that outlives its position in the log. */
export function afterLostPosition(offset: SourceMap, lostPosition: string): SourceMap {
  return { [READINGS]: encodeReadings({ ...parseReadings(offset), lostPosition }) };
}

export type Tally = NonNullable<TableReading["tally"]>;

export const newTally = (isRepeated = false): Tally => ({ read: 0, added: 0, removed: 0, isRepeated });

/**
 * Whether chunks can have read all of a table that has `count` rows after the last one. Each of those rows was read
 * or has been added, and each row that was read is still there or has been removed. So after 100 rows were read, 3
 * added and 2 removed, the table has 98 to 103.
 */
export const agreesWith = ({ read, added, removed }: Tally, count: number): boolean =>
  read - removed <= count && count <= read + added;
