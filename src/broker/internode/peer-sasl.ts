/** How this node authenticates with SASL to other brokers and to controllers. */
import type { Ports } from "../../../base/ports.ts";
import type { PeerLogin } from "../../client/network/login.ts";
import type { NodeTokenSettings } from "../../common/config/oauthbearer.ts";
import { oauthBearerClient } from "../../common/security/sasl/bearer-client.ts";
import { gssapiClient, gssapiOf } from "../../common/security/sasl/gssapi.ts";
import { randomNonce } from "../../common/security/sasl/nonce.ts";
import { plainClient } from "../../common/security/sasl/plain.ts";
import { scramClient } from "../../common/security/sasl/scram-client.ts";
import { TokenSource } from "../../common/security/sasl/token-source.ts";
import { unsignedTokenSource } from "../../common/security/sasl/unsigned-token.ts";
import type { LiveConfig } from "../config/live.ts";
import { asksForLogin, type NodeSetting, nodeLogin } from "../config/sasl.ts";
import type { StaticConfig } from "../config/static-config.ts";

type PeerPorts = Pick<Ports, "clock" | "disk" | "net" | "random">;
type LoginTo = (host: string) => PeerLogin;

/** For channels to other brokers. Undefined if the inter-broker listener has no SASL. */
export function interBrokerLogin({ static: given }: LiveConfig, ports: PeerPorts): LoginTo | undefined {
  return peerLogin(given, given.interBrokerListenerName, "sasl.mechanism.inter.broker.protocol", ports);
}

/** For channels to controllers. */
export function controllerLogin({ static: given }: LiveConfig, ports: PeerPorts): LoginTo | undefined {
  return peerLogin(given, given.controllerListenerNames[0] ?? "", "sasl.mechanism.controller.protocol", ports);
}

/** A standalone node needs no credentials, so missing ones are reported only when a connection needs them. */
function peerLogin(given: StaticConfig, listener: string, setting: NodeSetting, ports: PeerPorts): LoginTo | undefined {
  if (!asksForLogin(given, listener)) return undefined;
  return (host) => {
    const login = nodeLogin(given, listener, setting);
    const { mechanism } = login;
    if (mechanism === "OAUTHBEARER") {
      const source =
        "unsigned" in login
          ? unsignedTokenSource(login.unsigned, ports.clock)
          : tokenSource(given, listener, login.token, ports);
      return { mechanism, exchange: oauthBearerClient(source) };
    }
    if (mechanism === "GSSAPI") {
      return { mechanism, exchange: gssapiClient(gssapiOf(ports.net), login.identity, login.service, host) };
    }
    const { user, password } = login;
    const exchange =
      mechanism === "PLAIN"
        ? plainClient(user, password)
        : scramClient({ mechanism, user, password, nonce: randomNonce(ports.random) });
    return { mechanism, exchange };
  };
}

/**
 * All of a node's connections to a listener share one token, which stays usable while the identity provider is down.
 */
const tokenSources = new WeakMap<StaticConfig, Map<string, TokenSource>>();

function tokenSource(given: StaticConfig, listener: string, token: NodeTokenSettings, ports: PeerPorts): TokenSource {
  const ofNode = tokenSources.getOrInsertComputed(given, () => new Map());
  return ofNode.getOrInsertComputed(listener, () => new TokenSource(token, ports));
}
