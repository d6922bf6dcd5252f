/** The subcommands of `odradek schemas` that show what the registry has. */

import { printable } from "../../../../base/printable.ts";
import { subjectPath } from "../../../common/schemas/codec/registry-client.ts";
import { readableSchema } from "../../../common/schemas/display.ts";
import type { RegisteredVersion, SchemaUse, SubjectUsage, TopicUsage } from "../../../common/schemas/registry-api.ts";
import type { ToolContext } from "../../frame/context.ts";
import { ToolError } from "../../frame/tool.ts";
import { printTable } from "../common/print-table.ts";
import { subcommand, versionOf } from "./common.ts";

const deleted = { help: "Include what is soft-deleted." } as const;

/** Counts that are too low must not pass for the truth in a script. */
function exitCodeOfScan({ complete, reason }: SubjectUsage | TopicUsage, context: ToolContext): number {
  if (!complete) context.printError(`Error: The counts are incomplete. ${printable(reason ?? "")}`);
  return complete ? 0 : 1;
}

export const list = subcommand({
  summary: "Print the subjects.",
  options: { prefix: { value: "text", help: "Only the subjects that start with it." }, deleted },
  async run(registry, options, context) {
    const prefix = options.prefix === undefined ? "" : `&subjectPrefix=${encodeURIComponent(options.prefix)}`;
    const subjects = await registry.request<string[]>("GET", `/subjects?deleted=${options.deleted}${prefix}`);
    if (options.json) context.printJson(subjects);
    else for (const subject of subjects) context.print(printable(subject));
    return 0;
  },
});

export const show = subcommand({
  summary: "Print a version of a subject, by default the latest, or the schema with an id.",
  operands: "[SUBJECT] [VERSION]",
  options: { id: { value: "id", type: "int", help: "The schema's id. A subject then only selects the context." } },
  async run(registry, { id, json }, context) {
    const [subject, version] = context.operands;
    if (id === undefined ? subject === undefined : version !== undefined) {
      throw new ToolError("Give a subject and optionally its version, or --id.");
    }
    const query = subject === undefined ? "" : `?subject=${encodeURIComponent(subject)}`;
    const found =
      id === undefined
        ? await versionOf(registry, subject!, version ?? "latest")
        : { ...(await registry.request<RegisteredVersion>("GET", `/schemas/ids/${id}${query}`)), id };
    if (json) context.printJson(found);
    else context.print(printable(readableSchema(found.schema)));
    return 0;
  },
});

export const versions = subcommand({
  summary: "Print the versions of a subject.",
  operands: "SUBJECT",
  options: { deleted, usage: { help: "Add the topics whose retained records use each version." } },
  async run(registry, options, context) {
    const subject = context.operands[0]!;
    const numbers = await registry.request<number[]>(
      "GET",
      `${subjectPath(subject)}/versions?deleted=${options.deleted}`,
    );
    const usage = options.usage ? await registry.request<SubjectUsage>("GET", `${subjectPath(subject)}/usage`) : null;
    const rows: (RegisteredVersion & Partial<SubjectUsage["versions"][number]>)[] = [];
    for (const number of numbers) {
      rows.push({
        ...(await versionOf(registry, subject, number)),
        ...usage?.versions.find(({ version }) => version === number),
      });
    }
    if (options.json) context.printJson(rows);
    else {
      type Row = (typeof rows)[number];
      const cells = {
        VERSION: (row: Row) => `${row.version}${row.deleted ? " (deleted)" : ""}`,
        ID: (row: Row) => row.id,
        FORMAT: (row: Row) => row.schemaType ?? "AVRO",
        REGISTERED: ({ ts }: Row) => ts && new Date(ts).toISOString(),
        ...(usage && {
          RECORDS: (row: Row) => row.topics?.map(({ topic, records }) => `${topic}:${records}`).join(",") || null,
        }),
      };
      printTable(context, cells, rows);
    }
    return usage === null ? 0 : exitCodeOfScan(usage, context);
  },
});

export const usage = subcommand({
  summary: "Print the schemas that the retained records of a topic use.",
  operands: "TOPIC",
  options: {},
  async run(registry, options, context) {
    const found = await registry.request<TopicUsage>(
      "GET",
      `/schemas/usage?topic=${encodeURIComponent(context.operands[0]!)}`,
    );
    const cells = {
      FIELD: (use: SchemaUse) => use.field,
      ID: (use: SchemaUse) => use.id ?? use.guid,
      RECORDS: (use: SchemaUse) => use.records,
      VERSIONS: (use: SchemaUse) =>
        use.versions.map(({ subject, version }) => `${subject}:${version}`).join(",") || null,
    };
    if (options.json) context.printJson(found);
    else printTable(context, cells, found.schemas);
    return exitCodeOfScan(found, context);
  },
});
