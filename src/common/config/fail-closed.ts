/**
 * The fail-closed rule. If the input asks for something that affects security, the addresses bound, the location of
 * the data or the identity of the cluster, the node honours it or refuses to start. Code that cannot honour a setting
 * reports it to `notHonoured`, and does not decide between a warning and an error itself.
 */
import { ConfigError } from "../files/config-error.ts";
import { withoutListenerPrefix } from "./security-config.ts";
import { bare, namePattern, withinOneTypo } from "./spelling.ts";

const critical: Readonly<Record<string, RegExp>> = {
  security: namePattern(`
    security* ssl.* sasl.* authorizer.* principal.* delegation.token.* config.providers* *.policy.class.name
    super.users allow.everyone.if.no.acl.found connections.max.reauth.ms
    odradek.audit.* odradek.ldap.* odradek.masking.* odradek.oauth.*
    odradek.sso.* odradek.proxy.* odradek.topic.policy.*`),
  "the listeners": namePattern("*listener* host.name port advertised.host.name advertised.port"),
  "the data location": namePattern("log.dir log.dirs metadata.log.dir odradek.format.empty.directories"),
  "the cluster identity": namePattern(
    "process.roles node.id broker.id cluster.id controller.quorum.voters controller.quorum.bootstrap.servers " +
      "zookeeper.connect zookeeper.metadata.migration.enable",
  ),
};

/** What the setting affects, as a word for messages; null if the node may safely run without it. */
export function criticalSubject(setting: string): string | null {
  const name = withoutListenerPrefix(setting);
  return Object.keys(critical).find((subject) => critical[subject]?.test(name)) ?? null;
}

/** Whether the key, in any case and with any separators, is under one of Odradek's own security prefixes. */
export function hasOwnSecurityPrefix(key: string): boolean {
  const name = withoutListenerPrefix(key).toLowerCase().replace(/[_-]/g, ".");
  return name.startsWith("odradek.") && criticalSubject(name) === "security";
}

/**
 * Reports that the input asks for `setting` and that the node will not apply it. `problem` is a sentence that names
 * the key or variable as the user wrote it.
 * @throws ConfigError if the setting is critical; otherwise a warning is added
 */
export function notHonoured(setting: string, problem: string, warnings: string[]): void {
  const subject = criticalSubject(setting);
  if (subject !== null) throw new ConfigError(`${problem} Refusing to start, because it affects ${subject}.`);
  warnings.push(`${problem} It is ignored.`);
}

const TURNED_OFF = "Turned off ";

/**
 * The warning for a feature that the input asks for and that the node starts without, because its absence lets no
 * client in and loses no data. `odradek doctor` repeats these warnings.
 */
export function turnedOff(feature: string, reason: string): string {
  return `${TURNED_OFF}${feature}: ${reason}.`;
}

export const isTurnedOff = (warning: string): boolean => warning.startsWith(TURNED_OFF);

/** `critical` has the critical keys by their bare spelling. */
export function misspelledCritical(
  name: string,
  value: string,
  critical: ReadonlyMap<string, string>,
): string | undefined {
  if (/^(;|\/\/)/.test(name)) return undefined; // commented out in another syntax
  const spelling = bare(name);
  // "export log.dirs=…" and "- log.dirs=…" parse with the real key at the start of the value.
  const inValue = /^(export|set|-|\*|)$/i.test(name) ? bare(value.split(/[=:]/)[0] as string) : "";
  for (const each of [spelling, inValue]) {
    const exact = critical.get(each) ?? critical.get(each.replace(/^kafka(cfg)?/, ""));
    if (exact !== undefined) return exact;
  }
  for (const [known, meant] of critical) if (withinOneTypo(spelling, known)) return meant;
  return undefined;
}

/** JSSE plug-in points, with the values that select the JVM's standard behaviour. */
export const standardTls = [
  ["security.providers", /^$/],
  ["ssl.provider", /^(SunJSSE)?$/],
  ["ssl.keymanager.algorithm", /^((New)?SunX509|IbmX509|PKIX)?$/i],
  ["ssl.trustmanager.algorithm", /^((Sun|Ibm)?(X\.?509|PKIX))?$/i],
] as const;

export function needsJavaProvider(name: string, value: string): boolean {
  return standardTls.some(([key, standard]) => key === name && !standard.test(value.trim()));
}
