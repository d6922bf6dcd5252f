/**
 * Validates a log's batches in small steps, to find corruption before a reader does. Pages that are not in memory are
 * read off the event loop and evicted again, so that the scan does not push the clients' pages out of the cache.
 */

import { DiskError } from "../../base/ports.ts";
import { nextSlice } from "../../base/slices.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { ignoreUnreadable } from "../files/unreadable.ts";
import type { Segment } from "../segment/segment.ts";
import type { LocalLog } from "./local-log.ts";
import type { Reads } from "./reads.ts";

const STEP_BYTES = 256 << 10;
/** Whether a range is cached is noted this far ahead, before the kernel's read-ahead can have loaded it. */
const LOOK_AHEAD_BYTES = 32 << 20;
const FOLIO_BYTES_MAX = 2 << 20;

/** Reports corruption and disk errors as a read does. It skips a segment that is deleted or truncated meanwhile. */
export async function* scanLog(log: LocalLog, reads: Reads): AsyncGenerator<number> {
  for (const segment of [...log.segments.all]) {
    try {
      yield* scanSegment(log, reads, segment);
    } catch (error) {
      if (!(error instanceof KafkaError || error instanceof DiskError)) throw error;
      log.health.failed(error);
    }
  }
}

async function* scanSegment(log: LocalLog, reads: Reads, segment: Segment): AsyncGenerator<number> {
  const { segments, health, truncationCount } = log;
  const { disk, clock } = log.options;
  const isUnchanged = (): boolean =>
    health.isUsable &&
    !log.truncating &&
    log.truncationCount === truncationCount &&
    segments.at(segments.floorIndex(segment.baseOffset)) === segment;
  const end = segment.writtenBytes;
  const lengthAt = (position: number): number => Math.min(STEP_BYTES, end - position);
  const wasCached: boolean[] = [];
  let nextBatch = 0;
  let coldFrom = 0;
  for (let from = 0; from < end && isUnchanged(); from += STEP_BYTES) {
    const file = segment.fileUpTo(end);
    for (let at = wasCached.length * STEP_BYTES; at < Math.min(end, from + LOOK_AHEAD_BYTES); at += STEP_BYTES) {
      wasCached.push(disk.cached(file, at, lengthAt(at)));
    }
    const length = lengthAt(from);
    if (!disk.cached(file, from, length) || wasCached.includes(false, from / STEP_BYTES)) {
      // Evicted pages may have been corrupted on disk, and readers are about to find them in the cache.
      segment.checked.forget(nextBatch, Number.POSITIVE_INFINITY);
      await disk.load(file, from, length).catch(ignoreUnreadable);
    }
    await nextSlice(clock, "scanning for corruption");
    if (!isUnchanged()) return;
    if (nextBatch < from + length) nextBatch = reads.checkBetween(segment, nextBatch, from + length);
    // The kernel evicts only whole folios, which can be larger than a step.
    if (wasCached[from / STEP_BYTES] === true) coldFrom = from + length;
    else disk.evict?.(segment.fileUpTo(end), coldFrom, from + length - coldFrom);
    coldFrom = Math.max(coldFrom, from - FOLIO_BYTES_MAX);
    yield length;
  }
}
