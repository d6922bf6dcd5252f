/** The list of groups of all four types, with their lag. */

import type { JSX } from "preact";
import type { GroupSummary } from "../../src/services/http/api-types.ts";
import { API } from "../lib/api.ts";
import { count, totalAge, totalLag, totalOf } from "../lib/format.ts";
import { Search } from "../ui/fields.tsx";
import { StateBadge, TopicLinks } from "../ui/kafka.tsx";
import { Badge, Card, Empty, PageHeader } from "../ui/layout.tsx";
import { PagedTable, useSortedPage } from "../ui/paged-table.tsx";
import type { Column } from "../ui/table.tsx";
import { GroupName } from "./group/notices.tsx";

/** A group that keeps up still trails by its commit interval, which is 5 s by default. */
const BEHIND_SECONDS = 15;

export function GroupsPage(): JSX.Element {
  const page = useSortedPage<GroupSummary>(`${API}/groups`);
  const empty = (
    <Empty title="No groups yet">
      <p>
        A group appears when a consumer with a <code>group.id</code> subscribes to a topic.
      </p>
    </Empty>
  );
  return (
    <>
      <PageHeader title="Groups" detail={page.data && <Badge>{totalOf(page.data)}</Badge>} />
      <Card actions={<Search label="Search groups" />}>
        <PagedTable page={page} columns={columns} keyOf={({ id }) => id} empty={empty} opens />
      </Card>
    </>
  );
}

const columns: Column<GroupSummary>[] = [
  { title: "Group", class: "wrap", sort: "id", cell: (group) => <GroupName {...group} /> },
  { title: "Type", class: "optional", cell: ({ type }) => type },
  { title: "State", class: "optional", cell: ({ state }) => <StateBadge state={state} /> },
  { title: "Topics", class: "wrap optional", cell: ({ topics }) => <TopicLinks of={topics} /> },
  { title: "Members", class: "number optional", cell: ({ members }) => count(members) },
  { title: "Lag", class: "number", sort: "lag", cell: totalLag },
  {
    title: "Behind",
    class: "number optional",
    cell: (group) =>
      (group.lagSeconds ?? 0) < BEHIND_SECONDS ? totalAge(group) : <Badge tone="warn">{totalAge(group)}</Badge>,
  },
];
