/** The SASL rules of a listener. PLAIN users come from its JAAS configuration, SCRAM users from the metadata. */
import { messageOf } from "../../../base/message-of.ts";
import type { Ports, Random } from "../../../base/ports.ts";
import { principalOf, UNKNOWN_GROUPS } from "../../../protocol/principals.ts";
import { acceptsUnsignedTokens, tokenSettings } from "../../common/config/oauthbearer.ts";
import { Jwks } from "../../common/security/sasl/jwks.ts";
import { bearerOf } from "../../common/security/sasl/jwt.ts";
import { randomNonce } from "../../common/security/sasl/nonce.ts";
import { oauthBearerServer, type TokenCheck } from "../../common/security/sasl/oauthbearer.ts";
import { plainServer, plainServerWith } from "../../common/security/sasl/plain.ts";
import {
  authenticationFailure,
  type Mechanism,
  mechanisms,
  type ServerExchange,
} from "../../common/security/sasl/sasl.ts";
import { type ScramName, scramFacts, scramServer } from "../../common/security/sasl/scram.ts";
import { unsignedTokenReader } from "../../common/security/sasl/unsigned-token.ts";
import type { Services } from "../apis/handler/services.ts";
import { listenerConfig } from "../config/listener-config.ts";
import type { LiveConfig } from "../config/live.ts";
import { NODE_USER } from "../config/rows/own.ts";
import { asksForLogin, enabledMechanisms, loginOf, plainPasswords, scramLoginsOf } from "../config/sasl.ts";
import type { StaticConfig } from "../config/static-config.ts";
import { scramKey } from "../metadata/image.ts";
import { kerberosExchanges } from "./listener-kerberos.ts";
import type { LoginRules } from "./login.ts";

type SaslPorts = Pick<Ports, "clock" | "disk" | "logger" | "net" | "random">;
type Credentials = Pick<
  Services,
  "config" | "image" | "tokenSecrets" | "clusterId" | "directory" | "clock" | "clusterClock"
>;

/**
 * Undefined for a listener without SASL. As in Apache, a listener keeps the settings that it had at startup. Its rules
 * are made once, and shared with the HTTP listeners. Background work runs only with a `cleanup` that ends it.
 */
export function loginRules(
  { static: config }: LiveConfig,
  services: Credentials,
  ports: SaslPorts,
  cleanup?: AsyncDisposableStack,
): (listener: string) => LoginRules | undefined {
  const made = new Map<string, LoginRules | undefined>();
  const make = (listener: string): LoginRules | undefined => {
    if (!asksForLogin(config, listener)) return undefined;
    const get = listenerConfig(config.originals, listener);
    const enabled = enabledMechanisms(config, listener);
    const passwords = enabled.includes("PLAIN") ? plainPasswords(loginOf(config, listener, "PLAIN")) : new Map();
    const check = enabled.includes("OAUTHBEARER") ? tokenCheck(config, listener, ports, cleanup) : async () => null;
    const kerberos = enabled.includes("GSSAPI") ? kerberosExchanges(config, listener, ports.net) : null;
    const directory = services.directory?.serves(listener) ? services.directory : null;
    const begin = (mechanism: Mechanism): ServerExchange => {
      if (mechanism === "PLAIN") return directory ? plainServerWith(passwords, directory) : plainServer(passwords);
      if (mechanism === "GSSAPI") return kerberos?.() ?? (() => authenticationFailure());
      return mechanism === "OAUTHBEARER" ? oauthBearerServer(check) : scram(mechanism, services, ports.random);
    };
    return {
      mechanisms: mechanisms.filter((each) => enabled.includes(each)),
      begin,
      // A delegation token does not record the groups that its owner had in an OAuth token or in the directory.
      delegatedGroups: acceptsOAuth(config) || services.directory ? [UNKNOWN_GROUPS] : undefined,
      mayBeNode: nodeUserTest(config, listener, services),
      sessionMs: (mechanism) => {
        const get = listenerConfig(config.originals, listener, mechanism);
        return get("connections.max.reauth.ms");
      },
      requestBytesMax: get("sasl.server.max.receive.size"),
      failureDelayMs: get("connection.failed.authentication.delay.ms"),
    };
  };
  return (listener) => made.getOrInsertComputed(listener, make);
}

