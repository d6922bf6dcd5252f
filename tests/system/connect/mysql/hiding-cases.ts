/** Masks stay with their columns, and cascades are followed although the catalog no longer shows them. */
import { expect, test } from "bun:test";
import { REREAD_REQUEST } from "../../../../src/connect/settings/reread-requests.ts";

const TABLE = `CREATE TABLE x (id int PRIMARY KEY, card text, pin text, note text);
  INSERT INTO x VALUES (1, 'secret', 'secret', 'open')`;
const RENAMES = "ALTER TABLE x RENAME COLUMN card TO pan, CHANGE pin code text; RENAME TABLE x TO y";
const RENAMED = { id: 1, pan: "***", note: "open" };

const masksOf = ({ name }) => ({
  "column.mask.with.3.chars": `${name}.x.card`,
  "column.exclude.list": `${name}.x.pin`,
});

const unlogged = (sql) => `SET sql_log_bin = 0; ${sql}; SET sql_log_bin = 1`;
const isOf = (table) => (record) => record.topic.endsWith(`.${table}`) && Boolean(record.value?.after);

export function hidingTests(flavor: string, database): void {
  test.each([
    ["in the binlog", RENAMES, {}],
    ["that a snapshot precedes", RENAMES, { "snapshot.mode": "always" }],
  ])("masks and exclusions outlast renames %s", async (_, migration, settings) => {
    const db = await database(TABLE);
    const first = db.startAtDefaults(masksOf(db));
    await first.streaming();
    await first.stop();
    await db.query(migration);
    const source = db.startAtDefaults({ ...masksOf(db), ...settings }, first.offset);
    expect((await source.take(1)).map(({ value }) => value.after)).toEqual([RENAMED]);
  });

  /** Returns the database, and a function that starts the source again after `migration`. */
  async function migrated(migration, settings = {}) {
    const db = await database(TABLE);
    const other = await database();
    const all = { ...masksOf(db), "database.include.list": `${db.name},${other.name}`, ...settings };
    const first = db.startAtDefaults(all);
    await first.streaming();
    await first.stop();
    await db.query(migration.replaceAll("$other", other.name));
    return [db, (more = {}, lost = {}) => db.startAtDefaults({ ...all, ...more }, { ...first.offset, ...lost })];
  }

  /** The source's error, or else the rows up to the end of a snapshot or to the first with a hidden value. */
  function refusalOf(source) {
    const rowsOf = (records) => JSON.stringify(records.map(({ value }) => value?.after));
    const isLast = ({ value }) => value?.source.snapshot === "last";
    const records = source.pollUntil((all) => all.some(isLast) || rowsOf(all).includes("secret"));
    return records.then(rowsOf, (error) => error.message);
  }

  test.each([
    ["a rename of the columns and the table", RENAMES],
    ["a rename to the name of a dropped column", "ALTER TABLE x DROP note, DROP pin, RENAME COLUMN card TO note"],
    ["an exchange of two names", "ALTER TABLE x CHANGE card note text, CHANGE note card text"],
    ["a rename with a new column", "ALTER TABLE x CHANGE card pan text, ADD more int; RENAME TABLE x TO y"],
    ["a rename of most columns", "ALTER TABLE x CHANGE card a text, CHANGE note b text; RENAME TABLE x TO y"],
    [
      "a rename while another database gets a similar table",
      "CREATE TABLE $other.x LIKE x; ALTER TABLE x CHANGE card a text, CHANGE note b text; RENAME TABLE x TO y",
    ],
    ["a rename into another database", "ALTER TABLE x CHANGE card a text, DROP note; RENAME TABLE x TO $other.y"],
    ["a rotation of the table", "RENAME TABLE x TO archive; CREATE TABLE x LIKE archive"],
    ["a rename to the name of a dropped table", "DROP TABLE t; RENAME TABLE x TO t"],
  ])("a snapshot is refused after %s outside the binlog", async (_, migration) => {
    const [, start] = await migrated(unlogged(migration), { "snapshot.mode": "always" });
    expect(await refusalOf(start())).toContain("odradek.checked.tables=");
  });

  test.each([
    ["a new name", "RENAME TABLE x TO y", "y"],
    ["the name of another table", "RENAME TABLE x TO y, t TO x, y TO t", "t"],
  ])("the stream and a reading are refused after a rename to %s outside the binlog", async (_, migration, table) => {
    const [db, start] = await migrated(unlogged(migration));
    const name = `${db.name}.${table}`;
    expect(await refusalOf(start({ [`${REREAD_REQUEST}db.${name}`]: "1" }))).toContain(`${name} may have`);
    await db.query(`UPDATE ${table} SET note = 'later'`);
    expect(await refusalOf(start())).toContain(`${name} may have`);
  });

  test.each([
    ["is refused after an exchange of two tables", unlogged("RENAME TABLE x TO y, t TO x, y TO t"), "t", "t may have"],
    ["goes on with a copy of a table", "CREATE TABLE w LIKE x; INSERT INTO w (id) VALUES (1)", "w", "later"],
  ])("with full row metadata, the stream %s", async (_, migration, table, outcome) => {
    const admin = await database("SET GLOBAL binlog_row_metadata = FULL");
    await using _reset = { [Symbol.asyncDispose]: () => admin.query("SET GLOBAL binlog_row_metadata = DEFAULT") };
    const [db, start] = await migrated(migration);
    await db.query(`UPDATE ${table} SET note = 'later'`);
    // The catalog is ahead of the stream.
    if (table === "w") await db.query("ALTER TABLE x RENAME COLUMN card TO pan");
    const records = start().pollUntil((all) => all.some(({ value }) => value?.after?.note === "later"));
    expect(
      await records.then(
        () => "later",
        (error) => error.message,
      ),
    ).toContain(outcome);
  });

  test("a refusal ends when the rules have the new names, or when the table is checked", async () => {
    const migration = unlogged("ALTER TABLE x RENAME COLUMN card TO pan, DROP pin");
    const [db, start] = await migrated(migration, { "snapshot.mode": "when_needed" });
    const lost = { file: "gone.000001", gtids: null };
    const renamed = { "column.mask.with.3.chars": `${db.name}.x.(card|pan)` };
    const [, checked] = /odradek.checked.tables=(\S+)/.exec(await refusalOf(start(renamed, lost)));
    for (const remedy of [{ "odradek.checked.tables": checked }, { "column.exclude.list": "" }]) {
      const records = await start({ ...renamed, ...remedy }, lost).pollUntil((all) => all.some(isOf("x")));
      expect(records.find(isOf("x")).value.after).toEqual(RENAMED);
    }
  });

  test.each([
    ["a snapshot", { "snapshot.mode": "always" }],
    ["the stream", {}],
  ])("%s hides no other column after ordinary migrations", async (_, settings) => {
    const [db, start] = await migrated(
      `UPDATE x SET note = 'early'; ALTER TABLE x ADD a int AFTER id; UPDATE x SET a = 1;
      ${unlogged("CREATE TABLE u (id int PRIMARY KEY, card text)")}; CREATE TABLE w LIKE x;
      INSERT INTO w (id, card) VALUES (1, 'w'); INSERT INTO u VALUES (1, 'u')`,
      settings,
    );
    const source = start({ [`${REREAD_REQUEST}db.${db.name}.x`]: "1" });
    const records = await source.pollUntil((all) => all.some((each) => isOf("u")(each) && each.value.op === "c"));
    const last = (table) => records.findLast(isOf(table)).value.after;
    expect([last("x"), last("w").card, last("u").card]).toEqual([
      { id: 1, a: 1, card: "***", note: "early" },
      "w",
      "u",
    ]);
  });

  test("a chunk is not refused for a migration that the stream reads after its query", async () => {
    const [db, start] = await migrated("UPDATE t SET v = 'z'; ALTER TABLE x MODIFY note text FIRST");
    const source = start({ [`${REREAD_REQUEST}db.${db.name}.x`]: "1", "max.batch.size": "1" });
    const records = await source.pollUntil((all) => all.some(isOf("x")));
    expect(records.find(isOf("x")).value.after).toEqual({ id: 1, card: "***", note: "open" });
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
