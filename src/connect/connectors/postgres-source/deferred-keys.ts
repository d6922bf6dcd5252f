/**
 * Keeps the topic of a table with a deferrable key right. Until its transaction commits, a row may take the key of
 * another. `UPDATE t SET id = id + 1` moves the row 1 to the key 2, and only then the row 2 to the key 3. The delete of
 * key 2 that belongs to the second change would remove the first row from a copy, so it is left out.
 *
 * The old row of a change shows which of the two rows gives the key up, because such a table has REPLICA IDENTITY FULL.
 * If it is the row that came last, the key may still have an earlier one, which the log does not show. The table is
 * then read again.
 */
import { rowId, withOldValues } from "../change-capture/chunk-window.ts";
import type { PacedReadings } from "../change-capture/paced-readings.ts";
import type { Table } from "./events/catalog.ts";
import type { ChangePosition, Row, TableEvents } from "./events/changes.ts";
import type { Config } from "./settings.ts";

/** A transaction of any size takes bounded memory. */
const ARRIVALS_MAX = 100_000;

const SHARED_KEY = "two of its rows may have had the same deferrable key during a transaction";

const digestOf = (row: Row): bigint => Bun.hash.xxHash3(JSON.stringify(row));

/** The stream must build the table's records with the result. */
export function followingKey(events: TableEvents, table: Table, config: Config, readings: PacedReadings): TableEvents {
  if (!table.isKeyDeferrable) return events;
  const knowsRows = table.replicaIdentity === "f" && !config["message.key.columns"];
  return withDeferredKey(events, knowsRows, () => readings.outdate(table, SHARED_KEY));
}

/** `onDoubt` is called when the records may not have all rows. Without `knowsRows`, no delete is left out. */
function withDeferredKey(events: TableEvents, knowsRows: boolean, onDoubt: () => void): TableEvents {
  const { description } = events;
  const keyOf = (row: Row): string => rowId(description, description.keyColumns, row);
  /** By key: the row that has taken it in this transaction. Null if it may not be the only one that has. */
  const arrivals = new Map<string, bigint | null>();
  let txId: number | null = null;

  const enter = (position: ChangePosition): void => {
    if (position.txId !== txId) arrivals.clear();
    txId = position.txId;
  };
  const arrive = (row: Row): void => {
    const key = keyOf(row);
    if (arrivals.size < ARRIVALS_MAX) arrivals.set(key, arrivals.has(key) || !knowsRows ? null : digestOf(row));
  };
  /** Returns whether the key stays with a row that has taken it. */
  const depart = (row: Row): boolean => {
    const arrival = arrivals.get(keyOf(row));
    if (arrival === undefined && arrivals.size < ARRIVALS_MAX) return false;
    if (typeof arrival === "bigint" && arrival !== digestOf(row)) return true;
    onDoubt();
    return false;
  };

  return {
    ...events,
    insert(out, row, position) {
      enter(position);
      arrive(row);
      events.insert(out, row, position);
    },
    update(out, before, sent, position) {
      enter(position);
      const after = withOldValues(before, sent);
      const key = keyOf(after);
      if (before !== null && keyOf(before) !== key) {
        const isKeyKept = depart(before);
        arrive(after);
        if (isKeyKept) return events.insert(out, after, position);
      } else if (arrivals.has(key)) {
        // After an update of the earlier row, the topic no longer has the row that has taken the key.
        arrivals.set(key, before !== null && arrivals.get(key) === digestOf(before) ? digestOf(after) : null);
      }
      events.update(out, before, sent, position);
    },
    delete(out, before, position) {
      enter(position);
      if (!depart(before)) events.delete(out, before, position);
    },
  };
}
