/** Reads what an application has in the cluster, and prepares the cluster for a topology that may have changed. */
import { messageOf } from "../../../base/message-of.ts";
import { alterConfigs, describeConfigs } from "../../client/admin/configs.ts";
import { committedOffsets } from "../../client/admin/groups.ts";
import { listTopics } from "../../client/admin/topics.ts";
import type { Client } from "../../client/client.ts";
import { CHANGELOG_SUFFIX, compareState, type StateChange } from "../deploy/compare.ts";
import { isStoreMark, wasFilled } from "../deploy/store-shapes.ts";
import { StreamsError } from "../errors.ts";
import type { StreamsPorts } from "../ports.ts";
import type { Settings } from "../settings.ts";
import { ADOPTED_MARK } from "../task/adoption.ts";
import { decodeOffsetMetadata } from "../task/offset-metadata.ts";
import type { Plan } from "../topology/plan.ts";
import type { StoreSpec } from "../topology/specs.ts";
import { changelogTopic, isInternalTopicOf } from "../topology/topics.ts";
import { connect } from "./connection.ts";
import { groupTopology, inputsOf } from "./group-topology.ts";
import { Reader } from "./reader.ts";
import { Signal } from "./signal.ts";
import { hasRecords, unusedChangelogs } from "./takeover.ts";

export interface Deployment {
  readonly client: Client;
  readonly ports: StreamsPorts;
  readonly plan: Plan;
  readonly settings: Settings;
  warn(message: string): void;
}

type Committed = Awaited<ReturnType<typeof committedOffsets>>;

const FETCH_WAIT_MS = 100;

/** It changes nothing. */
export async function compareDeployed(deployment: Deployment): Promise<StateChange[]> {
  const { client, plan, settings } = deployment;
  const { applicationId } = settings;
  const { subtopologies } = groupTopology(plan, settings);
  const topics = (await listTopics(client)).filter(({ name }) => isInternalTopicOf(applicationId, name));
  const own = subtopologies.flatMap((each) => each.stateChangelogTopics.map(({ name }) => name));
  const unused = await unusedChangelogs({ client, plan, applicationId }, topics);
  const changelogs = new Map(unused.map((topic) => [topic, true]));
  for (const topic of topics) if (own.includes(topic.name)) changelogs.set(topic.name, await hasRecords(client, topic));
  // After the changelogs: a task commits its first offsets before it writes to them.
  const offsets = (topics.length + own.length === 0 ? [] : await committedOffsets(client, applicationId)).filter(
    ({ offset }) => offset >= 0,
  );
  const marks = offsets.flatMap(({ metadata }) => [...decodeOffsetMetadata(metadata ?? "").marks]);
  const shapes = new Map<string, number[]>();
  for (const [name, shape] of marks) if (isStoreMark(name)) shapes.getOrInsertComputed(name, () => []).push(shape);
  const inputs = subtopologies.flatMap(inputsOf);
  const unread = topics.flatMap(({ name }) => (inputs.includes(name) || name.endsWith(CHANGELOG_SUFFIX) ? [] : name));
  // An earlier release may have abandoned a topic long ago. That must not stop a topology that has not changed.
  const isChanged = [...own, ...inputs].some(
    (topic) => isInternalTopicOf(applicationId, topic) && !topics.some(({ name }) => name === topic),
  );
  const dropped = offsets.filter(
    ({ topic, metadata }) =>
      unread.includes(topic) && (isChanged || [...decodeOffsetMetadata(metadata ?? "").marks.keys()].some(isStoreMark)),
  );
  return compareState(plan, settings, {
    changelogs,
    withoutChangelog: await storesWithoutChangelog(deployment, changelogs, offsets),
    hasOffsets: offsets.length > 0,
    shapes: shapes.size === 0 ? null : shapes,
    isOurs: marks.some(([name]) => name === ADOPTED_MARK),
    abandoned: dropped.length === 0 ? [] : await topicsWithRecordsAfter(deployment, dropped),
  });
}

