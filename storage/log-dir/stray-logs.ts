/** Finds the stray logs of a log directory, so that one can become its partition's log again. */
import { type Disk, DiskError } from "../../base/ports.ts";
import { COPY_MARK_FILE, LOG_SUFFIX, offsetOf, parseLogDirectoryName } from "../files/names.ts";
import { readPartitionMetadata } from "../log/partition-metadata.ts";

export interface StrayLog {
  readonly path: string;
  /** The directory's name may have only the beginning of the topic's name. */
  readonly topicId: string;
  readonly partition: number;
  readonly sizeBytes: number;
  /** The segments below it were fsynced before the log was renamed. */
  readonly lastBaseOffset: number;
}

/** Null for a log without records or topic id, and for the copy of an unfinished move, which may lack records. */
export function readStrayLog(disk: Disk, directory: string, name: string): StrayLog | null {
  const path = `${directory}/${name}`;
  const partition = parseLogDirectoryName(name)?.partition;
  const files = disk.list(path).map((file) => file.name);
  const segments = files.filter((file) => file.endsWith(LOG_SUFFIX)).sort();
  const sizeBytes = segments.reduce((sum, file) => sum + (disk.info(`${path}/${file}`)?.sizeBytes ?? 0), 0);
  if (partition === undefined || sizeBytes === 0 || files.includes(COPY_MARK_FILE)) return null;
  const topicId = topicIdIn(disk, path);
  const lastBaseOffset = offsetOf(segments.at(-1) as string) ?? 0;
  return topicId === null ? null : { path, topicId, partition, sizeBytes, lastBaseOffset };
}

function topicIdIn(disk: Disk, path: string): string | null {
  try {
    return readPartitionMetadata(disk, path);
  } catch (error) {
    if (error instanceof DiskError) throw error;
    return null; // the file is malformed
  }
}
