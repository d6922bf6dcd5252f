import { expect, test } from "bun:test";
import { provisionalCertificates } from "./changes.ts";
import { writeTrust } from "./controller.ts";
import { askPinned } from "./exchange.ts";
import { newNodeIdentity } from "./issuing.ts";
import { JoinClient } from "./join-client.ts";
import { HOST, trustCluster } from "./testing/trust-cluster.ts";
import { parseToken, pinOf } from "./token.ts";

const failureOf = (promise) => promise.then(() => "succeeded", String);

test("a server with another key does not get the secret", async () => {
  using cluster = await trustCluster();
  const token = await cluster.invite();
  const nodes = [{ ...token.nodes[0], pin: pinOf((await newNodeIdentity(HOST)).certificate) }];
  expect(await failureOf(cluster.join({ ...token, nodes }))).toContain("has another key");
  expect(cluster.state().invitations).toHaveLength(1);
});

test("wrong tokens are limited, and neither the log nor the metadata has a secret", async () => {
  using cluster = await trustCluster();
  const token = await cluster.invite();
  for (let n = 0; n < 10; n++) expect(await failureOf(cluster.join({ ...token, secret: `${n}` }))).toContain("revoked");
  expect(await failureOf(cluster.join(token))).toContain("too many wrong tokens");
  expect(cluster.lines).toEqual([`Refused a join from ${HOST}: the token is not valid.`]);
  const shown = JSON.stringify([cluster.state(), await cluster.manage({ action: "describe" })]);
  for (const secret of [token.secret, cluster.ca.key.split("\n")[2]]) expect(shown).not.toContain(secret);
});

test("a CA, another node's key and a second certificate do not enter the trust store", async () => {
  using cluster = await trustCluster();
  const token = await cluster.invite();
  const own = await newNodeIdentity(HOST);
  expect(await failureOf(cluster.join(token, cluster.ca))).toContain("not one that odradek join makes");
  await failureOf(cluster.join(token, cluster.local.identity));
  await cluster.join(token, { ...own, certificate: own.certificate + cluster.ca.certificate });
  expect(cluster.local.members.trusted).toBe(cluster.local.identity.certificate + own.certificate);
});

test("only members get the state, and a long request closes the connection", async () => {
  using cluster = await trustCluster();
  const token = await cluster.invite();
  const ask = (request) => failureOf(askPinned(cluster.ports, token.nodes[0], request, { timeoutMs: 60_000 }));
  expect(await ask({ action: "state" })).toContain("authorization failed");
  expect(await ask(null)).toContain("not valid");
  expect(await ask("x".repeat(5_000))).toContain("closed the connection");
  const client = new JoinClient(cluster.ports, token);
  expect(await client.stateFor(await newNodeIdentity(HOST))).toBeNull();
  expect((await client.stateFor(await cluster.join(token))).members).toHaveLength(2);
});

test("a token that was cut or mistyped is none, and one that was wrapped is", async () => {
  using cluster = await trustCluster();
  const { text, secret } = await cluster.invite();
  for (let end = 0; end < text.length; end++) expect(parseToken(text.slice(0, end))).toBeNull();
  expect(parseToken(text.replace(/(?<=^.{20})./, (old) => (old === "A" ? "B" : "A")))).toBeNull();
  expect(parseToken(`${text.slice(0, 70)}\r\n  ${text.slice(70)}\n`).secret).toBe(secret);
});

test.each([
  ["a new member is accepted", "abc", { b: "abcd" }, "abcd"],
  ["a suspended member adds none", "abc", { b: "ab", c: "abcx" }, "ab"],
  ["two that suspend each other are both out", "abc", { b: "ab", c: "acx" }, "a"],
  ["a committed lock-out ends what that peer has said", "ab", { c: "acx" }, "ab"],
])("on the word of peers, %s", (_, known, said, expected) => {
  const stateOf = (version, keys) => ({ version, members: [...keys].map((certificate) => ({ certificate })) });
  const peers = Object.entries(said).map(([certificate, keys], n) => ({
    from: { certificate },
    state: stateOf(2 + n, keys),
  }));
  expect(provisionalCertificates(stateOf(1, known), "a", peers).join("")).toBe(expected);
});

test("a replacement withdraws the tokens and the next CA, which the old machine knows", async () => {
  using cluster = await trustCluster();
  await cluster.join(await cluster.invite());
  await cluster.manage({ action: "add-ca" });
  await cluster.invite();
  await cluster.join(await cluster.invite({ replaces: 2 }));
  expect(cluster.state()).toMatchObject({ cas: [cluster.ca.certificate], invitations: [] });
});

test("no node can use the versions up", () => {
  const settings = { "odradek.trust.version": `${Number.MAX_SAFE_INTEGER}` };
  expect(() => writeTrust({}, { expectedVersion: 1, settings })).toThrow("not valid");
});
