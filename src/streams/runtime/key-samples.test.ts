import { expect, test } from "bun:test";
import { Serdes, StreamsBuilder } from "../index.ts";
import { withHooks } from "../serde-hooks.ts";
import { sampleKeys } from "./key-samples.ts";

/** `firsts` has each partition's first record as [key, timestamp], or null if it is empty. The last one is fetched late. */
async function loadedKeys(firsts, define = (stream) => stream.toTable({ store: "s" })) {
  const loaded = [];
  const load = (bytes) => Bun.sleep(0).then(() => loaded.push(`${Buffer.from(bytes)}`));
  const builder = new StreamsBuilder();
  define(builder.stream("in", { keySerde: withHooks({ ...Serdes.String(), load }, { stableKey: () => null }) }));
  const open = new Set();
  let isFetched = false;
  const reader = {
    metadata: { refresh: async () => {}, topics: new Map([["in", { partitions: firsts }]]) },
    add({ partition }) {
      const [key, timestamp] = firsts[partition] ?? [];
      const isLate = () => partition === firsts.length - 1 && !isFetched;
      const peek = () => (isLate() || key === undefined ? null : { key: key && Buffer.from(key), timestamp });
      const input = Object.defineProperty({ peek }, "isBehind", { get: isLate });
      open.add(input);
      return input;
    },
    remove: (input) => open.delete(input),
    fetch: () => (isFetched = true),
  };
  await sampleKeys(builder.build().plan(), { client: { retry: (attempt) => attempt() }, reader }, async () => {});
  expect(open.size).toBe(0);
  return [...loaded];
}

test("the serde has loaded the oldest first key of all partitions before the sampling ends", async () => {
  expect(await loadedKeys([["b", 2], null, [null, 0], ["a", 1]])).toEqual(["a"]);
});

test("no key is loaded from an empty topic, from a single partition, or for a stream without a store", async () => {
  expect(await loadedKeys([null, null])).toEqual([]);
  expect(await loadedKeys([["a", 1]])).toEqual([]);
  expect(await loadedKeys([["a", 1], null], (stream) => stream.to("out"))).toEqual([]);
});
