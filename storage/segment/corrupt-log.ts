/** The error for a log's own files that fail validation. */

import { KafkaError } from "../../protocol/errors.ts";
import type { Segment } from "./segment.ts";
import type { BadRange } from "./survey.ts";

export class CorruptLog extends KafkaError {
  /** Set by the log's owner if another replica may serve the records, so that a client should try again. */
  isReplicated = false;
  /** It is an I/O error that no survey has confirmed yet, so a client should try again too. */
  mayPass = false;
  /** The base offset of the corrupt segment; Infinity if that is unknown. */
  readonly segmentOffset: number;

  constructor(message: string, segmentOffset = Infinity) {
    super("CORRUPT_MESSAGE", message);
    this.segmentOffset = segmentOffset;
  }
}

/** A read has met a bad range that was found and logged before. */
export class KnownCorruption extends CorruptLog {
  constructor({ file, baseOffset }: Segment, { fromPosition, firstOffset, endOffset }: BadRange) {
    super(`${file.path} is corrupt at byte ${fromPosition}, in offsets ${firstOffset} to ${endOffset - 1}`, baseOffset);
  }
}
