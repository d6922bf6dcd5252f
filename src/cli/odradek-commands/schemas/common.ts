/** What the subcommands of `odradek schemas` share: the connection, operands, and schema files. */

import { decodeText } from "../../../common/files/encoding.ts";
import { type NewSchema, type RegistryClient, subjectPath } from "../../../common/schemas/codec/registry-client.ts";
import type { SchemaReference } from "../../../common/schemas/references.ts";
import type { RegisteredVersion } from "../../../common/schemas/registry-api.ts";
import { clusterRegistry, openRegistry } from "../../frame/cluster-registry.ts";
import type { ToolContext } from "../../frame/context.ts";
import { withConnectionDefaults } from "../../frame/profiles.ts";
import { asCommandFailure, registryClientOf } from "../../frame/schema-registry-client.ts";
import { jsonOption, type OptionSpecs, type OptionValues, type Tool, ToolError, tool } from "../../frame/tool.ts";

const URL_PROPERTY = "schema.registry.url";
const DEFAULT_URL = "http://localhost:8092";
const TYPE_BY_EXTENSION: Readonly<Record<string, string>> = { avsc: "AVRO", avro: "AVRO", proto: "PROTOBUF" };

export const registryOptions = {
  url: { value: "url", help: `The schema registry. Default: the file's ${URL_PROPERTY}, or ${DEFAULT_URL}.` },
  "command-config": { value: "file", help: `Client properties: ${URL_PROPERTY}, basic.auth.user.info, TLS.` },
  profile: { value: "name", conflicts: ["command-config"], help: "Take the client properties from this profile." },
  ...jsonOption(),
} as const satisfies OptionSpecs;

export const fileOptions = {
  type: {
    value: "format",
    choices: ["avro", "protobuf", "json"],
    help: "The file's format. Default: by .avsc or .proto, and otherwise the subject's.",
  },
  reference: { value: "name=subject:version", repeatable: true, help: "A schema that the file imports." },
  normalize: { help: "Normalize the schema." },
} as const satisfies OptionSpecs;

type Options<Specs extends OptionSpecs> = OptionValues<Specs & typeof registryOptions>;

/** `operands` is also their syntax: one in brackets is optional. */
export function subcommand<const Specs extends OptionSpecs>(declaration: {
  readonly summary: string;
  readonly operands?: string;
  readonly options: Specs;
  run(registry: RegistryClient, options: Options<Specs>, context: ToolContext): Promise<number>;
}): Tool {
  const names = declaration.operands?.split(" ") ?? [];
  return tool({
    ...declaration,
    options: { ...registryOptions, ...declaration.options },
    async run(options, context) {
      const { length } = context.operands;
      if (length > names.length || length < names.filter((name) => !name.startsWith("[")).length) {
        throw new ToolError(`Expected ${declaration.operands}, but got ${length} arguments.`);
      }
      const registry = await connect(options as OptionValues<typeof registryOptions>, context);
      return declaration.run(registry, options as Options<Specs>, context).catch(asCommandFailure);
    },
  });
}

export async function connect(
  options: OptionValues<typeof registryOptions>,
  context: ToolContext,
): Promise<RegistryClient> {
  // The URL stands in for the address, so that the environment's profile is not sent to another registry.
  const found = withConnectionDefaults({ ...options, "bootstrap-server": options.url }, context);
  const file = found["command-config"];
  const properties = new Map(file === undefined ? [] : context.readProperties(file));
  if (options.url === undefined) for (const entry of await clusterRegistry(context)) properties.set(...entry);
  if (options.url === undefined && file === undefined && found["bootstrap-server"] !== undefined) {
    const own = await openRegistry(await context.connect(context.connection), true);
    for (const entry of own ?? []) properties.set(...entry);
  }
  const url = options.url ?? properties.get(URL_PROPERTY);
  if (url === undefined && (found["bootstrap-server"] ?? properties.get("bootstrap.servers")) !== undefined) {
    throw new ToolError(
      `A cluster is configured, but not its registry: give --url, or set ${URL_PROPERTY} in ${file ?? "a profile"}.`,
    );
  }
  return registryClientOf(properties.set(URL_PROPERTY, url ?? DEFAULT_URL), context);
}

export function versionOperand(word: string): string {
  if (word === "latest" || /^[1-9]\d{0,9}$/.test(word)) return word;
  throw new ToolError(`A version is a number from 1, or latest, not '${word}'.`);
}

/** A version that is asked for by number may be soft-deleted. */
export function versionOf(
  registry: RegistryClient,
  subject: string,
  version: string | number,
): Promise<RegisteredVersion> {
  const word = versionOperand(String(version));
  return registry.request("GET", `${subjectPath(subject)}/versions/${word}?deleted=${word !== "latest"}`);
}

function referenceOf(word: string): SchemaReference {
  const [, name, subject, version] = /^([^=]+)=(.+):([1-9]\d{0,9})$/.exec(word) ?? [];
  if (name === undefined) throw new ToolError(`--reference must have the form NAME=SUBJECT:VERSION, not '${word}'.`);
  return { name, subject: subject!, version: Number(version) };
}

/** The path `-` is standard input. */
export async function schemaInFile(
  registry: RegistryClient,
  subject: string,
  path: string,
  options: OptionValues<typeof fileOptions>,
  context: ToolContext,
): Promise<NewSchema> {
  const references = options.reference.map(referenceOf);
  const schema =
    path === "-"
      ? decodeText(Buffer.concat(await Array.fromAsync(context.io.stdin())))
      : context.parseFile(path, decodeText);
  const extension = /\.(avsc|avro|proto)$/.exec(path.toLowerCase())?.[1] ?? "";
  const schemaType =
    options.type?.toUpperCase() ??
    TYPE_BY_EXTENSION[extension] ??
    (await registry.version(subject, "latest"))?.schemaType;
  if (schemaType === undefined)
    throw new ToolError(`Cannot tell the format of ${path}: give --type avro, protobuf or json.`);
  return { schemaType, schema, references };
}
