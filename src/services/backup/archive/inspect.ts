/** Lists and verifies the backups of a location. Damage is reported, and the rest is still read. */

import { free } from "../../../../base/free-buffer.ts";
import type { Clock } from "../../../../base/ports.ts";
import type { TopicPartition } from "../../../../protocol/topic-partition.ts";
import { DamagedObject } from "../errors.ts";
import { DOWNLOADS, type Transfer } from "../transfer.ts";
import { type Archive, damageNoteKey, manifestKey, placesOf } from "./archive.ts";
import { encode, type Manifest, type Segment, timeText } from "./format.ts";

export interface BackupSummary {
  readonly sequence: number;
  readonly time: string;
  readonly clusterId: string;
  readonly topics: number;
  readonly groups: number;
  /** Of all segments that it needs, also those that it shares with other backups. */
  readonly sizeBytes: number;
  readonly problems: readonly string[];
}

export interface Inspection {
  readonly backups: BackupSummary[];
  /** One message for each missing or corrupt object. */
  readonly damage: string[];
}

function summaryOf(manifest: Manifest, segments: readonly Segment[]): BackupSummary {
  const { sequence, timeMs, clusterId, topics, groups, problems } = manifest;
  const sizeBytes = segments.reduce((sum, each) => sum + each.sizeBytes, 0);
  return {
    sequence,
    time: timeText(timeMs),
    clusterId,
    topics: topics.length,
    groups: groups.length + (manifest.shareGroups?.length ?? 0),
    sizeBytes,
    problems,
  };
}

export interface Verification {
  readonly transfer: Transfer;
  readonly clock: Clock;
  /** Resolves with whether it has written the segment again. What stays corrupt is then noted for the next backup. */
  readonly repair?: (place: TopicPartition, segment: Segment) => Promise<boolean>;
}

/** Reads manifests and indexes. With `verify` it also reads each segment, once. */
export async function inspectArchive(archive: Archive, verify?: Verification): Promise<Inspection> {
  const backups: BackupSummary[] = [];
  const damage = new Map<string, string>();
  const note = (failure: unknown): void => {
    if (!(failure instanceof DamagedObject)) throw failure;
    damage.set(failure.key, failure.message);
  };
  const all = new Map<string, Segment>();
  const places = new Map<string, TopicPartition>();
  const sequences = await archive.sequences();
  for (const [n, sequence] of sequences.entries()) {
    const expected = (sequences[n - 1] ?? sequence - 1) + 1;
    if (sequence !== expected) note(new DamagedObject(manifestKey(expected), "is missing"));
    try {
      const manifest = await archive.manifest(sequence);
      const lostIndexes = new Set<string>();
      const segments = await archive.listedSegments(manifest, lostIndexes, note);
      if (verify !== undefined) {
        for (const segment of segments) all.set(segment.key, segment);
        for (const [logId, place] of placesOf(manifest)) places.set(logId, place);
      }
      if (lostIndexes.size > 0) continue;
      await archive.segments(manifest); // checks that the logs have no gap
      if (manifest.isComplete) backups.push(summaryOf(manifest, segments));
    } catch (failure) {
      note(failure);
    }
  }
  if (verify !== undefined) {
    const { transfer, clock, repair } = verify;
    transfer.total = all.values().reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    await transfer.each([...all.values()], DOWNLOADS, async (segment) => {
      const sinceMs = clock.ticksMs();
      await archive.read(segment).then(free, note);
      await transfer.moved(segment.sizeBytes, segment.sizeBytes, sinceMs);
      if (!damage.has(segment.key)) return;
      if (await repair?.(places.get(segment.logId) as TopicPartition, segment)) damage.delete(segment.key);
    });
    if (repair !== undefined)
      for (const key of damage.keys()) await archive.store.create(damageNoteKey(key), encode(key));
  }
  return { backups, damage: [...damage.values()] };
}
