import { expect, test } from "bun:test";
import { ResponseSize } from "./response-size.ts";

test("a response is sized by the last large one, and not by a long poll", () => {
  const size = new ResponseSize(1_000);
  const after = (bytes, elapsedMs) => size.received(bytes, elapsedMs) ?? size.bytes;
  expect([after(1e6, 100), after(50_000, 500), after(1e6, 10_000), after(1e5, 1e6)]).toEqual([1e7, 1e7, 1e5, 16_384]);
});
