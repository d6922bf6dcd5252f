/** Which rows and values reach the topic. The tests run on the server of source.test.ts. */
import { expect, test } from "bun:test";
import type { Flavor, Mysql } from "../../../harness/mysql.ts";
import { stopped } from "./definition-cases.ts";

export function rowTests(flavor: Flavor, server: () => Mysql, database): void {
  test("a transaction that is too large to be held resumes at the next row, with the server's positions", async () => {
    const db = await database("ALTER TABLE t MODIFY v longtext");
    const offset = await stopped(db);
    const ids = Array.from({ length: 120 }, (_, at) => 100 + at);
    await db.query(`BEGIN; ${ids.map((id) => `INSERT INTO t VALUES (${id}, repeat('x', 100000));`).join("")} COMMIT;
      INSERT INTO t VALUES (0, '')`);
    const first = db.start({}, offset);
    const { sourceOffset, value } = (await first.take(10))[9];
    await first.stop();
    const second = db.start({}, sourceOffset);
    expect([await second.through("c t 0"), second.tables]).toEqual([
      [...ids.slice(10), 0].map((id) => `c t ${id}`),
      [],
    ]);
    const [[, , type]] = await server().query(
      `SHOW BINLOG EVENTS IN '${value.source.file}' FROM ${value.source.pos} LIMIT 1`,
    );
    expect(type).toStartWith("Write_rows");
  });

  test.each(["INSERT INTO m VALUES (9)", "CREATE TEMPORARY TABLE scratch (id int)"])(
    "rolled-back rows are not delivered after %s",
    async (lasting) => {
      const db = await database("CREATE TABLE m (id int PRIMARY KEY) ENGINE = MyISAM");
      const offset = await stopped(db);
      const insert = (id) => `INSERT INTO t VALUES (${id}, '')`;
      // With GTIDs, MySQL allows a change of a MyISAM table only before those of InnoDB.
      await db.query(`BEGIN; ${lasting}; ${insert(1)}; SAVEPOINT a; ${insert(2)}; ROLLBACK TO A; ${insert(3)}; COMMIT`);
      await db.query(`BEGIN; ${lasting.replace("9", "8")}; ${insert(4)}; ROLLBACK; ${insert(5)}`);
      const source = db.start({}, offset);
      const expected = [...(lasting.startsWith("INSERT") ? ["c m 8", "c m 9"] : []), "c t 1", "c t 3", "c t 5"];
      expect([(await source.through("c t 5")).sort(), source.tables]).toEqual([expected, []]);
    },
  );

  test("no row of an XA transaction is skipped in place of those of a table that was excluded meanwhile", async () => {
    const db = await database("CREATE TABLE u LIKE t");
    const offset = await stopped(db);
    await db.query(`XA START 'x'; INSERT INTO u VALUES (1, ''); INSERT INTO t VALUES (2, ''), (3, '');
      XA END 'x'; XA PREPARE 'x'; XA COMMIT 'x'`);
    const [{ sourceOffset }] = await db.start({}, offset).take(1);
    const inside = { ...sourceOffset, odradek_readings: offset.odradek_readings };
    expect(await db.start({ "table.exclude.list": ".*[.]u" }, inside).through("c t 3")).toEqual(["c t 2", "c t 3"]);
  });

  const ROWS = "INSERT INTO t VALUES (1, ''), (2, ''); INSERT INTO t VALUES (3, '')";
  test.each([
    ["an XA transaction", `XA START 'y'; ${ROWS}; XA END 'y'; XA PREPARE 'y'; XA COMMIT 'y'`],
    ["a plain transaction", `BEGIN; ${ROWS}; COMMIT`],
    ...(flavor === "mysql"
      ? [["a compressed transaction", `SET binlog_transaction_compression = ON; BEGIN; ${ROWS}; COMMIT`]]
      : []),
  ])("no row is skipped or repeated if provide.transaction.metadata changes inside %s", async (_, transaction) => {
    const db = await database("DO 0");
    const offset = await stopped(db);
    await db.query(`${transaction}; INSERT INTO t VALUES (4, '')`);
    const isRow = ({ topic }) => topic.endsWith(".t");
    const idsOf = (records) => records.filter(isRow).map(({ key }) => key.id);
    const read = async (hasMetadata: boolean, from) => {
      const source = db.start({ "provide.transaction.metadata": String(hasMetadata) }, from);
      return source.pollUntil((records) => idsOf(records).includes(4)).finally(() => source.stop());
    };
    for (const hasMetadata of [true, false]) {
      const records = await read(hasMetadata, offset);
      const inside = records.slice(0, records.findIndex(({ key }) => key.id === 3) + 1);
      for (const [at, { sourceOffset }] of inside.entries()) {
        const from = { ...sourceOffset, odradek_readings: offset.odradek_readings };
        expect(idsOf(await read(!hasMetadata, from))).toEqual(idsOf(records.slice(at + 1)));
      }
    }
  });

  if (flavor !== "mariadb") return;

  test("COMPRESSED columns are decoded, or skipped if they are excluded", async () => {
    const db = await database(`CREATE TABLE c (a text COMPRESSED, b varchar(255) COMPRESSED CHARACTER SET latin1,
      c varchar(50) COMPRESSED, id int PRIMARY KEY)`);
    const offset = await stopped(db);
    const rows = ["", "short", "é".repeat(255), "z".repeat(200)].map((a, id) => ({ a, b: a, c: a.slice(0, 50), id }));
    for (const { a, b, c, id } of rows)
      await db.query(
        `SET column_compression_zlib_wrap = ${id % 2}; INSERT INTO c VALUES ('${a}', '${b}', '${c}', ${id})`,
      );
    const read = async (settings) => (await db.start(settings, offset).take(4)).map(({ value }) => value.after);
    expect(await read({})).toEqual(rows);
    expect(await read({ "column.exclude.list": ".*[.][abc]" })).toEqual(rows.map(({ id }) => ({ id })));
  });

  test("a column that cannot be read is named with its position, and is no failure once it is excluded", async () => {
    const types = ["time", "datetime", "timestamp"].flatMap((type) =>
      [0, 1, 2, 3, 4, 5, 6].map((n) => `${type}(${n})`),
    );
    const db = await database(`SET GLOBAL mysql56_temporal_format = OFF;
      CREATE TABLE o (${types.map((type, at) => `x${at} ${type} NULL`)}, id int PRIMARY KEY);
      SET GLOBAL mysql56_temporal_format = ON`);
    const offset = await stopped(db);
    await db.query(`INSERT INTO o VALUES (${types.map(() => "now(6)")}, 7)`);
    expect(await db.start({}, offset).failure()).toMatch(/\.o\.x0 at binlog\.\d+:\d+: .*column\.exclude\.list/);
    expect((await db.start({ "column.exclude.list": ".*[.]x[0-9]+" }, offset).take(1))[0].value.after).toEqual({
      id: 7,
    });
  });
}
