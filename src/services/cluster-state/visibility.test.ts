/** When the copy of a masked topic gets a warning. */
import { expect, test } from "bun:test";
import { maskWarnings } from "./visibility.ts";

const rule = (topics) => ({
  name: "cards",
  text: JSON.stringify({ topics, fields: [{ path: "value", remove: true }] }),
});
const reader = {
  resourceType: 2,
  resourceName: "orders-",
  patternType: 4,
  principal: "User:sam",
  host: "*",
  operation: 3,
  permissionType: 3,
};

test.each([
  ["the rule covers both", [rule("orders.*")], [], /^$/],
  ["the original has no mask", [rule("mail")], null, /^$/],
  ["the rule misses the copy", [rule("orders")], [], /rules do not cover it: orders-old/],
  ["a prefix lets a user read only the copy", [rule("orders.*")], [reader], /other ACLs/],
  ["a rule is hidden, and there is no authorizer", [{ name: "cards", text: null }], null, /no authorizer/],
])("%s", (_, rules, acls, warning) => {
  expect(String(maskWarnings([["orders", "orders-old"]], { rules, acls }, { rules, acls }))).toMatch(warning);
});
