/** Tells corruption from the other reasons for which a log can fail to load, such as a bug. */

import { isUnreadable } from "../files/unreadable.ts";
import { CorruptLog } from "./corrupt-log.ts";

/** A file of a log is malformed or missing, or contradicts the others. */
export class CorruptFile extends Error {}

/** Bytes with a valid checksum that do not decode are no corruption: every replica has the same. */
export function isCorruption(error: unknown): boolean {
  return error instanceof CorruptFile || error instanceof CorruptLog || isUnreadable(error);
}
