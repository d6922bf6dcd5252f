import { expect, test } from "bun:test";
import { Prng } from "../../../base/prng.ts";
import { HeapClock } from "./heap-clock.ts";

/** Its time moves only when the test says so. */
class StillClock extends HeapClock {
  now = 0;
  ticksMs() {
    return this.now;
  }
}

const sleep = (clock, ms) => new Promise((resolve) => clock.after(ms, resolve));

test.each([1, 2, 3])("seed %i: exactly the due timers fire, by time and then by creation", async (seed) => {
  const random = new Prng(seed);
  const clock = new StillClock();
  const fired = [];
  let model = [];
  for (let id = 0; id < 2_000; id++) {
    const delayMs = random.below(10);
    model.push({ id, dueMs: clock.now + delayMs, cancel: clock.after(delayMs, () => fired.push(id)) });
    if (random.below(3) === 0) model.splice(random.below(model.length), 1)[0].cancel();
    if (id % 100 !== 99) continue;
    clock.now += 2;
    await sleep(clock, 0);
    const due = model.filter(({ dueMs }) => dueMs <= clock.now).sort((a, b) => a.dueMs - b.dueMs);
    expect(fired.splice(0)).toEqual(due.map((timer) => timer.id));
    for (const { cancel } of due) cancel();
    model = model.filter((timer) => !due.includes(timer));
  }
  for (const { cancel } of model) cancel();
});

test("a timer's microtask can cancel another that is due at the same time", async () => {
  const clock = new StillClock();
  const fired = [];
  const cancels = [0, 1, 2, 3].map((n) =>
    clock.after(0, () => queueMicrotask(() => fired.push(n) && cancels[n + 1]())),
  );
  await sleep(clock, 0);
  expect(fired).toEqual([0, 2]);
});

test("a process lives until its last timer fires, and not for a cancelled one", () => {
  const program = `import { HeapClock } from ${JSON.stringify(`${import.meta.dir}/heap-clock.ts`)};
    const clock = new HeapClock();
    const cancel = clock.after(Infinity, () => console.log("never"));
    clock.after(5, () => console.log("fired") ?? cancel());`;
  const { stdout, exitCode } = Bun.spawnSync([process.execPath, "-e", program], { timeout: 60_000 });
  expect([String(stdout), exitCode]).toEqual(["fired\n", 0]);
});
