/** The JDBC sink on tables with foreign keys. */
import { expect, test } from "bun:test";
import { change, INT, id, type StartCopy } from "./support.ts";

export function foreignKeyTests(start: StartCopy): void {
  test.each(["CASCADE", "SET NULL", "RESTRICT"])(
    "an order that is replaced late keeps its new items, with ON DELETE %s",
    async (action) => {
      const { put, rows, seen } = await start(`CREATE TABLE orders (id int PRIMARY KEY);
      CREATE TABLE items (id int PRIMARY KEY, p int, FOREIGN KEY (p) REFERENCES orders (id) ON DELETE ${action})`);
      const item = (n) => change("items", id(n), { p: [INT, 1] });
      await put(change("orders", id(1), {}), item(1));
      await put(change("items", id(1), null), item(2));
      await put(change("orders", id(1), null), change("orders", id(1), {}));
      expect([await rows("items"), seen.warning]).toEqual([["2 1"], null]);
      // The end of a snapshot deletes the order before the items' topic has its own deletes.
      await put(change("orders", id(2), {}, "last 5"));
      expect([await rows("orders"), await rows("items"), seen.warning]).toEqual([["2"], ["2 1"], null]);
    },
  );

  test("a late delete from MySQL does not cascade either, because its row may come back in a later batch", async () => {
    const { put, rows, seen } = await start(`CREATE TABLE orders (id int PRIMARY KEY);
      CREATE TABLE items (id int PRIMARY KEY, p int, FOREIGN KEY (p) REFERENCES orders (id) ON DELETE CASCADE)`);
    const order = (n, fields) => {
      const record = change("orders", id(n), fields);
      return { ...record, value: { ...record.value, source: { connector: "mysql", table: "orders" } } };
    };
    const tombstone = { ...order(1, null), value: null, valueSchema: null };
    await put(...[1, 2, 3].flatMap((n) => [order(n, {}), change("items", id(n), { p: [INT, n] })]));
    await put(order(1, null), tombstone);
    await put(order(1, {}));
    expect([await rows("items"), seen.warning]).toEqual([["1 1", "2 2", "3 3"], null]);
  });

  test("a late update does not cascade", async () => {
    const { put, rows } = await start(`CREATE TABLE parent (id int PRIMARY KEY, code int UNIQUE);
      CREATE TABLE child (id int PRIMARY KEY, code int,
        FOREIGN KEY (code) REFERENCES parent (code) ON UPDATE CASCADE)`);
    const row = (table, n, code) => change(table, id(n), { code: [INT, code] });
    await put(row("parent", 1, 10), row("child", 1, 10));
    await put(row("parent", 1, 11), row("parent", 2, 10));
    expect(await rows("child")).toEqual(["1 10"]);
  });

  test("a table that refers to itself takes its rows before their parent", async () => {
    const { put, rows, seen } = await start(
      "CREATE TABLE t (id int PRIMARY KEY, p int, FOREIGN KEY (p) REFERENCES t (id))",
    );
    const children = Array.from({ length: 1199 }, (_, n) => change("t", id(n + 1), { p: [INT, 0] }));
    await put(...children, change("t", id(0), { p: [INT, null] }));
    expect([(await rows("t")).length, seen.warning]).toEqual([1200, null]);
  });

  test("two tables that refer to each other never wait for each other", async () => {
    const { put, rows, seen } = await start(`CREATE TABLE a (id int PRIMARY KEY, p int);
      CREATE TABLE b (id int PRIMARY KEY, p int, FOREIGN KEY (p) REFERENCES a (id));
      ALTER TABLE a ADD FOREIGN KEY (p) REFERENCES b (id)`);
    for (const table of ["a", "b"]) {
      await put(...Array.from({ length: 1001 }, (_, n) => change(table, id(n), { p: [INT, n] })));
      expect([(await rows(table)).length, seen.warning]).toEqual([1001, null]);
    }
  });

  test("foreign keys still check the records that are no change events", async () => {
    const { put, rows, seen } = await start(`CREATE TABLE t (id int PRIMARY KEY);
      CREATE TABLE plain (id int PRIMARY KEY, FOREIGN KEY (id) REFERENCES t (id))`);
    await put(change("t", id(1), {}), ...[1, 2].map((id) => ({ topic: "plain", key: { id }, value: { id } })));
    expect([await rows("plain"), seen.warning]).toEqual([["1"], expect.stringContaining("paused at offset 2")]);
    expect(seen.warning).toMatch(/To keep the record, repair the table.*errors.tolerance=all would skip it/);
  });
}
