/** What the source is told to hide stays hidden, and a snapshot has the columns and the rows of the stream. */
import { expect, test } from "bun:test";
import { openSource } from "../../../../src/connect/compare/connectors.ts";
import { parseReadings } from "../../../../src/connect/connectors/change-capture/reading-state.ts";
import { packed } from "../../../../src/connect/values/packed-json.ts";
import type { Sources } from "./publication-cases.ts";
import { type RunningSource, summary } from "./source-task.ts";

const MASK = { "column.mask.with.3.chars": "public.x.card", "column.exclude.list": "public.x.pin" };
const COLUMNS = "(id int PRIMARY KEY, card text, pin text, note text)";
const row = (id: number, table = "x") => `INSERT INTO ${table} VALUES (${id}, 'secret', 'secret', 'open')`;
const PLAIN = `CREATE TABLE x ${COLUMNS}; ${row(1)}`;
const PARTITIONED = `CREATE TABLE x ${COLUMNS} PARTITION BY RANGE (id);
  CREATE TABLE p PARTITION OF x FOR VALUES FROM (0) TO (10); ${row(1)}`;
const NEW_PARTITION = `CREATE TABLE q PARTITION OF x FOR VALUES FROM (10) TO (20); ${row(11)}`;
const rename = (from: string, to: string) => `ALTER TABLE x RENAME ${from} TO ${to}`;

/** The table, a migration, and the table and the row of the last record. */
const MIGRATIONS = {
  "renamed columns": [
    PLAIN,
    `${rename("card", "pan")}; ${rename("pin", "code")}; ${row(2)}`,
    { id: 1, pan: "***", note: "open" },
  ],
  "a renamed table and column": [
    PLAIN,
    `ALTER TABLE x RENAME TO y; ${row(2, "y")}; ALTER TABLE y RENAME card TO pan; CREATE SCHEMA s; ALTER TABLE y SET SCHEMA s`,
    { id: 1, pan: "***", note: "open" },
  ],
  "names that last for one change": [
    PLAIN,
    `${rename("card", "a")}; ${rename("pin", "b")}; ${row(2)}; ${rename("a", "pan")}; ALTER TABLE x DROP b, ADD more int`,
    { id: 1, pan: "***", note: "open", more: null },
  ],
  "a dropped column": [
    PLAIN,
    `${row(2)}; ALTER TABLE x DROP card, ADD more text DEFAULT 'new'; UPDATE x SET note = 'open'`,
    { id: 1, note: "open", more: "new" },
  ],
  "a copy that replaces the table after a rename": [
    PLAIN,
    `${rename("card", "pan")}; CREATE TABLE _x_new (LIKE x INCLUDING ALL); INSERT INTO _x_new TABLE x; DROP TABLE x;
      ALTER TABLE _x_new RENAME TO x; ALTER TABLE x ADD more int`,
    { id: 1, pan: "***", note: "open", more: null },
  ],
  "a detached partition": [
    PARTITIONED,
    `${row(2)}; ALTER TABLE x DETACH PARTITION p; ALTER TABLE p RENAME card TO pan`,
    { id: 1, pan: "***", note: "open" },
  ],
  "a partition that is created and dropped": [
    PARTITIONED,
    `${NEW_PARTITION}; DROP TABLE q; ${rename("card", "pan")}`,
    { id: 1, pan: "***", note: "open" },
  ],
  "a partition that is created and detached": [
    PARTITIONED,
    `${NEW_PARTITION}; ALTER TABLE x DETACH PARTITION q`,
    { id: 11, card: "***", note: "open" },
  ],
  "an attachment to a table that is published through its root": [
    `${PLAIN}; CREATE TABLE root ${COLUMNS} PARTITION BY RANGE (id);
      CREATE PUBLICATION dbz_publication FOR ALL TABLES WITH (publish_via_partition_root)`,
    `ALTER TABLE root ATTACH PARTITION x DEFAULT; ${row(2)}`,
    { id: 1, card: "***", note: "open" },
  ],
  "an attachment that ends before the source has read it": [
    `${PLAIN}; CREATE TABLE root ${COLUMNS} PARTITION BY RANGE (id);
      CREATE PUBLICATION dbz_publication FOR ALL TABLES WITH (publish_via_partition_root)`,
    `ALTER TABLE root ATTACH PARTITION x DEFAULT; ${row(2)}; ALTER TABLE root DETACH PARTITION x; ${rename("card", "pan")}`,
    { id: 1, pan: "***", note: "open" },
  ],
};

