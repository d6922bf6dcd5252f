/** `odradek mirror`: copies topics from another cluster with their offsets, and cuts over. */

import { brokerKeys } from "../../../broker/config/input/known-keys.ts";
import { prepareClientSettings } from "../../../client/check-properties.ts";
import type { MirrorFlag } from "../../../services/cluster-state/kinds.ts";
import { literalSecretsWarning } from "../../../services/mirror/literal-secrets.ts";
import { sendCommand } from "../../../services/mirror/send-command.ts";
import type {
  MirrorChanges,
  MirrorCommand,
  MirrorDescription,
  Promotion,
  SourceConfig,
} from "../../../services/mirror/types.ts";
import type { ConnectionValues, ToolContext } from "../../frame/context.ts";
import { connectionOptions, jsonOption, type OptionValues, ToolError, type ToolGroup, tool } from "../../frame/tool.ts";
import { timeOf } from "../common/time-option.ts";
import { interruptibleSwitch } from "./interruptible-switch.ts";
import { descriptionLines, dryRunLines, listLines, promotionLines } from "./print.ts";

const common = { ...connectionOptions, ...jsonOption() } as const;
type Common = ConnectionValues & { readonly json: boolean };

const settings = {
  "source-config": { value: "file", help: "Java client properties for the source cluster, with bootstrap.servers." },
  topics: { value: "regex", help: "The topics to copy, now and when they appear." },
  groups: { value: "regex", help: "The groups whose offsets are copied. At first: all." },
  acls: {
    value: "true|false",
    valueOptional: true,
    help: "Also copy the ACLs of topics, groups and transactional ids.",
  },
  users: {
    value: "true|false",
    valueOptional: true,
    help: "Also copy SCRAM users and the members of groups. The source must be Odradek.",
  },
  quotas: { value: "true|false", valueOptional: true, help: "Also copy client quotas." },
  policies: { value: "true|false", valueOptional: true, help: "Also copy topic policies and masking rules." },
  "other-registry": {
    value: "true|false",
    valueOptional: true,
    help: "The readers use another registry than this cluster's, so compare no schema ids.",
  },
  "on-gap": {
    value: "continue|pause",
    help: "When the source has deleted records before they were copied. At first: continue.",
  },
  "delete-delay-ms": {
    value: "ms",
    type: "long",
    help: "Follow the deletion of records, and a shorter retention, only after this long. At first: 0.",
  },
  "start-at": {
    value: "earliest|latest|time",
    help: "Where the copies that this command adds begin. A time is ISO 8601, or seconds or ms since 1970. Default: earliest.",
  },
  throttle: {
    value: "bytes/s",
    type: "long",
    help: "The limit for each broker of this cluster. At first: 0, for none.",
  },
  "replication-factor": { value: "n", type: "int", help: "Of new topics. At first: 3, or all brokers if fewer." },
  failback: {
    help: "Make matching topics of this cluster read-only, and continue them from the source. What it has deleted since the failover is deleted here.",
  },
} as const;

const selection = { topics: { value: "regex", help: "Only these topics. Default: the whole mirror." } } as const;
const timeout = { "timeout-ms": { value: "ms", type: "int", default: 60_000, help: "How long to wait." } } as const;
const dryRun = {
  "dry-run": { help: "Change nothing. Print how the clusters differ, and what is in the way." },
} as const;
const adminSource = {
  "source-config": {
    value: "file",
    help: "Client properties of a principal with Alter on the source cluster. Default: the mirror's.",
  },
} as const;

function nameOf({ operands }: ToolContext): string {
  if (operands.length !== 1) throw new ToolError("Give the name of one mirror.");
  return operands[0] as string;
}

/** Brokers get the key stores with the properties, so the files need to exist only here. */
function readSource(context: ToolContext, path: string, isStored = true): SourceConfig {
  const { env: environment, workingDirectory } = context.io;
  const properties = new Map(context.readProperties(path));
  const warnings: string[] = [];
  prepareClientSettings(
    properties,
    { environment, workingDirectory, readFile: (file) => context.readFile(file) },
    warnings,
    brokerKeys,
  );
  for (const warning of warnings) context.warn(`${path}: ${warning}`);
  const usesTls = /ssl$/i.test(properties.get("security.protocol")?.trim() ?? "");
  const stores = ["ssl.keystore.location", "ssl.truststore.location"].flatMap(
    (key) => (usesTls && properties.get(key)?.trim()) || [],
  );
  const files = Object.fromEntries(stores.map((store) => [store, context.readFile(store).toString("base64")]));
  const source = { properties: Object.fromEntries(properties), files };
  const warning = literalSecretsWarning(source);
  if (warning !== null && isStored) context.warn(`${path}: ${warning}`);
  return source;
}

