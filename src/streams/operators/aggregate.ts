/** Aggregates of streams, with and without windows, and of tables. */
import type { Change, NodeContext, StoreSpec, StreamRecord } from "../topology/specs.ts";
import type { SessionWindows, TimeWindows, Window, Windowed } from "../windows.ts";
import { changeOf, storedTable, type TableOperator } from "./table.ts";

/** `aggregate` is null for the first record of a key or window. */
export type Fold = (key: unknown, value: unknown, aggregate: unknown) => unknown;

export function streamAggregate(spec: StoreSpec, add: Fold): TableOperator {
  return storedTable(spec, (context, writer) => (record) => {
    const { key, value } = record;
    if (key === null || value === null) return context.drop("its key or value is null");
    const { store } = writer;
    const slot = store.slot(key);
    const timestamp = slot.value === null ? record.timestamp : Math.max(record.timestamp, slot.timestamp);
    writer.write(slot, record, add(key, value, store.read(slot)), timestamp);
  });
}

/** The records are changes: the old value is subtracted, and then the new one is added. */
export function tableAggregate(spec: StoreSpec, add: Fold, subtract: Fold): TableOperator {
  return storedTable(spec, (_context, writer) => (record) => {
    const { key } = record;
    const { newValue, oldValue } = record.value as Change;
    const slot = writer.store.slot(key);
    let aggregate = writer.store.read(slot);
    const timestamp = aggregate === null ? record.timestamp : Math.max(record.timestamp, slot.timestamp);
    if (oldValue !== null && aggregate !== null) aggregate = subtract(key, oldValue, aggregate) ?? null;
    if (newValue !== null) aggregate = add(key, newValue, aggregate);
    writer.write(slot, record, aggregate, timestamp);
  });
}

/** Returns the highest timestamp that the node has seen. It survives a restart, so a closed window stays closed. */
export function observe({ name, task }: NodeContext, timestamp: number): number {
  const observed = task.marks.get(name) ?? -1;
  if (timestamp <= observed) return observed;
  task.marks.set(name, timestamp);
  return timestamp;
}

export function inWindow(record: StreamRecord, window: Window): StreamRecord {
  const key: Windowed<unknown> = { key: record.key, window };
  return { key, value: record.value, timestamp: record.timestamp, headers: record.headers };
}

export function windowAggregate(
  spec: StoreSpec,
  { sizeMs, advanceMs, graceMs }: TimeWindows,
  add: Fold,
): TableOperator {
  return storedTable(spec, (context, writer) => (record) => {
    if (record.key === null) return context.drop("its key is null");
    const { store } = writer;
    const closedUpTo = observe(context, record.timestamp) - graceMs;
    const first = Math.floor(Math.max(0, record.timestamp - sizeMs + advanceMs) / advanceMs) * advanceMs;
    for (let start = first; start <= record.timestamp; start += advanceMs) {
      const end = start + sizeMs;
      if (end <= closedUpTo) {
        context.drop("its window has closed");
        continue;
      }
      const windowed = inWindow(record, { start, end });
      const slot = store.slot(windowed.key);
      const timestamp = slot.value === null ? record.timestamp : Math.max(record.timestamp, slot.timestamp);
      writer.write(slot, windowed, add(record.key, record.value, store.read(slot)), timestamp);
    }
  });
}

/** A record joins the sessions within the gap into one. Those that it replaces are deleted downstream too. */
export function sessionAggregate(
  spec: StoreSpec,
  { gapMs, graceMs }: SessionWindows,
  add: Fold,
  merge: (key: unknown, aggregate: unknown, other: unknown) => unknown,
): TableOperator {
  return storedTable(spec, (context, { store }, sendsOld) => (record) => {
    const { key, timestamp } = record;
    if (key === null) return context.drop("its key is null");
    const closedBefore = observe(context, timestamp) - graceMs - gapMs;
    const windowOf = (entry: { readonly key: unknown }): Window => (entry.key as Windowed<unknown>).window;
    const near = [...store.windows(key, timestamp - gapMs, Infinity)].filter(
      (each) => windowOf(each).start <= timestamp + gapMs,
    );
    const start = Math.min(timestamp, ...near.map((each) => windowOf(each).start));
    const end = Math.max(timestamp, ...near.map((each) => windowOf(each).end));
    if (end < closedBefore) return context.drop("its window has closed");
    // Decoded a second time, because the user's functions may change the objects that they get.
    const oldValues = near.map((each) => (sendsOld ? store.get(each.key)?.value : null));
    const merged = near.reduce<unknown>((aggregate, each) => merge(key, aggregate, each.value), null);
    const aggregate = add(key, record.value, merged);
    const session = inWindow(record, { start, end });
    // If the new session cannot be stored, those that it would replace must stay.
    const putSession = store.preparePut(session.key, aggregate);
    const isUpdate = start === end;
    for (const [index, each] of isUpdate ? [] : near.entries()) {
      store.beforeChange(each.key);
      store.put(each.key, null, timestamp);
      context.forward(changeOf(inWindow(record, windowOf(each)), null, oldValues[index], windowOf(each).end));
    }
    store.beforeChange(session.key);
    putSession(timestamp);
    context.forward(changeOf(session, aggregate, isUpdate ? oldValues[0] : null, end));
  });
}
