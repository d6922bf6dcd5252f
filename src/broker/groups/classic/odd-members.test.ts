import { beforeEach, expect, test } from "bun:test";
import { errorName } from "../../../../protocol/errors.ts";
import { type GroupWorld, groupWorld, subscription } from "../testing/world.ts";

let world: GroupWorld;
beforeEach(async () => {
  world = await groupWorld();
});

test("a member that names a protocol twice counts once", async () => {
  const range = { name: "range", metadata: subscription("t") };
  const joins = [[range], [range, range]].map((protocols) => world.join({ protocols }, 3));
  await world.pass(3000);
  await world.pass(3000);
  const results = await Promise.all(joins);
  expect(results.map(({ errorCode, protocolName }) => [errorCode, protocolName])).toEqual([
    [0, "range"],
    [0, "range"],
  ]);
});

test("a join is rejected if its member id would not fit in the leader's response", async () => {
  const pending = world.join({ groupInstanceId: "i".repeat(32_740) });
  await world.turn();
  expect(errorName((await pending).errorCode)).toBe("INVALID_REQUEST");
});
