/**
 * Tells a record that is delivered again from one that conflicts with another partition, when the index has a higher
 * version than its offset. Say offset 7 meets version 40. If offset 40 of the same partition has the same id, the sink
 * has written that later record before a crash, and 7 is needless. Otherwise the version comes from elsewhere, and
 * nothing says which of the two is newer.
 */
import { partitionName } from "../../../client/topic-partitions.ts";
import type { SinkTaskContext } from "../../api/connector.ts";
import type { Rejection } from "../../api/pauses.ts";
import type { SinkRecord } from "../../api/records.ts";
import type { Action } from "./actions.ts";

export const documentOf = ({ index, id }: Action): string => `${index} ${id}`;

/** To send the record again could bring back a deleted document, once the server has forgotten its version. */
export const conflictOf = ({ record: { origin }, index }: Action): Rejection => ({
  cause: `Index ${index} has a higher version of the document than offset ${origin.offset} of ${partitionName(origin)}, as when its id has moved to another partition, or it was changed by hand`,
  publicCause: "The index has a higher version of the document",
  remedy: "delete the document, wait for index.gc_deletes, and write the record to its partition again",
  isConflict: true,
});

/** Null if the server's reason does not name it. */
export function currentVersionIn(reason: string | undefined): number | null {
  const [, version] = /current version \[(\d+)\] is higher[^[]*\[\d+\]$/.exec(reason ?? "") ?? [];
  return version === undefined ? null : Number(version);
}

/** `versions` has the document's version for each action. Returns those that are delivered again. @throws RetriableError */
export async function redelivered(
  versions: ReadonlyMap<Action, number>,
  context: SinkTaskContext,
  actionOf: (record: SinkRecord) => Action | null,
): Promise<Set<Action>> {
  const found = new Set<Action>();
  for (const own of Map.groupBy(versions, ([{ record }]) => partitionName(record.origin)).values()) {
    const [[first]] = own as [[Action, number]];
    const offsets = own.map(([, version]) => version);
    const records = (await context.recordsAt?.(first.record.origin, offsets)) ?? [];
    const byOffset = new Map(records.map((record) => [record.origin.offset, actionOf(record)]));
    for (const [action, version] of own) {
      const later = byOffset.get(version);
      if (later && documentOf(later) === documentOf(action)) found.add(action);
    }
  }
  return found;
}
