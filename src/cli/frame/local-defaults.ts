/** A single node whose file names no address or no directory gets those of `npm start`, instead of Apache Kafka's. */
import type { Disk } from "../../../base/ports.ts";
import type { Setting } from "../../broker/config/static.ts";
import type { StaticConfig } from "../../broker/config/static-config.ts";
import { isFormatted, storedNodeId } from "../../broker/identity/data-location.ts";
import { readStoredMetadata } from "../../broker/identity/repair/metadata-files.ts";
import { isLoopback } from "../../common/config/endpoints.ts";
import { absolutePath } from "../../common/files/paths.ts";

/** A file with one of these was written for clients on other machines. */
const NOT_LOCAL = ["advertised.listeners", "advertised.host.name", "advertised.port"];

export interface PlainFile {
  readonly path: string;
  /** With its overrides. */
  readonly settings: ReadonlyMap<string, string>;
  readonly workingDirectory: string;
}

/** `config` is what the file means with Apache Kafka's defaults. */
export function localDefaults(disk: Disk, file: PlainFile, config: StaticConfig): Setting[] {
  const has = (...names: string[]): boolean => names.some((name) => file.settings.has(name));
  if (!config.isStandalone || has("zookeeper.connect")) return [];
  const hasDirectory = has("log.dirs", "log.dir");
  // Data in the temporary directory stays in use, at the address that it has had.
  if (!hasDirectory && config.logDirs.some((path) => isFormatted(disk, path))) return [];
  // So does data in `data`, after the file has got an address, or if the node is started from another directory.
  const candidates = hasDirectory ? [] : ["data", file.path.replace(/[^/]*$/, "data")];
  const resolve = (path: string): string => absolutePath(path, file.workingDirectory);
  const used = candidates.find((path) => !path.includes(",") && isFormatted(disk, resolve(path)));
  if (used === undefined && has(...NOT_LOCAL)) return [];
  const directory: Setting[] = hasDirectory ? [] : [["log.dirs", used ?? "data"]];
  const metadataLogDir = used === undefined || has("metadata.log.dir") ? config.metadataLogDir : resolve(used);
  if (has("listeners", "host.name", ...NOT_LOCAL) || hasServedOtherMachines(disk, metadataLogDir)) return directory;
  return [...directory, has("port") ? ["host.name", "localhost"] : ["listeners", "PLAINTEXT://localhost:9092"]];
}

function hasServedOtherMachines(disk: Disk, metadataLogDir: string): boolean {
  if (!isFormatted(disk, metadataLogDir)) return false;
  try {
    const nodeId = storedNodeId(disk, [metadataLogDir]) ?? -1;
    const endpoints = readStoredMetadata(disk, metadataLogDir).image.brokers.get(nodeId)?.endpoints;
    return endpoints?.values().some(({ host }) => !isLoopback(host)) === true;
  } catch {
    return false; // startup reports metadata that cannot be read
  }
}
