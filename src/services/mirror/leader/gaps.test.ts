import { expect, test } from "bun:test";
import { Gaps } from "./gaps.ts";

test("no offset is counted twice, whatever part of the gaps is stored", () => {
  const gaps = new Gaps();
  gaps.add(10, 20);
  gaps.add(30, 35);
  const all = { count: 15, endOffset: 35 };
  for (const stored of [undefined, { count: 4, endOffset: 14 }, { count: 10, endOffset: 20 }, all]) {
    expect(gaps.addedTo(stored)).toEqual(all);
  }
});
