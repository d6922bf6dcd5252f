/** `odradek export`: prints a cluster's topics, users, connectors and schemas as the documents that `apply` reads. */

import { stringify } from "yaml";
import { printable } from "../../../base/printable.ts";
import { exportConnectors } from "../../services/apply/connectors.ts";
import { groupOf } from "../../services/apply/documents.ts";
import { exportMaskingRules } from "../../services/apply/masking.ts";
import { exportPolicies } from "../../services/apply/policies.ts";
import { exportSchemas } from "../../services/apply/schemas.ts";
import { exportTopics } from "../../services/apply/topics.ts";
import { exportUsers } from "../../services/apply/users.ts";
import { inventoryOf } from "../../services/cluster-state/inventory.ts";
import { KIND_NAMES, stateKinds } from "../../services/cluster-state/kinds.ts";
import type { ToolContext } from "../frame/context.ts";
import { type OptionValues, tool } from "../frame/tool.ts";
import { asCommandFailure, connect, endpointOptions } from "./apply/endpoints.ts";

export const command = tool({
  options: endpointOptions,
  run: (options, context) => printAll(options, context).catch(asCommandFailure),
});

/** Prints nothing until it has everything: a partial file would make `apply --prune` delete the rest. */
async function printAll(options: OptionValues<typeof endpointOptions>, context: ToolContext): Promise<void> {
  const { client, registry, workers } = await connect(options, context);
  const leaveOut = (what: string): void => context.warn(printable(`Not exported: the ${what}.`));
  const documents = [
    ...(await exportTopics(client)),
    ...(await exportPolicies(client, leaveOut)),
    ...(await exportMaskingRules(client, leaveOut)),
    ...(await exportUsers(client, leaveOut)),
    ...(registry === null ? [] : await exportSchemas(registry, leaveOut)),
    ...(workers === null ? [] : await exportConnectors(workers, leaveOut)),
  ];
  // `exportUsers` has named each membership.
  const others = KIND_NAMES.filter((kind) => stateKinds[kind].export === "never" && kind !== "membership");
  for (const phrase of await inventoryOf(client, others, "names")) leaveOut(phrase);
  for (const document of documents) {
    const apiVersion = `${groupOf(document.kind)}/v1`;
    // Kubernetes reads YAML 1.1, in which more words need quotes.
    context.io.write(`---\n${stringify({ apiVersion, ...document }, { lineWidth: 0, compat: "yaml-1.1" })}`);
  }
}
