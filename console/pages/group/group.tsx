/** One group: its lag over time, offsets, members and rebalances. */

import type { JSX } from "preact";
import { countsDeletedRecords } from "../../../src/client/admin/lag-rules.ts";
import type { Group, GroupHistory, GroupMember, GroupOffset, Rebalance } from "../../../src/services/http/api-types.ts";
import { groupPath, request } from "../../lib/api.ts";
import { compact, count, dateTime, duration, seconds, totalAge, totalLag, UNKNOWN } from "../../lib/format.ts";
import { useAllowsOn } from "../../lib/permissions.tsx";
import { useResource } from "../../lib/resource.ts";
import { navigate, topicUrl, withQuery } from "../../lib/router.ts";
import { Chart } from "../../ui/chart.tsx";
import { Confirm, openDialog } from "../../ui/dialog.tsx";
import { Loaded } from "../../ui/failure.tsx";
import { partitionName, StateBadge, TopicLinks } from "../../ui/kafka.tsx";
import { Badge, Card, Empty, Meter, Notice, PageHeader, Stats } from "../../ui/layout.tsx";
import { type Column, Table } from "../../ui/table.tsx";
import { OffsetNotices } from "./notices.tsx";
import { Reset } from "./reset.tsx";
import { TopologyCard } from "./topology.tsx";

const HISTORY_POLL_MS = 5000;
const ROWS = 15;

export function GroupPage({ id }: { id: string }): JSX.Element {
  const resource = useResource<Group>(groupPath(id));
  const { data: group } = resource;
  const allows = useAllowsOn("GROUP", id);
  const remove = async (): Promise<string> => {
    await request("DELETE", groupPath(id));
    navigate("/groups");
    return `Deleted group ${id}`;
  };
  const confirm = (
    <Confirm action="Delete group" submit={remove}>
      This deletes <strong>{id}</strong> and its committed offsets. It cannot be undone.
    </Confirm>
  );
  return (
    <>
      <PageHeader
        title={id}
        detail={
          group && (
            <>
              <StateBadge state={group.state} />
              <span class="muted">
                {group.type} group{group.assignor && ` · ${group.assignor} assignor`}
              </span>
            </>
          )
        }
      >
        {group && (
          <>
            {allows?.("DELETE") && (
              <button type="button" class="danger" onClick={() => openDialog(confirm)}>
                Delete
              </button>
            )}
            {allows?.("READ") && (
              <button type="button" onClick={() => openDialog(<Reset group={group} />)}>
                Reset offsets
              </button>
            )}
          </>
        )}
      </PageHeader>
      <Loaded from={resource}>{(loaded) => <Details group={loaded} />}</Loaded>
    </>
  );
}

function Details({ group }: { group: Group }): JSX.Element {
  const history = useResource<GroupHistory>(groupPath(group.id, "/history"), HISTORY_POLL_MS);
  return (
    <>
      <OffsetNotices group={group} />
      {group.offsets
        .filter(({ blockedBy }) => blockedBy !== null)
        .slice(0, 3)
        .map(blockedNotice)}
      <Stats
        items={{
          "Lag in records": totalLag(group),
          "Behind by": totalAge(group),
          Members: count(group.members.length),
          Coordinator: <a href={`/brokers/${group.coordinator}`}>Node {group.coordinator}</a>,
        }}
      />
      {group.type === "streams" && <TopologyCard group={group} />}
      {history.data && lagCharts(history.data, group)}
      <Card title="Offsets">
        <Table
          rows={group.offsets}
          columns={offsetColumns(group)}
          keyOf={partitionName}
          pageSize={ROWS}
          empty={<Empty title="No committed offsets" />}
        />
        {group.type === "share" && (
          <p class="muted">The lag leaves out the records after the start offset that the group has finished.</p>
        )}
      </Card>
      <Card title="Members">
        <Table
          rows={group.members}
          columns={memberColumns}
          keyOf={({ id }) => id}
          pageSize={ROWS}
          empty={<Empty title="No active members" />}
        />
      </Card>
      <Card title="Rebalances">
        <Loaded from={history}>
          {({ rebalances }) => (
            <Table
              rows={rebalances}
              columns={rebalanceColumns}
              keyOf={(each) => rebalances.indexOf(each)}
              pageSize={ROWS}
              empty={<Empty title="No rebalances on record" />}
            />
          )}
        </Loaded>
      </Card>
    </>
  );
}

