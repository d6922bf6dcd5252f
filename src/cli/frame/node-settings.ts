/** Loads the configuration of a node from a properties file and overrides, for the commands that need one. */

import { type Disk, DiskError } from "../../../base/ports.ts";
import { parseConfigFile } from "../../broker/config/input/config-file.ts";
import type { JoinedQuorum } from "../../broker/config/input/zookeeper-connect.ts";
import { parseStatic, type Setting } from "../../broker/config/static.ts";
import type { StaticConfig } from "../../broker/config/static-config.ts";
import { checkDirectoryNames, checkPreviousLocation, storedNodeId } from "../../broker/identity/data-location.ts";
import type { Environment, ExternalSources } from "../../common/config/sources.ts";
import { ConfigError } from "../../common/files/config-error.ts";
import { parseProperties } from "../../common/files/properties.ts";
import { type PropertiesFile, withLine } from "../../common/files/properties-file.ts";
import { environment as processEnvironment, readStream } from "../../common/runtime/process-inputs.ts";
import { sentenceOf } from "./failure.ts";
import { directoryWithoutFile, localDefaults } from "./local-defaults.ts";

const FILE_BYTES_MAX = 1 << 20;

/** Where a configuration is read from. */
export interface SettingsHost extends ExternalSources {
  readonly disk: Disk;
  readonly workingDirectory: string;
}

export function settingsHost(disk: Disk, workingDirectory: string, environment: Environment = processEnvironment) {
  return { disk, workingDirectory, environment, readFile: (path) => readFile(disk, path) } satisfies SettingsHost;
}

/**
 * A host for the startup, and one for reading the same files while the node runs. The second never opens a pipe, which
 * would block the event loop: it returns what the first has read from it.
 */
export function rereadableHosts(host: SettingsHost): [first: SettingsHost, later: SettingsHost] {
  const piped = new Map<string, Uint8Array>();
  const mayBePipe = (path: string): boolean => isStream(path, host.disk.info(path)?.sizeBytes ?? -1);
  const first = (path: string): Uint8Array => {
    const bytes = host.readFile(path);
    if (mayBePipe(path) && bytes.length > 0) piped.set(path, bytes);
    return bytes;
  };
  const later = (path: string): Uint8Array =>
    piped.get(path) ?? (mayBePipe(path) ? new Uint8Array(0) : host.readFile(path));
  return [
    { ...host, readFile: first },
    { ...host, readFile: later },
  ];
}

/** A pipe has size 0 on Linux, and the size of its buffered bytes on macOS. */
const isStream = (path: string, sizeBytes: number): boolean => sizeBytes === 0 || /^\/(dev|proc)\//.test(path);

export interface ConfigFile extends PropertiesFile {
  readonly path: string;
  /** As version 0.1.0 read the same file. */
  readonly previous: ReadonlyMap<string, string>;
}

/** @throws ConfigError */
export function readConfigFile(file: string, { disk, workingDirectory, readFile }: SettingsHost): ConfigFile {
  const path = file.startsWith("/") ? file : `${workingDirectory}/${file}`;
  const bytes = readFile(path);
  return inFile(path, new Map(), () => {
    return {
      ...parseConfigFile(bytes),
      path,
      previous: parseProperties(bytes.subarray(0, disk.info(path)?.sizeBytes ?? 0)),
    };
  });
}

export interface SettingsSource {
  /** Null for a single node on localhost. */
  readonly file: ConfigFile | null;
  readonly overrides?: readonly Setting[];
  /** As version 0.1.0 derived them from the same input, if that differs. */
  readonly previousOverrides?: readonly Setting[];
  /** For commands that do not start the node. */
  readonly skipsSasl?: boolean;
  readonly isContainer?: boolean;
  readonly quorum?: JoinedQuorum;
}

/** @throws ConfigError */
export function loadSettings(source: SettingsSource, host: SettingsHost): StaticConfig {
  const { file, overrides = [], previousOverrides = overrides, skipsSasl = false } = source;
  const { disk, workingDirectory } = host;
  const lines = new Map(file?.lines);
  for (const [name] of overrides) lines.delete(name);
  const isPlainStart = file === null && source.isContainer !== true;
  const directory = isPlainStart ? directoryWithoutFile(disk, overrides, workingDirectory) : [];
  return inFile(file?.path, lines, () => {
    const parse = (defaults: readonly Setting[]): StaticConfig =>
      parseStatic({
        file: file && new Map([...defaults, ...file.settings]),
        overrides: [...directory, ...overrides],
        workingDirectory,
        sources: host,
        storedNodeId: (directories) => storedNodeId(disk, directories),
        skipsSasl,
        isContainer: source.isContainer === true,
        quorum: source.quorum,
      });
    const asApache = parse([]);
    const plainFile = file && {
      path: file.path,
      settings: new Map([...file.settings, ...overrides]),
      workingDirectory,
    };
    const defaults = plainFile && source.isContainer !== true ? localDefaults(disk, plainFile, asApache) : [];
    const config = defaults.length === 0 ? asApache : parse(defaults);
    checkDirectoryNames(disk, config, workingDirectory);
    const previous = { file: file?.previous ?? null, overrides: previousOverrides };
    const notes = [
      ...(file?.warnings.map((warning) => `${file.path}: ${warning}`) ?? []),
      ...config.notes.map((note) => (note.startsWith("Ignoring") ? withLine(note, lines, file?.path) : note)),
    ];
    return { ...config, notes: [...notes, ...checkPreviousLocation(disk, config, previous, workingDirectory)] };
  });
}

/** The configuration in a file, for formatting or inspecting its directories. @throws ConfigError */
export function readStorageSettings(file: string, disk: Disk, workingDirectory: string): StaticConfig {
  const host = settingsHost(disk, workingDirectory);
  return loadSettings({ file: readConfigFile(file, host), skipsSasl: true }, host);
}

function inFile<Value>(path: string | undefined, lines: PropertiesFile["lines"], read: () => Value): Value {
  try {
    return read();
  } catch (failure) {
    throw path !== undefined && failure instanceof ConfigError
      ? new ConfigError(`${path}: ${withLine(failure.message, lines)}`)
      : failure;
  }
}

function readFile(disk: Disk, path: string): Uint8Array {
  try {
    const info = disk.info(path);
    if (info === null) throw new ConfigError(`There is no file ${path}.`);
    if (info.directory) throw new ConfigError(`${path} is a directory, not a file.`);
    const bytes = isStream(path, info.sizeBytes)
      ? readStream(path, FILE_BYTES_MAX + 1)
      : readRegularFile(disk, path, info.sizeBytes);
    if (bytes.length > FILE_BYTES_MAX) throw new ConfigError(`${path} is larger than the limit of 1 MiB.`);
    return bytes;
  } catch (failure) {
    throw failure instanceof DiskError ? new ConfigError(sentenceOf(failure) as string) : failure;
  }
}

function readRegularFile(disk: Disk, path: string, sizeBytes: number): Uint8Array {
  const file = disk.open(path, { create: false, readOnly: true });
  try {
    return disk.read(file, 0, Math.min(sizeBytes, FILE_BYTES_MAX + 1));
  } finally {
    disk.close(file);
  }
}
