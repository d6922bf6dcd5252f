/**
 * Apache's checkpoint files: a version, a count and one line per entry. Each is replaced atomically (write a temporary
 * file, fsync, rename, fsync the directory). Also has the helpers that read and replace other small files.
 */

import { NameMap } from "../../base/name-map.ts";
import type { Disk } from "../../base/ports.ts";
import { checksumLine, verifiedText } from "./checkpoint-checksum.ts";
import { CHECKSUM_TOPIC } from "./own-files.ts";

export const RECOVERY_POINTS_FILE = "recovery-point-offset-checkpoint";
export const LOG_STARTS_FILE = "log-start-offset-checkpoint";
export const HIGH_WATERMARKS_FILE = "replication-offset-checkpoint";
export const CLEANER_OFFSETS_FILE = "cleaner-offset-checkpoint";

/** The checkpoints of a directory's open logs, in the order in which they are written. */
export const LOG_CHECKPOINTS = [RECOVERY_POINTS_FILE, LOG_STARTS_FILE, HIGH_WATERMARKS_FILE] as const;
export type LogCheckpoint = (typeof LOG_CHECKPOINTS)[number];

const VERSION = "0";
/**
 * Prefixes the entry count if everything below the high watermarks is fsynced. Apache's high watermarks may exceed what
 * it has fsynced. It never writes the sign, but accepts it.
 */
const SYNCED = "+";
const utf8 = new TextEncoder();
const fromUtf8 = new TextDecoder();

/** As `readBytes`. */
export function readText(disk: Disk, path: string, isListed = false): string | null {
  const bytes = readBytes(disk, path, isListed);
  return bytes === null ? null : fromUtf8.decode(bytes);
}

/** Null if the file is missing. `isListed`: the caller has seen it in a listing, which spares a system call. */
export function readBytes(disk: Disk, path: string, isListed = false): Uint8Array | null {
  if (!isListed && disk.info(path) === null) return null;
  const file = disk.open(path, { readOnly: true });
  try {
    return disk.read(file, 0, disk.sizeBytes(file));
  } finally {
    disk.close(file);
  }
}

/** Replaces a file atomically: a crash leaves either the old or the new content. */
export async function replaceFile(disk: Disk, path: string, content: string | Uint8Array): Promise<void> {
  await putFile(disk, path, content);
  await disk.syncDirectory(path.slice(0, path.lastIndexOf("/")));
}

/** Like `replaceFile`, but the new content is durable only after the caller has fsynced the directory. */
export async function putFile(disk: Disk, path: string, content: string | Uint8Array): Promise<void> {
  const temporary = `${path}.tmp`;
  const file = disk.open(temporary);
  try {
    disk.truncate(file, 0);
    disk.write(file, 0, [typeof content === "string" ? utf8.encode(content) : content]);
    await disk.sync(file);
  } finally {
    disk.close(file);
  }
  disk.rename(temporary, path);
}

export function checkpointText(lines: readonly string[]): string {
  return [VERSION, String(lines.length), ...lines, ""].join("\n");
}

/**
 * Splits each line of a checkpoint into `fields` parts, or returns an error message. An empty file has no entries:
 * Apache creates it before it writes the first.
 */
export function parseCheckpoint(text: string, fields: number): string[][] | string {
  if (text === "") return [];
  const [version, count, ...rest] = text.split(/\r?\n/);
  if (version !== VERSION) return `unsupported version ${version?.slice(0, 20)}`;
  if (count === undefined || rest.pop() !== "") return "the last line is incomplete";
  const entries = rest.map((line) => line.split(/\s+/));
  const malformed = entries.findIndex((entry) => entry.length !== fields);
  if (malformed >= 0) return `line ${malformed + 3} is malformed`;
  return [`${entries.length}`, `${SYNCED}${entries.length}`].includes(count)
    ? entries
    : `expected ${count} entries but found ${entries.length}`;
}

/** Returns offsets by "topic-partition", null if the file is missing, or an error message. */
export function readOffsets(disk: Disk, path: string): Map<string, number> | string | null {
  const bytes = readBytes(disk, path);
  if (bytes === null) return null;
  const text = verifiedText(bytes);
  if (text === null) return "its checksum is wrong";
  const entries = parseCheckpoint(text, 3);
  if (typeof entries === "string") return entries;
  const offsets = new NameMap<number>();
  for (const [topic, partition, offset] of entries) {
    if (!/^\d+$/.test(partition as string) || !/^-?\d+$/.test(offset as string)) return "an offset is not a number";
    if (topic !== CHECKSUM_TOPIC) offsets.set(`${topic}-${partition}`, Number(offset));
  }
  return offsets;
}

/**
 * Whether Apache wrote the high watermark checkpoint. If so, records below the high watermarks may be unsynced, and a
 * gap between segments need not be data loss: Apache's followers replicate their leader's gaps.
 */
export function isLeftByApache(disk: Disk, directory: string): boolean {
  const text = readText(disk, `${directory}/${HIGH_WATERMARKS_FILE}`);
  if (text === null || text.startsWith(`${VERSION}\n${SYNCED}`)) return false;
  return typeof parseCheckpoint(text, 3) !== "string";
}

export interface PartitionOffset {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
}

export const offsetLine = ({ topic, partition, offset }: PartitionOffset): string =>
  `${topic} ${partition} ${offset}\n`;

/** `lines` are `count` results of `offsetLine`. `isSynced` marks high watermarks below which everything is fsynced. */
export function offsetLinesText(count: number, lines: string, isSynced: boolean): string {
  return `${VERSION}\n${isSynced ? SYNCED : ""}${count}\n${lines}`;
}

/** As `offsetLinesText`, with a checksum. */
export function checksummedText(count: number, lines: string): string {
  if (count === 0) return offsetLinesText(0, "", false);
  const text = offsetLinesText(count + 1, lines, false);
  return text + checksumLine(utf8.encode(text));
}

export function offsetsText(offsets: readonly PartitionOffset[]): string {
  return checksummedText(offsets.length, offsets.map(offsetLine).join(""));
}
