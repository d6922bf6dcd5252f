import { expect, test } from "bun:test";
import { formatPauseMark, parsePauseMark } from "./pause-mark.ts";

const pause = { sinceMs: 5, cause: 'a "b", é', remedy: "c=d", partitions: 3 };
const mark = { isHeld: true, pause, lateEnd: 9, seenEnd: 8, seenCount: 2, conflicts: [0, 3, 4, 5] };

test.each([mark, { ...mark, isHeld: false, pause: null }])(
  "a mark is read back, also after a start mark: %j",
  (each) => {
    const text = formatPauseMark(each);
    expect(text).toMatch(/^\w+=\w+(,\w+=\w+)*$/);
    expect([parsePauseMark(text), parsePauseMark(`odradek-start:3,${text}`)]).toEqual([each, each]);
  },
);

test("long texts are cut, so that a broker takes the mark", () => {
  const long = { ...pause, cause: "\u0001".repeat(9_000), remedy: "😀".repeat(9_000) };
  const scattered = Array.from({ length: 2_000 }, (_, n) => 13 * n);
  const text = formatPauseMark({ ...mark, pause: long, conflicts: scattered });
  expect(text.length).toBeLessThan(3_000);
  expect(parsePauseMark(text).conflicts).toEqual(scattered.slice(0, 60));
});

test("the mark of 1.0.0-rc.1 has no details", () => {
  expect(parsePauseMark("odradek_held=1")).toEqual({
    isHeld: true,
    pause: null,
    lateEnd: 0,
    seenEnd: 0,
    seenCount: 0,
    conflicts: [],
  });
});

test.each(["null", "{", '{"pause":{"cause":1},"lateEnd":"9","seenCount":-1}'])(
  "the details %s count as none",
  (json) => {
    const text = `odradek_pause=${Buffer.from(json).toString("hex")},odradek_held=1`;
    expect(parsePauseMark(text)).toEqual(parsePauseMark("odradek_held=1"));
  },
);

test("other metadata is no mark", () => {
  expect(["", "odradek-start:3", "odradek_pause=xyz"].map(parsePauseMark)).toEqual([null, null, null]);
});
