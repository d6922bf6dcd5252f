import { expect, test } from "bun:test";
import { truncateBothTiers } from "./truncation.ts";

/** Resolves with the offsets to which the log was truncated. `meanwhile` runs while the truncation waits for its turn. */
async function truncations(meanwhile) {
  const offsets = [];
  const log = { localLogStartOffset: 0, truncateTo: async (offset) => offsets.push(offset) };
  const replica = { name: "orders-0", tier: null, log, rules: { isMirrorStopped: false }, mirrorMoved() {} };
  const betweenUpdates = (work) => {
    meanwhile(replica);
    return work();
  };
  const context = { replicas: { directories: [], betweenUpdates } };
  await truncateBothTiers(context, replica, 150, () => !replica.rules.isMirrorStopped);
  return offsets;
}

test("a copy is truncated, unless its promotion begins first", async () => {
  expect(await truncations(() => {})).toEqual([150]);
  expect(await truncations(({ rules }) => Object.assign(rules, { isMirrorStopped: true }))).toEqual([]);
});

test("a truncation fails if retention has deleted local segments since it was planned", async () => {
  await expect(truncations(({ log }) => Object.assign(log, { localLogStartOffset: 100 }))).rejects.toThrow("Retention");
});
