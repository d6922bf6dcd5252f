/** The plain model of a source: its rows, and the change events that its topics have. */
import { READING_HEADER } from "../../../../../src/connect/values/reading-header.ts";

export const TABLES = ["parent", "child", "keyless"] as const;
export type TableName = (typeof TABLES)[number];

/** `n` numbers all events, so it also tells which event a row of the copy came from. */
export interface ShopRow {
  readonly id: number;
  readonly n: number;
  readonly parent: number | null;
  /** The copy has a constraint against `true`, except while an operator has dropped it. */
  readonly bad: boolean;
  readonly large: string;
}

export interface ShopEvent {
  readonly table: TableName;
  readonly partition: number;
  readonly offset: number;
  readonly id: number;
  readonly hasKey: boolean;
  /** Null for a delete. */
  readonly row: ShopRow | null;
  /** It leaves out the large value, which has not changed. */
  readonly isPartial: boolean;
  readonly snapshot: number;
  readonly phase: "open" | "last" | "done";
  readonly isFirstOfSnapshot: boolean;
}

export class Shop {
  readonly rows = Object.fromEntries(TABLES.map((table) => [table, new Map<number, ShopRow>()]));
  /** By table and partition. An event's index is its offset. */
  readonly logs: Record<string, ShopEvent[][]>;
  readonly #snapshots = Object.fromEntries(TABLES.map((table) => [table, 0]));
  #unsent: ShopEvent[] = [];
  #serial = 0;

  constructor(partitions: number) {
    this.logs = Object.fromEntries(TABLES.map((table) => [table, Array.from({ length: partitions }, () => [])]));
  }

  write(table: TableName, id: number, { bad = false, parent = null, keepsLarge = false } = {}): void {
    const [before, n] = [this.rows[table].get(id), ++this.#serial];
    const isPartial = keepsLarge && before !== undefined;
    const row = { id, n, parent, bad, large: isPartial ? before.large : `large ${n}` };
    this.rows[table].set(id, row);
    this.#append(table, id, row, { isPartial });
  }

  delete(table: TableName, id: number): void {
    if (this.rows[table].delete(id)) this.#append(table, id, null);
  }

  /** A table without a key has one from then on. */
  snapshot(table: TableName): void {
    this.#snapshots[table]++;
    const rows = [...this.rows[table].values()];
    for (const [at, before] of rows.entries()) {
      const row = { ...before, n: ++this.#serial };
      this.rows[table].set(row.id, row);
      this.#append(table, row.id, row, {
        phase: at === rows.length - 1 ? "last" : "open",
        isFirstOfSnapshot: at === 0,
      });
    }
  }

  takeUnsent(): ShopEvent[] {
    return this.#unsent.splice(0);
  }

  /** Whether a later event of its partition, for which `counts` holds, makes this one needless. */
  isReplaced(event: ShopEvent, counts = (_: ShopEvent) => true): boolean {
    const replaces = (later: ShopEvent) =>
      later.snapshot > event.snapshot || (event.hasKey && later.id === event.id && !later.isPartial);
    return this.logs[event.table][event.partition]
      .slice(event.offset + 1)
      .filter(counts)
      .some(replaces);
  }

  /** Whether the table has had a snapshot since the event, in whichever partition. */
  isOutdated({ table, snapshot }: ShopEvent): boolean {
    return snapshot < this.#snapshots[table];
  }

  #append(table: TableName, id: number, row: ShopRow | null, more = {}): void {
    const [logs, snapshot] = [this.logs[table], this.#snapshots[table]];
    const partition = id % logs.length;
    const event: ShopEvent = {
      ...{ table, partition, offset: logs[partition].length, id, row, snapshot },
      ...{ hasKey: table !== "keyless" || snapshot > 0, isPartial: false, phase: "done", isFirstOfSnapshot: false },
      ...more,
    };
    logs[partition].push(event);
    this.#unsent.push(event);
  }
}

/** The event as Debezium's envelope, without a schema. */
export function recordOf(event: ShopEvent, topic: string) {
  const { row, isPartial, snapshot, phase, partition } = event;
  const after = row && { ...row, large: isPartial ? "__debezium_unavailable_value" : row.large };
  return {
    partition,
    key: event.hasKey ? JSON.stringify({ id: event.id }) : null,
    value: JSON.stringify({ before: null, after, source: { connector: "model" }, op: row ? "u" : "d" }),
    headers: {
      ...(event.isFirstOfSnapshot && { [`${READING_HEADER}.first`]: String(snapshot) }),
      ...(snapshot > 0 && { [READING_HEADER]: `${phase} ${snapshot} ${topic}` }),
    },
  };
}
