/**
 * Verifies a log directory of Odradek or Apache without changing it: its lock, checkpoints and partitions. Facts from
 * higher layers (record formats, configs, topic ids) come in as `knowledge`.
 */
import { type Disk, DiskError } from "../../base/ports.ts";
import {
  CLEANER_OFFSETS_FILE,
  HIGH_WATERMARKS_FILE,
  isLeftByApache,
  LOG_STARTS_FILE,
  RECOVERY_POINTS_FILE,
} from "../files/checkpoint.ts";
import { LOST_AND_FOUND, parseLogDirectoryName, REMOTE_INDEX_DIRECTORY } from "../files/names.ts";
import { CLEAN_SHUTDOWN_FILE } from "../log-dir/clean-shutdown.ts";
import { keptKindOf } from "../log-dir/kept-logs.ts";
import { LOCK_FILE } from "../log-dir/log-dir.ts";
import { setAsideKindOf } from "../log-dir/set-aside.ts";
import type { RecordCheck } from "./batches.ts";
import { verifyJournal } from "./journal.ts";
import { verifyPartition } from "./partition.ts";
import type { VerifyReport } from "./report.ts";
import { verifyOffsets } from "./small-files.ts";

export interface DirectoryKnowledge {
  /** The topic id in the metadata; null if unknown. */
  topicId(topic: string): string | null;
  /** The latest leader epoch in the metadata; null if unknown. */
  leaderEpoch(topic: string, partition: number): number | null;
  /** The topic has no other replicas, so everything is committed after a clean shutdown. */
  isAlone(topic: string): boolean;
  /** The topic is or was compacted. */
  compacts(topic: string): boolean;
  checkRecord(topic: string): RecordCheck | null;
}

export interface DirectoryToVerify {
  readonly disk: Disk;
  readonly report: VerifyReport;
  readonly path: string;
  readonly knowledge: DirectoryKnowledge;
  /** A topic that was verified separately. */
  readonly skipTopic: string;
  readonly breathe: () => Promise<void>;
}

const TEXT_FILES = [CLEANER_OFFSETS_FILE, HIGH_WATERMARKS_FILE, LOG_STARTS_FILE, RECOVERY_POINTS_FILE];

export interface Checkpoints {
  /** The clean-shutdown marker exists. */
  readonly clean: boolean;
  readonly recoveryPoints: ReadonlyMap<string, number> | null;
  readonly logStarts: ReadonlyMap<string, number> | null;
  readonly highWatermarks: ReadonlyMap<string, number> | null;
  readonly cleaned: ReadonlyMap<string, number> | null;
}

export function verifyCheckpoints(disk: Disk, directory: string, report: VerifyReport): Checkpoints {
  const [cleaned, highWatermarks, logStarts, recoveryPoints] = TEXT_FILES.map((name) =>
    verifyOffsets(disk, `${directory}/${name}`, report),
  );
  for (const [name, offsets] of [...TEXT_FILES.keys()].map(
    (n) => [TEXT_FILES[n], [cleaned, highWatermarks, logStarts, recoveryPoints][n]] as const,
  )) {
    for (const [partition, offset] of offsets ?? []) {
      if (offset < 0 || !Number.isSafeInteger(offset))
        report.damage(`${directory}/${name}`, `${partition} has invalid offset ${offset}`);
    }
  }
  return {
    clean: verifyMarker(disk, directory, report),
    cleaned: cleaned ?? null,
    highWatermarks: highWatermarks ?? null,
    logStarts: logStarts ?? null,
    recoveryPoints: recoveryPoints ?? null,
  };
}

function verifyMarker(disk: Disk, directory: string, report: VerifyReport): boolean {
  const path = `${directory}/${CLEAN_SHUTDOWN_FILE}`;
  const info = disk.info(path);
  if (info === null) {
    report.note(directory, "the last shutdown was unclean; data above the recovery points may be incomplete");
    return false;
  }
  report.file();
  report.read(info.sizeBytes);
  const file = disk.open(path, { readOnly: true });
  try {
    const text = new TextDecoder().decode(disk.read(file, 0, info.sizeBytes));
    if (text !== "" && !/^\{"version":0,"brokerEpoch":-?\d+\}$/.test(text)) report.damage(path, "malformed file");
  } finally {
    disk.close(file);
  }
  return true;
}

