/** Keeps a command from locking out the key with which it has logged in. */
import type { ConnectionValues, ToolContext } from "../../frame/context.ts";
import { ToolError } from "../../frame/tool.ts";

/** The nodes would close its connections, so it could not learn the result. @throws ToolError */
export async function rejectOwnLockOut(
  context: ToolContext,
  options: ConnectionValues,
  nodeIds: readonly number[],
): Promise<void> {
  const id = (await context.profileNode(options))?.id;
  if (id === undefined || !nodeIds.includes(id)) return;
  throw new ToolError(
    `This command logs in with the key of node ${id}, which it would lock out. Run it on a node that stays in the cluster.`,
  );
}
