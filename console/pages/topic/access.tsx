/** The ACLs and masking rules that apply to a topic, and their effect on one user. */
import type { JSX } from "preact";
import type { TopicAccess, TopicMaskingRule } from "../../../src/services/http/admin-types.ts";
import type { TopicSummary } from "../../../src/services/http/api-types.ts";
import { topicPath } from "../../lib/api.ts";
import { useResource } from "../../lib/resource.ts";
import { Loaded } from "../../ui/failure.tsx";
import { Card, Empty, Notice } from "../../ui/layout.tsx";
import { type Column, Table } from "../../ui/table.tsx";
import { AccessCheck } from "../access-check.tsx";
import { aclColumns } from "../acl-parts.tsx";

const fieldText = ({ path, remove, replace, keepLast }: TopicMaskingRule["fields"][number]): string =>
  `${path} (${remove ? "removed" : keepLast ? `last ${keepLast}` : JSON.stringify(replace)})`;

const ruleColumns: Column<TopicMaskingRule>[] = [
  { title: "Rule", class: "wrap", cell: ({ name }) => name },
  { title: "Viewers", class: "wrap", cell: ({ viewers }) => viewers.join(", ") },
  { title: "Shows", class: "wrap", cell: ({ show }) => show?.join(", ") ?? "All that it does not mask" },
  { title: "Masks", class: "wrap", cell: ({ fields }) => fields.map(fieldText).join(", ") },
];

export function AccessTab({ topic }: { topic: TopicSummary }): JSX.Element {
  return (
    <Loaded from={useResource<TopicAccess>(`${topicPath(topic.name)}/access`)}>
      {({ acls, maskingRules }) => (
        <>
          {acls && <AccessCheck topic={topic.name} />}
          <Card title="Masking rules">
            <Table
              rows={maskingRules ?? []}
              columns={ruleColumns}
              keyOf={({ name }) => name}
              empty={
                <Empty
                  title={maskingRules ? "No rule masks this topic" : "This list needs DescribeConfigs on the cluster"}
                />
              }
            />
          </Card>
          <Card title="ACLs">
            <Table
              rows={acls ?? []}
              columns={aclColumns}
              keyOf={(acl) => JSON.stringify(acl)}
              empty={
                <Empty title={acls ? "No ACL applies to this topic" : "This list needs Describe on the cluster"} />
              }
            />
          </Card>
        </>
      )}
    </Loaded>
  );
}

/** For a dialog that copies the topic's records as they are stored. */
export function UnmaskedCopyWarning({ topic }: { topic: string }): JSX.Element | null {
  if (!useResource<TopicAccess>(`${topicPath(topic)}/access`, null).data?.isMasked) return null;
  return (
    <Notice tone="warn" title="The copies are not masked.">
      The masking rules of {topic} do not follow them. Check who can see the other topic.
    </Notice>
  );
}
