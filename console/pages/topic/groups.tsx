/** The groups that read a topic. */
import type { JSX } from "preact";
import type { TopicGroup } from "../../../src/services/http/admin-types.ts";
import type { TopicSummary } from "../../../src/services/http/api-types.ts";
import { topicPath } from "../../lib/api.ts";
import { totalAge, totalLag } from "../../lib/format.ts";
import { Search } from "../../ui/fields.tsx";
import { Card, Empty } from "../../ui/layout.tsx";
import { PagedTable, usePage } from "../../ui/paged-table.tsx";
import type { Column } from "../../ui/table.tsx";
import { GroupName } from "../group/notices.tsx";

const columns: Column<TopicGroup>[] = [
  { title: "Group", class: "wrap", cell: (group) => <GroupName {...group} /> },
  { title: "Lag in this topic", class: "number", cell: totalLag },
  { title: "Behind", class: "number optional", cell: totalAge },
];

export function TopicGroups({ topic }: { topic: TopicSummary }): JSX.Element {
  const page = usePage<TopicGroup>(`${topicPath(topic.name)}/groups`);
  const empty = (
    <Empty title="No committed offsets seen for this topic">
      <p>
        A group appears within 15 seconds of its first commit, or of a broker's start. The Groups page has all groups.
      </p>
    </Empty>
  );
  return (
    <Card title="Groups with committed offsets" actions={<Search label="Search groups" />}>
      <PagedTable page={page} columns={columns} keyOf={({ id }) => id} empty={empty} opens />
    </Card>
  );
}
