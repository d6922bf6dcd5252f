/** The variables of the HTTPS listeners of Confluent's schema registry and REST Proxy. */
import { bare, namePattern, withinOneTypo } from "../../../common/config/spelling.ts";
import { ConfigError } from "../../../common/files/config-error.ts";
import { type Given, unsupportedSecurity } from "./variables.ts";

/** Kafka has them under the same names. */
const asInKafka = namePattern(`
  ssl.keystore.location ssl.keystore.password ssl.keystore.type ssl.key.password ssl.truststore.location
  ssl.truststore.password ssl.truststore.type ssl.protocol ssl.enabled.protocols ssl.cipher.suites`);
/** The first is the older one, and takes true or false. */
const clientAuthNames: readonly string[] = ["ssl.client.auth", "ssl.client.authentication"];
/** From the most open to the strictest, with the values that ask for each. */
const clientAuthLevels = [
  ["none", /^(none|false)$/i],
  ["requested", /^requested$/i],
  ["required", /^(required|true)$/i],
] as const;

export const isHttpsSetting = (name: string): boolean => asInKafka.test(name) || clientAuthNames.includes(name);

/** By Kafka's names. `prefix` is that of the service's variables. @throws ConfigError */
export function httpsSettings(all: readonly Given[], prefix: string): Map<string, string> {
  const settings = new Map<string, string>();
  let strictest = 0;
  for (const { variable, name, value } of all) {
    if (asInKafka.test(name)) settings.set(name, value);
    else if (clientAuthNames.includes(name)) {
      const level = clientAuthLevels.findIndex(([, values]) => values.test(value));
      if (level < 0) throw new ConfigError(`${variable} must be NONE, REQUESTED, REQUIRED, true or false.`);
      strictest = Math.max(strictest, level);
    } else if (
      name.startsWith("listener.name.") ||
      clientAuthNames.some((each) => withinOneTypo(bare(name), bare(each)))
    ) {
      throw unsupportedSecurity(
        variable,
        `the HTTPS listeners read ${prefix}SSL_CLIENT_AUTHENTICATION, and share their settings`,
      );
    }
  }
  const clientAuth = clientAuthLevels[strictest]?.[0] ?? "required";
  if (!settings.has("ssl.keystore.location")) {
    throw new ConfigError(`An HTTPS listener needs a certificate: set ${prefix}SSL_KEYSTORE_LOCATION.`);
  }
  if (clientAuth === "required" && !settings.has("ssl.truststore.location")) {
    throw new ConfigError(`Client certificates need a CA: set ${prefix}SSL_TRUSTSTORE_LOCATION.`);
  }
  return settings.set("ssl.client.auth", clientAuth);
}
