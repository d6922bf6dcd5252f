/** In place of every page, for a user who may do nothing: who the user is, and what an administrator has to change. */
import type { JSX } from "preact";
import type { Session } from "../../src/services/http/api-types.ts";
import { count } from "../lib/format.ts";
import { Card, Notice, PageHeader } from "../ui/layout.tsx";
import { Table } from "../ui/table.tsx";

export function NoAccessPage({ user }: { user: Session }): JSX.Element {
  const { principal, groups, unlistedGroups, noAccess, isSignedIn, hasPassword } = user;
  return (
    <>
      <PageHeader title="No access" />
      <Notice tone="warn" title={`${principal} may do nothing in this cluster.`}>
        {noAccess}
      </Notice>
      <p>
        Show this page to an administrator of the cluster, who can grant a role to you or to one of your groups.
        {isSignedIn && !hasPassword && " After a change at the identity provider, sign out and in again."}
      </p>
      <Card
        title="Your groups"
        actions={unlistedGroups > 0 && <span class="muted">and {count(unlistedGroups)} more that no ACL names</span>}
      >
        <Table
          rows={groups}
          columns={[{ title: "Group", class: "mono wrap", cell: (group) => group }]}
          keyOf={(group) => group}
          empty={<p class="empty">None</p>}
        />
      </Card>
    </>
  );
}
