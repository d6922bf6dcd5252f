/**
 * The metadata log and its neighbours: snapshots, the bootstrap snapshot, the last vote. What they say of topics is
 * what the partitions are then compared with.
 */
import type { Disk } from "../../../../base/ports.ts";
import { METADATA_TOPIC_ID, ZERO_UUID } from "../../../../base/uuid.ts";
import { DecodeError } from "../../../../protocol/bytes/decode-error.ts";
import { Reader } from "../../../../protocol/bytes/reader.ts";
import { configResourceTypes } from "../../../../protocol/config-resources.ts";
import { controlRecords } from "../../../../protocol/generated/records/control-records.ts";
import type { PartitionChangeRecord } from "../../../../protocol/generated/records/metadata/partition-change-record.ts";
import type { PartitionRecord } from "../../../../protocol/generated/records/metadata/partition-record.ts";
import type { RegisterBrokerRecord } from "../../../../protocol/generated/records/metadata/register-broker-record.ts";
import type { TopicRecord } from "../../../../protocol/generated/records/metadata/topic-record.ts";
import { VotersRecord } from "../../../../protocol/generated/records/raft/voters-record.ts";
import * as batch from "../../../../protocol/records/batch.ts";
import { controlTypes } from "../../../../protocol/records/builder.ts";
import { RecordCursor } from "../../../../protocol/records/cursor.ts";
import { readText } from "../../../../storage/files/checkpoint.ts";
import { contentFault, placementFault, type RecordCheck, recordsOf } from "../../../../storage/verify/batches.ts";
import type { Checkpoints, DirectoryKnowledge } from "../../../../storage/verify/directory.ts";
import { verifyPartition } from "../../../../storage/verify/partition.ts";
import type { VerifyReport } from "../../../../storage/verify/report.ts";
import { BOOTSTRAP_FILE, METADATA_LOG } from "../../../broker/identity/format.ts";
import { NO_LEADER_CHANGE } from "../../../broker/metadata/image.ts";
import { RecordError } from "../../../broker/metadata/records/error.ts";
import { readRecord } from "../../../broker/metadata/records/serde.ts";
import { parseElection } from "../../../broker/raft/driver/quorum-store.ts";
import { parseSnapshotName, SNAPSHOT_SUFFIX } from "../../../broker/raft/driver/snapshot.ts";
import { coordinatorRecordCheck, isCompactedByKafka } from "./records.ts";

const QUORUM_STATE = "quorum-state";
const VOTE_FIELDS = new Set([
  "clusterId",
  "leaderId",
  "leaderEpoch",
  "votedId",
  "votedDirectoryId",
  "appliedOffset",
  "currentVoters",
  "data_version",
]);

/** What the records said, the last one counting. */
export class KnownMetadata implements DirectoryKnowledge {
  readonly nodes = new Set<number>();
  /** The last registration of each broker. */
  readonly brokers = new Map<number, RegisterBrokerRecord>();
  voters: VotersRecord | null = null;
  lastEpoch = -1;
  /** Records from this offset on may be uncommitted, and so not applied to the partitions. */
  unappliedFrom = Number.POSITIVE_INFINITY;
  /** Topic ids by name; null if the partitions may belong to an earlier topic of that name. */
  private readonly topics = new Map<string, string | null>();
  /** By topic id and partition. */
  private readonly leaderEpochs = new Map<string, number>();
  /** Topics of which other nodes have, or had, copies. */
  private readonly copied = new Set<string>();
  private readonly policies = new Map<string, string>();
  /** A topic that was ever told to compact may have gaps for ever. */
  private readonly everCompacted = new Set<string>();

  topicId(topic: string): string | null {
    return this.topics.get(topic) ?? null;
  }

  leaderEpoch(topic: string, partition: number): number | null {
    const id = this.topicId(topic);
    return id === null ? null : (this.leaderEpochs.get(`${id} ${partition}`) ?? null);
  }

  isAlone(topic: string): boolean {
    const id = this.topicId(topic);
    return id !== null && !this.copied.has(id);
  }

  compacts(topic: string): boolean {
    const policy = this.policies.get(topic) ?? this.policies.get("") ?? "";
    return isCompactedByKafka(topic) || policy.includes("compact") || this.everCompacted.has(topic);
  }

  checkRecord(topic: string): RecordCheck | null {
    return coordinatorRecordCheck(topic);
  }

