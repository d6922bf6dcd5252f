/**
 * The schemas that an export carries. The first line that uses a schema has it as `keySchema` or `valueSchema`, with
 * all that it refers to. The console runs this too.
 */
import { resolveReferences, resolveReferencesAsync, type SchemaReference } from "../../common/schemas/references.ts";
import { contextPrefixOf, type WholeSchema } from "./meaning.ts";

/** A registry's HTTP API. Its errors have the response's `status`. */
export interface RegistryApi {
  request<Response>(method: string, path: string, body?: object): Promise<Response>;
}

export type RecordPart = "key" | "value";
export const RECORD_PARTS: readonly RecordPart[] = ["key", "value"];

/** A schema's id, or its GUID. */
export type SchemaKey = number | string;

export interface ExportedVersion {
  /** Some registries do not name these two in a lookup by id. */
  readonly subject?: string | undefined;
  readonly version?: number | undefined;
  readonly schemaType: string;
  readonly schema: string;
  readonly references?: readonly SchemaReference[] | undefined;
  readonly metadata?: unknown;
  readonly ruleSet?: unknown;
}

export interface ExportedSchema extends ExportedVersion {
  /** The versions that it refers to, directly or not. */
  readonly referenced?: readonly ExportedVersion[] | undefined;
}

export const statusOf = (failure: unknown): unknown => (failure as { status?: unknown }).status;

export const nullIfMissing = (failure: unknown): null => {
  if (statusOf(failure) === 404) return null;
  throw failure;
};

export const subjectPath = (subject: string): string => `/subjects/${encodeURIComponent(subject)}`;

export const keyText = (key: SchemaKey): string => `schema ${typeof key === "number" ? "id" : "GUID"} ${key}`;

/** A reference that names no context is in that of the schema which has it. */
function versionIn(response: ExportedVersion): ExportedVersion {
  const { subject, version, schemaType = "AVRO", schema, metadata, ruleSet } = response;
  const context = contextPrefixOf(subject ?? "");
  const references = response.references?.map((each) =>
    contextPrefixOf(each.subject) === "" ? { ...each, subject: context + each.subject } : each,
  );
  return { subject, version, schemaType, schema, references, metadata, ruleSet };
}

/** Null if it is not registered. `subject` is preferred if the schema has several. Rejects as the registry does. */
export async function fetchSchema(
  registry: RegistryApi,
  key: SchemaKey,
  subject: string,
): Promise<ExportedSchema | null> {
  const get = (path: string): Promise<ExportedVersion | null> =>
    registry.request<ExportedVersion>("GET", path).then(versionIn, nullIfMissing);
  const byId = `/schemas/ids/${key}?subject=${encodeURIComponent(subject)}`;
  const found = await get(typeof key === "number" ? byId : `/schemas/guids/${key}`);
  if (found === null) return null;
  const referenced: ExportedVersion[] = [];
  await resolveReferencesAsync(found.references ?? [], async ({ subject, version }) => {
    const each = await get(`${subjectPath(subject)}/versions/${version}?deleted=true`);
    if (each !== null) referenced.push({ ...each, subject, version });
    return each ?? undefined;
  });
  return referenced.length === 0 ? found : { ...found, referenced };
}

export const referencedBy = ({ referenced }: ExportedSchema, reference: SchemaReference): ExportedVersion | undefined =>
  referenced?.find(({ subject, version }) => subject === reference.subject && version === reference.version);

/** @throws SchemaError if it lacks a version that it refers to */
export function wholeOf(exported: ExportedSchema): WholeSchema {
  const { schemaType, schema, references = [] } = exported;
  return { schemaType, schema, dependencies: resolveReferences(references, (each) => referencedBy(exported, each)) };
}

/** For a member of a user's file. */
export function isExportedSchema(value: unknown): value is ExportedSchema {
  const isListOf = (list: unknown, test: (item: unknown) => boolean): boolean =>
    list === undefined || (Array.isArray(list) && list.every(test));
  const isReference = (item: unknown): boolean => {
    const { name, subject, version } = Object(item);
    return typeof name === "string" && typeof subject === "string" && Number.isInteger(version);
  };
  const isVersion = (item: unknown): boolean => {
    const { subject = "", version = 0, schemaType, schema, references } = Object(item);
    const hasTexts = [subject, schemaType, schema].every((each) => typeof each === "string");
    return hasTexts && Number.isInteger(version) && isListOf(references, isReference);
  };
  return isVersion(value) && isListOf((value as ExportedSchema).referenced, isVersion);
}
