/**
 * One step of a member towards its target assignment. What it has to give up comes first, and it stays in its epoch
 * until it says that it has; an active task that runs elsewhere is not given to it, and no task to a process that still
 * has it: the threads of a process share the state on its disk. A member that has a task in one role changes to
 * another role without closing it.
 */
import { NameMap } from "../../../base/name-map.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { type StreamsGroup, taskKey } from "./group.ts";
import { isReconciled, memberStates, type StreamsMember } from "./member.ts";
import {
  type ActiveTasks,
  isEmpty,
  nothingOwned,
  type OwnedTasks,
  overlap,
  type TaskSets,
  type Tasks,
} from "./tasks.ts";

/** Where tasks are. */
type Places = Pick<StreamsGroup, "active" | "copies">;

export interface Target {
  readonly epoch: number;
  readonly tasks: TaskSets;
}

/**
 * The member itself where nothing changes. `places`: as they are before this request. `claimed` is what the member
 * says it has; null: it does not say.
 *
 * @throws KafkaError FENCED_MEMBER_EPOCH: its state is of a later Kafka, and it has to begin anew.
 */
export function reconciled(
  member: StreamsMember,
  target: Target,
  places: Places,
  claimed: TaskSets | null,
): StreamsMember {
  if (isReconciled(member, target.epoch)) return member;
  switch (member.state) {
    case memberStates.stable:
    case memberStates.unreleased:
      return nextStep(member, member.epoch, target, places, claimed);
    case memberStates.unrevoked:
      if (claimed === null || overlap(claimed, member.revoking)) return member;
      return nextStep(member, member.epoch + 1, target, places, claimed);
    default:
      if (claimed === null || !isEmpty(claimed)) {
        throw new KafkaError(
          "FENCED_MEMBER_EPOCH",
          "The streams group member is in a unknown state. The member must abandon all its tasks and rejoin.",
        );
      }
      return nextStep(member, target.epoch, target, places, claimed);
  }
}

/** `epoch` is the member's for as long as it has something to give up. */
function nextStep(
  member: StreamsMember,
  epoch: number,
  target: Target,
  places: Places,
  claimed: TaskSets | null,
): StreamsMember {
  const { owned, metadata, epoch: previousEpoch } = member;
  const steps = stepsOf(owned, target.tasks, places, metadata.processId);
  const tasksOf = (part: "kept" | "revoking" | "next"): OwnedTasks => ({
    active: dated(steps.active[part], owned.active, target.epoch),
    standby: steps.standby[part],
    warmup: steps.warmup[part],
  });
  const revoking = tasksOf("revoking");
  if (!isEmpty(revoking) && (claimed === null || overlap(claimed, revoking))) {
    return { ...member, epoch, previousEpoch, state: memberStates.unrevoked, owned: tasksOf("kept"), revoking };
  }
  const isComplete = steps.active.isComplete && steps.standby.isComplete && steps.warmup.isComplete;
  const state = isComplete ? memberStates.stable : memberStates.unreleased;
  return { ...member, epoch: target.epoch, previousEpoch, state, owned: tasksOf("next"), revoking: nothingOwned };
}

interface Step {
  /** What the member has while it gives up `revoking`. */
  readonly kept: Tasks;
  readonly revoking: Tasks;
  /** What it has afterwards: all of the target that can be had. */
  readonly next: Tasks;
  /** False: others have to give up some of the target first. */
  readonly isComplete: boolean;
}

/** When a member gets a task of its target: at once, after its own revocation, or after another member's. */
type Grant = "now" | "next" | "later";
/** For a task that is not in its target in that role. `promoted`: it becomes active after the member's revocation. */
type Release = "revoked" | "converted" | "promoted" | "kept";
type OfTask<Value> = (subtopologyId: string, partition: number) => Value;

const among =
  (tasks: Tasks | ActiveTasks): OfTask<boolean> =>
  (subtopologyId, partition) =>
    tasks.get(subtopologyId)?.has(partition) === true;

function stepsOf(
  owned: OwnedTasks,
  target: TaskSets,
  { active, copies }: Places,
  processId: string,
): Record<keyof TaskSets, Step> {
  const hasCopy = (key: string): boolean => copies.get(key)?.has(processId) === true;
  const [isActive, isStandby, isWarmup] = [among(owned.active), among(owned.standby), among(owned.warmup)];
  const asActive: OfTask<Grant> = (...task) => {
    const key = taskKey(...task);
    return active.has(key) || (hasCopy(key) && !isStandby(...task) && !isWarmup(...task)) ? "later" : "next";
  };
  const asCopy =
    (isOwn: OfTask<boolean>): OfTask<Grant> =>
    (...task) => {
      if (isOwn(...task)) return "now";
      const key = taskKey(...task);
      return active.get(key) === processId || hasCopy(key) ? "later" : "next";
    };
  const releaseCopy =
    (otherRole: Tasks): OfTask<Release> =>
    (...task) => {
      if (among(target.active)(...task)) return asActive(...task) === "next" ? "promoted" : "kept";
      return among(otherRole)(...task) ? "converted" : "revoked";
    };
  const asStandby = asCopy((...task) => isActive(...task) || isWarmup(...task));
  return {
    active: stepOf(owned.active, target.active, asActive, () => "revoked"),
    standby: stepOf(owned.standby, target.standby, asStandby, releaseCopy(target.warmup)),
    warmup: stepOf(owned.warmup, target.warmup, asCopy(isStandby), releaseCopy(target.standby)),
  };
}

function stepOf(owned: Tasks | ActiveTasks, target: Tasks, grant: OfTask<Grant>, release: OfTask<Release>): Step {
  const kept = new NameMap<Set<number>>();
  const revoking = new NameMap<Set<number>>();
  const next = new NameMap<Set<number>>();
  const places = {
    revoked: [revoking],
    converted: [],
    promoted: [kept],
    kept: [kept, next],
    now: [kept, next],
    next: [next],
    later: [],
  };
  const [isOwned, isWanted] = [among(owned), among(target)];
  for (const [subtopologyId, partitions] of owned) {
    for (const partition of partitions.keys()) {
      const fate = isWanted(subtopologyId, partition) ? "kept" : release(subtopologyId, partition);
      for (const into of places[fate]) put(into, subtopologyId, partition);
    }
  }
  let isComplete = true;
  for (const [subtopologyId, partitions] of target) {
    for (const partition of partitions) {
      if (isOwned(subtopologyId, partition)) continue;
      const when = grant(subtopologyId, partition);
      if (when === "later") isComplete = false;
      for (const into of places[when]) put(into, subtopologyId, partition);
    }
  }
  return { kept, revoking, next, isComplete };
}

function put(into: Map<string, Set<number>>, subtopologyId: string, partition: number): void {
  const partitions = into.get(subtopologyId);
  if (partitions === undefined) into.set(subtopologyId, new Set([partition]));
  else partitions.add(partition);
}

/** Since when the member has them: the new ones since `epoch`. */
function dated(tasks: Tasks, before: ActiveTasks, epoch: number): ActiveTasks {
  const sinceOf = (subtopologyId: string, partition: number): number =>
    before.get(subtopologyId)?.get(partition) ?? epoch;
  return new NameMap(
    Array.from(tasks, ([subtopologyId, partitions]) => [
      subtopologyId,
      new Map(Array.from(partitions, (partition) => [partition, sinceOf(subtopologyId, partition)])),
    ]),
  );
}
