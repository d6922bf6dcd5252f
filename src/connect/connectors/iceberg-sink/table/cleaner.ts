/** Expires snapshots, and deletes unreferenced files. If it cannot read every snapshot, it deletes nothing. */
import { RetriableError } from "../../../api/errors.ts";
import { nameOf } from "../catalog/files.ts";
import { ancestorsOf, currentSchemaOf, numberProperty, type Snapshot, type TableMetadata } from "../format/metadata.ts";
import { findPath } from "../format/types.ts";
import { isKeyLogFile, keyLogFilesOf, neededKeyLogFiles } from "./key-log-files.ts";
import { CREATED_BY, DEFAULT_RETENTION, isMaintainedByCatalog } from "./properties.ts";
import { hiddenListIn } from "./rebuild-state.ts";
import type { Table } from "./table.ts";

/** A younger file may belong to a commit in progress. */
export const ORPHAN_AGE_MS = 24 * 3_600_000;
/** Iceberg's default. */
const SNAPSHOT_AGE_MS = 5 * 24 * 3_600_000;
/** Expiry is a commit of its own, so it waits until it is worth one. */
const EXPIRED_SNAPSHOTS_MIN = 10;
const UNUSED_SCHEMAS_MIN = 10;
const [MAX_AGE, MIN_SNAPSHOTS] = ["history.expire.max-snapshot-age-ms", "history.expire.min-snapshots-to-keep"];

/** Those of the main branch that are too old. Tags and other branches keep their snapshots. */
export function expiredSnapshots(metadata: TableMetadata, nowMs: number): Snapshot[] {
  const main = metadata.refs?.main as Readonly<Record<string, number | undefined>> | undefined;
  const isOwn = metadata.properties?.[CREATED_BY] !== undefined;
  // The sink cannot put its defaults into the properties of such a table.
  const defaults =
    isOwn && isMaintainedByCatalog(metadata) ? DEFAULT_RETENTION : { ageMs: SNAPSHOT_AGE_MS, keptMin: 1 };
  const ageMs = main?.["max-snapshot-age-ms"] ?? numberProperty(metadata, MAX_AGE, defaults.ageMs);
  const keptMin = main?.["min-snapshots-to-keep"] ?? numberProperty(metadata, MIN_SNAPSHOTS, defaults.keptMin);
  const ancestors = ancestorsOf(metadata);
  const kept = new Set(ancestors.slice(0, Math.max(keptMin, 1)));
  const surplus = new Set(isOwn && ageMs === DEFAULT_RETENTION.ageMs ? ancestors.slice(DEFAULT_RETENTION.keptMax) : []);
  for (const [name, { type, "snapshot-id": id }] of Object.entries(metadata.refs ?? {})) {
    if (name === "main") continue;
    for (const snapshot of ancestorsOf(metadata, id).slice(0, type === "tag" ? 1 : undefined)) kept.add(snapshot);
  }
  return (metadata.snapshots ?? []).filter(
    (each) => !kept.has(each) && (each["timestamp-ms"] <= nowMs - ageMs || surplus.has(each)),
  );
}

/** The versions of the schema that no snapshot has. */
function unusedSchemaIds({ publishedMetadata: metadata }: Table): number[] {
  const schema = currentSchemaOf(metadata);
  const { schemas, snapshots = [], refs = {}, "partition-specs": specs } = metadata;
  const hasColumn = (id: number): boolean => findPath(schema, (path) => path.at(-1)?.id === id) !== null;
  // An old spec can need the type of a column that was dropped, and a commit is not checked against other branches.
  if (!specs.every(({ fields }) => fields.every((field) => hasColumn(field["source-id"])))) return [];
  if (Object.entries(refs).some(([name, { type }]) => name !== "main" && type === "branch")) return [];
  const used = new Set([schema["schema-id"], ...snapshots.map((snapshot) => snapshot["schema-id"])]);
  return schemas.map((each) => each["schema-id"]).filter((id) => !used.has(id));
}

export class Cleaner {
  readonly #table: Table;
  /** The paths in each manifest list and manifest of the snapshots, which never change. */
  readonly #contents = new Map<string, readonly string[]>();
  #canRemoveSchemas = true;

  constructor(table: Table) {
    this.#table = table;
  }

