/** The schema registry of the commands that read or write a topic's records: the one given, or else the cluster's. */
import { printable } from "../../../../base/printable.ts";
import type { Client } from "../../../client/client.ts";
import { type RecordPart, type SchemaKey, schemaKeyOf } from "../../../common/schemas/codec/framing.ts";
import type { RegistryClient } from "../../../common/schemas/codec/registry-client.ts";
import type { SchemaExport } from "../../../services/replay/export-schemas.ts";
import { type SchemaDecoders, schemaDecoders } from "../../../services/search/decode/schemas.ts";
import { clusterRegistry, openRegistry } from "../../frame/cluster-registry.ts";
import type { ToolContext } from "../../frame/context.ts";

export const registryOptions = {
  "schema-registry-url": {
    value: "url",
    help: "The registry with the Avro, Protobuf and JSON schemas. Default: the cluster's own.",
  },
  "schema-registry-config": { value: "file", help: "A file of schema.registry.* properties: URL, credentials, TLS." },
} as const;

export type RegistryValues = Readonly<Record<keyof typeof registryOptions, string | undefined>>;

/** Null if no registry is known. `mayBeEmpty`: the cluster's own counts although it has no schemas yet. */
export async function registryProperties(
  { "schema-registry-url": url, "schema-registry-config": file }: RegistryValues,
  context: ToolContext,
  connect: () => Promise<Client>,
  mayBeEmpty = false,
): Promise<Map<string, string> | null> {
  if (url !== undefined || file !== undefined) {
    const given = new Map(file === undefined ? [] : context.readProperties(file));
    return url === undefined ? given : given.set("schema.registry.url", url);
  }
  const named = await clusterRegistry(context);
  return named.size > 0 ? named : openRegistry(await connect(), mayBeEmpty);
}

export async function registryOf(...wanted: Parameters<typeof registryProperties>): Promise<RegistryClient | null> {
  const properties = await registryProperties(...wanted);
  return properties && (await import("../../frame/schema-registry-client.ts")).registryClientOf(properties, wanted[1]);
}

export interface TopicSchemas extends SchemaDecoders {
  /** Whether a schema has decoded a record, and is in no line yet. Until then, no line needs `withSchemas`. */
  hasNew(): boolean;
  /** The line of a record, with the schemas that no earlier line had. */
  withSchemas(line: string): Promise<string>;
}

export async function schemasOf(
  options: RegistryValues,
  context: ToolContext,
  connect: () => Promise<Client>,
): Promise<TopicSchemas> {
  const isGiven = (options["schema-registry-url"] ?? options["schema-registry-config"]) !== undefined;
  const open = () => registryOf(options, context, connect);
  // The cluster's registry is looked for at the first record with a schema, so a command that needs none cannot fail.
  let registry = isGiven ? await open() : undefined;
  const known = schemaDecoders(async () => {
    if (registry === undefined) registry = await open();
    return registry ?? { find: async () => null };
  });
  let hasWarned = false;
  const used = { key: new Set<SchemaKey>(), value: new Set<SchemaKey>() };
  let unexported: [RecordPart, SchemaKey][] = [];
  let exported: SchemaExport | undefined;
  return {
    ...known,
    hasNew: () => unexported.length > 0,
    async withSchemas(line) {
      const record = JSON.parse(line);
      const { SchemaExport } = await import("../../../services/replay/export-schemas.ts");
      const warn = (reason: string): void => context.warn(printable(`The lines lack a schema, because ${reason}.`));
      exported ??= new SchemaExport(registry as RegistryClient, record.topic, warn);
      const members = JSON.stringify((await exported.membersOf(record)) ?? {});
      unexported = unexported.filter(([part, key]) => !exported?.has(part, key));
      return members === "{}" ? line : `${line.slice(0, -1)},${members.slice(1)}`;
    },
    decode(record, part) {
      const decoded = registry === null ? null : known.decode(record, part);
      if (decoded !== null) {
        const key = schemaKeyOf(record, part) as SchemaKey;
        if (!used[part].has(key)) {
          used[part].add(key);
          unexported.push([part, key]);
        }
        return decoded;
      }
      // A filter that misses the decoded data would look like an empty result. A 64-bit number begins like a schema id.
      if (hasWarned || record[part]?.length === 8 || !schemaKeyOf(record, part)) return null;
      hasWarned = true;
      const where = `The ${part} at offset ${record.offset} of partition ${record.partition}`;
      const cause =
        registry === null
          ? ". To search and print it as JSON, pass --schema-registry-url."
          : ", but the registry has none that fits. Such records are taken as bytes.";
      context.warn(`${where} seems to have a schema${cause}`);
      return null;
    },
  };
}
