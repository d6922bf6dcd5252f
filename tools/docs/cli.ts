/** docs/generated/cli.md: the commands and their flags, from their declarations. */

import { tools } from "../../src/cli/command-list.ts";
import { describeOption, flagSyntax } from "../../src/cli/frame/help.ts";
import type { OptionSpecs, Tool, ToolGroup } from "../../src/cli/frame/tool.ts";
import { leftOutEverywhere, type ToolEntry } from "../../src/cli/frame/tool.ts";
import { code, page, table } from "./markdown.ts";

const commands = await Promise.all(
  Object.entries(tools).map(async ([name, entry]) => ({ name, entry, declared: (await entry.load()).command })),
);

export function cliDocument(): string {
  const leftOut = [
    ...Object.entries(leftOutEverywhere).map(([flag, reason]) => ["all", code(`--${flag}`), reason]),
    ...commands.flatMap(({ name, declared }) =>
      Object.entries(declared.leftOut ?? {}).map(([flag, reason]) => [name, code(`--${flag}`), reason]),
    ),
  ];
  return page(
    "# Command reference",
    "Every command also takes `--help` and `--version`. † marks what Apache Kafka does not have. `odradek start --help` covers `start`, `verify` and `storage`. See [the command line](../cli.md) for an introduction.",
    table(
      ["Command", "Purpose"],
      commands.map(({ name, entry }) => [`[${name}](#${name})${entry.own ? " †" : ""}`, entry.summary]),
    ),
    "## Flags that are left out",
    table(["Command", "Flag", "Reason"], leftOut),
    ...commands.flatMap(({ name, entry, declared }) => section(name, entry, declared)),
  );
}

function section(name: string, { summary }: ToolEntry, declared: Tool | ToolGroup): string[] {
  if (!("subcommands" in declared)) {
    const usage = declared.operands === undefined ? "" : ` Arguments: ${code(declared.operands)}.`;
    return [`## ${name}`, `${summary}${usage}`, ...flagTable(declared.options)];
  }
  const subsections = Object.entries(declared.subcommands).flatMap(([word, subcommand]) => {
    const own = Object.entries(subcommand.options).filter(([flag, spec]) => spec !== declared.options[flag]);
    return [`### ${name} ${word}`, subcommand.summary ?? "", ...flagTable(Object.fromEntries(own))];
  });
  return [`## ${name}`, summary, ...flagTable(declared.options), ...subsections];
}

function flagTable(options: OptionSpecs): string[] {
  const rows = Object.entries(options).map(([name, spec]) => [
    `${code(flagSyntax(name, spec))}${spec.extra ? " †" : ""}`,
    describeOption(spec),
  ]);
  return rows.length === 0 ? [] : [table(["Flag", "Meaning"], rows)];
}
