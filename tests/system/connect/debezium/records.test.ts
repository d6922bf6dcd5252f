import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { Plugins } from "../../../../src/connect/plugins/plugins.ts";
import { ConfigCheck } from "../../../../src/connect/worker/config/config-check.ts";
import { readTransforms } from "../../../../src/connect/worker/config/processing-config.ts";
import { hasPostgres, type Postgres, startPostgres } from "../../../harness/postgres.ts";
import { RunningSource } from "../postgres/source-task.ts";
import { type Capture, prepare, progressTopic, runSteps, toCapture, type WrittenRecord } from "./capture.ts";
import { openRecording } from "./recording.ts";
import { SCENARIOS } from "./scenarios.ts";
import { AS_DEBEZIUM, KEEPS_DEFAULTS, linesOf, written } from "./written.ts";

const PLACEHOLDER = "__debezium_unavailable_value";

/** Where Debezium loses a value and writes null: the topic, the records' indexes, the field and our value. */
const LOST_VALUES: [topic: string, records: number[], path: `${"before" | "after"}.${string}`, value: unknown][] = [
  ["types.public.t", [7, 14, 17, 20, 23], "after.name", "a_name"],
  ["types.public.t", [20, 21], "before.name", "a_name"],
  // An unchanged TOAST value.
  ["toast.public.t", [1, 4], "after.doubles", [...Buffer.from(PLACEHOLDER)].map((byte) => `number ${byte}.0`)],
];

/** Debezium leaves the values of an integer column as they are, although a mask matches it. */
function withMaskedNumbers(capture: Capture): Capture {
  for (const { value } of capture["columns.public.t"] ?? []) {
    value.payload.after.number = "****";
    if (value.schema === undefined) continue;
    const [before, after] = value.schema.fields;
    before.fields.find(({ field }) => field === "number").type = "string";
    after.fields = `hash ${Bun.hash(JSON.stringify(before.fields))}`;
  }
  return capture;
}

/** Debezium's snapshot has a generated column, which its changes lack. */
function withoutGeneratedColumn(capture: Capture): Capture {
  const [read, inserted] = capture["special.public.generated"] ?? [];
  if (read === undefined) return capture;
  const [before, after] = read.value.schema.fields;
  [before.fields, after.fields] = inserted.value.schema.fields.map(({ fields }) => fields);
  delete read.value.payload.after.twice;
  delete inserted.value.schema;
  return capture;
}

/** The log lacks the old primary key of this table, for which Debezium sends 0. */
function withoutInventedKeys(capture: Capture): Capture {
  const records = capture["keys.public.indexed"];
  if (records === undefined) return capture;
  expect(records.map(({ key }) => key.payload.id)).toEqual([1, 1, 0, 0, 1, 0, 0]);
  const [read, updated, , , created] = records;
  created.value.payload.op = "u";
  return { ...capture, "keys.public.indexed": [read, updated, { ...created, headers: updated.headers }] };
}

function withLostValues(capture: Capture): Capture {
  for (const [topic, indexes, path, value] of LOST_VALUES.filter(([topic]) => topic in capture)) {
    const [image = "", field = ""] = path.split(".");
    for (const index of indexes) {
      const record = capture[topic]?.[index] as { value: { payload: Record<string, Record<string, unknown>> } };
      const row = record.value.payload[image] ?? {};
      expect(row[field]).toBeNull();
      row[field] = value;
    }
  }
  return capture;
}

describe.skipIf(!hasPostgres())("the PostgreSQL source writes Debezium's records", () => {
  const recording = openRecording();
  let server: Postgres;

  beforeAll(async () => {
    // ANALYZE makes PostgreSQL describe a table again, at a time that varies.
    server = await startPostgres({ settings: { autovacuum: "off" } });
  });

  afterAll(() => server?.dispose());

  test.each(Object.entries(SCENARIOS))("%s", async (name, scenario) => {
    const { database, settings } = await prepare(server, name, scenario);
    // It inserts into a table without a replica identity, which only Debezium publishes by itself.
    if (name === "special") await database.query("CREATE PUBLICATION dbz_publication FOR ALL TABLES");
    const aliases = {
      transforms: settings.transforms?.split(",") ?? [],
      predicates: settings.predicates?.split(",") ?? [],
    };
    const [transform] = await readTransforms(new ConfigCheck(settings, null, true), new Plugins(), aliases);
    const source = new RunningSource(database, { ...AS_DEBEZIUM, ...settings, ...KEEPS_DEFAULTS });
    const records: WrittenRecord[] = [];
    try {
      await runSteps(database, scenario, async () => {
        const polled = await source.poll();
        for (const record of polled.flatMap((each) => (transform ? (transform.apply(each) ?? []) : each))) {
          records.push(written(record));
        }
        return records.filter(({ topic }) => topic === progressTopic(name)).length;
      });
    } finally {
      await source.stop();
    }
    const expected = withoutGeneratedColumn(
      withMaskedNumbers(withLostValues(withoutInventedKeys(recording.get(name)))),
    );
    expect(linesOf(toCapture(records))).toEqual(linesOf(expected));
  });
});
