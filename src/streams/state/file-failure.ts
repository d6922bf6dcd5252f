/** Explains why a store's files cannot be used, and what to do about it. */
import { statfsSync } from "node:fs";
import { dirname } from "node:path";
import { messageOf } from "../../../base/message-of.ts";
import { blockBytesOf } from "../../common/runtime/disk/free-space.ts";
import { StreamsError } from "../errors.ts";

const FREE_BYTES_MIN = 1 << 20;
export const DISK_FULL = "its disk is full";

export function isDiskFull(path: string): boolean {
  try {
    const stats = statfsSync(dirname(path));
    const { blocks, bfree, bavail } = stats;
    // Root can use the reserved blocks. Some network file systems report no size.
    return blocks > 0 && (process.geteuid?.() === 0 ? bfree : bavail) * blockBytesOf(stats) < FREE_BYTES_MIN;
  } catch {
    return false;
  }
}

export function storeFailure(path: string, operation: "open" | "read" | "write", cause: unknown): StreamsError {
  // LMDB reports a short write as an I/O error.
  const problem =
    operation !== "read" && (isDiskFull(path) || messageOf(cause).includes("No space left"))
      ? `${DISK_FULL}. Free some space and restart: the store is restored from its changelog.`
      : `${messageOf(cause)}. If it is corrupt, delete it: it is restored from its changelog.`;
  return new StreamsError(`Cannot ${operation} the store ${path}: ${problem}`, { cause });
}
