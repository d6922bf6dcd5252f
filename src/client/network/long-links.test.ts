import { expect, test } from "bun:test";
import { connectionOf } from "./long-links.ts";

test.each([1, 2, 4, 8])("a broker that leads one partition in %d uses every connection", (stride) => {
  const used = Array.from({ length: 8 }, (_, n) => connectionOf({ topic: "t", partition: n * stride }, 8));
  expect(new Set(used).size).toBe(8);
});
