/** Soft and permanent deletes. A permanent delete must follow a soft one. */
import type { Decision } from "./commands.ts";
import { RegistryError, subjectNotFound, versionNotFound } from "./errors.ts";
import { deleteSubjectRecord, type StoredRecord, settingsRecord } from "./records.ts";
import { LATEST } from "./schema-request.ts";
import { requireWritable } from "./settings.ts";
import { isLive, type RegistryState, recordOf, type StoredVersion } from "./state.ts";

/** @throws RegistryError */
export function deleteSubject(state: RegistryState, subject: string, permanent: boolean): Decision<number[]> {
  requireWritable(state, subject);
  const versions = state.versionsOf(subject);
  const last = versions.at(-1);
  if (last === undefined) throw subjectNotFound(subject);
  const live = versions.filter(isLive);
  if (permanent && live.length > 0) {
    const message = `Subject '${subject}' was not deleted first before being permanently deleted`;
    throw new RegistryError("subjectNotSoftDeleted", message);
  }
  if (!permanent && live.length === 0) {
    const message = `Subject '${subject}' was soft deleted. Set permanent=true to delete permanently`;
    throw new RegistryError("subjectSoftDeleted", message);
  }
  const deleted = permanent ? versions : live;
  requireUnreferenced(state, deleted, permanent);
  // The record covers soft-deleted versions too, because compaction keeps only a subject's last one.
  const records = permanent ? tombstones(state, subject, versions) : [deleteSubjectRecord(subject, last.version)];
  return { records, result: deleted.map(({ version }) => version) };
}

/** @throws RegistryError */
export function deleteVersion(
  state: RegistryState,
  subject: string,
  number: number,
  permanent: boolean,
): Decision<number> {
  requireWritable(state, subject);
  const stored = versionToDelete(state, subject, number, permanent);
  const { version } = stored;
  const { key, value } = recordOf(stored);
  if (permanent && !stored.deleted) {
    const message = `Subject '${subject}' Version ${version} was not deleted first before being permanently deleted`;
    throw new RegistryError("versionNotSoftDeleted", message);
  }
  if (!permanent && stored.deleted) {
    const message = `Subject '${subject}' Version ${version} was soft deleted. Set permanent=true to delete permanently`;
    throw new RegistryError("versionSoftDeleted", message);
  }
  requireUnreferenced(state, [stored], permanent);
  const records = permanent ? tombstones(state, subject, [stored]) : [{ key, value: { ...value, deleted: true } }];
  return { records, result: version };
}

/** @throws RegistryError */
export function versionToDelete(
  state: RegistryState,
  subject: string,
  number: number,
  permanent: boolean,
): StoredVersion {
  const versions = state.versionsOf(subject);
  const latest = permanent ? versions.at(-1) : state.latest(subject);
  const stored = number === LATEST ? latest : state.version(subject, number);
  if (stored !== undefined) return stored;
  throw latest === undefined ? subjectNotFound(subject) : versionNotFound(number);
}

/**
 * A soft-deleted schema still resolves by its id, so it keeps the versions that it refers to from a permanent delete.
 * Otherwise another schema could take the number of such a version, and the id would decode old records differently.
 * @throws RegistryError
 */
export function requireUnreferenced(
  state: RegistryState,
  versions: readonly StoredVersion[],
  permanent: boolean,
): void {
  const together = new Set(versions);
  for (const stored of versions) {
    const referrers = state.referrersOf(stored).filter((each) => !together.has(each));
    const hasLive = referrers.some(isLive);
    if (!hasLive && !(permanent && referrers.length > 0)) continue;
    const path = `/subjects/${encodeURIComponent(stored.subject)}/versions/${stored.version}/referencedby`;
    const advice = hasLive
      ? `see ${path}`
      : `they are soft-deleted, and must be deleted permanently first; see ${path}?deleted=true`;
    const message = `One or more references exist to version ${stored.version} of subject '${stored.subject}'; ${advice}.`;
    throw new RegistryError("referenced", message);
  }
}

/** A subject's config and mode end with its last version. */
function tombstones(state: RegistryState, subject: string, versions: readonly StoredVersion[]): StoredRecord[] {
  const records: StoredRecord[] = versions.map((each) => ({ key: recordOf(each).key, value: null }));
  if (versions.length < state.versionsOf(subject).length) return records;
  if (state.modes.has(subject)) records.push(settingsRecord("MODE", subject, null));
  if (state.configs.has(subject)) records.push(settingsRecord("CONFIG", subject, null));
  return records;
}
