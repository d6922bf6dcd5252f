/** odradek schemas types: TypeScript types from schema files and from the registry's subjects. */
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { basename, dirname } from "node:path";
import { compareText } from "../../../../base/compare-text.ts";
import { messageOf } from "../../../../base/message-of.ts";
import { printable } from "../../../../base/printable.ts";
import { UnusableSchemaError } from "../../../common/schemas/codec/payload-error.ts";
import type { RegistryClient } from "../../../common/schemas/codec/registry-client.ts";
import { parseSchema } from "../../../common/schemas/parse.ts";
import { isSchemaType, SchemaError, type SchemaType } from "../../../common/schemas/schema.ts";
import { GENERATED_HEADER, type TypedSource, typeScriptModule } from "../../../common/schemas/typescript/module.ts";
import type { ToolContext } from "../../frame/context.ts";
import { asCommandFailure } from "../../frame/schema-registry-client.ts";
import { CommandFailed, ToolError, tool } from "../../frame/tool.ts";
import { connect, fileOptions, registryOptions } from "./common.ts";
import { parseFiles } from "./schema-files.ts";

/** Any other failure is 1, so that a CI job can tell a verdict from an outage. */
const EXIT_OUTDATED = 2;

export const types = tool({
  summary: "Write the TypeScript types of schema files or subjects, as a typed topic decodes their values.",
  operands: "[FILE...]",
  options: {
    ...registryOptions,
    subject: {
      value: "name[:version]",
      repeatable: true,
      help: "A subject of the registry. Default version: the latest.",
    },
    all: { help: "The latest version of every subject." },
    type: { ...fileOptions.type, help: "The files' format. Default: by .avsc, .proto or .json." },
    include: { value: "directory", repeatable: true, help: "Where to look for the files that a file imports." },
    output: { value: "file", help: "The file to write. Default: standard output." },
    check: { help: `Write nothing, and exit with ${EXIT_OUTDATED} if the file of --output is missing or out of date.` },
    "import-from": { value: "package", help: "The package that the types take Decimal from. Default: odradek/client." },
  },
  async run(options, context) {
    const { output, check, subject, all } = options;
    const paths = [...new Set(context.operands)];
    if (paths.length + subject.length === 0 && !all) throw new ToolError("Give schema files, --subject or --all.");
    if (check && output === undefined) throw new ToolError("--check needs --output, the file to compare with.");
    const settings = {
      type: options.type?.toUpperCase() as SchemaType | undefined,
      directories: [...options.include, "."],
    };
    try {
      const sources = parseFiles(paths, settings, context).map(
        ({ schema, definition }, index): TypedSource => ({
          name: basename(paths[index]!).replace(/(\.schema)?\.\w+$/, ""),
          isSubject: false,
          schema,
          definition,
        }),
      );
      if (all || subject.length > 0) {
        sources.push(...(await subjectSources(await connect(options, context), subject, all).catch(asCommandFailure)));
      }
      // The order of a shell's glob differs between machines.
      sources.sort((a, b) => compareText(a.name, b.name) || compareText(a.schema.canonical, b.schema.canonical));
      // A declaration file can have no values.
      const written = /\.d\.[cm]?ts$/.test(output ?? "")
        ? sources.map((each) => ({ ...each, definition: null }))
        : sources;
      const text = typeScriptModule(written, options["import-from"] ?? "odradek/client");
      if (output !== undefined) return save(text, output, check, options.json, context);
      if (options.json) context.printJson({ text });
      else context.print(text.trimEnd());
      return 0;
    } catch (cause) {
      if (!(cause instanceof SchemaError || cause instanceof UnusableSchemaError)) throw cause;
      throw new CommandFailed(printable(cause.message));
    }
  },
});

async function subjectSources(
  registry: RegistryClient,
  words: readonly string[],
  all: boolean,
): Promise<TypedSource[]> {
  const chosen = words.map((word): [string, number | "latest"] => {
    const [, subject, version] = /^(.+):([1-9]\d{0,9}|latest)$/.exec(word) ?? [];
    return [subject ?? word, version === undefined || version === "latest" ? "latest" : Number(version)];
  });
  for (const subject of all ? await registry.request<string[]>("GET", "/subjects") : []) {
    if (!chosen.some(([name]) => name === subject)) chosen.push([subject, "latest"]);
  }
  const sources: TypedSource[] = [];
  for (const [name, version] of chosen) {
    const found = await registry.definition(name, version);
    const which = printable(version === "latest" ? `The subject ${name}` : `Version ${version} of the subject ${name}`);
    if (found === null) throw new CommandFailed(`${which} is not registered.`);
    const { schemaType, schema, references } = found;
    const { dependencies } = await registry.withReferences(found);
    if (!isSchemaType(schemaType)) throw new CommandFailed(`${which} has the unknown format ${printable(schemaType)}.`);
    const parsed = parseSchema(schemaType, schema, { dependencies, lenient: true });
    sources.push({ name, isSubject: true, schema: parsed, definition: { schemaType, schema, references } });
  }
  return sources;
}

function save(text: string, output: string, onlyChecks: boolean, asJson: boolean, context: ToolContext): number {
  const path = context.path(output);
  // Git may check a file out with Windows's line ends.
  const before = existsSync(path) ? context.readFile(output).toString().replaceAll("\r\n", "\n") : "";
  const isCurrent = before === text;
  if (!isCurrent && !onlyChecks) {
    if (before !== "" && !before.startsWith(GENERATED_HEADER)) {
      throw new CommandFailed(
        `${output} was not written by this command: choose another --output, or delete the file.`,
      );
    }
    try {
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, text);
    } catch (cause) {
      throw new CommandFailed(`Cannot write ${output}: ${messageOf(cause)}`);
    }
  }
  const isOutdated = onlyChecks && !isCurrent;
  if (asJson) context.printJson({ output, isUpToDate: !isOutdated, wasWritten: !isCurrent && !onlyChecks });
  else if (isOutdated)
    context.print(`${output} is ${before === "" ? "missing" : "out of date"}: run this command without --check.`);
  else context.print(isCurrent ? `${output} is up to date.` : `Wrote ${output}.`);
  return isOutdated ? EXIT_OUTDATED : 0;
}
