/** Reads and changes many topics at a time. A change reports the failure of each topic, and can be only validated. */

import { ZERO_UUID } from "../../../base/uuid.ts";
import { configResourceTypes } from "../../../protocol/config-resources.ts";
import type { KafkaError } from "../../../protocol/errors.ts";
import { CreatePartitions, type CreatePartitionsTopic } from "../../../protocol/generated/create-partitions.ts";
import { type CreatableTopic, CreateTopics } from "../../../protocol/generated/create-topics.ts";
import { DeleteTopics } from "../../../protocol/generated/delete-topics.ts";
import {
  type AlterableConfig,
  IncrementalAlterConfigs,
} from "../../../protocol/generated/incremental-alter-configs.ts";
import { askAny } from "../../client/admin/cluster.ts";
import type { ConfigEntry } from "../../client/admin/configs.ts";
import { listOffsets, offsetTimes } from "../../client/admin/leaders.ts";
import { partitionsOf, type TopicDescription } from "../../client/admin/topics.ts";
import type { Client } from "../../client/client.ts";
import { failureOf } from "../../client/errors.ts";
import { partitionName } from "../../client/topic-partitions.ts";
import { readTopicConfigs } from "../cluster-state/topics.ts";
import { inBatches } from "./plan.ts";

/** By topic name. */
export type Failures = Map<string, KafkaError>;

export interface ConfigUpdate {
  readonly name: string;
  readonly configs: AlterableConfig[];
}

interface Result {
  readonly name: string | null;
  readonly errorCode: number;
  readonly errorMessage?: string | null;
}

/** Sends the topics again that a quota or a change of the controller held back. */
async function failuresOf<Item extends { readonly name: string }>(
  client: Client,
  items: readonly Item[],
  send: (items: Item[]) => Promise<readonly Result[]>,
): Promise<Failures> {
  const failures: Failures = new Map();
  const isPassing = (failure: KafkaError | undefined): boolean =>
    failure?.error === "THROTTLING_QUOTA_EXCEEDED" || failure?.error === "NOT_CONTROLLER";
  let left = [...items];
  const attempt = async (): Promise<void> => {
    for (const result of await send(left)) {
      const failure = failureOf(result);
      if (failure === null) failures.delete(result.name ?? "");
      else failures.set(result.name ?? "", failure);
    }
    left = left.filter(({ name }) => isPassing(failures.get(name)));
    if (left[0] !== undefined) throw failures.get(left[0].name);
  };
  await client.retry(attempt);
  return failures;
}

export function createTopics(client: Client, all: CreatableTopic[], validateOnly: boolean): Promise<Failures> {
  return failuresOf(client, all, async (topics) => {
    return (await askAny(client, CreateTopics, { topics, timeoutMs: client.requestTimeoutMs, validateOnly })).topics;
  });
}

export function growTopics(client: Client, all: CreatePartitionsTopic[], validateOnly: boolean): Promise<Failures> {
  return failuresOf(client, all, async (topics) => {
    const request = { topics, timeoutMs: client.requestTimeoutMs, validateOnly };
    return (await askAny(client, CreatePartitions, request)).results;
  });
}

export function configureTopics(client: Client, all: ConfigUpdate[], validateOnly: boolean): Promise<Failures> {
  return failuresOf(client, all, async (updates) => {
    const resourceType = configResourceTypes.topic;
    const resources = updates.map(({ name, configs }) => ({ resourceType, resourceName: name, configs }));
    const { responses } = await askAny(client, IncrementalAlterConfigs, { resources, validateOnly });
    return responses.map((response) => ({ ...response, name: response.resourceName }));
  });
}

export function deleteTopics(client: Client, all: TopicDescription[]): Promise<Failures> {
  return failuresOf(client, all, async (topics) => {
    const { responses } = await askAny(client, DeleteTopics, (version) => ({
      topics: version >= 6 ? topics.map(({ name }) => ({ name, topicId: ZERO_UUID })) : [],
      topicNames: version >= 6 ? [] : topics.map(({ name }) => name),
      timeoutMs: client.requestTimeoutMs,
    }));
    return responses;
  });
}

/** The configs that are set on each topic itself, and those of the inherited ones whose names match. */
export async function configsOf(
  client: Client,
  names: readonly string[],
  inherited?: RegExp,
): Promise<Map<string, ConfigEntry[]>> {
  const configs = new Map<string, ConfigEntry[]>();
  for (const batch of inBatches(names)) {
    // Another broker may have listed a new topic that this one does not know yet.
    const described = await client.retry(() =>
      readTopicConfigs(client, batch, (name) => inherited?.test(name) === true),
    );
    for (const [name, entries] of described) configs.set(name, entries);
  }
  return configs;
}

/** The names of the topics that are not known to be empty. */
export async function withRecords(client: Client, topics: readonly TopicDescription[]): Promise<string[]> {
  const partitions = topics.flatMap(partitionsOf);
  const starts = await listOffsets(client, partitions, offsetTimes.earliest);
  const ends = await listOffsets(client, partitions, offsetTimes.latest);
  const isEmpty = (name: string): boolean => typeof ends.get(name) === "number" && ends.get(name) === starts.get(name);
  return topics.filter((topic) => !partitionsOf(topic).map(partitionName).every(isEmpty)).map(({ name }) => name);
}
