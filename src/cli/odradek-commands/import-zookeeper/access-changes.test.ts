import { expect, test } from "bun:test";
import { planLines } from "./print.ts";
import { diskOf, planOn } from "./testing/old-broker.ts";

const AUTHORIZER = "authorizer.class.name";
const STANDARD = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
const SETTINGS = { [AUTHORIZER]: "kafka.security.auth.SimpleAclAuthorizer", "super.users": "User:admin" };
const OPEN = { "allow.everyone.if.no.acl.found": "true" };
const CLUSTER = "Cluster/kafka-cluster";
const traces = { "1.1": {}, "2.0": { "/kafka-acl-extended/prefixed": {} }, "2.8": { "/config/ips": {} } };

/** An ACL is "Allow User:a Read Topic/t [HOST]", with "prefixed/" before the type of a prefix. */
function planOf({ acls = [], release = "2.8", settings, tree, ...input }) {
  const znodes = { ...traces[release], ...tree };
  for (const acl of acls) {
    const [permissionType, principal, operation, resource, host = "*"] = acl.split(" ");
    const path = `/kafka-acl${resource.startsWith("prefixed/") ? "-extended" : ""}/${resource}`;
    znodes[path] = { acls: [...(znodes[path]?.acls ?? []), { principal, permissionType, operation, host }] };
  }
  return planOn(diskOf({ "/a/meta.properties": "version=0\nbroker.id=1" }), znodes, input, {
    ...SETTINGS,
    ...settings,
  });
}

async function changesOf(given) {
  const { accessChanges } = await planOf(given);
  const textOf = (gains) => accessChanges.flatMap(({ isGain, text }) => (isGain === gains ? text : [])).join("\n");
  return { gains: textOf(true), others: textOf(false) };
}

const key = Buffer.alloc(32, 7).toString("base64");
const credential = { config: { "SCRAM-SHA-256": `salt=YQ==,stored_key=${key},server_key=${key},iterations=4096` } };
const overriding = (name, value) => ({ overrides: [[name, value]] });

test.each([
  ["ALLOW User:a READ on TOPIC t from 127.0.0.0/8", { acls: ["Allow User:a Read Topic/t 127.0.0.0/8"] }],
  ["from fd00::/8", { acls: ["Allow User:* Write Topic/t fd00::/8"] }],
  ["ALLOW User:a READ on GROUP a/b", { acls: ["Allow User:a Read Group/a/b"] }],
  ["misspelt type", { acls: ["Allow User:a Read TOPIC/t"] }],
  ["on TOPIC with the prefix t", { acls: ["Allow User:a Read prefixed/Topic/t"], release: "2.0" }],
  ["ALLOW Group:ops READ", { acls: ["Allow Group:ops Read Topic/t", "Allow User:a All User/Group:ops"] }],
  [
    "ALLOW Group:ops READ",
    { acls: ["Allow Group:ops Read Topic/t"], settings: { "sasl.enabled.mechanisms": "OAUTHBEARER" } },
  ],
  ["That applies to: User:a", { acls: [`Allow User:a All ${CLUSTER}`] }],
  ["That applies to: User:a from 10.0.0.1", { acls: ["Allow User:a Delete Cluster/* 10.0.0.1"] }],
  [
    "deleting every topic",
    { acls: [`Allow User:a All ${CLUSTER}`, "Allow User:a All Topic/*", "Deny User:* Delete Topic/t"] },
  ],
  ["deleting every topic", { acls: [`Allow User:a All ${CLUSTER}`, "Allow User:a All Topic/* 10.0.0.1"] }],
  ["gives that to: every user", { acls: ["Allow User:a Read Topic/t"], settings: OPEN }],
  ["is enough: ALLOW User:a ALL on TOPIC t", { acls: ["Allow User:a All Topic/t"], release: "1.1" }],
  ["for a topic without ACLs", { acls: [`Allow User:a Create ${CLUSTER}`], release: "1.1", settings: OPEN }],
  ["DENY User:a IDEMPOTENT_WRITE", { acls: [`Deny User:a IdempotentWrite ${CLUSTER}`], release: "2.0" }],
  ["kept its ACLs at other:2181", { settings: { "authorizer.zookeeper.url": "other:2181" } }],
  ["every client may do everything", overriding(AUTHORIZER, "")],
  ["rules of a.Ranger", { settings: { [AUTHORIZER]: "a.Ranger" }, ...overriding(AUTHORIZER, STANDARD) }],
  ["open to everyone", overriding("allow.everyone.if.no.acl.found", "true")],
  ["the same --override: User:ANONYMOUS", overriding("super.users", "User:admin;User:ANONYMOUS")],
  ["write the latter in: super.users", { settings: { "super.users": "User:jürgen" }, isContainer: true }],
  ["can now log in: jürgen", { tree: { "/config/users/j%C3%BCrgen": credential } }],
])("a client gains access: %s", async (text, given) => {
  expect((await changesOf(given)).gains).toContain(text);
});

