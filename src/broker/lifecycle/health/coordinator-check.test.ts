import { expect, test } from "bun:test";
import { LoneReplica } from "../../partition/testing/lone-replica.ts";
import { CONFIRMATION_MS, CoordinatorCheck } from "./coordinator-check.ts";

async function inDoubt() {
  const lone = await LoneReplica.open();
  const { clock } = lone.made;
  const check = new CoordinatorCheck({ clock, isInDoubt: () => true, replicasOf: () => [lone.replica] });
  const outcomes = [];
  return {
    lone,
    request() {
      const n = outcomes.push("waiting") - 1;
      check.whenConfirmed("orders").then(
        () => outcomes.splice(n, 1, "handled"),
        ({ error }) => outcomes.splice(n, 1, error),
      );
    },
    async after(fetches: number[], ms = 200) {
      for (const id of fetches) lone.fetchBy(id, 0);
      for (let passed = 0; passed < ms; passed += 10) await clock.run(10);
      return outcomes;
    },
  };
}

test("a request waits for two fetches of each follower that came after it", async () => {
  const { request, after } = await inDoubt();
  request();
  expect(await after([2, 2, 3])).toEqual(["waiting"]);
  request();
  expect(await after([3])).toEqual(["handled", "waiting"]);
  expect(await after([2, 2, 3, 3])).toEqual(["handled", "handled"]);
});

test("without them it gets a retriable error, until the broker knows its successor", async () => {
  const { lone, request, after } = await inDoubt();
  request();
  expect(await after([2, 2], CONFIRMATION_MS + 200)).toEqual(["COORDINATOR_NOT_AVAILABLE"]);
  request();
  lone.become({ leader: 3, leaderEpoch: 1 });
  expect((await after([]))[1]).toBe("handled");
});
