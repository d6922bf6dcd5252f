import { expect, test } from "bun:test";
import { parseWorkerConfig } from "./settings.ts";

test("an unknown key under a security prefix stops a worker", () => {
  const required = { "key.converter": "c", "value.converter": "c", "offset.storage.file.filename": "f" };
  const startWith = (name) => () => parseWorkerConfig({ ...required, [name]: "true" }, "standalone");
  expect(startWith("odradek.audit.enable")).not.toThrow();
  expect(startWith("odradek.audit.enabled")).toThrow("no setting odradek.audit.enabled");
});
