/** Seeded histories of tokens, joins that race, lock-outs and new CAs, against two plain sets. */
import { expect, test } from "bun:test";
import { createPrivateKey, X509Certificate } from "node:crypto";
import { seedCount } from "../../../base/testing/long.ts";
import { seedsOf } from "../../../base/testing/model.ts";
import { testRandom } from "../../broker/metadata/testing/random-records.ts";
import { caKeysOf } from "./changes.ts";
import { JoinClient } from "./join-client.ts";
import { trustCluster } from "./testing/trust-cluster.ts";

test.each(seedsOf(seedCount(4, 100)))("seed %d", async (seed) => {
  using cluster = await trustCluster();
  const random = testRandom(seed);
  const tokens = [await cluster.invite()];
  const open = new Set(tokens);
  const members = new Map([[1, cluster.local.identity]]);
  let [lastId, joins] = [1, 0];
  const invite = async () => {
    tokens.push(await cluster.invite());
    open.add(tokens.at(-1));
  };
  const race = async (token) => {
    if (++joins > 5) return; // more would meet the limit on wrong tokens
    const admitted = (await Promise.allSettled([cluster.join(token), cluster.join(token)])).filter(
      ({ value }) => value,
    );
    expect(admitted).toHaveLength(open.delete(token) ? 1 : 0);
    for (const { value } of admitted) members.set(++lastId, value);
  };
  const revoke = async (token) => {
    await cluster.manage({ action: "revoke", tokenId: token.id }).catch(() => {});
    open.delete(token);
  };
  const expire = () => {
    cluster.knobs.aheadMs += 3_600_001;
    open.clear();
  };
  const lockOut = async (token) => {
    if (lastId === 1 || !members.has(lastId)) return;
    await cluster.manage({ action: "lock-out", nodeId: lastId, force: false });
    expect(await new JoinClient(cluster.ports, token).stateFor(members.get(lastId))).toBeNull();
    expect(cluster.state().cas).toHaveLength(1);
    members.delete(lastId);
    open.clear();
  };
  const replaceCa = async () => {
    const isSecondStep = cluster.state().cas.length > 1;
    await cluster.manage({ action: isSecondStep ? "switch-ca" : "add-ca" });
    if (isSecondStep) open.clear();
  };
  const steps = [invite, invite, invite, race, race, race, revoke, expire, lockOut, replaceCa];
  for (let step = 0; step < 16; step++) {
    cluster.knobs.losesNextResponse = random.below(3) === 0;
    await steps[random.below(steps.length)](tokens.at(-1 - random.below(Math.min(2, tokens.length))));
    const state = cluster.state();
    expect(state.members.map(({ id }) => id)).toEqual([...members.keys()]);
    for (const identity of members.values()) {
      const keys = await caKeysOf(state, identity);
      expect(state.cas.every((ca, n) => new X509Certificate(ca).checkPrivateKey(createPrivateKey(keys[n])))).toBe(true);
    }
  }
});
