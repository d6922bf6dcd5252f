/** Finds the server.properties and the JAAS file that a compose file mounts for another image. */

import { parseConfigFile } from "../../broker/config/input/config-file.ts";
import { turnedOff } from "../../common/config/fail-closed.ts";
import { JAAS_PROPERTY } from "../../common/config/jaas-file.ts";
import { systemProperties } from "../../common/config/jvm-flags.ts";
import type { Environment } from "../../common/config/sources.ts";
import { ConfigError } from "../../common/files/config-error.ts";
import { absolutePath } from "../../common/files/paths.ts";
import { latin1 } from "../../common/files/properties.ts";
import { bitnamiConfigDirectories, bitnamiSource } from "./bitnami-paths.ts";
import { isSafeWithout } from "./harmless.ts";
import { type ContainerHost, firstExisting, mountPointsOf } from "./host.ts";
import { isWritten } from "./written-config.ts";

/** Where the images keep their own file. Whether one mounted there applied depended on the container's command. */
const unreadDirectories: readonly string[] = [
  "/opt/kafka/config",
  "/opt/kafka/config/kraft",
  "/etc/kafka",
  "/etc/kafka/kraft",
  "/etc/kafka/docker",
  "/bitnami/kafka/config/kraft",
  "/opt/bitnami/kafka/config/kraft",
];

/** Unchanged copies of the files that the image has in those directories. */
const ORIGINALS = "/usr/local/lib/odradek/config";

/** Empty if no file is mounted. @throws ConfigError */
export function mountedSettings(host: ContainerHost): ReadonlyMap<string, string> {
  const path = mountedPath(host);
  if (path !== undefined) return settingsIn(host, path);
  return editsOfImageFile(host, "/opt/kafka/config/server.properties") ?? new Map();
}

function mountedPath(host: ContainerHost): string | undefined {
  const selected = host.environment.ODRADEK_CONFIG_DIR;
  if (selected) return absolutePath(`${selected}/server.properties`, host.workingDirectory);
  const paths = ["/mnt/shared/config", ...bitnamiConfigDirectories(host)].map((each) => `${each}/server.properties`);
  return firstExisting(
    host,
    paths.filter((each) => !isWritten(host, each)),
  );
}

function settingsIn(host: ContainerHost, path: string): ReadonlyMap<string, string> {
  const bytes = host.readFile(path);
  try {
    return parseConfigFile(bytes).settings;
  } catch (error) {
    throw error instanceof ConfigError ? new ConfigError(`${path}: ${error.message}`) : error;
  }
}

/**
 * The lines of a file that are not in the image's own version of it. Scripts for wurstmeister's image append settings
 * to that file before they start the broker. Null for any other file.
 */
function editsOfImageFile(host: ContainerHost, path: string): ReadonlyMap<string, string> | null {
  const original = `${ORIGINALS}/${path.includes("/kraft/") ? "kraft/" : ""}server.properties`;
  if (host.disk.info(original) === null || host.disk.info(path)?.directory !== false) return null;
  const [firstLine] = latin1(host.readFile(original)).split("\n");
  if (!latin1(host.readFile(path)).startsWith(`${firstLine}\n`)) return null;
  const unchanged = settingsIn(host, original);
  return new Map([...settingsIn(host, path)].filter(([name, value]) => unchanged.get(name) !== value));
}

/**
 * Only mounts count: outside a container, these paths belong to an installation of Apache Kafka.
 * @throws ConfigError if a node with `settings` is not safe without such a file
 */
export function checkUnreadFiles(host: ContainerHost, settings: ReadonlyMap<string, string>, warnings: string[]): void {
  if (mountedPath(host) !== undefined) return;
  const mountPoints = mountPointsOf(host).filter((point) => /\/kafka(\/|$)/.test(point));
  for (const directory of unreadDirectories) {
    const path = `${directory}/server.properties`;
    if (!mountPoints.some((point) => `${path}/`.startsWith(`${point}/`)) || host.disk.info(path) === null) continue;
    if (editsOfImageFile(host, path)?.size === 0) continue; // a new volume starts as a copy of the image's directory
    const remedy = `Set ODRADEK_CONFIG_DIR=${directory} to use it, or remove it`;
    const [needed] = [...settingsIn(host, path)].find(([name, value]) => !isSafeWithout(name, value, settings)) ?? [];
    if (needed !== undefined)
      throw new ConfigError(`${path} is mounted but would not be read, and it sets ${needed}. ${remedy}.`);
    warnings.push(turnedOff(`the settings of ${path}`, `no file is read at that path. ${remedy}`));
  }
}

/**
 * The environment with the JAAS file that Bitnami's image would use. That image generates kafka_jaas.conf unless one
 * is mounted, so an option that names the generated file is cleared: the users then come from the variables.
 */
export function withMountedJaasFile(host: ContainerHost): Environment {
  const { environment } = host;
  const candidates = bitnamiConfigDirectories(host).map((directory) => `${directory}/kafka_jaas.conf`);
  const named = systemProperties(environment).get(JAAS_PROPERTY);
  const isDefault = named === undefined || (candidates.includes(named) && host.disk.info(named) === null);
  const path = isDefault ? (firstExisting(host, candidates) ?? "") : bitnamiSource(host, named);
  if (path === (named ?? "")) return environment;
  // _JAVA_OPTIONS wins over the other variables of the JVM.
  return { ...environment, _JAVA_OPTIONS: `${environment._JAVA_OPTIONS ?? ""} -D${JAAS_PROPERTY}="${path}"` };
}
