/** Finds the keys of a configuration that the node would not act on, and reports each to the fail-closed rule. */

import {
  criticalSubject,
  hasOwnSecurityPrefix,
  misspelledCritical,
  needsJavaProvider,
  notHonoured,
  standardTls,
} from "../../../common/config/fail-closed.ts";
import { mechanismPrefixes } from "../../../common/config/login-modules.ts";
import type { BrokerRow } from "../../../common/config/row.ts";
import { listenerPrefix } from "../../../common/config/security-config.ts";
import { bare, nearest } from "../../../common/config/spelling.ts";
import { defaultValue, parseSupportedValue } from "../../../common/config/value.ts";
import { NAME_CHARACTERS_MAX, shownKey } from "../../../common/files/shown-key.ts";
import { authorizerSettings } from "../access.ts";
import { listenerConfig } from "../listener-config.ts";
import type { StaticConfig } from "../static-config.ts";
import { brokerConfigs } from "../table.ts";
import { knownKeys, listenerRow } from "./known-keys.ts";
import { checkPluginKey, isPluginKey } from "./plugin-keys.ts";

/** Only so many unknown keys get a suggestion, which is the expensive part. */
const SUGGESTIONS_MAX = 50;

/** Runs before the values are validated: a misspelled key is the better explanation of what else is wrong. */
export function checkKeys(settings: ReadonlyMap<string, string>, warnings: string[]): void {
  const { listeners, unknown, candidates, critical } = unknownKeys(settings);
  for (const [index, [name, value]] of unknown.entries()) {
    const meant = misspelledCritical(name, value, critical);
    if (meant !== undefined) {
      const hint = name.toLowerCase() === meant ? `keys are case-sensitive, write ${meant}.` : `did you mean ${meant}?`;
      notHonoured(meant, `Unknown setting ${shownKey(name)}: ${hint}`, warnings);
    } else if (isPluginKey(name, settings)) {
      checkPluginKey(name, settings, warnings);
    } else if (listenerRow(name) !== undefined) {
      warnings.push(`Ignoring ${name}: this node has no such listener, only ${listeners.join(", ")}.`);
    } else {
      const suggests = index < SUGGESTIONS_MAX && name.length <= NAME_CHARACTERS_MAX;
      const hint = suggests ? `; the nearest known name is ${nearest(name.toLowerCase(), candidates)}` : "";
      // No other product reads these prefixes, so the key was meant for this node, and may be a restriction.
      if (hasOwnSecurityPrefix(name)) notHonoured("security", `Unknown setting ${shownKey(name)}${hint}.`, warnings);
      else warnings.push(`Ignoring unknown setting ${shownKey(name)}${hint}.`);
    }
  }
}

/** Each unknown key that `checkKeys` would refuse as a misspelling, with the critical key that it resembles. */
export function misspelledKeys(settings: ReadonlyMap<string, string>): [name: string, meant: string][] {
  const { unknown, critical } = unknownKeys(settings);
  return unknown.flatMap(([name, value]) => {
    const meant = misspelledCritical(name, value, critical);
    return meant === undefined ? [] : [[name, meant]];
  });
}

interface UnknownKeys {
  readonly listeners: readonly string[];
  readonly unknown: readonly (readonly [name: string, value: string])[];
  /** What an unknown key may stand for. */
  readonly candidates: readonly string[];
  /** The critical ones among them, by their bare spelling. */
  readonly critical: ReadonlyMap<string, string>;
}

function unknownKeys(settings: ReadonlyMap<string, string>): UnknownKeys {
  const listeners = listenerNames(settings);
  const prefixes = listeners.map((listener) => listenerPrefix(listener));
  const isKnown = (name: string): boolean =>
    knownKeys.has(name) ||
    name.startsWith("config.providers.") ||
    (listenerRow(name) !== undefined && prefixes.some((prefix) => name.startsWith(prefix)));
  const unknown = [...settings].filter(([name]) => !isKnown(name));
  const candidates = unknown.length === 0 ? [] : [...knownKeys, ...listenerKeys(prefixes)];
  const critical = new Map(candidates.filter(criticalSubject).map((name) => [bare(name), name]));
  return { listeners, unknown, candidates, critical };
}

/** In upper case: the listeners of this node, and those of other nodes that it may connect to. */
export function listenerNames(settings: ReadonlyMap<string, string>): string[] {
  const lists = ["listeners", "advertised.listeners", "controller.listener.names", "listener.security.protocol.map"];
  const entries = lists.flatMap((name) => settings.get(name)?.split(",") ?? []);
  const names = entries.map((entry) => (entry.split(":")[0] as string).trim().toUpperCase());
  return [...new Set(names)].filter((name) => name !== "");
}

