/** Finds the files that a JSON Schema refers to. A file is known by its location and its `$id`, and not by its name. */
import { existsSync, realpathSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { decodeText } from "../../../common/files/encoding.ts";
import { type Json, parseJson, printJson } from "../../../common/schemas/json-text.ts";
import { type Dependency, inReference, SchemaError } from "../../../common/schemas/schema.ts";
import type { ToolContext } from "../../frame/context.ts";

interface JsonFile {
  readonly path: string;
  readonly text: string;
}

const REFERENCE = /("\$ref"\s*:\s*")([^"#]+)/g;

export class JsonFiles {
  readonly #directories: readonly string[];
  readonly #context: ToolContext;
  /** The files that the user has named, by their `$id`. */
  readonly #named: Map<string | null, JsonFile[]>;

  constructor(named: readonly JsonFile[], directories: readonly string[], context: ToolContext) {
    this.#directories = directories;
    this.#context = context;
    this.#named = Map.groupBy(named, ({ text }) => idOf(text));
  }

  /** In the texts, each `$ref` to a file has its URL, which is also its name as a dependency. @throws SchemaError */
  linked(root: JsonFile): { text: string; dependencies: Dependency[] } {
    const files = new Map<string, JsonFile>();
    const byId = new Map<string, JsonFile>();
    const link = (file: JsonFile): string => {
      const id = idOf(file.text);
      const other = id === null ? file : byId.getOrInsert(id, file);
      if (other !== file && compact(other.text) !== compact(file.text))
        throw new SchemaError(`${other.path} and ${file.path} differ, but both have the $id ${id}`);
      return file.text.replace(REFERENCE, (all, start: string, reference: string) => {
        const found = this.#find(reference, file, id, root);
        if (found === null) return all;
        const url = pathToFileURL(realpathSync(this.#context.path(found.path))).href;
        files.getOrInsert(url, found);
        return start + url;
      });
    };
    const text = link(root);
    // The iterator also visits the files that `link` adds.
    const dependencies = Array.from(files, ([name, file]) => ({
      name,
      schema: inReference(file.path, () => link(file)),
    }));
    return { text, dependencies };
  }

  /** Null if it is no file. It may still be an `$id` inside a schema. Otherwise the parser reports it. */
  #find(reference: string, from: JsonFile, id: string | null, root: JsonFile): JsonFile | null {
    const uri = URL.parse(reference, id ?? undefined)?.href;
    const named = uri === undefined ? [] : (this.#named.get(uri) ?? []);
    if (named.length === 1) return named[0] as JsonFile;
    const directories = [dirname(from.path), dirname(root.path), ...this.#directories];
    // A URL stands for a file only if that has it as its `$id`.
    const isUrl = URL.canParse(reference);
    const names = isUrl ? endsOf(new URL(reference).pathname) : [reference];
    for (const path of directories.flatMap((directory) => names.map((name) => join(directory, name)))) {
      if (!existsSync(this.#context.path(path)) || !statSync(this.#context.path(path)).isFile()) continue;
      const text = this.#context.parseFile(path, decodeText);
      if (!isUrl || idOf(text) === uri) return { path, text };
    }
    return null;
  }
}

/** `/a/b.json` has `a/b.json` and `b.json`. */
const endsOf = (path: string): string[] => path.split("/").map((_, at, parts) => parts.slice(at).join("/"));

function documentOf(text: string): Json {
  try {
    return parseJson(text);
  } catch (cause) {
    // The parser of the schema reports it, with the file's name.
    if (cause instanceof SchemaError) return null;
    throw cause;
  }
}

const compact = (text: string): string => printJson(documentOf(text));

/** Null unless it is an absolute URI. */
function idOf(text: string): string | null {
  const document = documentOf(text);
  const id = document instanceof Map ? (document.get("$id") ?? document.get("id")) : undefined;
  return typeof id === "string" ? (URL.parse(id.replace(/#$/, ""))?.href ?? null) : null;
}
