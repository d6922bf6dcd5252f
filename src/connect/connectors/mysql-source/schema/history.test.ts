/** The example at the top of history.ts. The catalog and the statements in the binlog are mocked. */
import { afterEach, expect, mock, spyOn, test } from "bun:test";
import { Type } from "../binlog/table-map.ts";
import * as catalog from "../catalog.ts";
import { parseStatement } from "../sql/statements.ts";
import { Definitions } from "./definitions.ts";
import { SchemaHistory } from "./history.ts";
import { Lookahead } from "./lookahead.ts";

afterEach(() => mock.restore());

const ORDERS = { schema: "db", name: "orders" };
const RENAME = "ALTER TABLE orders RENAME COLUMN net TO price";
const ADD = "ALTER TABLE orders ADD discount INT";
const rules = { captures: () => true, foldsNames: false };
const at = (pos) => ({ file: "binlog.000001", pos });
const changesOf = (sql) =>
  parseStatement(sql, { database: "db", sqlMode: 0, isMariaDb: false, foldsNames: false }).changes;

function definitionsWith(columns) {
  const definitions = new Definitions(rules);
  const [create] = changesOf(`CREATE TABLE orders (${columns.map((name) => `${name} INT`)})`);
  definitions.apply(create, "utf8mb4");
  return definitions;
}

/** `statements` are by their position in the binlog, which ends at 500. */
function historyOf({ followed, statements, present = ["id", "price", "tax", "discount"] }) {
  spyOn(catalog, "loadDefinition").mockResolvedValue(definitionsWith(present).get(ORDERS));
  spyOn(catalog, "binlogStatus").mockResolvedValue(at(500));
  spyOn(Lookahead.prototype, "changesAfter").mockImplementation(async ({ pos }) =>
    Object.entries(statements).flatMap(([end, sql]) => (Number(end) > pos ? changesOf(sql) : [])),
  );
  const server = { isMariaDb: false, hasFullMetadata: false, foldsNames: false, charsets: new Map() };
  const session = { server, filter: rules, connection: { query: async () => [] } };
  const changed = mock();
  const history = new SchemaHistory(session, { changed }, followed && definitionsWith(followed).encode());
  const namesAt = async (pos, count) => {
    const tableMap = Array(count).fill({ type: Type.LONG, size: 0, scale: 0, isNullable: true });
    return (await history.nameColumns(ORDERS, tableMap, at(pos))).columns.map(({ name }) => name);
  };
  return { history, namesAt, changed };
}

test("the later statements confirm the followed definition", async () => {
  const { namesAt } = historyOf({ followed: ["id", "net", "tax"], statements: { 300: RENAME, 400: ADD } });
  expect(await namesAt(200, 3)).toEqual(["id", "net", "tax"]);
});

test("without a followed definition, the later statements are undone", async () => {
  const { namesAt } = historyOf({ followed: null, statements: { 300: RENAME, 400: ADD } });
  expect(await namesAt(200, 3)).toEqual(["id", "net", "tax"]);
});

test("a DROP COLUMN cannot be undone", async () => {
  const statements = { 300: RENAME, 400: "ALTER TABLE orders DROP COLUMN tax" };
  const { namesAt } = historyOf({ followed: null, statements, present: ["id", "price"] });
  await expect(namesAt(200, 3)).rejects.toThrow("a later ALTER TABLE has changed it");
});

test("after a rename that the binlog lacks, only rows after the catalog's place are named", async () => {
  const { history, namesAt, changed } = historyOf({ followed: ["id", "net", "tax"], statements: { 400: ADD } });
  const error = await namesAt(200, 3).catch((failure) => failure);
  expect([error.message, error.until]).toEqual([expect.stringContaining("sql_log_bin=0"), at(500)]);
  await history.follow(changesOf(ADD), "utf8mb4", at(400));
  await expect(namesAt(450, 4)).rejects.toThrow("sql_log_bin=0");
  spyOn(catalog, "binlogStatus").mockResolvedValue(at(700));
  expect(await namesAt(600, 4)).toEqual(["id", "price", "tax", "discount"]);
  expect(changed).toHaveBeenCalledTimes(1);
});
