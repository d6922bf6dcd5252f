/** On the overview: the verdict of `odradek status`, with one entry for each cause, and the nodes. */
import type { JSX } from "preact";
import type { Cluster, ClusterVerdict, NodeStatus, StatusFinding } from "../../src/services/http/api-types.ts";
import { costText, datedMessage } from "../../src/services/status/verdict/presentation.ts";
import { buttonFor, inConsoleTerms } from "../lib/advice.ts";
import { dateTime, duration, recentTime, UNKNOWN } from "../lib/format.ts";
import { groupUrl } from "../lib/router.ts";
import { NodeState, Snippet } from "../ui/kafka.tsx";
import { Badge, Card, Notice } from "../ui/layout.tsx";
import { type Column, Table } from "../ui/table.tsx";

const headlines = {
  healthy: { tone: "good", title: "Healthy." },
  unchecked: { tone: "neutral", title: "Not fully checked." },
  risk: { tone: "warn", title: "At risk." },
  degraded: { tone: "warn", title: "Degraded." },
  unavailable: { tone: "bad", title: "Unavailable." },
} as const;

const states = {
  ok: "healthy",
  unchecked: "unchecked",
  risk: "risk",
  problem: "degraded",
  outage: "unavailable",
} as const;

const tones = { outage: "bad", problem: "bad", risk: "warn", unchecked: "neutral", note: "neutral" } as const;

const timeText = (ms: number): string => recentTime(ms).slice(0, -3);

/** The page on which a finding is fixed, by its code. */
const pages: readonly [RegExp, string, (subject: string) => string][] = [
  [/^(connector-|copy-incomplete)/, "Connectors", () => "/connectors"],
  [/^mirror-/, "The mirror's page", (name) => `/mirrors/${encodeURIComponent(name)}`],
  [/^group-/, "The group's page", groupUrl],
];

export function Health({ health: { status, summary, verdict } }: Pick<Cluster, "health">): JSX.Element {
  if (verdict === null) return <Notice {...headlines[status]}>{summary}</Notice>;
  const { state, timeMs } = verdict;
  const findings = verdict.findings.filter(({ isDetail }) => !isDetail);
  return (
    <>
      <Notice {...headlines[states[state]]}>{verdict.summary}</Notice>
      {findings.length > 0 && (
        <Card title="Findings">
          <ul class="findings">
            {findings.map((each, index) => (
              <Finding key={`${each.code} ${index}`} finding={each} nowMs={timeMs} />
            ))}
          </ul>
        </Card>
      )}
    </>
  );
}

function Finding({ finding, nowMs }: { readonly finding: StatusFinding; readonly nowMs: number }): JSX.Element {
  const { severity, effect, fix, manual, silencedUntilMs, code, subject } = finding;
  const commands = finding.commands?.filter((each) => buttonFor(each) === null) ?? [];
  const buttons = finding.commands?.flatMap((each) => buttonFor(each) ?? []) ?? [];
  const [, page, urlOf] = pages.find(([codes]) => codes.test(code)) ?? [];
  return (
    <li>
      <Badge tone={tones[severity]}>{severity}</Badge>
      <div>
        <p>
          <strong>{inConsoleTerms(datedMessage(finding, nowMs, timeText))}</strong> {effect}
        </p>
        {fix !== undefined && (
          <p class="muted">
            {inConsoleTerms(fix)
              .split("`")
              .map((part, index) => (index % 2 ? <code key={part}>{part}</code> : part))}
          </p>
        )}
        {buttons.length > 0 && <p class="muted">{buttons.join(" ")}</p>}
        {urlOf && subject !== undefined && <a href={urlOf(subject)}>{page}</a>}
        {commands.length > 0 && <Snippet text={commands.join("\n")} />}
        {silencedUntilMs !== undefined && <p class="muted">Silenced until {dateTime(silencedUntilMs)}.</p>}
        {manual !== undefined && <p class="muted">Manual: {manual}</p>}
      </div>
    </li>
  );
}

export function Nodes({ verdict: { nodes, losses } }: { readonly verdict: ClusterVerdict }): JSX.Element {
  const cost = ({ id }: NodeStatus): string => {
    const loss = losses.find((each) => each.rack === null && each.nodes.includes(id));
    return loss === undefined ? UNKNOWN : costText(loss);
  };
  const columns: Column<NodeStatus>[] = [
    { title: "Node", cell: ({ id }) => id },
    { title: "Host", class: "optional", cell: ({ host }) => host ?? UNKNOWN },
    { title: "State", cell: (node) => <NodeState node={node} /> },
    { title: "Roles", class: "optional", cell: ({ roles }) => roles.join(", ") },
    { title: "Release", cell: ({ release }) => release ?? UNKNOWN },
    { title: "Uptime", class: "optional", cell: ({ uptimeMs }) => duration(uptimeMs) },
  ];
  if (nodes.length > 1) columns.push({ title: "Its loss would", class: "wrap", cell: cost });
  return (
    <Card title="Nodes">
      <Table rows={nodes} columns={columns} keyOf={({ id }) => id} />
    </Card>
  );
}
