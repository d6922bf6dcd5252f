/**
 * The sticky task assignor, Kafka's only one: tasks stay where they are, or go to where a copy of their state
 * is, as long as that keeps the members about even; the others go to the instance with the fewest tasks for each of its
 * members. Of equal ones it must choose as Kafka does, so this follows the order in which Java walks its maps.
 */
import { bucketOrder, hashOrder, javaHash } from "../../../../base/java-hash.ts";
import { distinct, NameMap } from "../../../../base/name-map.ts";
import type { TaskOffset } from "../../../../protocol/generated/streams-group-heartbeat.ts";
import { type ActiveTasks, noTasks, type OwnedTasks, type TaskSets, type Tasks } from "../tasks.ts";
import { Instance, type TaskIndex } from "./instance.ts";
import { JavaQueue } from "./java-queue.ts";
import { Quota } from "./quota.ts";

export interface AssignedMember {
  readonly memberId: string;
  readonly processId: string;
  /** What it has now. */
  readonly tasks: Pick<TaskSets | OwnedTasks, "active" | "standby">;
  /** Of the state on its disk, also of tasks that it no longer has. */
  readonly offsets: readonly TaskOffset[];
}

export interface AssignedSubtopology {
  readonly subtopologyId: string;
  readonly tasks: number;
  /** Only what has state has standbys. */
  readonly isStateful: boolean;
}

interface Task {
  readonly index: TaskIndex;
  /** Its subtopology's place among all. */
  readonly rank: number;
  readonly partition: number;
  readonly isStateful: boolean;
}

interface Owner {
  readonly memberId: string;
  readonly instance: Instance;
}

/** A member that has state of a task on its disk. */
interface Candidate extends Owner {
  readonly isStandby: boolean;
  readonly offset: number;
}

/** Standbys first, then the member whose state is most recent. */
const byState = (left: Candidate, right: Candidate): number =>
  Number(right.isStandby) - Number(left.isStandby) || right.offset - left.offset;

interface Round {
  readonly tasks: readonly Task[];
  readonly standbyReplicas: number;
  readonly instances: readonly Instance[];
  /** By task: who had it. */
  readonly activeBefore: ReadonlyMap<TaskIndex, Owner>;
  readonly standbysBefore: ReadonlyMap<TaskIndex, readonly Owner[]>;
  readonly activeQuota: Quota;
  readonly quota: Quota;
}

/** `subtopologies` in the order of their ids. Answers for every member. */
export function assignTasks(
  members: readonly AssignedMember[],
  subtopologies: readonly AssignedSubtopology[],
  standbyReplicas: number,
): Map<string, TaskSets> {
  const round = newRound(members, subtopologies, standbyReplicas);
  assignActive(round);
  if (standbyReplicas > 0) assignStandbys(round);
  const assignment = new NameMap<TaskSets>(members.map(({ memberId }) => [memberId, noTasks]));
  for (const { counts, active, standby } of round.instances) {
    for (const memberId of counts.keys()) {
      const tasksOf = (indices: readonly TaskIndex[] = []): Tasks => bySubtopology(indices, round.tasks, subtopologies);
      const tasks = { ...noTasks, active: tasksOf(active.get(memberId)), standby: tasksOf(standby.get(memberId)) };
      assignment.set(memberId, tasks);
    }
  }
  return assignment;
}

function bySubtopology(
  indices: readonly TaskIndex[],
  tasks: readonly Task[],
  subtopologies: readonly AssignedSubtopology[],
): Tasks {
  const found = new NameMap<Set<number>>();
  for (const index of indices) {
    const { rank, partition } = tasks[index] as Task;
    const { subtopologyId } = subtopologies[rank] as AssignedSubtopology;
    const partitions = found.get(subtopologyId);
    if (partitions === undefined) found.set(subtopologyId, new Set([partition]));
    else partitions.add(partition);
  }
  return found;
}

function newRound(
  members: readonly AssignedMember[],
  subtopologies: readonly AssignedSubtopology[],
  standbyReplicas: number,
): Round {
  const tasks: Task[] = [];
  const starts = new NameMap<{ readonly start: number; readonly count: number }>();
  let copies = 0;
  subtopologies.forEach(({ subtopologyId, tasks: count, isStateful }, rank) => {
    starts.set(subtopologyId, { start: tasks.length, count });
    if (isStateful) copies += count * standbyReplicas;
    for (let partition = 0; partition < count; partition++) {
      tasks.push({ index: tasks.length, rank, partition, isStateful });
    }
  });
  const instances = new NameMap<Instance>();
  const activeBefore = new Map<TaskIndex, Owner>();
  const standbysBefore = new Map<TaskIndex, Candidate[]>();
  /** Undefined where there is no such task any more. */
  const indexOf = (subtopologyId: string, partition: number): TaskIndex | undefined => {
    const { start, count } = starts.get(subtopologyId) ?? { start: 0, count: 0 };
    return partition >= 0 && partition < count ? start + partition : undefined;
  };
  const indicesOf = (had: Tasks | ActiveTasks): TaskIndex[] =>
    [...had].flatMap(([id, partitions]) => [...partitions.keys()].flatMap((partition) => indexOf(id, partition) ?? []));
  const ordered = hashOrder(members, ({ memberId }) => javaHash(memberId));
  for (const { memberId, processId, tasks: had, offsets } of ordered) {
    const instance = instances.get(processId) ?? new Instance();
    instances.set(processId, instance);
    instance.join(memberId);
    const owner = { memberId, instance };
    for (const index of indicesOf(had.active)) activeBefore.set(index, owner);
    const standbys = new Set(indicesOf(had.standby));
    const stored = new Map(Array.from(standbys, (index) => [index, 0]));
    for (const { subtopologyId, partition, offset } of offsets) {
      const index = indexOf(subtopologyId, partition);
      if (index !== undefined) stored.set(index, offset);
    }
    for (const [index, offset] of stored) {
      standbysBefore.getOrInsertComputed(index, () => []).push({ ...owner, isStandby: standbys.has(index), offset });
    }
  }
  for (const candidates of standbysBefore.values()) candidates.sort(byState);
  return {
    tasks,
    standbyReplicas,
    instances: processOrder(ordered).map((processId) => instances.get(processId) as Instance),
    activeBefore,
    standbysBefore,
    activeQuota: new Quota(tasks.length, members.length),
    quota: new Quota(tasks.length + copies, members.length),
  };
}

