import { expect, test } from "bun:test";
import { Cascades, cascadingKeysIn } from "./cascades.ts";

test("finds the keys that cascade in a table's statement", () => {
  const statement = [
    "CREATE TABLE `t` (",
    "  `note` text COMMENT 'ON DELETE CASCADE',",
    "  CONSTRAINT `a` FOREIGN KEY (`a`) REFERENCES `plain` (`id`) ON DELETE RESTRICT,",
    "  CONSTRAINT `b` FOREIGN KEY (`b`) REFERENCES `p``q` (`id`) ON DELETE SET NULL,",
    "  CONSTRAINT `c` FOREIGN KEY (`c`, `d`) REFERENCES `o.ther`.`p` (`x)`, `y`) ON UPDATE CASCADE",
    ")",
  ].join("\n");
  expect(cascadingKeysIn(statement, "db")).toEqual([
    { parent: { schema: "db", name: "p`q" }, followsDeletes: true, followedColumns: [] },
    { parent: { schema: "o.ther", name: "p" }, followsDeletes: false, followedColumns: ["x)", "y"] },
  ]);
});

const [parent, table] = ["parent", "child"].map((name) => ({ schema: "db", name }));
const KEY = { parent, table, followsDeletes: true, followedColumns: [] };

function open(keys) {
  const state = { readings: 0 };
  const cascades = new Cascades({
    get: () => state,
    rereads: () => true,
    update: (_, changes) => Object.assign(state, changes),
    changed: () => Object.assign(state, { readings: state.readings + 1, work: "rows", missed: undefined }),
  });
  cascades.set(keys);
  return { cascades, state };
}

test("deletes during a reading cause one more, after a pause in proportion to that reading", () => {
  const { cascades, state } = open([KEY]);
  const readingsAt = (nowMs) => {
    cascades.follow(nowMs);
    return state.readings;
  };
  cascades.updated(cascades.below(parent), ["id"]);
  expect(readingsAt(0)).toBe(0);
  cascades.deleted(cascades.below(parent));
  expect(readingsAt(0)).toBe(1);
  cascades.deleted(cascades.below(parent));
  expect(readingsAt(5)).toBe(1);
  state.work = undefined;
  expect([10, 1009, 1010].map(readingsAt)).toEqual([1, 1, 2]);
  state.work = undefined;
  expect([1020, 1e9].map(readingsAt)).toEqual([2, 2]);
});

test("a key that the stream may have passed before it was known causes a reading", () => {
  const { cascades, state } = open([]);
  cascades.set([KEY]);
  cascades.follow(0);
  cascades.set([{ ...KEY }]);
  expect(state).toMatchObject({ readings: 1, missed: undefined });
});
