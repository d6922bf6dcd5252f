/**
 * Warm-ups in a streams group, whose coordinator moves a task at once. The members delay that themselves (ADR 92):
 *
 * - A member follows the changelogs of the tasks that its target assignment has and its assignment still lacks. Its
 *   heartbeats report how far it has got.
 * - A member that is told to revoke a task with much state goes on running it, and so keeps claiming it, until the
 *   description of the group shows that the next owner has caught up.
 * - The coordinator names no owner for such a task. So a member reports the end offsets of its large tasks too,
 *   by which the others find it.
 *
 * No I/O.
 */
import type { Member } from "../../../protocol/generated/streams-group-describe.ts";
import { type HostTasks, idsOf, taskId } from "./group-member.ts";

export interface WarmUpLimits {
  /** `acceptable.recovery.lag` */
  readonly acceptableLag: number;
  /** The coordinator fences a member that takes longer to revoke a task. */
  readonly rebalanceTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
}

/** The tasks that a member was told to revoke `heldMs` ago. */
export interface HeldTasks {
  readonly tasks: readonly string[];
  /** Those with much state. */
  readonly large: readonly string[];
  readonly heldMs: number;
}

/** The rest is for the commit and the closing of the tasks. */
const REBALANCE_TIMEOUT_SHARE = 0.8;
/** For the next owner to open the stores, after the heartbeat from which it learns of the task. */
const OPENING_MS = 10_000;

/** The tasks that the member gets once their present owners have revoked them. */
export function awaitedTasks({ assignment, targetAssignment }: Member): string[] {
  const assigned = idsOf(assignment.activeTasks);
  return idsOf(targetAssignment.activeTasks).filter((id) => !assigned.includes(id));
}

function offsetOf(offsets: Member["taskOffsets"], id: string): number | undefined {
  return offsets.find(({ subtopologyId, partition }) => taskId(subtopologyId, partition) === id)?.offset;
}

/** Adds to each host the tasks that it still runs, although the coordinator has revoked them. */
export function withHeldTasks(hosts: readonly HostTasks[], members: readonly Member[]): HostTasks[] {
  const owned = new Set(hosts.flatMap(({ active }) => active));
  return hosts.map((each) => {
    const held = members
      .filter(({ userEndpoint }) => userEndpoint?.host === each.host && userEndpoint.port === each.port)
      .flatMap((member) =>
        member.taskEndOffsets
          .map(({ subtopologyId, partition }) => taskId(subtopologyId, partition))
          .filter((id) => !owned.has(id) && !awaitedTasks(member).includes(id)),
      );
    return { ...each, active: [...each.active, ...held].sort() };
  });
}

/**
 * Whether a member goes on running the tasks that it was told to revoke.
 * The answer is for all of them, because the coordinator passes on none before the member has revoked the last.
 */
export function delaysRevocation(
  members: readonly Member[],
  own: Member,
  { tasks, large, heldMs }: HeldTasks,
  { acceptableLag, rebalanceTimeoutMs, heartbeatIntervalMs }: WarmUpLimits,
): boolean {
  if (heldMs >= rebalanceTimeoutMs * REBALANCE_TIMEOUT_SHARE) return false;
  // A member gets no task before it has revoked, and the one that it is to get may have no owner meanwhile.
  if (awaitedTasks(own).some((id) => !tasks.includes(id))) return false;
  return large.some((id) => {
    const next = members.find((each) => awaitedTasks(each).includes(id));
    if (next === undefined || next === own) return false;
    const endOffset = offsetOf(next.taskEndOffsets, id);
    // An instance of release 0.8 never starts a warm-up.
    if (endOffset === undefined) return heldMs < heartbeatIntervalMs + OPENING_MS;
    return endOffset - (offsetOf(next.taskOffsets, id) ?? 0) > acceptableLag;
  });
}
