/**
 * A streams group (KIP-1071): the instances of a Kafka Streams application, among which the coordinator shares out
 * tasks. What is in records is a value that never changes; the functions here make the next one.
 */
import { NameMap } from "../../../base/name-map.ts";
import { PersistentMap } from "../../../base/persistent-map.ts";
import type { ConfiguredTopology } from "./configure.ts";
import { isReconciled, type StreamsMember } from "./member.ts";
import type { ReportedOffsets } from "./task-offsets.ts";
import type { ActiveTasks, OwnedTasks, TaskSets, Tasks } from "./tasks.ts";
import type { Topology } from "./topology.ts";

export type StreamsGroupState = "Empty" | "NotReady" | "Assigning" | "Reconciling" | "Stable";

/** What is in no record: another coordinator begins without it, as in Kafka. */
export interface Memory {
  /** The topology with the topics that there were; null: nobody has looked. */
  configured: ConfiguredTopology | null;
  /** The cluster's topics when that was found to hold, an object that changes with them. */
  checkedWith: object | null;
  /** The member that wants the whole application to end; null: nobody does. */
  shutdownBy: string | null;
  /** Rises when a member that can be asked for its state gets other tasks. */
  endpointsEpoch: number;
  /** By member id: the changelog offsets that it last reported. */
  readonly taskOffsets: Map<string, ReportedOffsets>;
}

export interface StreamsGroup {
  readonly groupId: string;
  /** Changed in place, and shared by all that the group was and will be. */
  readonly memory: Memory;
  /** Rises whenever a new assignment is due. */
  readonly epoch: number;
  /** Of the topics that the topology needs, as they were when the epoch began; 0: there are none. */
  readonly metadataHash: bigint;
  /** Of the topology that has all its topics; -1: it has not. */
  readonly validatedTopologyEpoch: number;
  /** Written by Apache brokers that have a topology description plugin; kept as loaded. -1: none. */
  readonly storedDescriptionTopologyEpoch: number;
  readonly failedDescriptionTopologyEpoch: number;
  /** By name: the settings that the last epoch began with. */
  readonly assignmentSettings: ReadonlyMap<string, string>;
  /** The group's epoch that the target assignment was made for. */
  readonly assignmentEpoch: number;
  /** When it was made; 0: never. */
  readonly assignedMs: number;
  /** Null before the first member. */
  readonly topology: Topology | null;
  readonly members: PersistentMap<string, StreamsMember>;
  /** By member id: what each member is to have. */
  readonly targets: PersistentMap<string, TaskSets>;
  /** Where tasks run or are yet to be given up: by `taskKey`, process ids. */
  readonly active: PersistentMap<string, string>;
  /** Where copies are, of both kinds: a process can have but one of a task. */
  readonly copies: PersistentMap<string, ReadonlySet<string>>;
}

/** The first epoch has no record of its own. */
const FIRST_EPOCH = 1;

export function newGroup(groupId: string): StreamsGroup {
  return {
    groupId,
    memory: { configured: null, checkedWith: null, shutdownBy: null, endpointsEpoch: 0, taskOffsets: new NameMap() },
    epoch: FIRST_EPOCH,
    metadataHash: 0n,
    validatedTopologyEpoch: -1,
    storedDescriptionTopologyEpoch: -1,
    failedDescriptionTopologyEpoch: -1,
    assignmentSettings: new Map(),
    assignmentEpoch: FIRST_EPOCH,
    assignedMs: 0,
    topology: null,
    members: PersistentMap.empty(),
    targets: PersistentMap.empty(),
    active: PersistentMap.empty(),
    copies: PersistentMap.empty(),
  };
}

export const taskKey = (subtopologyId: string, partition: number): string => `${subtopologyId} ${partition}`;

export function stateOf(group: StreamsGroup): StreamsGroupState {
  if (group.members.size === 0) return "Empty";
  if (group.topology?.epoch !== group.validatedTopologyEpoch) return "NotReady";
  if (group.epoch > group.assignmentEpoch) return "Assigning";
  for (const member of group.members.values()) if (!isReconciled(member, group.assignmentEpoch)) return "Reconciling";
  return "Stable";
}

/** Its members process the topic; without members nobody does. */
export const isInUse = ({ members, topology }: StreamsGroup, topic: string): boolean =>
  members.size > 0 && topology?.readers.has(topic) === true;

export function withMember(group: StreamsGroup, member: StreamsMember): StreamsGroup {
  const before = group.members.get(member.memberId);
  const isSame =
    before?.owned === member.owned &&
    before.revoking === member.revoking &&
    before.metadata.processId === member.metadata.processId;
  const places = isSame ? {} : placed(before === undefined ? group : released(group, before), member);
  return { ...group, ...places, members: group.members.with(member.memberId, member) };
}

export function withoutMember(group: StreamsGroup, memberId: string): StreamsGroup {
  const member = group.members.get(memberId);
  if (member === undefined) return group;
  return { ...group, ...released(group, member), members: group.members.without(memberId) };
}

type Places = Pick<StreamsGroup, "active" | "copies">;

function placed({ active, copies }: Places, { owned, revoking, metadata: { processId } }: StreamsMember): Places {
  const next = { active, copies };
  for (const tasks of [owned, revoking]) {
    for (const key of keysOf(tasks.active)) next.active = next.active.with(key, processId);
    for (const key of copiesOf(tasks)) {
      next.copies = next.copies.with(key, new Set([...(next.copies.get(key) ?? []), processId]));
    }
  }
  return next;
}

function released({ active, copies }: Places, { owned, revoking, metadata: { processId } }: StreamsMember): Places {
  const next = { active, copies };
  for (const tasks of [owned, revoking]) {
    for (const key of keysOf(tasks.active)) {
      // The log may tell of the next owner first: what is compacted lost its order.
      if (next.active.get(key) === processId) next.active = next.active.without(key);
    }
    for (const key of copiesOf(tasks)) {
      const left = new Set(next.copies.get(key));
      left.delete(processId);
      next.copies = left.size === 0 ? next.copies.without(key) : next.copies.with(key, left);
    }
  }
  return next;
}

function* copiesOf({ standby, warmup }: OwnedTasks): Generator<string> {
  yield* keysOf(standby);
  yield* keysOf(warmup);
}

function* keysOf(tasks: Tasks | ActiveTasks): Generator<string> {
  for (const [subtopologyId, partitions] of tasks) {
    for (const partition of partitions.keys()) yield taskKey(subtopologyId, partition);
  }
}
