import { expect, test } from "bun:test";
import { TRUST_PREFIX } from "../../broker/config/rows/own.ts";
import { applyRecords } from "../../broker/metadata/apply.ts";
import { record } from "../../broker/metadata/records/record.ts";
import { clusterImage } from "../../broker/metadata/testing/controller-fixture.ts";
import { writeTrust } from "./controller.ts";
import { TRUST_VERSION_SETTING as VERSION } from "./messages.ts";

const [KEPT, REMOVED] = [`${TRUST_PREFIX}kept`, `${TRUST_PREFIX}removed`];
const recordsOf = (settings) =>
  Object.entries(settings).map(([name, value]) =>
    record("ConfigRecord", { resourceType: 4, resourceName: "", name, value }),
  );
const before = { [VERSION]: "5", [KEPT]: "a", [REMOVED]: "b", "log.retention.ms": "1" };
const image = applyRecords(clusterImage([]), recordsOf(before));
const write = (settings, expectedVersion = 5) =>
  writeTrust({ image }, { expectedVersion, settings: { [VERSION]: "6", ...settings } });

test("a write has only the differences, and leaves the other settings", () => {
  const records = recordsOf({ [VERSION]: "6", [REMOVED]: null });
  expect(write({ [KEPT]: "a" })).toMatchObject({ records, reply: { result: true } });
});

test("a write that was decided on an earlier version changes nothing", () => {
  expect(write({}, 4)).toMatchObject({ records: [], reply: { result: false } });
});

test.each([
  ["another kind of setting", { "super.users": "User:x" }],
  ["a value that is no text", { [KEPT]: ["a"] }],
  ["a value that may not fit a record", { [KEPT]: "x".repeat(10_000) }],
  ["the same version", { [VERSION]: "5" }],
])("a write with %s is rejected", (_, settings) => expect(() => write(settings)).toThrow("is not valid"));

test("beyond any clock's time, the version still rises, but only by one", () => {
  const late = 2 ** 48;
  expect(() => write({ [VERSION]: String(late + 1) }, late)).not.toThrow();
  expect(() => write({ [VERSION]: String(late + 2) }, late)).toThrow("is not valid");
});
