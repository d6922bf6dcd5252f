/** kafka-reassign-partitions: moves replicas between brokers and between log directories. */
import { listReassignments } from "../../../client/admin/replicas.ts";
import type { Client } from "../../../client/client.ts";
import { partitionName } from "../../../client/topic-partitions.ts";
import type { ToolContext } from "../../frame/context.ts";
import {
  connectionOptionsWithoutAlias,
  controllerOption,
  jsonOption,
  type OptionSpecs,
  type OptionValues,
  tool,
  zooKeeperOption,
} from "../../frame/tool.ts";
import { comparePartitions, exceptionText } from "../common/java.ts";
import { cancel, execute, StoppedReassignment } from "./execute.ts";
import { generate } from "./generate.ts";
import { readPlan } from "./plan.ts";
import { verify } from "./verify.ts";

const withPlan = { needs: ["reassignment-json-file"] } as const;
const forExecute = { onlyWith: ["execute"] } as const;
const forGenerate = { onlyWith: ["generate"] } as const;

const specs = {
  ...connectionOptionsWithoutAlias,
  ...zooKeeperOption,
  "bootstrap-controller": { ...controllerOption["bootstrap-controller"], onlyWith: ["list", "cancel"] },
  generate: { needs: ["topics-to-move-json-file", "broker-list"], help: "Propose a plan." },
  execute: { ...withPlan, help: "Start the moves of a plan." },
  verify: { ...withPlan, help: "Show the progress of a plan, and remove the throttles once it is complete." },
  cancel: { ...withPlan, help: "Stop the moves of a plan." },
  list: { help: "List the reassignments in progress." },
  "reassignment-json-file": {
    value: "file",
    onlyWith: ["execute", "verify", "cancel"],
    help: 'The plan: {"partitions":[{"topic":"t","partition":0,"replicas":[1,2],"log_dirs":["any","/data"]}]}.',
  },
  "topics-to-move-json-file": { ...forGenerate, value: "file", help: 'The topics: {"topics":[{"topic":"t"}]}.' },
  "broker-list": { ...forGenerate, value: "1,2,...", help: "The ids of the brokers to spread the replicas over." },
  "disable-rack-aware": { ...forGenerate, help: "Ignore racks." },
  throttle: { ...forExecute, value: "bytes/s", type: "long", help: "Limit copying between brokers." },
  "replica-alter-log-dirs-throttle": {
    ...forExecute,
    value: "bytes/s",
    type: "long",
    help: "Limit copying between directories.",
  },
  additional: { ...forExecute, help: "Start although reassignments are in progress; also changes their throttle." },
  "disallow-replication-factor-change": { ...forExecute, help: "Reject a plan that changes a replication factor." },
  "preserve-throttles": { onlyWith: ["verify", "cancel"], help: "Keep the throttles." },
  timeout: {
    value: "ms",
    type: "long",
    default: 10_000n,
    onlyWith: ["execute", "cancel"],
    help: "How long to wait for directory moves to start.",
  },
  ...jsonOption("list", "generate"),
} as const satisfies OptionSpecs;

export type ReassignOptions = OptionValues<typeof specs>;

export const command = tool({
  options: specs,
  actions: ["generate", "execute", "verify", "cancel", "list"],
  scriptFailure: (failure) => ({
    text: failure instanceof StoppedReassignment ? failure.message : `Error: ${exceptionText(failure)}`,
    exitCode: 1,
  }),
  async run(options, context) {
    const client = await context.connect(options, { defaults: [["client.id", "reassign-partitions-tool"]] });
    if (options.list) return list(client, options, context);
    if (options.generate) return generate(client, options, context);
    const plan = readPlan(context, options["reassignment-json-file"] as string);
    return (options.execute ? execute : options.verify ? verify : cancel)(client, plan, options, context);
  },
});

async function list(client: Client, options: ReassignOptions, context: ToolContext): Promise<void> {
  const reassignments = (await listReassignments(client)).sort(comparePartitions);
  if (options.json) return context.printJson(reassignments);
  context.print(reassignments.length === 0 ? "No partition reassignments found." : "Current partition reassignments:");
  for (const each of reassignments) {
    const lists = { replicas: each.replicas, adding: each.addingReplicas, removing: each.removingReplicas };
    const parts = Object.entries(lists).flatMap(([label, ids]) => (ids.length === 0 ? [] : [`${label}: ${ids}.`]));
    context.print(`${partitionName(each)}: ${parts.join(" ")}`);
  }
}
