/** Turns off the SASL mechanisms that a listener offers and this node cannot serve. That lets no client in. */
import { parseProtocolMap } from "../../../common/config/endpoints.ts";
import { turnedOff } from "../../../common/config/fail-closed.ts";
import { loginModules } from "../../../common/config/login-modules.ts";
import { acceptsUnsignedTokens, asksForUnsignedTokens, UNSIGNED_TOKENS } from "../../../common/config/oauthbearer.ts";
import { listenerPrefix } from "../../../common/config/security-config.ts";
import { listenerConfig } from "../listener-config.ts";
import { DEFAULT_PROTOCOL_MAP } from "./standalone.ts";

const KAFKA_PACKAGE = "org.apache.kafka.common.security.";

const listOf = (text = ""): string[] => text.split(",").flatMap((entry) => entry.trim() || []);

/**
 * Rewrites `settings` in place. If the other nodes could not connect afterwards, it changes nothing, and the later
 * checks refuse the mechanism. Outside a container, that also holds if no client could.
 */
export function turnOffUnservedMechanisms(
  settings: Map<string, string>,
  warnings: string[],
  isContainer: boolean,
): void {
  const protocols = parseProtocolMap(settings.get("listener.security.protocol.map") ?? DEFAULT_PROTOCOL_MAP);
  const controllers = listOf(settings.get("controller.listener.names")?.toUpperCase());
  const listeners = listOf(settings.get("listeners")).map((entry) => {
    const name = (entry.split(":")[0] as string).toUpperCase();
    const hasSasl = protocols.get(name)?.startsWith("SASL_") === true;
    const offered = hasSasl ? listenerConfig(settings, name)("sasl.enabled.mechanisms") : [];
    const unserved = offered.flatMap((mechanism) => {
      const reason = whyUnserved(settings, name, mechanism);
      return reason === null ? [] : [{ mechanism, reason }];
    });
    const served = offered.filter((each) => !unserved.some(({ mechanism }) => mechanism === each));
    return { name, unserved, served, isUsable: !hasSasl || served.length > 0 };
  });
  if (!isContainer && !listeners.some(({ name, isUsable }) => isUsable && !controllers.includes(name))) return;
  for (const { name, unserved, served } of listeners) {
    if (unserved.length === 0 || unserved.some(({ mechanism }) => isUsedByNodes(settings, name, mechanism))) continue;
    settings.set(`${listenerPrefix(name)}sasl.enabled.mechanisms`, served.join(","));
    for (const { mechanism, reason } of unserved) {
      for (const key of settings.keys()) if (key.startsWith(listenerPrefix(name, mechanism))) settings.delete(key);
      warnings.push(turnedOff(`${mechanism} on listener ${name}`, reason));
    }
    if (served.length === 0)
      warnings.push(turnedOff(`listener ${name}`, "no mechanism is left, so it rejects every client"));
  }
}

function whyUnserved(settings: ReadonlyMap<string, string>, listener: string, mechanism: string): string | null {
  if (!loginModules.has(mechanism)) return `the supported mechanisms are ${[...loginModules.keys()].join(", ")}`;
  for (const name of ["sasl.server.callback.handler.class", "sasl.jaas.config"]) {
    const [javaClass = ""] =
      settings
        .get(listenerPrefix(listener, mechanism) + name)
        ?.trim()
        .split(/\s/) ?? [];
    // Without its class, the mechanism would check other credentials than the operator's.
    if (
      /^\w+(\.\w+)+$/.test(javaClass) &&
      !javaClass.startsWith(KAFKA_PACKAGE) &&
      !javaClass.endsWith(".Krb5LoginModule")
    ) {
      return `its ${name} names a Java class, which cannot be loaded`;
    }
  }
  const given = { originals: settings };
  if (mechanism !== "OAUTHBEARER" || !asksForUnsignedTokens(given, listener) || acceptsUnsignedTokens(given, listener))
    return null;
  return `without a callback handler, it would accept unsigned tokens with any name. For a test, set ${UNSIGNED_TOKENS}=true`;
}

/** A node that is its cluster's only voter and broker opens no connection to itself. */
function isUsedByNodes(settings: ReadonlyMap<string, string>, listener: string, mechanism: string): boolean {
  const get = listenerConfig(settings, listener);
  const voters = [...get("controller.quorum.voters"), ...get("controller.quorum.bootstrap.servers")];
  if (voters.length <= 1 && get("process.roles").length === 2) return false;
  if (listOf(settings.get("controller.listener.names")?.toUpperCase()).includes(listener)) {
    return get("sasl.mechanism.controller.protocol") === mechanism;
  }
  const interBroker = get("inter.broker.listener.name") ?? get("security.inter.broker.protocol");
  return interBroker.toUpperCase() === listener && get("sasl.mechanism.inter.broker.protocol") === mechanism;
}
