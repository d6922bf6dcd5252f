import { expect, test } from "bun:test";
import { deferOrRun, unwind } from "./cleanup.ts";

test("all steps run in reverse order, and the first failure is thrown", async () => {
  const [cleanup, ran] = [new AsyncDisposableStack(), []];
  for (const name of ["a", "b", "c"]) {
    cleanup.defer(async () => {
      ran.push(name);
      throw new Error(name);
    });
  }
  await expect(unwind(cleanup)).rejects.toThrow(new Error("c"));
  deferOrRun(cleanup, () => ran.push("late"));
  await null;
  expect(ran).toEqual(["c", "b", "a", "late"]);
});
