import { expect, test } from "bun:test";
import { connectionOf, ResponseSize } from "./long-links.ts";

test("a response is sized by the last large one, and not by a long poll", () => {
  const size = new ResponseSize(1_000);
  const after = (bytes, elapsedMs) => size.received(bytes, elapsedMs) ?? size.bytes;
  expect([after(1e6, 100), after(50_000, 500), after(1e6, 10_000), after(1e5, 1e6)]).toEqual([1e7, 1e7, 1e5, 16_384]);
});

test.each([1, 2, 4, 8])("a broker that leads one partition in %d uses every connection", (stride) => {
  const used = Array.from({ length: 8 }, (_, n) => connectionOf({ topic: "t", partition: n * stride }, 8));
  expect(new Set(used).size).toBe(8);
});
