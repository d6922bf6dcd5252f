/** One node's join port on loopback, over a controller in memory whose commits the node may see late. */
import { applyRecords } from "../../../broker/metadata/apply.ts";
import { clusterImage } from "../../../broker/metadata/testing/controller-fixture.ts";
import { BunClock } from "../../../common/runtime/bun-clock.ts";
import { BunNet } from "../../../common/runtime/net/bun-net.ts";
import { manageTrust } from "../administration.ts";
import { founded } from "../changes.ts";
import { committedOrNull, replaceTrust } from "../committed.ts";
import { writeTrust } from "../controller.ts";
import { newCa, newNodeIdentity } from "../issuing.ts";
import { JoinClient } from "../join-client.ts";
import { serveJoins } from "../join-server.ts";
import { LocalTrust } from "../local-trust.ts";
import { portOffsets } from "../state.ts";
import { parseToken } from "../token.ts";

export const HOST = "127.0.0.1";

export async function trustCluster() {
  const lines = [];
  const log = (line) => lines.push(line);
  const ports = { clock: new BunClock(), net: new BunNet(), logger: { info: log, warn: log, error: log } };
  const [identity, ca] = [await newNodeIdentity(HOST), await newCa(Date.now())];
  const stateWith = (port) => founded("c", { id: 1, host: HOST, port, certificate: identity.certificate }, ca, 1);
  const local = new LocalTrust("/unused", identity, await stateWith(1));
  const knobs = { aheadMs: 0, losesNextResponse: false };
  let committed = clusterImage([{ id: 1 }]);
  let seen = committed;
  const write = (request) => {
    const { records, reply } = writeTrust({ image: committed }, request);
    committed = applyRecords(committed, records);
    setTimeout(() => {
      seen = committed;
      local.adopt(committedOrNull(seen));
    }, 2);
    return reply;
  };
  const send = async (_, request) => {
    if (knobs.losesNextResponse) write(request);
    knobs.losesNextResponse = false;
    return write(request);
  };
  const services = {
    nodeId: 1,
    clock: ports.clock,
    clusterClock: { nowMs: () => Date.now() + knobs.aheadMs },
    controller: { send },
    image: () => seen,
    quorum: () => ({ voters: [{ id: 1 }] }),
    reachesController: () => true,
  };
  const parts = { services, local, ports, settings: { joinAddress: { host: HOST, port: 0 } } };
  const listener = await serveJoins(parts, "0.9.0");
  await replaceTrust(services, () => stateWith(listener.port - portOffsets.join));
  const manage = (command) => manageTrust(parts, command, "User:admin");
  let lastPort = 0;
  return {
    ...parts,
    ca,
    knobs,
    lines,
    manage,
    state: () => committedOrNull(committed),
    async invite(more = {}) {
      const plain = { action: "invite", lifetimeMs: 3_600_000, replaces: null, acceptsDataLoss: false };
      const { token } = await manage({ ...plain, ...more });
      return { ...token, ...parseToken(token.text) };
    },
    /** Resolves with the new node's identity. */
    async join(token, given = null) {
      const own = given ?? (await newNodeIdentity(HOST));
      await new JoinClient(ports, token).join({ release: "0.9.1", host: HOST, port: ++lastPort, data: null }, own);
      return own;
    },
    [Symbol.dispose]: () => listener.close(),
  };
}
