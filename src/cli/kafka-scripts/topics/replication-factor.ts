/** `topics --alter --replication-factor`, which Apache's script does not have. */

import type { Client } from "../../../client/client.ts";
import { prepare } from "../../../services/balancer/operations.ts";
import type { ToolContext } from "../../frame/context.ts";
import { Execution } from "../../frame/partition-moves/execution.ts";
import type { MoveOptions } from "../../frame/partition-moves/options.ts";

export function changeFactor(
  client: Client,
  topics: readonly string[],
  factor: number,
  options: MoveOptions,
  context: ToolContext,
): Promise<number> {
  return Execution.run(client, options, context, async (execution) => {
    const started = await execution.start(
      await prepare(execution.access, { kind: "replication-factor", topics, factor }),
    );
    if (options.json) context.printJson(started);
    return 0;
  });
}
