import { expect, test } from "bun:test";
import { BACKGROUND } from "./scheduler.ts";
import {
  atOnce,
  eachFew,
  eachStep,
  inSlices,
  mapSteps,
  SerialSlices,
  SLICE_STEPS,
  Slices,
  sortSteps,
} from "./slices.ts";

function manualClock() {
  let endings: (() => void)[] = [];
  const clock = {
    nowMs: 0,
    ticksMs: () => clock.nowMs,
    turnEnd: (run: () => void) => void endings.push(run),
    async turn() {
      const due = endings;
      endings = [];
      for (const run of due) run();
      await new Promise(setImmediate);
    },
  };
  return clock;
}

const numbers = (length: number) => Array.from({ length }, (_, n) => n);

test("work that fits into one slice returns its result without a promise", () => {
  const doubled = () => mapSteps([1, 2], (n) => 2 * n);
  expect([inSlices(manualClock(), "test", doubled()), atOnce(doubled())]).toEqual([
    [2, 4],
    [2, 4],
  ]);
});

test("a slice ends after its time or its steps, whichever comes first", async () => {
  for (const [stepMs, perSlice] of [
    [0.5, 4],
    [0, SLICE_STEPS],
  ] as const) {
    const clock = manualClock();
    let visited = 0;
    const steps = eachStep(numbers(3 * perSlice - 1), () => {
      clock.nowMs += stepMs;
      visited++;
    });
    const done = inSlices(clock, "test", steps);
    expect(visited).toBe(perSlice);
    await clock.turn();
    expect(visited).toBeWithin(1.95 * perSlice, 2 * perSlice + 1); // resuming counts a few steps
    await clock.turn();
    await clock.turn();
    await done;
    expect(visited).toBe(3 * perSlice - 1);
  }
});

test("paused tasks that each use a slice take turns, one in each turn of the loop", async () => {
  const clock = manualClock();
  const ran: string[] = [];
  for (const name of "abc") {
    const slices = new Slices(clock, name);
    void (async () => {
      for (const _ of numbers(2)) {
        await slices.next();
        ran.push(name);
        clock.nowMs += 2;
      }
    })();
  }
  for (const turn of numbers(6)) {
    expect(ran).toHaveLength(turn);
    await clock.turn();
  }
  expect(ran.join("")).toBe("abcabc");
});

test("fifty tasks that begin in one turn share one slice", async () => {
  const clock = manualClock();
  let visited = 0;
  const all = Promise.all(
    numbers(50).map(() =>
      inSlices(
        clock,
        "test",
        eachStep(numbers(100), () => visited++),
      ),
    ),
  );
  for (let before = 0; visited < 5_000; before = visited, await clock.turn()) {
    expect(visited - before).toBeLessThan(SLICE_STEPS + 100);
  }
  await clock.turn();
  await all;
});

test("serial tasks run in order, also one that a task adds, and a failure ends only its own task", async () => {
  const clock = manualClock();
  const seen = [];
  const serial = new SerialSlices(clock, "test", BACKGROUND, (failure) => seen.push(failure));
  serial.add(eachFew([1], () => seen.push("at once")));
  serial.add(
    eachStep(numbers(SLICE_STEPS + 1), (n) => n === SLICE_STEPS && serial.add(eachFew([1], () => seen.push("added")))),
  );
  serial.add(
    eachFew([1], () => {
      throw "failed";
    }),
  );
  expect(seen).toEqual(["at once"]);
  for (const _ of numbers(3)) await clock.turn();
  expect(seen).toEqual(["at once", "failed", "added"]);
});

test("sorting in steps is stable", () => {
  const items = numbers(1_000).map((n) => ({ n, key: (n * 7_919) % 37 }));
  const byKey = (a, b) => a.key - b.key;
  expect(atOnce(sortSteps(items, byKey))).toEqual(items.toSorted(byKey));
});

test("a failure in a later slice rejects", async () => {
  const clock = manualClock();
  const steps = eachStep(numbers(SLICE_STEPS + 1), (n) => {
    if (n === SLICE_STEPS) throw new Error("failed");
  });
  const outcome = Promise.resolve(inSlices(clock, "test", steps)).catch(String);
  await clock.turn();
  expect(await outcome).toBe("Error: failed");
});
