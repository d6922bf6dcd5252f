/**
 * A task whose offsets another program has committed, such as Java's Kafka Streams, continues after records that are
 * only in that program's state. It must not start if that state is somewhere else than in the task's changelogs.
 */
import { listGroups } from "../../client/admin/groups.ts";
import { allOffsets, listOffsets, offsetTimes } from "../../client/admin/leaders.ts";
import { listTopics, partitionsOf, type TopicDescription } from "../../client/admin/topics.ts";
import type { Client } from "../../client/client.ts";
import { StreamsError } from "../errors.ts";
import type { StateStore } from "../state/state-store.ts";
import type { Plan } from "../topology/plan.ts";
import { changelogTopic } from "../topology/topics.ts";

export interface Takeover {
  readonly client: Client;
  readonly plan: Plan;
  readonly applicationId: string;
  /** The task's stores whose partition of the changelog has never had a record. */
  readonly emptyStores: readonly StateStore[];
  /** The inputs of which the other program has processed a record. */
  readonly processedTopics: readonly string[];
  warn(message: string): void;
}

/** Holds the stream's records during the grace period of a stream-table join, which only Java has. */
const JOIN_BUFFER = /-Buffer-changelog$/;

/** @throws StreamsError */
export async function checkTakeover(takeover: Takeover): Promise<void> {
  const { client, applicationId, processedTopics } = takeover;
  const topics = (await listTopics(client)).filter(({ name }) => name.startsWith(`${applicationId}-`));
  const unwritten: StateStore[] = [];
  for (const store of takeover.emptyStores) {
    const changelog = topics.find(({ name }) => name === store.topic);
    if (changelog === undefined || !(await hasRecords(client, changelog))) unwritten.push(store);
  }
  const unused = await unusedChangelogs(takeover, topics);
  const buffer = unused.find((topic) => JOIN_BUFFER.test(topic));
  if (buffer !== undefined) {
    throw new StreamsError(
      `The changelog ${buffer} belongs to a stream-table join with a grace period, whose waiting records would be lost. ` +
        "Let Java's application emit them and delete that topic, or reset the application with streams-application-reset.",
    );
  }
  const lacksRows = ({ spec }: StateStore): boolean =>
    spec.sourceTopic !== undefined && processedTopics.includes(spec.sourceTopic);
  if (unwritten.length > 0 && unused.length > 0) {
    const wayOut =
      " If that state is not needed, or belongs to another application, and no table relies on Java's " +
      "topology.optimization, skip these checks: with all instances stopped, " +
      `run consumer-groups --group ${applicationId} --all-topics --reset-offsets --to-current --execute`;
    throw new StreamsError(
      `The store ${unwritten.map(({ spec }) => spec.name).join(", ")} has no state, but the application that committed ` +
        `the offsets has left state in ${unused.join(", ")}, which this topology does not use. Give the store the name ` +
        "that it had there, or reset the application with streams-application-reset." +
        (unwritten.some(lacksRows) ? " If that state is not needed, delete its topic." : wayOut),
    );
  }
  for (const { spec, topic } of unwritten.filter(lacksRows)) {
    throw new StreamsError(
      `The store ${spec.name} would lack the rows of ${spec.sourceTopic} up to the committed offsets: its changelog ` +
        `${topic} is empty, as Java leaves it with topology.optimization. Read the table again: with all instances stopped, ` +
        `run consumer-groups --group ${applicationId} --topic ${spec.sourceTopic} --reset-offsets --to-earliest --execute`,
    );
  }
  if (unused.length > 0) takeover.warn(`This topology does not use the state in ${unused.join(", ")}.`);
}

export async function hasRecords(client: Client, topic: TopicDescription): Promise<boolean> {
  const ends = allOffsets(await listOffsets(client, partitionsOf(topic), offsetTimes.latest));
  return [...ends.values()].some((end) => end > 0);
}

export async function unusedChangelogs(
  { client, plan, applicationId }: Pick<Takeover, "client" | "plan" | "applicationId">,
  topics: readonly TopicDescription[],
): Promise<string[]> {
  const own = plan.subtopologies.flatMap(({ stores, sources, sinks }) => [
    ...stores.map((store) => changelogTopic(applicationId, store)),
    ...sources.flatMap((source) => source.topics),
    ...sinks.map((sink) => sink.topic),
  ]);
  const others = topics.filter(({ name }) => name.endsWith("-changelog") && !own.includes(name));
  if (others.length === 0) return [];
  // The topics of the application "shop-eu" start like those of "shop". ACLs may hide its group.
  const longerIds = (await listGroups(client))
    .map(({ groupId }) => groupId)
    .filter((id) => id.length > applicationId.length);
  const unused: string[] = [];
  for (const topic of others.filter(({ name }) => !longerIds.some((id) => name.startsWith(`${id}-`)))) {
    if (await hasRecords(client, topic)) unused.push(topic.name);
  }
  return unused;
}
