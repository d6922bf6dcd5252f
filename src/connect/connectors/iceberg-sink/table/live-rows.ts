/** Reads the rows of a table's current snapshot, without those that position deletes have removed. */
import { Content } from "../format/manifests.ts";
import type { Column, Row } from "../format/types.ts";
import { Deletes } from "./deletes.ts";
import type { Table } from "./table.ts";

/**
 * Yields the rows of one Parquet row group at a time, in no particular order. Besides that row group, it keeps one bit
 * in memory for each row of the table. @throws if another engine has written equality deletes
 */
export async function* liveRowGroups(
  table: Table,
  columns: readonly Column[] = table.schema.fields,
): AsyncGenerator<Row[]> {
  if ((await table.liveFiles()).some(({ content }) => content === Content.EQUALITY_DELETES)) {
    throw new Error(`Cannot read table ${table.name}: it has equality deletes. Rewrite its files with another engine.`);
  }
  const deletes = new Deletes(table);
  await deletes.sync();
  for (const deleted of deletes.byFile.values()) {
    for (const group of await table.rowGroups(deleted.file, columns)) {
      const cells = await group.read();
      const rows: Row[] = [];
      for (let row = 0; row < group.rows; row++) {
        if (!deleted.has(group.start + row)) rows.push(cells.map((column) => column[row] ?? null));
      }
      yield rows;
    }
  }
}
