/** Registers a schema under a subject: finds it, or gives it an id and a version. */
import { type Candidate, candidateOf } from "./candidate.ts";
import type { Decision } from "./commands.ts";
import { RegistryError } from "./errors.ts";
import { guidOf } from "./guid.ts";
import type { Work } from "./parsing/jobs.ts";
import { contextRecord, type SchemaContent, type StoredRecord, schemaRecord } from "./records.ts";
import { INT32_MAX, invalidSchema, LATEST, type SchemaRequest } from "./schema-request.ts";
import { configOf, modeOf, requireWritable, withoutAlias } from "./settings.ts";
import { isLive, type RegistryState, recordOf, representative, type StoredVersion } from "./state.ts";
import { contextOf, DEFAULT_CONTEXT, qualified } from "./subjects.ts";
import { contentView } from "./views.ts";

export interface RegisterCommand {
  readonly type: "register";
  readonly subject: string;
  readonly request: SchemaRequest;
  readonly normalize: boolean;
}

export interface Registered {
  readonly id: number;
  readonly version: number;
  readonly guid: string;
}

const notPermitted = (message: string): RegistryError => new RegistryError("notPermitted", message);

const registered = ({ id, version, guid, ...content }: Registered & SchemaContent): Registered => ({
  id,
  version,
  guid,
  ...contentView(content),
});

/** Needs no write, so any broker can answer it in any mode. @throws RegistryError, SchemaError */
export function* findRegistered(
  state: RegistryState,
  { subject, request, normalize }: RegisterCommand,
  given?: Candidate,
): Work<Registered | undefined> {
  const candidate = given ?? (yield* candidateOf(state, subject, request, normalize));
  const live = state.versionsOf(subject).filter(isLive);
  const eligible = (request.version === LATEST ? live.slice(-1) : live).filter(
    ({ id, version }) => (request.id ?? id) === id && [undefined, LATEST, version].includes(request.version),
  );
  const found = yield* candidate.find(eligible);
  return found && registered(found);
}

/** @throws RegistryError, SchemaError */
export function* register(state: RegistryState, command: RegisterCommand): Work<Decision<Registered>> {
  const { subject, request, normalize } = command;
  const candidate = yield* candidateOf(state, subject, request, normalize);
  const existing = yield* findRegistered(state, command, candidate);
  if (existing !== undefined) return { records: [], result: existing };
  requireWritable(state, subject);
  const context = contextOf(subject);
  requireNoAliases(state, candidate.content, context);
  const versions = state.versionsOf(subject);
  const version =
    request.version === undefined || request.version === LATEST ? state.nextVersion(subject) : request.version;
  if (version > INT32_MAX) throw notPermitted(`Subject ${subject} has no versions left.`);
  const guid = guidOf(candidate.content);
  const isImport = modeOf(state, subject) === "IMPORT";
  if (!isImport) yield* checkNewVersion(state, command, candidate, version);
  const id = yield* isImport ? importedId(state, command, candidate, version) : idFor(state, candidate, guid, context);
  const records: StoredRecord[] = [];
  if (context !== DEFAULT_CONTEXT && !state.contexts.has(context)) records.push(contextRecord(context));
  // The new version takes the place of soft-deleted ones with the same id, unless a reference names them.
  const isReplaced = (old: StoredVersion): boolean =>
    old.deleted && old.id === id && old.version < version && state.referrersOf(old).length === 0;
  for (const old of versions.filter(isReplaced)) records.push({ key: recordOf(old).key, value: null });
  const { key, value } = schemaRecord(subject, version, id, candidate.content);
  records.push({ key: state.version(subject, version)?.unusual?.key ?? key, value });
  return { records, result: registered({ id, version, guid, ...candidate.content }) };
}

/** Clients fetch a reference through its subject's alias, but the registry resolves it in the subject itself. */
function requireNoAliases(state: RegistryState, { references }: SchemaContent, context: string): void {
  for (const reference of references) {
    const subject = qualified(reference.subject, context);
    const target = withoutAlias(state, subject);
    if (target !== subject) throw invalidSchema(`it refers to ${subject}, which is an alias. Refer to ${target}.`);
  }
}

function* checkNewVersion(
  state: RegistryState,
  { subject, request }: RegisterCommand,
  candidate: Candidate,
  version: number,
): Work<void> {
  const nextVersion = state.nextVersion(subject);
  if (request.id !== undefined) throw notPermitted(`Subject ${subject} is not in import mode, so it takes no id.`);
  if (version !== nextVersion) {
    throw invalidSchema(`version ${version} is not the subject's next version, which is ${nextVersion}.`);
  }
  const reasons = yield* candidate.incompatibilities();
  if (reasons.length === 0) return;
  const { compatibilityLevel: level } = configOf(state, subject);
  throw new RegistryError(
    "incompatible",
    `Schema being registered is incompatible with an earlier schema for subject "${subject}" (${level}). ${reasons.join(" ")}`,
  );
}

/** One schema has one id in its context, whatever its subjects. */
function* idFor(state: RegistryState, candidate: Candidate, guid: string, context: string): Work<number> {
  const isOwner = (each: StoredVersion): boolean => state.versionsOfId(each.id, context)[0]?.schema === each.schema;
  for (const each of state.versionsOfGuid(guid)) {
    const isEligible = each.guid === guid && each.context === context && isOwner(each);
    if (isEligible && (yield* candidate.equals(each))) return each.id;
  }
  const id = (state.highestIds.get(context) ?? 0) + 1;
  if (id > INT32_MAX) throw notPermitted(`Context ${context} has no ids left: the highest is ${INT32_MAX}.`);
  return id;
}

function* importedId(
  state: RegistryState,
  { subject, request: { id } }: RegisterCommand,
  candidate: Candidate,
  version: number,
): Work<number> {
  if (id === undefined) throw notPermitted(`Subject ${subject} is in import mode, so a schema needs an id.`);
  const owner = representative(state.versionsOfId(id, contextOf(subject)));
  if (owner !== undefined && !(yield* candidate.equals(owner))) {
    throw notPermitted(`Overwrite new schema with id ${id} is not permitted: it belongs to another schema.`);
  }
  const taken = state.version(subject, version);
  if (taken === undefined || taken.id === id) return id;
  const message = `Version ${version} of subject ${subject} is already registered with id ${taken.id}.`;
  throw new RegistryError((yield* candidate.equals(taken)) ? "idMismatch" : "notPermitted", message);
}
