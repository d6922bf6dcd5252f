/** Creates the source's matching topics here, adds their partitions, and reads where they end. */

import { messageOf } from "../../../../base/message-of.ts";
import { inParallel } from "../../../../base/parallel.ts";
import { DeleteTopics } from "../../../../protocol/generated/delete-topics.ts";
import type { MetadataResponseTopic } from "../../../../protocol/generated/metadata.ts";
import type { TopicImage } from "../../../broker/metadata/image.ts";
import { listOffsets, type OffsetResults, offsetTimes } from "../../../client/admin/leaders.ts";
import type { TopicPartition } from "../../../client/admin/topics.ts";
import type { Client } from "../../../client/client.ts";
import { check } from "../../../client/errors.ts";
import { partitionName } from "../../../client/topic-partitions.ts";
import { SCHEMAS_TOPIC } from "../../registry/records.ts";
import { askController, changeMetadata, LOCAL_REQUESTS, published } from "../context.ts";
import { demotedBy, isStopped, mirrorOf } from "../controller.ts";
import { sourceMetadata } from "../source.ts";
import { row, type TopicRow } from "../state.ts";
import type { MirrorChanges } from "../types.ts";
import { patternOf } from "../validate.ts";
import { Interrupted, type Mirror } from "./mirror.ts";
import { type SourceSettings, sourceSettings } from "./settings.ts";
import { lateStartsOfSource, offsetsAt } from "./starts.ts";

export type SourceTopic = MetadataResponseTopic & { readonly name: string };

/** Names that begin with two underscores are the clusters' own. */
export function matching(topics: readonly MetadataResponseTopic[], pattern: string): SourceTopic[] {
  const compiled = patternOf(pattern);
  const isCopied = ({ name, isInternal }: MetadataResponseTopic): boolean =>
    name !== null && !isInternal && !name.startsWith("__") && compiled.matches(name);
  return topics.filter(isCopied) as SourceTopic[];
}

export const partitionsIn = (topic: string, count: number): TopicPartition[] =>
  Array.from({ length: count }, (_, partition) => ({ topic, partition }));

/** The source's topics that match, or are copied although they no longer do. */
export async function wantedTopics(mirror: Mirror, client: Client): Promise<SourceTopic[]> {
  return wantedAmong(mirror, (await sourceMetadata(client, mirror.row.sourceClusterId, null)).topics);
}

function wantedAmong(mirror: Mirror, topics: readonly MetadataResponseTopic[]): SourceTopic[] {
  const owners = [mirror.name, demotedBy(mirror.name)];
  const own = topics.filter((topic) => owners.includes(mirrorOf(mirror.context.image(), topic.name ?? "") ?? ""));
  return [...new Set([...matching(topics, mirror.row.settings.topics), ...(own as SourceTopic[])])];
}

/** A row says so just before the topic becomes writable. */
export const isPromoted = ({ context, name }: Mirror, topic: string): boolean =>
  context.state.get("topic", name, topic)?.isPromoted === true && mirrorOf(context.image(), topic) !== name;

export interface Adding extends Pick<MirrorChanges, "failback" | "startAt"> {
  /** For `create` or `alter`, which say what cannot be checked. */
  readonly isByCommand?: boolean;
  /** The source has been promoted with every record of these topics, which were demoted at this time. */
  readonly switched?: { readonly topics: ReadonlySet<string>; readonly timeMs: number };
}

/** What the source says of the topics that a round creates or adopts, in a few requests for all of them. */
interface NewTopics extends Adding {
  readonly addedMs: number;
  readonly settings: ReadonlyMap<string, SourceSettings | Error>;
  readonly earliest: OffsetResults;
  /** For `startAt`. */
  readonly chosen: OffsetResults;
  readonly lateStarts: ReadonlyMap<string, readonly number[]> | null;
}

