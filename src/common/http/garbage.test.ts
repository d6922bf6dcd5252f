import { expect, test } from "bun:test";
import { garbageCheck } from "./garbage.ts";
import { TimeSlices } from "./time-slices.ts";

const MB = 1_000_000;

/** A process in which a collection leaves `liveMb`. `turn` returns whether it collected. */
function processWith(limitMb, liveMb) {
  const state = { nowMs: 0, residentMb: liveMb, liveMb, reads: 0, collections: 0, collectionMs: 0, work: null };
  const check = garbageCheck(
    { ticksMs: () => state.nowMs, loop: { working: (name) => Object.assign(state, { work: name }) } },
    {
      limitBytes: limitMb * MB,
      residentBytes() {
        state.reads++;
        if (state.residentMb === null) throw new Error("Failed to get memory usage");
        return state.residentMb * MB;
      },
      collect() {
        state.collections++;
        state.workAtCollection = state.work;
        state.nowMs += state.collectionMs;
        state.residentMb = state.liveMb;
      },
    },
  );
  const turn = (residentMb, afterMs = 5) => {
    const before = state.collections;
    state.nowMs += afterMs;
    state.residentMb = residentMb;
    check();
    return state.collections > before;
  };
  return { state, turns: (...sizes) => sizes.map((mb) => turn(mb)), turn };
}

test("collects from 65 % of the limit on, each time that the process gets there", () => {
  const { turns } = processWith(500, 150);
  expect(turns(150, 324, 326, 324, 400)).toEqual([false, false, true, false, true]);
});

test("memory that is in use starts no collection until the process has grown by 5 % of the limit", () => {
  const { turns } = processWith(500, 400);
  expect(turns(400, 424, 426, 400, 424, 426)).toEqual([false, false, true, false, false, true]);
});

test("growth counts from the lowest size since the last collection", () => {
  const { turns } = processWith(500, 450);
  expect(turns(300, 460, 460, 200, 330)).toEqual([false, true, false, false, true]);
});

test("growth during a pause in HTTP work starts no collection, and growth after it does", () => {
  const { turn, state } = processWith(500, 150);
  expect([turn(150), turn(400, 15_000), turn(424), turn(450, 1_000)]).toEqual([false, false, false, false]);
  expect([turn(476, 999), state.workAtCollection]).toEqual([true, "a garbage collection near the memory limit"]);
});

test("a long collection is no pause in HTTP work", () => {
  const { turns, state } = processWith(500, 150);
  state.collectionMs = 1_000;
  expect(turns(150, 400, 400)).toEqual([false, true, true]);
});

test("reads the resident memory at most every 5 ms, and never with more than 1 GiB", () => {
  const small = processWith(1_073, 100);
  for (let count = 0; count < 20; count++) small.turn(100, 1);
  expect(small.state.reads).toBe(4);
  for (const limitMb of [1_074, Infinity]) {
    const large = processWith(limitMb, 100);
    expect([...large.turns(100, 1_070), large.state.reads]).toEqual([false, false, 0]);
  }
});

test("goes on after the resident memory could not be read", () => {
  const { turns } = processWith(500, 150);
  expect(turns(150, null, 400)).toEqual([false, false, true]);
});

test("the slices report the end of each turn that had HTTP work, and of no other", () => {
  const atTurnEnd = [];
  let reports = 0;
  const slices = new TimeSlices({ ticksMs: () => 0, turnEnd: (run) => atTurnEnd.push(run) }, () => reports++);
  const endTurn = () => {
    for (const run of atTurnEnd.splice(0)) run();
    return reports;
  };
  slices.hasTime();
  slices.hasTime();
  expect([endTurn(), endTurn()]).toEqual([1, 1]);
});
