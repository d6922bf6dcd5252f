/** Finds the changes of topic configs by which a broker would delete records. */
import { listOffsets, offsetTimes } from "../../client/admin/leaders.ts";
import { describeLogDirs } from "../../client/admin/replicas.ts";
import { partitionsOf, type TopicDescription } from "../../client/admin/topics.ts";
import type { Client } from "../../client/client.ts";
import { sharedTopicDefaults } from "../topic-policies/facts.ts";
import { EXPIRY_MARGIN_MS, threatsOf, type Values } from "../topic-policies/retention-threats.ts";
import { type ConfigUpdate, withRecords } from "./topic-requests.ts";

/** The configs that decide which records a topic keeps. */
export const RETENTION_CONFIG =
  /^(cleanup\.policy|retention\.(ms|bytes)|(min\.compaction\.lag|delete\.retention)\.ms|remote\.storage\.enable)$/;

export interface ConfigChange {
  readonly topic: TopicDescription;
  /** All configs, also the inherited ones. */
  readonly before: Values;
  readonly configs: ConfigUpdate["configs"];
}

/** True also if a leader does not say. */
async function hasOlderRecords(client: Client, topic: TopicDescription, ms: number): Promise<boolean> {
  const partitions = partitionsOf(topic);
  const sinceMs = Math.max(0, client.ports.clock.nowMs() + EXPIRY_MARGIN_MS - ms);
  const [starts, ends, young] = await Promise.all(
    [offsetTimes.earliest, offsetTimes.latest, sinceMs].map((time) => listOffsets(client, partitions, time)),
  );
  return [...(starts ?? [])].some(([name, start]) => start !== ends?.get(name) && start !== young?.get(name));
}

/** True also if a leader does not say, or if the size on its disk is not the partition's. */
async function hasLargerPartition(client: Client, { topic, before }: ConfigChange, bytes: number): Promise<boolean> {
  if (before["remote.storage.enable"] === "true") return true;
  for (const [leaderId, led] of Map.groupBy(topic.partitions, (each) => each.leaderId)) {
    const partitions = led.map(({ partitionIndex }) => ({ topic: topic.name, partition: partitionIndex }));
    const directories = leaderId < 0 ? [] : await describeLogDirs(client, leaderId, partitions).catch(() => []);
    const replicas = directories.flatMap(({ topics }) => topics.flatMap((each) => each.partitions));
    if (replicas.length < led.length || replicas.some(({ partitionSize }) => partitionSize > bytes)) return true;
  }
  return false;
}

/** By topic: the cause. A topic without records is left out. */
export async function deletingChanges(client: Client, all: readonly ConfigChange[]): Promise<Map<string, string>> {
  const changes = all.filter(({ configs }) => configs.some(({ name }) => RETENTION_CONFIG.test(name)));
  const removesAny = changes.some(({ configs }) => configs.some(({ value }) => value === null));
  const defaults = removesAny ? await sharedTopicDefaults(client) : null;
  const threatened = changes.flatMap((change) => {
    const values = change.configs.map(({ name, value }) => [name, value ?? defaults?.[name]]);
    const threats = threatsOf(change.before, { ...change.before, ...Object.fromEntries(values) });
    return threats.length === 0 ? [] : { change, threats };
  });
  const filled = new Set(
    await withRecords(
      client,
      threatened.map(({ change }) => change.topic),
    ),
  );
  const causes = new Map<string, string>();
  for (const { change, threats } of threatened.filter((each) => filled.has(each.change.topic.name))) {
    for (const { cause, beyond } of threats) {
      const deletes =
        beyond === undefined ||
        (await ("ms" in beyond
          ? hasOlderRecords(client, change.topic, beyond.ms)
          : hasLargerPartition(client, change, beyond.bytes)));
      if (deletes) causes.getOrInsert(change.topic.name, cause);
    }
  }
  return causes;
}
