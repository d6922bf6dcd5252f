/**
 * The identity of this node, from its log directories. They are checked against each other and against the
 * configuration, and formatted if all of them are empty. Every error says what is wrong and what to do.
 */

import {
  type Clock,
  type DirectoryEntry,
  type Disk,
  DiskError,
  type Logger,
  type Ports,
  type Random,
} from "../../../base/ports.ts";
import { randomUuid } from "../../../base/uuid.ts";
import type { UserScramCredentialRecord } from "../../../protocol/generated/records/metadata/user-scram-credential-record.ts";
import { ignoreDiskFull } from "../../../storage/files/disk-full.ts";
import { JOINED_FILE, SPARE_SPACE_FILE, USERS_PENDING_FILE } from "../../../storage/files/own-files.ts";
import { LOCK_FILE } from "../../../storage/log-dir/log-dir.ts";
import { LOST_DIRECTORIES_SETTING, lostDirectoryIds } from "../config/lost-directories.ts";
import type { StaticConfig } from "../config/static-config.ts";
import { bootstrapFeatures, bootstrapRecords } from "../metadata/bootstrap.ts";
import { isReserved } from "../metadata/controller/brokers.ts";
import { checkFeatureLevel } from "../metadata/known-records.ts";
import { type MetadataRecord, record } from "../metadata/records/record.ts";
import { bootstrapSnapshotId, snapshotFileName } from "../raft/driver/snapshot.ts";
import type { Endpoint, VoterSet } from "../raft/state.ts";
import { parseVoters } from "../raft/voter-argument.ts";
import { supportedKraftVersions } from "../raft/voters.ts";
import { explainUnformatted, refuseZooKeeperData } from "./data-location.ts";
import { BOOTSTRAP_FILE, formatDirectories, METADATA_LOG, makeDurableDirectory, readBootstrap } from "./format.ts";
import { refuseJoined } from "./joined.ts";
import {
  META_PROPERTIES_FILE,
  type MetaProperties,
  readMetaProperties,
  writeMetaProperties,
} from "./meta-properties.ts";
import { hasPeers } from "./peers.ts";

export interface OpenClusterOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly nodeId: number;
  readonly logDirs: readonly string[];
  readonly metadataLogDir: string;
  readonly isController: boolean;
  /** `controller.quorum.voters` is set: the voters are not in the log. */
  readonly staticQuorum: boolean;
  /** Other nodes belong to the quorum: an empty directory is not formatted for a cluster of its own. */
  readonly hasPeers?: boolean;
  /** `odradek.format.empty.directories`; true where not given. */
  readonly formatsEmpty?: boolean;
  /** Whether it runs beside its machine's first node, whose file it shares. */
  readonly isFurtherNode?: boolean;
  /** The directories that an operator has given up. */
  readonly lostDirectoryIds?: readonly string[];
  /** Formats a directory that has files of other programs, as the images that ours replaces do. */
  readonly allowsOtherFiles?: boolean;
  /** Where this node's controller is reached, for the voters of a new cluster. Port 0 is written as it is. */
  readonly controllerEndpoints: readonly Endpoint[];
  /** The cluster to format empty directories for; random if null. A directory of another cluster is rejected. */
  readonly clusterId: string | null;
  /** For formatting, as `--initial-controllers` of kafka-storage. */
  readonly initialControllers?: string | null;
  /** For formatting, as `--add-scram` of kafka-storage. */
  readonly scramCredentials?: readonly UserScramCredentialRecord[];
  /** For formatting: the feature levels, by name. Default: those of the latest release. */
  readonly features?: ReadonlyMap<string, number>;
}

