/** A single node whose file names no address or no directory gets those of `npm start`, instead of Apache Kafka's. */
import { type Disk, DiskError } from "../../../base/ports.ts";
import type { Setting } from "../../broker/config/static.ts";
import type { StaticConfig } from "../../broker/config/static-config.ts";
import { isFormatted, storedNodeId } from "../../broker/identity/data-location.ts";
import { isBlank, otherFilesIn } from "../../broker/identity/identity.ts";
import { META_PROPERTIES_FILE } from "../../broker/identity/meta-properties.ts";
import { readStoredMetadata } from "../../broker/identity/repair/metadata-files.ts";
import { isLoopback } from "../../common/config/endpoints.ts";
import { absolutePath } from "../../common/files/paths.ts";

/** A file with one of these was written for clients on other machines. */
const NOT_LOCAL = ["advertised.listeners", "advertised.host.name", "advertised.port"];

/** The default directory where a project has a `data` of its own. */
export const SECOND_DIRECTORY = "odradek-data";
/** A directory with one of these, directly or one level down, may have a node's data. */
const NODE_ENTRY = /^(meta\.properties|__cluster_metadata-0|\d{20}\.log)/;

/** The name of the directory of a single node that is given none. */
export function defaultDirectory(disk: Disk, workingDirectory: string): string {
  const namesIn = (path: string): string[] | null => {
    try {
      return disk.list(path).map(({ name }) => name);
    } catch (failure) {
      if (failure instanceof DiskError) return null;
      throw failure;
    }
  };
  const names = namesIn(workingDirectory) ?? [];
  const data = absolutePath("data", workingDirectory);
  if (namesIn(data)?.includes(META_PROPERTIES_FILE)) return "data";
  if (names.includes(SECOND_DIRECTORY)) return SECOND_DIRECTORY;
  if (!names.includes("data")) return "data";
  const entries = namesIn(data)?.filter((name) => !name.startsWith(".") && name !== "lost+found") ?? [];
  const isOfNode = (name: string): boolean => NODE_ENTRY.test(name);
  // The node refuses a log directory that has lost its `meta.properties`, instead of starting empty beside it.
  if (entries.length === 0 || entries.some(isOfNode)) return "data";
  if (entries.some((name) => namesIn(`${data}/${name}`)?.some(isOfNode))) return "data";
  return isBlank(disk, data) && otherFilesIn(disk, data).length === 0 ? "data" : SECOND_DIRECTORY;
}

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
  const candidates = hasDirectory
    ? []
    : ["", file.path.replace(/[^/]*$/, "")].flatMap((parent) => [`${parent}data`, parent + SECOND_DIRECTORY]);
  const resolve = (path: string): string => absolutePath(path, file.workingDirectory);
  const used = candidates.find((path) => !path.includes(",") && isFormatted(disk, resolve(path)));
  if (used === undefined && has(...NOT_LOCAL)) return [];
  const directory: Setting[] = hasDirectory
    ? []
    : [["log.dirs", used ?? defaultDirectory(disk, file.workingDirectory)]];
  const metadataLogDir = used === undefined || has("metadata.log.dir") ? config.metadataLogDir : resolve(used);
  if (has("listeners", "host.name", ...NOT_LOCAL) || hasServedOtherMachines(disk, metadataLogDir)) return directory;
  return [...directory, has("port") ? ["host.name", "localhost"] : ["listeners", "PLAINTEXT://localhost:9092"]];
}

/** Without a file, the node's own default is `data`. */
export function directoryWithoutFile(disk: Disk, overrides: readonly Setting[], workingDirectory: string): Setting[] {
  if (overrides.some(([name]) => name === "log.dirs" || name === "log.dir")) return [];
  return defaultDirectory(disk, workingDirectory) === "data" ? [] : [["log.dirs", SECOND_DIRECTORY]];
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
