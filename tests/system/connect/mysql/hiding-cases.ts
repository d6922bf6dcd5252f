/** Masks stay with their columns, and cascades are followed although the catalog no longer shows them. */
import { expect, test } from "bun:test";

const TABLE = `CREATE TABLE x (id int PRIMARY KEY, card text, pin text, note text);
  INSERT INTO x VALUES (1, 'secret', 'secret', 'open')`;
const RENAMES = "ALTER TABLE x RENAME COLUMN card TO pan, CHANGE pin code text; RENAME TABLE x TO y";
const RENAMED = { id: 1, pan: "***", note: "open" };

const masksOf = ({ name }) => ({
  "column.mask.with.3.chars": `${name}.x.card`,
  "column.exclude.list": `${name}.x.pin`,
});

export function hidingTests(flavor: string, database): void {
  test.each([
    ["in the binlog", RENAMES, {}],
    ["that a snapshot precedes", RENAMES, { "snapshot.mode": "always" }],
    ["outside the binlog", `SET sql_log_bin = 0; ${RENAMES}; SET sql_log_bin = 1`, { "snapshot.mode": "always" }],
  ])("masks and exclusions outlast renames %s", async (_, migration, settings) => {
    const db = await database(TABLE);
    const first = db.startAtDefaults(masksOf(db));
    await first.streaming();
    await first.stop();
    await db.query(migration);
    const source = db.startAtDefaults({ ...masksOf(db), ...settings }, first.offset);
    expect((await source.take(1)).map(({ value }) => value.after)).toEqual([RENAMED]);
  });

  test("a mask covers each column that it may mean after renames outside the binlog", async () => {
    const db = await database(`CREATE TABLE a (id int PRIMARY KEY, old text, card text);
      CREATE TABLE b (id int PRIMARY KEY, card text, note text); CREATE TABLE c (id int PRIMARY KEY, card text);
      CREATE TABLE d LIKE b; CREATE TABLE e LIKE b;
      ${[..."abcde"].map((table) => `INSERT INTO ${table} (id, card) VALUES (1, 'secret')`).join(";")}`);
    const settings = { "column.mask.with.3.chars": `${db.name}.[a-e].card`, "snapshot.mode": "always" };
    const first = db.startAtDefaults(settings);
    await first.streaming();
    await first.stop();
    await db.query(`SET sql_log_bin = 0; ALTER TABLE a DROP old; ALTER TABLE a RENAME COLUMN card TO old;
      ALTER TABLE b CHANGE card note text, CHANGE note card text; ALTER TABLE c CHANGE card pan text, ADD more int;
      ALTER TABLE d CHANGE card pan text, CHANGE note remark text; RENAME TABLE c TO c2, d TO d2;
      SET sql_log_bin = 1`);
    const rows = (await db.startAtDefaults(settings, first.offset).take(5)).map(({ value }) => value.after);
    expect(JSON.stringify(rows)).not.toContain("secret");
    expect(rows.at(-1)).toEqual({ id: 1, card: "***", note: null });
  });

  test("masks and exclusions follow a partition into the table that it is exchanged with", async () => {
    const db = await database(`${TABLE}; CREATE TABLE y LIKE x; ALTER TABLE x PARTITION BY HASH (id) PARTITIONS 1`);
    const source = db.startAtDefaults(masksOf(db));
    await source.streaming();
    await db.query("ALTER TABLE x EXCHANGE PARTITION p0 WITH TABLE y");
    const isMoved = ({ topic, value }) => topic.endsWith(".y") && value?.op === "r";
    const records = await source.pollUntil((all) => all.some(isMoved));
    expect(records.find(isMoved).value.after).toEqual({ id: 1, card: "***", note: "open" });
  });

  const PARENT = "CREATE TABLE parent (id int PRIMARY KEY)";
  const DELETE = "DELETE FROM parent WHERE id = 1";
  test.each([
    ["whose key has since been dropped", PARENT, `${DELETE}; ALTER TABLE child DROP FOREIGN KEY up`],
    ["that has since been renamed", PARENT, `${DELETE}; RENAME TABLE parent TO other`],
    ...(flavor === "mariadb" ? [["with system versioning", `${PARENT} WITH SYSTEM VERSIONING`, DELETE]] : []),
  ])("a delete cascades from a parent %s", async (_, parent, statements) => {
    const db = await database(`${parent}; INSERT INTO parent VALUES (1), (2);
      CREATE TABLE child (id int PRIMARY KEY, CONSTRAINT up FOREIGN KEY (id) REFERENCES parent (id) ON DELETE CASCADE);
      INSERT INTO child VALUES (1), (2)`);
    const settings = { "table.include.list": `${db.name}.child` };
    const first = db.startAtDefaults(settings);
    await first.streaming();
    await first.stop();
    await db.query(statements);
    const [{ key, value }] = await db.startAtDefaults(settings, first.offset).take(1);
    // Since MySQL 9.6 the binlog has the delete. Otherwise a snapshot has the remaining row.
    expect(["d 1", "r 2"]).toContain(`${value.op} ${key.id}`);
  });
}
