/** Runs the JDBC sink on records that are like those of a change capture source. */
import { afterEach } from "bun:test";
import { LogicalType } from "../../../../src/connect/api/schema.ts";
import sink from "../../../../src/connect/connectors/jdbc-sink/debezium-jdbc.ts";
import { readingHeader } from "../../../../src/connect/connectors/sink-support/readings.ts";
import { startPausing } from "../../../../src/connect/connectors/sink-support/testing/pausing.ts";
import { sinkContext, structOf, typed } from "../../../../src/connect/connectors/sink-support/testing/sink.ts";
import { parseSettings } from "../../../../src/connect/settings/parse-settings.ts";

export interface CopyDatabase {
  readonly isPostgres: boolean;
  readonly settings: Record<string, string>;
  sql(statement: string): Promise<unknown[][]>;
}

export const [INT, LONG, TEXT, FLAG] = ["int32", "int64", "string", "boolean"].map((type) => typed(type));
export const DATE = typed("int32", "io.debezium.time.Date");
export const TIMESTAMP = typed("int64", "io.debezium.time.Timestamp");
export const DECIMAL = typed("bytes", LogicalType.DECIMAL, { parameters: { scale: "2" } });
export const AFTERNOON = Date.UTC(2024, 0, 2, 13, 45);

/**
 * `key` and `fields` have a schema and a value for each name. `mark` is such as "open 5". Null fields make a delete.
 */
export function change(topic, key, fields, mark?, table = topic) {
  const part = (entries, at) =>
    Object.fromEntries(Object.entries(entries ?? {}).map(([name, each]) => [name, each[at]]));
  const row = { ...key, ...fields };
  const [phase, id] = mark?.split(" ") ?? [];
  return {
    topic,
    key: key && part(key, 1),
    keySchema: key && structOf(part(key, 0)),
    value: { after: fields && part(row, 1), source: { connector: "x", table }, op: fields ? "c" : "d" },
    valueSchema: structOf({ after: structOf(part(row, 0)), source: structOf({}), op: TEXT }, "t.Envelope"),
    headers: mark ? [readingHeader({ phase, id: Number(id), topic })] : [],
  };
}
export const TOLERANT = { "errors.tolerance": "all" };
export const id = (value) => ({ id: [INT, value] });

export type StartCopy = ReturnType<typeof copyStarter>;

/** Call it inside `describe`. Its result starts a sink on a new database, and the sink stops after the test. */
export function copyStarter(open: () => Promise<CopyDatabase>) {
  const tasks = [];
  afterEach(() => Promise.all(tasks.splice(0).map((task) => task.stop())));

  async function start(setup = "", settings = {}) {
    const db = await open();
    if (setup !== "") for (const statement of setup.split(";")) await db.sql(statement);
    const raw = {
      ...db.settings,
      "insert.mode": "upsert",
      "primary.key.mode": "record_key",
      "delete.enabled": "true",
      "schema.evolution": "basic",
      ...settings,
    };
    // Of two partitions, the test writes the first. The second has one record, and is as far as `other` says.
    const progress = { offset: 0, other: 1 };
    // A topic has committed offsets once the task has asked for a commit after its first record.
    const [delivered, committed] = [new Set(), new Set()];
    const run = async (more = {}, marks = new Map()) => {
      const written = Object.entries({ ...raw, ...more }).filter(([, value]) => value !== null);
      const { context, seen } = sinkContext(Object.fromEntries(written));
      const writtenTo = (topic) => task.heldPositions().find((each) => each.topic === topic)?.offset ?? progress.offset;
      const base = {
        ...context,
        connectorName: more.name ?? context.connectorName,
        offsetRanges: async () => [progress.offset, 1].map((end) => ({ start: 0, end })),
        committedOffsets: async (topic) => (committed.has(topic) ? [writtenTo(topic), progress.other] : [null, null]),
        requestCommit() {
          for (const topic of delivered) committed.add(topic);
        },
      };
      const task = await startPausing(
        base,
        (own) => sink.start(parseSettings(sink.settings, own.rawConfig), own),
        marks,
      );
      tasks.push(task);
      const origin = (topic) => {
        delivered.add(topic);
        return { topic, partition: 0, offset: progress.offset++ };
      };
      const put = (...records) => task.put(records.map((record) => ({ origin: origin(record.topic), ...record })));
      return { put, seen, task };
    };
    const rows = async (table) =>
      (await db.sql(`SELECT * FROM ${table} ORDER BY 1`)).map((row) => row.map(String).join(" "));
    return { db, progress, run, rows, ...(await run()) };
  }

  return start;
}
