/**
 * Saves what is left of the metadata log of a quorum's only voter, while that is stopped (ADR 80). If every bad batch
 * can be restored, only their files are replaced. Otherwise the readable records are replayed, and the result replaces
 * the log as in the recovery of a quorum, which also skips the epochs and producer ids of the lost records.
 */
import { AssertionError } from "../../../../base/assert.ts";
import type { Disk } from "../../../../base/ports.ts";
import { parseCheckpoint, readBytes, readText, replaceFile } from "../../../../storage/files/checkpoint.ts";
import { LOG_SUFFIX, offsetOf } from "../../../../storage/files/names.ts";
import { fileNames } from "../../../../storage/log/interrupted-work.ts";
import { LEADER_EPOCHS_FILE } from "../../../../storage/log/leader-epochs.ts";
import { readKnownRecord } from "../../metadata/known-records.ts";
import { ImageLoader } from "../../metadata/loader.ts";
import { RecordError } from "../../metadata/records/error.ts";
import { type MetadataRecord, record } from "../../metadata/records/record.ts";
import { decodeBatches, decodeControl } from "../../raft/driver/batches.ts";
import { QUORUM_STATE_FILE, readElection } from "../../raft/driver/quorum-store.ts";
import { compareSnapshots, decodeSnapshot, parseSnapshotName, snapshotFileName } from "../../raft/driver/snapshot.ts";
import type { OffsetAndEpoch, VoterSet } from "../../raft/state.ts";
import { METADATA_LOG } from "../format.ts";
import { readMetaProperties } from "../meta-properties.ts";
import { type DamagedFile, readDamagedFile } from "./damaged-files.ts";
import { committedOffsetIn, copyMetadataLog, type RepairPorts } from "./metadata-files.ts";
import { CannotRecover, type Replacement, recoveredImage, replaceWithSnapshot } from "./quorum-recovery.ts";
import { withStoredTopics } from "./stored-topics.ts";

/** Records that no snapshot covers, and that cannot be read. The times are those of the batches around them. */
export interface LostChanges {
  readonly firstOffset: number;
  readonly lastOffset: number;
  readonly afterMs: number | null;
  readonly beforeMs: number | null;
}

export interface MetadataSalvage {
  readonly nodeId: number;
  readonly directory: string;
  /** Those with a bad range. */
  readonly files: readonly DamagedFile[];
  readonly lost: readonly LostChanges[];
  /** The types of the later records that depend on lost ones, and are left out too. */
  readonly skipped: readonly string[];
  /** The topics that are registered again from their partitions' directories. */
  readonly registered: readonly string[];
  /** Null if the log stays. */
  readonly recovery: Replacement | null;
}

/** Changes nothing. `directories` are all those of the node. @throws CannotRecover */
export function planMetadataSalvage(disk: Disk, directories: readonly string[]): MetadataSalvage {
  const directory = directories.find((each) => disk.info(`${each}/${METADATA_LOG}`) !== null);
  const nodeId = directory && readMetaProperties(disk, directory)?.nodeId;
  if (directory === undefined || typeof nodeId !== "number") {
    throw new CannotRecover(`${directories.join(", ")} has no ${METADATA_LOG}, or no meta.properties beside it.`);
  }
  const path = `${directory}/${METADATA_LOG}`;
  const election = readElection(disk, `${path}/${QUORUM_STATE_FILE}`);
  const committedOffset = committedOffsetIn(disk, directory);
  const replay = new Replay();
  const all = [
    ...replay.loadSnapshot(disk, directory),
    ...replay.loadSegments(readSegments(disk, path, committedOffset)),
  ];
  const { lost, skipped, voters } = replay;
  const replayed = replay.finish(committedOffset);
  const controllers = voters?.map(({ id }) => id) ?? [...replayed.controllers.keys(), election?.leaderId ?? nodeId];
  if (controllers.some((id) => id !== nodeId)) {
    throw new CannotRecover(
      `Node ${nodeId} is not the only controller. Start it: it fetches a corrupt metadata log again by itself.`,
    );
  }
  const files = all.filter((file) => file.lost.length + file.restored.length > 0);
  const plan = { nodeId, directory, files, lost, skipped, registered: [], recovery: null };
  if (lost.length === 0 && files.every((file) => file.lost.length === 0)) return plan;
  if (replayed.features.metadataVersion === null)
    throw new CannotRecover(`Too little of ${path} is readable: restore a backup.`);
  const { image, registered } =
    lost.length === 0 ? { image: replayed, registered: [] } : withStoredTopics(disk, nodeId, directories, replayed);
  const stored = { end: replay.end, highestEpoch: Math.max(replay.end.epoch, election?.epoch ?? 0) };
  const { recovered } = recoveredImage({ image, committedImage: image }, []);
  return { ...plan, registered, recovery: { directory, stored, voters, recovered } };
}

/** The caller holds the directory's lock. Returns the path of the copy of the log as it was. */
export async function executeMetadataSalvage(ports: RepairPorts, plan: MetadataSalvage): Promise<string> {
  if (plan.recovery !== null) return replaceWithSnapshot(ports, plan.recovery);
  const copy = await copyMetadataLog(ports, plan.directory);
  for (const { path, content } of plan.files) await replaceFile(ports.disk, path, content);
  return copy;
}

