/** Prints rows under the titles of their columns. */
import { printable } from "../../../../base/printable.ts";
import type { ToolContext } from "../../frame/context.ts";
import { type Column, formatTable } from "../../frame/text.ts";

export function printTable<Row>(
  context: ToolContext,
  cells: Record<string, (row: Row) => unknown>,
  rows: readonly Row[],
): void {
  const columns = Object.entries(cells).map(
    ([title, cell]): Column<Row> => ({
      title,
      width: title.length,
      grows: true,
      cell: (row) => printable(String(cell(row) ?? "-")),
    }),
  );
  for (const line of formatTable(columns, rows, "  ")) context.print(line.trimEnd());
}