export async function clusterOptions(
  config: StaticConfig,
  ports: Ports,
  clusterId: string | null,
): Promise<OpenClusterOptions> {
  const { nodeId, logDirs, metadataLogDir, isController } = config;
  return {
    ...ports,
    nodeId,
    logDirs,
    metadataLogDir,
    isController,
    staticQuorum: config.quorumVoters.length > 0,
    hasPeers: await hasPeers(config, ports.net),
    formatsEmpty: config.formatsEmpty,
    isFurtherNode: Number(config.values.get("odradek.node.index")?.value) > 0,
    lostDirectoryIds: lostDirectoryIds(config.originals.get(LOST_DIRECTORIES_SETTING) ?? ""),
    controllerEndpoints: config.advertisedControllerListeners.map(({ name, host, port }) => ({ name, host, port })),
    clusterId: clusterId ?? config.clusterId,
  };
}

export interface Identity {
  readonly clusterId: string;
  readonly nodeId: number;
  /** In the order of `log.dirs`; the metadata directory last where it is none of them. */
  readonly directories: readonly { readonly path: string; readonly id: string }[];
  readonly metadataDirectory: { readonly path: string; readonly id: string };
  /** Log directories whose disk failed, by path. They are offline from startup, and their ids are unknown. */
  readonly failed: ReadonlyMap<string, DiskError>;
  /** The bootstrap records that the directory was formatted with. */
  readonly bootstrap: readonly MetadataRecord[];
  /** The directories were empty and have been formatted now. */
  readonly formatted: boolean;
}

/**
 * Reads, checks and if necessary formats the directories. They are locked only while this runs.
 * @throws DiskError if the metadata directory fails, or any directory before the first format. Otherwise the node
 * starts without the failed directory (KIP-112).
 */
export async function openCluster(options: OpenClusterOptions): Promise<Identity> {
  const { disk, logDirs, metadataLogDir } = options;
  refuseZooKeeperData(disk, options);
  if (options.isController) refuseJoined(disk, [...logDirs, metadataLogDir]);
  const locks: { release(): void }[] = [];
  const found = new Map<string, MetaProperties | null>();
  const failed = new Map<string, DiskError>();
  try {
    for (const path of new Set([...logDirs, metadataLogDir])) {
      try {
        await makeDurableDirectory(disk, path);
        const lock = disk.lock(`${path}/${LOCK_FILE}`);
        if (lock === null) throw new Error(`${path} is in use by another process, which holds its ${LOCK_FILE}.`);
        locks.push(lock);
        const properties = readMetaProperties(disk, path);
        // An interrupted startup may have renamed the file into place without fsyncing the directory. On a full disk
        // that can wait: no new log is durable before another fsync of the directory.
        if (properties !== null) await disk.syncDirectory(path).catch(ignoreDiskFull);
        found.set(path, properties);
      } catch (error) {
        if (!(error instanceof DiskError) || path === metadataLogDir) throw error;
        failed.set(path, error);
      }
    }
    return await identify(options, found, failed);
  } finally {
    for (const lock of locks) lock.release();
  }
}

async function identify(
  options: OpenClusterOptions,
  read: ReadonlyMap<string, MetaProperties | null>,
  failed: Map<string, DiskError>,
): Promise<Identity> {
  const { disk, metadataLogDir } = options;
  const paths = [...read.keys()];
  const found = new Map([...read].flatMap(([path, each]) => (each === null ? [] : [[path, each] as const])));
  const unfinished = !found.has(metadataLogDir) && paths.every((path) => isBlank(disk, path));
  const formatted = found.size === 0 || unfinished;
  if (formatted) for (const error of failed.values()) throw error; // it may hold data of a cluster
  const { clusterId, directories } = formatted
    ? await format(options, paths, [...found.values()][0]?.clusterId ?? null)
    : await check(options, paths, found, failed);
  const metadataDirectory = directories.find(({ path }) => path === metadataLogDir) as (typeof directories)[number];
  const bootstrap = readBootstrap(disk, metadataLogDir) ?? bootstrapRecords();
  for (const each of bootstrap) checkFeatureLevel(each);
  return { clusterId, nodeId: options.nodeId, directories, metadataDirectory, failed, bootstrap, formatted };
}

type Named = Pick<Identity, "clusterId" | "directories">;