/**
 * As Java walks a HashMap that was sized for the members and filled by computeIfAbsent, once for each member. That
 * method puts a key first in its bucket, and grows the table only on its next call.
 */
function processOrder(members: readonly AssignedMember[]): string[] {
  const processIds = members.map(({ processId }) => processId);
  const buckets = 2 ** Math.ceil(Math.log2(Math.max(1, members.length)));
  const hasGrown = distinct(processIds.slice(0, -1)).length > buckets * 0.75;
  return bucketOrder(distinct(processIds).reverse(), javaHash, hasGrown ? 2 * buckets : buckets);
}

const byPartition = (left: Task, right: Task): number => left.partition - right.partition || left.rank - right.rank;

function assignActive(round: Round): void {
  const { tasks, activeBefore, standbysBefore, instances } = round;
  const toItsMember = (task: Task): boolean => !keepActive(round, task, activeBefore.get(task.index));
  const toItsCopy = (task: Task): boolean =>
    !keepActive(round, task, lightestBefore(standbysBefore.get(task.index), null));
  const free = [...tasks].sort(byPartition).filter(toItsMember).filter(toItsCopy);
  // One after the other, so that a member gets neighbours.
  free.sort((left, right) => left.index - right.index);
  const queue = new JavaQueue(instances, ({ load }) => load);
  for (const { index } of free) {
    const instance = queue.take() as Instance;
    countActive(round, instance.assignToLightest(index, true));
    queue.add(instance);
  }
}

/** Gives the task to the member, unless that has enough. */
function keepActive(round: Round, { index }: Task, owner: Owner | undefined): boolean {
  if (owner === undefined || !round.activeQuota.leavesRoom(countOf(owner))) return false;
  countActive(round, owner.instance.assign(index, owner.memberId, true));
  return true;
}

function countActive({ activeQuota, quota }: Round, tasks: number): void {
  activeQuota.reached(tasks);
  quota.reached(tasks);
}

const countOf = ({ memberId, instance }: Owner): number => instance.counts.get(memberId) ?? 0;

/** Of those that had a copy, the one with the fewest tasks; not one whose instance has the `task` by now. */
function lightestBefore(owners: readonly Owner[] | undefined, task: TaskIndex | null): Owner | undefined {
  let lightest: Owner | undefined;
  for (const owner of owners ?? []) {
    if (task !== null && owner.instance.has(task)) continue;
    if (
      lightest === undefined ||
      (owner.instance.load < lightest.instance.load && countOf(owner) < countOf(lightest))
    ) {
      lightest = owner;
    }
  }
  return lightest;
}

function assignStandbys(round: Round): void {
  const { tasks, standbyReplicas, instances, quota } = round;
  const free: { readonly task: Task; readonly copies: number }[] = [];
  const stateful = tasks.filter(({ isStateful }) => isStateful).sort((left, right) => byPartition(right, left));
  for (const task of stateful) {
    let copies = standbyReplicas;
    while (copies > 0 && keepStandby(round, task.index)) copies--;
    if (copies > 0) free.push({ task, copies });
  }
  free.sort((left, right) => right.task.index - left.task.index);
  const queue = new JavaQueue(instances, ({ load }) => load);
  for (const { task, copies } of free) {
    for (let left = copies; left > 0; left--) {
      const count = toLightestWithout(queue, task.index);
      if (count === null) break; // there are fewer instances than copies
      quota.reached(count);
    }
  }
}

/** Gives a copy to a member that had the task before, active or as a copy, unless that has enough. */
function keepStandby({ activeBefore, standbysBefore, quota }: Round, task: TaskIndex): boolean {
  const active = activeBefore.get(task);
  const isOver = active === undefined || active.instance.has(task) || !quota.leavesRoom(countOf(active));
  const owner = isOver ? lightestBefore(standbysBefore.get(task), task) : active;
  if (owner === undefined || !quota.leavesRoom(countOf(owner))) return false;
  quota.reached(owner.instance.assign(task, owner.memberId, false));
  return true;
}

/** Null where every instance has the task. */
function toLightestWithout(queue: JavaQueue<Instance>, task: TaskIndex): number | null {
  const passed: Instance[] = [];
  let count: number | null = null;
  while (count === null && queue.size > 0) {
    const instance = queue.take() as Instance;
    passed.push(instance);
    if (!instance.has(task)) count = instance.assignToLightest(task, false);
  }
  for (const instance of passed.reverse()) queue.add(instance);
  return count;
}
