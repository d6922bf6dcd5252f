/** How a command declares itself. Parsing, `--help`, shell completion and the CLI reference derive from this. */
import type { ToolContext } from "./context.ts";

export interface OptionSpec {
  readonly help: string;
  /** The name of its value in the help. An option without one is a switch. */
  readonly value?: string;
  /** The value may be left out; it is then "". */
  readonly valueOptional?: true;
  /** int and float give a number; long gives a bigint. Default: string. */
  readonly type?: "int" | "long" | "float";
  /** May be given several times; gives an array. */
  readonly repeatable?: true;
  /** With `repeatable`: also takes the words that follow, up to the next flag. */
  readonly variadic?: true;
  readonly choices?: readonly string[];
  readonly default?: string | number | bigint;
  readonly required?: true;
  /** It is accepted only beside at least one of these flags. */
  readonly onlyWith?: readonly string[];
  /** It is accepted only beside all of these flags. */
  readonly needs?: readonly string[];
  readonly conflicts?: readonly string[];
  readonly short?: string;
  /** Other names, such as those of older releases. */
  readonly aliases?: readonly string[];
  /** Apache's tool does not have it. */
  readonly extra?: true;
}

/** By the flag's name without dashes. */
export type OptionSpecs = Readonly<Record<string, OptionSpec>>;

type ValueOf<S> = S extends { type: "int" | "float" }
  ? number
  : S extends { type: "long" }
    ? bigint
    : S extends { choices: readonly (infer Choice)[] }
      ? Choice
      : string;

export type OptionValues<Specs extends OptionSpecs> = {
  readonly [Name in keyof Specs]: Specs[Name] extends { value: string }
    ? Specs[Name] extends { repeatable: true }
      ? ValueOf<Specs[Name]>[]
      : Specs[Name] extends { default: unknown } | { required: true }
        ? ValueOf<Specs[Name]>
        : ValueOf<Specs[Name]> | undefined
    : boolean;
};

interface Declaration<Specs extends OptionSpecs> {
  readonly options: Specs;
  /** Flags of Apache's tool that are rejected by name, each with the reason as a sentence. */
  readonly leftOut?: Readonly<Record<string, string>>;
  /**
   * The parser of Apache's tool; default joptsimple. argparse4j accepts any unambiguous prefix of a flag and prints
   * `--help` to standard output with exit code 0.
   */
  readonly parser?: "joptsimple" | "argparse4j";
}

export interface Tool<Specs extends OptionSpecs = OptionSpecs> extends Declaration<Specs> {
  /** For a subcommand; a command's summary is in the registry. */
  readonly summary?: string;
  /** Names the arguments that are not options, for the help: "server.properties". Without it they are rejected. */
  readonly operands?: string;
  /** The first operand and all words after it are operands, whatever they look like. */
  readonly stopsAtOperand?: true;
  /** Exactly one of these flags must be given. */
  readonly actions?: readonly (keyof Specs & string)[];
  /** For a script that reports failures, other than ToolError, on standard output as Apache's does. */
  scriptFailure?(failure: Error): { readonly text: string; readonly exitCode: number };
  /** Resolves with the exit code; nothing means 0. A thrown error is printed as one sentence, with exit code 1. */
  // biome-ignore lint/suspicious/noConfusingVoidType: most commands return nothing.
  run(options: OptionValues<Specs>, context: ToolContext): Promise<number | void>;
}

/** Its own options may stand before the subcommand; each subcommand declares them again. */
export interface ToolGroup extends Declaration<OptionSpecs> {
  readonly subcommands: Readonly<Record<string, Tool>>;
}

export function tool<const Specs extends OptionSpecs>(declaration: Tool<Specs>): Tool {
  return declaration as unknown as Tool;
}

/** The usage is wrong, or an input file cannot be read. The message goes to standard error, with exit code 1. */
export class ToolError extends Error {
  override readonly name = "ToolError";
}

/** The command cannot do what was asked, although its usage is right. */
export class CommandFailed extends Error {
  override readonly name = "CommandFailed";
}

export const connectionOptions = {
  "bootstrap-server": {
    value: "host:port,...",
    aliases: ["broker-list"],
    help: "The brokers to connect to. Default for `odradek NAME`: localhost:9092.",
  },
  "command-config": { value: "file", help: "A file of Java client properties: TLS, SASL, timeouts." },
} as const satisfies OptionSpecs;

/** For commands in which `--broker-list` names broker ids. */
export const connectionOptionsWithoutAlias = {
  ...connectionOptions,
  "bootstrap-server": { value: "host:port,...", help: connectionOptions["bootstrap-server"].help },
} as const satisfies OptionSpecs;

/** For the commands that had it before Kafka 4. `runTool` turns it into `--bootstrap-server`. */
export const zooKeeperOption = {
  zookeeper: {
    value: "host:port,...",
    conflicts: ["bootstrap-server"],
    extra: true,
    help: "Find the brokers at this ZooKeeper endpoint, as before Kafka 4.",
  },
} as const satisfies OptionSpecs;

export const controllerOption = {
  "bootstrap-controller": { value: "host:port,...", help: "The controllers to connect to, instead of brokers." },
} as const satisfies OptionSpecs;

/** `actions`: the flags with which the command has a result to print; none if it always has one. */
export function jsonOption(...actions: string[]): { readonly json: Pick<OptionSpec, "help" | "extra" | "onlyWith"> } {
  return { json: { help: "Print the result as JSON.", extra: true, ...(actions.length > 0 && { onlyWith: actions }) } };
}
