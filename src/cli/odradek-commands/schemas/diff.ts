/** odradek schemas diff: two versions of a subject, or a version and a file. */

import { printable } from "../../../../base/printable.ts";
import { UnusableSchemaError } from "../../../common/schemas/codec/payload-error.ts";
import { type NewSchema, type RegistryClient, subjectPath } from "../../../common/schemas/codec/registry-client.ts";
import { comparableText, type DiffLine, diffLines, hunksOf } from "../../../common/schemas/display.ts";
import { parseSchema } from "../../../common/schemas/parse.ts";
import type { RegisteredVersion } from "../../../common/schemas/registry-api.ts";
import { SchemaError, type SchemaType } from "../../../common/schemas/schema.ts";
import { CommandFailed, ToolError } from "../../frame/tool.ts";
import { fileOptions, schemaInFile, subcommand, versionOf } from "./common.ts";

const withFile = { needs: ["file"] } as const;

export const diff = subcommand({
  summary: "Print what changed between two versions, by default the last two, or between a version and a file.",
  operands: "SUBJECT [FROM] [TO]",
  options: {
    file: { value: "file", help: "Compare FROM, by default the latest version, with this schema." },
    type: { ...fileOptions.type, ...withFile },
    reference: { ...fileOptions.reference, ...withFile },
    normalize: { ...fileOptions.normalize, ...withFile },
  },
  async run(registry, options, context) {
    const [subject = "", from, to] = context.operands;
    const { file } = options;
    if (file !== undefined && to !== undefined) throw new ToolError("Give either TO or --file, not both.");
    const start = from ?? (file === undefined ? await secondLast(registry, subject) : "latest");
    const before = await versionOf(registry, subject, start);
    const after =
      file === undefined
        ? await versionOf(registry, subject, to ?? "latest")
        : await asNextVersion(
            registry,
            before,
            await schemaInFile(registry, subject, file, options, context),
            options.normalize,
          );
    const hunks = hunksOf(diffLines(comparableText(before), comparableText(after)));
    if (options.json) context.printJson({ subject, from: before.version, to: file ?? after.version, hunks });
    else if (hunks.length > 0) {
      const heading = [
        `--- ${subject} version ${before.version}`,
        `+++ ${file ?? `${subject} version ${after.version}`}`,
      ];
      context.print(printable([...heading, ...hunks.flatMap(unified)].join("\n")));
    }
    return 0;
  },
});

async function secondLast(registry: RegistryClient, subject: string): Promise<number> {
  const version = (await registry.request<number[]>("GET", `${subjectPath(subject)}/versions`)).at(-2);
  if (version === undefined) throw new CommandFailed(`${subject} has only one version; compare it with a --file.`);
  return version;
}

/** As the registry would store it: without comments and layout, and with the inherited metadata and rules. */
async function asNextVersion(
  registry: RegistryClient,
  before: RegisteredVersion,
  schema: NewSchema,
  normalize: boolean,
): Promise<RegisteredVersion> {
  try {
    const { dependencies } = await registry.withReferences(schema);
    const parsed = parseSchema(schema.schemaType as SchemaType, schema.schema, { dependencies });
    return {
      ...before,
      references: schema.references ?? [],
      schema: normalize ? parsed.normalized() : parsed.canonical,
    };
  } catch (cause) {
    throw cause instanceof SchemaError || cause instanceof UnusableSchemaError ? new ToolError(cause.message) : cause;
  }
}

function unified(hunk: readonly DiffLine[]): string[] {
  const range = (side: "before" | "after"): string => {
    const numbers = hunk.flatMap((line) => line[side] ?? []);
    return `${numbers[0] ?? 0},${numbers.length}`;
  };
  const lines = hunk.map(({ change, text }) => (change === null ? " " : change === "added" ? "+" : "-") + text);
  return [`@@ -${range("before")} +${range("after")} @@`, ...lines];
}
