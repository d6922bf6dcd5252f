import { expect, test } from "bun:test";
import { applyRecords } from "./apply.ts";
import { healthRecordsIn } from "./broker-health.ts";
import { fitted, isPinned, noPins, parsePins, pinRecords } from "./leader-pins.ts";
import { ordersImage } from "./testing/one-partition.ts";

const broker = { id: 1, epoch: 101 };
const stored = (list, by = broker, image = ordersImage()) => applyRecords(image, pinRecords(image, by, list));

test("a pin counts for its broker, topic and partition, and is no fault", () => {
  const image = stored({ version: 1, topics: { a: [0], b: "all" } });
  const asked = [
    [1, "a", 0],
    [1, "b", 7],
    [1, "a", 1],
    [1, "c", 0],
    [2, "a", 0],
  ];
  expect(asked.map((each) => isPinned(image, ...each))).toEqual([true, true, false, false, false]);
  expect(healthRecordsIn(image).size).toBe(0);
});

test("only a newer list replaces the recorded one", () => {
  const image = stored({ version: 2, topics: { a: [0] } });
  const lists = [undefined, { version: 1, topics: {} }, { version: 3, topics: {} }, noPins];
  expect(lists.map((list) => isPinned(stored(list, broker, image), 1, "a", 0))).toEqual([true, true, false, false]);
});

test("the list of an earlier registration does not count, and is deleted", () => {
  const image = stored({ version: 9, topics: "all" }, { id: 1, epoch: 50 });
  expect(isPinned(image, 1, "a", 0)).toBe(false);
  expect(pinRecords(image, broker, undefined)).toMatchObject([{ value: { value: null } }]);
  expect(pinRecords(ordersImage(), broker, undefined)).toEqual([]);
});

test("a list that is too long or unreadable pins more, never less", () => {
  const many = Array.from({ length: 10_000 }, (_, n) => n);
  expect(fitted({ a: many })).toEqual({ a: "all" });
  expect(fitted(Object.fromEntries(many.map((n) => [n, [0]])))).toBe("all");
  expect(["{", '{"topics":{"a":7}}'].map((text) => parsePins(text).topics)).toEqual(["all", { a: "all" }]);
});
