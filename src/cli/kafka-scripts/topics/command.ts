/** kafka-topics: creates, lists, describes, grows and deletes topics. */
import { firstNames } from "../../../../base/text.ts";
import { ZERO_UUID } from "../../../../base/uuid.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import { alterConfigs } from "../../../client/admin/configs.ts";
import {
  createPartitions,
  createTopic,
  deleteTopics,
  listTopics,
  type TopicDescription,
} from "../../../client/admin/topics.ts";
import type { Client } from "../../../client/client.ts";
import type { ToolContext } from "../../frame/context.ts";
import { plainSetting } from "../../frame/options/units.ts";
import { moveOptions } from "../../frame/partition-moves/options.ts";
import { duplicatesOf, parseIds } from "../../frame/text.ts";
import {
  CommandFailed,
  connectionOptions,
  jsonOption,
  type OptionSpecs,
  type OptionValues,
  ToolError,
  tool,
  zooKeeperOption,
} from "../../frame/tool.ts";
import { ILLEGAL_ARGUMENT } from "../common/java.ts";
import { topicSelector } from "../common/topic-pattern.ts";

const partitionFilter = { onlyWith: ["describe"], conflicts: ["topics-with-overrides"] } as const;

const factorChange = { needs: ["alter", "replication-factor"] } as const;

const specs = {
  ...connectionOptions,
  ...zooKeeperOption,
  list: { help: "List the topics." },
  describe: { help: "Show the partitions and configs of the topics." },
  create: { help: "Create a topic.", needs: ["topic"] },
  alter: {
    help: "Add partitions, up to --partitions, or change the --replication-factor. To change configs, use the configs command.",
    needs: ["topic"],
  },
  delete: { help: "Delete the topics.", needs: ["topic"] },
  topic: { value: "name", help: "The topic. Except with --create, this flag takes a regular expression." },
  "topic-id": { value: "id", help: "The topic to describe, by its id." },
  partitions: { value: "count", type: "int", onlyWith: ["create", "alter"], help: "The number of partitions." },
  "replication-factor": {
    value: "count",
    type: "int",
    onlyWith: ["create", "alter"],
    help: "The replicas per partition. Only `odradek topics` can alter it.",
  },
  "replica-assignment": { value: "1:2,2:3", onlyWith: ["create", "alter"], help: "The broker ids of each partition." },
  config: {
    value: "name=value",
    repeatable: true,
    onlyWith: ["create", "alter"],
    help: "A config of the new topic; --alter takes it only with --zookeeper.",
  },
  "delete-config": {
    value: "name",
    repeatable: true,
    help: "Has no effect without --zookeeper; use the configs command.",
  },
  "if-exists": { onlyWith: ["alter", "delete", "describe"], help: "Succeed if the topic does not exist." },
  "if-not-exists": { onlyWith: ["create"], help: "Succeed if the topic already exists." },
  "exclude-internal": { onlyWith: ["list", "describe"], help: "Leave out internal topics." },
  "under-replicated-partitions": { ...partitionFilter, help: "Show partitions with replicas outside the ISR." },
  "unavailable-partitions": { ...partitionFilter, help: "Show partitions without a leader." },
  "under-min-isr-partitions": { ...partitionFilter, help: "Show partitions whose ISR is below min.insync.replicas." },
  "at-min-isr-partitions": { ...partitionFilter, help: "Show partitions whose ISR equals min.insync.replicas." },
  "topics-with-overrides": { onlyWith: ["describe"], help: "Show only topics with non-default configs." },
  "partition-size-limit-per-response": { value: "count", type: "int", default: 2000, help: "Partitions per response." },
  ...moveOptions,
  wait: { ...moveOptions.wait, ...factorChange },
  throttle: { ...moveOptions.throttle, ...factorChange },
  json: { ...jsonOption().json, help: "Print the result of --list, --describe or a new replication factor as JSON." },
} as const satisfies OptionSpecs;

export type TopicsOptions = OptionValues<typeof specs>;

const REPLICATION_FACTOR_MAX = 0x7fff;

