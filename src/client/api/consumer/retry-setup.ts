/**
 * Creates the retry and dead-letter topics, and checks those that exist. Once a failed message's offset is committed,
 * its copy is the only one that the group will read, so these topics must be as safe as their source.
 */
import { KafkaError } from "../../../../protocol/errors.ts";
import { CreateTopics } from "../../../../protocol/generated/create-topics.ts";
import { askController } from "../../admin/cluster.ts";
import { alterConfigs, type ConfigEntry, configSources, describeConfigs } from "../../admin/configs.ts";
import type { Client } from "../../client.ts";
import { isError } from "../../consumer/membership.ts";
import { failureOf, isRetriable } from "../../errors.ts";
import { type TopicInfo, TopicMetadata } from "../../topic-metadata.ts";
import { creatable } from "../admin/topics.ts";
import type { Connection } from "../connection.ts";
import { KafkaJSNonRetriableError } from "../errors.ts";
import { INT32_MAX } from "../options.ts";
import { translate } from "../translate-errors.ts";
import type { ITopicConfig } from "../types/admin.ts";
import type { RetryPlan } from "./retry-plan.ts";

/** A created topic takes messages that are this much larger than its source's, for the headers of the failure. */
const HEADERS_BYTES = 64 << 10;
const DAY_MS = 86_400_000;
/** Kafka's default, which is assumed where the configs cannot be read. */
const USUAL_RETENTION_MS = 7 * DAY_MS;

/** A topic that takes the failed messages of these sources. */
interface Target {
  readonly topic: string;
  readonly sources: readonly string[];
  /** Null for the dead-letter topic. */
  readonly delayMs: number | null;
}

/** What the cluster says of a topic. */
interface Described {
  readonly info: TopicInfo;
  /** Empty if the consumer may not read them. */
  readonly configs: readonly ConfigEntry[];
}

/** @throws KafkaJSNonRetriableError if a topic cannot be created, or would delete a message before it is due */
export async function setUpRetryTopics(plan: RetryPlan, connection: Connection, client: Client): Promise<void> {
  const stages = [...plan.stages.values()];
  const retries = stages.filter(({ failureCount }) => failureCount > 0);
  const targets: Target[] = [
    ...retries.map(({ topic, source, delayMs }) => ({ topic, sources: [source], delayMs })),
    { topic: plan.deadLetterTopic, sources: [...new Set(stages.map(({ source }) => source))], delayMs: null },
  ];
  const described = await describe(client, [...plan.stages.keys(), plan.deadLetterTopic]);
  const missing: ITopicConfig[] = [];
  for (const target of targets) {
    const sources = target.sources.flatMap((source) => described.get(source) ?? []);
    const existing = described.get(target.topic);
    if (existing === undefined) missing.push(newTopic(target, sources));
    else {
      warnOfRisks(connection, existing, sources);
      if (target.delayMs !== null) await coverDelay(connection, client, existing, target.delayMs);
    }
  }
  if (missing.length > 0) await create(connection, client, missing);
}

/** By name; a topic that does not exist is left out. */
async function describe(client: Client, names: readonly string[]): Promise<Map<string, Described>> {
  const metadata = new TopicMetadata(client, false);
  return client.retry(async () => {
    await metadata.refresh(names);
    // One request for each topic, because ACLs may allow some of them and not others.
    const all = [...metadata.topics].map(async ([name, info]): Promise<[string, Described]> => {
      const configs = await describeConfigs(client, "topic", [name]).catch((failure: unknown) => {
        if (failure instanceof KafkaError && !isRetriable(failure)) return null;
        throw failure;
      });
      return [name, { info, configs: configs?.get(name) ?? [] }];
    });
    return new Map(await Promise.all(all));
  });
}

const configOf = ({ configs }: Described, name: string): ConfigEntry | undefined =>
  configs.find((entry) => entry.name === name);

/** Otherwise it is the broker's default, which a new topic gets too. */
const isSetOnTopic = ({ configSource }: ConfigEntry): boolean => configSources[configSource] === "DYNAMIC_TOPIC_CONFIG";

/** A partition that is being reassigned lists both its old and its new replicas, so the smallest count is taken. */
const replicaCountOf = ({ info }: Described): number =>
  info.partitions.reduce((count, { replicaNodes }) => Math.min(count, replicaNodes.length), Infinity);

/** Infinity without a limit; null if it is not known. */
function retentionMsOf(topic: Described): number | null {
  const value = configOf(topic, "retention.ms")?.value ?? null;
  if (value === null) return null;
  return Number(value) < 0 ? Infinity : Number(value);
}

/** The group may be down when a message becomes due, so the message is kept for 1 to 7 days more. */
const retentionMsFor = (delayMs: number): number => delayMs + Math.min(Math.max(delayMs, DAY_MS), USUAL_RETENTION_MS);

