/** Finds the topics that a subscription names. */
import { KafkaError } from "../../../../protocol/errors.ts";
import type { Client } from "../../client.ts";
import { isError } from "../../consumer/membership.ts";
import { failureOf, isRetriable } from "../../errors.ts";
import { expect, is, rule } from "../options.ts";

const topicRule = rule("a name or a RegExp", (value) => is.name.accepts(value) || value instanceof RegExp);

/** Unlike `test`, `search` keeps no position between calls with a global pattern. */
export const isMatch = (topic: string, pattern: RegExp): boolean => topic.search(pattern) >= 0;

/**
 * The partition count of each topic, by name. A pattern matches the topics that exist now.
 * @throws KafkaError for a topic that neither exists nor is created
 */
export async function findTopics(client: Client, topics: readonly (string | RegExp)[]): Promise<Map<string, number>> {
  for (const topic of topics) expect("topic", topic, topicRule);
  const names = topics.filter((topic) => typeof topic === "string");
  const patterns = topics.filter((topic) => typeof topic !== "string");
  const creates = client.properties.boolean("allow.auto.create.topics", true);
  const found = new Map(names.map((name) => [name, 0]));
  const requireAll = async (): Promise<void> => {
    for (const topic of (await client.metadata(names, creates)).topics) {
      const failure = failureOf(topic);
      if (failure !== null)
        throw new KafkaError(failure.error, `Cannot subscribe to ${topic.name}: ${failure.message}`);
      found.set(topic.name ?? "", topic.partitions.length);
    }
  };
  const when = (failure: unknown): boolean =>
    isRetriable(failure) && (creates || !isError(failure, "UNKNOWN_TOPIC_OR_PARTITION"));
  const timeoutMs = client.retryTimeoutMs;
  if (names.length > 0) await client.retry(requireAll, { when, timeoutMs });
  if (patterns.length === 0) return found;
  for (const { name, partitions } of (await client.retry(() => client.metadata(null), { timeoutMs })).topics) {
    if (name !== null && patterns.some((pattern) => isMatch(name, pattern))) found.set(name, partitions.length);
  }
  return found;
}
