/** The tables and columns that the JDBC sink creates and widens. */
import { expect, test } from "bun:test";
import { typed } from "../../../../src/connect/connectors/sink-support/testing/sink.ts";
import {
  AFTERNOON,
  change,
  DATE,
  DECIMAL,
  FLAG,
  INT,
  id,
  LONG,
  type StartCopy,
  TEXT,
  TIMESTAMP,
  TOLERANT,
} from "./support.ts";

export function columnTests(start: StartCopy): void {
  test("widens the columns of its own table, and its key", async () => {
    const { put, rows, seen } = await start();
    const narrow = {
      a: [DATE, 0],
      b: [typed("float32"), 0.5],
      c: [INT, 1],
      d: [INT, 2],
      e: [INT, 3],
      f: [typed("int8"), 1],
      g: [FLAG, true],
    };
    const wide = {
      a: [TIMESTAMP, AFTERNOON],
      b: [typed("float64"), 0.123456789012],
      c: [TEXT, "02134"],
      d: [DECIMAL, Buffer.from([1, 19])],
      e: [LONG, 2 ** 40],
      f: [FLAG, false],
      g: [typed("int8"), 7],
    };
    await put(
      change("t", id(1), narrow),
      change("t", { id: [TEXT, "2"] }, wide),
      change("t", { id: [TEXT, "002"] }, narrow),
    );
    expect((await rows("t")).map((row) => row.replace(/\.0+\b/g, ""))).toEqual([
      "002 1970-01-01 00:00:00 0.5 1 2 3 1 1",
      "1 1970-01-01 00:00:00 0.5 1 2 3 1 1",
      `2 2024-01-02 13:45:00 0.123456789012 02134 2.75 ${2 ** 40} 0 7`,
    ]);
    expect(seen).toMatchObject({ warning: null, dropped: [] });
  });

  test.each([
    ["date", [TIMESTAMP, AFTERNOON], [TIMESTAMP, 0]],
    ["int", [TEXT, "02134"], [TEXT, "2134"]],
    ["int", [DECIMAL, Buffer.from([1, 19])], [DECIMAL, Buffer.from([100])]],
    ["int", [LONG, 2 ** 40], [LONG, 1]],
    ["float(24)", [typed("float64"), 0.123456789012], [typed("float64"), 0.5]],
  ])("cuts no value for a user's %s column, names the column, and goes on (%#)", async (type, cut, whole) => {
    const { put, rows, seen, run } = await start(`CREATE TABLE t (id int PRIMARY KEY, v ${type})`, TOLERANT);
    await put(change("t", id(1), { v: cut }), change("t", id(2), { v: whole }), change("u", id(3), {}));
    expect([(await rows("t")).map((row) => row[0]), await rows("u"), seen.rejected.length]).toEqual([["2"], ["3"], 1]);
    const restarted = await run();
    await restarted.put();
    expect(restarted.seen.warning).toMatch(/rows was skipped. Column .v. of .* cannot hold .*: odradek reread t$/);
  });

  test("leaves out a table without a key, with a warning", async () => {
    const { put, rows, seen } = await start();
    await put(change("log", null, { v: [INT, 1] }), { topic: "log", key: null, value: null }, change("t", id(1), {}));
    expect([await rows("t"), seen.warning]).toEqual([
      ["1"],
      expect.stringContaining("offset 0 of log-0, and all later records of that partition wait. The record has no key"),
    ]);
  });

  test("leaves out a table whose name is too long, with a warning", async () => {
    const { put, rows, seen } = await start();
    await put(change("n".repeat(65), id(1), {}), change("t", id(1), {}));
    expect([await rows("t"), seen.warning]).toEqual([["1"], expect.stringContaining("Change table.name.format")]);
  });

  test("creates a key of four texts", async () => {
    const { put, rows } = await start();
    await put(change("t", Object.fromEntries([..."abcd"].map((name) => [name, [TEXT, name + name]])), {}));
    expect(await rows("t")).toEqual(["aa bb cc dd"]);
  });

  test("invents no value for the old rows of a new column", async () => {
    const { put, rows } = await start();
    await put(change("t", id(1), {}), change("t", id(2), { v: [typed("int32", undefined, { defaultValue: 7 }), 7] }));
    expect(await rows("t")).toEqual(["1 null", "2 7"]);
  });
}