function newTopic({ topic, delayMs }: Target, sources: readonly Described[]): ITopicConfig {
  const entriesOf = (name: string): ConfigEntry[] => sources.flatMap((source) => configOf(source, name) ?? []);
  const largest = (entries: readonly ConfigEntry[]): number => Math.max(...entries.map(({ value }) => Number(value)));
  const configs = new Map<string, number | string>();
  const sizes = entriesOf("max.message.bytes");
  if (sizes.length > 0) configs.set("max.message.bytes", Math.min(largest(sizes) + HEADERS_BYTES, INT32_MAX));
  const minIsrs = entriesOf("min.insync.replicas");
  if (minIsrs.some(isSetOnTopic)) configs.set("min.insync.replicas", largest(minIsrs));
  // The broker's default may be compaction, which would keep only the last failed message of each key.
  if (entriesOf("cleanup.policy").some((entry) => isSetOnTopic(entry) || entry.value !== "delete"))
    configs.set("cleanup.policy", "delete");
  const [source] = sources;
  if (delayMs !== null) {
    const sourceMs = (source && retentionMsOf(source)) ?? USUAL_RETENTION_MS;
    const retentionMs = Math.max(sourceMs, retentionMsFor(delayMs));
    if (retentionMs > sourceMs || entriesOf("retention.ms").some(isSetOnTopic))
      configs.set("retention.ms", retentionMs === Infinity ? -1 : retentionMs);
  }
  return {
    topic,
    numPartitions: delayMs === null ? undefined : source?.info.partitions.length,
    replicationFactor: source && Math.max(...sources.map(replicaCountOf)),
    configEntries: Array.from(configs, ([name, value]) => ({ name, value: String(value) })),
  };
}

/** These do not stop the consumer: the topic may have been created in this way on purpose. */
function warnOfRisks({ logger }: Connection, topic: Described, sources: readonly Described[]): void {
  const { name } = topic.info;
  const [count, wanted] = [replicaCountOf(topic), Math.max(...sources.map(replicaCountOf))];
  if (count < wanted) {
    logger.warn(
      `The topic ${name} has the replication factor ${count}, and its source has ${wanted}. While it is offline, a message that fails holds up the consumer. Add replicas with a partition reassignment.`,
    );
  }
  if (configOf(topic, "cleanup.policy")?.value?.includes("compact"))
    logger.warn(`The topic ${name} is compacted, so it keeps only the last failed message of each key.`);
}

/** Raises the retention of a retry topic that was created for a shorter delay. */
async function coverDelay(connection: Connection, client: Client, topic: Described, delayMs: number): Promise<void> {
  const { name } = topic.info;
  const [retentionMs, wantedMs] = [retentionMsOf(topic), retentionMsFor(delayMs)];
  if ((retentionMs ?? USUAL_RETENTION_MS) > delayMs + Math.min(delayMs, DAY_MS)) return;
  const advice = `Set its retention.ms to ${wantedMs} or more.`;
  if (retentionMs === null) {
    connection.logger.warn(
      `Cannot check that the retry topic ${name} keeps messages for their delay, because its configs cannot be read. ${advice}`,
    );
    return;
  }
  let obstacle = "allowAutoTopicCreation is false";
  if (managesTopics(client)) {
    try {
      await client.retry(() => alterConfigs(client, "topic", name, [["retention.ms", String(wantedMs)]]));
      connection.logger.warn(
        `Raised retention.ms of ${name} from ${retentionMs} to ${wantedMs}, for its delay of ${delayMs} ms.`,
      );
      return;
    } catch (failure) {
      if (client.isClosed) throw failure;
      obstacle = translate(failure).message;
    }
  }
  const message = `The retry topic ${name} keeps messages for ${retentionMs} ms, and their delay is ${delayMs} ms. The consumer cannot change that (${obstacle}). ${advice}`;
  if (retentionMs <= delayMs) throw new KafkaJSNonRetriableError(message);
  connection.logger.warn(message);
}

const managesTopics = (client: Client): boolean => client.properties.boolean("allow.auto.create.topics", true);

async function create(connection: Connection, client: Client, topics: readonly ITopicConfig[]): Promise<void> {
  const failed = (reason: string): Error =>
    new KafkaJSNonRetriableError(
      `The retry and dead-letter topics ${topics.map(({ topic }) => topic).join(", ")} do not exist, and ${reason}`,
    );
  if (!managesTopics(client)) throw failed("allowAutoTopicCreation is false; create them first.");
  const request = (version: number) => ({
    topics: topics.map((topic) => creatable(topic, version)),
    timeoutMs: client.requestTimeoutMs,
    validateOnly: false,
  });
  const attempt = (): Promise<void> =>
    askController(client, CreateTopics, request, (response) => {
      for (const failure of response.topics.map(failureOf))
        if (failure !== null && failure.error !== "TOPIC_ALREADY_EXISTS") throw failure;
    });
  // In an outage, the controller may time out.
  await client.retry(attempt).catch((failure: unknown) => {
    if (!isError(failure, "INVALID_REPLICATION_FACTOR") && failure instanceof KafkaError)
      throw failed(`cannot be created: ${failure.message}`);
    // Too few brokers may be running for now, so the consumer starts again.
    throw failure instanceof KafkaError ? connection.retry.exceeded(translate(failure)) : failure;
  });
}
