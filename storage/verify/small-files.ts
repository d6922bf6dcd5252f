/** Verifies the text files of a partition and of a log directory, more strictly than startup does. */

import type { Disk } from "../../base/ports.ts";
import { readCheckedJson } from "../files/checked-json.ts";
import { parseCheckpoint, readBytes, readOffsets, readText } from "../files/checkpoint.ts";
import { verifiedText } from "../files/checkpoint-checksum.ts";
import { EXPIRY_MARKS_FILE } from "../files/own-files.ts";
import { type EpochEntry, LEADER_EPOCHS_FILE } from "../log/leader-epochs.ts";
import { PARTITION_METADATA_FILE, readPartitionMetadata } from "../log/partition-metadata.ts";
import type { VerifyReport } from "./report.ts";

/** Null if the file is missing or malformed. */
export function verifyEpochs(disk: Disk, directory: string, report: VerifyReport): readonly EpochEntry[] | null {
  const path = `${directory}/${LEADER_EPOCHS_FILE}`;
  const text = readText(disk, path);
  if (text === null) return null;
  report.file();
  report.read(text.length);
  const lines = parseCheckpoint(text, 2);
  if (typeof lines === "string") {
    report.damage(path, lines);
    return null;
  }
  const entries: EpochEntry[] = [];
  for (const [first, second] of lines as [string, string][]) {
    const last = entries.at(-1);
    const entry = { epoch: Number(first), startOffset: Number(second) };
    if (!/^\d+$/.test(first) || !/^\d+$/.test(second))
      report.damage(path, `${first} ${second} is not an epoch and its offset`);
    else if (last !== undefined && (entry.epoch <= last.epoch || entry.startOffset <= last.startOffset)) {
      report.damage(
        path,
        `epoch ${entry.epoch} from ${entry.startOffset} follows epoch ${last.epoch} from ${last.startOffset}`,
      );
    } else {
      entries.push(entry);
      continue;
    }
    return null;
  }
  return entries;
}

/** `expected`: what the metadata says, null where nothing is known. */
export function verifyTopicId(disk: Disk, directory: string, expected: string | null, report: VerifyReport): void {
  const path = `${directory}/${PARTITION_METADATA_FILE}`;
  const info = disk.info(path);
  if (info === null) return;
  report.file();
  report.read(info.sizeBytes);
  try {
    const found = readPartitionMetadata(disk, directory);
    if (expected !== null && found !== expected)
      report.damage(path, `topic id ${found}, but the metadata log has ${expected}`);
    if (!/^version: 0\r?\ntopic_id: \S+\r?\n?$/.test(readText(disk, path) ?? "")) report.damage(path, "malformed file");
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    report.damage(path, error.message);
  }
}

/** Null if the file is missing or malformed. */
export function verifyOffsets(disk: Disk, path: string, report: VerifyReport): ReadonlyMap<string, number> | null {
  const info = disk.info(path);
  if (info === null) return null;
  report.file();
  report.read(info.sizeBytes);
  const offsets = readOffsets(disk, path);
  if (typeof offsets === "string") {
    report.damage(path, offsets);
    return null;
  }
  reportFlippedBit(disk, path, report);
  return offsets;
}

export function verifyExpiryMarks(disk: Disk, directory: string, report: VerifyReport): void {
  const path = `${directory}/${EXPIRY_MARKS_FILE}`;
  const info = disk.info(path);
  if (info === null) return;
  report.file();
  report.read(info.sizeBytes);
  if (readCheckedJson(disk, path) === "corrupt")
    report.damage(path, "its checksum is wrong; the next compaction replaces it");
  else reportFlippedBit(disk, path, report);
}

function reportFlippedBit(disk: Disk, path: string, report: VerifyReport): void {
  if (verifiedText(readBytes(disk, path) ?? new Uint8Array(0)) !== readText(disk, path)) {
    report.damage(path, "a bit has flipped, which startup corrects by the checksum");
  }
}
