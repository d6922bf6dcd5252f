/** What an application says of a key in another partition. */
import { keyUsesOf } from "../topology/key-uses.ts";
import type { Plan } from "../topology/plan.ts";

/** `repartition()` would not do: it mixes a key's earlier and later records in any order. */
const REMEDY =
  "copy each such input into a new topic with odradek replay TOPIC --to NEW --keep-timestamps, which puts each key in " +
  "one partition. Move its producers and the application to that topic, and reset the application with both in --input-topics.";

export const repartitionAdvice = (topic: string): string =>
  `Read ${topic} with stream(…).repartition(), and toTable() for a table, and reset the application.`;

export const otherPartitioner = (topic: string): string =>
  `The producers of ${topic} do not use Java's partitioner; librdkafka's clients need partitioner=murmur2_random for it. ` +
  repartitionAdvice(topic);

/** A few keys of another partitioner can look the same. */
export function grownProblem(evidence: string, topic: string): string {
  return (
    `${evidence} It seems that partitions were added to ${topic} after some of its records were written, and those stay ` +
    `in their former partitions. To process them with the later ones, ${REMEDY} If a filter drops them all, ` +
    "odradek.misplaced.keys=warn gives the right results. If the topic has always had these partitions: " +
    otherPartitioner(topic)
  );
}

export function adviceForAddedPartitions({ subtopologies }: Plan): string {
  const reset = "If partitions were added to an input, stop all instances, and run streams-application-reset.";
  const usesInputKeys = subtopologies.some((each) =>
    [...keyUsesOf(each).values()].some(({ related }) => related.some(({ isInternal }) => !isInternal)),
  );
  if (!usesInputKeys) return reset;
  return (
    `${reset} The input's earlier records stay in their former partitions. If their keys occur again, an aggregate or ` +
    `a join would have them in two tasks, so first ${REMEDY}`
  );
}
