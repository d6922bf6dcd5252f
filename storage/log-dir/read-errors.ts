/** Decides whether the I/O error of a read is a bad range of one file, or the failure of the whole disk (ADR 80). */
import { type Clock, type Disk, DiskError } from "../../base/ports.ts";
import { RECOVERY_POINTS_FILE, readBytes } from "../files/checkpoint.ts";
import { offsetOf } from "../files/names.ts";
import { isUnreadable } from "../files/unreadable.ts";

const REMEMBERED_MS = 24 * 3_600_000;
const FILES_MAX = 16;

interface ReadErrorsOptions {
  readonly disk: Disk;
  readonly clock: Pick<Clock, "ticksMs">;
  readonly path: string;
}

export class ReadErrors {
  private readonly options: ReadErrorsOptions;
  /** When each file last had an error. */
  private readonly files = new Map<string, number>();

  constructor(options: ReadErrorsOptions) {
    this.options = options;
  }

  /** Notes the error. True if it is rot in a segment or one of its other files, and the disk has few of those. */
  readonly isBadRange = (error: DiskError): boolean => {
    if (!isUnreadable(error) || offsetOf(error.path.slice(error.path.lastIndexOf("/") + 1)) === null) return false;
    const nowMs = this.options.clock.ticksMs();
    for (const [path, atMs] of this.files) if (nowMs - atMs > REMEMBERED_MS) this.files.delete(path);
    return this.files.set(error.path, nowMs).size <= FILES_MAX && this.readsAnotherFile();
  };

  private readsAnotherFile(): boolean {
    try {
      readBytes(this.options.disk, `${this.options.path}/${RECOVERY_POINTS_FILE}`);
      return true;
    } catch (error) {
      if (error instanceof DiskError) return false;
      throw error;
    }
  }
}
