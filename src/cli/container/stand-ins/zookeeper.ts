/** The variables and volumes of Confluent's, Bitnami's, wurstmeister's and the official ZooKeeper image. */
import type { Setting } from "../../../broker/config/static.ts";
import { turnedOff } from "../../../common/config/fail-closed.ts";
import { namePattern } from "../../../common/config/spelling.ts";
import { ConfigError } from "../../../common/files/config-error.ts";
import { parseOverride, parseProperties } from "../../../common/files/properties.ts";
import { CONTROLLER_PORT_OFFSET, isWildcard } from "../../../services/zookeeper/launch/controller-settings.ts";
import { readZooKeeperFile, type ZooKeeperFile } from "../../../services/zookeeper/launch/settings.ts";
import { NO_SECURITY } from "../../../services/zookeeper/launch/unsupported.ts";
import { type ContainerHost, mountPointsOf } from "../host.ts";
import { IMAGE_DATA_DIRECTORY } from "../volumes.ts";
import { isOff, ownVariables, unsupportedSecurity, withoutEffect } from "./variables.ts";

const PREFIX = /^ZOO(KEEPER)?_/;
const DEFAULT_PORT = "2181";
const ONE_VOTE = "every member of an ensemble has one vote";

/** By the variable's name after its prefix. */
const settingNames: ReadonlyMap<string, string> = new Map([
  ["CLIENT_PORT", "clientPort"],
  ["PORT_NUMBER", "clientPort"],
  ["CLIENT_PORT_ADDRESS", "clientPortAddress"],
  ["TICK_TIME", "tickTime"],
  ["MIN_SESSION_TIMEOUT", "minSessionTimeout"],
  ["MAX_SESSION_TIMEOUT", "maxSessionTimeout"],
  ["MAX_CLIENT_CNXNS", "maxClientCnxns"],
  ["MAX_CNXNS", "maxCnxns"],
  ["SNAP_COUNT", "snapCount"],
  ["SNAPCOUNT", "snapCount"],
  ["4LW_COMMANDS_WHITELIST", "4lw.commands.whitelist"],
  ["QUORUM_LISTEN_ON_ALL_IPS", "quorumListenOnAllIPs"],
  ["PEER_TYPE", "peerType"],
  ["DATA_DIR", "dataDir"],
  ["DATA_LOG_DIR", "dataLogDir"],
]);

/** Read elsewhere in this file, or they tune ZAB, the JVM or log4j. */
const quiet = namePattern(`
  SERVERS SERVER_ID MY_ID PORT CFG_EXTRA LISTEN_ALLIPS_ENABLED INIT_LIMIT SYNC_LIMIT AUTOPURGE_* STANDALONE_ENABLED
  HEAP_SIZE LOG4J_* TOOLS_LOG4J_* LOG_*`);
/** With these, ZooKeeper rejects a client or a peer that has not authenticated. */
const required = /REQUIRE(?!_CLIENT_AUTH_SCHEME)|ENFORCE|SSL_QUORUM$|QUORUM_ENABLE$|^ENABLE_QUORUM_AUTH$/;
const security = namePattern("*SECURE* *SSL* *TLS* *SASL* *AUTH* *ACL* *KERBEROS* *SUPER* *USER* *PASSWORD* *AUDIT*");
/** Bitnami's image reads these only with ZOO_ENABLE_AUTH, which is turned off. */
const bitnamiCredentials = /^ZOO_(SERVER_(USERS|PASSWORDS)|CLIENT_(USER|PASSWORD))$/;

/** Mount points, the data directories first, with the directory inside them. */
const volumes: readonly (readonly [RegExp, string])[] = [
  [/^(\/var\/lib|\/bitnami|)\/zookeeper\/data$|^\/opt\/zookeeper[^/]*\/data$/, ""],
  [/^(\/var\/lib|\/bitnami)\/zookeeper$/, "/data"],
  [/^\/bitnami$/, "/zookeeper/data"],
];
const CONFIG_MOUNT = /^(\/opt(\/bitnami)?\/zookeeper[^/]*|\/bitnami\/zookeeper|)\/conf(\/zoo\.cfg)?$/;

