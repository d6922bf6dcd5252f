/** Joins with tables: table to table by key, and stream to table. */

import type { Change, ProcessorSpec, StoreSpec, TaskServices } from "../topology/specs.ts";
import { JoinResults } from "./join-results.ts";
import { changeOf, storeView, type TableOperator, type TableView, TableWriter } from "./table.ts";

export type JoinKind = "inner" | "left" | "outer";
export type Joiner = (left: unknown, right: unknown, key: unknown) => unknown;
type Operator = Pick<ProcessorSpec, "stores" | "create">;

const hasResult = (kind: JoinKind, left: unknown, right: unknown): boolean =>
  kind === "outer" ? left !== null || right !== null : left !== null && (kind === "left" || right !== null);

export interface TableJoin {
  /** The nodes that get the changes of each table, and the one that merges their results. */
  readonly left: Operator;
  readonly right: Operator;
  readonly merged: TableOperator;
}

export function tableJoin(
  kind: JoinKind,
  leftTable: TableOperator,
  rightTable: TableOperator,
  joiner: Joiner,
  spec: StoreSpec | null,
): TableJoin {
  // Without its old value, a deletion could not be told from a change of a key that never had a result.
  if (kind !== "inner") leftTable.sendOldValues(true);
  if (kind === "outer") rightTable.sendOldValues(true);
  const views = { left: leftTable.view(), right: rightTable.view() };
  let sendsOld = false;
  const join: Joiner = (left, right, key) => (hasResult(kind, left, right) ? (joiner(left, right, key) ?? null) : null);
  const results = new WeakMap<TaskServices, JoinResults>();
  const side = (other: TableView, isLeft: boolean): Operator => ({
    stores: () => other.stores,
    create(context) {
      const forwarded = results.getOrInsertComputed(
        context.task,
        () =>
          new JoinResults(context, [views.left, views.right], {
            join,
            hasResult: hasResult.bind(null, kind),
            sendsOld,
          }),
      );
      const lookUp = forwarded.lookUps[isLeft ? 1 : 0];
      const needsOther = kind === "inner" || (kind === "left" && !isLeft);
      return (record) => {
        const { key } = record;
        const { newValue, oldValue, isOutdated } = record.value as Change;
        if (isOutdated === true) return context.drop("its table has a later version");
        const found = lookUp(key);
        const row = forwarded.received(record, isLeft, found !== null);
        if (found === null && (needsOther || (newValue === null && oldValue === null))) return forwarded.skipped(row);
        const otherValue = found === null ? null : found.value;
        const resultOf = (own: unknown): unknown => (isLeft ? join(own, otherValue, key) : join(otherValue, own, key));
        const timestamp = Math.max(record.timestamp, found?.timestamp ?? -1);
        const result = resultOf(newValue);
        // There is no row if a mapper has rejected the former value, or a processor has written to the store.
        const oldResult = row === undefined ? (sendsOld ? resultOf(oldValue) : null) : forwarded.replace(row, result);
        context.forward(changeOf(record, result, oldResult, timestamp));
      };
    },
  });
  const merged: TableOperator = {
    isVersioned: spec?.kind === "versioned",
    stores: () => (spec === null ? [] : [spec]),
    create(context) {
      if (spec === null) return (record) => context.forward(record);
      const writer = new TableWriter(context, spec, sendsOld);
      return (record) =>
        writer.write(writer.store.slot(record.key), record, (record.value as Change).newValue, record.timestamp);
    },
    sendOldValues() {
      leftTable.sendOldValues(true);
      rightTable.sendOldValues(true);
      sendsOld = true;
      return true;
    },
    view: () => (spec === null ? joinedView(views.left, views.right, join) : storeView(spec)),
  };
  return { left: side(views.right, true), right: side(views.left, false), merged };
}

function joinedView(leftView: TableView, rightView: TableView, join: Joiner): TableView {
  return {
    stores: [...leftView.stores, ...rightView.stores],
    open(context) {
      const [lookUpLeft, lookUpRight] = [leftView.open(context), rightView.open(context)];
      return (key) => {
        const [left, right] = [lookUpLeft(key), lookUpRight(key)];
        const value = join(left?.value ?? null, right?.value ?? null, key);
        return value === null ? null : { value, timestamp: Math.max(left?.timestamp ?? -1, right?.timestamp ?? -1) };
      };
    },
  };
}

/** `keyOf` gives the key to look up: the record's own, unless the table is global. */
export function streamTableJoin(
  kind: JoinKind,
  view: TableView,
  keyOf: (key: unknown, value: unknown) => unknown,
  joiner: Joiner,
): Operator["create"] {
  return (context) => {
    const lookUp = view.open(context);
    return (record) => {
      const { key, value, timestamp, headers } = record;
      if (value === null) return context.drop("its value is null");
      const tableKey = keyOf(key, value) ?? null;
      if (tableKey === null && kind === "inner") return context.drop("its join key is null");
      const other = tableKey === null ? null : (lookUp(tableKey, timestamp)?.value ?? null);
      if (other === null) context.task.keyMissed(context.name, record);
      if (other === null && kind === "inner") return;
      context.forward({ key, value: joiner(value, other, key) ?? null, timestamp, headers });
    };
  };
}
