/** The admin client's methods for groups and their offsets. */

import { code, KafkaError } from "../../../../protocol/errors.ts";
import { alterOffsets, committedOffsets, deleteGroup, listGroups, nullIfNoGroup } from "../../admin/groups.ts";
import { offsetTimes } from "../../admin/leaders.ts";
import { alterShareGroupOffsets, shareGroupOffsets } from "../../admin/share-groups.ts";
import type { TopicPartition } from "../../admin/topics.ts";
import type { Client } from "../../client.ts";
import { isError } from "../../consumer/membership.ts";
import { parseStartMark } from "../../consumer/start-marks.ts";
import { byTopic, partitionName } from "../../topic-partitions.ts";
import { KafkaJSDeleteGroupsError, KafkaJSNonRetriableError } from "../errors.ts";
import { checkTopicPartition, expect, is, parseOffset } from "../options.ts";
import { protocolError } from "../translate-errors.ts";
import { describeGroups, isShareGroup } from "./group-descriptions.ts";
import { type AdminMethods, nameList } from "./method.ts";
import { offsetsAt, partitionsOfTopic } from "./topics.ts";

type Target = TopicPartition & { readonly offset: number };

/** The metadata of an offset, unless it is this client's own start mark. */
export const applicationMetadata = (metadata: string): string | null =>
  metadata && parseStartMark(metadata) === null ? metadata : null;

/** For a share group these are its start offsets, before which every message is finished. */
async function offsetsOf(client: Client, groupId: string): Promise<(Target & { readonly metadata: string })[]> {
  const committed = (await committedOffsets(client, groupId).catch(nullIfNoGroup)) ?? [];
  if (committed.length > 0 || !(await isShareGroup(client, groupId))) return committed;
  return (await shareGroupOffsets(client, groupId)).flatMap(({ topic, partition, startOffset: offset }) =>
    offset === null ? [] : { topic, partition, offset, metadata: "" },
  );
}

/** Replaces -2 with the start of the log, and -1 with its end. */
async function resolved<Item extends Target>(client: Client, targets: readonly Item[]): Promise<Item[]> {
  const at = (time: number): Promise<Map<string, number>> =>
    offsetsAt(
      client,
      targets.filter(({ offset }) => offset === time),
      time,
    );
  const found = new Map([...(await at(offsetTimes.earliest)), ...(await at(offsetTimes.latest))]);
  return targets.map((each) => ({ ...each, offset: found.get(partitionName(each)) ?? each.offset }));
}

async function setOffsets(client: Client, groupId: string, targets: readonly Target[]): Promise<void> {
  const offsets = await resolved(client, targets);
  const altered = alterOffsets(client, groupId, offsets).catch(async (cause: unknown) => {
    if (!isError(cause, "GROUP_ID_NOT_FOUND") || !(await isShareGroup(client, groupId))) throw cause;
    await alterShareGroupOffsets(client, groupId, offsets);
  });
  await altered.catch((cause: unknown) => {
    if (!isError(cause, "UNKNOWN_MEMBER_ID", "REBALANCE_IN_PROGRESS", "ILLEGAL_GENERATION", "NON_EMPTY_GROUP"))
      throw cause;
    throw new KafkaJSNonRetriableError(`The offsets of group ${groupId} cannot be set while it has members.`);
  });
}

export const groupMethods = {
  describeGroups: ({ client }, groupIds) => describeGroups(client, groupIds),

  listGroups: async ({ client }) => ({
    groups: (await listGroups(client)).map(({ groupId, protocolType }) => ({ groupId, protocolType })),
  }),

  async deleteGroups({ client }, groupIds) {
    expect("list of group ids", groupIds, nameList);
    const remove = (groupId: string) =>
      deleteGroup(client, groupId).then(
        () => [],
        (failure: unknown) => {
          if (!(failure instanceof KafkaError)) throw failure;
          return [{ groupId, errorCode: failure.code, error: protocolError(failure) }];
        },
      );
    const failed = (await Promise.all(groupIds.map(remove))).flat();
    if (failed.length === 0) return groupIds.map((groupId) => ({ groupId, errorCode: code("NONE") }));
    throw new KafkaJSDeleteGroupsError(
      `Cannot delete ${failed.map(({ groupId, error }) => `${groupId}: ${error.message}`).join("; ")}`,
      failed,
    );
  },

  async fetchOffsets({ client, checked }, given) {
    const options = checked(
      "fetchOffsets",
      given,
      { groupId: is.name, topics: nameList, resolveOffsets: is.boolean },
      "groupId",
    );
    const committed = await offsetsOf(client, options.groupId);
    const byName = new Map(committed.map((each) => [partitionName(each), each]));
    const named = (await Promise.all((options.topics ?? []).map((topic) => partitionsOfTopic(client, topic)))).flat();
    const all =
      named.length === 0
        ? committed
        : named.map((each) => byName.get(partitionName(each)) ?? { ...each, offset: -1, metadata: "" });
    return byTopic(options.resolveOffsets ? await resolved(client, all) : all, (topic, own) => ({
      topic,
      partitions: own.map(({ partition, offset, metadata }) => ({
        partition,
        offset: String(offset),
        metadata: applicationMetadata(metadata),
      })),
    }));
  },

  async setOffsets({ client, checked }, given) {
    const options = checked(
      "setOffsets",
      given,
      { groupId: is.name, topic: is.name, partitions: is.array },
      "groupId",
      "topic",
      "partitions",
    );
    const { topic } = options;
    const targets = options.partitions
      .map(({ partition, offset }) => ({
        topic,
        partition,
        offset: parseOffset(offset, -2),
      }))
      .map(checkTopicPartition);
    await setOffsets(client, options.groupId, targets);
  },

  async resetOffsets({ client, checked }, given) {
    const options = checked(
      "resetOffsets",
      given,
      { groupId: is.name, topic: is.name, earliest: is.boolean },
      "groupId",
      "topic",
    );
    const offset = options.earliest ? offsetTimes.earliest : offsetTimes.latest;
    const partitions = await partitionsOfTopic(client, options.topic);
    await setOffsets(
      client,
      options.groupId,
      partitions.map((each) => ({ ...each, offset })),
    );
  },
} satisfies Partial<AdminMethods>;