test.each([
  ["DENY User:a READ on TOPIC t from 127.0.0.0/8", { acls: ["Deny User:a Read Topic/t 127.0.0.0/8"] }],
  [
    "no longer open to everyone: DENY User:a READ on GROUP a/b",
    { acls: ["Deny User:a Read Group/a/b"], settings: OPEN },
  ],
  ["ALLOW Group:ops READ", { acls: ["Allow Group:ops Read Topic/t"] }],
  ["the cluster's own topics", { acls: ["Allow User:a Read Topic/*:except-internal"] }],
  ["needs no IdempotentWrite", { acls: ["Allow User:a Write Topic/t"], release: "2.0" }],
  ["can list the groups", { acls: ["Allow User:a Read Group/g"], release: "2.0" }],
  ["changing its settings", { acls: ["Allow User:a All Group/g"] }],
  ["aborting transactions", { acls: [`Allow User:a Alter ${CLUSTER}`] }],
  ["stop being super users", overriding("super.users", "")],
  ["Latin-1", { settings: { "ssl.key.password": "Ã¤" } }],
  ["write the latter in: ssl.key.password", { settings: { "ssl.key.password": "ä" }, isContainer: true }],
])("access changes, but no client gains any: %s", async (text, given) => {
  expect(await changesOf(given)).toEqual({ gains: "", others: expect.stringContaining(text) });
});

test.each([
  [
    "the usual ACLs",
    { acls: ["Allow User:a All Topic/t", "Allow User:* Read Group/*", "Deny User:b Read Topic/t 10.0.0.1"] },
  ],
  [
    "hosts that match in neither",
    { acls: ["Allow User:a Read Topic/t example.org", "Allow User:a Read Topic/t 10.0.0.0/33"] },
  ],
  ["a short prefix in a later release", { acls: ["Allow User:a Read prefixed/Topic/t"] }],
  ["the ACLs of a super user", { acls: [`Allow User:admin All ${CLUSTER}`] }],
  ["a user who could delete every topic", { acls: [`Allow User:a Delete ${CLUSTER}`, "Allow User:a Delete Topic/*"] }],
  [
    "a user who could create every topic",
    { acls: [`Allow User:a Create ${CLUSTER}`, "Allow User:a Create Topic/t"], release: "1.1" },
  ],
  ["ACLs without an authorizer", { acls: ["Allow User:a Read Topic/t 10.0.0.0/8"], settings: { [AUTHORIZER]: "" } }],
])("nothing changes for %s", async (_, given) => {
  expect(await changesOf(given)).toEqual({ gains: "", others: "" });
});

test("the plan prints every ACL that changes, however many there are", async () => {
  const acls = Array.from({ length: 30 }, (_, n) => `Allow User:u${n} Read Topic/t 10.0.0.0/8`);
  const [, printed] = planLines(await planOf({ acls }), "")
    .join("\n")
    .split("New access");
  expect(printed.match(/User:u\d+/g)).toHaveLength(30);
});