export const command = tool({
  options: specs,
  topicOperand: true,
  actions: ["list", "describe", "create", "alter", "delete"],
  scriptFailure: ({ message }) => ({ text: `Error while executing topic command : ${message}`, exitCode: 1 }),
  async run(options, context) {
    checkUsage(options, context);
    const client = await context.connect(options);
    if (options.create) return create(client, options, context);
    const topics = await selectTopics(client, options, context);
    const names = topics.map(({ name }) => name);
    if (options.list) return options.json ? context.printJson(names) : context.print(names.join("\n"));
    if (options.describe) return (await import("./describe.ts")).describe(client, names, options, context);
    if (topics.length === 0) return;
    const factor = options["replication-factor"];
    if (factor !== undefined) {
      return (await import("./replication-factor.ts")).changeFactor(client, names, factor, options, context);
    }
    if (options.delete) checkNotAmbiguous(options.topic, names);
    if (options.delete) await deleteTopics(client, names);
    else if (options.partitions !== undefined) await grow(client, topics, options);
    if (options.zookeeper !== undefined) await finishAsWithZooKeeper(client, names, options, context);
  },
});

/** As a pattern, `shop.orders` also matches `shop-orders`, which Apache's tool deletes too. */
function checkNotAmbiguous(pattern: string | undefined, names: readonly string[]): void {
  const others = names.filter((name) => name !== pattern);
  if (pattern === undefined || others.length === 0 || others.length === names.length) return;
  throw new CommandFailed(
    `Nothing was deleted: ${pattern} is a topic's name, but as a regular expression it also matches ` +
      `${firstNames(others)}. To delete only that topic, use --topic '${pattern.replaceAll(".", "[.]")}'. To delete ` +
      `all of them, use --topic '(${pattern})'.`,
  );
}

/** With `--zookeeper`, `--alter` also changed configs, and each change was confirmed. */
async function finishAsWithZooKeeper(
  client: Client,
  names: readonly string[],
  options: TopicsOptions,
  context: ToolContext,
): Promise<void> {
  const changes = [...options.config.map(parseConfig), ...options["delete-config"].map((key) => [key, null] as const)];
  for (const name of names) {
    if (options.delete) context.print(`Topic ${name} is marked for deletion.`);
    else if (changes.length > 0) {
      await alterConfigs(client, "topic", name, changes);
      context.print(`Updated config for topic ${name}.`);
    }
    if (options.partitions !== undefined) context.print("Adding partitions succeeded!");
  }
}

function checkFactorChange(options: TopicsOptions, factor: number, { isScript }: ToolContext): void {
  if (isScript)
    throw new ToolError("--replication-factor can only be used with --create; odradek topics can alter it.");
  if ((options.partitions ?? options["replica-assignment"] ?? options.config[0]) !== undefined) {
    throw new ToolError("--alter changes the replication factor alone; make the other changes in another command.");
  }
  if (factor < 1 || factor > REPLICATION_FACTOR_MAX) {
    throw new ToolError(`The replication factor must be between 1 and ${REPLICATION_FACTOR_MAX} inclusive.`);
  }
}

function checkUsage(options: TopicsOptions, context: ToolContext): void {
  const factor = options["replication-factor"];
  if (options.alter && factor !== undefined) {
    checkFactorChange(options, factor, context);
    return;
  }
  if (options.json && !options.list && !options.describe) {
    throw new ToolError("--json can only be used with --list or --describe, or to alter the replication factor.");
  }
  if (options.alter && options.zookeeper !== undefined && options.config.length + options["delete-config"].length > 0)
    return;
  if (options.alter && options.config.length > 0) {
    const flags = `--alter --topic ${options.topic} --add-config ${options.config.join(",")}`;
    throw new ToolError(`--config cannot be used with --alter; run the configs command with ${flags}.`);
  }
  if (options.alter && options.partitions === undefined) throw new ToolError("--alter needs --partitions.");
  if (options["delete-config"].length > 0)
    context.printError("--delete-config has no effect; use the configs command.");
  if (
    options.create &&
    options["replica-assignment"] &&
    (options.partitions ?? options["replication-factor"]) !== undefined
  ) {
    throw new ToolError("--replica-assignment cannot be used with --partitions or --replication-factor.");
  }
  if (!options.describe || !options["if-exists"]) return;
  const selectors = [options.topic, options["topic-id"]].filter((each) => each !== undefined).length;
  if (selectors === 0) throw new ToolError("--describe --if-exists needs --topic or --topic-id.");
  if (selectors === 2 && !options.json) {
    context.print(
      "Only topic id will be used when both --topic and --topic-id are specified and topicId is not Uuid.ZERO_UUID",
    );
  }
}

