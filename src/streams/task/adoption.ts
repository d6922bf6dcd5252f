/**
 * Rewrites the rows that another program has left in a task's stores: Java's Kafka Streams, which has formats of its
 * own for two kinds of store, or Odradek 0.5, which could store one key under several schema versions. The new rows
 * and the tombstones of the old ones go to the changelog, and are committed like any other change.
 */
import { assert } from "../../../base/assert.ts";
import { partitionForKey } from "../../../protocol/partitioner.ts";
import { compareBytes, concat } from "../bytes.ts";
import { hooksOf, withoutWindow } from "../serde-hooks.ts";
import type { Serde } from "../serdes.ts";
import { isWindowed, type Row } from "../state/byte-store.ts";
import type { StateStore } from "../state/state-store.ts";
import { VersionedByteStore } from "../state/versioned-store.ts";
import { homeOfStore, partitionBytes } from "../topology/key-homes.ts";
import type { AdoptedRow, AdoptionContext } from "../topology/specs.ts";
import type { Task, TaskHost } from "./task.ts";

/** Committed with a task's offsets once its stores are adopted. Neither Java nor Odradek 0.5 writes it. */
export const ADOPTED_MARK = "odradek.state.version";

const ROWS_PER_STEP = 500;

interface Replacement {
  readonly store: StateStore;
  readonly old: Row;
  readonly rows: readonly AdoptedRow[];
}

export class Adoption {
  readonly #task: Task;
  readonly #host: TaskHost;
  readonly #scan: Generator<void>;
  readonly #replacements: Replacement[] = [];
  /** The stores with rows whose keys belong to another task. */
  readonly #misplaced = new Set<string>();

  /** The stores must be restored, and the task must have its committed marks. */
  constructor(task: Task, host: TaskHost) {
    this.#task = task;
    this.#host = host;
    this.#scan = this.#scanStores(!task.marks.has(ADOPTED_MARK));
  }

  /** Reads some rows, and changes nothing. Returns whether all have been read. @throws StreamsError */
  step(): boolean {
    for (let count = 0; count < ROWS_PER_STEP; count++) if (this.#scan.next().done === true) return true;
    return false;
  }

  /**
   * Before the task's operators are created. Of two rows that turn out to have one key, the later one stays.
   * @throws StreamsError
   */
  apply(): void {
    const { id, marks, failures } = this.#task;
    assert(
      this.#scan.next().done === true && this.#task.isFlushed,
      "rows are adopted after the scan, and before any record",
    );
    for (const name of this.#misplaced) {
      const message =
        `The store ${name} of task ${id} has rows whose keys belong to another partition, because they were ` +
        "partitioned with another key schema. Reset the application with streams-application-reset.";
      failures.misplaced(name, message);
    }
    for (const { store, old } of this.#replacements) {
      const { bytes } = store;
      store.putBytes(old.key, null, bytes instanceof VersionedByteStore ? bytes.observedMs : old.timestamp);
    }
    for (const { store, rows } of this.#replacements) {
      const { sequence } = store.bytes;
      for (const { key, value, timestamp } of rows) {
        const isOutdated = store.spec.kind !== "versioned" && timestamp < (store.bytes.get(key)?.timestamp ?? -1);
        if (!isOutdated) store.putBytes(key, value, timestamp);
      }
      store.bytes.sequence = sequence;
    }
    marks.set(ADOPTED_MARK, 1);
  }

  /** Whether the schema that chooses the store's partitions is not the one of the task's last commit. */
  #hasNewHome({ spec }: StateStore): boolean {
    const { marks, applicationId } = this.#task;
    const home = homeOfStore(this.#host.plan, applicationId, spec);
    if (home === null || !home.isFollowed || home.source.isInternal) return false;
    const { keySerde } = home.source;
    const [name, id] = [
      `odradek.key.schema.${spec.name}`,
      hooksOf(withoutWindow(keySerde)).stableSchemaId?.(home.topic) ?? -1,
    ];
    const isNew = (marks.get(name) ?? -1) !== id;
    marks.set(name, id);
    return isNew;
  }

  *#scanStores(isForeign: boolean): Generator<void> {
    for (const store of this.#task.stores.values()) {
      const { spec, bytes } = store;
      const checksKeys = this.#hasNewHome(store) || isForeign;
      const mayHaveOldKeys = checksKeys && (spec.adopt !== undefined || hooksOf(spec.keySerde).stableKey !== undefined);
      // Java keeps the mark of a task that it takes back, so the mark does not rule out its rows.
      if (!mayHaveOldKeys && spec.differsFromJava !== true) continue;
      const context = this.#contextOf(store, checksKeys);
      for (const old of isWindowed(spec) ? bytes.windows(null, 0, Infinity) : bytes.range(null, null)) {
        const rows = spec.adopt === undefined ? withStableKey(old, context) : spec.adopt(old, context);
        if (rows !== null) this.#replacements.push({ store, old, rows });
        yield;
      }
    }
  }

  #contextOf(store: StateStore, checksKeys: boolean): AdoptionContext {
    const task = this.#task;
    const host = this.#host;
    const home = homeOfStore(host.plan, task.applicationId, store.spec);
    const stableKey = (serde: Serde<unknown>, topic: string, bytes: Uint8Array): Uint8Array => {
      if (!checksKeys || hooksOf(serde).stableKey === undefined) return bytes;
      const key = serde.deserialize(bytes, topic);
      const homeBytes = home?.isFollowed === true && topic === store.topic ? partitionBytes(home, serde, key) : null;
      if (homeBytes !== null && partitionForKey(homeBytes, host.partitionCount(store.topic)) !== task.partition) {
        this.#misplaced.add(store.spec.name);
      }
      const stable = serde.serialize(key, topic);
      return compareBytes(stable, bytes) === 0 ? bytes : stable;
    };
    return { task, store, stableKey };
  }
}

function withStableKey(row: Row, { store, stableKey }: AdoptionContext): AdoptedRow[] | null {
  const { bytes } = store;
  const inner = row.key.subarray(0, row.key.length - bytes.suffixBytes);
  const stable = stableKey(store.spec.keySerde, store.topic, inner);
  if (stable === inner) return null;
  const key = concat(stable, row.key.subarray(inner.length));
  return (bytes instanceof VersionedByteStore ? bytes.history(row.key) : [row]).map((each) => ({ ...each, key }));
}
