/** The topics of a Kafka Streams application. */
import type { Subtopology } from "../../../../protocol/generated/streams-group-describe.ts";
import type { StreamsGroupDescription } from "../../../client/admin/streams-groups.ts";

const INTERNAL_SUFFIXES = [
  /-(changelog|repartition|subscription-(registration|response)-topic)$/,
  /-KTABLE-FK-JOIN-SUBSCRIPTION-(REGISTRATION|RESPONSE)-\d+-topic$/,
];

/** Whether Kafka Streams would give this name to a topic that it creates for the application. */
export function hasInternalName(topic: string, applicationId: string): boolean {
  return topic.startsWith(`${applicationId}-`) && INTERNAL_SUFFIXES.some((suffix) => suffix.test(topic));
}

export function subtopologiesOf({ topology }: StreamsGroupDescription): Subtopology[] {
  return topology?.subtopologies ?? [];
}

/** The input topics and the repartition topics that its tasks read. */
export function consumedTopics({ sourceTopics, repartitionSourceTopics }: Subtopology): string[] {
  return [...sourceTopics, ...repartitionSourceTopics.map(({ name }) => name)];
}

export function inputTopics(group: StreamsGroupDescription): Set<string> {
  return new Set(subtopologiesOf(group).flatMap(({ sourceTopics }) => sourceTopics));
}

/** The repartition and changelog topics. An input topic that serves as a changelog is not among them. */
export function internalTopics(group: StreamsGroupDescription): string[] {
  const all = subtopologiesOf(group).flatMap((each) => [...each.repartitionSourceTopics, ...each.stateChangelogTopics]);
  return [...new Set(all.map(({ name }) => name)).difference(inputTopics(group))];
}