/**
 * A node reads its password at startup. If a change of that password closed the connections between the nodes, they
 * could not connect again, and the cluster could not even take the old password back.
 */
function nodeUserTest(config: StaticConfig, listener: string, services: Credentials): (user: string) => boolean {
  const isController = config.controllerListenerNames.includes(listener);
  if (!isController && listener !== config.interBrokerListenerName) return () => false;
  // A node that is only a controller does not know the brokers' user.
  if (!config.isBroker) return () => true;
  const users = scramLoginsOf(config).map(({ user }) => user);
  return (user) => users.includes(user) && (isController || services.image().brokers.size > 1);
}

export function acceptsOAuth(config: StaticConfig): boolean {
  return config.listeners.some(
    ({ name }) => asksForLogin(config, name) && enabledMechanisms(config, name).includes("OAUTHBEARER"),
  );
}

/** The reason for rejecting a token is logged, and never sent to the client. */
function tokenCheck(
  config: StaticConfig,
  listener: string,
  ports: SaslPorts,
  cleanup?: AsyncDisposableStack,
): TokenCheck {
  if (acceptsUnsignedTokens(config, listener)) return unsignedTokenCheck(config, listener, ports);
  const { jwks, rules } = tokenSettings(config, listener);
  const keys = new Jwks(jwks, ports);
  const groupsClaim = config.values.get("odradek.oauth.groups.claim")?.text?.trim() ?? "";
  void keys.current(); // fetched now, so that a wrong URL is logged at startup
  cleanup?.defer(keys.keepFresh());
  return async (token) => {
    try {
      return await bearerOf(token, { ...rules, groupsClaim }, keys, ports.clock);
    } catch (failure) {
      return messageOf(failure);
    }
  };
}

function unsignedTokenCheck(config: StaticConfig, listener: string, ports: SaslPorts): TokenCheck {
  const read = unsignedTokenReader(loginOf(config, listener, "OAUTHBEARER").options);
  return async (token) => {
    try {
      return read(token, ports.clock.nowMs());
    } catch (failure) {
      return messageOf(failure);
    }
  };
}

function scram(mechanism: ScramName, services: Credentials, random: Random): ServerExchange {
  // Only a node's key makes a node. A password would outlive that node's lock-out.
  const isNodes = (user: string): boolean =>
    user === NODE_USER && services.config.get("odradek.certificates.dir") !== "";
  return scramServer({
    mechanism,
    keysOf: (user) =>
      isNodes(user) ? undefined : services.image().scramCredentials.get(scramKey(scramFacts[mechanism].id, user)),
    hasOtherPassword: (user) =>
      Object.values(scramFacts).some(({ id }) => services.image().scramCredentials.has(scramKey(id, user))),
    tokenOf: async (tokenId) => {
      const { tokenSecrets, clusterId } = services;
      const token = services.image().delegationTokens.get(tokenId);
      if (tokenSecrets === null || token === undefined || isNodes(principalOf(token.owner).principalName))
        return undefined;
      const keys = await tokenSecrets.keysOf(tokenId, mechanism, clusterId);
      // A session ends by this node's clock, and the token has the cluster's time.
      const expiresAtMs = token.expirationTimestamp + services.clock.nowMs() - services.clusterClock.nowMs();
      const isRevoked = (): boolean =>
        (services.image().delegationTokens.get(tokenId)?.expirationTimestamp ?? -Infinity) <
        services.clusterClock.nowMs();
      return { owner: principalOf(token.owner).principalName, keys, expiresAtMs, isRevoked };
    },
    nonce: randomNonce(random),
    secret: services.clusterId,
  });
}
