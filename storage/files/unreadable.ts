/** Tells a read that has failed because of rot from other disk errors. */
import { type Disk, DiskError, type FileId } from "../../base/ports.ts";

/** What bad sectors, and file systems with checksums such as btrfs and ZFS, report. */
const ROT_CODES: ReadonlySet<string> = new Set(["EIO", "EBADMSG", "EBADE", "EILSEQ", "EUCLEAN"]);

export function isUnreadable(error: unknown): boolean {
  return error instanceof DiskError && ["read", "load"].includes(error.operation) && ROT_CODES.has(error.code);
}

/** For a prefetch. The read that needs the bytes reports the error. */
export function ignoreUnreadable(error: unknown): void {
  if (!isUnreadable(error)) throw error;
}

/** As `readInto`, but it does not fail for an unreadable page after the first `neededBytes`. */
export function readAtLeast(
  disk: Pick<Disk, "readInto">,
  file: FileId,
  position: number,
  into: Uint8Array,
  neededBytes: number,
): number {
  try {
    return disk.readInto(file, position, into);
  } catch (error) {
    if (!isUnreadable(error) || into.length <= neededBytes) throw error;
    return disk.readInto(file, position, into.subarray(0, neededBytes));
  }
}
