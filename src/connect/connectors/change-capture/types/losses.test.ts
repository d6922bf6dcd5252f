import { expect, test } from "bun:test";
import { columnText } from "../../jdbc-sink/types.ts";
import { bitsType } from "./binaries.ts";
import { ZONED_TIME } from "./times.ts";

test.each([-1, 1, 4])("a varbit with the modifier %d reports a loss exactly if its copy differs", (modifier) => {
  const { schema, parse, loss } = bitsType(modifier);
  for (const text of ["", "0", "1", "10", "0010", "1010"].filter((each) => modifier < 0 || each.length <= modifier)) {
    const copied = columnText(schema, parse(text), { name: "varbit", isArray: false });
    expect([text, Boolean(loss?.(text))]).toEqual([text, copied !== text]);
  }
});

test("a timetz loses any offset but that of UTC", () => {
  const texts = ["10:00:00+00", "10:00:00.5+00", "10:00:00+02", "10:00:00+00:30", "10:00:00-08"];
  expect(texts.map((text) => Boolean(ZONED_TIME.loss?.(text)))).toEqual([false, false, true, true, true]);
});
