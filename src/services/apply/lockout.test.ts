/** Which changes of ACLs take the right to change ACLs from the caller. */
import { expect, test } from "bun:test";
import type { Client } from "../../client/client.ts";
import { ClientProperties } from "../../client/properties.ts";
import { aclsOf } from "./acls.ts";
import type { AclRule } from "./documents.ts";
import { type AclChange, callerOf, lockedOut } from "./lockout.ts";

const acl = (user: string, rule: Partial<AclRule> = {}) => {
  const usual = { type: "allow", resource: { type: "cluster" }, host: "*", operation: "Alter" };
  return [...aclsOf(user, [{ ...usual, ...rule } as AclRule]).values()];
};
const onTopic = { resource: { type: "topic", name: "kafka-cluster", patternType: "literal" } } as const;
const mine = acl("me");

test.each<[string, Partial<AclChange>, boolean]>([
  ["its ACL is deleted", { before: mine, deleted: mine }, true],
  ["All replaces it", { before: mine, deleted: mine, created: acl("me", { operation: "All" }) }, false],
  ["Describe replaces it", { before: mine, deleted: mine, created: acl("me", { operation: "Describe" }) }, true],
  ["one on a topic replaces it", { before: mine, deleted: mine, created: acl("me", onTopic) }, true],
  ["it is narrowed to a host", { before: mine, deleted: mine, created: acl("me", { host: "10.0.0.1" }) }, true],
  ["the one for its host stays", { before: acl("me", { host: "10.0.0.1" }) }, false],
  ["everybody keeps the right", { before: [...mine, ...acl("*")], deleted: mine }, false],
  ["everybody loses it", { before: acl("*"), deleted: acl("*") }, true],
  ["it is denied", { before: mine, created: acl("me", { type: "deny" }) }, true],
  ["another user loses it", { before: [...mine, ...acl("you")], deleted: acl("you") }, false],
  ["a super user creates the first ACL", { created: acl("you") }, false],
])("%s", (_, change, isLockedOut) => {
  expect(lockedOut("me", { before: [], created: [], deleted: [], ...change }, false)).toEqual(
    isLockedOut ? ["User:me"] : [],
  );
});

test("on a cluster that is open without ACLs, the first one must include the caller", () => {
  const first = (created: AclChange["created"]) => lockedOut("me", { before: [], created, deleted: [] }, true);
  expect([first(acl("you")), first([...acl("you"), ...mine]), first(acl("you", onTopic))]).toEqual([
    ["User:me"],
    [],
    [],
  ]);
});

test("a caller whose name only the broker knows may be any principal that has the right", () => {
  const change = { before: [...mine, ...acl("you")], created: [], deleted: acl("you") };
  expect(lockedOut(undefined, change, false)).toEqual(["User:you"]);
});

test("the id of a delegation token is not the caller's name", () => {
  const nameWith = (options: string) => {
    const properties = new ClientProperties([
      ["security.protocol", "SASL_SSL"],
      ["sasl.mechanism", "SCRAM-SHA-512"],
      ["sasl.jaas.config", `org.apache.kafka.common.security.scram.ScramLoginModule required ${options};`],
    ]);
    return callerOf({ properties } as Client).name;
  };
  expect([nameWith("username=u password=p"), nameWith("username=u password=p tokenauth=TRUE")]).toEqual([
    "u",
    undefined,
  ]);
});
