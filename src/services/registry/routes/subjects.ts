/** The routes under /subjects and /compatibility. */
import { mayReadVersion, requireRight } from "../access.ts";
import { type Candidate, candidateOf } from "../candidate.ts";
import { type Command, decide } from "../commands.ts";
import { propertyOf } from "../contracts.ts";
import { versionToDelete } from "../deletion.ts";
import { schemaNotFound, subjectNotFound, versionNotFound } from "../errors.ts";
import { LATEST, type SchemaRequest, schemaRequestOf } from "../schema-request.ts";
import { withoutAlias } from "../settings.ts";
import { isDeleted, isLive, type StoredVersion } from "../state.ts";
import { contextOf, DEFAULT_CONTEXT, qualified } from "../subjects.ts";
import { requireUnused } from "../usage/retained.ts";
import type { Call } from "./call.ts";
import { textOf, viewOf } from "./formats.ts";
import { selectSubjects } from "./listing.ts";

export const subjectHandlers = {
  async subjects(call: Call) {
    await call.catchUp();
    const [isOnlyDeleted, hasDeleted] = [call.flag("deletedOnly"), call.flag("deleted")];
    const wants = (versions: readonly StoredVersion[]): boolean =>
      isOnlyDeleted ? versions.every(isDeleted) : hasDeleted || versions.some(isLive);
    const prefix = call.text("subjectPrefix") ?? (call.context === DEFAULT_CONTEXT ? ":*:" : "");
    return call.page(await call.run(selectSubjects(call, prefix, wants))).values();
  },

  async versions(call: Call) {
    await call.catchUp();
    const isOnlyDeleted = call.flag("deletedOnly");
    const versions = versionsOf(call, call.subject("read"), isOnlyDeleted || call.flag("deleted"));
    return call
      .page(isOnlyDeleted ? versions.filter(isDeleted) : versions)
      .map(({ version, deleted }) => (deleted && call.flag("deletedAsNegative") ? -version : version));
  },

  version: async (call: Call) => viewOf(call, await readableVersion(call)),

  versionText: async (call: Call) => textOf(call, await readableVersion(call)),

  async referrers(call: Call) {
    await call.catchUp();
    const referrers = call.state.referrersOf(versionOf(call, call.subject("read"), true));
    const listed = call.flag("deleted") ? referrers : referrers.filter(isLive);
    const ids = listed.filter((each) => call.mayRead(each.subject)).map(({ id }) => id);
    return call.page([...new Set(ids)].sort((a, b) => a - b));
  },

  async withMetadata(call: Call) {
    await call.catchUp();
    const [keys, values] = [call.texts("key"), call.texts("value")];
    const fits = (each: StoredVersion): boolean =>
      keys.every((key, at) => propertyOf(each, key) === (values[at] ?? null));
    const found = versionsOf(call, call.subject("read"), call.flag("deleted")).findLast(fits);
    if (found === undefined) throw schemaNotFound();
    return viewOf(call, found);
  },

  async lookUp(call: Call) {
    await call.catchUp();
    const subject = call.subject("read");
    const hasDeleted = call.flag("deleted");
    const versions = versionsOf(call, subject, hasDeleted);
    const found = await call.registry.run((await candidateIn(call, subject)).find(versions));
    if (found === undefined) throw schemaNotFound();
    return viewOf(call, found);
  },

  async compatibility(call: Call) {
    await call.catchUp();
    call.requireCurrent();
    const subject = call.subject("read");
    const candidate = await candidateIn(call, subject);
    const isAgainstOne = call.params.version !== undefined;
    const isFirst = isAgainstOne && call.version === LATEST && call.state.latest(subject) === undefined;
    const versions = isFirst ? [] : isAgainstOne ? [versionOf(call, subject, false)] : undefined;
    const messages = await call.registry.run(candidate.incompatibilities(versions));
    return { is_compatible: messages.length === 0, ...(call.flag("verbose") && { messages }) };
  },

  async register(call: Call) {
    await call.catchUp();
    const subject = call.subject("register");
    const registered = await call.registry.findOrRegister(subject, requestOf(call, subject), call.flag("normalize"));
    if (!call.text("format")) return registered;
    await call.catchUp();
    const stored = call.state.version(subject, registered.version);
    return stored === undefined ? registered : { ...registered, schema: await textOf(call, stored) };
  },

  async deleteSubject(call: Call) {
    await call.catchUp();
    const subject = call.subject("delete");
    const command = { type: "deleteSubject", subject, permanent: call.flag("permanent") } as const;
    return write(call, command, call.state.versionsOf(subject));
  },

  async deleteVersion(call: Call) {
    await call.catchUp();
    const subject = call.subject("delete");
    const permanent = call.flag("permanent");
    const stored = versionToDelete(call.state, subject, call.version, permanent);
    return write(call, { type: "deleteVersion", subject, version: stored.version, permanent }, [stored]);
  },
};

async function write(call: Call, command: Command & { permanent: boolean }, versions: readonly StoredVersion[]) {
  if (command.permanent && !call.flag("force")) {
    call.requireCurrent();
    await call.registry.run(decide(call.state, command)); // an invalid request gets its own error, without a scan
    await requireUnused(call.registry, call.session, versions);
  }
  return call.registry.write(command);
}

/** Never empty. @throws RegistryError */
function versionsOf({ state }: Call, subject: string, hasDeleted: boolean): readonly StoredVersion[] {
  const versions = state.versionsOf(subject).filter((each) => hasDeleted || isLive(each));
  if (versions.length === 0) throw subjectNotFound(subject);
  return versions;
}

/** @throws RegistryError */
function versionOf(call: Call, subject: string, hasDeleted: boolean): StoredVersion {
  const { version } = call;
  const versions = versionsOf(call, subject, hasDeleted);
  const found = version === LATEST ? versions.at(-1) : versions.find((each) => each.version === version);
  if (found === undefined) throw versionNotFound(version);
  return found;
}

async function readableVersion(call: Call): Promise<StoredVersion> {
  await call.catchUp();
  const { state, session, version } = call;
  const subject = withoutAlias(state, call.scope);
  const stored = state.version(subject, version);
  if (stored === undefined || !mayReadVersion(session, state, stored)) requireRight(session, "read", subject);
  return versionOf(call, subject, call.flag("deleted"));
}

/** A reference shows the caller what it refers to, so the caller must be able to read that. */
function requestOf(call: Call, subject: string): SchemaRequest {
  const { state, session } = call;
  const request = schemaRequestOf(call.body);
  for (const reference of request.references) {
    const target = qualified(reference.subject, contextOf(subject));
    const stored = state.version(target, reference.version);
    if (stored === undefined || !mayReadVersion(session, state, stored)) requireRight(session, "read", target);
  }
  return request;
}

const candidateIn = (call: Call, subject: string): Promise<Candidate> =>
  call.registry.run(candidateOf(call.state, subject, requestOf(call, subject), call.flag("normalize")));
