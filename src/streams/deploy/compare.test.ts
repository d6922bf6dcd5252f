import { expect, test } from "bun:test";
import { Serdes } from "../serdes.ts";
import { compareState } from "./compare.ts";
import { markOf, misreading, shapeOf } from "./store-shapes.ts";

const store = { name: "s", kind: "window", windowSizeMs: 60_000, keySerde: Serdes.String(), valueSerde: Serdes.Long() };

test.each([
  [{ retentionMs: 5, valueSerde: Serdes.BigInt() }, null],
  [{ valueSerde: { serialize() {}, deserialize() {} } }, null],
  [{ windowSizeMs: 1_000 }, "its windows had 60000 ms, and would have 1000 ms"],
  [{ kind: "session" }, "it was a window store, and would be a session store"],
  [{ keySerde: Serdes.Json() }, "its keys were written as String, and would be read as Json"],
])("a changed store is misread or not: case %#", (change, expected) => {
  expect(misreading(shapeOf(store), { ...store, ...change })).toBe(expected);
});

test.each([
  ["0.8 has long left a changelog unused", ["s", "old"], null, ["kept"]],
  ["the first change after 0.8 renames a store", ["old"], null, ["new", "lost"]],
  ["a store was discarded by an earlier deploy", ["s", "old"], ["s"], ["kept"]],
  ["a deployed store is removed", ["s", "old"], ["s", "old"], ["kept", "lost"]],
])("%s", (_, existing, marked, expected) => {
  const changelogs = new Map(existing.map((name) => [`app-${name}-changelog`, true]));
  const shapes = marked && new Map(marked.map((name) => [markOf(name), [shapeOf(store)]]));
  const deployed = { changelogs, shapes, hasOffsets: true, isOurs: true, abandoned: [] };
  const settings = { applicationId: "app", discardedStores: [] };
  const changes = compareState({ subtopologies: [{ stores: [store] }] }, settings, deployed);
  expect(changes.map(({ outcome }) => outcome)).toEqual(expected);
});
