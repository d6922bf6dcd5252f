import { expect, test } from "bun:test";
import { failuresOf } from "./report.ts";

test.each([0, 60, 1_000])("a failure shows its cause once, before %d lines of logs", (count) => {
  const logs = Array.from({ length: count }, (_, n) => `log ${n}`);
  const output = ["error: a row is missing", ...logs, "(fail) the copy"].join("\n");
  const [shown] = failuresOf({ name: "copy.test.ts", output });
  expect(shown.match(/a row is missing/g)).toHaveLength(1);
  expect(shown).toEndWith("(fail) the copy\n");
  expect(shown.split("\n").length).toBeLessThan(200);
});

test("a model's failure shows its seed, before a long history", () => {
  const output = ["ModelFailure: Seed 35 failed", ...Array(100).fill("{ kind: 'wait' }"), "(fail) the model"].join(
    "\n",
  );
  expect(failuresOf({ name: "model.test.ts", output })[0]).toContain("Seed 35");
});
