/** What the operators of all tables share: how later nodes read a table, and how a change is stored and forwarded. */
import type { ExpiringByteStore } from "../state/expiring-store.ts";
import type { Entry, Slot, StateStore } from "../state/state-store.ts";
import type { VersionedByteStore } from "../state/versioned-store.ts";
import type { Change, NodeContext, ProcessorSpec, StoreSpec, StreamRecord } from "../topology/specs.ts";

/** Only a versioned table looks at `asOfMs`. */
export type Lookup = (key: unknown, asOfMs?: number) => Pick<Entry, "value" | "timestamp" | "bytes"> | null;

/** The current value of a key, from a store or computed from the tables before. */
export interface TableView {
  readonly stores: readonly StoreSpec[];
  open(context: NodeContext): Lookup;
}

export interface TableOperator extends Pick<ProcessorSpec, "stores" | "create"> {
  /** Its changes can be outdated. */
  readonly isVersioned: boolean;
  /** Asks for the old value in each change. Unless forced, it does not add a store for that. Returns the outcome. */
  sendOldValues(isForced: boolean): boolean;
  /** Adds a store if there is none to read from. */
  view(): TableView;
}

export function storeView(spec: StoreSpec): TableView {
  return {
    stores: [spec],
    open({ task }) {
      const store = task.store(spec.name);
      if (spec.kind !== "versioned") return (key) => store.get(key);
      return (key, asOfMs = Infinity) => store.asOf(key, asOfMs);
    },
  };
}

export function changeOf(
  record: StreamRecord,
  newValue: unknown,
  oldValue: unknown,
  timestamp: number,
  isOutdated = false,
): StreamRecord {
  const value: Change = { newValue: newValue ?? null, oldValue: oldValue ?? null, isOutdated };
  return { key: record.key, value, timestamp, headers: record.headers };
}

/** Writes the changes of a table to its store, and forwards them: at once, or when the store's cache is flushed. */
export class TableWriter {
  readonly store: StateStore;
  readonly #context: NodeContext;
  readonly #sendsOld: boolean;

  constructor(context: NodeContext, spec: StoreSpec, sendsOld: boolean) {
    const store = context.task.store(spec.name);
    this.store = store;
    this.#context = context;
    this.#sendsOld = sendsOld;
    store.onFlush = ({ key, value, timestamp, headers }, oldValue) => {
      try {
        const change: Change = { newValue: store.valueOf(value), oldValue: sendsOld ? store.valueOf(oldValue) : null };
        context.forward({ key: store.keyOf(key), value: change, timestamp, headers });
      } catch (cause) {
        context.fail(cause);
      }
    };
    if (spec.kind === "expiring") context.onStreamTime((streamTime) => this.#expire(streamTime));
  }

  /** `record` has the key of the slot. */
  write(slot: Slot, record: StreamRecord, value: unknown, timestamp: number): void {
    const { store } = this;
    const storedMs = value === null || value === undefined ? record.timestamp : timestamp;
    const versions = store.spec.kind === "versioned" ? (store.bytes as VersionedByteStore) : null;
    if (versions?.isExpired(storedMs)) {
      this.#context.drop("it is older than the history of its versioned store");
      return;
    }
    const isOutdated = versions !== null && versions.nextTimestamp(slot.key, storedMs) !== null;
    // Decoded again, because an aggregator may have changed the object that it got.
    const oldValue = this.#sendsOld && !store.isCached ? store.read(slot) : null;
    store.beforeChange(record.key);
    store.write(slot, value, storedMs, record.headers);
    if (!store.isCached) this.#context.forward(changeOf(record, value, oldValue, timestamp, isOutdated));
  }

  /** Deletes the keys whose time to live has passed, each with the time at which it did. */
  #expire(streamTime: number): void {
    const { store } = this;
    const { byTime } = store.bytes as ExpiringByteStore;
    const ttlMs = store.spec.retentionMs as number;
    for (let oldest = byTime.oldest(streamTime - ttlMs); oldest !== null; oldest = byTime.oldest(streamTime - ttlMs)) {
      const record = { key: store.keyOf(oldest.key), value: null, timestamp: oldest.timeMs + ttlMs, headers: [] };
      this.write(store.slotAt(oldest.key), record, null, record.timestamp);
    }
  }
}

