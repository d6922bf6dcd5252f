/** The balancer: the running job and its moves, the spread over the brokers, and the plan that would even it out. */

import type { JSX } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { goalText, reasonTexts } from "../../../src/services/balancer/plan-text.ts";
import type { BrokerLoad, BrokerSpread, JobStatus, Move, RunningMove } from "../../../src/services/balancer/results.ts";
import type { Cluster } from "../../../src/services/http/api-types.ts";
import type { PlanSummary, StatusSummary } from "../../../src/services/http/balance-types.ts";
import { API, request } from "../../lib/api.ts";
import { bytes, count, dateTime, duration, plural, sum, UNKNOWN } from "../../lib/format.ts";
import { May } from "../../lib/permissions.tsx";
import { refreshAll, useResource } from "../../lib/resource.ts";
import { Confirm, openDialog } from "../../ui/dialog.tsx";
import { Loaded } from "../../ui/failure.tsx";
import { NodeState, partitionName, TopicLinks } from "../../ui/kafka.tsx";
import { Badge, Card, Empty, Meter, Notice, PageHeader, Stats } from "../../ui/layout.tsx";
import { type Column, Table } from "../../ui/table.tsx";
import { overviewRequests } from "../overview-requests.ts";
import { BalanceDialog, BrokerActions, FactorDialog } from "./dialogs.tsx";

const STATUS_MS = 1000;
/** The rate is the average over this time. */
const WINDOW_MS = 10_000;

export function BalancePage(): JSX.Element {
  const status = useResource<StatusSummary>(`${API}/balance`, STATUS_MS);
  const plan = useResource<PlanSummary>(`${API}/balance/plan`, null);
  const job = status.data?.job ?? null;
  const isRunning = job?.state === "running";
  const cluster = useResource<Cluster>(overviewRequests.cluster.path).data;
  // Planning is not cheap, so the plan is loaded again only when a job has ended, or a broker or its load has changed.
  // A short job is never seen running.
  const brokers = cluster?.brokers.map(({ id, state, replicas, leaders }) => [id, state, replicas, leaders]);
  const stage = status.data === null || cluster === null ? null : `${job?.id} ${job?.state} ${brokers}`;
  const lastStage = useRef<string | null>(null);
  useEffect(() => {
    if (lastStage.current !== null && stage !== null && !isRunning) refreshAll();
    lastStage.current = stage;
  }, [stage, isRunning]);
  const canBalance = !isRunning && plan.data !== null && plan.data.total > 0 && plan.data.problems.length === 0;
  return (
    <>
      <PageHeader title="Balance">
        <May do="ALTER">
          <button type="button" onClick={() => openDialog(<FactorDialog />)}>
            Change a replication factor
          </button>
        </May>
        {isRunning && (
          <May do="ALTER">
            <button type="button" onClick={() => openDialog(<CancelDialog />)}>
              Cancel job
            </button>
          </May>
        )}
        <May do="ALTER">
          <button type="button" class="primary" disabled={!canBalance} onClick={() => openDialog(<BalanceDialog />)}>
            Run plan
          </button>
        </May>
      </PageHeader>
      <Loaded from={status}>
        {({ moves }) => (
          <>
            {job !== null && <Job key={job.id} job={job} moves={moves} />}
            {moves.length > 0 && (
              <Card title="Running moves">
                <Table rows={moves} columns={runningColumns} keyOf={partitionName} />
              </Card>
            )}
          </>
        )}
      </Loaded>
      <Loaded from={plan}>
        {(data) => <Planned plan={data} nodes={cluster?.brokers ?? []} isRunning={isRunning} />}
      </Loaded>
    </>
  );
}

function CancelDialog(): JSX.Element {
  const submit = () => request("DELETE", `${API}/balance`).then(() => "Cancelled the job.");
  return (
    <Confirm action="Cancel the job" submit={submit}>
      Running moves return to their old replicas, and completed ones stay. A drained broker stays cordoned.
    </Confirm>
  );
}

