/** Decides whether a later record of a partition replaces a rejected one. No I/O. */
import type { RecordScope, Rejection } from "../../api/pauses.ts";
import type { SinkRecord } from "../../api/records.ts";

/** What is known of a rejected record. */
export interface Rejected {
  readonly offset: number;
  readonly scope: RecordScope | null;
  readonly rejection: Pick<Rejection, "yieldsToSnapshot" | "isEndedBy">;
}

/** How many rows `LaterChanges` remembers for all partitions of a task, and how long the name of each may be. */
const NAMES_MAX = 10_000;
const NAME_LENGTH_MAX = 300;

/** `record` is the later record, unless only its scope was remembered. */
export function replaces(later: RecordScope, record: SinkRecord | null, { scope, rejection }: Rejected): boolean {
  if (scope === null) return false;
  if (rejection.yieldsToSnapshot && later.within[0] === scope.within[0] && later.snapshotId > scope.snapshotId)
    return true;
  if (later.overwrites === null || !scope.within.includes(later.overwrites)) return false;
  return (
    later.deletes === true || rejection.isEndedBy === undefined || (record !== null && rejection.isEndedBy(record))
  );
}

/**
 * Remembers what the search for one replacement has passed on its way. Rows are often rejected and repaired in bulk:
 * if offsets 0 to 999 are rejected, and 5,000 to 5,999 repair them, one search serves hundreds of them.
 */
export class LaterChanges {
  /** By partition name, and then by the name of a part of the target: the last record seen that covers that part. */
  readonly #partitions = new Map<string, Map<string, { readonly offset: number; readonly scope: RecordScope }>>();
  #size = 0;

  note(partition: string, offset: number, scope: RecordScope): void {
    const parts = this.#partitions.getOrInsertComputed(partition, () => new Map());
    for (const name of [scope.snapshotId > 0 ? snapshotOf(scope) : null, scope.overwrites]) {
      if (name === null || scope.within.some(({ length }) => length > NAME_LENGTH_MAX)) continue;
      // There is one snapshot's name for each table, and it can serve any number of records.
      if (!parts.has(name) && this.#size >= (name === scope.overwrites ? NAMES_MAX : 2 * NAMES_MAX)) continue;
      if (!parts.has(name)) this.#size++;
      parts.set(name, { offset, scope });
    }
  }

  hasReplacement(partition: string, rejected: Rejected): boolean {
    const [parts, { scope }] = [this.#partitions.get(partition), rejected];
    if (parts === undefined || scope === null) return false;
    return [snapshotOf(scope), ...scope.within].some((name) => {
      const later = parts.get(name);
      return later !== undefined && later.offset > rejected.offset && replaces(later.scope, null, rejected);
    });
  }

  forget(partition: string): void {
    this.#size -= this.#partitions.get(partition)?.size ?? 0;
    this.#partitions.delete(partition);
  }
}

const snapshotOf = ({ within }: RecordScope): string => `\0snapshot ${within[0]}`;