/** Before each join with a topology that the group may not have run yet. @throws StreamsError */
export async function prepareDeployment(deployment: Deployment): Promise<void> {
  const changes = await compareDeployed(deployment);
  const refusals = changes.flatMap(({ refusal }) => refusal ?? []);
  if (refusals.length > 0) throw new StreamsError(refusals.join("\n"));
  const kept = changes.flatMap(({ outcome, name }) => (outcome === "kept" ? name : []));
  await extendRetention(deployment, kept).catch((failure) =>
    deployment.warn(`Cannot check that the changelogs keep the windows for long enough: ${messageOf(failure)}`),
  );
}

async function storesWithoutChangelog(
  { client, plan, settings }: Deployment,
  changelogs: ReadonlyMap<string, unknown>,
  offsets: Committed,
): Promise<string[]> {
  const topicOf = (store: StoreSpec): string => changelogTopic(settings.applicationId, store);
  const marks = offsets.map(({ metadata }) => decodeOffsetMetadata(metadata ?? "").marks);
  const missing = plan.subtopologies
    .flatMap(({ stores }) => stores)
    .filter((store) => !changelogs.has(topicOf(store)) && marks.some((each) => wasFilled(each, store.name) !== false));
  if (missing.length === 0) return [];
  // Another instance may have created the changelog, and committed, since the topics were listed.
  const existing = (await listTopics(client)).map(({ name }) => name);
  return missing.filter((store) => !existing.includes(topicOf(store))).map(({ name }) => name);
}

/** With a longer grace period, a changelog's former retention could delete windows that are still open. */
async function extendRetention({ client, plan, settings }: Deployment, kept: readonly string[]): Promise<void> {
  const infos = groupTopology(plan, settings).subtopologies.flatMap((each) => each.stateChangelogTopics);
  for (const store of plan.subtopologies.flatMap(({ stores }) => stores).filter(({ name }) => kept.includes(name))) {
    const topic = changelogTopic(settings.applicationId, store);
    const setting = store.kind === "versioned" ? "min.compaction.lag.ms" : "retention.ms";
    const wanted = infos.find(({ name }) => name === topic)?.topicConfigs.find(({ key }) => key === setting)?.value;
    if (wanted === undefined || store.retentionMs === undefined) continue;
    const entries = (await describeConfigs(client, "topic", [topic])).get(topic);
    const presentMs = Number(entries?.find(({ name }) => name === setting)?.value);
    const isTooShort = presentMs >= 0 && presentMs < Math.min(store.retentionMs, Number(wanted));
    if (isTooShort) await alterConfigs(client, "topic", topic, [[setting, wanted]]);
  }
}

/** A lag does not show that: transaction markers and aborted records have offsets too. */
async function topicsWithRecordsAfter({ ports, settings, warn }: Deployment, offsets: Committed): Promise<string[]> {
  const client = await connect(settings.consumer, warn, ports);
  const signal = new Signal(ports.clock);
  const failures: unknown[] = [];
  const found = new Set<string>();
  try {
    const reader = new Reader(client, { wake: () => signal.notify(), warn, failed: (each) => failures.push(each) });
    await client.retry(() => reader.metadata.refresh([...new Set(offsets.map(({ topic }) => topic))]));
    const endMs = ports.clock.ticksMs() + client.apiTimeoutMs;
    let waiting = offsets.map(({ topic, partition, offset }) => reader.add({ topic, partition }, offset, "earliest"));
    while (waiting.length > 0) {
      if (failures.length > 0) throw failures[0];
      if (ports.clock.ticksMs() > endMs) throw new StreamsError(`Cannot read ${waiting[0]?.topic} in time.`);
      reader.fetch();
      await signal.wait(FETCH_WAIT_MS);
      for (const input of waiting) if (input.peek() !== null) found.add(input.topic);
      waiting = waiting.filter((input) => !found.has(input.topic) && input.isBehind);
    }
    return [...found];
  } finally {
    client.close();
  }
}
