import { expect, test } from "bun:test";
import { Dice } from "../../../../base/testing/dice.ts";
import { WaitingRows } from "./waiting-rows.ts";

const PARTITION = { topic: "t", partition: 0 };
const REPLACES = { write: "row", delete: "row", part: "part", truncate: "table" };
const effectOf = ({ key, value }) => ({
  table: "t",
  key: value === "truncate" ? null : key,
  replaces: REPLACES[value],
});

function apply(table, { key, value, origin: { offset } }) {
  if (value === "truncate") table.clear();
  else if (value === "delete") table.delete(key);
  else table.set(key, { small: offset, large: value === "part" ? table.get(key)?.large : offset });
}

/** A task over a table that rejects some records until it is repaired, with crashes, commits and retries. */
function run(dice, bytesMax) {
  const [log, source, copy, rejected] = [[], new Map(), new Map(), new Set()];
  let [waiting, position, committed, nowMs] = [new WaitingRows(effectOf, bytesMax), 0, 0, 0];
  const write = (record) => {
    if (!rejected.has(record)) apply(copy, record);
    waiting.settle(record, rejected.has(record) ? "it does not fit" : null, nowMs);
  };
  const steps = {
    append() {
      const key = `${dice.below(6)}`;
      const value = dice.chance(0.04)
        ? "truncate"
        : source.has(key)
          ? ["write", "part", "delete"][dice.below(3)]
          : "write";
      log.push({ key, value, origin: { ...PARTITION, offset: log.length } });
      apply(source, log.at(-1));
      if (dice.chance(0.4)) rejected.add(log.at(-1));
    },
    read() {
      while (position < log.length) write(log[position++]);
    },
    retry() {
      for (const turn of waiting.turns(2)) turn.forEach(write);
      nowMs += 20_000;
      if (waiting.takeReplays(nowMs).length === 0) return;
      steps.commit();
      waiting.close(PARTITION);
      position = committed;
    },
    commit() {
      committed = waiting.positions[0]?.offset ?? position;
    },
    repair: () => rejected.delete(dice.shuffled([...rejected])[0]),
    crash() {
      if (dice.chance(0.2)) [waiting, position] = [new WaitingRows(effectOf, bytesMax), committed];
    },
  };
  for (let step = 0; step < 150; step++) {
    dice.shuffled([steps.append, steps.append, ...Object.values(steps)])[0]();
    // A lag of 0 promises an equal copy.
    if (position === log.length && waiting.isEmpty) expect(copy).toEqual(source);
    expect(waiting.offsets[0]?.offsets.length ?? 0).toBeLessThanOrEqual(Math.max(1, bytesMax / 2000));
  }
  rejected.clear();
  for (const _ of log) for (const step of [steps.read, steps.retry, steps.read, steps.commit]) step();
  expect([copy, committed]).toEqual([source, log.length]);
}

test.each([0, 7000, Infinity])("a repaired copy becomes equal to its source, with %d bytes of memory", (bytesMax) => {
  for (let seed = 1; seed <= 100; seed++) run(new Dice(seed, "waiting rows"), bytesMax);
});

test("a write follows the waiting delete of a key that a collation may take as equal", () => {
  const waiting = new WaitingRows(({ key }) => ({ table: "t", key: "BOB", spelling: key, replaces: "row" }));
  const records = ["bob", "Bob"].map((key, offset) => ({ key, value: null, origin: { ...PARTITION, offset } }));
  waiting.settle(records[0], "a child row refers to it", 0);
  waiting.settle(records[1], null, 0);
  expect([...waiting.turns(9)]).toEqual([records]);
  for (const record of records) waiting.settle(record, null, 0);
  expect(waiting.isEmpty).toBe(true);
});

test("a turn has only the first and the last records of a row that has changed often", () => {
  const waiting = new WaitingRows(effectOf);
  for (let offset = 0; offset < 1000; offset++)
    waiting.settle({ key: "1", value: "write", origin: { ...PARTITION, offset } }, "no", 0);
  expect([...waiting.turns(4)].flat().map(({ origin }) => origin.offset)).toEqual([0, 1, 998, 999]);
});

test("while a kept row never fits, the others are read again at growing intervals", () => {
  const waiting = new WaitingRows(effectOf, 0);
  const minutes = [];
  for (let minute = 0; minute < 20; minute++) {
    if (waiting.takeReplays(minute * 60_000).length > 0) {
      minutes.push(minute);
      waiting.close(PARTITION);
    }
    for (const offset of waiting.isEmpty ? [0, 1] : [])
      waiting.settle({ key: `${offset}`, value: "write", origin: { ...PARTITION, offset } }, "no", minute * 60_000);
  }
  expect(minutes).toEqual([1, 3, 7, 15]);
});
