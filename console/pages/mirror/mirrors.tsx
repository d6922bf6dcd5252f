/** The mirrors of this cluster, and one mirror's topics. */

import type { JSX } from "preact";
import { isCancellable, pointText, switchText } from "../../../src/services/mirror/switch-text.ts";
import type { MirrorDescription, TopicDescription } from "../../../src/services/mirror/types.ts";
import { inConsoleTerms } from "../../lib/advice.ts";
import { byteRate, count, seconds, words } from "../../lib/format.ts";
import { May } from "../../lib/permissions.tsx";
import { useResource } from "../../lib/resource.ts";
import { topicUrl } from "../../lib/router.ts";
import { openDialog } from "../../ui/dialog.tsx";
import { Loaded } from "../../ui/failure.tsx";
import { Icon } from "../../ui/icon.tsx";
import { Badge, Card, Empty, Notice, PageHeader, Stats, type Tone } from "../../ui/layout.tsx";
import { type Column, Table } from "../../ui/table.tsx";
import { CancelSwitch, CutOver, DeleteMirror, MIRRORS, MirrorForm, mirrorPath, Pause, Resume } from "./dialogs.tsx";

const tones: Readonly<Record<MirrorDescription["state"] | TopicDescription["state"], Tone>> = {
  running: "good",
  copying: "good",
  paused: "warn",
  failed: "bad",
  promoting: "accent",
  promoted: "neutral",
};

const State = ({ state }: { state: keyof typeof tones }): JSX.Element => (
  <Badge tone={tones[state]}>{words(state)}</Badge>
);

const readOnly = ({ topics }: MirrorDescription): TopicDescription[] =>
  topics.filter(({ state }) => state !== "promoted");

/** Its own state says only that nobody has paused it. */
function MirrorState({ mirror }: { mirror: MirrorDescription }): JSX.Element {
  const topics = readOnly(mirror);
  const failed = topics.filter(({ state }) => state === "failed").length;
  if (mirror.state !== "running") return <State state={mirror.state} />;
  if (failed > 0) return <Badge tone="bad">{failed === topics.length ? "not copying" : "partly copying"}</Badge>;
  if (mirror.errors.length > 0) return <Badge tone="bad">failing</Badge>;
  if (mirror.topics.length === 0) return <Badge tone="warn">no topics</Badge>;
  if (topics.some(({ state }) => state === "paused")) return <Badge tone="warn">topics paused</Badge>;
  return <State state={mirror.state} />;
}

/** The lag of a topic that fails is that of when its source was last seen. */
const currentLag = (topic: TopicDescription, unit: "lagRecords" | "lagSeconds"): number | null =>
  topic.state === "failed" && (unit === "lagRecords" || topic.lagSeconds === 0) ? null : topic[unit];

/** Unknown if that of one topic is. */
function lagOf(mirror: MirrorDescription, unit: "lagRecords" | "lagSeconds"): number | null {
  const combine = unit === "lagSeconds" ? Math.max : (a: number, b: number) => a + b;
  const lags = readOnly(mirror).map((topic) => currentLag(topic, unit));
  if (lags.length === 0) return null;
  return lags.reduce((all, lag) => (all === null || lag === null ? null : combine(all, lag)), 0);
}

function Opens({ dialog, children, kind }: { dialog: JSX.Element; children: string; kind?: string }): JSX.Element {
  return (
    <May do="ALTER">
      <button type="button" class={kind} onClick={() => openDialog(dialog)}>
        {children}
      </button>
    </May>
  );
}

const mirrorColumns: Column<MirrorDescription>[] = [
  { title: "Mirror", cell: ({ name }) => <a href={`/mirrors/${name}`}>{name}</a> },
  { title: "State", cell: (mirror) => <MirrorState mirror={mirror} /> },
  { title: "Source", class: "wrap optional", cell: ({ bootstrapServers }) => bootstrapServers },
  { title: "Topics", class: "number optional", cell: ({ topics }) => count(topics.length) },
  {
    title: "Not copying",
    class: "number",
    cell: (mirror) => count(readOnly(mirror).filter(({ state }) => state !== "copying").length),
  },
  { title: "Lag", class: "number", cell: (mirror) => count(lagOf(mirror, "lagRecords")) },
  { title: "Behind by", class: "number", cell: (mirror) => seconds(lagOf(mirror, "lagSeconds")) },
];

