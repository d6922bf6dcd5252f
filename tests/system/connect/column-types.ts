/** The check that a snapshot and the stream agree on every column type, for all three databases. */
import { expect } from "bun:test";
import type { Struct } from "../../../src/connect/api/schema.ts";
import { spellingOf } from "../../../src/connect/compare/value-texts.ts";
import type { Columns } from "./debezium/columns.ts";
import type { RunningSource } from "./postgres/source-task.ts";

export interface TypedDatabase {
  query(sql: string): Promise<unknown>;
  start(settings?: Record<string, string>, offset?: RunningSource["offset"]): RunningSource;
  /** As in Debezium, MySQL's JSON is `[1, 1e100]` in a snapshot and `[1,1.0E100]` in the stream. */
  readonly hasTwoJsonSpellings?: boolean;
}

/**
 * Row n has each column's value n, or NULL or its default if it has fewer. The rows are read by a snapshot, and then
 * inserted again under other ids: into the same table, and into one whose definition the source has seen only in the
 * stream. That one then gets a snapshot too. Returns the first row.
 */
export async function expectSnapshotEqualsStream(database: TypedDatabase, columns: Columns): Promise<Struct> {
  const count = Math.max(...Object.values(columns).map(([, ...values]) => values.length)) + 1;
  const definitions = Object.entries(columns).map(([name, [type]]) => `c_${name} ${type}`);
  const create = (table: string): string => `CREATE TABLE ${table} (id int PRIMARY KEY, ${definitions})`;
  const rows = Array.from({ length: count }, (_, n) =>
    Object.values(columns).map(([type, ...values]) => values[n] ?? (type.includes("NOT NULL") ? "DEFAULT" : "NULL")),
  );
  const insert = (table: string, firstId: number): string =>
    `INSERT INTO ${table} VALUES ${rows.map((row, n) => `(${firstId + n}, ${row})`)}`;
  await database.query(`${create("early")}; ${insert("early", 0)}`);
  const source = database.start();
  const snapshot = await source.streaming();
  await database.query(`${insert("early", 100)}; ${create("late")}; ${insert("late", 200)}`);
  const stream = await source.take(2 * count);
  await source.stop();
  const rereading = database.start({ [`odradek.reread.request.${stream[count].topic}`]: "1" }, source.offset);
  const isRead = ({ value }) => value.op === "r";
  const lateSnapshot = (await rereading.pollUntil((all) => all.filter(isRead).length >= count)).filter(isRead);
  await rereading.stop();

  const byColumn = (records) =>
    Object.fromEntries(
      Object.keys(columns).map((name) => {
        const { fields } = records[0].valueSchema.fields.find((field) => field.name === "after").schema;
        const schema = fields.find((field) => field.name === `c_${name}`)?.schema;
        const values = records.map(({ value }) => value.after[`c_${name}`]);
        const isRespelled = database.hasTwoJsonSpellings && schema?.name === "io.debezium.data.Json";
        const spell = isRespelled ? spellingOf(schema, "json") : (value) => value;
        return [name, { schema, values: values.map((value) => (value === null ? null : spell(value))) }];
      }),
    );
  const expected = byColumn(snapshot);
  expect(snapshot).toHaveLength(count);
  for (const [read, streamed] of [
    [expected, byColumn(stream.slice(0, count))],
    [byColumn(lateSnapshot), byColumn(stream.slice(count))],
  ]) {
    const differing = Object.keys(columns).filter((name) => !Bun.deepEquals(streamed[name], read[name], true));
    expect(differing.map((name) => ({ name, snapshot: read[name], stream: streamed[name] }))).toEqual([]);
  }
  return Object.fromEntries(Object.entries(expected).map(([name, { values }]) => [name, values[0]]));
}
