/**
 * Spreads the tasks of a classic group evenly, and moves as few as it can. A task that has to move is assigned to no
 * member in this round: its owner commits and closes it, and rejoins. Before that, a task with much state stays with
 * its owner until the next one has warmed it up. No I/O.
 */
import { splitTaskId, type Tasks } from "./group-member.ts";

export interface Candidate extends Tasks {
  /** In which it had its tasks. Of two members that claim a task, the one with the later generation has it. */
  readonly generation: number;
  /** Tasks whose files it still has. */
  readonly stored: readonly string[];
  /** Its running tasks that need a warm-up before they move. */
  readonly large?: readonly string[];
  /** Its standbys that have caught up. Release 0.8 has no warm-ups, and does not send this. */
  readonly warm?: readonly string[];
}

export interface PlacedTasks extends Tasks {
  /** The tasks that move to the member in a later round. */
  readonly warmUp: readonly string[];
}

export interface AssignedTask {
  readonly id: string;
  readonly hasState: boolean;
}

interface Load {
  readonly member: Candidate;
  readonly active: string[];
  readonly standby: string[];
}

/** In the order of the members, of which there must be one at least. */
export function assignTasks(
  tasks: readonly AssignedTask[],
  members: readonly Candidate[],
  standbyReplicas: number,
): PlacedTasks[] {
  const loads = members.map((member): Load => ({ member, active: [], standby: [] }));
  const owners = new Map<string, Load>();
  for (const load of loads.toSorted((left, right) => left.member.generation - right.member.generation)) {
    for (const id of load.member.active) owners.set(id, load);
  }
  // By partition first, so that a member that gives up tasks keeps some of each subtopology.
  const ids = tasks
    .map(({ id }) => id)
    .sort((left, right) => splitTaskId(left).partition - splitTaskId(right).partition);
  placeActive(ids, loads, owners);
  placeStandbys(
    tasks.filter(({ hasState }) => hasState).map(({ id }) => id),
    loads,
    standbyReplicas,
  );
  const incoming = (load: Load): string[] => load.active.filter((id) => (owners.get(id) ?? load) !== load);
  const delayed = loads.flatMap((load) =>
    incoming(load).filter(
      (id) => owners.get(id)?.member.large?.includes(id) && load.member.warm?.includes(id) === false,
    ),
  );
  return loads.map((load) => {
    const [warmUp, held] = [incoming(load), delayed.filter((id) => owners.get(id) === load)];
    return {
      active: [...load.active.filter((id) => !warmUp.includes(id)), ...held],
      standby: load.standby.filter((id) => !held.includes(id)),
      warmUp,
    };
  });
}

function placeActive(ids: readonly string[], loads: readonly Load[], owners: ReadonlyMap<string, Load>): void {
  const quota = Math.floor(ids.length / loads.length);
  let extra = ids.length % loads.length;
  const hasRoom = ({ active }: Load): boolean => active.length < quota || (active.length === quota && extra > 0);
  const placeEach = (left: readonly string[], choose: (id: string) => Load | undefined): string[] =>
    left.filter((id) => {
      const load = choose(id);
      if (load === undefined || !hasRoom(load)) return true;
      if (load.active.push(id) > quota) extra--;
      return false;
    });
  const withCopy = (kind: "standby" | "stored"): ((id: string) => Load | undefined) => {
    const copies = new Map(loads.map((load) => [load, new Set(load.member[kind])]));
    return (id) => loads.find((load) => hasRoom(load) && copies.get(load)?.has(id));
  };
  const leastLoaded = (id: string): Load | undefined => {
    const prefix = `${splitTaskId(id).subtopologyId}_`;
    const alike = ({ active }: Load): number => active.filter((each) => each.startsWith(prefix)).length;
    return lowest(loads.filter(hasRoom), (load) => alike(load) * ids.length + load.active.length);
  };
  [(id: string) => owners.get(id), withCopy("standby"), withCopy("stored"), leastLoaded].reduce(placeEach, ids);
}

function placeStandbys(ids: readonly string[], loads: readonly Load[], replicas: number): void {
  const copies = Math.min(replicas, loads.length - 1);
  const quota = Math.ceil((ids.length * copies) / loads.length);
  const isFree = ({ active, standby }: Load, id: string): boolean => !active.includes(id) && !standby.includes(id);
  const hasFiles = ({ member }: Load, id: string): boolean => member.standby.includes(id) || member.active.includes(id);
  let missing = Array.from({ length: copies }, () => ids).flat();
  for (const isSticky of [true, false]) {
    missing = missing.filter((id) => {
      const free = loads.filter(
        (load) => isFree(load, id) && (!isSticky || (hasFiles(load, id) && load.standby.length < quota)),
      );
      return lowest(free, ({ standby }) => standby.length)?.standby.push(id) === undefined;
    });
  }
}

function lowest(loads: readonly Load[], costOf: (load: Load) => number): Load | undefined {
  const costs = loads.map(costOf);
  return loads[costs.indexOf(Math.min(...costs))];
}
