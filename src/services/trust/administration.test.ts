import { expect, spyOn, test } from "bun:test";
import * as memberStates from "./member-states.ts";
import { trustCluster } from "./testing/trust-cluster.ts";
import { pinned } from "./token.ts";

const DAY_MS = 86_400_000;

/** Members 1 to `size`. `brokers` says for each registered node whether it runs. Only node 1 responds. */
async function clusterOf(size, brokers = { 1: true }, voters = [1]) {
  const cluster = await trustCluster();
  for (let id = 2; id <= size; id++) await cluster.join(await cluster.invite());
  const { services, ports } = cluster;
  const { image } = services;
  const registered = Object.entries(brokers).map(([id, runs]) => [Number(id), { fenced: !runs, endpoints: new Map() }]);
  services.image = () => ({ ...image(), brokers: new Map(registered) });
  services.quorum = () => ({ voters: voters.map((id) => ({ id })) });
  // The wait for the other members is over at once.
  let ticksMs = 0;
  ports.clock = { ticksMs: () => (ticksMs += 60_000) };
  return cluster;
}

const lockOut = (cluster, nodeId, force = false) => cluster.manage({ action: "lock-out", nodeId, force });
const idsOf = (cluster) => cluster.state().members.map(({ id }) => id);

test.each([
  ["exactly half", { 1: true }, [1, 2], "only 1 of 2 voters"],
  ["a voter that is down", { 1: true, 2: true, 3: false }, [1, 2, 3], "only 1 of 3 voters"],
  ["a voter that is locked out", { 1: true, 4: true }, [1, 2, 4], "only 1 of 3 voters"],
])("a lock-out must leave a majority, and not %s", async (_, brokers, voters, reason) => {
  using cluster = await clusterOf(3, brokers, voters);
  await expect(lockOut(cluster, 2, true)).rejects.toThrow(reason);
  expect(idsOf(cluster)).toEqual([1, 2, 3]);
});

test("a running voter is locked out only by force, and the members that may not know are named", async () => {
  using cluster = await clusterOf(3, { 1: true, 2: true, 3: true }, [1, 2, 3]);
  await expect(lockOut(cluster, 2)).rejects.toThrow("Node 2 is running");
  expect(await lockOut(cluster, 2, true)).toMatchObject({ subject: "node 2", pending: [3] });
  expect(idsOf(cluster)).toEqual([1, 3]);
  await expect(lockOut(cluster, 2)).rejects.toThrow("Node 2 is no member");
});

test("a stopped node without a vote is locked out whatever the voters' state", async () => {
  using cluster = await clusterOf(3, { 1: true }, [1, 3]);
  await lockOut(cluster, 2);
  expect(idsOf(cluster)).toEqual([1, 3]);
});

test("only a known node that is down can be replaced", async () => {
  using cluster = await clusterOf(2, { 1: true, 5: false });
  await expect(cluster.invite({ replaces: 1 })).rejects.toThrow("counts as running");
  await expect(cluster.invite({ replaces: 9 })).rejects.toThrow("has no node 9");
  for (const replaces of [2, 5, null]) {
    const command = { action: "invite", lifetimeMs: DAY_MS, replaces, acceptsDataLoss: false };
    const { subject, token } = await cluster.manage(command);
    expect(subject).toBe(replaces === null ? `token ${token.id}` : `token ${token.id} for node ${replaces}`);
  }
});

test("a token lives for at most seven days, and names the running members", async () => {
  using cluster = await clusterOf(3, { 1: true, 2: true, 3: false });
  for (const lifetimeMs of [0, 7 * DAY_MS + 1]) await expect(cluster.invite({ lifetimeMs })).rejects.toThrow("7 days");
  const { nodes } = await cluster.invite({ lifetimeMs: 7 * DAY_MS });
  expect(nodes).toEqual(cluster.state().members.slice(0, 2).map(pinned));
});

test("a token admits one node", async () => {
  using cluster = await trustCluster();
  const token = await cluster.invite();
  await cluster.join(token);
  await expect(cluster.join(token)).rejects.toThrow("was used");
});

test("a node that trusts other keys than the committed ones makes no token", async () => {
  using cluster = await clusterOf(1);
  Object.defineProperty(cluster.local, "members", { value: { trusted: "on a peer's word" } });
  await expect(cluster.invite()).rejects.toThrow("catching up");
  expect((await cluster.manage({ action: "describe" })).tokens).toEqual([]);
});

test("without a controller, the members are described and nothing is changed", async () => {
  using cluster = await clusterOf(3, { 1: true, 2: false });
  cluster.services.reachesController = () => false;
  await expect(lockOut(cluster, 2)).rejects.toThrow("no active controller");
  expect((await cluster.manage({ action: "describe" })).nodes).toMatchObject([
    { state: "running", isVoter: true },
    { state: "down", isVoter: false },
    { state: "not registered", isVoter: false },
  ]);
});

test.each([
  [{ action: "lock-out", nodeId: "1" }, "not valid"],
  [{ action: "switch-ca" }, "no new CA"],
  [{ action: "revoke", tokenId: "unknown" }, "No open token"],
])("%j is rejected", async (command, reason) => {
  using cluster = await clusterOf(1);
  await expect(cluster.manage(command)).rejects.toThrow(reason);
});

test("a revoked token admits no node", async () => {
  using cluster = await trustCluster();
  const token = await cluster.invite();
  expect((await cluster.manage({ action: "revoke", tokenId: token.id })).tokens).toEqual([]);
  await expect(cluster.join(token)).rejects.toThrow("revoked");
});

test("a change waits for the running members, until they have it or three seconds have passed", async () => {
  using cluster = await clusterOf(4, { 1: true, 2: true, 3: true, 4: false });
  let nowMs = 0;
  cluster.ports.clock = {
    ticksMs: () => nowMs,
    after(ms, wake) {
      nowMs += ms;
      wake();
    },
  };
  const stateOf = ({ id }) => ({ version: cluster.state().version - (id === 3 ? 1 : 0) });
  using _ = spyOn(memberStates, "statesOfOthers").mockImplementation(async (_, members) =>
    members.map((from) => ({ from, state: stateOf(from) })),
  );
  expect([(await cluster.manage({ action: "add-ca" })).pending, nowMs]).toEqual([[3, 4], 3_000]);
  expect([(await lockOut(cluster, 3, true)).pending, nowMs]).toEqual([[4], 3_100]);
});
