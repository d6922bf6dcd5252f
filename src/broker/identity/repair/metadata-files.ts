/** Reads the metadata log of a stopped node without changing it, and sets it aside or copies it before a repair. */

import type { Disk, Ports } from "../../../../base/ports.ts";
import * as batch from "../../../../protocol/records/batch.ts";
import {
  RECOVERY_POINTS_FILE,
  readBytes,
  readOffsets,
  readText,
  replaceFile,
} from "../../../../storage/files/checkpoint.ts";
import {
  DELETE_DIRECTORY_SUFFIX,
  LOG_SUFFIX,
  markedDirectoryName,
  STRAY_DIRECTORY_SUFFIX,
} from "../../../../storage/files/names.ts";
import { removeTree } from "../../../../storage/files/remove-tree.ts";
import { isIntact } from "../../../../storage/segment/batch-facts.ts";
import { WholeWalk } from "../../../../storage/segment/batch-walk.ts";
import type { MetadataImage } from "../../metadata/image.ts";
import { readKnownRecord } from "../../metadata/known-records.ts";
import { ImageLoader } from "../../metadata/loader.ts";
import { type DecodedBatch, decodeBatches, decodeControl } from "../../raft/driver/batches.ts";
import { readElection } from "../../raft/driver/quorum-store.ts";
import { compareSnapshots, decodeSnapshot, parseSnapshotName, snapshotFileName } from "../../raft/driver/snapshot.ts";
import { METADATA_TOPIC } from "../../raft/driver.ts";
import type { OffsetAndEpoch, VoterSet } from "../../raft/state.ts";
import { METADATA_LOG } from "../format.ts";
import { readAllPages } from "./damaged-files.ts";

export type RepairPorts = Pick<Ports, "disk" | "clock" | "random">;

export interface StoredMetadata {
  /** Includes the records that were not known to be committed. */
  readonly image: MetadataImage;
  /** Without them. */
  readonly committedImage: MetadataImage;
  /** The end of the valid records. */
  readonly end: OffsetAndEpoch;
  /** The highest epoch that the node has seen, in its log or in an election. */
  readonly highestEpoch: number;
  /** The checkpointed end of the committed records. It is above `end` only if the log is corrupt. */
  readonly committedOffset: number;
  /** Null in a static quorum. */
  readonly voters: VoterSet | null;
  /** The end of the records that are certainly committed, also if the checkpoint is outdated. */
  readonly provenOffset: number;
  /** The end of the latest snapshot. */
  readonly snapshotOffset: number;
  /** The timestamps of the batches after the snapshot, by their end offsets. */
  readonly batchTimesMs: ReadonlyMap<number, number>;
}

/**
 * Whether two logs are of different quorums, as when empty voters have elected each other. Within one quorum, the log
 * that ends later has every record that the other has committed.
 */
export function areOfTwoQuorums(a: StoredMetadata, b: StoredMetadata): boolean {
  const [earlier, later] = compareSnapshots(a.end, b.end) <= 0 ? [a, b] : [b, a];
  const { provenOffset } = earlier;
  if (later.end.offset < provenOffset) return true;
  const timeMs = earlier.batchTimesMs.get(provenOffset);
  if (timeMs === undefined || later.snapshotOffset >= provenOffset) return false;
  return later.batchTimesMs.get(provenOffset) !== timeMs;
}