async function format(options: OpenClusterOptions, paths: readonly string[], begun: string | null): Promise<Named> {
  const { disk, clock, random, logger, nodeId, metadataLogDir, isController, staticQuorum, controllerEndpoints } =
    options;
  for (const path of paths) {
    const mayBeMistaken = options.allowsOtherFiles !== true && otherFilesIn(disk, path).length > 0;
    if (mayBeMistaken || !isBlank(disk, path)) throw new Error(explainUnformatted(disk, path));
  }
  const initial = initialVoters(options);
  const isAlone =
    isController && (initial === null ? options.hasPeers !== true : initial.length === 1 && initial[0]?.id === nodeId);
  // To join a cluster, a controller must know the voters. A broker learns them from the quorum.
  const joins = options.clusterId !== null && (staticQuorum || !isController || initial !== null);
  if (!(isAlone || joins) || options.formatsEmpty === false) {
    const how = isAlone
      ? ` --config FILE${staticQuorum ? "" : " --standalone"} --cluster-id "$(odradek storage random-uuid)"`
      : ", with the id of the cluster that this node is to join.";
    const command = options.isFurtherNode ? "nodes COUNT, with the present count." : `storage format${how}`;
    throw new Error(
      `${metadataLogDir} is empty. If its disk is not mounted, mount it. If it is new, format it first: odradek ${command}`,
    );
  }
  const clusterId = options.clusterId ?? begun ?? randomUuid(random);
  const listedId = initial?.find(({ id }) => id === nodeId)?.directoryId;
  const directories = paths.map((path) => {
    return { path, id: (path === metadataLogDir ? listedId : undefined) ?? randomDirectoryId(random) };
  });
  const own = directories.find(({ path }) => path === metadataLogDir) as (typeof directories)[number];
  const voters: VoterSet = initial ?? [
    { id: nodeId, directoryId: own.id, endpoints: controllerEndpoints, kraftVersions: supportedKraftVersions },
  ];
  const credentials = (options.scramCredentials ?? []).map((each) => record("UserScramCredentialRecord", each));
  await formatDirectories({
    disk,
    nowMs: clock.nowMs(),
    clusterId,
    nodeId,
    directories,
    metadataDirectory: metadataLogDir,
    bootstrap: [...bootstrapRecords(options.features ?? bootstrapFeatures()), ...credentials],
    voters: staticQuorum || !isController ? null : voters,
  });
  logger.info(`Formatted ${paths.join(", ")} for ${isAlone ? "the new " : ""}cluster ${clusterId}`);
  return { clusterId, directories };
}

function initialVoters({ initialControllers, controllerEndpoints, staticQuorum }: OpenClusterOptions): VoterSet | null {
  const [endpoint] = controllerEndpoints;
  if (!initialControllers || endpoint === undefined) return null;
  if (staticQuorum) throw new Error("Initial controllers cannot be combined with controller.quorum.voters.");
  return parseVoters(initialControllers, endpoint.name);
}

export function randomDirectoryId(random: Random): string {
  for (;;) {
    const id = randomUuid(random);
    if (!isReserved(id)) return id;
  }
}

const votersFile = snapshotFileName(bootstrapSnapshotId);

/** The files that a node writes, and renamed copies of them. Any of them shows that a directory has held data. */
const NODE_FILE = /checkpoint|meta\.properties|quorum-state|^odradek|^\d{20}\./;

const isOtherFile = ({ name, directory }: DirectoryEntry): boolean =>
  !directory && !name.startsWith(".") && !NODE_FILE.test(name);

/** The files that are not a node's, such as the `clusterID` that the command of a Compose file writes. */
export function otherFilesIn(disk: Disk, directory: string): string[] {
  return disk.info(directory)?.directory
    ? disk
        .list(directory)
        .filter(isOtherFile)
        .map(({ name }) => name)
    : [];
}

