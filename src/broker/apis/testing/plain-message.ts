/** For tests that make up a request by letting its decoder read from a source of values. */
import { BrokerHeartbeat } from "../../../../protocol/generated/broker-heartbeat.ts";
import { OffsetForLeaderEpoch } from "../../../../protocol/generated/offset-for-leader-epoch.ts";
import type { AnyApi } from "../handler/api.ts";

/** The generated definition, where the node's own reads the raw bytes to find its tagged fields. */
export function plainMessage(message: AnyApi["message"]): AnyApi["message"] {
  return [BrokerHeartbeat, OffsetForLeaderEpoch].find(({ key }) => key === message.key) ?? message;
}
