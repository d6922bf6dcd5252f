/** The connectors of Kafka Connect, and one connector's tasks. */

import type { JSX } from "preact";
import type {
  ConnectorConfig,
  ConnectorList,
  ConnectorSummary,
  ConnectorTask,
  TaskTable,
} from "../../../src/services/http/connect-types.ts";
import { count, totalAge, words } from "../../lib/format.ts";
import { May } from "../../lib/permissions.tsx";
import { useResource } from "../../lib/resource.ts";
import { groupUrl } from "../../lib/router.ts";
import { openDialog } from "../../ui/dialog.tsx";
import { Loaded } from "../../ui/failure.tsx";
import { Icon } from "../../ui/icon.tsx";
import { Snippet } from "../../ui/kafka.tsx";
import { Badge, Card, Empty, Notice, PageHeader, Stats, type Tone } from "../../ui/layout.tsx";
import { type Column, Table } from "../../ui/table.tsx";
import { Comparisons } from "./comparisons.tsx";
import { type Action, CONNECTORS, Control, connectorPath, DeleteConnector, simpleName } from "./dialogs.tsx";
import { CreateConnector, EditConnector } from "./form.tsx";

const CONFIG_POLL_MS = 15_000;

const tones: Readonly<Record<string, Tone>> = {
  RUNNING: "good",
  PAUSED: "warn",
  FAILED: "bad",
  RESTARTING: "accent",
  NO_WORKER: "bad",
};

/** A running connector or task that makes no progress, or has a warning, does not look healthy. */
function State({ state, tasks = [] }: { state: string; tasks?: readonly ConnectorTask[] }): JSX.Element {
  const running = state === "RUNNING" ? tasks : [];
  if (running.some(({ stalledSinceMs }) => stalledSinceMs !== null)) return <Badge tone="bad">Stalled</Badge>;
  if (running.some(({ tables }) => tables.some((table) => table.state === "incomplete")))
    return <Badge tone="warn">Incomplete tables</Badge>;
  if (running.some(({ dropped, warning }) => dropped > 0 && warning !== null))
    return <Badge tone="warn">Dropped records</Badge>;
  const tone = running.some(({ warning }) => warning !== null) ? "warn" : (tones[state] ?? "neutral");
  return <Badge tone={tone}>{words(state.toLowerCase())}</Badge>;
}

function ConnectorState({ connector: { state, ownState, tasks } }: { connector: ConnectorSummary }): JSX.Element {
  return (
    <>
      <State state={state} tasks={tasks} /> {state === "FAILED" && ownState === "PAUSED" && <State state={ownState} />}
    </>
  );
}

const firstLine = (text: string | null | undefined): string | undefined => text?.split("\n", 1)[0];

function Actions({ connector, kind }: { connector: ConnectorSummary; kind?: string }): JSX.Element {
  const states = [connector.ownState, ...connector.tasks.map(({ state }) => state)];
  const isHalted = states.some((state) => state === "PAUSED" || state === "STOPPED");
  // A worker does not say whether a connector that has failed itself is paused.
  const mayBeHalted = isHalted || connector.ownState === "FAILED";
  const actions: Action[] = [
    ...(isHalted ? [] : ["Pause" as const]),
    ...(mayBeHalted ? ["Resume" as const] : []),
    "Restart",
  ];
  return (
    <May do="ALTER">
      {actions.map((action) => (
        <button
          key={action}
          type="button"
          class={kind}
          onClick={() => openDialog(<Control action={action} connector={connector} />)}
        >
          {action}
        </button>
      ))}
    </May>
  );
}

const runningTasks = ({ tasks, state }: ConnectorSummary): string =>
  `${state === "NO_WORKER" || state === "UNKNOWN" ? "?" : tasks.filter((task) => task.state === "RUNNING").length} of ${tasks.length}`;

const connectorColumns: Column<ConnectorSummary>[] = [
  {
    title: "Connector",
    class: "wrap",
    cell: ({ name }) => <a href={`/connectors/${encodeURIComponent(name)}`}>{name}</a>,
  },
  { title: "State", cell: (connector) => <ConnectorState connector={connector} /> },
  { title: "Type", class: "optional", cell: ({ type }) => type },
  { title: "Running tasks", class: "number optional", cell: runningTasks },
  { title: "Lag", class: "number", cell: ({ lag }) => count(lag) },
  { title: "Behind by", class: "number optional", cell: totalAge },
  {
    title: "Last error",
    class: "clip fill optional",
    cell: ({ error, tasks }) => firstLine(error ?? tasks.find(({ warning }) => warning)?.warning),
  },
  {
    title: "",
    class: "number",
    cell: (connector) => (
      <div class="row end actions">
        <Actions connector={connector} kind="quiet" />
      </div>
    ),
  },
];

/** While no worker responds. */
const unknown = (connector: ConnectorSummary): ConnectorSummary => ({
  ...connector,
  state: "UNKNOWN",
  tasks: connector.tasks.map((task) => ({ ...task, state: "UNKNOWN" })),
});