function changesOf(options: OptionValues<typeof settings>, context: ToolContext): MirrorChanges {
  const { topics, groups, throttle, failback, "on-gap": onGap, "start-at": start, "source-config": path } = options;
  const flagOf = (name: MirrorFlag | "other-registry"): boolean | undefined => {
    const text = options[name];
    if (text !== undefined && !["", "true", "false"].includes(text))
      throw new ToolError(`--${name} takes true or false.`);
    return text === undefined ? undefined : text !== "false";
  };
  if (onGap !== undefined && onGap !== "continue" && onGap !== "pause")
    throw new ToolError("--on-gap takes continue or pause.");
  return {
    topics,
    groups,
    failback,
    source: path === undefined ? undefined : readSource(context, path),
    acls: flagOf("acls"),
    users: flagOf("users"),
    quotas: flagOf("quotas"),
    policies: flagOf("policies"),
    otherRegistry: flagOf("other-registry"),
    onGap,
    deleteDelayMs: options["delete-delay-ms"] === undefined ? undefined : Number(options["delete-delay-ms"]),
    startAt: start === "earliest" || start === "latest" ? start : timeOf("start-at", start),
    throttle: throttle === undefined ? undefined : Number(throttle),
    replicationFactor: options["replication-factor"],
  };
}

function print(options: Common, context: ToolContext, result: unknown, lines: readonly string[]): void {
  if (options.json) context.printJson(result);
  // Names and messages come from another cluster.
  else for (const line of lines) context.print(line.replace(/\p{Cc}/gu, "?"));
}

type Described = Extract<
  MirrorCommand,
  { action: "describe" | "create" | "alter" | "pause" | "resume" | "cancel" | "copySchemas" }
>;

async function describing(options: Common, context: ToolContext, command: Described): Promise<MirrorDescription> {
  const description = await sendCommand(await context.connect(options), command);
  print(options, context, description, descriptionLines(description));
  return description;
}

/** Fails if the mirror is stored, but a topic is not being copied, or a failback may have left revoked rights. */
async function defining(options: Common, context: ToolContext, command: Described): Promise<number> {
  const { topics, errors, differences } = await describing(options, context, command);
  if (topics.length === 0) context.warn("No topic of the source matches yet, or its ACLs hide them.");
  const isStuck = ({ state, pause }: (typeof topics)[number]): boolean =>
    state === "failed" || (pause !== null && pause.reason !== "operator");
  return topics.some(isStuck) || (differences !== undefined && errors.length > 0) ? 1 : 0;
}

async function checking(
  options: Common,
  context: ToolContext,
  given: Omit<Extract<MirrorCommand, { action: "check" }>, "action" | "name">,
): Promise<number> {
  const command = { ...given, action: "check", name: nameOf(context) } as const;
  const result = await sendCommand(await context.connect(options), command);
  print(options, context, result, dryRunLines(result));
  return result.obstacles.length > 0 ? 1 : 0;
}

type Promoting = Extract<MirrorCommand, { action: "promote" | "failover" | "delete" | "switch" }>;

async function promoting(options: Common, context: ToolContext, command: Promoting): Promise<Promotion> {
  const client = await context.connect(options);
  context.progress("Waiting for the brokers...");
  const promotion = await (command.action === "switch"
    ? interruptibleSwitch(client, context, command)
    : sendCommand(client, command));
  const deleted = command.action === "delete" ? [`Deleted mirror ${command.name}.`] : [];
  print(options, context, promotion, [...promotionLines(promotion, command.action), ...deleted]);
  return promotion;
}

const operands = "NAME";

