/** The list of brokers, and the page of one: its state, disks, settings and clients. */

import type { JSX } from "preact";
import type { BrokerInfo, Cluster, LogDirectory, Page } from "../../../src/services/http/api-types.ts";
import { API } from "../../lib/api.ts";
import { count } from "../../lib/format.ts";
import { useAllows } from "../../lib/permissions.tsx";
import { useResource } from "../../lib/resource.ts";
import { useQuery, withQuery } from "../../lib/router.ts";
import { session } from "../../lib/session.ts";
import { useStore } from "../../lib/store.ts";
import { Loaded } from "../../ui/failure.tsx";
import { NodeState } from "../../ui/kafka.tsx";
import { Badge, Card, Empty, Notice, PageHeader, Stats, Tabs } from "../../ui/layout.tsx";
import { SettingsTable } from "../../ui/settings.tsx";
import { type Column, Table } from "../../ui/table.tsx";
import { ClientsTable } from "../clients.tsx";
import { overviewRequests as requests } from "../overview-requests.ts";
import { brokerColumns, diskColumnsOf, loopDelay, Stalls, sizeOnDisk } from "./columns.tsx";
import { SpaceCard } from "./space.tsx";

const tabs = ["settings", "disks", "clients"];

const useCluster = () => useResource<Cluster>(requests.cluster.path, requests.cluster.pollMs);
const useDisks = () =>
  useResource<Page<LogDirectory>>(useAllows()("DESCRIBE") ? requests.disks.path : null, requests.disks.pollMs);

export function BrokersPage(): JSX.Element {
  const cluster = useCluster();
  const disks = useDisks().data;
  const hasQuorum = useStore(session)?.hasQuorum;
  const columns: Column<BrokerInfo>[] = [
    ...brokerColumns,
    { title: "Logs", class: "number", cell: ({ id }) => sizeOnDisk(disks, [id]) },
  ];
  return (
    <>
      <PageHeader title="Brokers" detail={cluster.data && <Badge>{count(cluster.data.brokers.length)}</Badge>} />
      <Loaded from={cluster}>
        {({ brokers, controllerId }) => (
          <Card
            title="Brokers"
            actions={
              controllerId !== null &&
              hasQuorum && <span class="muted">Node {controllerId} is the active controller</span>
            }
          >
            <Table rows={brokers} columns={columns} keyOf={({ id }) => id} opens />
          </Card>
        )}
      </Loaded>
    </>
  );
}

export function BrokerPage({ id }: { id: string }): JSX.Element {
  const cluster = useCluster();
  const hasQuorum = useStore(session)?.hasQuorum;
  const broker = cluster.data?.brokers.find((each) => String(each.id) === id);
  const detail = broker && (
    <>
      {cluster.error === null && <NodeState node={broker} up="online" />}
      {cluster.data?.controllerId === broker.id && hasQuorum && <Badge tone="accent">active controller</Badge>}
      <span class="muted">
        {broker.host}:{broker.port}
        {broker.rack !== null && ` · rack ${broker.rack}`}
      </span>
    </>
  );
  return (
    <>
      <PageHeader title={`Broker ${id}`} detail={detail} />
      <Loaded from={cluster}>
        {() =>
          broker ? (
            <Details broker={broker} />
          ) : (
            <Notice tone="bad" title="Not found.">
              The cluster has no such broker.
            </Notice>
          )
        }
      </Loaded>
    </>
  );
}

function Details({ broker }: { broker: BrokerInfo }): JSX.Element {
  const { id } = broker;
  const disks = useDisks();
  const { tab: wanted = "" } = useQuery();
  const allows = useAllows();
  const offered = tabs.filter((each) => allows(each === "settings" ? "DESCRIBE_CONFIGS" : "DESCRIBE"));
  const tab = offered.find((each) => each === wanted) ?? offered[0] ?? "";
  return (
    <>
      <Stalls brokers={[broker]} />
      <Stats
        items={{
          Leaders: count(broker.leaders),
          Replicas: count(broker.replicas),
          "Size on disk": sizeOnDisk(disks.data, [id]),
          "Loop delay": loopDelay(broker),
        }}
      />
      <Tabs names={offered} current={tab} urlOf={(each) => withQuery(`/brokers/${id}`, { tab: each })} />
      {tab === "settings" && <SettingsTable path={`${API}/brokers/${id}/settings`} kind="broker" />}
      {tab === "clients" && <ClientsTable broker={id} />}
      {tab === "disks" && <SpaceCard broker={id} />}
      {tab === "disks" && (
        <Card title="Log directories">
          <Loaded from={disks}>
            {({ items }) => (
              <Table
                rows={items.filter((each) => each.broker === id)}
                columns={diskColumnsOf(items).slice(1)}
                keyOf={({ path }) => path ?? ""}
                empty={<Empty title="The broker does not report its directories" />}
              />
            )}
          </Loaded>
        </Card>
      )}
    </>
  );
}
