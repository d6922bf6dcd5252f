/** Finds the snapshot whose state a table has, also after a rollback, and after the expiry of snapshots. */
import { RetriableError } from "../../../api/errors.ts";
import { fromJson, type Snapshot, type SnapshotId, type TableMetadata } from "../format/metadata.ts";
import type { TableVersion } from "./table.ts";

/** The table property that names the sink's last snapshot, as `SEQUENCE/ID`. The properties have its state. */
export const STATE_SNAPSHOT = "odradek.state-snapshot";

export const markOf = (snapshot: Snapshot): string => `${snapshot["sequence-number"]}/${snapshot["snapshot-id"]}`;

/** A snapshot from before the table was upgraded to format version 2 has none. */
export const sequenceOf = (snapshot: Snapshot): number => snapshot["sequence-number"] ?? 0;

const HOW_TO_GO_ON =
  `If the table was not rolled back, remove its property ${STATE_SNAPSHOT} and restart the task. ` +
  "If it was, write to a new table.";

/** Nessie adds this property. It shows one snapshot, and takes the properties back when it reverts a commit. */
const NESSIE_CONTENT_ID = "nessie.catalog.content-id";

/**
 * The nearest ancestor of the current snapshot that has the sink's state, or the table's first snapshot if it was
 * rolled back to before the sink's. Null if the state is that of the table's properties.
 * @throws if that cannot be known
 */
export async function snapshotWithState(
  table: TableVersion,
  hasState: (snapshot: Snapshot) => boolean,
): Promise<Snapshot | null> {
  const { name, metadata } = table;
  const [markedSequence, markedId] = metadata.properties?.[STATE_SNAPSHOT]?.split("/") ?? [];
  let { snapshot } = table;
  if (snapshot === undefined || hasState(snapshot)) return snapshot ?? null;
  const unvisited = snapshotsById(metadata);
  // Version 0.4 set no mark. Without one, the properties count as soon as the ancestors have expired.
  const isChecked = markedId !== undefined && metadata.properties?.[NESSIE_CONTENT_ID] === undefined;
  const earlierFiles = isChecked ? (metadata["metadata-log"] ?? []).map((entry) => entry["metadata-file"]) : [];
  while (!hasState(snapshot)) {
    const parentId: SnapshotId | null = snapshot["parent-snapshot-id"] ?? null;
    if (parentId === null) return sequenceOf(snapshot) < Number(markedSequence) ? checkIsFirst(table, snapshot) : null;
    while (!unvisited.has(parentId) && `${parentId}` !== markedId && earlierFiles.length > 0) {
      const earlier = await readEarlierMetadata(table, earlierFiles.pop() as string);
      for (const [id, each] of snapshotsById(earlier)) if (isBefore(each, snapshot)) unvisited.set(id, each);
    }
    const parent = unvisited.get(parentId);
    if (parent === undefined) {
      if (!isChecked || `${parentId}` === markedId) return null;
      throw new Error(
        `Cannot tell which records table ${name} has: other engines have expired the sink's snapshots, and the ` +
          `metadata files that are left do not show whether the table was rolled back. ${HOW_TO_GO_ON}`,
      );
    }
    unvisited.delete(parentId);
    snapshot = parent;
  }
  return snapshot;
}

/** A later snapshot without a parent may have rows of the sink, as after `CREATE OR REPLACE TABLE … AS SELECT`. */
function checkIsFirst({ name }: TableVersion, snapshot: Snapshot): Snapshot {
  if (sequenceOf(snapshot) <= 1) return snapshot;
  throw new Error(
    `Cannot tell which records table ${name} has: it was rolled back to a snapshot that has no parent, as when ` +
      "another engine has replaced the table. Set a snapshot of the sink as the current one, or write to a new table.",
  );
}

const isBefore = (a: Snapshot, b: Snapshot): boolean => sequenceOf(a) < sequenceOf(b);

const snapshotsById = (metadata: TableMetadata | null): Map<SnapshotId, Snapshot> =>
  new Map(metadata?.snapshots?.map((snapshot) => [snapshot["snapshot-id"], snapshot]));

/** Null if the file is gone, or is not one that the sink can read. */
async function readEarlierMetadata(table: TableVersion, location: string): Promise<TableMetadata | null> {
  try {
    const bytes = await table.files.find(location);
    if (bytes === null) return null;
    const isCompressed = /\.gz(\.metadata\.json)?$/.test(location);
    return fromJson(Buffer.from(isCompressed ? Bun.gunzipSync(new Uint8Array(bytes)) : bytes).toString());
  } catch (failure) {
    if (!(failure instanceof RetriableError)) return null;
    // A catalog may deny access to these files for good.
    throw new RetriableError(
      `Cannot tell which records table ${table.name} has without an earlier metadata file. ${failure.message}. ` +
        HOW_TO_GO_ON,
    );
  }
}
