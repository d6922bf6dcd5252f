/** The lines that `odradek compare` prints. */
import { counted } from "../../../base/text.ts";
import type { Result, TableResult } from "../../connect/compare/compare.ts";
import type { ReportedState } from "./reread.ts";

/** A name from a database may have any character. */
export const shown = (name: string): string => (/^[\w.$-]+$/.test(name) ? name : JSON.stringify(name));

const oneLine = (text: string): string => text.replace(/\p{Cc}+/gu, " ");

export const isUncompared = ({ error, differingCount, lossyColumns }: TableResult): boolean =>
  error !== null || (differingCount === 0 && lossyColumns.some(({ isCompared }) => !isCompared));

export const stateLine = ({ connector, table, state, reason, remedy }: ReportedState): string =>
  oneLine(`Connector ${connector} reports ${shown(table)} as ${state}: ${reason}${remedy ? `. ${remedy}` : ""}`);

export function reportOf({ tables, notCopied }: Result): string[] {
  const differing = tables.filter(({ error, differingCount }) => error === null && differingCount > 0).length;
  const failed = tables.filter(isUncompared).length;
  const verdict = `Of ${counted(tables.length, "table")}, ${differing || "none"} ${differing > 1 ? "differ" : "differs"}`;
  return [
    ...tables.flatMap(linesOf),
    ...(notCopied.length > 0
      ? [`Not compared, because the sink gets none of their records: ${notCopied.map(shown).join(", ")}`]
      : []),
    failed > 0 ? `${verdict}, and ${failed} could not be compared.` : `${verdict}.`,
  ];
}

function linesOf(result: TableResult): string[] {
  const { table, sourceRows, differingCount, differences, missingColumns, busyCount, error } = result;
  if (error !== null) return [`FAILED   ${shown(table)}: ${oneLine(error)}`];
  const details = differences.map(({ key, kind, columns }) => {
    const what = {
      missing: "is missing in the copy",
      extra: "is only in the copy",
      repeated: "is in the copy another number of times",
      changed: `differs in ${columns.map(shown).join(", ")}`,
    };
    return `${key ?? "A row (the table has no key)"} ${what[kind]}`;
  });
  if (differingCount > differences.length) details.push(`and ${differingCount - differences.length} more`);
  if (!result.exists) details.unshift("The copy has no such table.");
  if (missingColumns.length > 0) details.unshift(`The copy has no column ${missingColumns.map(shown).join(", ")}.`);
  if (busyCount > 0) {
    details.push(`In ${counted(busyCount, "row")}, columns that kept changing on both sides could not be compared.`);
  }
  for (const { name, reason, isCompared } of result.lossyColumns)
    details.push(
      oneLine(`Column ${shown(name)} ${isCompared ? "loses information in records" : "was not compared"}. ${reason}.`),
    );
  const head =
    differingCount === 0
      ? `${busyCount > 0 || isUncompared(result) ? "PARTIAL" : "EQUAL  "}  ${shown(table)}: ${counted(sourceRows, "row")}`
      : `DIFFERS  ${shown(table)}: ${counted(differingCount, "row")}; the source has ${sourceRows}`;
  return [head, ...details.map((line) => `         ${line}`)];
}
