import { expect, test } from "bun:test";
import { FakeClock } from "../../../../base/testing/fake-clock.ts";
import { respondInSlices } from "./sliced-response.ts";

/** Each step takes a millisecond. */
function bed() {
  const clock = new FakeClock();
  clock.holdsTurns = true;
  const trace = [];
  let workedMs = 0;
  clock.ticksMs = () => workedMs;
  function* steps(name, count) {
    for (let n = 0; n < count; n++) {
      if (n > 0) yield;
      workedMs++;
      trace.push(name);
    }
    if (name === "!") throw new Error("failed");
    return name;
  }
  const respond = (name, count, context = {}) =>
    respondInSlices(clock, { apiName: "A", usage: null, onClose: () => () => {}, ...context }, steps(name, count));
  const finish = async () => {
    for (let turn = 0; turn < 20; turn++) await clock.nextTurn();
    return trace.join("");
  };
  return { respond, finish };
}

test("long responses of one API are completed one after the other, and delay no short one", async () => {
  const { respond, finish } = bed();
  const long = [respond("a", 6), respond("b", 6)];
  expect(respond("c", 1)).toBe("c");
  expect(await finish()).toBe("aabcaaaabbbbb"); // the first has spent the turn, so the second takes one step
  expect(await Promise.all(long)).toEqual(["a", "b"]);
});

test("those of different APIs take turns", async () => {
  const { respond, finish } = bed();
  void respond("a", 6);
  void respond("b", 6, { apiName: "B" });
  expect(await finish()).toBe("aabaabbaabbb");
});

test("one that fails does not stop the next", async () => {
  const { respond, finish } = bed();
  const outcomes = Promise.allSettled([respond("!", 6), respond("b", 6)]);
  await finish();
  expect((await outcomes).map(({ reason, value }) => value ?? reason.message)).toEqual(["failed", "b"]);
});

test("the request quota is charged for the later slices, and not for the wait between them", async () => {
  const { respond, finish } = bed();
  const charges = [];
  void respond("a", 9);
  void respond("b", 7, { usage: { charge: (ms) => charges.push(ms) } });
  await finish();
  expect(charges).toEqual([2, 2, 2]);
});

test("the work ends when the client disconnects, whether it runs or waits", async () => {
  const { respond, finish } = bed();
  const watching = new Set();
  const onClose = (run) => {
    watching.add(run);
    return () => watching.delete(run);
  };
  const abandoned = [respond("a", 6, { onClose }), respond("b", 6, { onClose })];
  for (const close of watching) close();
  const outcomes = Promise.allSettled([...abandoned, respond("c", 6, { onClose })]);
  expect(await finish()).toBe("aabcccccc");
  const results = (await outcomes).map(({ reason, value }) => value ?? reason.error);
  expect(results).toEqual(["REQUEST_TIMED_OUT", "REQUEST_TIMED_OUT", "c"]);
  expect(watching.size).toBe(0);
});
