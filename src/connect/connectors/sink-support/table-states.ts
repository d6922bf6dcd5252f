/** How sources and sinks word the states of their tables (ADR 66). */
import type { TableState } from "../../api/table-state.ts";
import { rereadCommand } from "./readings.ts";

const TABLES_EXPLAINED_MAX = 5;
const TOPICS_LISTED_MAX = 100;

/** `step` is what the user must do before a new snapshot can help. */
export function rereadRemedy(topic: string, step?: string | null): string {
  return `${step ? `${step[0]?.toUpperCase()}${step.slice(1)}, and` : "To repair that,"} run: ${rereadCommand(topic)}`;
}

/** The warning that sums up the incomplete tables, or null. Remedies that differ only in their topic become one. */
export function incompleteWarning(states: readonly TableState[]): string | null {
  const tables = states.filter(({ state }) => state === "incomplete");
  if (tables.length === 0) return null;
  const explained = tables.slice(0, TABLES_EXPLAINED_MAX).map(({ table, reason }) => `${table} (${reason})`);
  const more = tables.length > explained.length ? ` and ${tables.length - explained.length} more` : "";
  const byRemedy = Map.groupBy(tables.slice(0, TOPICS_LISTED_MAX), ({ remedy, topic }) =>
    remedy?.endsWith(rereadCommand(topic)) ? remedy.slice(0, -topic.length) : (remedy ?? ""),
  );
  const remedies = [...byRemedy]
    .slice(0, TABLES_EXPLAINED_MAX)
    .map(([text, own]) => (text.endsWith(rereadCommand("")) ? text + own.map(({ topic }) => topic).join(" ") : text));
  return [`Incomplete tables: ${explained.join(", ")}${more}`, ...remedies].join(". ");
}
