import { expect, test } from "bun:test";
import { FairQueue } from "./fair-queue.ts";
import { limits } from "./limits.ts";

function setUp(places, sparePlaces) {
  const timers = new Set();
  const after = (_, fire) => {
    timers.add(fire);
    return () => timers.delete(fire);
  };
  const queue = new FairQueue({ places, sparePlaces, what: "reads" });
  const running = new Map();
  const rejected = [];
  const settle = () => new Promise(setImmediate);
  /** The first letter is the principal. */
  const ask = (name, options) => {
    const work = () => new Promise((finish) => running.set(name, finish));
    queue.during(name[0], work, { clock: { after }, ...options }).catch(({ status }) => rejected.push([name, status]));
  };
  const finish = async (name) => {
    running.get(name)();
    running.delete(name);
    await settle();
    return [...running.keys()];
  };
  return { timers, running, rejected, settle, ask, finish };
}

test("principals take turns, however many requests the first has sent", async () => {
  const { ask, finish, timers } = setUp(1, 0);
  for (const name of ["a1", "a2", "a3", "b1", "b2", "c1"]) ask(name);
  const order = ["a1"];
  while (order.length < 6) order.push(...(await finish(order.at(-1))));
  expect([order, timers.size]).toEqual([["a1", "a2", "b1", "c1", "a3", "b2"], 0]);
});

test("a principal that holds every place does not stop others, up to the spare places", async () => {
  const { ask, finish, running } = setUp(2, 1);
  for (const name of ["a1", "a2", "a3", "b1", "b2", "c1"]) ask(name);
  expect([...running.keys()]).toEqual(["a1", "a2", "b1"]);
  expect(await finish("a1")).toEqual(["a2", "b1", "c1"]);
  expect(await finish("c1")).toEqual(["a2", "b1"]);
  expect(await finish("b1")).toEqual(["a2", "b2"]);
});

test("a wait ends with its time or its connection, and then takes no place", async () => {
  const { ask, finish, timers, rejected } = setUp(1, 0);
  const closed = new AbortController();
  ask("a1");
  ask("a2");
  ask("a3", { signal: closed.signal });
  ask("a4");
  closed.abort();
  [...timers][0]();
  expect(await finish("a1")).toEqual(["a4"]);
  expect(rejected).toEqual([
    ["a3", 429],
    ["a2", 429],
  ]);
});

test("the waiting requests are limited, and one principal cannot be all of them", async () => {
  const { ask, settle, rejected } = setUp(1, 0);
  ask("z");
  for (const principal of "abcd") for (let n = 0; n <= limits.waitingOfPrincipal; n++) ask(`${principal}${n}`);
  ask("e");
  await settle();
  expect(rejected.map(([name]) => name)).toEqual(["a250", "b250", "c250", "d250", "e"]);
});