/** Locks the directory and returns the release function; null if another process holds the lock. */
export function usedByAnother(disk: Disk, directory: string): (() => void) | null {
  const path = `${directory}/${LOCK_FILE}`;
  if (disk.info(path) === null) return () => {};
  try {
    const lock = disk.lock(path);
    return lock === null ? null : () => lock.release();
  } catch (error) {
    if (error instanceof DiskError) return () => {}; // read-only: no broker can hold it either
    throw error;
  }
}

export async function verifyPartitions(given: DirectoryToVerify, checkpoints: Checkpoints): Promise<void> {
  const { disk, report, path, knowledge, skipTopic, breathe } = given;
  verifyJournal(disk, path, report);
  const seen = new Set<string>([`${skipTopic}-0`]);
  const leftByApache = isLeftByApache(disk, path);
  const highWatermarkIsFsynced = checkpoints.clean || !leftByApache;
  for (const { name, directory } of disk.list(path).sort((a, b) => (a.name < b.name ? -1 : 1))) {
    if (!directory || name === REMOTE_INDEX_DIRECTORY || name === LOST_AND_FOUND) continue;
    const parsed = parseLogDirectoryName(name);
    const where = `${path}/${name}`;
    if (parsed === null) report.damage(where, "the name is not in the form of topic-partition, which prevents startup");
    else if (parsed.kind === "delete") report.note(where, "marked for deletion");
    else if (setAsideKindOf(name) !== undefined)
      report.note(where, "records that were set aside: see odradek recover --print");
    else if (keptKindOf(name) !== undefined) report.note(where, `files that a repair has ${keptKindOf(name)}`);
    else if (parsed.topic !== skipTopic) {
      const plain = `${parsed.topic}-${parsed.partition}`;
      const current = parsed.kind === "current";
      if (current) seen.add(name);
      if (parsed.kind === "stray") {
        report.note(where, "stray log: the partition was not assigned to this broker");
        report.markUnused(where); // it may have been set aside unflushed, or because it was corrupt
      }
      await verifyPartition({
        disk,
        report,
        directory: where,
        name: plain,
        clean: checkpoints.clean,
        recoveryPoint: current ? (checkpoints.recoveryPoints?.get(plain) ?? null) : null,
        highWatermark: current && highWatermarkIsFsynced ? (checkpoints.highWatermarks?.get(plain) ?? null) : null,
        logStart: current ? (checkpoints.logStarts?.get(plain) ?? null) : null,
        alone: current && knowledge.isAlone(parsed.topic),
        leaderEpoch: current && checkpoints.clean ? knowledge.leaderEpoch(parsed.topic, parsed.partition) : null,
        gapsAreLosses: checkpoints.recoveryPoints !== null && !leftByApache,
        compacted: checkpoints.cleaned?.has(plain) === true || knowledge.compacts(parsed.topic),
        topicId: current ? knowledge.topicId(parsed.topic) : null,
        checkRecord: knowledge.checkRecord(parsed.topic),
        breathe,
      });
    }
  }
  compareNames(given, checkpoints, seen);
}

/** Reports checkpoint entries without a partition: either the name is corrupt or the directory is missing. */
function compareNames({ path, report }: DirectoryToVerify, checkpoints: Checkpoints, seen: ReadonlySet<string>): void {
  if (!checkpoints.clean) return;
  const files = [
    [CLEANER_OFFSETS_FILE, checkpoints.cleaned],
    [RECOVERY_POINTS_FILE, checkpoints.recoveryPoints],
    [LOG_STARTS_FILE, checkpoints.logStarts],
    [HIGH_WATERMARKS_FILE, checkpoints.highWatermarks],
  ] as const;
  for (const [file, offsets] of files) {
    for (const partition of offsets?.keys() ?? []) {
      if (!seen.has(partition))
        report.damage(`${path}/${file}`, `lists ${partition}, which is not in this log directory`);
    }
  }
}
