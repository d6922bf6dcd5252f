/** Parses the command line of the server commands: start, verify and storage. */
import { type ParseArgsOptionsConfig, parseArgs } from "node:util";
import type { Environment } from "../config/input/sources.ts";
import { type LogLevel, logLevels } from "../runtime/logger.ts";

export interface StartArguments {
  readonly command: "start";
  /** A properties file; null for a single node on localhost. */
  readonly file: string | null;
  /** key=value, in the order given. With `--environment`, only those after it. */
  readonly overrides: readonly string[];
  /** The number of nodes to run as child processes; null for one node in this process. */
  readonly nodes: number | null;
  /** `--environment`, with the overrides before it, which the variables replace. */
  readonly container: { readonly defaults: readonly string[]; readonly environment: Environment } | null;
  /** Null: as the settings say (odradek.log.level). */
  readonly logLevel: LogLevel | null;
}

export interface VerifyArguments {
  readonly command: "verify";
  /** A data directory: an entry of `log.dirs`. */
  readonly directory: string;
  readonly json: boolean;
}

export interface StorageCommandArguments {
  readonly command: "storage";
  /** As Apache's `kafka-storage` takes them. */
  readonly argv: readonly string[];
}

export type Arguments =
  | StartArguments
  | StorageCommandArguments
  | VerifyArguments
  | { readonly command: "help" }
  | { readonly command: "version" };

/** An invalid command line. */
export class UsageError extends Error {
  override readonly name = "UsageError";
}

const NODES_MAX = 20;

const startOptions: ParseArgsOptionsConfig = {
  override: { type: "string" },
  environment: { type: "boolean" },
  "log-level": { type: "string" },
  nodes: { type: "string" },
};

export const usage = `Usage: odradek start [server.properties] [--override k=v]… [--environment] [--log-level LEVEL]
       odradek start --nodes N [--override k=v]… [--log-level LEVEL]
       odradek start --test [--options JSON] [--nodes N] [--override k=v]… [--exit-with-stdin]
       odradek start --demo [--override k=v]…
       odradek start --zookeeper zookeeper.properties [--override k=v]… [--log-level LEVEL]
       odradek verify DIRECTORY [--json]
       odradek storage COMMAND …

  start               Starts a node. Without a file it listens on localhost:9092 and keeps its data in ./data.
  --nodes N           Starts a cluster of N nodes on this machine, on ports from 9092, with their files in ./data.
  --test              Starts a throwaway broker for tests on free loopback ports; prints its addresses as JSON.
  --demo              Starts a throwaway node with sample topics, live traffic and a lagging group.
  --zookeeper         Starts a controller that also speaks ZooKeeper's protocol, from ZooKeeper's own file.
  --override k=v      Overrides one setting of the file. Repeatable.
  --environment       Reads KAFKA_* variables, CLUSTER_ID and mounted files as Kafka's container images do.
                      They replace the overrides before this option; overrides after it replace them.
  --log-level LEVEL   ${logLevels.join(", ")} (default: info).

  verify              Checks every file of a log directory that is not in use, without changing it.
                      Exit code 0: valid, 1: corrupt, 2: unreadable.
  --json              Prints the report as one line of JSON.

  storage             Apache's kafka-storage, with the same options and output: format, info, random-uuid,
                      version-mapping, feature-dependencies. "odradek format" is short for "odradek storage format".

  --help, --version
`;

export function parseArguments(argv: readonly string[], environment: Environment = {}): Arguments {
  const [command, ...rest] = argv;
  if (command === "storage") return { command, argv: rest };
  if (command === "format") return { command: "storage", argv };
  if (argv.includes("--help") || argv.includes("-h") || command === "help") return { command: "help" };
  if (argv.includes("--version") || command === "version") return { command: "version" };
  if (command === undefined) throw new UsageError("No command was given: try odradek start, or odradek --help.");
  if (command === "start") return parseStart(rest, environment);
  if (command === "verify") return parseVerify(rest);
  throw new UsageError(`There is no command ${command}: see odradek --help.`);
}

function parseStart(argv: readonly string[], environment: Environment): StartArguments {
  let logLevel: LogLevel | null = null;
  let nodes: number | null = null;
  let container: StartArguments["container"] = null;
  let overrides: string[] = [];
  const defaults: string[] = [];
  const { options, positionals } = tokenize(argv, startOptions);
  // The order matters: the environment replaces earlier overrides, and later overrides replace the environment.
  for (const { name, value } of options) {
    if (name === "override") overrides.push(value);
    else if (name === "log-level") logLevel = parseLogLevel(value);
    else if (name === "nodes") nodes = parseNodes(value);
    else {
      defaults.push(...overrides);
      container = { defaults, environment };
      overrides = [];
    }
  }
  const [file = null, second] = positionals;
  if (second !== undefined) throw new UsageError(`Expected one properties file, but got ${file} and ${second}.`);
  if (nodes !== null && file !== null) {
    throw new UsageError("--nodes cannot be combined with a properties file: each node has its own in ./data.");
  }
  return { command: "start", file, overrides, logLevel, nodes, container };
}

function parseNodes(text: string): number {
  const nodes = /^\d+$/.test(text) ? Number(text) : 0;
  if (nodes < 1 || nodes > NODES_MAX) throw new UsageError(`--nodes is a number from 1 to ${NODES_MAX}, not ${text}.`);
  return nodes;
}

function parseVerify(argv: readonly string[]): VerifyArguments {
  const { options, positionals } = tokenize(argv, { json: { type: "boolean" } });
  const [directory, second] = positionals;
  if (directory === undefined) throw new UsageError("A log directory is required, as in: odradek verify data.");
  if (second !== undefined) throw new UsageError(`Expected one directory, but got ${directory} and ${second}.`);
  return { command: "verify", directory, json: options.length > 0 };
}

interface Tokens {
  /** In the order given; the value of a flag is "". */
  readonly options: readonly { readonly name: string; readonly value: string }[];
  readonly positionals: readonly string[];
}

/** @throws UsageError */
function tokenize(argv: readonly string[], known: ParseArgsOptionsConfig): Tokens {
  const { tokens, positionals } = parseArgs({ args: argv, options: known, strict: false, tokens: true });
  const options = tokens.flatMap((token) => {
    if (token.kind !== "option") return [];
    const { name, rawName, value, index } = token;
    const type = Object.hasOwn(known, name) ? known[name]?.type : undefined;
    if (type === undefined) throw new UsageError(`Unknown option ${argv[index]?.split("=")[0]}: see odradek --help.`);
    if (type === "string" && value === undefined) throw new UsageError(`${rawName} needs a value.`);
    if (type === "boolean" && value !== undefined) throw new UsageError(`${rawName} takes no value.`);
    return [{ name, value: value ?? "" }];
  });
  return { options, positionals };
}

function parseLogLevel(text: string): LogLevel {
  const level = logLevels.find((known) => known === text.toLowerCase());
  if (level === undefined) throw new UsageError(`--log-level is one of ${logLevels.join(", ")}, not ${text}.`);
  return level;
}
