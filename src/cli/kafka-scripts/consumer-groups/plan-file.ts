/** The CSV file that `--reset-offsets` writes with `--export` and reads with `--from-file`. */
import type { TopicPartition } from "../../../client/admin/topics.ts";
import { bare } from "../../../common/config/spelling.ts";
import { ConfigError } from "../../../common/files/config-error.ts";
import { type CsvRow, csvCell, parseCsvFile } from "../../../common/files/csv.ts";

export interface PlannedOffset extends TopicPartition {
  readonly groupId: string;
  readonly offset: number;
}

export interface PlanRow extends PlannedOffset {
  readonly line: number;
}

type Column = "group" | "topic" | "partition" | "offset";

const titles: Readonly<Record<Column, RegExp>> = {
  group: /^(consumer)?group(id|name)?$/,
  topic: /^topic(name)?$/,
  partition: /^partition(id|index|number)?$/,
  offset: /^(new|current|committed|target)?offset$/,
};
const columns = Object.keys(titles) as Column[];

/** A spreadsheet may add ".0" or ".00". Three zeros could be thousands. */
const INTEGER = /^[+-]?\d{1,19}(\.00?)?$/;

export function planLine({ groupId, topic, partition, offset }: PlannedOffset, withGroup: boolean): string {
  return `${withGroup ? `${csvCell(groupId)},` : ""}${csvCell(topic)},${partition},${offset}\n`;
}

/**
 * Rows of group,topic,partition,offset; for a single `group`, also of topic,partition,offset. A header row may give
 * another order.
 * @throws ConfigError that names the line
 */
export function parsePlan(bytes: Uint8Array, group: string | null): PlanRow[] {
  const rows = parseCsvFile(bytes, (cells) => isHeader(cells) || (cells.length >= 3 && cells.some(isInteger)));
  const header = rows[0] !== undefined && isHeader(rows[0].cells) ? rows[0] : undefined;
  const named = header && headerColumns(header, group);
  // Concatenated exports repeat their header.
  const data = rows.filter(({ cells }) => `${cells}` !== `${header?.cells}`);
  if (data.length === 0) throw new ConfigError("The file has no offsets.");
  const hasShortRows = data.some(({ cells }) => cells.length === 3);
  const plan = data.map((row) => {
    const planned = planRow(
      row,
      named ?? (row.cells.length === 3 && group !== null ? columns.slice(1) : columns),
      group,
    );
    // "orders,0,1,200" also reads as the offset 200 of the group "orders" in the topic "0".
    if (!named && group !== null && planned.groupId !== group && (hasShortRows || isInteger(planned.topic))) {
      throw new ConfigError(
        `Line ${row.line} has 4 cells, but the first is not the group ${group}; write numbers without separators.`,
      );
    }
    return planned;
  });
  return withoutRepeats(plan);
}

const isInteger = (cell: string): boolean => INTEGER.test(cell.trim());
const columnOf = (title: string): Column | undefined => columns.find((column) => titles[column].test(bare(title)));

function isHeader(cells: readonly string[]): boolean {
  return cells.some((cell) => columnOf(cell) === "partition") && !cells.some(isInteger);
}

/** Undefined for a column that is not read, such as the lag. */
function headerColumns({ line, cells }: CsvRow, group: string | null): (Column | undefined)[] {
  const named = cells.map(columnOf);
  for (const column of columns) {
    const count = named.filter((each) => each === column).length;
    if (count === 1 || (count === 0 && column === "group" && group !== null)) continue;
    throw new ConfigError(`The header on line ${line} must have one column named ${column}, but has ${count}.`);
  }
  return named;
}

function planRow({ line, cells }: CsvRow, layout: readonly (Column | undefined)[], group: string | null): PlanRow {
  const cell = (column: Column): string => cells[layout.indexOf(column)] ?? "";
  if (cells.length > layout.length || cells.length <= layout.findLastIndex((column) => column !== undefined)) {
    const expected =
      layout === columns && group !== null ? "[group,]topic,partition,offset" : layout.map((each) => each ?? "...");
    throw new ConfigError(`Line ${line} must be ${expected}, but has ${cells.length} cell(s).`);
  }
  const invalid = (column: Column, expected: string): ConfigError =>
    new ConfigError(
      `Line ${line} has the ${column} ${JSON.stringify(cell(column).slice(0, 50))}; expected ${expected}.`,
    );
  const [topic, partition] = [cell("topic").trim(), Number(cell("partition"))];
  if (!/^[\w.-]{1,249}$/.test(topic)) throw invalid("topic", "a topic name");
  if (!isInteger(cell("partition")) || partition < 0 || partition > 0x7fff_ffff) {
    throw invalid("partition", "a number from 0");
  }
  if (!isInteger(cell("offset"))) throw invalid("offset", "a whole number without separators or an exponent");
  const groupId = cell("group") || (group ?? "");
  return { line, groupId, topic, partition, offset: Number(cell("offset")) };
}

function withoutRepeats(plan: readonly PlanRow[]): PlanRow[] {
  const rows = new Map<string, PlanRow>();
  for (const row of plan) {
    const first = rows.getOrInsert(`${row.topic} ${row.partition} ${row.groupId}`, row);
    if (first.offset === row.offset) continue;
    throw new ConfigError(`Lines ${first.line} and ${row.line} give ${row.topic}-${row.partition} different offsets.`);
  }
  return [...rows.values()];
}
