/**
 * What the members of a classic group tell each other, and how its leader assigns the tasks. The messages are those of
 * a consumer group, so that tools show its partitions and lag, with JSON as their user data.
 */
import { createHash } from "node:crypto";
import type { JoinGroupResponseMember } from "../../../protocol/generated/join-group.ts";
import type { Status } from "../../../protocol/generated/streams-group-heartbeat.ts";
import type { SyncGroupRequestAssignment } from "../../../protocol/generated/sync-group.ts";
import type { TopicPartition } from "../../client/admin/topics.ts";
import { encodeAssignment, subscriptionUserData } from "../../client/requests/consumer-protocol.ts";
import type { HostInfo } from "../settings.ts";
import type { Plan } from "../topology/plan.ts";
import { assignTasks, type Candidate } from "./assignor.ts";
import {
  type Assignment,
  type HostTasks,
  type MemberOptions,
  noTasks,
  splitTaskId,
  statusCodes,
  taskId,
} from "./group-member.ts";
import type { Layout } from "./topic-layout.ts";

export interface Subscription extends Candidate {
  readonly fingerprint: string;
  readonly server: HostInfo | null;
}

export interface ClassicAssignment extends Assignment {
  readonly status: readonly Status[];
  readonly hosts: readonly HostTasks[];
  /** Some task is about to move, so another rebalance follows, which waits for the heartbeat of every member. */
  readonly isMoving?: boolean;
}

export const toUserData = (value: Subscription | ClassicAssignment): Uint8Array => Buffer.from(JSON.stringify(value));

export const fromUserData = <Value>(bytes: Uint8Array | null): Value | null =>
  bytes === null ? null : (JSON.parse(Buffer.from(bytes).toString()) as Value);

/** Members with equal fingerprints mean the same partitions and stores by a task id. */
export function fingerprintOf({ subtopologies }: Plan): string {
  const shape = subtopologies.map(({ id, sources, stores }) => [
    id,
    sources.map(({ name, topics, pattern }) => (pattern === undefined ? topics : [name, `${pattern}`])),
    stores.map(({ name }) => name),
  ]);
  return createHash("sha256").update(JSON.stringify(shape)).digest("base64");
}

/** Null for a member that shows no subscription of this library. */
export function fingerprintIn(subscription: Uint8Array): string | null {
  try {
    return fromUserData<Subscription>(subscriptionUserData(subscription))?.fingerprint ?? null;
  } catch {
    return null;
  }
}

const otherTopology: Status = {
  statusCode: statusCodes.otherTopology,
  statusDetail: "its other instances have another topology. Stop them first, or use a new application.id.",
};

export function assignAsLeader(
  { plan, settings }: MemberOptions,
  { status, matched, inputs }: Layout,
  joined: readonly JoinGroupResponseMember[],
): SyncGroupRequestAssignment[] {
  const fingerprint = fingerprintOf(plan);
  const members = joined
    .map(({ memberId, metadata }) => ({ memberId, ...(fromUserData(subscriptionUserData(metadata)) as Subscription) }))
    .sort((left, right) => (left.memberId < right.memberId ? -1 : 1));
  const alike = members.filter((each) => each.fingerprint === fingerprint);
  // The tasks of another topology can read the same partitions. Its members leave, and the group rebalances again.
  const isOccupied = members.some((each) => each.fingerprint !== fingerprint && each.active.length > 0);
  const tasks = (isOccupied ? [] : plan.subtopologies).flatMap(({ id, stores }) => {
    const length = Math.max(0, ...Object.values(inputs[id] ?? {}));
    return Array.from({ length }, (_, partition) => ({ id: taskId(id, partition), hasState: stores.length > 0 }));
  });
  const assigned = assignTasks(tasks, alike, settings.standbyReplicas);
  const hosts = alike.flatMap(({ server }, index) =>
    server === null ? [] : [{ ...server, ...(assigned[index] ?? noTasks) }],
  );
  const partitionsOf = (id: string): TopicPartition[] => {
    const { subtopologyId, partition } = splitTaskId(id);
    return Object.entries(inputs[subtopologyId] ?? {}).flatMap(([topic, count]) =>
      partition < count ? [{ topic, partition }] : [],
    );
  };
  return members.map((member) => {
    const own = assigned[alike.indexOf(member)];
    const userData = toUserData({
      ...(own ?? noTasks),
      matched,
      hosts,
      isMoving: assigned.some(({ warmUp }) => warmUp.length > 0),
      status: own === undefined ? [otherTopology] : status,
    });
    return {
      memberId: member.memberId,
      assignment: encodeAssignment(own?.active.flatMap(partitionsOf) ?? [], userData),
    };
  });
}
