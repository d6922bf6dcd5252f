import { expect, test } from "bun:test";
import { EventLoopWatch } from "./event-loop.ts";
import { BACKGROUND, CLUSTER, DATA, Scheduler } from "./scheduler.ts";
import { eachStep, inSlices } from "./slices.ts";

function loop() {
  const endings = [];
  const clock = { nowMs: 0, ticksMs: () => clock.nowMs, turnEnd: (run) => void endings.push(run) };
  const scheduler = new Scheduler(clock);
  const ran = [];
  const task = (name, ms) => () => {
    ran.push(name);
    clock.nowMs += ms;
  };
  const turn = async () => {
    for (const run of endings.splice(0)) run();
    await new Promise(setImmediate);
    return ran.splice(0).join("");
  };
  const defer = (name, priority, ms, count = 1) => {
    for (let n = 0; n < count; n++) scheduler.defer({ name, priority, steps: 1 }, { resume: task(name, ms) });
  };
  return { clock, scheduler, ran, task, turn, defer };
}

test("each priority gets its share of every turn, the cluster's first", async () => {
  const { defer, turn } = loop();
  defer("b", BACKGROUND, 1, 100);
  defer("d", DATA, 1, 100);
  defer("c", CLUSTER, 1, 10);
  expect([await turn(), await turn(), await turn()]).toEqual(["ccccccccdddddbb", "ccdddddbb", "dddddbb"]);
});

test("a kind of work does not wait for the backlog of another", async () => {
  const { defer, turn } = loop();
  defer("f", DATA, 1, 10_000);
  await turn();
  defer("h", DATA, 1);
  expect(await turn()).toBe("fhfff");
});

test("short tasks run at once until the turn's steps are spent, and the rest follow in order", async () => {
  const { scheduler, ran, task, turn } = loop();
  const kind = { name: "wakes", priority: DATA, steps: DATA.turnSteps / 3 };
  for (const name of "abcdefgh") scheduler.run(kind, task(name, 0));
  expect([ran.splice(0).join(""), await turn()]).toEqual(["abc", "def"]);
  scheduler.run(kind, task("i", 0));
  expect(await turn()).toBe("ghi");
});

test("after clients have spent their budget, the cluster's traffic still runs in the same turn", () => {
  const { scheduler, clock } = loop();
  scheduler.hasBudget(DATA);
  clock.nowMs += DATA.turnMs;
  expect([BACKGROUND, DATA, CLUSTER].map((priority) => scheduler.hasBudget(priority))).toEqual([false, false, true]);
});

test("the time of a task's promise callbacks counts", async () => {
  const { scheduler, task, turn } = loop();
  const resume = () => void Promise.resolve().then().then(task("x", 1));
  for (let n = 0; n < 10; n++) scheduler.defer({ name: "x", priority: BACKGROUND, steps: 1 }, { resume });
  expect(await turn()).toBe("xx");
});

test("a task that throws stops no other, and its failure reaches the loop", async () => {
  const { scheduler, defer, turn } = loop();
  scheduler.defer({ name: "a", priority: DATA, steps: 1 }, { resume: () => JSON.parse("{") });
  defer("a", DATA, 0);
  expect(await turn()).toBe("a");
  await expect(turn()).rejects.toThrow(SyntaxError);
});

test("what runs after sliced work does not get its name", () => {
  const { clock } = loop();
  clock.loop = new EventLoopWatch(clock, () => null);
  clock.loop.working("applying metadata");
  const names = [];
  void inSlices(
    clock,
    "log deletion",
    eachStep([1, 2], () => names.push(clock.loop.work)),
  );
  expect([...names, clock.loop.work]).toEqual(["log deletion", "log deletion", "applying metadata"]);
});
