/** Writes the manifests of a table's next snapshot. It merges small manifests, so that their number stays small. */
import { randomInt } from "node:crypto";
import { assert } from "../../../../../base/assert.ts";
import { nameOf } from "../catalog/files.ts";
import {
  Content,
  type Entry,
  type Manifest,
  Status,
  type TableFile,
  writeManifest,
  writeManifestList,
} from "../format/manifests.ts";
import {
  applyUpdate,
  currentSchemaOf,
  type Properties,
  type Snapshot,
  type TableMetadata,
  type Update,
} from "../format/metadata.ts";
import { HIDDEN_LIST, NO_HIDDEN_LIST, REBUILD, rebuildIn, withHiddenSchema } from "./rebuild-state.ts";
import { propertyUpdatesOf, splitState } from "./state.ts";
import type { Attempt, ManifestEntries, Table } from "./table.ts";

export interface SnapshotChanges {
  readonly operation: "append" | "overwrite" | "delete" | "replace";
  readonly added?: readonly TableFile[];
  /** Paths. */
  readonly removed?: ReadonlySet<string>;
  /** The whole state of the table: see `stateOf`. */
  readonly state: Properties;
  /** Updates of the schema that are committed with the snapshot. */
  readonly schemaUpdates?: readonly Update[];
  /** The snapshot has no files but the added ones. */
  readonly startsEmpty?: boolean;
}

const MANIFEST_ENTRIES_MAX = 1_000;
const SMALL_MANIFESTS_MAX = 8;

const kindOf = ({ content, specId }: TableFile): string => `${Math.min(content, 1)} ${specId}`;

/** During a rebuild, the changes apply to the hidden version, and the snapshot that readers see keeps its files. */
export async function nextSnapshot(table: Table, changes: SnapshotChanges): Promise<Required<Attempt>> {
  const { added = [], removed = new Set(), schemaUpdates = [], startsEmpty = false } = changes;
  const rebuild = rebuildIn(changes.state);
  const hiddenSchema = rebuild?.hiddenSchema ?? null;
  assert(startsEmpty || table.isHidden === (hiddenSchema !== null), "only a rebuild's start and end switch versions");
  const metadata = schemaUpdates.reduce(applyUpdate, withHiddenSchema(table.publishedMetadata, hiddenSchema));
  const parent = table.snapshot;
  const before = startsEmpty ? [] : (await table.manifests()).filter(({ entries }) => entries.length > 0);
  const live = before.flatMap(({ entries }) => entries.map(({ file }) => file));
  const gone = live.filter(({ path }) => removed.has(path));
  const addedPaths = new Set(added.map(({ path }) => path));
  assert(new Set(gone.map(({ path }) => path)).size === removed.size, "a snapshot removes only live files");
  assert(addedPaths.size === added.length, "a snapshot adds a file once");
  assert(!live.some(({ path }) => addedPaths.has(path)), "a snapshot adds no file that the table has");
  assert(
    added.every(({ rows }) => rows > 0),
    "a snapshot adds no empty file",
  );
  const snapshot = newSnapshot(table, hiddenSchema === null ? metadata : table.publishedMetadata);
  const [id, sequence] = [snapshot["snapshot-id"], metadata["last-sequence-number"] + 1];

  const rewritten = manifestsToRewrite(before, removed);
  const entries: Entry[] = [
    ...added.map((file) => ({ status: Status.ADDED, snapshotId: id, sequence, fileSequence: sequence, file })),
    ...[...rewritten]
      .flatMap((each) => each.entries)
      .map((entry) =>
        removed.has(entry.file.path)
          ? { ...entry, status: Status.DELETED, snapshotId: id }
          : { ...entry, status: Status.EXISTING },
      ),
  ];
  const written = await writeManifests(table, metadata, snapshot, entries);
  // The files of the version that a rebuild replaces have the partition types of the old schema.
  const replaced = startsEmpty && hiddenSchema === null ? await publishedEntriesOf(table) : [];
  const deletions = replaced.map((entry) => ({ ...entry, status: Status.DELETED, snapshotId: id }));
  written.push(...(await writeManifests(table, table.publishedMetadata, snapshot, deletions)));
  const kept = before.filter((each) => !rewritten.has(each)).map(({ manifest }) => manifest);
  const manifests = [...written, ...kept];
  const files = [snapshot["manifest-list"], ...written.map((manifest) => manifest.manifest_path)];
  if (hiddenSchema === null) {
    const old = replaced.map(({ file }) => file);
    const summary = { operation: changes.operation, ...countsOf([...live, ...old], added, [...gone, ...old]) };
    const updates = await writeSnapshot(table, { ...snapshot, summary }, manifests, changes.state);
    return { updates: [...schemaUpdates, ...updates], files };
  }

  const hiddenList = manifests.length === 0 ? null : table.newLocation("metadata", "-hidden.avro");
  if (hiddenList !== null) await table.files.write(hiddenList, writeManifestList(snapshot, manifests, {}));
  const state = {
    ...changes.state,
    [REBUILD]: JSON.stringify({ ...rebuild, hiddenSchema: currentSchemaOf(metadata) }),
    [HIDDEN_LIST]: hiddenList === null ? NO_HIDDEN_LIST : nameOf(hiddenList),
  };
  const summary = { operation: "append", ...totalsOf(parent) };
  const updates = await writeSnapshot(table, { ...snapshot, summary }, await liveManifestsOf(table, parent), state);
  return { updates, files: hiddenList === null ? files : [...files, hiddenList] };
}

