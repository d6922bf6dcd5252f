/** How Kafka's objects look wherever they appear. */

import type { JSX } from "preact";
import { useContext, useMemo } from "preact/hooks";
import type { BrokerInfo, NodeStatus, PartitionProblem, TopicPartition } from "../../src/services/http/api-types.ts";
import { ROOT_URL } from "../lib/base-path.ts";
import { recentTime, UNKNOWN, words } from "../lib/format.ts";
import { AllowedOnTopic, useAllows } from "../lib/permissions.tsx";
import { topicUrl } from "../lib/router.ts";
import { session } from "../lib/session.ts";
import { useStore } from "../lib/store.ts";
import { Badge, CopyButton, Empty, Notice, type Parent, type Tone } from "./layout.tsx";

const NAMES_MAX = 3;

export const partitionName = ({ topic, partition }: TopicPartition): string => `${topic}-${partition}`;

export function StateBadge({ state }: { state: string }): JSX.Element {
  const name = words(state);
  const tones: [RegExp, Tone][] = [
    [/^(stable|complete commit)$/, "good"],
    [/^(empty|dead|complete abort)$/, "neutral"],
    [/^ongoing$/, "accent"],
  ];
  return <Badge tone={tones.find(([pattern]) => pattern.test(name))?.[1] ?? "warn"}>{name}</Badge>;
}

/** For what has no problem by the metadata, which a leader's death changes only later, and only with a quorum. */
export function Healthy({ isReachable, children }: Parent & { isReachable: boolean }): JSX.Element {
  const hasQuorum = useStore(session)?.hasQuorum !== false;
  if (!isReachable) return <Badge tone="warn">no response</Badge>;
  return hasQuorum ? <Badge tone="good">{children}</Badge> : <Badge>unknown</Badge>;
}

/** `up` is the word for a node that works. */
export function NodeState({
  node,
  up = "up",
}: {
  node: Pick<NodeStatus, "state" | "downSinceMs"> & Partial<Pick<BrokerInfo, "cordon">>;
  up?: string;
}): JSX.Element {
  const { state, downSinceMs, cordon } = node;
  if (state === "up" && cordon) return <Badge tone="warn">{cordon}</Badge>;
  if (state === "up") return <Badge tone="good">{up}</Badge>;
  const since = downSinceMs === null ? "" : ` since ${recentTime(downSinceMs).slice(0, -3)}`;
  return <Badge tone={state === "down" ? "bad" : "warn"}>{state + since}</Badge>;
}

/** On every page, while the node's metadata stands still. */
export function QuorumLost(): JSX.Element | null {
  const isLost = useStore(session)?.hasQuorum === false;
  const noticedMs = useMemo(() => Date.now(), [isLost]);
  if (!isLost) return null;
  return (
    <Notice tone="bad" title="No metadata quorum.">
      Since {recentTime(noticedMs)} or earlier, this node cannot learn of failures, so the leaders and replicas that it
      shows may be out of date. See the <a href="/">overview</a>.
    </Notice>
  );
}

export function Problem({ problem }: { problem: PartitionProblem }): JSX.Element {
  const names = { offline: "offline", "under-min-isr": "under min ISR", "under-replicated": "under-replicated" };
  return (
    <>
      <Badge tone={problem.state === "under-replicated" ? "warn" : "bad"}>{names[problem.state]}</Badge>
      {problem.replicas.map(({ broker, reason }) => (
        <div key={broker} class="muted">
          Replica {broker}: {reason}
        </div>
      ))}
      {problem.election !== undefined && <div>{problem.election}</div>}
    </>
  );
}

/** The first few topics as links, each with its partitions where they are given. */
export function TopicLinks({ of }: { of: readonly (string | TopicPartition)[] }): JSX.Element {
  const topics = [...Map.groupBy(of, (each) => (typeof each === "string" ? each : each.topic))];
  if (topics.length === 0) return <span class="muted">{UNKNOWN}</span>;
  return (
    <>
      {topics.slice(0, NAMES_MAX).map(([topic, own], index) => {
        const numbers = own.flatMap((each) => (typeof each === "string" ? [] : each.partition));
        const listed = numbers.length > 12 ? `${numbers.length} partitions` : numbers.sort((a, b) => a - b).join(", ");
        return (
          <span key={topic}>
            {index > 0 && ", "}
            <a href={topicUrl(topic)}>{topic}</a>
            {listed !== "" && <span class="muted"> ({listed})</span>}
          </span>
        );
      })}
      {topics.length > NAMES_MAX && <span class="muted"> and {topics.length - NAMES_MAX} more</span>}
    </>
  );
}

export function BrokerLink({ id }: { id: number }): JSX.Element {
  return <a href={`/brokers/${id}`}>{id}</a>;
}

export function Snippet({ text }: { text: string }): JSX.Element {
  return (
    <div class="snippet">
      <pre>{text}</pre>
      <CopyButton text={() => text} />
    </div>
  );
}

/** The empty state of a cluster, or of a topic if one is given. */
export function FirstRecord({ topic, children }: Parent & { topic?: string }): JSX.Element {
  const mayWrite = useContext(AllowedOnTopic)("WRITE");
  const post = (path: string, body: object): string =>
    `curl ${ROOT_URL}/api/v1/${path} \\\n  -H 'Content-Type: application/json' -d '${JSON.stringify(body)}'`;
  const send = post(`topics/${topic ?? "hello"}/records`, { records: [{ value: "Hello" }] });
  const [onTopics, onCluster] = [useAllows("topics"), useAllows()];
  if (topic === undefined && !onTopics("CREATE") && !onCluster("CREATE"))
    return <Empty title="No topics that you may see" />;
  if (topic !== undefined && !mayWrite) return <Empty title="No records" />;
  return (
    <Empty title={topic === undefined ? "Send your first record" : "No records"}>
      <p>Use any Kafka client, or HTTP:</p>
      <Snippet text={topic === undefined ? `${post("topics", { name: "hello" })}\n${send}` : send} />
      {children}
    </Empty>
  );
}
