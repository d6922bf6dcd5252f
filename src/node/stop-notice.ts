/**
 * A node stops rather than follow a leader that lacks its committed metadata. To the others it would look like any
 * node that is down, while they serve without that metadata. So it leaves a notice for `odradek status` with the
 * leader.
 */
import { messageOf } from "../../base/message-of.ts";
import type { Ports } from "../../base/ports.ts";
import { resultOf } from "../../protocol/own/messages/json-reply.ts";
import type { QuorumPeers } from "../broker/internode/quorum-peers.ts";
import { LeaderLacksMetadata } from "../broker/raft/driver/leader-check.ts";
import { within } from "../services/status/node/slow-check.ts";
import { StatusPeer } from "../services/status/node/status-peer.ts";
import { stateChange } from "../services/status/node/stored-state.ts";

const WAIT_MS = 2_000;

export function withStopNotice(
  onFatal: (failure: unknown) => void,
  nodeId: number,
  peers: Pick<QuorumPeers, "sendOwn">,
  { clock, logger }: Pick<Ports, "clock" | "logger">,
): (failure: unknown) => void {
  return (failure) => {
    if (!(failure instanceof LeaderLacksMetadata) || failure.leaderAddress === null) return onFatal(failure);
    const changes = [stateChange("stopped", String(nodeId), { nodeId, timeMs: clock.nowMs() })];
    const stored = peers
      .sendOwn(failure.leaderAddress, StatusPeer, { action: "store", changes })
      .then(resultOf)
      .catch((cause: unknown) => logger.warn(`Failed to tell the leader why this node stops: ${messageOf(cause)}`));
    void within(clock, WAIT_MS, stored).then(() => onFatal(failure));
  };
}
