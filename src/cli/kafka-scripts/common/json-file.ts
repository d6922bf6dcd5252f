/** The JSON input files of Kafka's tools: `{"version": 1, "partitions": [{…}, …]}`. */
import type { TopicPartition } from "../../../client/admin/topics.ts";
import { type JsonFile, type JsonPath, parseJsonFile } from "../../../common/files/json.ts";
import type { ToolContext } from "../../frame/context.ts";
import { CommandFailed } from "../../frame/tool.ts";

interface Source extends JsonFile {
  readonly name: string;
}

/** One object of the file's list. Its getters throw CommandFailed, naming the file, the line and the field. */
export class JsonEntry {
  readonly #fields: Readonly<Record<string, unknown>>;
  readonly #source: Source;
  readonly #path: JsonPath;

  constructor(fields: unknown, source: Source, path: JsonPath) {
    this.#fields = fields as Record<string, unknown>;
    this.#source = source;
    this.#path = path;
    if (typeof fields !== "object" || fields === null || Array.isArray(fields)) {
      throw new CommandFailed(`${this.place()} must be a JSON object.`);
    }
  }

  get names(): string[] {
    return Object.keys(this.#fields);
  }

  /** For a message about this object, or about one of its fields. */
  place(field?: string): string {
    const [list, index] = this.#path;
    const line = this.#source.lineOf(field !== undefined && this.has(field) ? [...this.#path, field] : this.#path);
    const entry = list === undefined ? "The document" : `Entry ${Number(index) + 1} of "${list}"`;
    return `${this.#source.name}, line ${line}: ${entry}`;
  }

  has(name: string): boolean {
    return this.#fields[name] !== undefined;
  }

  string(name: string): string {
    return this.#get(name, isString, "a string");
  }

  long(name: string): number {
    return this.#get(name, Number.isSafeInteger, "an integer below 2^53");
  }

  ints(name: string): number[] {
    return this.#get(name, (value) => Array.isArray(value) && value.every(isInt), "a list of integers");
  }

  strings(name: string): string[] {
    return this.#get(name, (value) => Array.isArray(value) && value.every(isString), "a list of strings");
  }

  entries(name: string): JsonEntry[] {
    const list = this.#get<unknown[]>(name, Array.isArray, "a list");
    return list.map((fields, index) => new JsonEntry(fields, this.#source, [...this.#path, name, index]));
  }

  topicPartition(): TopicPartition {
    return { topic: this.string("topic"), partition: this.#get("partition", isInt, "an integer") };
  }

  #get<T>(name: string, isValid: (value: unknown) => boolean, expected: string): T {
    if (!isValid(this.#fields[name])) throw new CommandFailed(`${this.place(name)} needs "${name}" as ${expected}.`);
    return this.#fields[name] as T;
  }
}

const isString = (value: unknown): boolean => typeof value === "string";
const isInt = (value: unknown): boolean => typeof value === "number" && value === (value | 0);

/** The fields of all these files: one file often serves several tools. */
const knownFields = new Set([
  "version",
  "partitions",
  "topics",
  "topic",
  "partition",
  "replicas",
  "log_dirs",
  "offset",
]);
const WARNINGS_MAX = 20;

export function readJsonList(context: ToolContext, path: string, list: string): JsonEntry[] {
  const source = { ...context.parseFile(path, parseJsonFile), name: path };
  const file = new JsonEntry(source.value, source, []);
  if (file.has("version") && file.long("version") !== 1) {
    throw new CommandFailed(`Not supported version field value ${file.long("version")}`);
  }
  const entries = file.entries(list);
  const unknown = new Map<string, JsonEntry>();
  for (const entry of [file, ...entries]) {
    for (const name of entry.names) if (!knownFields.has(name)) unknown.getOrInsert(name, entry);
  }
  for (const [name, entry] of [...unknown].slice(0, WARNINGS_MAX)) {
    context.warn(`${entry.place(name)} has the unknown field ${JSON.stringify(name)}, which is ignored.`);
  }
  return entries;
}