async function selectTopics(client: Client, options: TopicsOptions, context: ToolContext): Promise<TopicDescription[]> {
  const { topic, "topic-id": id = ZERO_UUID } = options;
  const byId = options.describe && id !== ZERO_UUID;
  const pattern = byId || topic === undefined ? /^/ : topicSelector(topic, context);
  const topics = (await listTopics(client)).filter(
    ({ name, topicId, isInternal }) =>
      !(isInternal && options["exclude-internal"]) && (byId ? topicId === id : pattern.test(name)),
  );
  if (topics.length === 0 && !options.list && !options["if-exists"] && (byId || topic)) {
    throw new CommandFailed(`${byId ? `TopicId '${id}'` : `Topic '${topic}'`} does not exist as expected`, {
      cause: ILLEGAL_ARGUMENT,
    });
  }
  return topics;
}

async function create(client: Client, options: TopicsOptions, context: ToolContext): Promise<void> {
  const { topic: name = "", partitions, "replication-factor": replicationFactor } = options;
  const assignments = parseAssignment(options).map((brokerIds, partitionIndex) => ({ partitionIndex, brokerIds }));
  const configs = [...new Map(options.config.map(parseConfig))].map(([key, value]) => ({
    name: key,
    value: context.isScript ? value : plainSetting(key, value),
  }));
  if (/[._]/.test(name)) {
    context.print(
      "WARNING: Due to limitations in metric names, topics with a period ('.') or underscore ('_') could collide. To avoid issues it is best to use either, but not both.",
    );
  }
  if (replicationFactor !== undefined && (replicationFactor < 1 || replicationFactor > REPLICATION_FACTOR_MAX)) {
    throw new CommandFailed(`The replication factor must be between 1 and ${REPLICATION_FACTOR_MAX} inclusive`, {
      cause: ILLEGAL_ARGUMENT,
    });
  }
  if (partitions !== undefined && partitions < 1)
    throw new CommandFailed("The partitions must be greater than 0", { cause: ILLEGAL_ARGUMENT });
  try {
    await createTopic(client, {
      name,
      numPartitions: partitions ?? -1,
      replicationFactor: replicationFactor ?? -1,
      assignments,
      configs,
    });
    context.print(`Created topic ${name}.`);
  } catch (failure) {
    if (!(options["if-not-exists"] && failure instanceof KafkaError && failure.error === "TOPIC_ALREADY_EXISTS"))
      throw failure;
  }
}

function grow(client: Client, topics: readonly TopicDescription[], options: TopicsOptions): Promise<void> {
  const assignment = parseAssignment(options).map((brokerIds) => ({ brokerIds }));
  const grown = topics.map(({ name, partitions }) => ({
    name,
    count: options.partitions as number,
    assignments: assignment.length === 0 ? null : assignment.slice(partitions.length),
  }));
  return createPartitions(client, grown);
}

function parseConfig(text: string): [name: string, value: string] {
  const [, name, value] = /^([^=]*)=([^=]+)$/.exec(text) ?? [];
  if (name !== undefined && value !== undefined) return [name.trim(), value.trim()];
  throw new CommandFailed(
    'requirement failed: Invalid topic config: all configs to be added must be in the format "key=val".',
  );
}

function parseAssignment({ "replica-assignment": text }: TopicsOptions): number[][] {
  const partitions = text ? text.split(",").map((replicas) => parseIds("replica-assignment", replicas, ":")) : [];
  for (const [index, replicas] of partitions.entries()) {
    const repeated = duplicatesOf(replicas);
    if (repeated.length > 0)
      throw new CommandFailed(`Partition replica lists may not contain duplicate entries: ${repeated}`);
    if (replicas.length !== partitions[0]?.length) {
      throw new CommandFailed(`Partition ${index} has different replication factor: [${replicas.join(", ")}]`);
    }
  }
  return partitions;
}
