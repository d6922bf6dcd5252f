/** Disk snapshots that tests copy and corrupt. */
import { MemoryDisk } from "../../base/testing/memory-disk.ts";

/** Contents by path. */
export type Image = ReadonlyMap<string, Uint8Array>;

export function imageOf(disk: MemoryDisk, directory = "/"): Image {
  const files = new Map<string, Uint8Array>();
  for (const { name, directory: isDirectory } of disk.list(directory)) {
    const path = `${directory === "/" ? "" : directory}/${name}`;
    if (!isDirectory) files.set(path, disk.contentOf(path));
    else for (const [inner, content] of imageOf(disk, path)) files.set(inner, content);
  }
  return files;
}

/** A disk with the image's files and these changes; null removes a file. */
export function diskWith(
  image: Image,
  changes: Readonly<Record<string, Uint8Array | null>> = {},
  nowMs?: () => number,
): MemoryDisk {
  const files = new Map<string, Uint8Array | null>(image);
  for (const path in changes) files.set(path, changes[path] ?? null);
  return MemoryDisk.holding([...files].filter(isPresent), nowMs);
}

const isPresent = (file: [string, Uint8Array | null]): file is [string, Uint8Array] => file[1] !== null;

export const corruptionKinds = ["truncated", "zeros", "garbage"] as const;
export type CorruptionKind = (typeof corruptionKinds)[number];

/** A copy that is corrupt from `at` on. */
export function corruptedFrom(content: Uint8Array, at: number, kind: CorruptionKind): Uint8Array {
  if (kind === "truncated") return content.slice(0, at);
  const copy = content.slice();
  for (let n = at; n < copy.length; n++) copy[n] = kind === "zeros" ? 0 : (content[n] as number) ^ (0x5a + (n % 160));
  return copy;
}

export function flipped(content: Uint8Array, bit: number): Uint8Array {
  const copy = content.slice();
  copy[bit >> 3] = (copy[bit >> 3] as number) ^ (1 << (bit & 7));
  return copy;
}

export const sameBytes = (a: Uint8Array, b: Uint8Array): boolean => a.length === b.length && Buffer.compare(a, b) === 0;