function Job({ job, moves }: { job: JobStatus; moves: readonly RunningMove[] }): JSX.Element {
  const isRunning = job.state === "running";
  const samples = useRef<{ atMs: number; copied: number }[]>([]);
  const inFlight = isRunning ? sum(moves.map(({ isManual, bytesCopied }) => (isManual ? 0 : bytesCopied))) : 0;
  // The job's progress is stored a moment after a move has ended.
  const atLeast = isRunning ? (samples.current.at(-1)?.copied ?? 0) : 0;
  const copied = Math.min(job.bytesTotal, Math.max(job.bytesDone + inFlight, atLeast));
  const atMs = performance.now();
  samples.current = [...samples.current.filter((each) => atMs - each.atMs < WINDOW_MS), { atMs, copied }];
  const first = samples.current[0]!;
  const rate = isRunning && atMs > first.atMs ? ((copied - first.copied) * 1000) / (atMs - first.atMs) : 0;
  const goal = goalText(job.goal);
  return (
    <>
      <Notice
        tone={job.waitingFor !== null ? "warn" : job.state === "done" ? "good" : "accent"}
        title={`${goal.charAt(0).toUpperCase()}${goal.slice(1)}: ${job.state}.`}
      >
        Started at {dateTime(job.startMs)} {job.trigger === null ? "on request" : `as ${job.trigger}`}. {job.waitingFor}
      </Notice>
      {isRunning && (
        <Stats
          items={{
            Progress: (
              <Meter share={job.bytesTotal > 0 ? copied / job.bytesTotal : job.movesDone / (job.movesTotal || 1)} />
            ),
            Moves: `${count(job.movesDone)} of ${count(job.movesTotal)}`,
            Copied: `${bytes(copied)} of ${bytes(job.bytesTotal)}`,
            Rate: rate > 0 ? `${bytes(rate)}/s` : UNKNOWN,
            "Time left": rate > 0 ? duration(((job.bytesTotal - copied) * 1000) / rate) : UNKNOWN,
          }}
        />
      )}
    </>
  );
}

function Planned({
  plan,
  nodes,
  isRunning,
}: {
  plan: PlanSummary;
  nodes: Cluster["brokers"];
  isRunning: boolean;
}): JSX.Element {
  const change = (key: keyof BrokerLoad, text: (value: number) => string) => {
    return ({ before, after }: BrokerSpread): string =>
      isRunning || before[key] === after[key] ? text(before[key]) : `${text(before[key])} → ${text(after[key])}`;
  };
  const tones = { live: "good", cordoned: "warn", down: "bad" } as const;
  const stateOf = ({ id, state }: BrokerSpread): JSX.Element => {
    const node = nodes.find((each) => each.id === id && (each.state !== "up" || each.cordon !== null));
    return node ? <NodeState node={node} /> : <Badge tone={tones[state]}>{state}</Badge>;
  };
  // The plan estimates its size from the other replicas.
  const isSilent = ({ id, state }: BrokerSpread): boolean =>
    state === "down" || nodes.some((each) => each.id === id && (each.state === "down" || each.state === "unreachable"));
  const brokerColumns: Column<BrokerSpread>[] = [
    { title: "Broker", cell: ({ id }) => id },
    { title: "Rack", class: "optional", cell: ({ rack }) => rack ?? UNKNOWN },
    { title: "State", class: "wrap", cell: stateOf },
    { title: "Replicas", class: "number", cell: change("replicas", count) },
    { title: "Leaders", class: "number optional", cell: change("leaders", count) },
    {
      title: "Size",
      class: "number optional",
      cell: (broker) => (isSilent(broker) ? UNKNOWN : change("bytes", bytes)(broker)),
    },
    { title: "Actions", class: "number", cell: (broker) => <BrokerActions broker={broker} /> },
  ];
  return (
    <>
      {[...plan.problems, ...(plan.limits ?? [])].map((problem) => (
        <Notice key={problem} tone="warn" title={problem} />
      ))}
      <Card title="Brokers">
        <Table rows={plan.brokers} columns={brokerColumns} keyOf={({ id }) => id} />
      </Card>
      {!isRunning && (
        <Card title="Plan" actions={<Badge>{`${plural(plan.total, "move")}, ${bytes(plan.bytes)}`}</Badge>}>
          <Table
            rows={plan.moves}
            columns={planColumns}
            keyOf={partitionName}
            empty={
              <Empty title={plan.problems.length > 0 || plan.limits ? "Nothing can move" : "The cluster is balanced"} />
            }
          />
        </Card>
      )}
    </>
  );
}

const ids = (list: readonly number[]): string => list.join(", ") || UNKNOWN;

const planColumns: Column<Move>[] = [
  { title: "Partition", class: "wrap", cell: (move) => <TopicLinks of={[move]} /> },
  { title: "From", cell: ({ from }) => ids(from) },
  { title: "To", cell: ({ to }) => ids(to) },
  { title: "Copies", class: "number", cell: (move) => bytes(move.bytes) },
  { title: "Reason", class: "muted", cell: ({ reason }) => reasonTexts[reason] },
];

const runningColumns: Column<RunningMove>[] = [
  { title: "Partition", class: "wrap", cell: (move) => <TopicLinks of={[move]} /> },
  { title: "Adding", cell: ({ adding }) => ids(adding) },
  { title: "Removing", cell: ({ removing }) => ids(removing) },
  { title: "Progress", cell: (move) => <Meter share={move.bytesCopied / (move.bytes || 1)} /> },
  { title: "Copied", class: "number", cell: (move) => `${bytes(move.bytesCopied)} of ${bytes(move.bytes)}` },
  { title: "Started by", class: "muted optional", cell: ({ isManual }) => (isManual ? "an operator" : "the balancer") },
];