export const command: ToolGroup = {
  options: connectionOptions,
  subcommands: {
    create: tool({
      summary: "Start copying topics from another cluster.",
      operands,
      options: {
        ...common,
        ...settings,
        "source-config": { ...settings["source-config"], required: true },
        topics: { ...settings.topics, required: true },
        "dry-run": { help: "With --failback: change nothing, and print what it would copy, replace and delete." },
      },
      run(options, context) {
        const name = nameOf(context);
        const changes = changesOf(options, context);
        if (!options["dry-run"]) return defining(options, context, { action: "create", name, ...changes });
        if (!options.failback) throw new ToolError("--dry-run needs --failback.");
        return checking(options, context, { before: "failback", ...changes });
      },
    }),
    alter: tool({
      summary: "Change a mirror's credentials, topics or throttle.",
      operands,
      options: { ...common, ...settings },
      run: (options, context) =>
        defining(options, context, { action: "alter", name: nameOf(context), ...changesOf(options, context) }),
    }),
    list: tool({
      summary: "List the mirrors.",
      options: common,
      async run(options, context) {
        const { mirrors } = await sendCommand(await context.connect(options), { action: "list" });
        print(options, context, mirrors, listLines(mirrors));
      },
    }),
    describe: tool({
      summary: "Show the state and the lag of each topic.",
      operands,
      options: common,
      run: async (options, context) =>
        void (await describing(options, context, { action: "describe", name: nameOf(context) })),
    }),
    "copy-schemas": tool({
      summary: "Give this cluster's registry the schemas of the copied topics, under the source's ids.",
      operands,
      options: common,
      run: async (options, context) =>
        void (await describing(options, context, { action: "copySchemas", name: nameOf(context) })),
    }),
    pause: tool({
      summary: "Stop copying. The topics stay read-only.",
      operands,
      options: { ...common, ...selection },
      run: async (options, context) =>
        void (await describing(options, context, { action: "pause", name: nameOf(context), topics: options.topics })),
    }),
    resume: tool({
      summary: "Copy again.",
      operands,
      options: {
        ...common,
        ...selection,
        truncate: { conflicts: ["force"], help: "Remove the records that describe lists for each paused topic." },
        force: {
          help: "Continue a compacted topic although tombstones may be missing, or follow a source that has lost its history.",
        },
      },
      async run(options, context) {
        const { topics, truncate, force } = options;
        await describing(options, context, { action: "resume", name: nameOf(context), topics, truncate, force });
      },
    }),
    promote: tool({
      summary: "Wait until everything is copied, copy the groups' offsets, and make the topics writable.",
      operands,
      options: { ...common, ...selection, ...timeout, force: { help: "Also while the source is being written." } },
      async run(options, context) {
        const { topics, force, "timeout-ms": timeoutMs } = options;
        const promotion = await promoting(options, context, {
          action: "promote",
          name: nameOf(context),
          topics,
          force,
          timeoutMs,
        });
        return !force && promotion.topics.some(({ missingRecords }) => missingRecords !== 0) ? 1 : 0;
      },
    }),
    switch: tool({
      summary:
        "Make an Odradek source read-only, promote this cluster, and let the source mirror it. It can be repeated.",
      operands,
      options: {
        ...common,
        "timeout-ms": { ...timeout["timeout-ms"], default: 120_000 },
        "reverse-config": {
          value: "file",
          help: "Java client properties with which the source will reach this cluster. Required without --dry-run.",
        },
        ...adminSource,
        ...dryRun,
      },
      async run(options, context) {
        const { "reverse-config": reverse, "source-config": path, "timeout-ms": timeoutMs } = options;
        const source = path === undefined ? undefined : readSource(context, path, false);
        if (options["dry-run"]) return checking(options, context, { before: "switch", source });
        if (reverse === undefined) throw new ToolError("A switch needs --reverse-config.");
        const { topics } = await promoting(options, context, {
          action: "switch",
          name: nameOf(context),
          reverse: readSource(context, reverse),
          source,
          timeoutMs,
        });
        return topics.some(({ missingRecords }) => (missingRecords ?? 0) > 0) ? 1 : 0;
      },
    }),
    cancel: tool({
      summary: "Stop a running or unfinished switch that has promoted nothing, and leave the source writable.",
      operands,
      options: { ...common, ...adminSource },
      async run(options, context) {
        const path = options["source-config"];
        const source = path === undefined ? undefined : readSource(context, path, false);
        await describing(options, context, { action: "cancel", name: nameOf(context), source });
        if (!options.json) context.print("The switch is cancelled, and the source is writable.");
      },
    }),
    failover: tool({
      summary: "Make the topics writable without the source, and report what is known to be missing.",
      operands,
      options: {
        ...common,
        ...selection,
        ...timeout,
        ...dryRun,
        consistent: {
          conflicts: ["topics"],
          help: "Go to the last recovery point, and undo later transactions. This is the default if the topics have transactions and that point is recent.",
        },
        plain: {
          conflicts: ["consistent"],
          help: "Keep every copied commit. A transaction may be half visible, and exactly-once applications may repeat or skip work.",
        },
      },
      async run(options, context) {
        const { topics, "timeout-ms": timeoutMs } = options;
        if (options["dry-run"]) return checking(options, context, { before: "failover", topics });
        const consistent = options.plain ? false : options.consistent || undefined;
        const command = { action: "failover", name: nameOf(context), topics, consistent, timeoutMs } as const;
        return (await promoting(options, context, command)).recovery?.problems.length ? 1 : 0;
      },
    }),
    delete: tool({
      summary: "Remove a mirror and its credentials. Its topics stay.",
      operands,
      options: {
        ...common,
        force: { help: "Fail over the topics that are still read-only, as failover --plain does." },
      },
      run: async (options, context) =>
        void (await promoting(options, context, { action: "delete", name: nameOf(context), force: options.force })),
    }),
  },
};