/** For errors, in place of a file's path. */
const SOURCE = "/ZooKeeper's variables";

/** `ownName` is the service's name in the Compose file, if that is known. @throws ConfigError */
export function zooKeeperFromVariables(host: ContainerHost, ownName: string | null): ZooKeeperFile {
  const variables = ownVariables(host.environment);
  const { settings, warnings } = settingsOf(variables);
  const mountPoints = mountPointsOf(host);
  const path = mountPoints
    .filter((each) => CONFIG_MOUNT.test(each))
    .map((each) => (each.endsWith(".cfg") ? each : `${each}/zoo.cfg`))
    .find((each) => host.disk.info(each) !== null);
  const mounted = path === undefined ? new Map<string, string>() : parseProperties(host.readFile(path));
  const all = new Map([...mounted, ...settings]);
  giveOneVoteEach(all, warnings);
  if (!all.has("dataDir")) all.set("dataDir", dataDirectory(mountPoints));
  const id = variables.get("ZOOKEEPER_SERVER_ID") ?? variables.get("ZOO_SERVER_ID") ?? variables.get("ZOO_MY_ID");
  const members = [...all].filter(([name]) => name.startsWith("server."));
  // Confluent's image then opens no plain port, and neither does Apache's server with such a file.
  if (!all.has("clientPort") && (all.has("secureClientPort") || variables.has("ZOOKEEPER_SECURE_CLIENT_PORT"))) {
    throw unsupportedSecurity("A secure client port without a plain one", NO_SECURITY);
  }
  if (!all.has("clientPort")) all.set("clientPort", portOf(variables, all.get(`server.${id ?? 1}`)));
  if (members.length > 1) {
    if (id === undefined && path === undefined) {
      throw new ConfigError(
        "A member of an ensemble needs its id: set ZOOKEEPER_SERVER_ID, ZOO_SERVER_ID or ZOO_MY_ID.",
      );
    }
    if (!isOff(variables.get("ZOO_LISTEN_ALLIPS_ENABLED") ?? "")) all.set("quorumListenOnAllIPs", "true");
  } else {
    for (const [name] of members) all.delete(name); // a single server is standalone in ZooKeeper too
  }
  const readFile = (file: string): Uint8Array => {
    if (file === SOURCE) return new Uint8Array();
    return file.endsWith("/myid") && id !== undefined ? Buffer.from(id) : host.readFile(file);
  };
  const file = read(all, { ...host, readFile });
  const controller = new Map(file.controller);
  // The default, the host name, is the container's id. Running brokers would not find the container that replaces it.
  if (ownName !== null && file.self === null && isWildcard(file.client.host) && !controller.has("listeners")) {
    controller.set("advertised.listeners", `CONTROLLER://${ownName}:${file.client.port + CONTROLLER_PORT_OFFSET}`);
  }
  return { ...file, controller, warnings: [...file.warnings, ...warnings] };
}

function read(settings: ReadonlyMap<string, string>, host: ContainerHost): ZooKeeperFile {
  try {
    return readZooKeeperFile(SOURCE, [...settings], host);
  } catch (error) {
    throw error instanceof ConfigError ? new ConfigError(error.message.replace(SOURCE, SOURCE.slice(1))) : error;
  }
}