/** A topic's failure goes to `topicErrors`. */
export async function followTopics(mirror: Mirror, client: Client, adding: Adding = {}): Promise<void> {
  const errors = new Map<string, string>();
  const all = (await sourceMetadata(client, mirror.row.sourceClusterId, null)).topics;
  const wanted = wantedAmong(mirror, all);
  const listed = new Set(wanted.map(({ name }) => name));
  mirror.deletedAtSource = new Set(mirror.topics().map(({ name }) => name)).difference(listed);
  const topics = wanted.filter(({ name }) => !isPromoted(mirror, name) && !isStopped(mirror.context.image(), name));
  const ownSchemas = mirror.context.image().topicsByName.get(SCHEMAS_TOPIC);
  const wantsSchemas = topics.some(({ name }) => name === SCHEMAS_TOPIC);
  const addsSchemas = wantsSchemas && (!ownSchemas || isToAdopt(mirror, ownSchemas, adding));
  await mirror.schemas.check(client, all, topics, { addsSchemas, insists: adding.isByCommand === true });
  const facts = await askAboutNew(mirror, client, topics, adding);
  await inParallel(topics, LOCAL_REQUESTS, async (topic) => {
    if (client.isClosed) return;
    await followTopic(mirror, topic, facts).catch((cause) => errors.set(topic.name, messageOf(client.explain(cause))));
  });
  if (client.isClosed) throw new Interrupted();
  mirror.topicErrors = errors;
}

/** A topic of this mirror without a row counts too: its row was lost, or never written. */
function isToAdopt(mirror: Mirror, own: TopicImage, { failback = false }: Adding): boolean {
  const owner = mirrorOf(mirror.context.image(), own.name);
  if (owner === mirror.name) return mirror.rowOf(own) === undefined;
  return owner === null ? failback : owner === demotedBy(mirror.name);
}

async function askAboutNew(
  mirror: Mirror,
  client: Client,
  topics: readonly SourceTopic[],
  adding: Adding,
): Promise<NewTopics> {
  const { context } = mirror;
  const addedMs = context.ports.clock.nowMs();
  const [created, adopted]: [SourceTopic[], SourceTopic[]] = [[], []];
  for (const topic of topics.filter(({ errorCode }) => errorCode === 0)) {
    const own = context.image().topicsByName.get(topic.name);
    if (own === undefined) created.push(topic);
    else if (isToAdopt(mirror, own, adding)) adopted.push(topic);
  }
  const partitionsOf = (some: readonly SourceTopic[]): TopicPartition[] =>
    some.flatMap(({ name, partitions }) => partitionsIn(name, partitions.length));
  const all = [...created, ...adopted];
  const [settings, earliest, chosen, lateStarts] = await Promise.all([
    sourceSettings(
      mirror,
      client,
      all.map(({ name }) => name),
    ),
    listOffsets(client, partitionsOf(all), offsetTimes.earliest),
    offsetsAt(client, partitionsOf(created), adding.startAt),
    adopted.length === 0 ? null : lateStartsOfSource(client),
  ]);
  return { ...adding, addedMs, settings, earliest, chosen, lateStarts };
}

function known<Value>(result: Value | Error | undefined): Value {
  if (result instanceof Error) throw result;
  if (result === undefined) throw new Error("The topic has just changed in this cluster.");
  return result;
}

const offsetsIn = (results: OffsetResults, { name, partitions }: SourceTopic): number[] =>
  partitionsIn(name, partitions.length).map((partition) => known(results.get(partitionName(partition))));

async function followTopic(mirror: Mirror, source: SourceTopic, facts: NewTopics): Promise<void> {
  const { context, name } = mirror;
  const topic = source.name;
  check(source);
  const own = context.image().topicsByName.get(topic);
  if (own === undefined) return create(mirror, source, facts);
  const owner = mirrorOf(context.image(), topic);
  if (isToAdopt(mirror, own, facts)) await adopt(mirror, source, own, facts);
  else if (owner === null) {
    const fix = `Delete it, or continue it with odradek mirror alter ${name} --failback`;
    throw new Error(`The topic exists in this cluster and is not a mirror topic. ${fix}.`);
  } else if (owner !== name) throw new Error(`The topic belongs to mirror ${owner}.`);
  const count = source.partitions.length;
  if (count <= own.partitions.size || mirror.rowOf(own)?.pause) return;
  await changeMetadata(context, { change: "grow", topic, count });
  await published(context, (image) => (image.topicsById.get(own.id)?.partitions.size ?? count) >= count);
}

