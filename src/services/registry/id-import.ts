/** Stores a version of another cluster's registry under its id, for a restore or a mirror. It needs no IMPORT mode. */
import type { Decision } from "./commands.ts";
import { RegistryError } from "./errors.ts";
import { contextRecord, type SchemaContent, schemaRecord } from "./records.ts";
import { requireWritable } from "./settings.ts";
import { type RegistryState, representative } from "./state.ts";
import { checkedSubject, contextOf, DEFAULT_CONTEXT } from "./subjects.ts";

export interface ImportCommand {
  readonly type: "import";
  readonly subject: string;
  readonly version: number;
  readonly id: number;
  /** As a registry has stored it. */
  readonly content: SchemaContent;
  readonly deleted: boolean;
}

/** The caller has compared the registries; this rejects what was registered since. @throws RegistryError */
export function importVersion(state: RegistryState, command: ImportCommand): Decision {
  const { version, id, content, deleted } = command;
  const subject = checkedSubject(command.subject);
  const context = contextOf(subject);
  const owner = representative(state.versionsOfId(id, context));
  const identityOf = ({ schemaType, schema, references }: SchemaContent) =>
    JSON.stringify([schemaType, schema, references.map((each) => [each.name, each.subject, each.version])]);
  if (owner !== undefined && identityOf(owner) !== identityOf(content)) {
    throw new RegistryError("idMismatch", `Schema id ${id} has just been given to another schema.`);
  }
  const taken = state.version(subject, version);
  if (taken?.id === id) return { records: [], result: null };
  if (taken !== undefined) {
    throw new RegistryError("idMismatch", `Version ${version} of subject ${subject} has just been registered.`);
  }
  requireWritable(state, subject);
  const { key, value } = schemaRecord(subject, version, id, content);
  const isNewContext = context !== DEFAULT_CONTEXT && !state.contexts.has(context);
  return {
    records: [...(isNewContext ? [contextRecord(context)] : []), { key, value: { ...value, deleted } }],
    result: null,
  };
}
