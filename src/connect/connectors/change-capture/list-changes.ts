/** Finds the tables and columns that have joined or left the connector's include and exclude lists. */
import type { ChunkSource } from "./incremental-snapshots.ts";
import type { RecordConfig } from "./record-settings.ts";
import { idOf, type TableName } from "./table-filter.ts";
import { listsOf, type TableStates } from "./table-states.ts";
import type { Position } from "./tables.ts";

/**
 * Call it before the first record of a snapshot of `snapshotted`, or of the stream. Then call it now and then, because
 * the stream shows no drop of an excluded table.
 */
export async function followLists<P extends Position>(
  states: TableStates,
  chunks: ChunkSource<P>,
  config: RecordConfig,
  snapshotted: readonly TableName[] = [],
): Promise<void> {
  const lists = listsOf(config);
  const emptied = Object.fromEntries(Object.keys(lists).map((name) => [name, ""]));
  if (!Bun.deepEquals(lists, states.common.lists)) {
    const earlier = { ...emptied, ...states.common.lists };
    const left = new Map((await chunks.tables(earlier)).map((table) => [idOf(table), table]));
    const { hidden } = states;
    const earlierConfig = { ...config, ...earlier };
    const columnsDiffer = Object.keys(earlier).some(
      (name) => name.startsWith("column") && earlier[name] !== lists[name],
    );
    const covered = new Set(snapshotted.map(idOf));
    for (const table of await chunks.tables()) {
      if (!left.delete(idOf(table))) {
        // A snapshot is enough for a table whose topic has no earlier rows.
        const isNew = states.get(table) === undefined;
        if (!isNew || !covered.has(idOf(table))) states.changed(table, "it has joined the captured tables", isNew);
      } else if (columnsDiffer) {
        const columns = (await chunks.describe(table))?.description.columns ?? [];
        if (columns.some(({ name }) => hidden.includes(table, name, earlierConfig) !== hidden.includes(table, name)))
          states.changed(table, "other columns of it are captured now");
      }
    }
    for (const table of left.values()) states.excluded(table);
    states.remember({ lists });
  }
  const excluded = states.entries.filter(({ isExcluded }) => isExcluded);
  const existing = new Set(excluded.length === 0 ? [] : (await chunks.tables(emptied)).map(idOf));
  for (const table of excluded) if (!existing.has(idOf(table))) states.dropped(table);
}