async function create(mirror: Mirror, source: SourceTopic, facts: NewTopics): Promise<void> {
  const { context, name } = mirror;
  const { followed, isCompacted } = known(facts.settings.get(source.name));
  const earliest = offsetsIn(facts.earliest, source);
  // The end of a compacted topic alone would be a wrong state.
  const isLate = facts.chosen.size > 0 && !isCompacted;
  const startOffsets = isLate ? offsetsIn(facts.chosen, source) : earliest;
  const topic = {
    name: source.name,
    numPartitions: earliest.length,
    replicationFactor: mirror.row.settings.replicationFactor,
    assignments: [],
    configs: [...followed].map(([setting, value]) => ({ name: setting, value })),
  };
  const pause = mirror.schemas.pauseOf(source.name);
  const topicId = await changeMetadata<string>(context, { change: "create", mirror: name, topic });
  await context.state.write([
    ...(isLate ? [row("start", "", topicId, startOffsets)] : []),
    row("topic", name, source.name, { ...newRow(topicId, source, facts.addedMs, startOffsets), pause }),
  ]);
  context.ports.logger.info(`Mirror ${name} created topic ${source.name} with ${earliest.length} partitions`);
  await published(context, (image) => image.topicsById.get(topicId) !== undefined);
}

async function adopt(mirror: Mirror, source: SourceTopic, own: TopicImage, facts: NewTopics): Promise<void> {
  const { context, name } = mirror;
  const { name: topic, id: topicId, partitions } = own;
  const owner = mirrorOf(context.image(), topic);
  if (owner !== name && known(facts.settings.get(topic)).isMirror) {
    throw new Error("The source's topic is a mirror topic itself; promote it there first.");
  }
  const sourceStartOffsets = offsetsIn(facts.earliest, source);
  // Where the source does not say how it began, only its later deletions are followed.
  const historyEndOffsets = facts.lateStarts === null ? sourceStartOffsets : (facts.lateStarts.get(topic) ?? []);
  const switchedMs = owner === demotedBy(name) && facts.switched?.topics.has(topic) ? facts.switched.timeMs : undefined;
  const epochs = Array.from({ length: partitions.size }, (_, n) => partitions.get(n)?.leaderEpoch ?? -1);
  const adoptedEpochs = switchedMs === undefined ? epochs : [];
  const adopted = {
    ...newRow(topicId, source, switchedMs ?? null, []),
    pause: mirror.schemas.pauseOf(topic),
    adoptedEpochs,
    historyEndOffsets,
    sourceStartOffsets,
  };
  // The row comes first: it has no effect until the topic belongs to the mirror, and is written again until then.
  await context.state.write([row("topic", name, topic, adopted)]);
  if (owner === name) return;
  await changeMetadata(context, { change: "adopt", mirror: name, topicId });
  context.ports.logger.info(`Mirror ${name} made topic ${topic} read-only`);
  await published(context, (image) => mirrorOf(image, topic) === name);
}

export function newRow(
  topicId: string,
  source: Pick<SourceTopic, "topicId">,
  addedMs: number | null,
  startOffsets: readonly number[],
): TopicRow {
  return {
    topicId,
    sourceTopicId: source.topicId,
    addedMs,
    startOffsets,
    acceptedOffsets: [],
    generation: 0,
    pause: null,
    isPromoted: false,
    caughtUpMs: null,
    sourceEndOffsets: [],
    sourceSeenMs: null,
  };
}

/** By topic and partition; null where the source did not say. */
export async function sourceOffsets(
  client: Client,
  topics: readonly TopicImage[],
  time: "earliest" | "latest",
  isolationLevel = 0,
): Promise<Map<string, (number | null)[]>> {
  const all = topics.flatMap(({ name, partitions }) => partitionsIn(name, partitions.size));
  const found = await listOffsets(client, all, offsetTimes[time], isolationLevel);
  const offsetOf = (partition: TopicPartition): number | null => {
    const offset = found.get(partitionName(partition));
    return typeof offset === "number" ? offset : null;
  };
  return new Map(topics.map(({ name, partitions }) => [name, partitionsIn(name, partitions.size).map(offsetOf)]));
}

export async function readEnds(mirror: Mirror, client: Client, topics: readonly TopicImage[]): Promise<void> {
  const timeMs = mirror.context.ports.clock.nowMs();
  for (const [topic, offsets] of await sourceOffsets(client, topics, "latest")) {
    if (!offsets.includes(null)) mirror.sourceEnds.set(topic, { offsets, timeMs });
  }
}

/** Deletes topics in this cluster, and their rows. */
export async function deleteCopies({ context, name }: Mirror, topics: readonly TopicImage[]): Promise<void> {
  const request = { topics: topics.map(({ id }) => ({ name: null, topicId: id })), topicNames: [], timeoutMs: 30_000 };
  (await askController(context, DeleteTopics, request)).responses.forEach(check);
  await published(context, (image) => topics.every(({ id }) => image.topicsById.get(id) === undefined));
  await context.state.write(topics.map((topic) => row("topic", name, topic.name, null)));
}
