/** Parses schema files, each with the other files that it uses. */
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { decodeText } from "../../../common/files/encoding.ts";
import { printAvro } from "../../../common/schemas/avro/print.ts";
import type { NewSchema } from "../../../common/schemas/codec/registry-client.ts";
import { type ParsedSchema, parseSchema } from "../../../common/schemas/parse.ts";
import { type Dependency, SchemaError, type SchemaType } from "../../../common/schemas/schema.ts";
import type { ToolContext } from "../../frame/context.ts";
import { CommandFailed, ToolError } from "../../frame/tool.ts";
import { JsonFiles } from "./json-files.ts";

const TYPE_BY_EXTENSION: Readonly<Record<string, SchemaType>> = {
  avsc: "AVRO",
  avro: "AVRO",
  proto: "PROTOBUF",
  json: "JSON",
};
const PROTOBUF_IMPORT = /\bimport\s+(?:public\s+|weak\s+)?["']([^"']+)["']/g;

export interface FileSettings {
  /** Default: by each file's extension. */
  readonly type: SchemaType | undefined;
  /** Where imports are looked for, after the directory of the file itself. */
  readonly directories: readonly string[];
}

interface SchemaFile {
  readonly path: string;
  readonly type: SchemaType;
  readonly text: string;
}

export interface ParsedFile {
  readonly schema: ParsedSchema;
  /** Null if it needs references, whose subjects only a registry knows. */
  readonly definition: NewSchema | null;
}

/** In the order of `paths`. */
export function parseFiles(paths: readonly string[], settings: FileSettings, context: ToolContext): ParsedFile[] {
  const files = paths.map((path): SchemaFile => {
    const type = settings.type ?? TYPE_BY_EXTENSION[/\.(avsc|avro|proto|json)$/.exec(path.toLowerCase())?.[1] ?? ""];
    if (type === undefined)
      throw new ToolError(`Cannot tell the format of ${path}: give --type avro, protobuf or json.`);
    return { path, type, text: context.parseFile(path, decodeText) };
  });
  const avro = avroDependencies(files.filter(({ type }) => type === "AVRO"));
  const json = new JsonFiles(
    files.filter(({ type }) => type === "JSON"),
    settings.directories,
    context,
  );
  return files.map((file) => {
    try {
      const { text, dependencies } =
        file.type === "JSON"
          ? json.linked(file)
          : {
              text: file.text,
              dependencies: file.type === "AVRO" ? (avro.get(file) ?? []) : protobufImports(file, settings, context),
            };
      const schema = parseSchema(file.type, text, { dependencies });
      // Avro can have the types of other files in its own text.
      const whole =
        dependencies.length === 0
          ? file.text.replaceAll("\r\n", "\n")
          : schema.type === "AVRO"
            ? printAvro(schema.root, new Set(), "as-written")
            : null;
      return { schema, definition: whole === null ? null : { schemaType: file.type, schema: whole } };
    } catch (cause) {
      throw cause instanceof SchemaError ? new CommandFailed(`${file.path}: ${cause.message}`) : cause;
    }
  });
}

/** An import that is no file may be built in. Otherwise the parser reports it. */
function protobufImports(root: SchemaFile, { directories }: FileSettings, context: ToolContext): Dependency[] {
  const seen = new Map<string, { path: string; schema: string }>();
  const importsOf = (path: string, text: string): Dependency[] =>
    [...text.matchAll(PROTOBUF_IMPORT)].flatMap(([, name = ""]) => {
      const candidates = [dirname(path), dirname(root.path), ...directories].map((each) => join(each, name));
      const found = candidates.find((each) => existsSync(context.path(each)));
      if (found === undefined) return [];
      const [schema, earlier] = [context.parseFile(found, decodeText), seen.get(name)];
      if (earlier?.schema === schema) return [];
      if (earlier !== undefined) {
        throw new SchemaError(
          `The import "${name}" is both ${earlier.path} and ${found}. Import them by paths that differ.`,
        );
      }
      seen.set(name, { path: found, schema });
      return [...importsOf(found, schema), { name, schema }];
    });
  return importsOf(root.path, root.text);
}

/** Avro has no imports. A file that is not valid alone gets those of the other files whose type it names. */
function avroDependencies(files: readonly SchemaFile[]): Map<SchemaFile, Dependency[]> {
  const result = new Map<SchemaFile, Dependency[]>();
  const valid = new Map<SchemaFile, { typeName: string; withOwn: Dependency[] }>();
  for (let count = -1; count < valid.size;) {
    count = valid.size;
    for (const file of files.filter((each) => !valid.has(each))) {
      const named = [...valid.values()].filter(({ typeName }) =>
        [".", '"'].some((each) => file.text.includes(`${each}${typeName}"`)),
      );
      for (const dependencies of [[], [...new Set(named.flatMap(({ withOwn }) => withOwn))]]) {
        result.set(file, dependencies);
        const name = nameIfValid(file.text, dependencies);
        if (name === null) continue;
        const withOwn = [...dependencies, { name: file.path, schema: file.text }];
        valid.set(file, { typeName: name.slice(name.lastIndexOf(".") + 1), withOwn });
        break;
      }
    }
  }
  return result;
}

function nameIfValid(text: string, dependencies: readonly Dependency[]): string | null {
  try {
    return parseSchema("AVRO", text, { dependencies }).name;
  } catch (cause) {
    if (cause instanceof SchemaError) return null;
    throw cause;
  }
}
