/** A database table under migrations, and the records that a change capture source sends for it (ADR 59). */
import type { SinkRecord } from "../../../api/records.ts";
import type { Schema, Value } from "../../../api/schema.ts";
import { type ReadingPhase, readingHeader } from "../../sink-support/readings.ts";
import { structOf, typed } from "../../sink-support/testing/sink.ts";
import type { PlainRow } from "./history-topic.ts";
import type { Lake } from "./lake.ts";

export const MIGRATIONS = ["rename", "default", "drop", "type", "key", "key type", "truncate", "none"] as const;
export type Migration = (typeof MIGRATIONS)[number];

const KEYS = [["id"], ["id", "part"], ["code"]];
const PLACEHOLDER = "__debezium_unavailable_value";

type SourceRow = Record<string, Value>;

export class SourceTable {
  readonly #lake: Lake;
  readonly #hasSchemas: boolean;
  /** By the number in the column `n`, which no migration changes. */
  readonly #rows = new Map<number, SourceRow>();
  #types: Record<string, string> = {
    n: "int32",
    id: "int32",
    part: "int32",
    code: "string",
    big: "string",
    v: "int32",
  };
  #key = KEYS[0] as string[];
  #valueColumn = "v";
  #serial = 0;
  /** `unread` is null once the reading has ended. */
  #reading: { readonly id: number; unread: number[] | null } | null = null;
  readonly #sent: Partial<SinkRecord>[] = [];
  readonly #schemas = new Map<string, Schema>();

  constructor(lake: Lake, hasSchemas: boolean, partitions: number) {
    this.#lake = lake;
    this.#hasSchemas = hasSchemas;
    for (let partition = 0; partition < partitions; partition++) lake.produce([], partition);
  }

  get columns(): string[] {
    return Object.keys(this.#types);
  }

  get key(): string[] {
    return this.#key;
  }

  get rows(): PlainRow[] {
    const plain = (row: SourceRow) =>
      Object.fromEntries(Object.entries(row).map(([name, value]) => [name, `${value}`]));
    return [...this.#rows.values()].map(plain);
  }

  write(n: number): void {
    const fixed: SourceRow = { n, id: n, part: n % 2, code: `c${n}` };
    const cells = this.columns.map((name) => [name, this.#valueOf(name, fixed[name] ?? ++this.#serial)]);
    const operation = this.#rows.has(n) ? "u" : "c";
    this.#rows.set(n, Object.fromEntries(cells));
    this.#send(operation, this.#rows.get(n) as SourceRow);
  }

  /** An update that leaves out the unchanged column `big`. */
  touch(n: number): void {
    const row = this.#rows.get(n);
    if (row === undefined) return;
    row[this.#valueColumn] = this.#valueOf(this.#valueColumn, ++this.#serial);
    this.#send("u", { ...row, big: PLACEHOLDER });
  }

  /** Without the event, only the tombstone is sent, as after compaction or ExtractNewRecordState. */
  delete(n: number, hasEvent = true): void {
    const row = this.#rows.get(n);
    if (row === undefined) return;
    this.#rows.delete(n);
    if (hasEvent) this.#send("d", row);
    this.#send(null, row);
  }

  /** It sends nothing: the log does not carry what a migration does to existing rows. */
  migrate(migration: Migration): void {
    const added = this.columns.find((name) => name.startsWith("added"));
    if (migration === "truncate") this.#rows.clear();
    else if (migration === "key") this.#key = KEYS[(KEYS.indexOf(this.#key) + 1) % KEYS.length] as string[];
    else if (migration === "type") this.#retype(this.#valueColumn);
    else if (migration === "key type") this.#retype("id");
    else if (migration === "default") this.#setColumn(`added${++this.#serial}`, "string", () => "new");
    else if (migration === "drop" && added !== undefined) this.#dropColumn(added);
    else if (migration === "rename") {
      const old = this.#valueColumn;
      this.#valueColumn = old === "v" ? "w" : "v";
      this.#setColumn(this.#valueColumn, this.#types[old] as string, (row) => row[old] as Value);
      this.#dropColumn(old);
    }
  }

  startReading(): void {
    this.#reading = { id: (this.#reading?.id ?? 0) + 1, unread: [...this.#rows.keys()] };
  }

  /** Sends the next rows of the reading, and ends it with the last one. */
  readRows(count = Infinity): void {
    const reading = this.#reading;
    for (let sent = 0; sent < count && reading?.unread; sent++) {
      const [n, ...rest] = reading.unread.filter((each) => this.#rows.has(each));
      reading.unread = rest.length > 0 ? rest : null;
      const row = this.#rows.get(n ?? -1) ?? this.#rows.values().next().value;
      const phase = reading.unread === null ? "last" : "open";
      if (row !== undefined) this.#send("r", row, phase);
      else
        this.#send(
          "d",
          Object.fromEntries(this.#key.map((name) => [name, this.#types[name] === "string" ? "" : 0])),
          phase,
        );
    }
  }

  /** As a source that was killed before it stored its offset. A reading must follow. */
  repeat(count: number): void {
    for (const record of this.#sent.slice(-count)) this.#produce(record);
  }

  #valueOf(column: string, number: Value): Value {
    return this.#types[column] === "string" && typeof number === "number" ? `0${number}` : number;
  }

  /** From a number to text with a leading zero, and back. */
  #retype(column: string): void {
    const toText = this.#types[column] !== "string";
    this.#setColumn(column, toText ? "string" : "int64", (row) => (toText ? `0${row[column]}` : Number(row[column])));
  }

  #setColumn(name: string, type: string, valueIn: (row: SourceRow) => Value): void {
    this.#types = { ...this.#types, [name]: type };
    for (const row of this.#rows.values()) row[name] = valueIn(row);
  }

  #dropColumn(name: string): void {
    for (const each of [this.#types, ...this.#rows.values()]) delete each[name];
  }

  #schemaOf(columns: readonly string[]): Schema {
    const schema = structOf(Object.fromEntries(columns.map((name) => [name, typed(this.#types[name] as string)])));
    return this.#schemas.getOrInsert(JSON.stringify(schema), schema);
  }

  /** A null operation stands for a tombstone. */
  #send(op: string | null, row: SourceRow, phase: ReadingPhase = this.#reading?.unread ? "open" : "done"): void {
    const key = Object.fromEntries(this.#key.map((name) => [name, row[name] as Value]));
    const rowSchema = this.#schemaOf(this.columns);
    const source = structOf({ db: typed("string") });
    const envelope = structOf({ before: rowSchema, after: rowSchema, source, op: typed("string") }, "t.Envelope");
    const record = {
      key,
      value: op && { before: op === "d" ? key : null, after: op === "d" ? null : { ...row }, source: { db: "d" }, op },
      ...(this.#hasSchemas && { keySchema: this.#schemaOf(this.#key), valueSchema: op === null ? null : envelope }),
      headers: this.#reading === null ? [] : [readingHeader({ phase, id: this.#reading.id, topic: "t" })],
    };
    this.#sent.push(record);
    this.#produce(record);
  }

  #produce(record: Partial<SinkRecord>): void {
    const { log } = this.#lake;
    const partition = Bun.hash.crc32(JSON.stringify(record.key)) % log.length;
    this.#lake.produce([{ ...record, timestamp: 1_000 + log.flat().length }], partition);
  }
}
