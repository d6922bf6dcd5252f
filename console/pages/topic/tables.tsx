/** The Iceberg tables that connectors keep of a topic. It shows nothing if there is none. */
import type { JSX } from "preact";
import type { ConnectorList, ConnectorSummary, ConnectorTable } from "../../../src/services/http/connect-types.ts";
import { count, dateTime, totalAge } from "../../lib/format.ts";
import { useAllows } from "../../lib/permissions.tsx";
import { useResource } from "../../lib/resource.ts";
import { Badge, Card } from "../../ui/layout.tsx";
import { type Column, Table } from "../../ui/table.tsx";
import { CONNECTORS } from "../connect/dialogs.tsx";

type Row = ConnectorTable & { readonly connector: ConnectorSummary };

const POLL_MS = 10_000;

const columns: Column<Row>[] = [
  { title: "Iceberg table", class: "wrap", cell: ({ table }) => table },
  {
    title: "Connector",
    class: "wrap",
    cell: ({ connector: { name, state } }) => (
      <>
        <a href={`/connectors/${encodeURIComponent(name)}`}>{name}</a>{" "}
        {state !== "RUNNING" && <Badge tone={state === "FAILED" ? "bad" : "warn"}>{state.toLowerCase()}</Badge>}
      </>
    ),
  },
  { title: "Lag", class: "number", cell: ({ lag }) => count(lag) },
  { title: "Behind by", class: "number optional", cell: totalAge },
  { title: "Last commit", class: "number", cell: ({ lastCommitMs }) => dateTime(lastCommitMs) },
];

export function TopicTables({ topic }: { topic: string }): JSX.Element | null {
  const { data, error } = useResource<ConnectorList>(useAllows()("DESCRIBE") ? CONNECTORS : null, POLL_MS);
  const rows = (error === null ? (data?.connectors ?? []) : []).flatMap((connector) =>
    connector.tables.filter((each) => each.topic === topic).map((each) => ({ ...each, connector })),
  );
  if (rows.length === 0) return null;
  return (
    <Card>
      <Table
        rows={rows}
        columns={columns}
        keyOf={({ table, connector }) => `${table} ${connector.name}`}
        empty={null}
      />
    </Card>
  );
}
