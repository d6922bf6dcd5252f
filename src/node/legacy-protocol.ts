/** Wires the API versions that Kafka 4.0 removed. Loaded only with `odradek.legacy.protocol.enable`. */

import type { AnyApi } from "../broker/apis/handler/api.ts";
import { legacyApis } from "../broker/apis/legacy/registry.ts";
import { audited } from "../broker/apis/security/audited.ts";
import { BrokerChannels } from "../broker/internode/broker-channels.ts";
import { interBrokerLogin } from "../broker/internode/peer-sasl.ts";
import { ChannelError } from "../client/network/channel-error.ts";
import { allChanges } from "./audit.ts";
import type { Foundation } from "./foundation.ts";

/** Returns the removed versions of `apis`. */
export function serveLegacyProtocol(
  { config, ports, identity, metadata }: Foundation,
  apis: ReadonlyMap<number, AnyApi>,
  cleanup: AsyncDisposableStack,
): ReadonlyMap<number, AnyApi> {
  const profile = {
    clientId: `broker-${identity.nodeId}-offsets`,
    login: interBrokerLogin(config, ports),
    settings: {
      requestTimeoutMs: config.get("request.timeout.ms"),
      setupTimeoutMs: config.get("socket.connection.setup.timeout.ms"),
    },
  };
  const listener = config.static.interBrokerListenerName;
  const channels = new BrokerChannels({
    ports,
    listener,
    purpose: "offsets",
    profile,
    image: () => metadata.publisher.image,
  });
  metadata.publisher.subscribe(({ after }) => channels.imageChanged(after));
  let isClosed = false;
  cleanup.defer(() => {
    isClosed = true;
    channels.close();
  });
  const legacy = legacyApis(apis, async (brokerId, message, request, version) => {
    try {
      return isClosed ? null : ((await channels.to(brokerId)?.send(message, request, version)) ?? null);
    } catch (cause) {
      if (cause instanceof ChannelError) return null;
      throw cause;
    }
  });
  return audited(legacy, allChanges);
}
