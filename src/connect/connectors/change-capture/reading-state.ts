/** What a source remembers, in its offset, about the tables that it reads again or should read again. No I/O. */
import * as v from "valibot";
import type { SourceMap } from "../../api/records.ts";
import { rereadCommand } from "../sink-support/readings.ts";
import { qualifiedName } from "./table-filter.ts";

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
  /** The keys of single rows to read first. The stream gave each its key, but not all of its values. */
  keys: v.optional(v.array(v.array(v.string()))),
  /** Why the reading that is under way began. */
  cause: v.optional(v.string()),
  /** The migration that the topic lacks, while no reading is under way. */
  missed: v.optional(v.string()),
  /** Why the table cannot be read, as far as that was tried. */
  obstacle: v.optional(v.string()),
  isDropped: v.optional(v.boolean()),
});

const stateSchema = v.object({
  tables: v.array(tableSchema),
  /** By topic: the value of the last request that was accepted. */
  requests: v.array(v.tuple([v.string(), v.string()])),
});

export type TableReading = v.InferOutput<typeof tableSchema>;
export type ReadingState = v.InferOutput<typeof stateSchema>;

export function parseReadings(offset: SourceMap): ReadingState {
  const text = offset[READINGS];
  if (text === undefined) return { tables: [], requests: [] };
  try {
    return v.parse(stateSchema, JSON.parse(String(text)));
  } catch (cause) {
    throw new Error(`The offset's ${READINGS} is corrupt, or of a later release. Remove it from the offset`, { cause });
  }
}

const TABLES_EXPLAINED_MAX = 5;
const TABLES_LISTED_MAX = 100;

/** The status's warning about the tables whose topics lack a migration, or null if there are none. */
export function missedWarning(
  tables: readonly TableReading[],
  topicOf: (table: TableReading) => string,
): string | null {
  const missed = tables.filter((table) => table.missed !== undefined);
  if (missed.length === 0) return null;
  const explained = missed.slice(0, TABLES_EXPLAINED_MAX).map((table) => {
    const obstacle = table.obstacle === undefined ? "" : `; it cannot be read again while ${table.obstacle}`;
    return `${qualifiedName(table)} (${table.missed}${obstacle})`;
  });
  const more = missed.length > explained.length ? ` and ${missed.length - explained.length} more tables` : "";
  const command = rereadCommand(missed.slice(0, TABLES_LISTED_MAX).map(topicOf).join(" "));
  return `Copies may differ from ${explained.join(", ")}${more}, because the log does not carry that change of existing rows. To repair them, run: ${command}`;
}