/** Replays the latest snapshot and the records after it, up to the first batch that is corrupt or missing. */
export function readStoredMetadata(disk: Disk, directory: string): StoredMetadata {
  const path = `${directory}/${METADATA_LOG}`;
  const names = disk.info(path) === null ? [] : disk.list(path).map(({ name }) => name);
  const loader = new ImageLoader();
  const snapshotIds = names.flatMap((name) => parseSnapshotName(name) ?? []);
  let end = snapshotIds.sort(compareSnapshots).at(-1) ?? { offset: 0, epoch: 0 };
  let voters: VoterSet | null = null;
  if (snapshotIds.length > 0) {
    const file = `${path}/${snapshotFileName(end)}`;
    const snapshot = decodeSnapshot(readBytes(disk, file) as Uint8Array, file);
    const provenance = { offset: end.offset - 1, epoch: end.epoch, timestampMs: snapshot.lastContainedLogTimeMs };
    voters = snapshot.voters;
    // The records of the snapshot at offset 0 were never committed: the first leader copies them into the log.
    if (end.offset > 0) loader.loadSnapshot(snapshot.records.map(readKnownRecord), provenance);
  }
  const committedOffset = committedOffsetIn(disk, directory);
  let committedImage = loader.image;
  const snapshotOffset = end.offset;
  let provenOffset = snapshotOffset;
  const batchTimesMs = new Map<number, number>();
  let beganEpoch = false;
  const segments = names.filter((name) => name.endsWith(LOG_SUFFIX)).sort();
  for (const decoded of segments.values().flatMap((name) => validBatches(disk, `${path}/${name}`))) {
    const { baseOffset, lastOffset, epoch, appendTimeMs, records, control } = decoded;
    if (lastOffset < end.offset) continue;
    if (baseOffset !== end.offset || epoch < end.epoch) break;
    loader.load([{ baseOffset, epoch, timestampMs: appendTimeMs, records: records.map(readKnownRecord) }]);
    for (const change of control.map(decodeControl)) if (change?.type === "voters") voters = change.voters;
    // A leader appends a second batch only when the first of its epoch is committed.
    if (beganEpoch && epoch === end.epoch) provenOffset = end.offset;
    beganEpoch = epoch > end.epoch;
    end = { offset: lastOffset + 1, epoch };
    batchTimesMs.set(end.offset, appendTimeMs);
    if (end.offset <= committedOffset) [committedImage, provenOffset] = [loader.image, end.offset];
  }
  const highestEpoch = Math.max(end.epoch, readElection(disk, `${path}/quorum-state`)?.epoch ?? 0);
  const history = { provenOffset, snapshotOffset, batchTimesMs };
  return { image: loader.image, committedImage, end, highestEpoch, committedOffset, voters, ...history };
}

export function committedOffsetIn(disk: Disk, directory: string): number {
  const points = readOffsets(disk, `${directory}/${RECOVERY_POINTS_FILE}`);
  return typeof points === "string" ? 0 : (points?.get(METADATA_LOG) ?? 0);
}

function* validBatches(disk: Disk, path: string): Generator<DecodedBatch> {
  const file = disk.open(path, { readOnly: true });
  try {
    const walk = new WholeWalk(disk, file, 0, disk.sizeBytes(file));
    while (walk.next() && batch.magic(walk.bytes, walk.at) === 2 && isIntact(walk.bytes, walk.at)) {
      yield* decodeBatches(walk.bytes.slice(walk.at, walk.at + walk.sizeBytes));
    }
  } finally {
    disk.close(file);
  }
}

/** Odradek and Apache Kafka both ignore a directory of this name. */
function strayPath({ random }: RepairPorts, directory: string): string {
  const uniqueId = Buffer.from(random.bytes(16)).toString("hex");
  return `${directory}/${markedDirectoryName(METADATA_TOPIC, 0, uniqueId, STRAY_DIRECTORY_SUFFIX)}`;
}

/** Returns the path of the copy. It gets that name only when it is complete. */
export async function copyMetadataLog(ports: RepairPorts, directory: string): Promise<string> {
  const { disk } = ports;
  const from = `${directory}/${METADATA_LOG}`;
  const partial = `${directory}/${markedDirectoryName(METADATA_TOPIC, 0, "partial", DELETE_DIRECTORY_SUFFIX)}`;
  removeTree(disk, partial);
  disk.makeDirectory(partial);
  disk.makePrivate?.(partial); // the log holds passwords and SCRAM keys
  for (const { name, directory: isDirectory } of disk.list(from)) {
    if (!isDirectory) await replaceFile(disk, `${partial}/${name}`, readAllPages(disk, `${from}/${name}`));
  }
  const copy = strayPath(ports, directory);
  disk.rename(partial, copy);
  await disk.syncDirectory(directory);
  return copy;
}

/** Renames the log, so that the node fetches the metadata again. Returns the new path; null if there is no log. */
export async function setMetadataLogAside(ports: RepairPorts, directory: string): Promise<string | null> {
  const { disk } = ports;
  await resetRecoveryPoint(disk, directory);
  if (disk.info(`${directory}/${METADATA_LOG}`) === null) return null;
  const stray = strayPath(ports, directory);
  disk.rename(`${directory}/${METADATA_LOG}`, stray);
  await disk.syncDirectory(directory);
  return stray;
}

/** Startup takes records that are missing below the recovery point for corruption. */
export async function resetRecoveryPoint(disk: Disk, directory: string): Promise<void> {
  const path = `${directory}/${RECOVERY_POINTS_FILE}`;
  const text = readText(disk, path);
  if (text !== null) await replaceFile(disk, path, text.replace(/^(__cluster_metadata 0) \d+$/m, "$1 0"));
}
