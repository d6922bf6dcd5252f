/** A search of a topic from a command. */

import { plural } from "../../../../base/text.ts";
import { code } from "../../../../protocol/errors.ts";
import { topicNameProblem } from "../../../broker/metadata/topic-names.ts";
import { type TopicDescription, topicMetadata } from "../../../client/admin/topics.ts";
import type { Client } from "../../../client/client.ts";
import { similar } from "../../../common/config/spelling.ts";
import type { SchemaDecoders } from "../../../services/search/decode/schemas.ts";
import { hasFilters } from "../../../services/search/has-filters.ts";
import { searchLimits } from "../../../services/search/limits.ts";
import {
  asBytes,
  asJson,
  asViews,
  type CopiedRecord,
  type MatchFormat,
  type Sized,
} from "../../../services/search/match-formats.ts";
import { Scanner } from "../../../services/search/scanner.ts";
import { type MatchLimits, Search } from "../../../services/search/search.ts";
import type { SearchQuery, SearchSummary } from "../../../services/search/types.ts";
import type { ToolContext } from "../../frame/context.ts";
import { CommandFailed } from "../../frame/tool.ts";
import { type RegistryValues, schemasOf } from "./topic-registry.ts";

/** Long, because nothing else runs in this process. It only has to notice Ctrl-C. */
const SLICE_MS = 50;
/** A step of a copy takes a whole batch of 1 MB, so that no batch is fetched and decompressed many times. */
const COPY_LIMITS: MatchLimits = { pendingBytes: 64 << 20, stepMatches: 20_000 };
/** With several partitions, the size of a step decides the order of records that have the same timestamp. */
const SINGLE_PARTITION_LIMITS: MatchLimits = { pendingBytes: 16 << 20, stepMatches: searchLimits.stepMatches };
const COPY_FETCH_BYTES = 1 << 20;
/** Each partition can keep one decompressed batch in memory that its matches do not count. */
const VIEWED_PARTITIONS_MAX = 32;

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

/** Whether the topic has been deleted and created again. One attempt. */
export async function hasOtherId(client: Client, topic: string, topicId: string): Promise<boolean> {
  const now = (await client.metadata([topic])).topics[0];
  return now?.errorCode === 0 && now.topicId !== topicId;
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

interface SearchParts {
  readonly schemas?: SchemaDecoders | null;
  readonly signal?: AbortSignal;
}

/** Its matches are lines of JSON. */
export function searchTopic(
  context: ToolContext,
  client: Client,
  topic: string,
  query: SearchQuery,
  parts: SearchParts = {},
): Promise<Search> {
  return searchInFormat(asJson, context, client, topic, query, parts);
}

/** Its matches are the stored bytes, whatever `format` and `truncate` say. */
export async function searchBytes(
  context: ToolContext,
  client: Client,
  topic: string,
  query: SearchQuery,
  parts: SearchParts = {},
): Promise<Search<CopiedRecord>> {
  const sizes = { limits: COPY_LIMITS, fetchBytes: COPY_FETCH_BYTES };
  const isDense = !hasFilters(query) && (await requireTopic(client, topic)).partitions.length <= VIEWED_PARTITIONS_MAX;
  return searchInFormat(isDense ? asViews : asBytes, context, client, topic, query, { ...parts, ...sizes });
}

async function searchInFormat<Line extends Sized>(
  format: MatchFormat<Line>,
  context: ToolContext,
  client: Client,
  topic: string,
  query: SearchQuery,
  parts: SearchParts & { readonly limits?: MatchLimits; readonly fetchBytes?: number },
): Promise<Search<Line>> {
  const { schemas = null, signal = new AbortController().signal, ...sizes } = parts;
  const { clock } = context.io.ports;
  const scanner = await Scanner.inFormat(format, topic, query, { clock, schemas, sliceMs: SLICE_MS, ...sizes });
  const { topicId, partitions } = await requireTopic(client, topic);
  const isRecreated = (): Promise<boolean> => client.retry(() => hasOtherId(client, topic, topicId));
  const step = scanner.step.bind(scanner);
  const partitionCount = partitions.length;
  const limits = parts.limits ?? (partitionCount === 1 ? SINGLE_PARTITION_LIMITS : searchLimits);
  return Search.open({ client, topic, topicId, partitionCount, query, signal, step, isRecreated, limits });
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