function lagCharts(history: GroupHistory, current: Group): JSX.Element {
  // The history ends up to one interval ago. The browser's clock may be behind the node's.
  const lag = [...history.lag, { ...current, timeMs: Math.max(Date.now(), history.lag.at(-1)?.timeMs ?? 0) }];
  const timesMs = lag.map(({ timeMs }) => timeMs);
  return (
    <div class="grid">
      <Chart
        title="Lag in records"
        timesMs={timesMs}
        format={compact}
        series={[
          { label: current.type === "share" ? "Not finished" : "Not committed", values: lag.map((each) => each.lag) },
        ]}
      />
      <Chart
        title="Lag in time"
        timesMs={timesMs}
        format={seconds}
        series={[
          {
            label: current.type === "share" ? "Age of an unfinished record" : "Age of the first such record in the log",
            values: lag.map((each) => each.lagSeconds),
          },
        ]}
      />
    </div>
  );
}

function blockedNotice(offset: GroupOffset): JSX.Element {
  const { transactionalId, producerId, lastStableOffset, lastWriteMs } = offset.blockedBy!;
  return (
    <Notice key={partitionName(offset)} tone="warn" title={`An open transaction holds ${partitionName(offset)}.`}>
      Consumers with <code>read_committed</code> wait at offset {count(lastStableOffset)} for{" "}
      {transactionalId === null ? (
        `producer ${producerId ?? "unknown"}`
      ) : (
        <a href={withQuery("/transactions", { q: transactionalId })}>{transactionalId}</a>
      )}
      {lastWriteMs !== null && `, which last wrote at ${dateTime(lastWriteMs)}`}.
    </Notice>
  );
}

function offsetColumns({ type, offsets, members }: Group): Column<GroupOffset>[] {
  const lagMax = offsets.reduce((max, { lag }) => Math.max(max, lag ?? 0), 1);
  const clients = new Map(members.map(({ id, clientId }) => [id, clientId]));
  const nextRecords = ({ topic, partition, offset }: GroupOffset): string =>
    topicUrl(topic, { partition, from: "offset", at: offset });
  return [
    {
      title: "Partition",
      cell: (each) =>
        each.offset === null ? (
          partitionName(each)
        ) : (
          <a href={nextRecords(each)} title="Show the records from the group's offset on">
            {partitionName(each)}
          </a>
        ),
    },
    { title: "Client", class: "clip optional", cell: ({ memberId }) => clients.get(memberId ?? "") ?? UNKNOWN },
    {
      title: type === "share" ? "Start offset" : "Offset",
      class: "number optional",
      cell: ({ offset }) => (offset === null ? "none" : count(offset)),
    },
    { title: "End offset", class: "number optional", cell: ({ endOffset }) => count(endOffset) },
    {
      title: "Lag",
      class: "number",
      cell: ({ lag }) => (
        <div class="row end">
          {count(lag)} {lag !== null && <Meter share={lag / lagMax} />}
        </div>
      ),
    },
    {
      title: "Behind",
      class: "number",
      cell: (each) => totalAge({ ...each, type, isMinimumAge: countsDeletedRecords(each) }),
    },
  ];
}

const memberColumns: Column<GroupMember>[] = [
  {
    title: "Client",
    class: "wrap",
    cell: ({ clientId, instanceId }) => (
      <>
        {clientId} {instanceId !== null && <Badge>{instanceId}</Badge>}
      </>
    ),
  },
  { title: "Host", class: "mono optional", cell: ({ host }) => host },
  { title: "Assignment", class: "wrap", cell: ({ assignment }) => <TopicLinks of={assignment} /> },
  { title: "Member id", class: "mono muted wrap optional", cell: ({ id }) => id },
];

const rebalanceColumns: Column<Rebalance>[] = [
  { title: "Started", class: "muted", cell: ({ startMs }) => dateTime(startMs) },
  { title: "Cause", class: "wrap", cell: ({ cause }) => cause },
  { title: "Member id", class: "mono muted wrap optional", cell: ({ memberId }) => memberId ?? UNKNOWN },
  {
    title: "Duration",
    class: "number",
    cell: ({ durationMs }) => (durationMs === null ? <Badge tone="warn">in progress</Badge> : duration(durationMs)),
  },
];
