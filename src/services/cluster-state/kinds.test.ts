/** No state is without a kind, and comparisons find what differs. */
import { expect, test } from "bun:test";
import * as ownRows from "../../broker/config/rows/own.ts";
import { groupConfigKind, maskingRuleKind } from "./configs.ts";
import { compareEntries } from "./entries.ts";
import { kindsByName } from "./inventory.ts";
import { isMirrored, KIND_NAMES } from "./kinds.ts";
import { metadataParts } from "./metadata-parts.ts";

test("every prefix of the cluster's own state says whether it travels", () => {
  const prefixes = Object.entries(ownRows).flatMap(([name, value]) => (name.endsWith("_PREFIX") ? [value] : []));
  expect(prefixes.length).toBeGreaterThan(3);
  expect(prefixes.filter((prefix) => !Object.hasOwn(metadataParts.prefixes, prefix))).toEqual([]);
});

test("each kind is read under its own name", () => {
  expect(KIND_NAMES.map((name) => kindsByName[name].name)).toEqual(KIND_NAMES);
});

test("a mirror without options copies nothing that grants access", () => {
  const none = { acls: false, users: false, quotas: false, policies: false };
  expect(KIND_NAMES.filter((name) => isMirrored(name, none))).toEqual([
    "topic",
    "topicSetting",
    "offsets",
    "groupConfig",
  ]);
});

test("a comparison ignores the order of entries and of their fields", () => {
  const entry = (name, settings = { a: "1", b: "2" }) => ({ name, settings });
  const own = [entry("same"), entry("removed"), entry("changed")];
  const wanted = [entry("changed", { a: "1" }), entry("added"), entry("same", { b: "2", a: "1" })];
  expect(compareEntries(groupConfigKind, own, wanted)).toEqual([
    { id: "added", own: undefined, wanted: wanted[1] },
    { id: "changed", own: own[2], wanted: wanted[0] },
    { id: "removed", own: own[1], wanted: undefined },
  ]);
});

test("no masking rule is applied while one is hidden", async () => {
  const changes = compareEntries(
    maskingRuleKind,
    [],
    [
      { name: "a", text: "{}" },
      { name: "b", text: null },
    ],
  );
  await expect(maskingRuleKind.apply(() => Promise.reject(new Error("sent")), changes)).rejects.toThrow(
    /hides the value/,
  );
});
