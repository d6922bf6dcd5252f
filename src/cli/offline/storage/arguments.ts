/** The command line of `kafka-storage`: Apache's sub-commands, options and errors, so that its callers can call this. */
import { helpOption, type OptionSpecs, type OptionValues, UsageError } from "../../frame/options/syntax.ts";
import { optionValues } from "../../frame/options/values.ts";
import { hasFlag, readWords } from "../../frame/options/words.ts";

const config = { short: "c", value: "CONFIG", required: true, help: "The properties file of the node." } as const;
const release = { short: "r", value: "RELEASE_VERSION" } as const;
const feature = { short: "f", value: "FEATURE", repeatable: true } as const;
const conflicts = ["standalone", "no-initial-controllers", "initial-controllers"];

const formatOptions = {
  "cluster-id": { short: "t", value: "CLUSTER_ID", required: true, help: "The id of the cluster." },
  config,
  "add-scram": {
    short: "S",
    value: "ADD_SCRAM",
    repeatable: true,
    help: "A credential: SCRAM-SHA-256=[name=alice,password=secret]",
  },
  "ignore-formatted": { short: "g", help: "Leave formatted directories as they are." },
  "release-version": {
    ...release,
    help: "The release whose features the cluster begins with; by default the one before the latest.",
  },
  feature: { ...feature, help: "The level of one feature: kraft.version=1" },
  standalone: { short: "s", conflicts, help: "This controller is the first voter." },
  "no-initial-controllers": { short: "N", conflicts, help: "The voters are not known yet: this node joins them." },
  "initial-controllers": {
    short: "I",
    value: "INITIAL_CONTROLLERS",
    conflicts,
    help: "The first voters, the same for every node: id@host:port:directory,…",
  },
} as const satisfies OptionSpecs;

const formatUsage = `[-h] --config CONFIG --cluster-id CLUSTER_ID
                     [--add-scram ADD_SCRAM] [--ignore-formatted]
                     [--release-version RELEASE_VERSION]
                     [--feature FEATURE] [--standalone |
                     --no-initial-controllers |
                     --initial-controllers INITIAL_CONTROLLERS]`;

const commands = {
  info: { help: "What the log directories of this node say.", usage: "[-h] --config CONFIG", options: { config } },
  format: { help: "Formats the log directories of this node.", usage: formatUsage, options: formatOptions },
  "version-mapping": {
    help: "The feature levels of a release; of the latest where none is given.",
    usage: "[-h]\n                     [--release-version RELEASE_VERSION]",
    options: { "release-version": { ...release, help: "3.3-IV3 or later, such as 4.4." } },
  },
  "feature-dependencies": {
    help: "What a level of a feature needs of others.",
    usage: "[-h] --feature FEATURE",
    options: { feature: { ...feature, required: true, help: "metadata.version=30" } },
  },
  "random-uuid": { help: "A random id.", usage: "[-h]", options: {} },
} as const satisfies Record<string, { help: string; usage: string; options: OptionSpecs }>;

type StorageCommand = keyof typeof commands;

export type FormatOptions = OptionValues<typeof formatOptions>;

export type StorageArguments = {
  [Command in StorageCommand]: {
    readonly command: Command;
    readonly options: OptionValues<(typeof commands)[Command]["options"]>;
  };
}[StorageCommand];

const storageCommands = Object.keys(commands) as StorageCommand[];

const topUsage = `usage: kafka-storage [-h]
                     {${storageCommands.join(",")}}
                     ...
`;

/** A command line that the tool refuses: the usage and why, as Apache's prints it. */
export class StorageUsageError extends Error {
  override readonly name = "StorageUsageError";
}

/** A string is the help that was asked for. */
export function parseStorageArguments(argv: readonly string[]): StorageArguments | string {
  const [command, ...rest] = argv;
  if (command === "-h" || command === "--help") return topHelp();
  if (command === undefined) throw refusal(topUsage, "too few arguments");
  if (!storageCommands.includes(command as StorageCommand)) {
    const choices = storageCommands.map((name) => `'${name}'`).join(", ");
    throw refusal(topUsage, `invalid choice: '${command}' (choose from ${choices})`);
  }
  return parseCommand(command as StorageCommand, rest);
}

function parseCommand(command: StorageCommand, argv: readonly string[]): StorageArguments | string {
  const options: OptionSpecs = { ...helpOption, ...commands[command].options };
  const syntax = { options, parser: "argparse4j", lastValueWins: true, rejectsDashedValues: true } as const;
  try {
    const words = readWords(argv, syntax);
    if (hasFlag(words, "help")) return helpOf(command);
    const [stray] = words.operands;
    const isUnknown = words.flags.some(({ name }) => !Object.hasOwn(options, name));
    if (stray !== undefined && !isUnknown) throw new UsageError(`unrecognized arguments: '${stray.word}'`);
    return { command, options: optionValues(words, syntax, "kafka-storage") } as StorageArguments;
  } catch (failure) {
    throw failure instanceof UsageError ? refusal(usageOf(command), failure.argparse4j) : failure;
  }
}

function usageOf(command: StorageCommand): string {
  return `usage: kafka-storage ${command} ${commands[command].usage}\n`;
}

function refusal(usage: string, why: string): StorageUsageError {
  return new StorageUsageError(`${usage}kafka-storage: error: ${why}`);
}

function topHelp(): string {
  const rows = storageCommands.map((name) => `  ${name.padEnd(22)}${commands[name].help}\n`);
  return `${topUsage}\n${rows.join("")}`;
}

function helpOf(command: StorageCommand): string {
  const rows = Object.entries(commands[command].options as OptionSpecs).map(
    ([name, { short, help }]) => `  ${`--${name}, -${short}`.padEnd(32)}${help}\n`,
  );
  return `${usageOf(command)}\n${rows.join("")}`;
}
