/** How a command declares itself, and the options that commands share. */

import type { ToolContext } from "./context.ts";
import type { OptionSpec, OptionSpecs, OptionValues, Syntax } from "./options/syntax.ts";

export type { OptionSpec, OptionSpecs, OptionValues };

export interface Tool<Specs extends OptionSpecs = OptionSpecs> extends Syntax<Specs> {
  /** For a subcommand; a command's summary is in the registry. */
  readonly summary?: string;
  /** For a script that reports failures, other than ToolError, on standard output as Apache's does. */
  scriptFailure?(failure: Error): { readonly text: string; readonly exitCode: number };
  /** With `--zookeeper`, before the brokers are looked up. Resolves with true if it has done the work without them. */
  runWithoutBrokers?(options: OptionValues<Specs>, context: ToolContext): Promise<boolean>;
  /** Resolves with the exit code; nothing means 0. A thrown error is printed as one sentence, with exit code 1. */
  // biome-ignore lint/suspicious/noConfusingVoidType: most commands return nothing.
  run(options: OptionValues<Specs>, context: ToolContext): Promise<number | void>;
}

/** Its own options may stand before the subcommand; each subcommand declares them again. */
export interface ToolGroup extends Syntax {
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

export const leftOutEverywhere: Readonly<Record<string, string>> = {
  zookeeper: "Only the commands that list it have this flag; use --bootstrap-server with the address of a broker.",
};

export const connectionOptions = {
  "bootstrap-server": {
    value: "host:port,...",
    aliases: ["broker-list"],
    help: "The brokers to connect to. Default for `odradek NAME`: $ODRADEK_BOOTSTRAP_SERVER, or localhost:9092.",
  },
  "command-config": { value: "file", help: "A file of Java client properties: TLS, SASL, timeouts." },
  profile: {
    value: "name",
    conflicts: ["command-config"],
    extra: true,
    help: "Take the address and the client properties from ~/.config/odradek/profiles/NAME.properties.",
  },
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

/** A command in the registry. */
export interface ToolEntry {
  readonly summary: string;
  /** Kafka has no such script, so there is no bin/kafka-NAME.sh. */
  readonly own?: true;
  /** The name of its script, without `.sh`, where that is not kafka-NAME. */
  readonly script?: string;
  load(): Promise<{ readonly command: Tool | ToolGroup }>;
}
