/** Reads the files of a corrupt metadata log, and restores in memory the batches with one wrong bit. */
import type { Disk } from "../../../../base/ports.ts";
import * as batch from "../../../../protocol/records/batch.ts";
import { correctOneBit, withHeader } from "../../../../storage/segment/batch-correction.ts";
import { PageReader } from "../../../../storage/segment/page-reader.ts";
import { type BadRange, Survey, type SurveyBounds } from "../../../../storage/segment/survey.ts";

/** Up to this size, other damage is taken for one wrong bit in less than one of 8,000 cases. */
const CORRECTED_BYTES_MAX = 64 << 10;

export interface DamagedFile {
  readonly path: string;
  /** With the restored batches. */
  readonly content: Uint8Array;
  /** The valid and the restored ones. */
  readonly batches: readonly Uint8Array[];
  readonly restored: readonly BadRange[];
  readonly lost: readonly BadRange[];
}

function withReader<Result>(disk: Disk, path: string, read: (reader: PageReader) => Result): Result {
  const file = disk.open(path, { readOnly: true });
  try {
    return read(new PageReader(disk, file, disk.sizeBytes(file)));
  } finally {
    disk.close(file);
  }
}

/** The pages that the disk cannot read are zeros. */
export function readAllPages(disk: Disk, path: string): Uint8Array {
  return withReader(disk, path, (reader) => reader.copy(0, reader.sizeBytes));
}

export function readDamagedFile(disk: Disk, path: string, bounds: SurveyBounds): DamagedFile {
  return withReader(disk, path, (reader) => {
    const content = reader.copy(0, reader.sizeBytes);
    const [batches, restored, lost]: [Uint8Array[], BadRange[], BadRange[]] = [[], [], []];
    for (const step of new Survey(reader, bounds).steps()) {
      if (step.found === "batch") batches.push(content.subarray(step.position, step.position + step.bytes.length));
      if (step.found !== "range") continue;
      const bytes = restore(content, step.range, bounds);
      (bytes === null ? lost : restored).push(step.range);
      if (bytes === null) continue;
      content.set(bytes, step.position);
      batches.push(bytes);
    }
    return { path, content, batches, restored, lost };
  });
}

function restore(content: Uint8Array, range: BadRange, { epochs }: SurveyBounds): Uint8Array | null {
  const { fromPosition, toPosition, firstOffset, endOffset, isUnreadable } = range;
  const damaged = content.subarray(fromPosition, toPosition);
  const bytes = withHeader(
    damaged,
    firstOffset,
    epochs?.epochFor(firstOffset) ?? batch.partitionLeaderEpoch(damaged, 0),
  );
  if (bytes === null || isUnreadable) return null;
  if (!batch.isValid(bytes, 0) && (bytes.length > CORRECTED_BYTES_MAX || !correctOneBit(bytes))) return null;
  return endOffset === Infinity || batch.lastOffset(bytes, 0) + 1 === endOffset ? bytes : null;
}
