/** A streams group by its id, and the tasks that there are, or Kafka's words for there being none. */
import { KafkaError } from "../../../protocol/errors.ts";
import type { StreamsGroupHeartbeatRequest } from "../../../protocol/generated/streams-group-heartbeat.ts";
import { groupTombstone } from "../records.ts";
import { requireGroup } from "../require.ts";
import { type GroupState, hasGroup } from "../state.ts";
import type { Turn } from "../turn.ts";
import type { ConfiguredTopology } from "./configure.ts";
import { newGroup, type StreamsGroup } from "./group.ts";
import { staticMember } from "./static-members.ts";
import type { ListedTasks } from "./tasks.ts";

/** @throws KafkaError GROUP_ID_NOT_FOUND; `what` is missing, in the words of the request. */
export function requireStreamsGroup(state: GroupState, groupId: string, what = "Group"): StreamsGroup {
  return requireGroup(state, state.streamsGroups, "streams", groupId, what);
}

/**
 * A classic group without members makes room for one of streams; no other does.
 *
 * @throws KafkaError GROUP_ID_NOT_FOUND, GROUP_MAX_SIZE_REACHED.
 */
export function streamsGroupToJoin(
  turn: Turn,
  state: GroupState,
  { groupId, memberId, instanceId }: StreamsGroupHeartbeatRequest,
): StreamsGroup {
  const isFree = state.groups.get(groupId)?.isIn("Empty", "Dead") === true;
  if (isFree) turn.draft.write(groupTombstone(groupId));
  const isNew = isFree || !hasGroup(state, groupId);
  const group = isNew ? newGroup(groupId) : requireStreamsGroup(state, groupId);
  if (!group.members.has(memberId) && staticMember(group, instanceId) === undefined) requireRoom(turn, group);
  return group;
}

function requireRoom({ settings }: Turn, group: StreamsGroup): void {
  const { streamsMembersMax } = settings;
  if (group.members.size < streamsMembersMax) return;
  throw new KafkaError(
    "GROUP_MAX_SIZE_REACHED",
    `The streams group has reached its maximum capacity of ${streamsMembersMax} members.`,
  );
}

/** A member cannot have tasks that there are not. @throws KafkaError INVALID_REQUEST. */
export function requireTasks({ subtopologies }: ConfiguredTopology, tasks: readonly ListedTasks[]): void {
  for (const { subtopologyId, partitions } of tasks) {
    const known = subtopologies?.get(subtopologyId);
    if (known === undefined) {
      throw new KafkaError("INVALID_REQUEST", `Subtopology ${subtopologyId} does not exist in the topology.`);
    }
    const wrong = partitions.find((partition) => partition < 0 || partition >= known.tasks);
    if (wrong === undefined) continue;
    throw new KafkaError(
      "INVALID_REQUEST",
      `Task ${wrong} for subtopology ${subtopologyId} is invalid. Number of tasks for this subtopology: ${known.tasks}`,
    );
  }
}
