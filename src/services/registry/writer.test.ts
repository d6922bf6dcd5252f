import { expect, spyOn, test } from "bun:test";
import { FakeClock } from "../../../base/testing/fake-clock.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { LeaderWriter } from "../../client/table/leader-writer.ts";
import { Writer } from "./writer.ts";

/** The outcomes of 200 commands that arrive together, and each take 100 ms. */
async function burst(confirm) {
  const clock = new FakeClock();
  using _end = spyOn(LeaderWriter.prototype, "readToLogEnd").mockImplementation(async () => clock.advance(100));
  using _confirm = spyOn(LeaderWriter.prototype, "confirm").mockImplementation(confirm);
  const store = { services: { clock }, state: { highestIds: new Map() }, explain: (cause) => cause };
  const writer = new Writer(store, { run: async () => ({ records: [], result: null }) });
  return await Promise.all(Array.from({ length: 200 }, () => writer.write({})));
}

test("a burst that takes longer than the timeout succeeds, as long as its writes do", async () => {
  expect(new Set((await burst(async () => {})).map(({ type }) => type))).toEqual(new Set(["done"]));
});

test("writes stop waiting behind others that fail", async () => {
  const outcomes = await burst(() => Promise.reject(new KafkaError("NOT_ENOUGH_REPLICAS")));
  expect(outcomes.at(-1).message).toBe("Earlier writes took too long.");
});