export function MirrorsPage(): JSX.Element {
  const empty = (
    <Empty title="No mirrors yet">
      <p>A mirror copies topics from another Kafka cluster, at the same offsets.</p>
    </Empty>
  );
  return (
    <>
      <PageHeader title="Mirrors">
        <May do="ALTER">
          <button type="button" class="primary" onClick={() => openDialog(<MirrorForm mirror={null} />)}>
            <Icon name="plus" /> Create mirror
          </button>
        </May>
      </PageHeader>
      <Loaded from={useResource<{ mirrors: MirrorDescription[] }>(MIRRORS)}>
        {({ mirrors }) => (
          <Card>
            <Table rows={mirrors} columns={mirrorColumns} keyOf={({ name }) => name} empty={empty} opens />
          </Card>
        )}
      </Loaded>
    </>
  );
}

function topicColumns(mirror: MirrorDescription): Column<TopicDescription>[] {
  const actions = (topic: TopicDescription): JSX.Element | false =>
    topic.partitions.length > 0 && (
      <div class="row end actions">
        {mirror.state === "running" && topic.pause === null && (
          <Opens kind="quiet" dialog={<Pause mirror={mirror} topic={topic} />}>
            Pause
          </Opens>
        )}
        {mirror.state === "running" && topic.pause !== null && (
          <Opens kind="quiet" dialog={<Resume mirror={mirror} topic={topic} />}>
            Resume
          </Opens>
        )}
      </div>
    );
  return [
    { title: "Topic", cell: ({ topic }) => <a href={topicUrl(topic)}>{topic}</a> },
    { title: "State", cell: ({ state }) => <State state={state} /> },
    { title: "Lag", class: "number", cell: (topic) => count(currentLag(topic, "lagRecords")) },
    { title: "Behind by", class: "number", cell: (topic) => seconds(currentLag(topic, "lagSeconds")) },
    { title: "Missed", class: "number", cell: ({ missedRecords }) => count(missedRecords ?? null) },
    { title: "Reason", class: "wrap fill", cell: ({ pause, error }) => inConsoleTerms(pause?.message ?? error ?? "") },
    { title: "", class: "number", cell: actions },
  ];
}

export function MirrorPage({ name }: { name: string }): JSX.Element {
  const resource = useResource<MirrorDescription>(mirrorPath(name));
  const { data } = resource;
  return (
    <>
      <PageHeader title={name} detail={data && <MirrorState mirror={data} />}>
        {data !== null && data.state !== "promoted" && (
          <>
            {data.switch && isCancellable(data.switch) && (
              <Opens dialog={<CancelSwitch name={name} />}>Cancel switch</Opens>
            )}
            <Opens dialog={<MirrorForm mirror={data} />}>Edit</Opens>
            {data.state === "paused" ? (
              <Opens dialog={<Resume mirror={data} />}>Resume all</Opens>
            ) : (
              <Opens dialog={<Pause mirror={data} />}>Pause all</Opens>
            )}
            <Opens dialog={<CutOver name={name} action="failover" />}>Fail over</Opens>
            <Opens kind="primary" dialog={<CutOver name={name} action="promote" />}>
              Promote
            </Opens>
          </>
        )}
        {data !== null && <Opens dialog={<DeleteMirror name={name} />}>Delete</Opens>}
      </PageHeader>
      <Loaded from={resource}>
        {(mirror) => (
          <>
            {mirror.switch && (
              <Notice tone="warn" title="Switch.">
                {switchText(mirror.switch)}
              </Notice>
            )}
            {mirror.errors.map((error) => (
              <Notice key={error} tone="bad" title="Error.">
                {inConsoleTerms(error)}
              </Notice>
            ))}
            {mirror.warnings.map((warning) => (
              <Notice key={warning} tone="warn" title="Warning.">
                {inConsoleTerms(warning)}
              </Notice>
            ))}
            <Stats
              items={{
                Topics: count(mirror.topics.length),
                Lag: count(lagOf(mirror, "lagRecords")),
                "Behind by": seconds(lagOf(mirror, "lagSeconds")),
                Throttle: mirror.settings.throttle === 0 ? "None" : byteRate(mirror.settings.throttle),
              }}
            />
            <p class="muted">
              Topics that match <code>{mirror.settings.topics}</code>, from {mirror.bootstrapServers}
            </p>
            {mirror.recoveryPoint && <p class="muted">Recovery point: {pointText(mirror.recoveryPoint)}</p>}
            <Card>
              <Table
                rows={mirror.topics}
                columns={topicColumns(mirror)}
                keyOf={({ topic }) => topic}
                empty={<Empty title="No topic of the source matches" />}
              />
            </Card>
          </>
        )}
      </Loaded>
    </>
  );
}
