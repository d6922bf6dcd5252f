/**
 * `odradek verify DIR`: every file of a data directory, offline and read-only. Exit 0 valid, 1 corrupt, 2 not checked,
 * 3 valid once the journal is replayed.
 */
import { type Clock, type Disk, DiskError } from "../../../../base/ports.ts";
import { sleep } from "../../../../base/sleep.ts";
import { readText } from "../../../../storage/files/checkpoint.ts";
import { LOG_MARKS_FILE } from "../../../../storage/files/own-files.ts";
import { readCleanShutdown } from "../../../../storage/log-dir/clean-shutdown.ts";
import { parseMarks } from "../../../../storage/log-dir/log-marks.ts";
import { usedByAnother, verifyCheckpoints, verifyPartitions } from "../../../../storage/verify/directory.ts";
import { type VerifyCounts, VerifyReport } from "../../../../storage/verify/report.ts";
import { logDirectoriesIn } from "../../../broker/identity/data-location.ts";
import { META_PROPERTIES_FILE, readMetaProperties } from "../../../broker/identity/meta-properties.ts";
import { METADATA_TOPIC } from "../../../broker/raft/driver.ts";
import { sentenceOf } from "../../frame/failure.ts";
import type { Terminal } from "../../frame/terminal.ts";
import type { VerifyArguments } from "../arguments.ts";
import { type KnownMetadata, verifyMetadata } from "./metadata.ts";
import { progressBar, reportJson, reportText } from "./report.ts";

export interface VerifyParts {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly terminal: Pick<Terminal, "workingDirectory" | "print" | "printError">;
  /** Of the terminal that errors go to, null where it is none: then there is no bar. */
  readonly columns: number | null;
}

