import { expect, test } from "bun:test";
import { prepareForBundlers } from "./bundler-friendly.ts";

test("a build whose pattern matches no file fails", () => {
  expect(() => prepareForBundlers("dist/lib", [], [])).toThrow("No file of dist/lib");
});
