/** Plans and applies an offset reset, as kafka-consumer-groups.sh and kafka-share-groups.sh do. */

import { compareText } from "../../../../base/compare-text.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import { AlterShareGroupOffsets } from "../../../../protocol/generated/alter-share-group-offsets.ts";
import { alterOffsets } from "../../../client/admin/groups.ts";
import { type PlannedReset, planReset, type ResetTarget } from "../../../client/admin/offset-reset.ts";
import { byTopic, partitionName } from "../../../client/topic-partitions.ts";
import { badRequest, checked } from "../../../common/http/errors.ts";
import { DescribeLastReset, describeLastReset } from "../../space/apis.ts";
import type { OffsetReset, ResetOffsets, TopicPartition } from "../api-types.ts";
import { findGroup, type ListedGroup, storedOffsets } from "../kafka/groups.ts";
import { withAllPartitions } from "../kafka/lag.ts";
import { describeTopic, type Position, partitionsOf } from "../kafka/partitions.ts";
import type { Session } from "../kafka/session.ts";
import { flag, INT32_MAX, integer, name, object, oneOf } from "../requests/schemas.ts";

export const resetSchema = object(
  {
    to: oneOf("earliest", "latest", "timestamp", "offset", "shift", "previous", "offsets"),
    offsets: {
      type: "array",
      items: object({ topic: name, partition: integer(0, INT32_MAX), offset: integer(0) }, [
        "topic",
        "partition",
        "offset",
      ]),
    },
    value: integer(Number.MIN_SAFE_INTEGER),
    topic: name,
    partitions: { type: "array", items: integer(0, INT32_MAX), minItems: 1 },
    dryRun: flag,
  },
  ["to"],
);

/** A dry run needs only DESCRIBE, and works while the group has members. */
export async function resetOffsets(session: Session, groupId: string, reset: ResetOffsets): Promise<OffsetReset> {
  const { to, value = 0, topic, dryRun = false } = reset;
  if ((to === "offsets") !== (reset.offsets !== undefined) || (to === "offsets" && topic !== undefined))
    throw badRequest('"to": "offsets" and offsets need each other, and take no topic.');
  if ((to === "timestamp" || to === "offset" || to === "shift") && reset.value === undefined)
    throw badRequest(`"to": "${to}" needs a value.`);
  if (to !== "shift" && value < 0) throw badRequest("The value must not be negative.");
  if (reset.partitions !== undefined && topic === undefined) throw badRequest("partitions needs a topic.");
  if (!dryRun) session.require("READ", "GROUP", groupId);
  const group = await findGroup(session, groupId);
  const stored = await storedOffsets(session, group);
  const previous = new Map(stored.map((each) => [partitionName(each), each.offset]));
  // A partition without an offset has none to shift.
  const all = to === "shift" ? stored : withAllPartitions(session, stored);
  const partitions: TopicPartition[] =
    topic === undefined
      ? all.toSorted((a, b) => compareText(a.topic, b.topic) || a.partition - b.partition)
      : partitionsOf(await describeTopic(session, topic), reset.partitions);
  const planned =
    to === "previous"
      ? await planUndo(session, group, partitions, previous)
      : to === "offsets"
        ? await planGiven(session, reset.offsets ?? [], previous)
        : await planReset(session.client, partitions, previous, targetOf(to, value));
  const offsets = planned.map((each) => {
    if (to === "shift" && each.previous === null) throw badRequest(`${partitionName(each)} has no offset to shift.`);
    const { partition, offset, startOffset, endOffset } = each;
    return { topic: each.topic, partition, previous: each.previous, offset, startOffset, lag: endOffset - offset };
  });
  if (!dryRun) await apply(session, group, offsets);
  return { applied: !dryRun, offsets };
}

/** Of those partitions that the last reset has changed. */
async function planUndo(
  session: Session,
  { id, coordinator }: ListedGroup,
  partitions: readonly TopicPartition[],
  current: ReadonlyMap<string, number>,
): Promise<PlannedReset[]> {
  const { services, peers, image } = session;
  const { reset } =
    coordinator === services.nodeId
      ? describeLastReset(services, id)
      : checked(await peers.send(coordinator, DescribeLastReset, id, 0));
  if (reset === undefined) {
    throw badRequest(
      `Broker ${coordinator} knows of no reset of group ${id} since its startup. For an earlier one, search the brokers' logs for "former offsets".`,
    );
  }
  const valid = reset.offsets.filter(({ topicId }) => image.topicsById.has(topicId));
  const former = new Map(valid.map((each) => [partitionName(each), each.previous]));
  const changed = partitions.filter((each) => former.has(partitionName(each)));
  return planExact(session, changed, former, current);
}

async function planGiven(
  session: Session,
  offsets: readonly Position[],
  current: ReadonlyMap<string, number>,
): Promise<PlannedReset[]> {
  const wanted = new Map(offsets.map((each) => [partitionName(each), each.offset]));
  if (wanted.size < offsets.length) throw badRequest("offsets names a partition twice.");
  const partitions: TopicPartition[][] = [];
  for (const [topic, own] of Map.groupBy(offsets, (each) => each.topic)) {
    partitions.push(
      partitionsOf(
        await describeTopic(session, topic),
        own.map(({ partition }) => partition),
      ),
    );
  }
  return planExact(session, partitions.flat(), wanted, current);
}

async function planExact(
  session: Session,
  partitions: readonly TopicPartition[],
  wanted: ReadonlyMap<string, number>,
  current: ReadonlyMap<string, number>,
): Promise<PlannedReset[]> {
  const planned = await planReset(session.client, partitions, wanted, { to: "shift", by: 0n });
  return planned.map((each) => ({ ...each, previous: current.get(partitionName(each)) ?? null }));
}

function targetOf(to: Exclude<ResetOffsets["to"], "previous" | "offsets">, value: number): ResetTarget {
  if (to === "timestamp") return { to, timestamp: value };
  if (to === "offset") return { to, offset: value };
  return to === "shift" ? { to, by: BigInt(value) } : { to };
}

async function apply(session: Session, group: ListedGroup, offsets: readonly Position[]): Promise<void> {
  const { id: groupId, type, state, coordinator } = group;
  // Checked first, so that a denied topic does not leave the others reset.
  for (const topic of new Set(offsets.map((each) => each.topic))) session.require("READ", "TOPIC", topic);
  if (state !== "Empty") {
    throw new KafkaError("NON_EMPTY_GROUP", `Group ${groupId} is ${state}: stop its members before resetting offsets.`);
  }
  if (type === "share") {
    const topics = byTopic(offsets, (topicName, own) => ({
      topicName,
      partitions: own.map(({ partition, offset }) => ({ partitionIndex: partition, startOffset: offset })),
    }));
    const { responses } = checked(await session.client.send(coordinator, AlterShareGroupOffsets, { groupId, topics }));
    for (const { partitions } of responses) partitions.forEach(checked);
    return;
  }
  await alterOffsets(session.client, groupId, offsets, coordinator);
}
