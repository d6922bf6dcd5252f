/** Asks other members for their copies of the trust state. It works without a quorum. */
import * as v from "valibot";
import type { PeerState } from "./changes.ts";
import { askPinned, type ExchangePorts } from "./exchange.ts";
import type { KeyAndCertificate } from "./identity.ts";
import { stateSchema, type TrustMember, type TrustState } from "./state.ts";
import { type PinnedNode, pinned } from "./token.ts";

const TIMEOUT_MS = 3_000;

/** Null if the node does not respond, or does not count `identity` as a member. */
export function stateAt(
  ports: ExchangePorts,
  node: PinnedNode,
  identity: KeyAndCertificate,
): Promise<TrustState | null> {
  return askPinned(ports, node, { action: "state" }, { identity, timeoutMs: TIMEOUT_MS })
    .then((result) => v.parse(stateSchema, result))
    .catch(() => null);
}

/** Leaves out this node, and the members that do not respond. */
export async function statesOfOthers(
  ports: ExchangePorts,
  members: readonly TrustMember[],
  identity: KeyAndCertificate,
): Promise<PeerState[]> {
  const others = members.filter(({ certificate }) => certificate !== identity.certificate);
  const responses = others.map(async (from) => {
    const state = await stateAt(ports, pinned(from), identity);
    return state === null ? [] : [{ from, state }];
  });
  return (await Promise.all(responses)).flat();
}