function settingsOf(variables: ReadonlyMap<string, string>): { settings: Map<string, string>; warnings: string[] } {
  const settings = new Map<string, string>();
  const ignored: string[] = [];
  const offered: string[] = [];
  const weighted: string[] = [];
  if (isOff(variables.get("ALLOW_ANONYMOUS_LOGIN") ?? "yes")) {
    throw unsupportedSecurity("ALLOW_ANONYMOUS_LOGIN=no", NO_SECURITY);
  }
  for (const [variable, value] of variables) {
    if (!PREFIX.test(variable) || bitnamiCredentials.test(variable)) continue;
    const suffix = variable.replace(PREFIX, "");
    const name = settingNames.get(suffix);
    if (name !== undefined) settings.set(name, value);
    else if (suffix === "SERVERS") for (const member of membersOf(value)) settings.set(...member);
    else if (required.test(suffix)) {
      if (!isOff(value)) throw unsupportedSecurity(variable, NO_SECURITY);
    } else if (security.test(suffix)) {
      if (!isOff(value)) offered.push(variable);
    } else if (/^(GROUPS|WEIGHTS)$/.test(suffix)) {
      weighted.push(variable);
    } else if (!quiet.test(suffix)) ignored.push(variable);
  }
  const extra = variables.get("ZOO_CFG_EXTRA")?.trim().split(/\s+/) ?? [];
  for (const text of extra) settings.set(...parseOverride(text));
  const warnings = offered.length === 0 ? [] : [turnedOff(offered.toSorted().join(", "), NO_SECURITY)];
  if (weighted.length > 0) warnings.push(turnedOff(weighted.toSorted().join(", "), ONE_VOTE));
  return { settings, warnings: [...warnings, ...withoutEffect(ignored)] };
}

const OBSERVER = /:observer(?=;|$)/i;

/**
 * Makes observers and weighted servers ordinary members, in place. That changes which failures the ensemble survives,
 * but any two majorities still share a server. @throws ConfigError
 */
function giveOneVoteEach(settings: Map<string, string>, warnings: string[]): void {
  const members = [...settings].filter(([name]) => name.startsWith("server."));
  const observers = members.filter(([, address]) => OBSERVER.test(address));
  // The participants' lists may omit the observers, who would then elect a second leader among themselves.
  if (2 * observers.length > members.length) {
    throw new ConfigError(`An ensemble that consists mostly of observers is not supported: ${ONE_VOTE}.`);
  }
  for (const [name, address] of observers) settings.set(name, address.replace(OBSERVER, ""));
  const isObserver = settings.get("peerType")?.trim().toLowerCase() === "observer";
  if (isObserver && members.length > 1) settings.delete("peerType");
  if (isObserver || observers.length > 0) warnings.push(turnedOff("ZooKeeper's observers", ONE_VOTE));
  const weights = [...settings.keys()].filter((name) => /^(group|weight)\.\d+$/.test(name));
  for (const name of weights) settings.delete(name);
  if (weights.length > 0) warnings.push(turnedOff("ZooKeeper's groups and weights", ONE_VOTE));
}

/**
 * The official image has `server.1=a:2888:3888;2181 server.2=…`. Confluent's has `a:2888:3888;b:2888:3888`, and
 * Bitnami's the same with commas. Those two count from 1, unless an entry ends with Bitnami's `::ID`.
 */
function membersOf(text: string): Setting[] {
  if (text.includes("="))
    return text
      .split(/[\s,]+/)
      .filter(Boolean)
      .map(parseOverride);
  const entries = text.split(/[\s,]+|;(?!\d+(?:$|[\s,;]|::))/).filter(Boolean);
  return entries.map((entry, at) => {
    const [, address = entry, id = at + 1] = /^(.*(?:\d|:observer|:participant))::(\d+)$/.exec(entry) ?? [];
    return [`server.${id}`, address];
  });
}

/** Old versions of the official image have ZOO_PORT; newer ones take the port from the server's own entry. */
function portOf(variables: ReadonlyMap<string, string>, member: string | undefined): string {
  return /;(?:.*:)?(\d+)$/.exec(member ?? "")?.[1] ?? variables.get("ZOO_PORT") ?? DEFAULT_PORT;
}

function dataDirectory(mountPoints: readonly string[]): string {
  for (const [pattern, inside] of volumes) {
    const found = mountPoints.find((path) => pattern.test(path));
    if (found !== undefined) return found + inside;
  }
  return IMAGE_DATA_DIRECTORY;
}
