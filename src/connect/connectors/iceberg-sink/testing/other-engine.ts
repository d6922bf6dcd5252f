/** What other engines and catalogs do to a table. They know nothing of the sink's state. */
import type { Catalog, LoadedTable } from "../catalog/catalog.ts";
import type { TableFile } from "../format/manifests.ts";
import { ancestorsOf, currentIdOf } from "../format/metadata.ts";
import type { Row } from "../format/types.ts";
import { DataFiles } from "../table/data-files.ts";
import { liveRowGroups } from "../table/live-rows.ts";
import { nextSnapshot } from "../table/snapshots.ts";
import type { Table } from "../table/table.ts";

export async function liveRowsOf(table: Table): Promise<Row[]> {
  return (await Array.fromAsync(liveRowGroups(table))).flat();
}

/** After a rollback to before a rebuild, the rows may lack a key column. An engine's rewrite then fails. */
export async function isRewritable(table: Table): Promise<boolean> {
  const { fields } = table.schema;
  return (await liveRowsOf(table)).every((row) => fields.every(({ required }, at) => !required || row[at] !== null));
}

/** Puts all rows into new files in another order, expires every older snapshot, and deletes the old files at once. */
export async function rewriteAndExpire(table: Table): Promise<void> {
  const [old, manifests] = [await table.liveFiles(), await table.manifests()];
  const expired = table.metadata.snapshots ?? [];
  const output = new DataFiles(table);
  for (const row of (await liveRowsOf(table)).reverse()) output.add(row);
  const added: TableFile[] = [];
  await output.store((file) => added.push(file));
  const removed = new Set(old.map(({ path }) => path));
  await table.commit(async () => {
    const { updates } = await nextSnapshot(table, { operation: "replace", added, removed, state: {} });
    const ids = expired.map((snapshot) => snapshot["snapshot-id"]);
    return { updates: [...updates, { action: "remove-snapshots", "snapshot-ids": ids }] };
  });
  const metadataFiles = manifests
    .filter(({ entries }) => entries.length > 0)
    .map((each) => each.manifest.manifest_path);
  for (const path of [...removed, ...metadataFiles, ...expired.map((each) => each["manifest-list"])]) {
    await table.files.delete(path);
  }
}

export async function rollBack(table: Table, snapshots: number): Promise<void> {
  const id = ancestorsOf(table.metadata)[snapshots]!["snapshot-id"];
  await table.commit(() => ({
    updates: [{ action: "set-snapshot-ref", "ref-name": "main", type: "branch", "snapshot-id": id }],
  }));
}

/** As Nessie: only the current snapshot, by default without its parent, and no removal of files by clients. */
export function withoutHistory(catalog: Catalog, showsParent = false): Catalog {
  const whole = new WeakMap<LoadedTable, LoadedTable>();
  const shown = (loaded: LoadedTable | null): LoadedTable | null => {
    if (loaded === null) return null;
    const { metadata } = loaded;
    const current = (metadata.snapshots ?? []).filter((each) => each["snapshot-id"] === currentIdOf(metadata));
    const snapshots = showsParent ? current : current.map(({ "parent-snapshot-id": _, ...snapshot }) => snapshot);
    const properties = { ...metadata.properties, "gc.enabled": "false" };
    const view = { ...loaded, metadata: { ...metadata, snapshots, properties } };
    whole.set(view, loaded);
    return view;
  };
  const [load, commit] = [catalog.load.bind(catalog), catalog.commit.bind(catalog)];
  catalog.load = async (name) => shown(await load(name));
  catalog.commit = async (name, base, updates) => shown(await commit(name, whole.get(base) as LoadedTable, updates));
  return catalog;
}
