/** The list of topics, and the dialog that creates one. */

import type { JSX } from "preact";
import type { TopicSummary } from "../../src/services/http/api-types.ts";
import { API, request } from "../lib/api.ts";
import { byteRate, bytes, count, plural, rate } from "../lib/format.ts";
import { useAllows } from "../lib/permissions.tsx";
import { navigate, topicUrl, useQuery } from "../lib/router.ts";
import { FormDialog, openDialog } from "../ui/dialog.tsx";
import { type FormValues, Input, optionalNumber, Search, TextArea, Toggle } from "../ui/fields.tsx";
import { Icon } from "../ui/icon.tsx";
import { FirstRecord, Healthy } from "../ui/kafka.tsx";
import { Badge, Card, PageHeader } from "../ui/layout.tsx";
import { PagedTable, useSortedPage } from "../ui/paged-table.tsx";
import type { Column } from "../ui/table.tsx";

export function TopicsPage(): JSX.Element {
  const page = useSortedPage<TopicSummary>(`${API}/topics`, { internal: useQuery().internal === "true" });
  return (
    <>
      <PageHeader title="Topics" detail={page.data && <Badge>{count(page.data.total)}</Badge>}>
        <CreateTopicButton />
      </PageHeader>
      <Card
        actions={
          <>
            <Search label="Search topics" />
            <Toggle label="Internal topics" name="internal" />
          </>
        }
      >
        <PagedTable page={page} columns={columns} keyOf={({ name }) => name} empty={<FirstRecord />} opens />
      </Card>
    </>
  );
}

const columns: Column<TopicSummary>[] = [
  {
    title: "Name",
    class: "wrap",
    sort: "name",
    cell: ({ name, internal }) => (
      <>
        <a href={topicUrl(name)}>{name}</a> {internal && <Badge>internal</Badge>}
      </>
    ),
  },
  { title: "Health", sort: "unhealthyPartitions", cell: (topic) => <TopicHealth topic={topic} /> },
  { title: "Partitions", class: "number optional", sort: "partitions", cell: ({ partitions }) => count(partitions) },
  { title: "Replication", class: "number optional", cell: ({ replicationFactor }) => replicationFactor },
  { title: "Records, at most", class: "number optional", sort: "records", cell: ({ records }) => count(records) },
  { title: "Size", class: "number", sort: "sizeBytes", cell: ({ sizeBytes }) => bytes(sizeBytes) },
  { title: "Rate", class: "number", sort: "recordsInPerSecond", cell: (topic) => rate(topic.recordsInPerSecond) },
  {
    title: "In",
    class: "number optional",
    sort: "bytesInPerSecond",
    cell: (topic) => byteRate(topic.bytesInPerSecond),
  },
  {
    title: "Out",
    class: "number optional",
    sort: "bytesOutPerSecond",
    cell: (topic) => byteRate(topic.bytesOutPerSecond),
  },
  {
    title: "Groups with offsets",
    class: "number optional",
    sort: "groups",
    cell: ({ name, groups }) =>
      groups ? (
        <a href={topicUrl(name, { tab: "consumers" })} aria-label={`${plural(groups, "group")} of ${name}`}>
          {count(groups)}
        </a>
      ) : (
        count(groups)
      ),
  },
];

export function TopicHealth({ topic }: { topic: TopicSummary }): JSX.Element {
  const { unhealthyPartitions, offlinePartitions, records } = topic;
  if (offlinePartitions) return <Badge tone="bad">{plural(offlinePartitions, "offline partition")}</Badge>;
  if (unhealthyPartitions === 0) return <Healthy isReachable={records !== null}>replicas in sync</Healthy>;
  return <Badge tone="warn">{plural(unhealthyPartitions, "unhealthy partition")}</Badge>;
}

export function CreateTopicButton(): JSX.Element | null {
  if (![useAllows(), useAllows("topics")].some((allows) => allows("CREATE"))) return null;
  const dialog = (
    <FormDialog title="Create a topic" action="Create" submit={createTopic}>
      <Input label="Name" name="name" required />
      <div class="grid fields">
        <Input label="Partitions" name="partitions" type="number" min={1} placeholder="Cluster default" />
        <Input label="Replication factor" name="replicas" type="number" min={1} placeholder="Cluster default" />
      </div>
      <TextArea label="Settings, one name=value per line" name="settings" rows={3} placeholder="retention.ms=7d" />
    </FormDialog>
  );
  return (
    <button type="button" class="primary" onClick={() => openDialog(dialog)}>
      <Icon name="plus" /> Create topic
    </button>
  );
}

async function createTopic({ name = "", partitions, replicas, settings = "" }: FormValues): Promise<string> {
  const pairs = settings
    .split("\n")
    .filter((line) => line.trim() !== "")
    .map((line) => {
      const equals = line.indexOf("=");
      if (equals < 1) throw new Error(`The setting “${line}” is not of the form name=value.`);
      return [line.slice(0, equals).trim(), line.slice(equals + 1).trim()];
    });
  await request("POST", `${API}/topics`, {
    name,
    partitions: optionalNumber(partitions),
    replicationFactor: optionalNumber(replicas),
    settings: Object.fromEntries(pairs),
  });
  navigate(topicUrl(name));
  return `Created topic ${name}`;
}
