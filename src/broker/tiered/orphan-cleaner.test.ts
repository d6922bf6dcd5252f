import { expect, test } from "bun:test";
import { FakeClock } from "../../../base/testing/fake-clock.ts";
import { ZERO_UUID } from "../../../base/uuid.ts";
import { Catalog } from "./metadata/catalog.ts";
import { readRecord, startRecord, updateRecord } from "./metadata/records.ts";
import { OrphanCleaner } from "./orphan-cleaner.ts";
import { states } from "./segment.ts";

test.each([
  ["the responsible broker forgets each abandoned upload after its sweep", 1, 10, 2],
  ["another broker forgets it after an hour, without a sweep", 2, 60, 0],
])("%s", async (_, nodeId, minutes, sweeps) => {
  const owner = { topic: "t", topicId: ZERO_UUID, partition: 0 };
  const author = { brokerId: 1, eventTimestampMs: 0 };
  const [clock, catalog] = [new FakeClock(), new Catalog()];
  const abandon = (name: string) => {
    const id = name.padEnd(22, "A");
    const segment = { owner, id, startOffset: 0, endOffset: 0, maxTimestamp: 0, sizeBytes: 1, epochs: [] };
    catalog.apply(readRecord(startRecord(segment, author)));
    for (const state of [states.deleteStarted, states.deleteFinished])
      catalog.apply(readRecord(updateRecord(segment, state, author, null)));
  };
  const listed = [];
  const store = { list: async (directory) => listed.push(directory) && [] };
  const metadata = { catalog, isLoaded: () => true, leaderFor: () => 1 };
  const cleaner = new OrphanCleaner({ nodeId, clock, store, metadata, mayDelete: () => true }, () => null);
  const knownAfter = async (waitMinutes: number) => {
    await clock.run(waitMinutes * 60_000);
    await cleaner.run();
    return [...catalog.all()].map(({ abandoned }) => [...abandoned].map((id) => id[0]).join(""));
  };
  abandon("a");
  await knownAfter(0);
  abandon("b");
  expect(await knownAfter(minutes - 1)).toEqual(["ab"]);
  expect(await knownAfter(1)).toEqual(["b"]);
  await knownAfter(0);
  expect(await knownAfter(minutes)).toEqual([]);
  expect(listed.length).toBe(sweeps);
});
