/** The settings of ZooKeeper that the endpoint refuses or turns off, in its file and as JVM flags. */

import type { Setting } from "../../../broker/config/static.ts";
import { turnedOff } from "../../../common/config/fail-closed.ts";
import { jaasSectionNames } from "../../../common/config/jaas-file.ts";
import { systemProperties } from "../../../common/config/jvm-flags.ts";
import type { ExternalSources } from "../../../common/config/sources.ts";
import { bare, namePattern, withinOneTypo } from "../../../common/config/spelling.ts";
import { ConfigError } from "../../../common/files/config-error.ts";
import { shownKey } from "../../../common/files/shown-key.ts";

const PROPERTY_PREFIX = "zookeeper.";
const VARIABLES = ["JVMFLAGS", "SERVER_JVMFLAGS"];
const READ_FLAGS = ["4lw.commands.whitelist", "extendedTypesEnabled"];

/** Running without them would be more open, or another ensemble, than was asked for. */
const NAMES = `
  sslQuorum sessionRequireClientSASLAuth enforce.auth.* quorum.auth.serverRequireSasl quorum.auth.learnerRequireSasl
  *AuthenticationProvider.* ensembleAuthName dynamicConfigFile weight.*`;
const unsupported = namePattern(NAMES);
/**
 * They offer TLS, SASL or more rights, but keep no client from the plain port. ZooKeeper itself does not read
 * requireClientAuthScheme, although many guides set it.
 */
const offered = namePattern(`
  secureClientPort* ssl.keyStore.* ssl.trustStore.* ssl.quorum.* ssl.clientAuth ssl.authProvider portUnification
  client.portUnification authProvider* requireClientAuthScheme jaasLoginRenew quorum.auth.enableSasl
  quorum.auth.*Context quorum.auth.kerberos.* sasl.serverconfig
  superUser* superDigest *.superDigest *.superUser skipACL audit.enable`);
export const NO_SECURITY = "the ZooKeeper endpoint has no TLS, SASL, super user or audit log, and always checks ACLs";
/** For misspellings. */
const spellings = [...NAMES.split(/\s+/), "enforce.auth.enabled"]
  .filter((name) => name !== "" && !name.startsWith("weight"))
  .map(bare);

/** The values that ask for what the endpoint does anyway. Otherwise that is "false". */
const harmless: Readonly<Record<string, RegExp>> = {
  "DigestAuthenticationProvider.enabled": /^true$/i,
  "DigestAuthenticationProvider.digestAlg": /^SHA-?1$/i,
  skipACL: /^(no|false)$/i,
};

export function isUnsupportedKey(name: string): boolean {
  return unsupported.test(withoutPrefix(name)) || offered.test(withoutPrefix(name));
}

/** `subject` names the key in the error. @throws ConfigError */
export function checkSupported(key: string, value: string, warnings: string[], subject = shownKey(key)): void {
  const name = withoutPrefix(key);
  if (/^(;|\/\/)/.test(name)) return; // commented out in another syntax
  const isEnsemble = (name === "peerType" && value !== "participant") || /^group\.\d+$/.test(name);
  const isAsked = !(Object.hasOwn(harmless, name) ? (harmless[name] as RegExp) : /^false$/).test(value);
  const isNamed = unsupported.test(name) || spellings.some((each) => withinOneTypo(bare(name), each));
  if (offered.test(name)) {
    if (isAsked) warnings.push(turnedOff(`ZooKeeper's ${shownKey(name)}`, NO_SECURITY));
  } else if (isEnsemble || (isNamed && isAsked)) throw notSupported(subject);
}

/** ZooKeeper also reads settings from JVM flags with the prefix `zookeeper.`. Its file wins. @throws ConfigError */
export function settingsFromJvmFlags(
  host: ExternalSources & { readonly workingDirectory: string },
  warnings: string[],
): Setting[] {
  const flags = systemProperties(host.environment, VARIABLES);
  for (const [name, value] of flags) {
    if (name.startsWith(PROPERTY_PREFIX)) checkSupported(name, value, warnings, `The JVM option -D${name}`);
  }
  // The same file often serves a broker, whose sections ask nothing of ZooKeeper.
  const section = jaasSectionNames(host, host.workingDirectory, VARIABLES).find((name) =>
    /^(Server|Quorum)/.test(name),
  );
  if (section !== undefined) warnings.push(turnedOff(`the section ${section} of ZooKeeper's JAAS file`, NO_SECURITY));
  return READ_FLAGS.flatMap((name): Setting[] => {
    const value = flags.get(`${PROPERTY_PREFIX}${name}`);
    return value === undefined ? [] : [[name, value]];
  });
}

function withoutPrefix(name: string): string {
  return name.startsWith(PROPERTY_PREFIX) ? name.slice(PROPERTY_PREFIX.length) : name;
}

function notSupported(subject: string): ConfigError {
  return new ConfigError(
    `${subject} is not supported: the endpoint has no TLS, SASL, super user, audit log, observers, weights or ` +
      "dynamic reconfiguration, and always checks ACLs.",
  );
}