export function ConnectorsPage(): JSX.Element {
  const resource = useResource<ConnectorList>(CONNECTORS);
  const empty = resource.data?.isConfigured ? (
    <Empty title="No connectors yet">
      <p>A connector copies records between topics and a database, a file or a service.</p>
    </Empty>
  ) : (
    <Empty title="No Connect workers are configured">
      <p>
        Start a worker, and give the brokers its address: <code>odradek.connect.urls=http://localhost:8083</code>
      </p>
    </Empty>
  );
  return (
    <>
      <PageHeader title="Connectors">
        {resource.data?.isConfigured && (
          <May do="ALTER">
            <button type="button" class="primary" onClick={() => openDialog(<CreateConnector />)}>
              <Icon name="plus" /> Create connector
            </button>
          </May>
        )}
      </PageHeader>
      <Loaded from={resource}>
        {({ connectors, isConfigured }) =>
          isConfigured || connectors.length === 0 ? (
            <Card>
              <Table
                rows={resource.error === null ? connectors : connectors.map(unknown)}
                columns={connectorColumns}
                keyOf={({ name }) => name}
                empty={empty}
                opens
              />
            </Card>
          ) : (
            <ReportedConnectors connectors={connectors} />
          )
        }
      </Loaded>
    </>
  );
}

const reportedColumns: Column<ConnectorSummary>[] = [
  { title: "Connector", class: "wrap", cell: ({ name }) => name },
  { title: "State", cell: ({ state }) => <State state={state} /> },
];

function ReportedConnectors({ connectors }: Pick<ConnectorList, "connectors">): JSX.Element {
  return (
    <>
      <Notice tone="neutral" title="As their workers last reported them.">
        To see their tasks and to manage them, give the brokers a worker's address:{" "}
        <code>odradek.connect.urls=http://localhost:8083</code>
      </Notice>
      <Card>
        <Table rows={connectors} columns={reportedColumns} keyOf={({ name }) => name} empty={null} />
      </Card>
    </>
  );
}

const taskColumns: Column<ConnectorTask>[] = [
  { title: "Task", cell: ({ id }) => id },
  { title: "State", cell: (task) => <State state={task.state} tasks={[task]} /> },
  { title: "Worker", class: "optional", cell: ({ worker }) => worker },
  { title: "Last error", class: "wrap", cell: ({ error }) => firstLine(error) },
];

const tableColumns: Column<TaskTable>[] = [
  { title: "Table", class: "mono wrap", cell: ({ table }) => table },
  {
    title: "State",
    cell: ({ state }) => <Badge tone={state === "incomplete" ? "warn" : "accent"}>{words(state)}</Badge>,
  },
  { title: "Reason", class: "wrap", cell: ({ reason }) => reason },
  { title: "Remedy", class: "wrap optional", cell: ({ remedy }) => remedy },
];

const configColumns: Column<[name: string, value: string]>[] = [
  { title: "Setting", class: "mono wrap", cell: ([name]) => name },
  { title: "Value", class: "mono wrap", cell: ([, value]) => value },
];

function Config({ name }: { name: string }): JSX.Element {
  const resource = useResource<ConnectorConfig>(`${connectorPath(name)}/config`, CONFIG_POLL_MS);
  const { data } = resource;
  const edit = data && (
    <May do="ALTER">
      <button type="button" onClick={() => openDialog(<EditConnector name={name} stored={data.config} />)}>
        Edit
      </button>
    </May>
  );
  return (
    <Card title="Settings" actions={edit}>
      <Loaded from={resource}>
        {({ config }) => <Table rows={Object.entries(config).sort()} columns={configColumns} keyOf={([key]) => key} />}
      </Loaded>
    </Card>
  );
}

function Details({ connector }: { connector: ConnectorSummary }): JSX.Element {
  const { className, group, lag, tasks, error } = connector;
  // The tasks of a sink report the same tables.
  const keyOf = ({ table, state }: TaskTable): string => `${state} ${table}`;
  const tables = [...new Map(tasks.flatMap((task) => task.tables).map((each) => [keyOf(each), each])).values()];
  return (
    <>
      {[...new Set(tasks.flatMap(({ warning }) => warning ?? []))].map((warning) => (
        <Notice key={warning} tone="warn" title="Warning.">
          {warning}
        </Notice>
      ))}
      <Stats items={{ "Running tasks": runningTasks(connector), Lag: count(lag), "Behind by": totalAge(connector) }} />
      <p class="muted">
        <code title={className}>{simpleName(className)}</code>
        {group !== null && (
          <>
            , in the group <a href={groupUrl(group)}>{group}</a>
          </>
        )}
      </p>
      <Card>
        <Table rows={tasks} columns={taskColumns} keyOf={({ id }) => id} empty={<Empty title="No tasks" />} />
      </Card>
      {tables.length > 0 && (
        <Card title="Tables that are not complete">
          <Table rows={tables} columns={tableColumns} keyOf={keyOf} />
        </Card>
      )}
      <Comparisons tasks={tasks} />
      {error !== null && <Snippet text={error} />}
      <Config name={connector.name} />
    </>
  );
}

export function ConnectorPage({ name }: { name: string }): JSX.Element {
  const resource = useResource<ConnectorList>(CONNECTORS);
  const connector = resource.data?.connectors.find((each) => each.name === name);
  return (
    <>
      <PageHeader
        title={name}
        detail={connector && resource.error === null && <ConnectorState connector={connector} />}
      >
        {connector && <Actions connector={connector} />}
        {connector && (
          <May do="ALTER">
            <button type="button" class="danger" onClick={() => openDialog(<DeleteConnector name={name} />)}>
              Delete
            </button>
          </May>
        )}
      </PageHeader>
      <Loaded from={resource}>
        {() =>
          connector ? (
            <Details connector={resource.error === null ? connector : unknown(connector)} />
          ) : (
            <Empty title="There is no such connector" />
          )
        }
      </Loaded>
    </>
  );
}
