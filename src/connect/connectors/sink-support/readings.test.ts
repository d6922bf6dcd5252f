import { expect, test } from "bun:test";
import { RetriableError } from "../../api/errors.ts";
import { inferValue } from "../../values/infer-value.ts";
import { hasCommitted, READING_HEADER, readingEnds, readingHeader, readingOf } from "./readings.ts";

const mark = { phase: "last", id: 1767225600000, topic: "shop.public.orders" };
const withHeader = (value) => ({ headers: [{ key: READING_HEADER, schema: null, value }] });

test("the header survives the default header converter, and conversion to bytes", () => {
  const { value } = readingHeader(mark);
  expect(readingOf(withHeader(inferValue(value).value))).toEqual(mark);
  expect(readingOf(withHeader(new TextEncoder().encode(value)))).toEqual(mark);
});

test.each([null, 7, "open", "ended 1 t", "open 1 t; rm"])("the header %j is no mark", (value) => {
  expect(readingOf(withHeader(value))).toBeNull();
});

test("a reading has arrived when each partition with records is committed up to its end", async () => {
  const ranges = [
    { start: 0, end: 5 },
    { start: 9, end: 9 },
    { start: 2, end: 4 },
  ];
  const ends = await readingEnds({ offsetRanges: async () => ranges }, "t");
  const arrived = (offsets) => hasCommitted({ committedOffsets: async () => offsets }, "t", ends);
  expect([await arrived([5, null, 3]), await arrived([5, null, null]), await arrived([6, null, 4])]).toEqual([
    false,
    false,
    true,
  ]);
  await expect(readingEnds({ offsetRanges: async () => [null] }, "t")).rejects.toThrow(RetriableError);
});
