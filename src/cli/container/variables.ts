/**
 * Turns `KAFKA_*` and Bitnami's `KAFKA_CFG_*` variables into settings: KAFKA_NUM_PARTITIONS is num.partitions. One
 * underscore stands for a dot, two for an underscore, three for a hyphen.
 */
import { listenerNames } from "../../broker/config/input/check-keys.ts";
import { knownKeys, listenerRow } from "../../broker/config/input/known-keys.ts";
import { notHonoured, turnedOff } from "../../common/config/fail-closed.ts";
import { mechanismPrefixes } from "../../common/config/login-modules.ts";
import { listenerPrefix } from "../../common/config/security-config.ts";
import type { Environment } from "../../common/config/sources.ts";
import { namePattern } from "../../common/config/spelling.ts";
import { parsePropertyValue } from "../../common/files/properties.ts";

/** Variables of the JVM, of the images' scripts and of Kubernetes service links, which mean nothing here. */
const irrelevant = namePattern(`
  KAFKA_ KAFKA_*OPTS KAFKA_JMX_* KAFKA_LOG4J_* KAFKA_TOOLS_LOG4J_LOGLEVEL KAFKA_VERSION KAFKA_HOME KAFKA_HOSTNAME
  KAFKA_DEBUG KAFKA_ENABLE_KRAFT KAFKA_KRAFT_VERSION KAFKA_CLIENT_LISTENER KAFKA_CLIENT_LISTENER_NAME
  KAFKA_CLIENT_SASL_MECHANISM KAFKA_KRAFT_BOOTSTRAP_SCRAM_USERS KAFKA_CONF_FILE
  *_SERVICE_HOST *_SERVICE_PORT* *_PORT_*_TCP* *_PORT_*_UDP*`);

/** Manifests leave these empty to unset them, such as KAFKA_PORT to override a service link. */
const unsetIfEmpty = namePattern("advertised.listeners advertised.host.name advertised.port port zookeeper.connect");

/** Bitnami's older names. */
const aliases: ReadonlyMap<string, string> = new Map([
  ["KAFKA_LOGS_DIRS", "log.dirs"],
  ["KAFKA_SEGMENT_BYTES", "log.segment.bytes"],
  ["KAFKA_MAX_MESSAGE_BYTES", "message.max.bytes"],
]);

/** Variables that run a shell command in their image, with the setting that the command would decide. */
const commands: Readonly<Record<string, string>> = {
  BROKER_ID_COMMAND: "broker.id",
  KAFKA_BROKER_ID_COMMAND: "broker.id",
  KAFKA_NODE_ID_COMMAND: "node.id",
  KAFKA_CONTROLLER_QUORUM_VOTERS_COMMAND: "controller.quorum.voters",
  RACK_COMMAND: "broker.rack",
  CUSTOM_INIT_SCRIPT: "security",
};
const NO_COMMANDS = "this image runs no shell commands";

/** The images' own variables that restrict clients, and the files from which Bitnami's image reads any setting. */
const securityVariable = namePattern(`
  KAFKA_TLS_* *TRU*STORE*_FILENAME KAFKA_SSL_*_FILE KAFKA_SASL_*_FILE KAFKA_LISTENER_NAME_*_FILE KAFKA_CFG_*_FILE
  KAFKA_OPTS_FILE`);
/** Credentials for a file's own scripts. No image reads them, and their absence lets no client in. */
const credentialVariable = namePattern(
  "*_FILENAME *_CREDENTIALS *_USER *_USERS *_PASSWORD *_PASSWORDS *_PASSWORD_FILE",
);

/** These configure connections and components that this node does not have. */
const foreignVariable = namePattern("KAFKA_ZOOKEEPER_* KAFKA_CFG_ZOOKEEPER_* KAFKA_CONFLUENT_*");

const signs: Readonly<Record<string, string>> = { _: ".", __: "_", ___: "-" };

export function settingName(variable: string): string {
  const words = variable.replace(/^KAFKA_(CFG_)?/, "").toLowerCase();
  return aliases.get(variable) ?? words.replace(/_{1,3}/g, (run) => signs[run] as string);
}

/** The environment. A variable that has a meaning of its own is taken out of it; the others are settings. */
export class Variables {
  private readonly rest: Map<string, string>;

  constructor(environment: Environment) {
    this.rest = new Map(
      Object.entries(environment).filter((entry): entry is [string, string] => entry[1] !== undefined),
    );
  }

