/** `reassign-partitions --generate`: places the replicas as the controller does for a new topic. */

import { placeReplicas } from "../../../broker/metadata/controller/placement.ts";
import { describeCluster } from "../../../client/admin/cluster.ts";
import type { Client } from "../../../client/client.ts";
import type { ToolContext } from "../../frame/context.ts";
import { duplicatesOf, parseIds } from "../../frame/text.ts";
import { CommandFailed } from "../../frame/tool.ts";
import { readJsonList } from "../common/json-file.ts";
import type { ReassignOptions } from "./command.ts";
import { currentAssignments, planFile, rollbackFile } from "./plan.ts";

export async function generate(client: Client, options: ReassignOptions, context: ToolContext): Promise<void> {
  const ids = parseIds("broker-list", options["broker-list"] as string);
  const topics = readJsonList(context, options["topics-to-move-json-file"] as string, "topics").map((entry) =>
    entry.string("topic"),
  );
  rejectDuplicates("Broker list", ids);
  rejectDuplicates("List of topics to reassign", topics);
  const assignments = [...(await currentAssignments(client, topics)).values()];
  const brokers = (await describeCluster(client)).nodes
    .filter(({ nodeId }) => ids.includes(nodeId))
    .map(({ nodeId, host, rack = null }) => ({
      id: nodeId,
      host,
      rack: options["disable-rack-aware"] ? null : rack,
      fenced: false,
    }));
  if (new Set(brokers.map(({ rack }) => rack === null)).size > 1) {
    throw new CommandFailed(
      "Not all brokers have rack information. Add --disable-rack-aware in command line to make replica assignment without rack information.",
    );
  }
  const placed = [...Map.groupBy(assignments, ({ topic }) => topic)].flatMap(([topic, own]) =>
    placeReplicas(brokers, own.length, own[0]?.replicas.length ?? 0, client.ports.random).map(
      (replicas, partition) => ({ topic, partition, replicas }),
    ),
  );
  const [current, proposed] = [await rollbackFile(client, assignments), planFile(placed)];
  if (options.json) return context.printJson({ current, proposed });
  context.print(`Current partition replica assignment\n${JSON.stringify(current)}\n`);
  context.print(`Proposed partition reassignment configuration\n${JSON.stringify(proposed)}`);
}

function rejectDuplicates(list: string, values: readonly (string | number)[]): void {
  const repeated = duplicatesOf(values);
  if (repeated.length > 0) throw new CommandFailed(`${list} contains duplicate entries: [${repeated.join(", ")}]`);
}