/** Empty, apart from what an interrupted format leaves, and from files that are not a node's. */
export function isBlank(disk: Disk, directory: string): boolean {
  const ours = [META_PROPERTIES_FILE, BOOTSTRAP_FILE, JOINED_FILE, SPARE_SPACE_FILE, USERS_PENDING_FILE].flatMap(
    (name) => [name, `${name}.tmp`],
  );
  return disk.list(directory).every((entry) => {
    const { name } = entry;
    if (isOtherFile(entry) || name.startsWith(".") || name === "lost+found" || ours.includes(name)) return true;
    if (name !== METADATA_LOG) return false;
    return disk.list(`${directory}/${name}`).every((file) => file.name.startsWith(votersFile));
  });
}

/** Missing, or blank and not formatted. A directory whose disk fails may hold data. */
export function isEmptyDirectory(disk: Disk, directory: string): boolean {
  try {
    if (disk.info(directory) === null) return true;
    return isBlank(disk, directory) && disk.info(`${directory}/${META_PROPERTIES_FILE}`) === null;
  } catch (error) {
    if (error instanceof DiskError) return false;
    throw error;
  }
}

/** Adds a directory whose disk fails to `failed`; the node starts without it. */
async function check(
  options: OpenClusterOptions,
  paths: readonly string[],
  found: ReadonlyMap<string, MetaProperties>,
  failed: Map<string, DiskError>,
): Promise<Named> {
  const { metadataLogDir } = options;
  const clusterId = options.clusterId ?? ([...found.values()][0] as MetaProperties).clusterId;
  const seen = new Map<string, string>();
  for (const path of paths) {
    try {
      const id = await checkOne({ ...options, clusterId }, path, found.get(path));
      const twin = seen.get(id);
      if (twin !== undefined)
        throw new Error(`${path} and ${twin} have the same directory.id: one is a copy of the other.`);
      seen.set(id, path);
    } catch (error) {
      if (!(error instanceof DiskError) || path === metadataLogDir) throw error;
      failed.set(path, error);
    }
  }
  return { clusterId, directories: [...seen].map(([id, path]) => ({ path, id })) };
}

/** Checks that the directory belongs to this node, and returns its id. */
async function checkOne(
  options: OpenClusterOptions,
  path: string,
  properties: MetaProperties | undefined,
): Promise<string> {
  const { disk, nodeId, metadataLogDir, clusterId } = options;
  if (properties === undefined) {
    throw new Error(
      `${path} has no ${META_PROPERTIES_FILE} but other log directories do. If its disk is new, format it with ` +
        "--ignore-formatted; otherwise mount the right disk.",
    );
  }
  if (properties.clusterId !== clusterId) {
    throw new Error(
      `${path} belongs to cluster ${properties.clusterId}, not to ${clusterId}: correct the cluster id or log.dirs.`,
    );
  }
  if (properties.nodeId !== nodeId) {
    throw new Error(
      `${path} belongs to node ${properties.nodeId}, but node.id is ${nodeId}: set node.id=${properties.nodeId} or ` +
        "change log.dirs.",
    );
  }
  if (options.lostDirectoryIds?.includes(properties.directoryId ?? "")) {
    throw new Error(
      `${path} was given up: its directory.id ${properties.directoryId} is in ${LOST_DIRECTORIES_SETTING}. Its ` +
        "partitions may have got other records at the same offsets since. Take it out of log.dirs, or put the disk " +
        "that has replaced it back. If the node has not run since you gave it up, remove the id from that setting.",
    );
  }
  if (path !== metadataLogDir && disk.info(`${path}/${METADATA_LOG}`) !== null) {
    throw new Error(`${path} holds a metadata log, but metadata.log.dir is ${metadataLogDir}: set it to ${path}.`);
  }
  return properties.directoryId ?? (await giveId(options, path, properties));
}

/** Kafka wrote no directory.id before 3.7. */
async function giveId({ disk, random }: OpenClusterOptions, path: string, properties: MetaProperties): Promise<string> {
  const directoryId = randomDirectoryId(random);
  await writeMetaProperties(disk, path, { ...properties, directoryId });
  return directoryId;
}
