/** The changes that clients can ask for. Each is a function from the state to records and a response; no I/O. */
import { deleteSubject, deleteVersion, requireUnreferenced } from "./deletion.ts";
import { RegistryError } from "./errors.ts";
import { type ImportCommand, importVersion } from "./id-import.ts";
import type { Work } from "./parsing/jobs.ts";
import { clearSubjectRecord, contextRecord, type JsonObject, type StoredRecord, settingsRecord } from "./records.ts";
import { type RegisterCommand, register } from "./registration.ts";
import { aliasTarget, configOf, type Mode, modeOf, requireWritable, withoutAlias } from "./settings.ts";
import { isLive, type RegistryState, recordOf } from "./state.ts";
import { contextOf } from "./subjects.ts";

/** For config and mode the subject may also be `:.context:`, or "" for the global ones. */
export type Command =
  | RegisterCommand
  | ImportCommand
  | { readonly type: "deleteSubject"; readonly subject: string; readonly permanent: boolean }
  | { readonly type: "deleteVersion"; readonly subject: string; readonly version: number; readonly permanent: boolean }
  | { readonly type: "setConfig"; readonly subject: string; readonly changes: JsonObject }
  | { readonly type: "setMode"; readonly subject: string; readonly mode: Mode; readonly force: boolean }
  | { readonly type: "deleteConfig" | "deleteMode" | "deleteModes" | "deleteContext"; readonly subject: string };

export interface Decision<Result = unknown> {
  readonly records: readonly StoredRecord[];
  /** The body of the response. */
  readonly result: Result;
}

/** Whether a second attempt gives the same response if the first one was written after all. */
export const isIdempotent = ({ type }: Command): boolean => !type.startsWith("delete");

/** @throws RegistryError, SchemaError */
export function* decide(state: RegistryState, command: Command): Work<Decision> {
  const { subject } = command;
  switch (command.type) {
    case "register":
      return yield* register(state, command);
    case "import":
      return importVersion(state, command);
    case "deleteSubject":
      return deleteSubject(state, subject, command.permanent);
    case "deleteVersion":
      return deleteVersion(state, subject, command.version, command.permanent);
    case "setConfig":
      return setConfig(state, subject, command.changes);
    case "deleteConfig":
      requireWritable(state, subject);
      requireSameReferences(state, subject, null);
      return deleteSettings("CONFIG", subject, state.configs.get(subject), configOf(state, subject));
    case "setMode":
      return setMode(state, subject, command.mode, command.force);
    case "deleteMode":
      return deleteSettings("MODE", subject, state.modes.get(subject), { mode: modeOf(state, subject) });
    case "deleteModes": {
      const records = modesUnder(state, subject).map((each) => settingsRecord("MODE", each, null));
      return { records, result: state.modes.get(subject) ?? { mode: modeOf(state, subject) } };
    }
    case "deleteContext":
      return deleteContext(state, subject);
  }
}

function setConfig(state: RegistryState, subject: string, changes: JsonObject): Decision {
  requireWritable(state, subject);
  if (changes.alias !== undefined) requireSameReferences(state, subject, changes.alias);
  const { compatibilityLevel: compatibility, ...others } = withoutNulls(changes);
  const record = settingsRecord("CONFIG", subject, withoutNulls({ ...state.configs.get(subject), ...changes }));
  return { records: [record], result: { compatibility, ...others } };
}

/** Clients fetch a reference through its subject's alias, so a new alias would change what the referring ids mean. */
function requireSameReferences(state: RegistryState, subject: string, alias: unknown): void {
  if (aliasTarget(subject, alias) === withoutAlias(state, subject)) return;
  const [referrer] = state.versionsOf(subject).flatMap((each) => state.referrersOf(each));
  if (referrer === undefined) return;
  throw new RegistryError(
    "referenced",
    `The alias of subject ${subject} cannot change: version ${referrer.version} of ${referrer.subject} refers to that subject, and clients would decode id ${referrer.id} with another schema. Delete the referring schemas permanently first.`,
  );
}

const withoutNulls = (settings: JsonObject): JsonObject =>
  Object.fromEntries(Object.entries(settings).filter(([, value]) => value !== null));

/** The scopes in a context that have a mode of their own, the context among them. */
export function modesUnder(state: RegistryState, scope: string): string[] {
  return [...state.modes.keys()].filter((each) => contextOf(each) === contextOf(scope));
}

function deleteContext(state: RegistryState, scope: string): Decision {
  const context = contextOf(scope);
  if (state.versionsUnder(scope).length > 0) {
    throw new RegistryError(
      "contextNotEmpty",
      `Context ${context} is not empty: delete its subjects permanently first.`,
    );
  }
  if (!state.contexts.has(context)) return { records: [], result: null };
  requireWritable(state, scope);
  return { records: [{ key: contextRecord(context).key, value: null }], result: null };
}

/** An import starts from nothing, so soft-deleted versions are removed first. */
function setMode(state: RegistryState, subject: string, mode: Mode, force: boolean): Decision {
  const records = [settingsRecord("MODE", subject, { ...state.modes.get(subject), mode })];
  if (clearsSubjects(state, subject, mode, force)) {
    const versions = state.versionsUnder(subject);
    if (versions.some(isLive)) {
      const message = "Cannot import since found existing subjects. To import beside them, add force=true.";
      throw new RegistryError("notPermitted", message);
    }
    requireUnreferenced(state, versions, true);
    // CLEAR_SUBJECT alone would not last: compaction can remove the record that soft-deleted a version before it.
    const tombstones = versions.map((each) => ({ key: recordOf(each).key, value: null }));
    return { records: [...tombstones, clearSubjectRecord(subject), ...records], result: { mode } };
  }
  return { records, result: { mode } };
}

export function clearsSubjects(state: RegistryState, subject: string, mode: Mode, force: boolean): boolean {
  return mode === "IMPORT" && !force && modeOf(state, subject) !== "IMPORT";
}

function deleteSettings(
  keytype: "CONFIG" | "MODE",
  subject: string,
  own: JsonObject | undefined,
  effective: JsonObject,
): Decision {
  if (own !== undefined) return { records: [settingsRecord(keytype, subject, null)], result: own };
  if (subject === "") return { records: [], result: effective };
  throw new RegistryError("subjectNotFound", `Subject '${subject}' has no ${keytype.toLowerCase()} of its own.`);
}