function listenerKeys(prefixes: readonly string[]): string[] {
  const security = [...brokerConfigs.keys()].filter((name) => criticalSubject(name) === "security");
  const perMechanism = security.filter((name) => /^(sasl|connections)\./.test(name));
  const bases = mechanismPrefixes.flatMap((prefix) => (prefix ? perMechanism.map((name) => prefix + name) : security));
  return prefixes.flatMap((prefix) => bases.map((base) => prefix + base));
}

/** Naming the class that Kafka uses anyway changes nothing. */
const DEFAULT_HANDLER = /^org\.apache\.kafka\.common\.security\.plain\.internals\.PlainServerCallbackHandler\s*$/;

/** Whether the value asks for behaviour that a user would miss. */
function isIgnored(row: BrokerRow | undefined, text: string): boolean {
  if (row?.status !== "accepted" || text.trim() === "") return false;
  return parseSupportedValue(row, text).text !== defaultValue(row).text;
}

/** Finds known keys whose values would have no effect on this node. */
export function checkEffects({ originals, listeners, values }: StaticConfig, warnings: string[]): void {
  for (const [name, text] of originals) {
    const row = listenerRow(name);
    const isBound = listeners.some((listener) => name.startsWith(listenerPrefix(listener.name)));
    if (row !== undefined && isBound && !DEFAULT_HANDLER.test(text)) parseSupportedValue({ ...row, name }, text);
    if (isIgnored(brokerConfigs.get(name) ?? (isBound ? row : undefined), text)) {
      warnings.push(`${name} has no effect: Odradek does not implement it.`);
    }
    if (authorizerSettings.has(name) && values.get("authorizer.class.name")?.text === "") {
      warnings.push(`${name} has no effect without authorizer.class.name.`);
    }
  }
  for (const listener of listeners) checkRestrictions(originals, listener, warnings);
  for (const { name: listener } of listeners.filter(({ protocol }) => protocol.endsWith("SSL"))) {
    for (const [name] of standardTls) {
      const value = listenerConfig(originals, listener)(name) ?? "";
      if (needsJavaProvider(name, value))
        notHonoured(name, `${name}=${value} needs a Java security provider.`, warnings);
    }
  }
  const asked = originals.get("security.protocol")?.trim().toUpperCase() ?? "";
  if (/SSL|SASL/.test(asked) && listeners.every(({ protocol }) => protocol === "PLAINTEXT")) {
    const problem = `security.protocol=${asked} is a client setting, and every listener in listeners is PLAINTEXT.`;
    notHonoured("security.protocol", problem, warnings);
  }
}

/** Other servers' names for what limits who may connect, each with Kafka's setting for it if there is one. */
const restrictions: readonly (readonly [spelling: RegExp, setting: string | null])[] = [
  [/^ssl.*(client(auth|cert)|verify(client|peer)|mutual|mtls)/, "ssl.client.auth"],
  [/^ssl.*cipher/, "ssl.cipher.suites"],
  [/^ssl.*(protocols|version)/, "ssl.enabled.protocols"],
  [/^ssl.*(crl|ocsp|revocation|fips)/, null],
  [/^sasl.*issuer/, "sasl.oauthbearer.expected.issuer"],
];

/**
 * Refuses an unknown key without which the listener would be more open than the file asks for. Other unknown `ssl.*` and
 * `sasl.*` keys are common in files that work, and at worst make a connection fail.
 */
function checkRestrictions(
  settings: ReadonlyMap<string, string>,
  listener: StaticConfig["listeners"][number],
  warnings: string[],
): void {
  const prefix = listenerPrefix(listener.name);
  for (const [name, value] of settings) {
    const own = name.startsWith(prefix) ? name.slice(prefix.length) : name;
    const family = /^(ssl|sasl)[._-]/i.exec(own)?.[1]?.toUpperCase();
    if (family === undefined || !listener.protocol.includes(family) || knownKeys.has(own)) continue;
    const [, setting] = restrictions.find(([pattern]) => pattern.test(bare(own))) ?? [];
    if (setting === undefined || /^(false|none|no|off|)$/i.test(value.trim())) continue;
    if (setting !== null && (settings.has(setting) || settings.has(prefix + setting))) continue;
    const hint = setting === null ? "that restriction is not supported." : `did you mean ${setting}?`;
    notHonoured(`${family.toLowerCase()}.*`, `Unknown setting ${shownKey(name)}: ${hint}`, warnings);
  }
}
