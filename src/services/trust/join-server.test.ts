import { expect, test } from "bun:test";
import { latestCredible } from "./changes.ts";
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

test("a node that was down ignores the state of a member that another has locked out", () => {
  const [own, honest, stolen] = ["a", "b", "c"].map((certificate) => ({ certificate }));
  const known = { version: 1, members: [own, honest, stolen] };
  const current = { from: honest, state: { version: 2, members: [own, honest] } };
  expect(latestCredible(known, [{ from: stolen, state: { ...known, version: 9 } }, current])).toBe(current.state);
  expect(latestCredible(current.state, [{ from: honest, state: known }])).toBeNull();
});
