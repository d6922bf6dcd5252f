/** The status topic in Apache's format: the state of each connector and task, and the topics that they use. No I/O. */
import type { Status, TaskId } from "./herder.ts";
import { after, isObject, type StoredRecord, type StoredValue } from "./stored-record.ts";
import { isUnit, type Unit } from "./units.ts";

const STATES: readonly unknown[] = ["RUNNING", "PAUSED", "STOPPED", "UNASSIGNED", "FAILED", "RESTARTING"];

const topicKey = (connector: string, topic: string): string => `status-topic-${topic}:connector-${connector}`;

export const statusRecords = {
  unit: (unit: Unit, status: Status | null, generation: number): StoredRecord => [
    `status-${unit}`,
    status && { ...status, trace: status.trace ?? null, generation },
  ],
  topicUsed: ({ connector, task }: TaskId, name: string, discoverTimestamp: number): StoredRecord => [
    topicKey(connector, name),
    { topic: { name, connector, task, discoverTimestamp } },
  ],
  topicReset: (connector: string, topic: string): StoredRecord => [topicKey(connector, topic), null],
};

export class StatusState {
  readonly #units = new Map<Unit, Status>();
  readonly #topics = new Map<string, Set<string>>();

  get units(): ReadonlyMap<Unit, Status> {
    return this.#units;
  }

  topicsOf(connector: string): ReadonlySet<string> | undefined {
    return this.#topics.get(connector);
  }

  /** False if the record is invalid. */
  apply(key: string, value: StoredValue | null): boolean {
    const [, topic, connector] = /^status-topic-([^:]+):connector-(.*)$/s.exec(key) ?? [];
    if (topic !== undefined && connector !== undefined) {
      const topics = this.#topics.getOrInsertComputed(connector, () => new Set());
      if (value !== null) topics.add(topic);
      else topics.delete(topic);
      if (topics.size === 0) this.#topics.delete(connector);
      return true;
    }
    const unit = after("status-", key);
    if (unit === null || !isUnit(unit)) return false;
    if (value === null) this.#units.delete(unit);
    else if (STATES.includes(value.state) && typeof value.worker_id === "string")
      this.#units.set(unit, statusOf(value));
    else return false;
    return true;
  }
}

function statusOf(stored: StoredValue): Status {
  const { state, worker_id, version, trace, warning, stalled_since, tables, last_error, lag, metrics } = stored;
  return {
    state: state as Status["state"],
    worker_id: worker_id as string,
    version: typeof version === "string" ? version : null,
    ...(typeof trace === "string" && trace !== "" && { trace }),
    ...(typeof warning === "string" && { warning }),
    ...(typeof stalled_since === "number" && { stalled_since }),
    ...(Array.isArray(tables) && { tables }),
    ...(Array.isArray(stored.comparisons) && { comparisons: stored.comparisons }),
    ...(typeof last_error === "string" && { last_error }),
    ...(typeof lag === "number" && { lag }),
    ...(isObject(metrics) && { metrics: metrics as Record<string, number> }),
  };
}
