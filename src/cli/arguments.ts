/** Parses the command line of the server commands: start, verify, recover and storage. */
import type { Environment } from "../common/config/sources.ts";
import { similar, withinOneTypo } from "../common/config/spelling.ts";
import { type LogLevel, logLevels } from "../common/runtime/logger.ts";
import { type Syntax, UsageError } from "./frame/options/syntax.ts";
import { optionValues } from "./frame/options/values.ts";
import { readWords } from "./frame/options/words.ts";

export interface StartArguments {
  readonly command: "start";
  /** A properties file; null for a single node on localhost. */
  readonly file: string | null;
  /** key=value, in the order given. With `--environment`, only those after it. */
  readonly overrides: readonly string[];
  /** The number of nodes to run as child processes; null for one node in this process. */
  readonly nodes: number | null;
  /** Null unless `--environment` is given, or a script of the container image starts the node. */
  readonly container: ContainerArguments | null;
  /** Null: as the settings say (odradek.log.level). */
  readonly logLevel: LogLevel | null;
  /** Absent for a broker or controller. */
  readonly mode?: "demo" | "zookeeper" | undefined;
}

export interface ContainerArguments {
  /** The overrides before `--environment`, which the variables replace. */
  readonly defaults: readonly string[];
  readonly environment: Environment;
  /** kafka-server-start.sh takes its settings from its file alone, as it does in the other images. */
  readonly ignoresVariables?: true;
}

/** `start --test`. The test server validates the values together with those of `options`. */
export interface TestArguments {
  readonly command: "test";
  /** JSON. */
  readonly options: string;
  readonly nodes: string | undefined;
  readonly overrides: readonly string[];
  readonly logLevel: string | undefined;
  readonly exitsWithStdin: boolean;
}

export interface VerifyArguments {
  readonly command: "verify";
  /** A data directory: an entry of `log.dirs`. */
  readonly directory: string;
  readonly json: boolean;
}

export interface RecoverArguments {
  readonly command: "recover";
  /** Prints the records of a skipped journal instead. */
  readonly print?: boolean;
  /** An entry of `log.dirs`. */
  readonly directory: string;
}

export interface StorageCommandArguments {
  readonly command: "storage";
  /** As Apache's `kafka-storage` takes them. */
  readonly argv: readonly string[];
}

export type Arguments =
  | StartArguments
  | TestArguments
  | StorageCommandArguments
  | VerifyArguments
  | RecoverArguments
  | { readonly command: "help" }
  | { readonly command: "version" };

const NODES_MAX = 20;

/** `usage` is the help of these commands. */
export const startSyntax = {
  options: {
    override: { value: "k=v", repeatable: true },
    environment: {},
    "log-level": { value: "LEVEL" },
    nodes: { value: "N" },
    demo: { conflicts: ["zookeeper"] },
    zookeeper: {},
    test: { conflicts: ["demo", "zookeeper", "environment"] },
    options: { value: "JSON", default: "{}", onlyWith: ["test"] },
    "exit-with-stdin": { onlyWith: ["test"] },
  },
  operands: "server.properties",
  lastValueWins: true,
} as const satisfies Syntax;

const verifySyntax = { options: { json: {} }, operands: "DIRECTORY" } as const satisfies Syntax;
const recoverSyntax = { options: { print: {} }, operands: "DIRECTORY" } as const satisfies Syntax;

export const usage = `Usage: odradek start [server.properties] [--override k=v]… [--environment] [--log-level LEVEL]
       odradek start --nodes N [--override k=v]… [--log-level LEVEL]
       odradek start --test [--options JSON] [--nodes N] [--override k=v]… [--exit-with-stdin]
       odradek start --demo [--override k=v]…
       odradek start --zookeeper zookeeper.properties [--override k=v]… [--log-level LEVEL]
       odradek verify DIRECTORY [--json]
       odradek recover [--print] DIRECTORY
       odradek storage COMMAND …

  start               Starts a node. Without a file it listens on localhost:9092 and keeps its data in ./data.
  --nodes N           Starts a cluster of N nodes on this machine, on ports from 9092, with their files in ./data.
  --test              Starts a throwaway broker for tests on free loopback ports; prints its addresses as JSON.
  --demo              Starts a throwaway node with sample data and live traffic, to try the console.
  --zookeeper         Starts a controller that also speaks ZooKeeper's protocol, from ZooKeeper's own file.
  --override k=v      Overrides one setting of the file. Repeatable.
  --environment       Reads KAFKA_* variables, CLUSTER_ID and mounted files as Kafka's container images do.
                      They replace the overrides before this option; overrides after it replace them.
  --log-level LEVEL   ${logLevels.join(", ")} (default: info).

  verify              Checks every file of a log directory that is not in use, without changing it.
                      Exit code 0: valid, 1: corrupt, 2: unreadable, 3: valid once the journal is replayed.
  --json              Prints the report as one line of JSON.

  recover             Replays the journal of a log directory that is not in use, as a start does. Run it after a
                      power loss, before Apache Kafka or an earlier release opens the directory.
  --print             Prints the records of a journal that could not be replayed, as lines of JSON.

  storage             Apache's kafka-storage, with the same options and output: format, info, random-uuid,
                      version-mapping, feature-dependencies. "odradek format" is short for "odradek storage format".

  --help, --version
`;