function readSegments(disk: Disk, path: string, fsyncedOffset: number): DamagedFile[] {
  const rows = parseCheckpoint(readText(disk, `${path}/${LEADER_EPOCHS_FILE}`) ?? "", 2);
  const entries = typeof rows === "string" ? [] : rows.map((row) => row.map(Number));
  const epochFor = (offset: number): number | null =>
    offset < fsyncedOffset ? (entries.findLast(([, start = 0]) => start <= offset)?.[0] ?? null) : null;
  const names = fileNames(disk, path)
    .filter((name) => name.endsWith(LOG_SUFFIX))
    .sort();
  return names.map((name, n) => {
    const offsets = { baseOffset: offsetOf(name) ?? 0, endOffset: offsetOf(names[n + 1] ?? "") ?? Infinity };
    return readDamagedFile(disk, `${path}/${name}`, { ...offsets, fsyncedOffset, epochs: { epochFor } });
  });
}

class Replay {
  readonly lost: LostChanges[] = [];
  readonly skipped: string[] = [];
  voters: VoterSet | null = null;
  end: OffsetAndEpoch = { offset: 0, epoch: 0 };
  private timeMs: number | null = null;
  private readonly loader = new ImageLoader();
  /** What the first leader has copied into the log: the feature levels, and the users of the formatting. */
  private bootstrap: readonly Uint8Array[] = [];
  private highestSnapshotOffset = 0;
  /** By name: the last topic that has had it. */
  private readonly topicIds = new Map<string, string>();

  /** Loads the latest snapshot that is whole, and returns those that it has read. */
  loadSnapshot(disk: Disk, directory: string): DamagedFile[] {
    const path = `${directory}/${METADATA_LOG}`;
    const formatted = readBytes(disk, `${directory}/bootstrap.checkpoint`);
    if (formatted !== null) this.bootstrap = decodeSnapshot(formatted, `${directory}/bootstrap.checkpoint`).records;
    const ids = fileNames(disk, path).flatMap((name) => parseSnapshotName(name) ?? []);
    const files: DamagedFile[] = [];
    for (const id of ids.sort(compareSnapshots).reverse()) {
      const file = readDamagedFile(disk, `${path}/${snapshotFileName(id)}`, { baseOffset: 0, endOffset: Infinity });
      files.push(file);
      this.highestSnapshotOffset ||= id.offset;
      if (file.lost.length > 0) continue;
      const { records, voters, lastContainedLogTimeMs: timestampMs } = decodeSnapshot(file.content, file.path);
      this.voters = voters;
      if (id.offset > 0) {
        this.loader.loadSnapshot(records.map(readKnownRecord), { offset: id.offset - 1, epoch: id.epoch, timestampMs });
        [this.end, this.timeMs, this.bootstrap] = [id, timestampMs, []];
        for (const topic of this.loader.image.topicsById.values()) this.topicIds.set(topic.name, topic.id);
      } else if (records.length > 0) this.bootstrap = records;
      break;
    }
    return files;
  }

  loadSegments(files: readonly DamagedFile[]): readonly DamagedFile[] {
    for (const decoded of files
      .values()
      .flatMap(({ batches }) => batches)
      .flatMap(decodeBatches)) {
      const { baseOffset, lastOffset, epoch, appendTimeMs, records, control } = decoded;
      if (lastOffset < this.end.offset) continue;
      this.skipTo(baseOffset, appendTimeMs);
      [this.end, this.timeMs] = [{ offset: lastOffset + 1, epoch }, appendTimeMs];
      if (records.length > 0) this.bootstrap = [];
      for (const each of records.map(readKnownRecord)) if (!this.apply(each)) this.skipped.push(each.type);
      for (const change of control.map(decodeControl)) if (change?.type === "voters") this.voters = change.voters;
    }
    return files;
  }

  finish(committedOffset: number): ImageLoader["image"] {
    this.skipTo(Math.max(committedOffset, this.highestSnapshotOffset), null);
    this.loader.load([]);
    return this.loader.image;
  }

  private skipTo(offset: number, beforeMs: number | null): void {
    if (offset <= this.end.offset) return;
    this.lost.push({ firstOffset: this.end.offset, lastOffset: offset - 1, afterMs: this.timeMs, beforeMs });
    this.end = { offset, epoch: this.end.epoch };
    for (const each of this.bootstrap) this.apply(readKnownRecord(each));
    this.apply(record("EndTransactionRecord", {})); // without its end, a transaction would hide all later records
  }

  /** A second topic of one name shows that the first was deleted, even if the record of that is lost. */
  private noteTopic(name: string, topicId: string): void {
    const formerId = this.topicIds.get(name);
    if (formerId !== undefined && this.lost.length > 0) this.apply(record("RemoveTopicRecord", { topicId: formerId }));
    this.topicIds.set(name, topicId);
  }

  /** False if the record contradicts the metadata so far. */
  private apply(each: MetadataRecord): boolean {
    const { offset, epoch } = this.end;
    if (each.type === "TopicRecord") this.noteTopic(each.value.name, each.value.topicId);
    try {
      this.loader.load([{ baseOffset: offset - 1, epoch, timestampMs: this.timeMs ?? 0, records: [each] }], true);
      return true;
    } catch (error) {
      // Replaying asserts that the subject of a change exists, which holds only in a log without losses.
      if (this.lost.length > 0 && (error instanceof RecordError || error instanceof AssertionError)) return false;
      throw error;
    }
  }
}
