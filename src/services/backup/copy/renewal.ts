/**
 * Finds the compacted partitions to copy afresh. An incremental copy keeps every version of a key, and the log start
 * of a compacted topic never moves, so `--keep` alone would remove nothing of it.
 */
import { describeLogDirs } from "../../../client/admin/replicas.ts";
import type { Client } from "../../../client/client.ts";
import { partitionName } from "../../../client/topic-partitions.ts";
import type { Archive } from "../archive/archive.ts";
import type { Manifest } from "../archive/format.ts";

/** The ids of the logs that were begun at least `keepMs` ago, unless their size shows that nothing was compacted. */
export async function logsToRenew(
  client: Client,
  archive: Archive,
  backup: Manifest,
  keepMs: number,
): Promise<Set<string>> {
  const due = backup.topics
    .filter(({ defaults, settings }) => ({ ...defaults, ...settings })["cleanup.policy"]?.includes("compact"))
    .flatMap(({ name: topic, partitions }) => partitions.map((state, partition) => ({ ...state, topic, partition })))
    .filter(
      ({ begunMs = 0, startOffset, copiedOffset }) => copiedOffset > startOffset && backup.timeMs - begunMs >= keepMs,
    );
  if (due.length === 0) return new Set();
  // A size that is unknown only costs a copy.
  const asked = [...client.brokers.keys()].map((brokerId) => describeLogDirs(client, brokerId, due).catch(() => []));
  const replicas = (await Promise.all(asked))
    .flat()
    .flatMap(({ topics }) => topics)
    .flatMap(({ name: topic, partitions }) =>
      partitions.map((each) => ({ ...each, topic, partition: each.partitionIndex })),
    );
  const byPartition = Map.groupBy(replicas, partitionName);
  const segments = await archive.segments(backup);
  const compacted = due.filter((log) => {
    const storedBytes = (segments.get(log.logId) ?? []).reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    return byPartition.get(partitionName(log))?.some(({ partitionSize }) => partitionSize !== storedBytes) ?? true;
  });
  return new Set(compacted.map(({ logId }) => logId));
}