/** The other commands, by name. `own`: it has no kafka-NAME.sh. */
type Tools = Readonly<Record<string, { readonly own?: true }>>;

export function parseArguments(argv: readonly string[], environment: Environment = {}, tools: Tools = {}): Arguments {
  const [command, ...rest] = argv;
  if (command === "storage") return { command, argv: rest };
  if (command === "format") return { command: "storage", argv };
  if (argv.includes("--help") || argv.includes("-h") || command === "help") return { command: "help" };
  if (argv.includes("--version") || command === "version") return { command: "version" };
  if (command === undefined) throw new UsageError("No command was given: try odradek start, or odradek --help.");
  if (command === "start") return parseStart(rest, environment);
  if (command === "verify") return parseVerify(rest);
  if (command === "recover") return parseRecover(rest);
  throw new UsageError(`There is no command ${command}: see odradek --help.${suggestion(command, tools)}`);
}

function suggestion(word: string, tools: Tools): string {
  const [, prefix = "", name = "", suffix = ""] = /^(kafka-)?(.*?)(\.sh)?$/s.exec(word.toLowerCase()) ?? [];
  const names = [...Object.keys(tools), "start", "verify", "recover", "storage"];
  // "consume" is not a typo, but part of a name.
  const preferred = ["console-producer", "console-consumer", ...names];
  const containing = name.length < 4 ? undefined : preferred.find((each) => each.includes(name));
  const meant = names.find((each) => withinOneTypo(name, each)) ?? containing ?? similar(name, names);
  if (meant === undefined) return "";
  return ` Did you mean ${meant in tools && tools[meant]?.own !== true ? prefix + meant + suffix : meant}?`;
}

function parseStart(argv: readonly string[], environment: Environment): StartArguments | TestArguments {
  const words = readWords(argv, startSyntax);
  const values = optionValues(words, startSyntax, "odradek");
  const [file = null, second] = words.operands.map(({ word }) => word);
  if (second !== undefined) throw new UsageError(`Expected one properties file, but got ${file} and ${second}.`);
  if (values.test) {
    if (file !== null) throw new UsageError(`--test takes no file, but got ${file}; use --override.`);
    const { options, nodes, override: overrides, "log-level": logLevel, "exit-with-stdin": exitsWithStdin } = values;
    return { command: "test", options, nodes, overrides, logLevel, exitsWithStdin };
  }
  const nodes = values.nodes === undefined ? null : parseNodes(values.nodes);
  if (nodes !== null && file !== null) {
    throw new UsageError("--nodes cannot be combined with a properties file: each node has its own in ./data.");
  }
  // The order matters: the environment replaces earlier overrides, and later overrides replace the environment.
  const environmentAt = words.flags.findLastIndex(({ name }) => name === "environment");
  const earlier = words.flags.filter(({ name }, at) => name === "override" && at < environmentAt).length;
  const ofScript: ContainerArguments | null =
    environment.ODRADEK_IMAGE_SCRIPT && file !== null ? { defaults: [], environment, ignoresVariables: true } : null;
  return {
    command: "start",
    file,
    overrides: values.override.slice(earlier),
    logLevel: values["log-level"] === undefined ? null : parseLogLevel(values["log-level"]),
    nodes,
    container: values.environment ? { defaults: values.override.slice(0, earlier), environment } : ofScript,
    mode: values.demo ? "demo" : values.zookeeper ? "zookeeper" : undefined,
  };
}

function parseNodes(text: string): number {
  const nodes = /^\d+$/.test(text) ? Number(text) : 0;
  if (nodes < 1 || nodes > NODES_MAX) throw new UsageError(`--nodes is a number from 1 to ${NODES_MAX}, not ${text}.`);
  return nodes;
}

function parseVerify(argv: readonly string[]): VerifyArguments {
  const words = readWords(argv, verifySyntax);
  const { json } = optionValues(words, verifySyntax, "odradek");
  return { command: "verify", directory: oneDirectory(words.operands, "verify"), json };
}

function parseRecover(argv: readonly string[]): RecoverArguments {
  const words = readWords(argv, recoverSyntax);
  const { print } = optionValues(words, recoverSyntax, "odradek");
  return { command: "recover", directory: oneDirectory(words.operands, "recover"), ...(print && { print }) };
}

function oneDirectory(operands: readonly { readonly word: string }[], command: string): string {
  const [directory, second] = operands.map(({ word }) => word);
  if (directory === undefined) throw new UsageError(`A log directory is required, as in: odradek ${command} data.`);
  if (second !== undefined) throw new UsageError(`Expected one directory, but got ${directory} and ${second}.`);
  return directory;
}

function parseLogLevel(text: string): LogLevel {
  const level = logLevels.find((known) => known === text.toLowerCase());
  if (level === undefined) throw new UsageError(`--log-level is one of ${logLevels.join(", ")}, not ${text}.`);
  return level;
}
