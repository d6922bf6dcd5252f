/** docs/generated/connectors.md: the settings that the built-in connectors declare. */

import type { Setting, Settings } from "../../src/connect/api/settings.ts";
import { builtInConnectors } from "../../src/connect/plugins/built-in-connectors.ts";
import {
  commonSettings,
  deadLetterSettings,
  errorSettings,
  sinkSettings,
  sourceSettings,
} from "../../src/connect/worker/config/common-settings.ts";
import { code, page, table } from "./markdown.ts";

function defaultOf({ default: value }: Setting): string {
  if (value === undefined) return "required";
  const text = value === null ? "" : String(value);
  return text === "" ? "" : code(text.trim() === "" ? JSON.stringify(text) : text);
}

function meaningOf({ doc, oneOf }: Setting): string {
  const values = oneOf?.filter((value) => value !== "").map(code);
  // A text such as schema.* or <topic> is not Markdown.
  const text = doc.replace(/[\\*<[]|(?<![A-Za-z\d])_/g, "\\$&");
  return values === undefined ? text : `${text} One of ${values.join(", ")}.`;
}

function tableOf(settings: Settings): string {
  const rows = Object.entries(settings)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, setting]) => [code(name), setting.type, defaultOf(setting), meaningOf(setting)]);
  return table(["Setting", "Type", "Default", "Meaning"], rows);
}

export async function connectorsDocument(): Promise<string> {
  // Classes with the same settings share a section.
  const classesByTable = new Map<string, string[]>();
  for (const [className, load] of Object.entries(builtInConnectors)) {
    classesByTable.getOrInsert(tableOf((await load()).default.settings), []).push(className);
  }
  const sections = [...classesByTable].flatMap(([settings, [first, ...others]]) => [
    `## ${first}`,
    ...(others.length === 0 ? [] : [`Also ${others.map(code).join(" and ")}.`]),
    settings,
  ]);
  return page(
    "# Connector settings",
    "Every setting of the built-in connectors, by `connector.class`. [Configuring connectors](../connect/tasks.md) says " +
      "how to set them.",
    "## Every connector",
    tableOf({ ...commonSettings, ...errorSettings }),
    "## Every source",
    tableOf(sourceSettings),
    "## Every sink",
    tableOf({ ...sinkSettings, ...deadLetterSettings }),
    ...sections,
  );
}