  get #isEnabled(): boolean {
    return this.#table.metadata.properties?.["gc.enabled"]?.toLowerCase() !== "false";
  }

  async expireSnapshots(nowMs: number): Promise<void> {
    const table = this.#table;
    if (!this.#isEnabled || expiredSnapshots(table.metadata, nowMs).length < EXPIRED_SNAPSHOTS_MIN) return;
    let candidates = new Set<string>();
    await table.commit(async () => {
      const expired = expiredSnapshots(table.metadata, nowMs);
      if (!isMaintainedByCatalog(table.metadata)) {
        candidates = await this.#filesOf(expired);
        for (const name of keyLogFilesOf(expired)) candidates.add(`${table.directoryOf("metadata")}/${name}`);
      }
      const ids = expired.map((snapshot) => snapshot["snapshot-id"]);
      return ids.length === 0 ? null : { updates: [{ action: "remove-snapshots", "snapshot-ids": ids }] };
    });
    if (candidates.size > 0) await this.#deleteUnreferenced(candidates);
  }

  /** Each version of the schema is whole, so the metadata would grow with the square of the columns that are added. */
  async removeSchemas(): Promise<void> {
    const table = this.#table;
    if (!this.#canRemoveSchemas || table.metadata.schemas.length <= UNUSED_SCHEMAS_MIN) return;
    if (unusedSchemaIds(table).length < UNUSED_SCHEMAS_MIN) return;
    try {
      await table.commit(() => {
        const ids = unusedSchemaIds(table);
        return ids.length === 0 ? null : { updates: [{ action: "remove-schemas", "schema-ids": ids }] };
      });
    } catch (failure) {
      if (failure instanceof RetriableError) throw failure;
      // Catalogs that are older than Iceberg 1.8 do not know this update.
      this.#canRemoveSchemas = false;
    }
  }

  /**
   * Only files that the sink itself has named are considered: others may share the directories. `confirm` gets the
   * old files that the table does not need, and returns those to delete.
   */
  async removeOrphans(nowMs: number, confirm?: (orphans: string[]) => string[]): Promise<void> {
    const table = this.#table;
    if (!this.#isEnabled || isMaintainedByCatalog(table.metadata)) return;
    const own = new RegExp(
      `^(?:${RegExp.escape(table.filePrefix)}(\\d+)-[\\da-f]{16}[-.]|\\.(\\d+)-[\\da-f-]{36}\\.tmp$)`,
    );
    const candidates: string[] = [];
    for (const directory of [table.directoryOf("data"), table.directoryOf("metadata")]) {
      for (const name of await table.files.list(directory)) {
        const parts = own.exec(name);
        if (parts !== null && Number(parts[1] ?? parts[2]) <= nowMs - ORPHAN_AGE_MS)
          candidates.push(`${directory}/${name}`);
      }
    }
    if (candidates.length === 0) return;
    await table.refresh();
    await this.#deleteUnreferenced(candidates, confirm);
  }

  async #deleteUnreferenced(
    candidates: Iterable<string>,
    confirm = (paths: string[]): string[] => paths,
  ): Promise<void> {
    const referenced = await this.#filesOf(this.#table.metadata.snapshots ?? []);
    // The snapshot that wrote the current hidden list may have expired, after commits of another engine.
    const { hiddenList } = this.#table;
    if (hiddenList !== null) await this.#addFilesOf(hiddenList, referenced);
    for (const path of this.#contents.keys()) if (!referenced.has(path)) this.#contents.delete(path);
    // By name, because writers spell one location differently, such as s3:// and s3a://.
    const names = new Set(referenced.values().map(nameOf));
    const isNeeded = neededKeyLogFiles(this.#table.metadata);
    const unreferenced = [...candidates].filter((path) => {
      const name = nameOf(path);
      return !(isKeyLogFile(name) ? isNeeded(name) : names.has(name));
    });
    for (const path of confirm(unreferenced)) await this.#table.files.delete(path);
  }

  /** Includes the hidden files that the snapshots had during a rebuild. */
  async #filesOf(snapshots: readonly Snapshot[]): Promise<Set<string>> {
    const table = this.#table;
    const paths = new Set<string>();
    for (const { "manifest-list": list, summary } of snapshots) {
      await this.#addFilesOf(list, paths);
      const hidden = hiddenListIn(summary);
      if (hidden !== null) await this.#addFilesOf(`${table.directoryOf("metadata")}/${hidden}`, paths, true);
    }
    return paths;
  }

  /** `mayBeGone`: no snapshot refers to the list, so another engine may have removed it, or its manifests, as orphans. */
  async #addFilesOf(list: string, paths: Set<string>, mayBeGone = false): Promise<void> {
    const [table, contents] = [this.#table, this.#contents];
    const isGone = async (path: string): Promise<boolean> => mayBeGone && (await table.files.find(path, 0, 1)) === null;
    if (!contents.get(list)?.every((manifest) => contents.has(manifest))) {
      const manifests = (await isGone(list)) ? [] : await table.manifestsOf({ "manifest-list": list });
      for (const manifest of manifests.filter((each) => !contents.has(each.manifest_path))) {
        const path = manifest.manifest_path;
        contents.set(path, (await isGone(path)) ? [] : await table.pathsIn(manifest));
      }
      contents.set(
        list,
        manifests.map((manifest) => manifest.manifest_path),
      );
    }
    paths.add(list);
    for (const manifest of contents.get(list) as string[]) {
      if (paths.has(manifest)) continue;
      paths.add(manifest);
      for (const path of contents.get(manifest) as string[]) paths.add(path);
    }
  }
}
