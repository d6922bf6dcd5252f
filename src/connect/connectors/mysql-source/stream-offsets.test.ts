import { expect, test } from "bun:test";
import { MariaDbGtids, MysqlGtids } from "./binlog/gtids.ts";
import { parseOffset } from "./offset.ts";
import { StreamOffsets } from "./stream-offsets.ts";

const UUID = "3e11fa47-71ca-11e1-9e33-c80aa9429562";
const START = { file: "b.1", pos: 100, odradek_server: "s" };
/** For each transaction, the number of rows in each of its events. */
const BINLOG = [[2, 3], [1], [2, 1]];

const open = (offset, warn = () => {}) =>
  new StreamOffsets(parseOffset(offset), offset, { id: "s", isMariaDb: false }, warn);

/** Reads what a server would send for the offset. Returns each new change, with the offsets before and after it. */
function read(offset) {
  const offsets = open(offset);
  const changes = [];
  offsets.rotate({ file: "b.1", pos: 4 }, 0);
  offsets.fileOpened({ file: "b.1", seconds: 77 });
  for (const [index, events] of BINLOG.entries()) {
    let pos = 100 * (index + 1);
    if (pos < offset.pos) continue;
    offsets.enter({ file: "b.1", pos, end: pos + 10 });
    offsets.open(offset.gtids ? `${UUID}:${index + 2}` : null, 5e6);
    for (const rows of events) {
      pos += 10;
      offsets.enter({ file: "b.1", pos, end: pos + 10 });
      for (let row = 0; row < rows; row++)
        if (offsets.advance())
          changes.push({ name: `${pos}/${row}`, before: offsets.previous, after: offsets.current });
    }
    offsets.enter({ file: "b.1", pos: pos + 10, end: 100 * (index + 2) });
    offsets.commit(`after ${index}`, 5e6);
  }
  return { changes, names: changes.map(({ name }) => name), end: offsets.current };
}

test.each([START, { ...START, gtids: `${UUID}:1` }])(
  "from %j, each offset resumes at exactly the next change",
  (start) => {
    const { changes, names, end } = read(start);
    expect(names).toHaveLength(9);
    for (const [at, { before, after }] of changes.entries()) {
      expect(read(after).names).toEqual(names.slice(at + 1));
      expect(read(before).names).toEqual(names.slice(at));
    }
    expect(read(end).names).toEqual([]);
  },
);

test("an offset has the GTIDs and the definitions of only the transactions that have ended", () => {
  const { changes, end } = read({ ...START, gtids: `${UUID}:1`, odradek_types: "debezium" });
  const common = {
    ts_sec: 5,
    file: "b.1",
    odradek_server: "s",
    odradek_positions: "exact",
    odradek_file_created: 77,
    odradek_types: "debezium",
  };
  expect(changes[5].after).toEqual({
    ...common,
    pos: 200,
    gtids: `${UUID}:1-2`,
    odradek_tables: "after 0",
    odradek_gtid: `${UUID}:3`,
    odradek_pos: 210,
    odradek_row: 0,
  });
  expect(end).toEqual({ ...common, pos: 400, gtids: `${UUID}:1-4`, odradek_tables: "after 2" });
});

test("a position that is negative, or does not rise, stops the stream before it skips anything", () => {
  const offsets = open(read(START).changes[0].after);
  offsets.enter({ file: "b.1", pos: 100, end: 110 });
  offsets.open(null, 0);
  expect(() => offsets.enter({ file: "b.1", pos: -42, end: 0 })).toThrow("not negative");
  expect(() => offsets.enter({ file: "b.1", pos: 100, end: 110 })).toThrow("Positions rise");
});

test("an offset that names no event skips nothing: a negative one repeats its transaction, and another fails", () => {
  expect(read({ ...START, odradek_pos: -42, odradek_row: 1 }).names).toEqual(read(START).names);
  for (const pos of [115, 999])
    expect(() => read({ ...START, odradek_pos: pos, odradek_row: 0 })).toThrow("has no event at");
});

test("a connector of release 0.4 keeps its types, and one from Debezium gets Debezium's", () => {
  const { odradek_server: _, ...foreign } = START;
  expect([START, foreign].map((offset) => parseOffset(read(offset).end).hasDebeziumTypes)).toEqual([false, true]);
});

test("the offset follows to a new file, but not to the one that the stream starts in", () => {
  const offsets = open(START);
  offsets.rotate({ file: "b.0", pos: 4 }, 0);
  offsets.rotate({ file: "b.1", pos: 4 }, 0);
  offsets.setDefinitions("tables");
  expect(offsets.current).toEqual({ ...START, odradek_tables: "tables" });
  offsets.rotate({ file: "b.2", pos: 4 }, 0);
  expect(offsets.current).toMatchObject({ file: "b.2", pos: 4, odradek_tables: "tables" });
});

test("a later file of the same server, before the commit of changes that were read, is a lost position", () => {
  const inside = read(START).changes[0].after;
  const rotate = (offset, file) => () => open(offset).rotate({ file, pos: 4 }, 0);
  expect(rotate(inside, "b.2")).toThrow("the transaction at b.1:100 has no commit");
  expect(rotate(inside, "b.0")).not.toThrow();
  expect(rotate({ ...inside, odradek_server: "other" }, "b.2")).not.toThrow();
});

test("a file with the offset's name and another time of creation is a lost position", () => {
  const offset = { ...START, odradek_file_created: 76 };
  expect(() => read(offset)).toThrow("b.1 is not the file that was read before");
  expect(read({ ...offset, odradek_server: "other" }).names).toHaveLength(9);
});

test("a transaction that the offset already has is a broken invariant, and one without a GTID ends the set", () => {
  expect(() => read({ ...START, gtids: `${UUID}:1-2` })).toThrow("no transaction that the offset has");
  const warnings = [];
  const offsets = open({ ...START, gtids: `${UUID}:1` }, (message) => warnings.push(message));
  offsets.enter({ file: "b.1", pos: 100, end: 110 });
  offsets.open(null, 0);
  offsets.commit(null, 0);
  expect([offsets.current.gtids, warnings.length]).toEqual([undefined, 1]);
});

test("a set of GTIDs has exactly those that were added, also in the request to the server", () => {
  const set = new MysqlGtids(`${UUID.toUpperCase()}:2-3:5`);
  expect([1, 2, 3, 4, 5, 6].filter((number) => set.has(`${UUID}:${number}`))).toEqual([2, 3, 5]);
  expect(String(set)).toBe(`${UUID}:2-3:5-5`);
  const numbers = (...all) => all.map((number) => `0${number}00000000000000`).join("");
  // The server takes the end of a range as the first number that is missing.
  expect(set.encode().toString("hex")).toBe(numbers(1) + UUID.replaceAll("-", "") + numbers(2, 2, 4, 5, 6));
});

test("a MariaDB server lacks a GTID unless it has reached it from the same server", () => {
  const gtids = new MariaDbGtids("0-1-100,1-1-5,2-3-9");
  expect(gtids.missingIn("0-1-99,0-2-105,1-1-5,")).toBe("0-1-100,2-3-9");
  expect([gtids.has("1-1-5"), gtids.has("1-1-6")]).toEqual([true, false]);
});
