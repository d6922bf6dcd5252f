/** The file that marks the log directories of a broker that joined its cluster through `zookeeper.connect`. */
import { type Disk, DiskError } from "../../../base/ports.ts";
import { replaceFile } from "../../../storage/files/checkpoint.ts";
import { JOINED_FILE } from "../../../storage/files/own-files.ts";
import { formatProperties, parseProperties } from "../../common/files/properties.ts";
import { makeDurableDirectory } from "./format.ts";
import { readRawMetaProperties } from "./meta-properties.ts";

export interface Joined {
  readonly clusterId: string;
  readonly nodeId: number;
}

/** From the first directory that has the file. A failed disk is left to `openCluster`. */
export function readJoined(disk: Disk, directories: readonly string[]): Joined | null {
  for (const directory of directories) {
    try {
      const path = `${directory}/${JOINED_FILE}`;
      if (disk.info(path) !== null) return readFile(disk, path);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
    }
  }
  return null;
}

/** For a node with a controller: it would make a second cluster out of these directories. */
export function refuseJoined(disk: Disk, directories: readonly string[]): void {
  const joined = readJoined(disk, directories);
  if (joined === null) return;
  throw new Error(
    `${directories[0]} belongs to broker ${joined.nodeId} of cluster ${joined.clusterId}, which it joined through ` +
      "zookeeper.connect. It cannot run with a controller of its own: set zookeeper.connect and no process.roles.",
  );
}

function readFile(disk: Disk, path: string): Joined {
  const file = disk.open(path, { readOnly: true });
  try {
    const properties = parseProperties(disk.read(file, 0, disk.sizeBytes(file)));
    const [clusterId, nodeId = ""] = [properties.get("cluster.id"), properties.get("node.id")];
    if (clusterId !== undefined && /^\d+$/.test(nodeId)) return { clusterId, nodeId: Number(nodeId) };
    throw new Error(`${path} is corrupt: copy cluster.id and node.id into it from meta.properties.`);
  } finally {
    disk.close(file);
  }
}

/** Call before formatting: a formatted directory without the file belongs to a standalone node. */
export async function writeJoined(disk: Disk, directories: readonly string[], joined: Joined): Promise<void> {
  const properties = new Map([["cluster.id", joined.clusterId]]).set("node.id", String(joined.nodeId));
  for (const directory of directories) {
    await makeDurableDirectory(disk, directory);
    await replaceFile(disk, `${directory}/${JOINED_FILE}`, formatProperties(properties));
  }
}

/** Writes the file to the broker's directories that were formatted after it joined. They may outlive the others. */
export async function markAddedDirectories(disk: Disk, directories: readonly string[], joined: Joined): Promise<void> {
  for (const directory of directories) {
    try {
      if (disk.info(`${directory}/${JOINED_FILE}`) !== null) continue;
      const properties = readRawMetaProperties(disk, directory);
      const isOwn =
        properties?.get("cluster.id") === joined.clusterId && properties.get("node.id") === String(joined.nodeId);
      if (isOwn) await writeJoined(disk, [directory], joined);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error; // `openCluster` takes that directory offline
    }
  }
}
