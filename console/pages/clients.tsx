/** The clients that are connected, with their software and rates. */
import type { JSX } from "preact";
import type { ConnectedClient } from "../../src/services/http/admin-types.ts";
import { API } from "../lib/api.ts";
import { byteRate, count, duration, rate, totalOf, UNKNOWN } from "../lib/format.ts";
import { useQuery } from "../lib/router.ts";
import { Search, Toggle } from "../ui/fields.tsx";
import { Card, Empty, PageHeader } from "../ui/layout.tsx";
import { PagedTable, useSortedPage } from "../ui/paged-table.tsx";
import type { Column } from "../ui/table.tsx";

/** A client that polls is never idle for longer. */
const ACTIVE_MS = 5_000;

const columns: Column<ConnectedClient>[] = [
  {
    title: "Client id",
    class: "wrap",
    sort: "clientId",
    cell: ({ clientId, software }) => (
      <>
        {clientId || <span class="muted">(none)</span>}
        <div class="muted narrow">{software}</div>
      </>
    ),
  },
  { title: "Software", class: "wrap optional", sort: "software", cell: ({ software }) => software ?? UNKNOWN },
  {
    title: "Principal and host",
    class: "clip optional",
    sort: "principal",
    cell: ({ principal, host, listener }) => (
      <span title={`${principal} on listener ${listener}`}>
        {principal}
        <br />
        <code class="muted">{host}</code>
      </span>
    ),
  },
  {
    title: "Connections",
    class: "number optional",
    sort: "connections",
    cell: ({ connections, brokers }) => <span title={`To broker ${brokers.join(", ")}`}>{count(connections)}</span>,
  },
  {
    title: "Requests",
    class: "number optional",
    sort: "requestsPerSecond",
    cell: (client) => rate(client.requestsPerSecond),
  },
  { title: "Sends", class: "number", sort: "bytesInPerSecond", cell: (client) => byteRate(client.bytesInPerSecond) },
  {
    title: "Receives",
    class: "number",
    sort: "bytesOutPerSecond",
    cell: (client) => byteRate(client.bytesOutPerSecond),
  },
  {
    title: "Idle",
    class: "number optional",
    sort: "idleMs",
    cell: ({ idleMs }) => (idleMs < ACTIVE_MS ? <span class="muted">active</span> : duration(idleMs)),
  },
];

const keyOf = ({ clientId, principal, host, software, listener }: ConnectedClient): string =>
  JSON.stringify([clientId, principal, host, software, listener]);

export function ClientsPage(): JSX.Element {
  return (
    <>
      <PageHeader title="Clients" />
      <ClientsTable />
    </>
  );
}

export function ClientsTable({ broker }: { broker?: number }): JSX.Element {
  const page = useSortedPage<ConnectedClient>(`${API}/clients`, { broker, internal: useQuery().internal === "true" });
  const empty = (
    <Empty title="No client is connected">
      <p>This lists the connections of the Kafka listeners, and not those of HTTP.</p>
    </Empty>
  );
  const actions = (
    <>
      <Search label="Search clients" />
      <Toggle label="The nodes' own" name="internal" />
      {page.data && <span class="muted">{totalOf(page.data)} connected</span>}
    </>
  );
  return (
    <Card actions={actions}>
      <PagedTable page={page} columns={columns} keyOf={keyOf} empty={empty} />
    </Card>
  );
}