/** A table that always has a store, such as an aggregate. */
export function storedTable(
  spec: StoreSpec,
  create: (context: NodeContext, writer: TableWriter, sendsOld: boolean) => (record: StreamRecord) => void,
): TableOperator {
  let sendsOld = false;
  return {
    isVersioned: spec.kind === "versioned",
    stores: () => [spec],
    create: (context) => create(context, new TableWriter(context, spec, sendsOld), sendsOld),
    sendOldValues() {
      sendsOld = true;
      return true;
    },
    view: () => storeView(spec),
  };
}

/** The latest value of each key of a stream. It has a store if the user names one, or a later node needs one. */
export function sourceTable(spec: StoreSpec): TableOperator {
  let hasStore = spec.isQueryable === true;
  let sendsOld = false;
  return {
    isVersioned: spec.kind === "versioned",
    stores: () => (hasStore ? [spec] : []),
    create(context) {
      const writer = hasStore ? new TableWriter(context, spec, sendsOld) : null;
      return (record) => {
        const { key, value, timestamp } = record;
        if (key === null) context.drop("its key is null");
        else if (writer === null) context.forward(changeOf(record, value, null, timestamp));
        else writer.write(writer.store.slot(key), record, value, timestamp);
      };
    },
    sendOldValues(isForced) {
      if (!isForced && !hasStore) return false;
      hasStore = true;
      sendsOld = true;
      return true;
    },
    view() {
      hasStore = true;
      return storeView(spec);
    },
  };
}

/** `filter` and `mapValues`. `derive` gets a value that is not null. */
export function derivedTable(
  parent: TableOperator,
  spec: StoreSpec | null,
  derive: (key: unknown, value: unknown) => unknown,
  isFilter: boolean,
): TableOperator {
  // A filter that knows the old values forwards no tombstone for a key that it never let through.
  let sendsOld = isFilter && parent.sendOldValues(false);
  // After a versioned table, each tombstone is a version of its own.
  const skipsTombstones = isFilter && !parent.isVersioned;
  const derived = (key: unknown, value: unknown): unknown => (value === null ? null : (derive(key, value) ?? null));
  return {
    isVersioned: spec === null ? parent.isVersioned : spec.kind === "versioned",
    stores: () => (spec === null ? [] : [spec]),
    create(context) {
      const writer = spec === null ? null : new TableWriter(context, spec, sendsOld);
      return (record) => {
        const { key, timestamp } = record;
        const change = record.value as Change;
        const newValue = derived(key, change.newValue);
        if (writer === null) {
          const oldValue = sendsOld ? derived(key, change.oldValue) : null;
          if (skipsTombstones && sendsOld && oldValue === null && newValue === null) return;
          return context.forward(changeOf(record, newValue, oldValue, timestamp, change.isOutdated));
        }
        const slot = writer.store.slot(key);
        if (skipsTombstones && sendsOld && slot.value === null && newValue === null) return;
        writer.write(slot, record, newValue, timestamp);
      };
    },
    sendOldValues(isForced) {
      if (spec !== null || parent.sendOldValues(isForced)) sendsOld = true;
      return sendsOld;
    },
    view() {
      if (spec !== null) return storeView(spec);
      const view = parent.view();
      return {
        stores: view.stores,
        open(context) {
          const lookUp = view.open(context);
          return (key, asOfMs) => {
            const found = lookUp(key, asOfMs);
            const value = found === null ? null : derived(key, found.value);
            if (found === null || value === null) return null;
            return isFilter ? found : { value, timestamp: found.timestamp };
          };
        },
      };
    },
  };
}