  /** Decodes one record of the log or a snapshot; `counts` where it is news. */
  take(cursor: RecordCursor, isControl: boolean, counts: boolean): string | null {
    const value = cursor.value();
    if (value === null) return "the record has no value";
    try {
      if (isControl) return this.control(batch.int16(cursor.bytes, cursor.keyAt + 2), value, counts);
      const record = readRecord(value);
      if (!counts) return null;
      if (record.type === "PartitionRecord") this.partition(record.value);
      if (record.type === "PartitionChangeRecord") this.partitionChange(record.value);
      if (record.type === "TopicRecord") this.topic(record.value, cursor.offset);
      if (record.type === "RegisterControllerRecord") this.nodes.add(record.value.controllerId);
      if (record.type === "RegisterBrokerRecord") {
        this.nodes.add(record.value.brokerId);
        this.brokers.set(record.value.brokerId, record.value);
      }
      if (record.type === "ConfigRecord") this.config(record.value);
      return null;
    } catch (error) {
      if (error instanceof RecordError || error instanceof DecodeError) return error.message;
      throw error;
    }
  }

  private topic({ name, topicId }: TopicRecord, offset: number): void {
    this.topics.set(name, offset >= this.unappliedFrom && this.topics.has(name) ? null : topicId);
  }

  private partition({ topicId, partitionId, replicas, leaderEpoch }: PartitionRecord): void {
    if (replicas.length > 1) this.copied.add(topicId);
    this.leaderEpochs.set(`${topicId} ${partitionId}`, leaderEpoch);
  }

  private partitionChange({ topicId, partitionId, leader, replicas }: PartitionChangeRecord): void {
    if (replicas !== null && replicas.length > 1) this.copied.add(topicId);
    const name = `${topicId} ${partitionId}`;
    const before = this.leaderEpochs.get(name);
    if (leader !== NO_LEADER_CHANGE && before !== undefined) this.leaderEpochs.set(name, before + 1);
  }

  private config(record: { resourceType: number; resourceName: string; name: string; value: string | null }): void {
    const { resourceType, resourceName, name, value } = record;
    const isTopic = resourceType === configResourceTypes.topic && name === "cleanup.policy";
    const isBroker = resourceType === configResourceTypes.broker && name === "log.cleanup.policy";
    if (!isTopic && !isBroker) return;
    const key = isTopic ? resourceName : "";
    if (value === null) this.policies.delete(key);
    else this.policies.set(key, value);
    if (value?.includes("compact")) this.everCompacted.add(key);
  }

  private control(type: number, value: Uint8Array, counts: boolean): string | null {
    const schema = controlRecords.get(type);
    if (schema === undefined) return `unknown control record type ${type}`;
    schema.read(new Reader(value), 0);
    if (type === controlTypes.KRAFT_VOTERS && counts) this.voters = VotersRecord.read(new Reader(value), 0);
    return null;
  }
}

export interface MetadataToVerify {
  readonly disk: Disk;
  readonly report: VerifyReport;
  /** The log directory. */
  readonly path: string;
  readonly checkpoints: Checkpoints;
  readonly breathe: () => Promise<void>;
}

export async function verifyMetadata(given: MetadataToVerify): Promise<KnownMetadata> {
  const { disk, report, path, checkpoints, breathe } = given;
  const known = new KnownMetadata();
  if (disk.info(`${path}/${BOOTSTRAP_FILE}`) !== null) verifySnapshot(given, `${path}/${BOOTSTRAP_FILE}`, 0, null);
  const directory = `${path}/${METADATA_LOG}`;
  if (disk.info(directory) === null) return known;
  const snapshots = disk
    .list(directory)
    .map(({ name }) => ({ name, id: parseSnapshotName(name) }))
    .filter(({ id }) => id !== null)
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  for (const [n, { name, id }] of snapshots.entries()) {
    const isLatest = n === snapshots.length - 1;
    verifySnapshot(given, `${directory}/${name}`, id?.epoch ?? null, isLatest ? known : null);
  }
  const newsFrom = snapshots.at(-1)?.id?.offset ?? 0;
  const recoveryPoint = checkpoints.recoveryPoints?.get(METADATA_LOG) ?? null;
  if (recoveryPoint !== null) known.unappliedFrom = recoveryPoint;
  const { end } = await verifyPartition({
    disk,
    report,
    directory,
    name: METADATA_LOG,
    clean: checkpoints.clean,
    recoveryPoint,
    mayEndUncommitted: true,
    highWatermark: null,
    logStart: null,
    compacted: false,
    topicId: METADATA_TOPIC_ID,
    checkRecord: (cursor, isControl) => known.take(cursor, isControl, cursor.offset >= newsFrom),
    onEpoch: (epoch) => {
      known.lastEpoch = Math.max(known.lastEpoch, epoch);
    },
    isForeign: (name) => name === QUORUM_STATE || name.endsWith(SNAPSHOT_SUFFIX),
    breathe,
  });
  const latest = snapshots.at(-1);
  if (latest !== undefined && end !== null && (latest.id?.offset ?? 0) > end) {
    report.note(`${directory}/${latest.name}`, `the snapshot ends beyond the log end offset ${end}`);
  }
  verifyVote(given, directory, known);
  return known;
}

