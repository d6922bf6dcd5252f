/** `GET /metrics`: whether each task of this worker makes progress, in Prometheus' format. */
import { type Family, sample } from "../../common/http/exposition.ts";
import type { TaskHealth } from "../worker/types.ts";

export function taskMetrics(tasks: readonly TaskHealth[], nowMs: number): Family[] {
  const family = (name: string, type: Family["type"], help: string, of: (task: TaskHealth) => number): Family => ({
    name: `odradek_connect_task_${name}`,
    type,
    help: `${help} From a Connect worker.`,
    samples: tasks.map((task) => sample(of(task), { connector: task.id.connector, task: String(task.id.task) })),
  });
  return [
    family("failed", "gauge", "1 if the task has failed.", ({ isFailed }) => Number(isFailed)),
    family(
      "stalled_seconds",
      "gauge",
      "How long the task has been retrying or waiting without progress.",
      ({ progress }) => Math.max(0, nowMs - (progress.stalledSinceMs ?? nowMs)) / 1000,
    ),
    family(
      "dropped_records_total",
      "counter",
      "The records that the task has skipped or dropped since it started, dead letters included.",
      ({ progress }) => progress.metrics["total-records-skipped"] ?? 0,
    ),
    family(
      "incomplete_tables",
      "gauge",
      "The tables whose topic or copy may lack rows or values.",
      ({ progress }) => progress.metrics.IncompleteTables ?? 0,
    ),
    family(
      "snapshotting_tables",
      "gauge",
      "The tables whose new snapshot is being read or written.",
      ({ progress }) => progress.metrics.SnapshottingTables ?? 0,
    ),
    family("warning", "gauge", "1 if the task's status has a warning.", ({ progress }) =>
      Number(progress.warning !== null),
    ),
    {
      name: "odradek_connect_table_last_equal_timestamp_seconds",
      type: "gauge",
      help: "When a copy was last found equal to its source, or 0 if it never was. From a Connect worker.",
      samples: tasks.flatMap(({ id, progress: { comparisons = [] } }) =>
        comparisons.map(({ table, equal_at }) =>
          sample((equal_at ?? 0) / 1000, { connector: id.connector, task: String(id.task), table }),
        ),
      ),
    },
  ];
}
