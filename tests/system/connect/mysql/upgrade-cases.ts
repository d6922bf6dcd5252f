/** The source continues from offsets that releases since 0.4 wrote. For source.test.ts. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { eachCase } from "../../../../base/testing/long.ts";
import type { Flavor, Mysql } from "../../../harness/mysql.ts";
import { temporary } from "../../../harness/place.ts";
import { casesSince, checkOut, hasCommit, RELEASE_0_4 } from "../../../harness/releases.ts";
import { type RunningSource, summary } from "../postgres/source-task.ts";

/** It has columns whose types differ between release 0.4 and Debezium. */
const TABLE = `ALTER TABLE t ADD flag boolean DEFAULT 1, ADD small tinyint unsigned DEFAULT 200,
  ADD ratio real DEFAULT 1.5, ADD serial_number bigint unsigned DEFAULT 7; INSERT INTO t (id, v) VALUES (1, 'a')`;
const insert = (...ids: number[]) => `INSERT INTO t (id, v) VALUES ${ids.map((id) => `(${id}, 'a')`)}`;

/** As a worker stores it. */
const stored = (offset) => JSON.parse(JSON.stringify(offset));

function columnsOf({ value, valueSchema }) {
  const { fields } = valueSchema.fields.find(({ name }) => name === "after").schema;
  return fields.slice(1).map(({ name, schema }) => [name, schema.type, schema.name, value.after[name]]);
}

export function upgradeTests(flavor: Flavor, server: () => Mysql, database): void {
  const eachRelease = eachCase(describe.skipIf(!hasCommit(RELEASE_0_4)), casesSince(RELEASE_0_4));
  eachRelease("after an upgrade from %s", (_version: string, commit: string) => testsFrom(commit));

  function testsFrom(commit: string): void {
    let place: ReturnType<typeof temporary>;
    beforeAll(async () => {
      place = temporary("released");
      await checkOut(commit, place.path);
      // Release 0.4 does not start without it.
      await server().query("SET GLOBAL binlog_row_metadata = FULL");
    });
    afterAll(async () => {
      place.remove();
      await server().query("SET GLOBAL binlog_row_metadata = DEFAULT");
    });

    async function startRelease(db): Promise<RunningSource> {
      const connectors = await import(join(place.path, "src/connect/connectors/mysql-source/connector.ts"));
      // The tests moved in release 0.8.
      const tests = existsSync(join(place.path, "tests/system")) ? "tests/system" : "compat-tests";
      const tasks = await import(join(place.path, tests, "connect/postgres/source-task.ts"));
      const settings = { "database.include.list": db.name };
      return new tasks.RunningSource({ ...server(), connector: connectors[flavor] }, settings, null);
    }

    /** Runs that release's connector until it has the snapshot and the three rows of one transaction. */
    async function captureWithRelease(db) {
      const source = await startRelease(db);
      try {
        await source.streaming();
        const afterSnapshot = source.offset;
        await db.query(`BEGIN; ${insert(2, 3)}; ${insert(4)}; COMMIT`);
        return { afterSnapshot, records: await source.take(3), last: source.offset };
      } finally {
        await source.stop();
      }
    }

    test("it goes on from every offset with the next row, and with the same column types", async () => {
      const db = await database(TABLE);
      const { afterSnapshot, records, last } = await captureWithRelease(db);
      await db.query(insert(5));
      const all = ["c t 2", "c t 3", "c t 4", "c t 5"];
      const offsets = [afterSnapshot, ...records.map(({ sourceOffset }) => sourceOffset), last];
      for (const [index, offset] of offsets.entries()) {
        const source = db.start({}, stored(offset));
        const resumed = await source.pollUntil((polled) => polled.some((record) => summary(record) === "c t 5"));
        await source.stop();
        // On MariaDB 11.4 and later, the offset does not say which rows of its transaction were read.
        expect(resumed.map(summary)).toEqual(offset.odradek_pos < 0 ? all : all.slice(Math.min(index, records.length)));
        expect(/skipped rows.*odradek reread/.test(source.warning)).toBe(records[0].value.source.pos < 0);
        expect(columnsOf(resumed.at(-1))).toEqual(columnsOf(records[0]));
      }
    });

    test("it reads a change of the table that came while no connector ran", async () => {
      const db = await database(TABLE);
      const { last } = await captureWithRelease(db);
      await db.query(`${insert(5)}; ALTER TABLE t ADD added int DEFAULT 9; ${insert(6)}`);
      const resumed = await db.start({}, stored(last)).take(2);
      expect(resumed.map(({ value }) => [value.after.id, value.after.added])).toEqual([
        [5, undefined],
        [6, 9],
      ]);
    });
  }
}
