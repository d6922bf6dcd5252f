/** The Streams library, at its default settings, against a recomputation from its input. */
import { expect, test } from "bun:test";
import { Dice } from "../../../base/testing/dice.ts";
import { modelTest } from "../../../base/testing/model.ts";
import { randomHistory, runStreamsHistory } from "./testing/model.ts";

const application = {
  generate: randomHistory,
  run: (history, { seed, count }) => void runStreamsHistory(history, seed, count),
};

modelTest("results equal a recomputation, or the application stops with the true cause", application, {
  seeds: 10,
  longSeeds: 400,
  timeoutMs: 600_000,
  mustReach: ["a broker failed", "a reset", "a stop of 3 days", "a refusal for added partitions"],
});

test("a history replays exactly", () => {
  const history = randomHistory(new Dice(3, "history"));
  const hashes = [3, 3, 4].map((seed) => runStreamsHistory(history, seed));
  expect(hashes[1]).toBe(hashes[0]);
  expect(hashes[2]).not.toBe(hashes[0]);
}, 600_000);
