/** Turns off a TLS listener whose key only Java can use. Old versions of keytool made DSA keys by default. */
import { DEFAULT_PROTOCOL_MAP } from "../../broker/config/input/standalone.ts";
import { parseProtocolMap } from "../../common/config/endpoints.ts";
import { turnedOff } from "../../common/config/fail-closed.ts";
import { listenerPrefix, securityConfig } from "../../common/config/security-config.ts";
import { ConfigError } from "../../common/files/config-error.ts";
import { UNSUPPORTED_KEY } from "../../common/security/tls/store-content.ts";
import { type ReadFile, tlsOf } from "../../common/security/tls/tls-settings.ts";

const entriesOf = (text = ""): string[] => text.split(",").flatMap((entry) => entry.trim() || []);
const nameOf = (entry: string): string => (entry.split(":")[0] as string).toUpperCase();

/** Rewrites `settings` in place. It keeps a listener that the nodes use, and the last one, which then stop the node. */
export function turnOffUnusableKeys(settings: Map<string, string>, read: ReadFile, warnings: string[]): void {
  const protocols = parseProtocolMap(settings.get("listener.security.protocol.map") ?? DEFAULT_PROTOCOL_MAP);
  const controllers = entriesOf(settings.get("controller.listener.names")).map(nameOf);
  const interBroker = settings.get("inter.broker.listener.name") ?? settings.get("security.inter.broker.protocol");
  const ofNodes = [...controllers, nameOf(interBroker?.trim() ?? "PLAINTEXT")];
  const names = new Set(
    entriesOf(settings.get("listeners"))
      .map(nameOf)
      .filter((name) => !controllers.includes(name)),
  );
  for (const name of names) {
    if (!protocols.get(name)?.endsWith("SSL") || ofNodes.includes(name) || names.size === 1) continue;
    const reason = whyUnusable(settings, name, read);
    if (reason === null) continue;
    names.delete(name);
    for (const list of ["listeners", "advertised.listeners"].filter((each) => settings.has(each))) {
      const kept = entriesOf(settings.get(list)).filter((entry) => nameOf(entry) !== name);
      settings.set(list, kept.join(","));
    }
    for (const key of settings.keys()) if (key.startsWith(listenerPrefix(name))) settings.delete(key);
    warnings.push(turnedOff(`listener ${name}`, reason));
  }
}

function whyUnusable(settings: ReadonlyMap<string, string>, listener: string, read: ReadFile): string | null {
  try {
    tlsOf(securityConfig(settings, listener), read);
    return null;
  } catch (failure) {
    if (!(failure instanceof ConfigError)) throw failure;
    // Any other mistake is reported at startup, when placeholders are resolved.
    return failure.message.includes(UNSUPPORTED_KEY) ? failure.message.replace(/\.$/, "") : null;
  }
}
