/** `reassign-partitions --verify`. */
import {
  describeReplicaLogDirs,
  listReassignments,
  type ReplicaLogDirs,
  replicaName,
} from "../../../client/admin/replicas.ts";
import type { Client } from "../../../client/client.ts";
import { partitionName } from "../../../client/topic-partitions.ts";
import type { ToolContext } from "../../frame/context.ts";
import type { ReassignOptions } from "./command.ts";
import { type Assignment, currentAssignments, type DirectoryMove, type Plan } from "./plan.ts";
import { clearThrottles } from "./throttles.ts";

export async function verify(
  client: Client,
  plan: Plan,
  options: ReassignOptions,
  context: ToolContext,
): Promise<void> {
  const ongoing = new Set((await listReassignments(client)).map(partitionName));
  const current = await currentAssignments(
    client,
    plan.assignments.map(({ topic }) => topic),
    true,
  );
  context.print("Status of partition reassignment:");
  for (const target of plan.assignments) {
    const name = partitionName(target);
    context.print(
      ongoing.has(name)
        ? `Reassignment of partition ${name} is still in progress.`
        : settledStatus(target, current.get(name)),
    );
  }
  const directories = await describeReplicaLogDirs(client, plan.moves);
  context.print(
    plan.moves.map((move) => moveStatus(move, directories.get(replicaName(move)) as ReplicaLogDirs)).join("\n"),
  );
  const movesAreDone = [...directories.values()].every((each) => each.current !== null && each.future === null);
  if (ongoing.size === 0 && movesAreDone && !options["preserve-throttles"]) await clearThrottles(client, plan, context);
}

function settledStatus(target: Assignment, current: Assignment | undefined): string {
  const [name, replicas] = [partitionName(target), `${current?.replicas ?? ""}`];
  if (replicas === `${target.replicas}`) return `Reassignment of partition ${name} is completed.`;
  return `There is no active reassignment of partition ${name}, but replica set is ${replicas} rather than ${target.replicas}.`;
}

function moveStatus(move: DirectoryMove, { current, future }: ReplicaLogDirs): string {
  const { brokerId, logDir } = move;
  const partition = `Partition ${partitionName(move)}`;
  if (current === null) {
    return `${partition} is not found in any live log dir on broker ${brokerId}. There is likely an offline log directory on the broker.`;
  }
  if (future === logDir) return `Reassignment of replica ${replicaName(move)} is still in progress.`;
  if (future !== null)
    return `${partition} on broker ${brokerId} is being moved to log dir ${future} instead of ${logDir}.`;
  if (current === logDir) return `Reassignment of replica ${replicaName(move)} completed successfully.`;
  return `${partition} on broker ${brokerId} is not being moved from log dir ${current} to ${logDir}.`;
}