/** A snapshot counts its offsets from 0 and has the epoch of its name. */
function verifySnapshot(
  { disk, report }: MetadataToVerify,
  path: string,
  epoch: number | null,
  known: KnownMetadata | null,
): void {
  report.file();
  const file = disk.open(path, { readOnly: true });
  const bytes = disk.read(file, 0, disk.sizeBytes(file));
  disk.close(file);
  report.read(bytes.length);
  const cursor = new RecordCursor();
  const decoder = known ?? new KnownMetadata();
  const types: number[] = [];
  const check: RecordCheck = (at, isControl) => {
    if (isControl) types.push(batch.int16(at.bytes, at.keyAt + 2));
    return decoder.take(at, isControl, true);
  };
  let next = 0;
  let at = 0;
  while (at < bytes.length) {
    const sizeBytes = at + batch.HEADER_SIZE <= bytes.length ? batch.sizeBytes(bytes, at) : 0;
    if (sizeBytes < batch.HEADER_SIZE || at + sizeBytes > bytes.length) {
      report.damage(path, "incomplete batch", at);
      return;
    }
    const epochs = epoch === null ? null : [{ epoch, startOffset: 0 }];
    const fault = contentFault(bytes, at) ?? placementFault(bytes, at, 0, { next, gaps: false, epochs, epochsFrom: 0 });
    const records = fault === null ? recordsOf(bytes, at, cursor, check) : fault;
    if (typeof records === "string") report.damage(path, `invalid batch: ${records}`, at);
    next = batch.lastOffset(bytes, at) + 1;
    at += sizeBytes;
  }
  if (path.endsWith(BOOTSTRAP_FILE)) return; // Apache's has neither
  const { SNAPSHOT_HEADER, SNAPSHOT_FOOTER } = controlTypes;
  if (types[0] !== SNAPSHOT_HEADER || types.at(-1) !== SNAPSHOT_FOOTER)
    report.damage(path, "the snapshot header or footer is missing");
}

function verifyVote({ disk, report }: MetadataToVerify, directory: string, known: KnownMetadata): void {
  const path = `${directory}/${QUORUM_STATE}`;
  const text = readText(disk, path);
  if (text === null) return;
  report.file();
  report.read(text.length);
  try {
    const { leaderId, votedFor, epoch } = parseElection(text, path);
    const unexpected = Object.keys(JSON.parse(text)).find((name) => !VOTE_FIELDS.has(name));
    if (unexpected !== undefined) report.damage(path, `unknown entry ${unexpected}`);
    const version = /"data_version":0/.test(text) ? 0 : 1;
    if ((version === 0) !== text.includes("currentVoters"))
      report.damage(path, `the fields do not match data_version ${version}`);
    if (epoch < known.lastEpoch) report.damage(path, `epoch ${epoch} is below the log's last epoch ${known.lastEpoch}`);
    if (votedFor === null && !new RegExp(`"votedDirectoryId":"${ZERO_UUID}"|"data_version":0`).test(text))
      report.damage(path, "votedDirectoryId is set without a vote");
    const voters = known.voters?.voters;
    if (voters === undefined) return;
    // Who was removed in this epoch (KIP-853), or is added where this log does not reach, is known as a node.
    const isNode = (id: number) => known.nodes.has(id) && !voters.some(({ voterId }) => voterId === id);
    if (leaderId !== null && !isNode(leaderId) && !voters.some(({ voterId }) => voterId === leaderId)) {
      report.damage(path, `leader ${leaderId} is not a voter`);
    }
    // A voter whose log is still empty writes the old form, which has no directory.
    const isVotedFor = ({ voterId, voterDirectoryId }: VotersRecord["voters"][number]) =>
      voterId === votedFor?.id && [voterDirectoryId, ZERO_UUID].includes(votedFor.directoryId);
    if (votedFor !== null && !isNode(votedFor.id) && !voters.some(isVotedFor))
      report.damage(
        path,
        `the vote is for node ${votedFor.id} with directory ${votedFor.directoryId}, which is not a voter`,
      );
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    report.damage(path, error.message);
  }
}