  names(): string[] {
    return [...this.rest.keys()];
  }

  /** As in the images' scripts, an empty variable counts as unset. */
  take(name: string): string | undefined {
    const value = this.rest.get(name);
    this.rest.delete(name);
    return value || undefined;
  }

  /** Lays the remaining variables over `base`. Values are unescaped: the images write them into a properties file. */
  settingsOver(base: ReadonlyMap<string, string>, warnings: string[]): Map<string, string> {
    this.takeCommands(warnings);
    const given = new Map<string, { readonly variable: string; readonly value: string }>();
    // Sorted so that KAFKA_X comes before KAFKA_CFG_X; it wins in Bitnami's image too.
    const isBitnami = (variable: string): number => Number(variable.startsWith("KAFKA_CFG_"));
    for (const [variable, text] of [...this.rest].sort(([a], [b]) => isBitnami(a) - isBitnami(b))) {
      if (!variable.startsWith("KAFKA_") || irrelevant.test(variable) || isServiceLink(variable, text)) continue;
      const name = settingName(variable);
      if (text === "" && unsetIfEmpty.test(name)) continue;
      const value = parsePropertyValue(variable, text).trim();
      const other = given.get(name);
      if (other === undefined) given.set(name, { variable, value });
      else if (other.value !== value) notHonoured(name, `${variable} contradicts ${other.variable}.`, warnings);
    }
    const listeners = listenerNames(
      new Map([...base, ...[...given].map(([name, { value }]) => [name, value] as const)]),
    );
    const settings = new Map(base);
    for (const [written, { variable, value }] of given) {
      const name = withListenerSpelling(written, listeners);
      const isSetting = knownKeys.has(name) || listenerRow(name) !== undefined;
      const isOwn = !isSetting && !foreignVariable.test(variable);
      if (isOwn && securityVariable.test(variable)) {
        if (value !== "") notHonoured("security", `${variable} is not supported.`, warnings);
      } else if (isOwn && credentialVariable.test(variable)) {
        if (value !== "") warnings.push(`Ignoring ${variable}, which names no setting.`);
      } else settings.set(name, value);
    }
    return settings;
  }

  /** wurstmeister's image puts the output of a command in place of `_{NAME}` in the other variables. */
  private takeCommands(warnings: string[]): void {
    const substitutes = { HOSTNAME_COMMAND: this.rest.get("HOSTNAME") || "localhost", PORT_COMMAND: "9092" };
    for (const [variable, substitute] of Object.entries(substitutes)) {
      if (this.take(variable) === undefined) continue;
      for (const [name, text] of this.rest) this.rest.set(name, text.replaceAll(`_{${variable}}`, substitute));
      warnings.push(turnedOff(variable, `${NO_COMMANDS}. Using ${substitute} in place of its output`));
    }
    const generatesIds = this.names().some((name) => /^KAFKA_(CFG_)?ZOOKEEPER_CONNECT$/.test(name));
    for (const [variable, setting] of Object.entries(commands)) {
      if (this.take(variable) === undefined) continue;
      if (setting === "broker.id" && generatesIds) {
        warnings.push(turnedOff(variable, `${NO_COMMANDS}. The broker takes the id on its volume, or a new one`));
      } else notHonoured(setting, `${variable} is not supported: ${NO_COMMANDS}.`, warnings);
    }
  }
}

/** Kubernetes sets KAFKA_PORT=tcp://… in every pod of a namespace that has a service called "kafka". */
function isServiceLink(variable: string, value: string): boolean {
  return variable.endsWith("_PORT") && value.startsWith("tcp://");
}

/** `listener.name.sasl.ssl.scram.sha.256.…` from single underscores is `listener.name.sasl_ssl.scram-sha-256.…`. */
function withListenerSpelling(name: string, listeners: readonly string[]): string {
  if (!name.startsWith("listener.name.")) return name;
  const dotted = (text: string): string => text.replace(/[_-]/g, ".");
  const prefixes = listeners.flatMap((listener) => mechanismPrefixes.map((each) => listenerPrefix(listener) + each));
  const spellings = prefixes
    .filter((prefix) => dotted(name).startsWith(dotted(prefix)))
    .map((prefix) => prefix + name.slice(prefix.length))
    .filter((spelling) => listenerRow(spelling) !== undefined);
  return spellings.includes(name) ? name : (spellings[0] ?? name);
}