const IDENTITY_LINE = /^(#.*|(version|node\.id|broker\.id|cluster\.id|directory\.id)=[A-Za-z0-9_-]+\r?)$/;
const BAR_EVERY_MS = 100;

/** Resolves to the exit code. */
export async function verify(args: VerifyArguments, parts: VerifyParts): Promise<number> {
  const { disk, terminal } = parts;
  const path = absolute(args.directory, terminal.workingDirectory);
  const failureExitCode = (sentence: string): number => {
    terminal.printError(`${sentence}\n`);
    return 2;
  };
  try {
    const info = disk.info(path);
    if (info === null || !info.directory) return failureExitCode(`Directory ${path} does not exist.`);
    const instead = intendedDirectory(disk, path);
    if (instead !== null) return failureExitCode(`${path} is not a log directory: verify ${instead}.`);
    const release = usedByAnother(disk, path);
    if (release === null) return failureExitCode(`${path} is in use by a broker: stop it first.`);
    try {
      const report = await verifyDirectory(path, parts);
      terminal.print(args.json ? reportJson(path, report) : reportText(path, report));
      return report.damaged ? 1 : report.needsRecovery ? 3 : 0;
    } finally {
      release();
    }
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    return failureExitCode(sentenceOf(error) ?? error.message);
  }
}

/** Null unless `path` is one level above or below a log directory, where a check would report false corruption. */
export function intendedDirectory(disk: Disk, path: string): string | null {
  if (disk.info(`${path}/${META_PROPERTIES_FILE}`) !== null) return null;
  const inside = logDirectoriesIn(disk, path);
  if (inside.length > 0) return `those inside it (${inside.join(", ")})`;
  const parent = /^(.+)\/[^/]+-\d+$/.exec(path)?.[1];
  return parent !== undefined && disk.info(`${parent}/${META_PROPERTIES_FILE}`) !== null
    ? `its parent, ${parent}`
    : null;
}

export async function verifyDirectory(
  path: string,
  parts: Omit<VerifyParts, "terminal"> & Partial<VerifyParts>,
): Promise<VerifyReport> {
  const { disk, clock } = parts;
  const breathe = () => sleep(clock, 0);
  const report = new VerifyReport(barOver(bytesIn(disk, path), parts));
  const known = await verifyOne(path, { disk, report, breathe });
  verifyIdentity(disk, path, report, known);
  verifyMarks(disk, path, report);
  parts.terminal?.printError(parts.columns === null ? "" : "\r\x1b[K");
  return report;
}

interface Reading {
  readonly disk: Disk;
  readonly report: VerifyReport;
  readonly breathe: () => Promise<void>;
}

async function verifyOne(path: string, { disk, report, breathe }: Reading): Promise<KnownMetadata> {
  const checkpoints = verifyCheckpoints(disk, path, report);
  const knowledge = await verifyMetadata({ disk, report, path, checkpoints, breathe });
  await verifyPartitions({ disk, report, path, knowledge, skipTopic: METADATA_TOPIC, breathe }, checkpoints);
  return knowledge;
}

/** A crash may tear the last write of the marks. */
function verifyMarks(disk: Disk, path: string, report: VerifyReport): void {
  const file = `${path}/${LOG_MARKS_FILE}`;
  if (parseMarks(readText(disk, file) ?? "").isValid || !readCleanShutdown(disk, path).clean) return;
  report.damage(file, "a line is corrupt; the next startup writes the file again");
}

/** The metadata knows this node and its directories by their ids. */
function verifyIdentity(disk: Disk, path: string, report: VerifyReport, known: KnownMetadata): void {
  const file = `${path}/${META_PROPERTIES_FILE}`;
  try {
    const properties = readMetaProperties(disk, path);
    if (properties === null) {
      report.damage(file, "the file is missing: the directory is not formatted");
      return;
    }
    report.file();
    const { nodeId, directoryId, clusterId } = properties;
    const text = readText(disk, file) ?? "";
    const idKey = properties.version === 0 ? "broker.id" : "node.id";
    if (!text.includes(`${idKey}=`)) report.damage(file, `version ${properties.version} requires ${idKey}`);
    const unexpected = text.split("\n").find((line) => line !== "" && !IDENTITY_LINE.test(line));
    if (unexpected !== undefined) report.damage(file, `unexpected line ${unexpected}`);
    if (!/^[A-Za-z0-9_-]+$/.test(clusterId)) report.damage(file, `invalid cluster.id ${clusterId}`);
    const conflict = identityConflict(nodeId, directoryId, readCleanShutdown(disk, path).brokerEpoch, known);
    if (conflict !== null) report.damage(file, conflict);
    else if (known.nodes.size > 0 && !isRegistered(nodeId, directoryId, known)) {
      report.note(file, `the local metadata log has no registration of node ${nodeId} with this directory`);
    }
  } catch (error) {
    if (!(error instanceof Error) || error instanceof DiskError) throw error;
    report.damage(file, error.message);
  }
}

/**
 * A missing registration proves nothing: a node may stop before it has replicated its own, and a separate
 * `metadata.log.dir` is in none. The broker epoch of a clean shutdown, however, is the offset of a committed one.
 */
function identityConflict(
  nodeId: number,
  directoryId: string | null,
  epoch: number,
  known: KnownMetadata,
): string | null {
  const brokers = [...known.brokers.values()];
  const owner =
    brokers.find(({ logDirs }) => directoryId !== null && logDirs.includes(directoryId))?.brokerId ??
    known.voters?.voters.find(({ voterDirectoryId }) => voterDirectoryId === directoryId)?.voterId;
  if (owner !== undefined && owner !== nodeId) {
    return `node.id is ${nodeId}, but directory ${directoryId} is registered for node ${owner}`;
  }
  const last = epoch < known.unappliedFrom ? brokers.find(({ brokerEpoch }) => brokerEpoch === epoch) : undefined;
  if (last === undefined || (last.brokerId === nodeId && isRegistered(nodeId, directoryId, known))) return null;
  return `node ${nodeId} with directory ${directoryId} is not in the registration with broker epoch ${epoch}`;
}

/** Controllers, and brokers before KIP-858, register no directories. */
function isRegistered(nodeId: number, directoryId: string | null, known: KnownMetadata): boolean {
  const directories = known.brokers.get(nodeId)?.logDirs ?? [];
  return (
    known.nodes.has(nodeId) && (directoryId === null || directories.length === 0 || directories.includes(directoryId))
  );
}

function barOver(totalBytes: number, { clock, columns, terminal }: Partial<VerifyParts> & Pick<VerifyParts, "clock">) {
  let drawnMs = Number.NEGATIVE_INFINITY;
  return ({ bytes }: VerifyCounts) => {
    if (columns === null || columns === undefined || terminal === undefined) return;
    const nowMs = clock.ticksMs();
    if (nowMs - drawnMs < BAR_EVERY_MS) return;
    drawnMs = nowMs;
    terminal.printError(`\r${progressBar(bytes, totalBytes, columns)}`);
  };
}

function bytesIn(disk: Disk, path: string): number {
  let sum = 0;
  for (const { name, directory } of disk.list(path)) {
    if (directory) sum += bytesIn(disk, `${path}/${name}`);
    // An index may be preallocated, and the spare file is not read.
    else if (!/index$|\.spare$/.test(name)) sum += disk.info(`${path}/${name}`)?.sizeBytes ?? 0;
  }
  return sum;
}

export function absolute(directory: string, workingDirectory: string): string {
  const path = directory.startsWith("/") ? directory : `${workingDirectory}/${directory}`;
  return path.length > 1 ? path.replace(/\/+$/, "") : path;
}
