/** Registers the partitions again that a single node has on its disks, and whose metadata records are lost. */
import type { Disk } from "../../../../base/ports.ts";
import { parseLogDirectoryName } from "../../../../storage/files/names.ts";
import { readPartitionMetadata } from "../../../../storage/log/partition-metadata.ts";
import { applyRecords } from "../../metadata/apply.ts";
import { type MetadataImage, MIGRATING_DIRECTORY } from "../../metadata/image.ts";
import { type MetadataRecord, record } from "../../metadata/records/record.ts";
import { METADATA_TOPIC } from "../../raft/driver.ts";

const TOPIC_RESOURCE = 2;
const COMPACTED_TOPICS = ["__consumer_offsets", "__transaction_state", "_schemas"];

/** Such a topic gets an unlimited retention, because the broker's default could delete what its own setting kept. */
export function withStoredTopics(
  disk: Disk,
  nodeId: number,
  logDirs: readonly string[],
  replayed: MetadataImage,
): { readonly image: MetadataImage; readonly registered: string[] } {
  let image = replayed;
  const registered: string[] = [];
  // With other brokers, this node's directories do not show a topic's partitions and replicas.
  if (image.brokers.keys().some((id) => id !== nodeId)) return { image, registered };
  for (const [topicId, { name, count }] of storedTopics(disk, logDirs)) {
    const known = image.topicsById.get(topicId);
    const records: MetadataRecord[] = [];
    if (known === undefined) {
      const former = image.topicsByName.get(name);
      if (former !== undefined) records.push(record("RemoveTopicRecord", { topicId: former.id }));
      const configs = COMPACTED_TOPICS.includes(name)
        ? { "cleanup.policy": "compact" }
        : { "retention.ms": "-1", "retention.bytes": "-1" };
      records.push(record("TopicRecord", { name, topicId }));
      for (const [setting, value] of Object.entries(configs)) {
        records.push(
          record("ConfigRecord", { resourceType: TOPIC_RESOURCE, resourceName: name, name: setting, value }),
        );
      }
    }
    const replica = {
      replicas: [nodeId],
      isr: [nodeId],
      leader: nodeId,
      directories: [MIGRATING_DIRECTORY],
      removingReplicas: [],
      addingReplicas: [],
      leaderRecoveryState: 0,
      eligibleLeaderReplicas: null,
      lastKnownElr: null,
    };
    for (let partitionId = 0; partitionId < count; partitionId++) {
      if (known?.partitions.has(partitionId)) continue;
      records.push(record("PartitionRecord", { topicId, partitionId, ...replica, leaderEpoch: 0, partitionEpoch: 0 }));
    }
    if (records.length > 0) registered.push(name);
    image = applyRecords(image, records);
  }
  return { image, registered: registered.sort() };
}

/** By topic id: the name, and the number of partitions. */
function storedTopics(disk: Disk, directories: readonly string[]): Map<string, { name: string; count: number }> {
  const topics = new Map<string, { name: string; count: number }>();
  for (const path of directories.filter((each) => disk.info(each) !== null)) {
    for (const entry of disk.list(path)) {
      const log = entry.directory ? parseLogDirectoryName(entry.name) : null;
      if (log?.kind !== "current" || log.topic === METADATA_TOPIC) continue;
      const id = readPartitionMetadata(disk, `${path}/${entry.name}`);
      if (id !== null)
        topics.set(id, { name: log.topic, count: Math.max(log.partition + 1, topics.get(id)?.count ?? 0) });
    }
  }
  return topics;
}
