import { expect, test } from "bun:test";
import { grantsOf, membershipIn, presetNames } from "../../../../protocol/acl-presets.ts";
import { checkUserName, matchableAcl, matchableEntity } from "./matchable.ts";

const entry = { principal: "User:shop", host: "*", permission: "ALLOW" };
const acl = { ...entry, resourceType: "TOPIC", resourceName: "shop.", patternType: "PREFIXED", operation: "READ" };

test.each([
  [{ principal: "User:shop " }, {}],
  [{ principal: " user: shop" }, {}],
  [{ principal: "GROUP:ops" }, { principal: "Group:ops" }],
  [{ resourceName: " shop.\n", host: "* " }, {}],
  [{ host: "::1" }, { host: "0:0:0:0:0:0:0:1" }],
])("%j is corrected", (given, corrected) => {
  expect(matchableAcl({ ...acl, ...given })).toEqual({ ...acl, ...corrected });
});

test.each([
  [{ resourceName: "shop.*" }, 'Use the prefix "shop."'],
  [{ resourceName: "shop-*", resourceType: "GROUP", patternType: "LITERAL" }, 'Use the prefix "shop-"'],
  [{ resourceName: "*" }, "Use the literal name *"],
  [{ resourceName: "orders,payments" }, "matches no topic"],
  [{ principal: "shop" }, "User:NAME"],
  [{ principal: "Users:shop" }, "User:NAME"],
  [{ principal: "User: " }, "User:NAME"],
  [{ principal: "User:shop-*" }, "only for a whole name"],
  [{ principal: "User:a, User:b" }, "several principals"],
  [{ principal: "User:a;group:b" }, "several principals"],
  [{ host: "localhost" }, "IP address"],
  [{ resourceType: "GROUP", operation: "WRITE" }, "No request needs WRITE"],
])("%j is rejected", (given, message) => {
  expect(() => matchableAcl({ ...acl, ...given })).toThrow(message);
});

test("what can match stays as it is, and so do the ACLs of every preset", () => {
  const unusual = [
    { principal: "User:*" },
    { principal: "User:CN=*.example.org, O=A B" },
    { resourceName: "_schemas:a b" },
    { resourceType: "GROUP", resourceName: "a b/c" },
    { host: "10.0.0.0/8" },
    membershipIn("Group:Sales, EMEA"),
    ...presetNames.flatMap((preset) => [...grantsOf(preset), ...grantsOf(preset, "shop.")]),
  ].map((each) => ({ ...acl, ...each }));
  expect(unusual.map(matchableAcl)).toEqual(unusual);
});

test("a quota's names are corrected or rejected", () => {
  expect(matchableEntity({ user: "User:shop ", clientId: null })).toEqual({ user: "shop", clientId: null });
  expect(matchableEntity({ clientId: "user:a" })).toEqual({ clientId: "user:a" });
  for (const user of ["Group:ops", "shop-*", "*", " ", "<default>", "a, User:b"])
    expect(() => matchableEntity({ user })).toThrow();
});

test.each(["bob ", "\tbob", "User:bob", "*", "", "a b", "-"])("%j is no name for a new user", (name) => {
  expect(() => checkUserName(name)).toThrow();
});
