/** A single node whose file names no address or no directory gets those of `npm start`, instead of Apache Kafka's. */
import type { Disk } from "../../../base/ports.ts";
import type { Setting } from "../../broker/config/static.ts";
import type { StaticConfig } from "../../broker/config/static-config.ts";
import { isFormatted } from "../../broker/identity/data-location.ts";
import { readStoredMetadata } from "../../broker/identity/repair/metadata-files.ts";
import { isLoopback } from "../../common/config/endpoints.ts";

/** A file with one of these was written for clients on other machines, or for a cluster. */
const NOT_LOCAL = ["advertised.listeners", "advertised.host.name", "advertised.port", "zookeeper.connect"];

/** `given` is the file with its overrides, and `config` is what they mean with Apache Kafka's defaults. */
export function localDefaults(disk: Disk, given: ReadonlyMap<string, string>, config: StaticConfig): Setting[] {
  const has = (...names: string[]): boolean => names.some((name) => given.has(name));
  if (!config.isStandalone || has(...NOT_LOCAL)) return [];
  const hasDirectory = has("log.dirs", "log.dir");
  // Data in the temporary directory stays in use, at the address that it has had.
  if (!hasDirectory && config.logDirs.some((path) => isFormatted(disk, path))) return [];
  const directory: Setting[] = hasDirectory ? [] : [["log.dirs", "data"]];
  if (has("listeners", "host.name") || hasServedOtherMachines(disk, config)) return directory;
  return [...directory, has("port") ? ["host.name", "localhost"] : ["listeners", "PLAINTEXT://localhost:9092"]];
}

function hasServedOtherMachines(disk: Disk, { metadataLogDir, nodeId }: StaticConfig): boolean {
  if (!isFormatted(disk, metadataLogDir)) return false;
  try {
    const endpoints = readStoredMetadata(disk, metadataLogDir).image.brokers.get(nodeId)?.endpoints;
    return endpoints?.values().some(({ host }) => !isLoopback(host)) === true;
  } catch {
    return false; // startup reports metadata that cannot be read
  }
}
