/** What `odradek connectors` prints about a connector's status. */
import { printable } from "../../../../base/printable.ts";
import { shellWord } from "../../../../base/shell-word.ts";
import type { TableState } from "../../../connect/api/table-state.ts";
import type { ConnectorStatus, Status } from "../../../connect/herder/herder.ts";

const unitsOf = ({ connector, tasks }: ConnectorStatus): Status[] => [connector, ...tasks];

/** A task that retries is RUNNING in the REST API, as in Apache's. */
const stateOf = ({ state, stalled_since }: Status): string => (stalled_since === undefined ? state : "WAITING");

/** The worst of the connector and its tasks. */
export function overallState(status: ConnectorStatus): string {
  const states = unitsOf(status).map(stateOf);
  return ["FAILED", "WAITING"].find((state) => states.includes(state)) ?? status.connector.state;
}

/** Several tasks may report the same table. */
export function tablesOf({ tasks }: ConnectorStatus): TableState[] {
  const all = tasks.flatMap(({ tables = [] }) => tables);
  return [...new Map(all.map((each) => [`${each.state} ${each.table}`, each])).values()];
}

/** Null unless every task reports one. */
export function lagOf({ tasks }: ConnectorStatus): number | null {
  const lags = tasks.flatMap(({ lag }) => lag ?? []);
  return lags.length > 0 && lags.length === tasks.length ? lags.reduce((sum, lag) => sum + lag) : null;
}

/** Without the stack, which `--json` has. */
function labelled(label: string, text: string | null | undefined): string[] {
  const lines = text?.split("\n").filter((line) => !/^\s+at /.test(line)) ?? [];
  return lines.map((line, at) => `  ${at === 0 ? `${label}:` : " "} ${line}`);
}

const timeText = (ms: number): string => new Date(ms).toISOString().replace(/\.\d+/, "");

function unitLines(title: string, unit: Status): string[] {
  const since = unit.stalled_since === undefined ? "" : ` since ${timeText(unit.stalled_since)}`;
  return [
    `${title} is ${stateOf(unit)}${since} on ${unit.worker_id}${unit.lag === undefined ? "" : `, with a lag of ${unit.lag}`}.`,
    ...labelled("Cause", unit.trace),
    ...labelled(since === "" ? "Warning" : "Cause", unit.warning),
  ];
}

export function statusLines(status: ConnectorStatus): string[] {
  const { name, connector, tasks, type } = status;
  const comparisons = tasks.flatMap((task) => task.comparisons ?? []).filter(({ result }) => result !== "never");
  return [
    ...unitLines(`The ${type} ${name}`, connector),
    ...tasks.flatMap((task) => unitLines(`Task ${task.id}`, task)),
    ...tablesOf(status).flatMap(({ table, state, reason, remedy }) => [
      `Table ${table} is ${state}.`,
      ...labelled("Cause", reason),
      ...labelled("Remedy", remedy),
    ]),
    ...comparisons.flatMap(({ table, result, compared_at, detail }) => [
      `Table ${table} was last compared at ${timeText(compared_at ?? 0)}: ${result}.`,
      ...labelled("Detail", detail),
    ]),
    ...(overallState(status) === "FAILED"
      ? [`Remove the cause, and run: odradek connectors restart ${shellWord(name)}`]
      : []),
  ].map(printable);
}
