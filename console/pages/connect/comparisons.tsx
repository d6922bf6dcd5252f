/** When each copy of a sink was last found equal to its source. */
import type { JSX } from "preact";
import type { ConnectorTask, CopyComparison } from "../../../src/services/http/connect-types.ts";
import { dateTime, words } from "../../lib/format.ts";
import { Badge, Card, type Tone } from "../../ui/layout.tsx";
import { type Column, Table } from "../../ui/table.tsx";

const tones: Readonly<Record<string, Tone>> = { equal: "good", differs: "warn" };

const columns: Column<CopyComparison>[] = [
  { title: "Table", class: "mono wrap", cell: ({ table }) => table },
  {
    title: "Result",
    cell: ({ result }) => (
      <Badge tone={tones[result] ?? "neutral"}>{result === "never" ? "Never compared" : words(result)}</Badge>
    ),
  },
  { title: "Last compared", class: "optional", cell: ({ comparedMs }) => dateTime(comparedMs) },
  { title: "Last found equal", cell: ({ equalMs }) => (equalMs === null ? "Never" : dateTime(equalMs)) },
];

export function Comparisons({ tasks }: { tasks: readonly ConnectorTask[] }): JSX.Element | null {
  const byTable = new Map(tasks.flatMap(({ comparisons }) => comparisons).map((each) => [each.table, each]));
  if (byTable.size === 0) return null;
  return (
    <Card title="Comparisons with the source">
      <Table rows={[...byTable.values()]} columns={columns} keyOf={({ table }) => table} />
    </Card>
  );
}
