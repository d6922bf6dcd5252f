/** `partition.metadata`: the id of the topic that a log's directory belongs to. */

import type { Disk } from "../../base/ports.ts";
import { ZERO_UUID } from "../../base/uuid.ts";
import { readText } from "../files/checkpoint.ts";
import { CorruptFile } from "../segment/corrupt-file.ts";

export const PARTITION_METADATA_FILE = "partition.metadata";

export function partitionMetadataText(topicId: string): string {
  return `version: 0\ntopic_id: ${topicId}`;
}

/** Returns the topic id, or null if the file is missing. Throws if it is malformed, as Apache does. */
export function readPartitionMetadata(disk: Disk, directory: string, isListed = false): string | null {
  const path = `${directory}/${PARTITION_METADATA_FILE}`;
  const text = readText(disk, path, isListed);
  if (text === null) return null;
  const [version, topic] = text.split(/\r?\n/).map((line) => line.split(/:\s+/));
  const topicId = topic?.[1];
  if (version?.length !== 2 || !/^\d+$/.test(version[1] as string) || topic?.length !== 2 || topicId === undefined) {
    throw new CorruptFile(`${path} is malformed`);
  }
  if (topicId.length !== 22 || topicId === ZERO_UUID)
    throw new CorruptFile(`${path} has an invalid topic id: ${topicId}`);
  return topicId;
}
