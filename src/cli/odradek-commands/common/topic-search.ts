/** A search of a topic from a command. */

import { plural } from "../../../../base/text.ts";
import { code } from "../../../../protocol/errors.ts";
import { topicNameProblem } from "../../../broker/metadata/topic-names.ts";
import { type TopicDescription, topicMetadata } from "../../../client/admin/topics.ts";
import type { Client } from "../../../client/client.ts";
import { similar } from "../../../common/config/spelling.ts";
import type { SchemaDecoders } from "../../../services/search/decode/schemas.ts";
import { Scanner } from "../../../services/search/scanner.ts";
import { Search } from "../../../services/search/search.ts";
import type { SearchQuery, SearchSummary } from "../../../services/search/types.ts";
import type { ToolContext } from "../../frame/context.ts";
import { CommandFailed } from "../../frame/tool.ts";
import { type RegistryValues, schemasOf } from "./topic-registry.ts";

/** Long, because nothing else runs in this process. It only has to notice Ctrl-C. */
const SLICE_MS = 50;

/** Null if it does not exist. This creates no topic. @throws CommandFailed, KafkaError */
export async function findTopic(client: Client, topic: string): Promise<TopicDescription | null> {
  const problem = topicNameProblem(topic);
  if (problem !== null) throw new CommandFailed(`${problem}.`);
  const { topics } = await client.retry(() => client.metadata([topic]));
  if (topics[0]?.errorCode === code("UNKNOWN_TOPIC_OR_PARTITION")) return null;
  return (await topicMetadata(client, [topic]))[0] ?? null;
}

/** @throws CommandFailed, KafkaError */
export async function requireTopic(client: Client, topic: string): Promise<TopicDescription> {
  const found = await findTopic(client, topic);
  if (found !== null) return found;
  const names = (await client.retry(() => client.metadata(null))).topics.flatMap(({ name }) => name ?? []);
  const meant = similar(topic, names);
  throw new CommandFailed(`Topic ${topic} does not exist.${meant === undefined ? "" : ` Did you mean ${meant}?`}`);
}

/** With the topic's schemas. The query is checked before `client` is used. Ctrl-C cancels the search. */
export async function openSearch(
  context: ToolContext,
  client: Client,
  options: RegistryValues & { readonly topic: string },
  query: SearchQuery,
  given?: SchemaDecoders,
): Promise<Search> {
  const schemas = given ?? (await schemasOf(options, context, async () => client));
  const interrupt = new AbortController();
  const search = await searchTopic(context, client, options.topic, query, { schemas, signal: interrupt.signal });
  context.io.onInterrupt(() => interrupt.abort());
  return search;
}

export async function searchTopic(
  context: ToolContext,
  client: Client,
  topic: string,
  query: SearchQuery,
  {
    schemas = null,
    signal = new AbortController().signal,
  }: { schemas?: SchemaDecoders | null; signal?: AbortSignal } = {},
): Promise<Search> {
  const scanner = await Scanner.create(topic, query, { clock: context.io.ports.clock, schemas, sliceMs: SLICE_MS });
  const { topicId, partitions } = await requireTopic(client, topic);
  const isRecreated = async (): Promise<boolean> => {
    const now = (await client.retry(() => client.metadata([topic]))).topics[0];
    return now?.errorCode === 0 && now.topicId !== topicId;
  };
  const step = scanner.step.bind(scanner);
  return Search.open({ client, topic, topicId, partitionCount: partitions.length, query, signal, step, isRecreated });
}

/** Such records do not match. */
export function filterWarning({ failed }: SearchSummary): string | null {
  if (failed === null) return null;
  const { records, reason } = failed;
  return `The filter has no result for ${records.toLocaleString("en")} record${plural(records)}. ${reason}`;
}

/** Why matches may be missing so far, as a sentence; null if none is. */
export function searchGap({ unread: [unread], skipped }: SearchSummary): string | null {
  if (unread !== undefined) return `Partition ${unread.partition} was not read: ${unread.message}`;
  return skipped?.reason ?? null;
}