/** As 1.0.0-rc.3 stored it. */
function withoutMatches(offset) {
  const { hidden: _, ...state } = parseReadings(offset);
  return { ...offset, odradek_readings: packed(state) };
}

const textOf = (source: RunningSource, records) =>
  JSON.stringify([records.map(({ key, value }) => [key, value?.before, value?.after]), source.logs, source.tables]);

const hasRead = (after) => (records) =>
  records.some(({ value }) => value?.op === "r" && Bun.deepEquals(value.after, after));

export function hidingTests({ database, start }: Sources): void {
  test.each(Object.entries(MIGRATIONS))("masks and exclusions outlast %s", async (name, [table, migration, after]) => {
    const db = await database(table);
    const first = start(db, MASK);
    const snapshot = await first.streaming();
    expect(snapshot.map(({ value }) => value.after)).toEqual([{ id: 1, card: "***", note: "open" }]);
    await first.stop();
    await db.query(migration);
    const source = start(db, MASK, name.includes("renamed") ? withoutMatches(first.offset) : first.offset);
    expect(textOf(source, await source.pollUntil(hasRead(after)))).not.toContain("secret");
  });

  test("a mask follows a rename under a running source, into the next task and a comparison, until it is removed", async () => {
    const db = await database(PLAIN);
    const first = start(db, MASK);
    await first.streaming();
    await db.query(rename("card", "pan"));
    const records = await first.pollUntil(hasRead({ id: 1, pan: "***", note: "open" }));
    expect(textOf(first, records)).not.toContain("secret");
    expect(first.logs.join()).toContain("of public.x.card now also applies to public.x.pan");
    await first.stop();

    const raw = { ...db.sourceSettings, ...MASK, "topic.prefix": "db" };
    const compared = await openSource({ ...raw, "connector.class": "PostgresConnector" }, () => {}, false, [
      { partition: { server: "db" }, offset: first.offset },
    ]);
    const read = await Array.fromAsync(compared.tables.at(-1).records()).finally(() => compared.close());
    expect(read.flat().map(({ value }) => value.after.pan)).toEqual(["***"]);

    await db.query(row(2));
    for (const [settings, pan] of [
      [MASK, "***"],
      [{}, "secret"],
    ]) {
      const next = start(db, settings, first.offset);
      const changes = await next.pollUntil((all) => all.map(summary).includes("c x 2"));
      expect(changes.find(({ value }) => value.op === "c").value.after.pan).toBe(pan);
      await next.stop();
    }
  });

  test("a mask outlasts renames while the position is lost", async () => {
    const db = await database(PLAIN);
    const settings = { ...MASK, "snapshot.mode": "when_needed" };
    const first = start(db, { ...settings, "slot.drop.on.stop": "true" });
    await first.streaming();
    await first.stop();
    await db.query(`${rename("card", "pan")}; ALTER TABLE x RENAME TO y`);
    const [{ value }] = await start(db, settings, first.offset).take(1);
    expect(value.after).toEqual({ id: 1, pan: "***", note: "open" });
  });

  test("a mask follows its column's number while the position is lost", async () => {
    const db = await database(`CREATE TABLE a (id int PRIMARY KEY, old text DEFAULT '', card text);
      CREATE TABLE b (id int PRIMARY KEY, card text, note text DEFAULT 'open');
      CREATE TABLE c (id int PRIMARY KEY, card text);
      CREATE TABLE d (LIKE b INCLUDING ALL);
      ${[..."abcd"].map((table) => `INSERT INTO ${table} (id, card) VALUES (1, 'secret')`).join(";")}`);
    const settings = { "column.mask.with.3.chars": "public.[abcd].card", "snapshot.mode": "when_needed" };
    const first = start(db, { ...settings, "slot.drop.on.stop": "true" });
    await first.streaming();
    await first.stop();
    await db.query(`ALTER TABLE a DROP old; ALTER TABLE a RENAME card TO old;
      ALTER TABLE b RENAME card TO was; ALTER TABLE b RENAME note TO card; ALTER TABLE b RENAME was TO note;
      ALTER TABLE c RENAME card TO pan; ALTER TABLE c ADD more int; ALTER TABLE c RENAME TO c2;
      ALTER TABLE d RENAME card TO pan; ALTER TABLE d RENAME note TO text; ALTER TABLE d RENAME TO d2`);
    expect((await start(db, settings, first.offset).take(4)).map(({ value }) => value.after)).toEqual([
      { id: 1, old: "***" },
      { id: 1, note: "***", card: "***" },
      { id: 1, pan: "***", more: null },
      { id: 1, pan: "***", text: "open" },
    ]);
  });

  test("a mask outlasts migrations around a restore, which changes the oids and the numbers", async () => {
    /** By table: its columns before the restore, and after it. The masked values are in the column with a default. */
    const [card, secret] = ["card text DEFAULT 'secret'", "text DEFAULT 'secret'"];
    const open = "card text DEFAULT 'open', note int";
    const before = { a: `gone int, ${card}, note int`, b: `${card}, b int`, c: `${card}, c int`, d: "d int" };
    const after = {
      a: `card_old ${secret}, note int, card text, more text DEFAULT 'open'`,
      b: before.b,
      b_2026: before.b,
      c: before.d,
      d: before.c,
    };
    const unchanged = { masked: `${card}, note int`, unmasked: open };
    const create = (tables) =>
      Object.entries({ ...tables, ...unchanged })
        .map(([name, rest]) => `CREATE TABLE ${name} (id int PRIMARY KEY, ${rest}); INSERT INTO ${name} VALUES (1)`)
        .join(";");
    const settings = { "column.mask.with.3.chars": "public.([abc]|masked).card", "snapshot.mode": "when_needed" };
    const first = start(await database(create(before)), settings);
    await first.streaming();
    await first.stop();
    const records = await start(await database(create(after)), settings, first.offset).take(7);
    expect(Object.fromEntries(records.map(({ value }) => [value.source.table, value.after]))).toEqual({
      a: { id: 1, card_old: "***", note: null, card: "***", more: "open" },
      b: { id: 1, card: "***", b: null },
      b_2026: { id: 1, card: "***", b: null },
      // The new name in the place of `card` may be that column.
      c: { id: 1, d: "***" },
      d: { id: 1, card: "***", c: null },
      masked: { id: 1, card: "***", note: null },
      unmasked: { id: 1, card: "open", note: null },
    });
  });

  test("an excluded column that becomes the key is not sent until message.key.columns chooses a key", async () => {
    const db = await database(PLAIN);
    const first = start(db, MASK);
    await first.streaming();
    await first.stop();
    await db.query(`ALTER TABLE x DROP CONSTRAINT x_pkey, ADD PRIMARY KEY (pin)`);
    const refusing = start(db, MASK, first.offset);
    const reason = "public.x.pin is left out by column.exclude.list";
    expect(await refusing.pollUntil((all) => all.length > 0 || refusing.tables[0]?.reason.includes(reason))).toEqual(
      [],
    );
    await db.query(row(2).replace("'secret', 'open'", "'secret too', 'open'"));
    expect(await refusing.failure()).toContain(reason);
    await refusing.stop();
    const [{ key }] = await start(db, { ...MASK, "message.key.columns": "public.x:id" }, first.offset).take(1);
    expect(Object.keys(key)).toEqual(["id"]);
  });

  test("an excluded column that was the key from the start stays in it, also under a new name", async () => {
    const db = await database(PLAIN);
    const source = start(db, { "column.exclude.list": "public.x.(id|pin)" });
    expect((await source.streaming()).map(({ key }) => key)).toEqual([{ id: 1 }]);
    expect(source.logs.join()).toContain("public.x.id is excluded, but the records' key still shows it");
    await db.query(rename("id", "number"));
    expect((await source.take(1))[0].key).toEqual({ number: 1 });
  });

  test("a schema does not show the default of a masked or truncated column", async () => {
    const db =
      await database(`CREATE TABLE x (id int PRIMARY KEY, card text DEFAULT 'secret', note text DEFAULT 'secret');
      INSERT INTO x VALUES (1)`);
    const [{ valueSchema }] = await start(db, { ...MASK, "column.truncate.to.2.chars": "public.x.note" }).streaming();
    const { fields } = valueSchema.fields.find(({ name }) => name === "after").schema;
    expect(fields.map(({ schema }) => schema.defaultValue)).toEqual([undefined, undefined, "se"]);
  });

  test("a column that an include list lacks stays out when it takes a listed name", async () => {
    const db = await database(PLAIN);
    const source = start(db, { "column.include.list": "public.x.(id|note)" });
    await source.streaming();
    await db.query(`ALTER TABLE x DROP note; ${rename("card", "note")}; UPDATE x SET pin = ''`);
    expect(textOf(source, await source.pollUntil(hasRead({ id: 1 })))).not.toContain("secret");
  });

  test("snapshots have the publication's columns and rows, and no generated column", async () => {
    const db = await database(`${PLAIN}; ${row(-1)}; UPDATE x SET note = 'secret' WHERE id < 0;
      CREATE TABLE g (id int PRIMARY KEY, twice int GENERATED ALWAYS AS (id * 2) STORED); INSERT INTO g VALUES (1);
      INSERT INTO t VALUES (1, 'secret'); CREATE PUBLICATION dbz_publication FOR TABLE g, x (id, note) WHERE (id > 0)`);
    const source = start(db);
    const listed = () => source.tables.map(({ table }) => table).join();
    const rowsOf = (records) => records.map(({ value }) => [value.op, value.after]);
    expect(rowsOf(await source.streaming())).toEqual([
      ["r", { id: 1 }],
      ["r", { id: 1, note: "open" }],
    ]);
    await db.query(`${row(-2)}; ${row(2)}`);
    expect([rowsOf(await source.take(1)), listed()]).toEqual([[["c", { id: 2, note: "open" }]], "public.t"]);
    await db.query("ALTER TABLE x RENAME note TO text");
    const again = await source.pollUntil((records) => records.length > 0 && listed() === "public.t");
    expect(again.map(({ value }) => value.after)).toEqual([1, 2].map((id) => ({ id, text: "open" })));
  });

  test("a snapshot waits while its table is between two row filters", async () => {
    const db = await database(`${PLAIN}; ${row(-1)}; CREATE PUBLICATION dbz_publication FOR TABLE t, x WHERE (id > 0)`);
    const first = start(db);
    await first.streaming();
    await first.stop();
    await db.query("ALTER PUBLICATION dbz_publication DROP TABLE x");
    const source = start(db, { "odradek.reread.request.db.public.x": "1" }, first.offset);
    const early = await source.pollUntil(
      (all) => all.length > 0 || /cannot be read again/.test(source.tables[0]?.reason),
    );
    await db.query("ALTER PUBLICATION dbz_publication ADD TABLE x WHERE (id > 0)");
    expect([...early, ...(await source.take(1))].map(summary)).toEqual(["r x 1"]);
  });

  test.each([
    ["UPDATE x SET id = id + 1", false],
    ["UPDATE x SET id = 6 - id", false],
    ["SET CONSTRAINTS ALL DEFERRED; UPDATE x SET id = 2 WHERE n = 1; UPDATE x SET id = 9 WHERE n = 1", true],
  ])("the topic of a table with a deferrable key has its rows after %s", async (statement, isReadAgain) => {
    const db = await database(`CREATE TABLE x (id int PRIMARY KEY DEFERRABLE, n int);
      ALTER TABLE x REPLICA IDENTITY FULL; INSERT INTO x SELECT n, n FROM generate_series(1, 5) n`);
    const source = start(db);
    const snapshot = await source.streaming();
    await db.query(`BEGIN; ${statement}; INSERT INTO t VALUES (1); COMMIT`);
    const changes = await source.pollUntil((all) => all.map(summary).includes("c t 1") && source.tables.length === 0);
    const rows = new Map();
    for (const { topic, key, value } of [...snapshot, ...changes])
      if (topic.endsWith("x")) rows.set(key.id, value?.after);
    const kept = [...rows.values()].filter(Boolean).map(({ id, n }) => ({ id: String(id), n: String(n) }));
    expect(kept.toSorted((a, b) => a.id - b.id)).toEqual(await db.query("SELECT * FROM x ORDER BY id"));
    expect(changes.some(({ value }) => value?.op === "r")).toBe(isReadAgain);
  });
}
