/** The metrics of the scan for corruption, and of the replicas that are copied again. */
import type { Services } from "../../broker/apis/handler/services.ts";
import { type Family, sample } from "../../common/http/exposition.ts";

export function repairMetrics({ replicas, raftReplica }: Services): Family[] {
  const { unfinished, history } = replicas.repairs;
  const recent =
    history.recentRepairs.filter(({ cause }) => cause === "corruption").length + replicas.ranges.recent.length;
  const stuck = replicas.ranges.unfinished.filter(({ state }) => state !== "repairing");
  const states = new Map<string, string>();
  for (const { topic, partition } of stuck) states.set(`${topic}-${partition}`, "waiting");
  for (const { topic, partition, state } of unfinished) states.set(`${topic}-${partition}`, state);
  return [
    {
      name: "odradek_replica_repairs",
      type: "gauge",
      help: "Replicas that are being copied again from their leaders, or whose repair waits.",
      samples: ["waiting", "copying"].map((state) =>
        sample([...states.values()].filter((each) => each === state).length, { state }),
      ),
    },
    {
      name: "odradek_replicas_repaired_total",
      type: "counter",
      help: "Replicas that were copied again since startup.",
      samples: Object.entries(history.completed).map(([cause, count]) => sample(count, { cause })),
    },
    {
      name: "odradek_log_segments_repaired_total",
      type: "counter",
      help: "Corrupt segments that were repaired since startup, or from which an operator has dropped batches.",
      samples: Object.entries(replicas.ranges.counts).map(([result, count]) => sample(count, { result })),
    },
    {
      name: "odradek_log_recent_corruption_repairs",
      type: "gauge",
      help: "Corrupt logs and segments that were replaced within a day, the metadata log too. It shows a repair that ended before the first scrape.",
      samples: [sample(recent + Number(raftReplica.repair?.wasCorruptToday === true), {})],
    },
    {
      name: "odradek_log_directory_suspect",
      type: "gauge",
      help: "1 if the log directory has had three corrupt replicas within a day.",
      samples: replicas.directories.map(({ path }) => sample(Number(history.isSuspect(path)), { logDirectory: path })),
    },
    {
      name: "odradek_log_scanned_bytes_total",
      type: "counter",
      help: "Bytes of partitions that the background scan has validated.",
      samples: [sample(replicas.scanner.scannedBytes, {})],
    },
    {
      name: "odradek_metadata_log_corruptions_total",
      type: "counter",
      help: "How often the metadata log was found corrupt, at startup or since.",
      samples: [sample(raftReplica.repair?.findings ?? 0, {})],
    },
  ];
}
