/**
 * OffsetForLeaderEpoch with a tagged field, in which a follower requests a lease for one partition (copy-lease.ts). A
 * leader of Apache Kafka or of 0.8 skips the field, and responds without one.
 */
import { readOwnTag, writeWithOwnTags } from "../../../protocol/bytes/own-tags.ts";
import { Reader } from "../../../protocol/bytes/reader.ts";
import { Writer } from "../../../protocol/bytes/writer.ts";
import {
  OffsetForLeaderEpoch,
  type OffsetForLeaderEpochRequest,
  type OffsetForLeaderEpochResponse,
} from "../../../protocol/generated/offset-for-leader-epoch.ts";
import type { Message } from "../../../protocol/message.ts";
import type { LeaderCompaction } from "./copy-lease.ts";

const LEASE_TAG = 20_000;
const REQUEST_PARTITION_BYTES = 12;
const RESPONSE_PARTITION_BYTES = 18;

export interface LeaseRequest extends OffsetForLeaderEpochRequest {
  /** For the first partition. */
  wantsLease?: boolean;
}

export interface LeaseResponse extends OffsetForLeaderEpochResponse {
  compaction?: LeaderCompaction | undefined;
}

export const EpochEndWithLease: Message<LeaseRequest, LeaseResponse> = {
  ...OffsetForLeaderEpoch,
  readRequest(from, version) {
    const start = from.position;
    const request = OffsetForLeaderEpoch.readRequest(from, version);
    const field = fieldOf(from.readSince(start), version, REQUEST_PARTITION_BYTES);
    return field === null ? request : { ...request, wantsLease: true };
  },
  writeRequest(to, request, version) {
    const write = (plain: Writer): void => OffsetForLeaderEpoch.writeRequest(plain, request, version);
    writeWithField(to, version, write, request.wantsLease === true ? [] : undefined);
  },
  readResponse(from, version) {
    const start = from.position;
    const response = OffsetForLeaderEpoch.readResponse(from, version);
    const field = fieldOf(from.readSince(start), version, RESPONSE_PARTITION_BYTES);
    if (field === null) return response;
    return { ...response, compaction: { tombstone: field.int64(), marker: field.int64(), cleanedTo: field.int64() } };
  },
  writeResponse(to, response, version) {
    const { compaction } = response;
    const write = (plain: Writer): void => OffsetForLeaderEpoch.writeResponse(plain, response, version);
    writeWithField(to, version, write, compaction && [compaction.tombstone, compaction.marker, compaction.cleanedTo]);
  },
};

/** Both bodies have an int32, the topics, and then the tagged fields. */
function fieldOf(body: Uint8Array, version: number, partitionBytes: number): Reader | null {
  if (version < OffsetForLeaderEpoch.flexibleFrom) return null;
  const from = new Reader(body, 4);
  for (let topics = from.compactArrayLength(1); topics > 0; topics--) {
    from.compactString();
    for (let partitions = from.compactArrayLength(partitionBytes); partitions > 0; partitions--) {
      from.skip(partitionBytes);
      from.skipTags();
    }
    from.skipTags();
  }
  const field = readOwnTag(body, from.position, LEASE_TAG);
  return field === null ? null : new Reader(field);
}

function writeWithField(to: Writer, version: number, write: (to: Writer) => void, offsets?: readonly number[]): void {
  if (offsets === undefined || version < OffsetForLeaderEpoch.flexibleFrom) {
    write(to);
    return;
  }
  const [plain, field] = [new Writer(), new Writer(32)];
  write(plain);
  for (const offset of offsets) field.int64(offset);
  const body = plain.finishBytes();
  writeWithOwnTags(to, body, body.length - 1, [[LEASE_TAG, field.finishBytes()]]);
}
