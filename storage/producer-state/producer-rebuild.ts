/** Rebuilds producer state from the newest usable snapshot and the batches after it. */

import type { Clock } from "../../base/ports.ts";
import { nextSlice } from "../../base/slices.ts";
import * as batch from "../../protocol/records/batch.ts";
import { readBytes } from "../files/checkpoint.ts";
import { snapshotName } from "../files/names.ts";
import { ignoreUnreadable } from "../files/unreadable.ts";
import { hasProducer } from "../segment/batch-facts.ts";
import type { Segment } from "../segment/segment.ts";
import type { SegmentList } from "../segment/segment-list.ts";
import type { LogPlace } from "../settings.ts";
import { decodeProducerSnapshot } from "./producer-snapshot.ts";
import { ProducerState } from "./producer-state.ts";

/** The bytes read before yielding to the event loop. */
export const SLICE_BYTES: number = 8 << 20;
export const REPLAY_BUFFER_BYTES: number = 64 << 10;

export interface ProducerRebuild {
  readonly segments: SegmentList;
  readonly logStartOffset: number;
  readonly upTo: number;
}

/** Rebuilds the state up to `upTo`. Returns the paths of the snapshots that it wrote. */
export async function rebuildProducers(
  producers: ProducerState,
  { segments, logStartOffset, upTo }: ProducerRebuild,
  clock: Clock,
): Promise<string[]> {
  const written: string[] = [];
  const snapshot = () => {
    const path = producers.takeSnapshot();
    if (path !== null) written.push(path);
  };
  const snapshotAt = segments.baseOffsets().slice(-2);
  producers.historyEndsAt(snapshotAt[0] ?? 0);
  const nothingToDo = producers.isEmpty && producers.mapEndOffset >= upTo;
  producers.truncateAndReload(logStartOffset, upTo);
  if (upTo > producers.mapEndOffset && !nothingToDo && segments.count > 0) {
    const buffer = new Uint8Array(REPLAY_BUFFER_BYTES);
    for (const segment of segments.from(producers.mapEndOffset)) {
      if (segment.baseOffset >= upTo) break;
      const start = Math.max(segment.baseOffset, producers.mapEndOffset, logStartOffset);
      producers.advanceTo(start);
      if (snapshotAt.includes(segment.baseOffset)) snapshot();
      await replaySegment(producers, segment, start, upTo, buffer, clock);
    }
  }
  producers.advanceTo(upTo);
  snapshot();
  return written;
}

/**
 * The snapshot at the base offset of a segment. If its file is missing or corrupt, it is computed from the newest valid
 * snapshot below and the batches after that. No file changes.
 */
export async function producerSnapshotAt(
  options: LogPlace,
  segments: SegmentList,
  offset: number,
): Promise<Uint8Array> {
  const { disk, clock, logger, path: directory, topic, partition } = options;
  const expirationMs = () => options.settings.producerIdExpirationMs;
  const producers = new ProducerState({
    disk,
    clock,
    logger,
    directory,
    expirationMs,
    partition: `${topic}-${partition}`,
  });
  const candidates = segments.all.filter(({ baseOffset }) => baseOffset <= offset);
  for (const { baseOffset } of candidates.toReversed()) {
    let bytes: Uint8Array | null = null;
    try {
      bytes = readBytes(disk, `${directory}/${snapshotName(baseOffset)}`);
    } catch (error) {
      ignoreUnreadable(error);
    }
    const entries = bytes === null ? "missing" : decodeProducerSnapshot(bytes);
    if (typeof entries === "string") continue;
    producers.restore(entries, baseOffset);
    break;
  }
  const from = producers.mapEndOffset;
  for (const segment of candidates.filter(({ baseOffset }) => baseOffset >= from && baseOffset < offset)) {
    await replaySegment(producers, segment, segment.baseOffset, offset, new Uint8Array(REPLAY_BUFFER_BYTES), clock);
  }
  return producers.encode();
}

async function replaySegment(
  producers: ProducerState,
  segment: Segment,
  start: number,
  upTo: number,
  buffer: Uint8Array,
  clock: Clock,
): Promise<void> {
  segment.wasReplayed = true;
  const place = segment.locate(start);
  if (place === null) return;
  const walk = segment.headersFrom(place.position, buffer);
  let paused = place.position;
  while (walk.next() && walk.lastOffset < upTo) {
    if (!hasProducer(walk.bytes, walk.at)) continue;
    if (batch.isControl(walk.bytes, walk.at)) {
      producers.replay(segment.file.disk.read(segment.file.get(), walk.position, walk.sizeBytes), 0);
    } else {
      producers.replay(walk.bytes, walk.at);
    }
    if (walk.position - paused > 4 * SLICE_BYTES) {
      paused = walk.position;
      await nextSlice(clock, "log recovery");
    }
  }
}
