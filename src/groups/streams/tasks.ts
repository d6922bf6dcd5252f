/**
 * Tasks: what a streams application is divided into. A subtopology has one for each partition of its input; the member
 * that has it active processes it, those that have it as a standby keep a copy of its state.
 */
import { NameMap } from "../../../base/name-map.ts";

/** By subtopology id: partitions. A subtopology without any is not in it. */
export type Tasks = ReadonlyMap<string, ReadonlySet<number>>;

/** By subtopology id and partition: the epoch in which the member got the task. */
export type ActiveTasks = ReadonlyMap<string, ReadonlyMap<number, number>>;

/** What a member is to have. */
export interface TaskSets {
  readonly active: Tasks;
  readonly standby: Tasks;
  /** Standbys that will be active once their state has caught up. Kafka's assignor gives none yet. */
  readonly warmup: Tasks;
}

/** What a member has. */
export interface OwnedTasks {
  readonly active: ActiveTasks;
  readonly standby: Tasks;
  readonly warmup: Tasks;
}

const none: ReadonlyMap<string, never> = new Map<string, never>();
export const noTasks: TaskSets = { active: none, standby: none, warmup: none };
export const nothingOwned: OwnedTasks = { active: none, standby: none, warmup: none };

export interface ListedTasks {
  readonly subtopologyId: string;
  readonly partitions: readonly number[];
}

/** Of a list in which a subtopology may come twice: its last entry counts. */
export const tasksFrom = (listed: readonly ListedTasks[]): Tasks =>
  new NameMap(listed.map(({ subtopologyId, partitions }) => [subtopologyId, new Set(partitions)]));

/** In ascending order, as it is in the records. */
export function listTasks(tasks: Tasks | ActiveTasks): { subtopologyId: string; partitions: number[] }[] {
  return [...tasks.keys()].sort().map((subtopologyId) => ({
    subtopologyId,
    partitions: [...(tasks.get(subtopologyId)?.keys() ?? [])].sort((left, right) => left - right),
  }));
}

export const isEmpty = ({ active, standby, warmup }: TaskSets | OwnedTasks): boolean =>
  active.size === 0 && standby.size === 0 && warmup.size === 0;

/** Whatever epochs active tasks have. */
export function sameTasks(left: Tasks, right: Tasks | ActiveTasks): boolean {
  if (left === right) return true;
  if (left.size !== right.size) return false;
  for (const [subtopologyId, partitions] of left) {
    const others = right.get(subtopologyId);
    if (others?.size !== partitions.size) return false;
    for (const partition of partitions) if (!others.has(partition)) return false;
  }
  return true;
}

export const sameTargets = (left: TaskSets, right: TaskSets): boolean =>
  sameTasks(left.active, right.active) &&
  sameTasks(left.standby, right.standby) &&
  sameTasks(left.warmup, right.warmup);

/** Whether a member says that it has exactly what it is to have. */
export const listsOwned = (listed: TaskSets, owned: OwnedTasks): boolean =>
  sameTasks(listed.active, owned.active) &&
  sameTasks(listed.standby, owned.standby) &&
  sameTasks(listed.warmup, owned.warmup);

/** Also the epochs are the same. */
export function sameOwned(left: OwnedTasks, right: OwnedTasks): boolean {
  if (left === right) return true;
  return (
    sameActive(left.active, right.active) &&
    sameTasks(left.standby, right.standby) &&
    sameTasks(left.warmup, right.warmup)
  );
}

function sameActive(left: ActiveTasks, right: ActiveTasks): boolean {
  if (left.size !== right.size) return false;
  for (const [subtopologyId, partitions] of left) {
    const others = right.get(subtopologyId);
    if (others?.size !== partitions.size) return false;
    for (const [partition, epoch] of partitions) if (others.get(partition) !== epoch) return false;
  }
  return true;
}

/** Whether a task of the one is in the other, active tasks among active ones and so on. */
export function overlap(some: TaskSets, others: OwnedTasks): boolean {
  return (
    sharesAny(some.active, others.active) ||
    sharesAny(some.standby, others.standby) ||
    sharesAny(some.warmup, others.warmup)
  );
}

function sharesAny(some: Tasks, others: Tasks | ActiveTasks): boolean {
  for (const [subtopologyId, partitions] of some) {
    const known = others.get(subtopologyId);
    if (known === undefined) continue;
    for (const partition of partitions) if (known.has(partition)) return true;
  }
  return false;
}

/** Whether everything listed is among the tasks; null: nothing is said, which is not enough. */
export function hasAll(listed: readonly ListedTasks[] | null, tasks: Tasks | ActiveTasks): boolean {
  return (
    listed?.every(({ subtopologyId, partitions }) => {
      const known = tasks.get(subtopologyId);
      return known !== undefined && partitions.every((partition) => known.has(partition));
    }) ?? false
  );
}
