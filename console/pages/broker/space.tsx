/** How much space a broker's logs have left, where they are heading, and which topics take the most. */
import type { JSX } from "preact";
import type { BrokerSpace } from "../../../src/services/http/admin-types.ts";
import { API } from "../../lib/api.ts";
import { bytes } from "../../lib/format.ts";
import { useResource } from "../../lib/resource.ts";
import { Badge, Card } from "../../ui/layout.tsx";
import { type Column, Table } from "../../ui/table.tsx";

const POLL_MS = 10_000;

const columns: Column<BrokerSpace>[] = [
  { title: "Directory", class: "mono wrap", cell: ({ paths }) => paths.join(", ") },
  {
    title: "Logs",
    cell: ({ logBytes, limitBytes, limitedBy, isWarning }) => (
      <Badge
        tone={isWarning ? "warn" : "neutral"}
      >{`${bytes(logBytes)} of the ${bytes(limitBytes)} that the ${limitedBy} allows`}</Badge>
    ),
  },
  { title: "Forecast", class: "wrap", cell: ({ summary }) => summary || "Known 15 minutes after startup." },
  {
    title: "Largest topics",
    class: "wrap",
    cell: ({ largestTopics }) =>
      largestTopics.map((each) => <div key={each.topic}>{`${each.topic} (${bytes(each.bytes)})`}</div>),
  },
];

/** Nothing for a broker that does not report it, such as one of Apache's. */
export function SpaceCard({ broker }: { broker: number }): JSX.Element | null {
  const { data } = useResource<{ items: BrokerSpace[] }>(`${API}/brokers/${broker}/space`, POLL_MS);
  if (data === null || data.items.length === 0) return null;
  return (
    <Card title="Space">
      <Table rows={data.items} columns={columns} keyOf={({ paths }) => paths.join()} />
    </Card>
  );
}
