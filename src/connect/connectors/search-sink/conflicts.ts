/**
 * Tells a record that is delivered again from one that is lost, when the index has a higher version than its offset.
 * If it is delivered again, the record with that version as its offset follows in its partition, with the same id.
 * It serves the settings that allow such a loss. Otherwise `HeldRecords` keeps the record.
 */
import type { TaskContext } from "../../api/connector.ts";
import type { TopicPartition } from "../../api/records.ts";
import type { Action } from "./actions.ts";

interface Conflict {
  readonly partition: string;
  /** The document's. */
  readonly version: number;
  readonly message: string;
  readonly records: number;
}

export const CONFLICTS_MAX = 100_000;
/** After so many calls of `put` without records, the partitions have been read to their ends. */
const IDLE_PUTS = 3;

const nameOf = ({ topic, partition }: TopicPartition): string => `${topic}-${partition}`;
export const keyOf = ({ record, index, id }: Action): string => `${nameOf(record.origin)} ${index} ${id}`;

export const describeConflict = ({ record, index }: Action): string =>
  `Index ${index} has a higher version of the document than offset ${record.origin.offset} of ${nameOf(record.origin)}, as when its id has moved to another partition, or it was changed by hand`;

/** Null if the server's reason does not name it. */
export function currentVersionIn(reason: string | undefined): number | null {
  const [, version] = /current version \[(\d+)\] is higher[^[]*\[\d+\]$/.exec(reason ?? "") ?? [];
  return version === undefined ? null : Number(version);
}

export class Conflicts {
  readonly #context: TaskContext;
  readonly #open = new Map<string, Conflict>();
  /** The last offset of each partition. */
  readonly #reached = new Map<string, number>();
  #idlePuts = 0;

  constructor(context: TaskContext) {
    this.#context = context;
  }

  /** Call it for each action that the server has answered, in their order. */
  answered(action: Action): void {
    const { origin } = action.record;
    if (this.#open.size === 0) return;
    this.#reached.set(nameOf(origin), origin.offset);
    if (this.#open.get(keyOf(action))?.version === origin.offset) this.#open.delete(keyOf(action));
  }

  /** `version` is null if it is unknown. */
  outdated(action: Action, version: number | null): void {
    const partition = nameOf(action.record.origin);
    const message = describeConflict(action);
    const records = (this.#open.get(keyOf(action))?.records ?? 0) + 1;
    if (version === null || this.#open.size >= CONFLICTS_MAX) this.#context.reportDropped(message);
    else this.#open.set(keyOf(action), { partition, version, message, records });
  }

  /** Call it after each `put`. Reports the records that are now known to be lost. */
  settle(hadRecords: boolean): void {
    this.#idlePuts = hadRecords ? 0 : this.#idlePuts + 1;
    for (const [key, { partition, version, message, records }] of this.#open) {
      if (this.#idlePuts < IDLE_PUTS && (this.#reached.get(partition) ?? -1) < version) continue;
      this.#open.delete(key);
      this.#context.reportDropped(message, records);
    }
    if (this.#open.size === 0) this.#reached.clear();
  }

  /** For the status, while a partition has not yet reached the versions. */
  get warning(): string | null {
    const [first] = this.#open.values();
    return first === undefined ? null : `${first.message}, unless the record is only being delivered again`;
  }

  forget(partitions: readonly TopicPartition[]): void {
    const names = new Set(partitions.map(nameOf));
    for (const [key, { partition }] of this.#open) if (names.has(partition)) this.#open.delete(key);
    for (const name of names) this.#reached.delete(name);
  }
}