/** Ends a rebuild without publishing it. The hidden files are removed when the snapshots that name them expire. */
export async function withoutHiddenVersion(table: Table, state: Properties): Promise<Attempt> {
  const snapshot = {
    ...newSnapshot(table, table.publishedMetadata),
    summary: { operation: "append", ...totalsOf(table.snapshot) },
  };
  const manifests = await liveManifestsOf(table, table.snapshot);
  const updates = await writeSnapshot(table, snapshot, manifests, { ...state, [HIDDEN_LIST]: NO_HIDDEN_LIST });
  return { updates, files: [snapshot["manifest-list"]] };
}

function newSnapshot(table: Table, metadata: TableMetadata): Snapshot {
  const parent = table.snapshot;
  return {
    "snapshot-id": randomInt(1, 2 ** 48),
    ...(parent && { "parent-snapshot-id": parent["snapshot-id"] }),
    "sequence-number": metadata["last-sequence-number"] + 1,
    "timestamp-ms": Math.max(Date.now(), metadata["last-updated-ms"]),
    "manifest-list": table.newLocation("metadata", "-snap.avro"),
    "schema-id": metadata["current-schema-id"],
  };
}

async function writeManifests(
  table: Table,
  metadata: TableMetadata,
  snapshot: Snapshot,
  entries: readonly Entry[],
): Promise<Manifest[]> {
  const written: Manifest[] = [];
  for (const ofKind of Map.groupBy(entries, ({ file }) => kindOf(file)).values()) {
    for (let at = 0; at < ofKind.length; at += MANIFEST_ENTRIES_MAX) {
      const part = ofKind.slice(at, at + MANIFEST_ENTRIES_MAX);
      const path = table.newLocation("metadata", "-m.avro");
      const { manifest, chunks } = writeManifest(metadata, snapshot, path, part);
      await table.files.write(path, chunks);
      table.remember(
        path,
        part.filter(({ status }) => status !== Status.DELETED),
      );
      written.push(manifest);
    }
  }
  return written;
}

/** Writes the manifest list, and returns the updates that make the snapshot, with the state, the current one. */
async function writeSnapshot(
  table: Table,
  withoutState: Snapshot,
  manifests: readonly Manifest[],
  state: Properties,
): Promise<Update[]> {
  const { summary, header } = splitState(state);
  const snapshot = { ...withoutState, summary: { ...withoutState.summary, ...summary } };
  const id = snapshot["snapshot-id"];
  await table.files.write(snapshot["manifest-list"], writeManifestList(snapshot, manifests, header));
  return [
    { action: "add-snapshot", snapshot },
    // The update replaces the branch's settings for retention, so it repeats them.
    { ...table.metadata.refs?.main, action: "set-snapshot-ref", "ref-name": "main", type: "branch", "snapshot-id": id },
    ...propertyUpdatesOf(table, snapshot, state),
  ];
}

/** Leaves out the manifests that only record removed files. */
async function liveManifestsOf(table: Table, snapshot: Snapshot | undefined): Promise<Manifest[]> {
  const manifests = snapshot === undefined ? [] : await table.manifestsOf(snapshot);
  return manifests.filter((each) => each.added_files_count !== 0 || each.existing_files_count !== 0);
}

async function publishedEntriesOf(table: Table): Promise<Entry[]> {
  const entries: (readonly Entry[])[] = [];
  for (const manifest of await liveManifestsOf(table, table.snapshot))
    entries.push(await table.entriesOf(manifest, table.publishedMetadata));
  return entries.flat();
}

function totalsOf(snapshot: Snapshot | undefined): Properties {
  if (snapshot === undefined) return countsOf([], [], []);
  return Object.fromEntries(Object.entries(snapshot.summary ?? {}).filter(([name]) => name.startsWith("total-")));
}

function manifestsToRewrite(manifests: readonly ManifestEntries[], removed: ReadonlySet<string>): Set<ManifestEntries> {
  const small = manifests.filter(({ entries }) => entries.length < MANIFEST_ENTRIES_MAX / 2);
  const kinds = Map.groupBy(small, ({ entries }) => kindOf((entries[0] as Entry).file));
  return new Set([
    ...manifests.filter(({ entries }) => entries.some(({ file }) => removed.has(file.path))),
    ...[...kinds.values()].filter((ofKind) => ofKind.length >= SMALL_MANIFESTS_MAX).flat(),
  ]);
}

/** The standard fields of a summary, from which engines estimate a table's size. */
function countsOf(live: readonly TableFile[], added: readonly TableFile[], gone: readonly TableFile[]): Properties {
  const rowsOf = (content: number) => (file: TableFile) => (file.content === content ? file.rows : 0);
  const measures: readonly (readonly [name: string, loss: string, measure: (file: TableFile) => number])[] = [
    ["data-files", "deleted", (file) => Number(file.content === Content.DATA)],
    ["delete-files", "removed", (file) => Number(file.content !== Content.DATA)],
    ["records", "deleted", rowsOf(Content.DATA)],
    ["position-deletes", "removed", rowsOf(Content.POSITION_DELETES)],
    ["equality-deletes", "removed", rowsOf(Content.EQUALITY_DELETES)],
    ["files-size", "removed", (file) => file.sizeBytes],
  ];
  const counts: Record<string, string> = {};
  for (const [name, loss, measure] of measures) {
    const sum = (files: readonly TableFile[]): number => files.reduce((total, file) => total + measure(file), 0);
    if (sum(added) > 0) counts[`added-${name}`] = `${sum(added)}`;
    if (sum(gone) > 0) counts[`${loss}-${name}`] = `${sum(gone)}`;
    counts[`total-${name}`] = `${sum(live) + sum(added) - sum(gone)}`;
  }
  return counts;
}
