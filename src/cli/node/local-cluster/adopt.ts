/** Makes the data of a single node the first node of `odradek start --nodes N`. */
import type { Disk } from "../../../../base/ports.ts";
import { LOCK_FILE } from "../../../../storage/log-dir/log-dir.ts";
import { refuseConfiguredDirectory } from "../../../broker/identity/config-pointer.ts";
import { makeDurableDirectory } from "../../../broker/identity/format.ts";
import { META_PROPERTIES_FILE, readMetaProperties } from "../../../broker/identity/meta-properties.ts";
import { readStoredMetadata } from "../../../broker/identity/repair/metadata-files.ts";

/** No partition's directory has this name. While it exists, the move is unfinished. */
const STAGING = ".node-1";

export function holdsSingleNode(disk: Disk, folder: string): boolean {
  if (disk.info(folder) === null) return false;
  return disk.info(`${folder}/${STAGING}`) !== null || readMetaProperties(disk, folder) !== null;
}

/**
 * Moves everything in `folder` to `folder/node-1`, and continues a move that was interrupted. `meta.properties` goes
 * first, so that no node starts on a part of the files. `writeNodeFile` runs before the last step.
 */
export async function adoptSingleNode(disk: Disk, folder: string, writeNodeFile: () => Promise<void>): Promise<void> {
  const staging = `${folder}/${STAGING}`;
  const lock = disk.lock(`${folder}/${LOCK_FILE}`);
  if (lock === null) throw new Error(`${folder} is in use: stop its node first.`);
  const move = async (names: readonly string[]): Promise<void> => {
    for (const name of names) disk.rename(`${folder}/${name}`, `${staging}/${name}`);
    await disk.syncDirectory(staging);
    await disk.syncDirectory(folder);
  };
  try {
    if (readMetaProperties(disk, folder) !== null) {
      checkAdoptable(disk, folder);
      await makeDurableDirectory(disk, staging);
      await move([META_PROPERTIES_FILE]);
    }
    await writeNodeFile();
    const stays = (name: string): boolean =>
      [STAGING, LOCK_FILE, "lost+found"].includes(name) || /^node-\d+\.properties$/.test(name);
    await move(disk.list(folder).flatMap(({ name }) => (stays(name) ? [] : name)));
    disk.rename(staging, `${folder}/node-1`);
    await disk.syncDirectory(folder);
  } finally {
    lock.release();
  }
}

function checkAdoptable(disk: Disk, folder: string): void {
  refuseConfiguredDirectory(disk, folder);
  if (disk.info(`${folder}/node-1/${META_PROPERTIES_FILE}`) !== null) {
    throw new Error(`${folder} holds the data of a single node and that of a cluster. Move one of them away.`);
  }
  const { voters } = readStoredMetadata(disk, folder);
  if (readMetaProperties(disk, folder)?.nodeId === 1 && voters?.length === 1) return;
  throw new Error(
    `${folder} cannot grow with --nodes: it is not node 1 and the only voter of a dynamic quorum. Start it without ` +
      "--nodes, or move it away.",
  );
}
