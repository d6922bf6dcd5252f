/**
 * The records that an index has rejected because their documents have higher versions. No offset past one is committed
 * until it is stored, or a later record of its partition has replaced it. That soon happens to one that is only
 * delivered again.
 */
import { partitionName } from "../../../client/topic-partitions.ts";
import type { SinkTaskContext } from "../../api/connector.ts";
import type { RecordPosition, SinkRecord, TopicPartition } from "../../api/records.ts";
import type { Action } from "./actions.ts";
import { CONFLICTS_MAX, describeConflict, keyOf } from "./conflicts.ts";

export const HELD_BYTES_MAX = 32 << 20;
export const RETRY_INTERVAL_MS = 30_000;

export class HeldRecords {
  readonly #context: SinkTaskContext;
  /** The latest one of each partition and document. */
  readonly #actions = new Map<string, Action>();
  /** By partition: the first record that exceeded the limits. The partition is read again from there. */
  readonly #overflows = new Map<string, RecordPosition>();
  #sizeBytes = 0;
  #retryAtMs = 0;

  constructor(context: SinkTaskContext) {
    this.#context = context;
  }

  hold(action: Action): void {
    if (this.#actions.size + this.#overflows.size === 0) this.#retryAtMs = performance.now() + RETRY_INTERVAL_MS;
    this.release(action);
    if (this.#actions.has(keyOf(action))) return;
    if (this.#isFull) {
      keepFirst(this.#overflows, action.record.origin);
      return;
    }
    this.#actions.set(keyOf(action), action);
    this.#sizeBytes += action.sizeBytes;
  }

  /** Releases this action, or an earlier one for its document. */
  release(action: Action): void {
    const held = this.#actions.size === 0 ? undefined : this.#actions.get(keyOf(action));
    if (held === undefined || held.record.origin.offset > action.record.origin.offset) return;
    this.#actions.delete(keyOf(action));
    this.#sizeBytes -= held.sizeBytes;
  }

  /** The records to send again now. It also requests those that exceeded the limits, once they are next. */
  takeRetries(): SinkRecord[] {
    if (performance.now() < this.#retryAtMs) return [];
    this.#retryAtMs = performance.now() + RETRY_INTERVAL_MS;
    const next = [...this.positions].flatMap(([name, first]) => (this.#overflows.get(name) === first ? [first] : []));
    if (next.length > 0 && !this.#isFull) this.#context.redeliver?.(next);
    return Array.from(this.#actions.values(), ({ record }) => record);
  }

  /** The first held record, by partition. */
  get positions(): Map<string, RecordPosition> {
    const positions = new Map(this.#overflows);
    for (const { record } of this.#actions.values()) keepFirst(positions, record.origin);
    return positions;
  }

  get warning(): string | null {
    const [first] = this.#actions.values();
    if (first === undefined) {
      const [name] = this.#overflows.keys();
      return name === undefined ? null : `Partition ${name} will be read again: it had too many version conflicts`;
    }
    return (
      `${describeConflict(first)}. Unless the record is only being delivered again, delete the document so that the ` +
      "record can be written, or set behavior.on.version.conflict=ignore to drop the record"
    );
  }

  forget(partitions: readonly TopicPartition[]): void {
    const names = new Set(partitions.map(partitionName));
    for (const action of this.#actions.values())
      if (names.has(partitionName(action.record.origin))) this.release(action);
    for (const name of names) this.#overflows.delete(name);
  }

  get #isFull(): boolean {
    return this.#actions.size >= CONFLICTS_MAX || this.#sizeBytes >= HELD_BYTES_MAX;
  }
}

function keepFirst(positions: Map<string, RecordPosition>, position: RecordPosition): void {
  const name = partitionName(position);
  if (position.offset < (positions.get(name)?.offset ?? Infinity)) positions.set(name, position);
}
