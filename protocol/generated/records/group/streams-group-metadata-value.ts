// From kafka-group-coordinator: common/message/StreamsGroupMetadataValue.json. Do not edit: npm run generate.
import type { Reader } from "../../../bytes/reader.ts";
import type { Writer } from "../../../bytes/writer.ts";
import type { RecordSchema } from "../../../message.ts";

export interface StreamsGroupMetadataValue {
  epoch: number;
  metadataHash: bigint;
  validatedTopologyEpoch: number;
  lastAssignmentConfigs: LastAssignmentConfig[] | null;
  storedDescriptionTopologyEpoch: number;
  failedDescriptionTopologyEpoch: number;
}

export interface LastAssignmentConfig {
  key: string;
  value: string;
}

export function readStreamsGroupMetadataValue(from: Reader, version: number): StreamsGroupMetadataValue {
  const epoch = from.int32();
  const metadataHash = from.hash64();
  let validatedTopologyEpoch = -1;
  let lastAssignmentConfigs: LastAssignmentConfig[] | null = [];
  let storedDescriptionTopologyEpoch = -1;
  let failedDescriptionTopologyEpoch = -1;
  for (let tags = from.unsignedVarint(); tags > 0; tags--) {
    const tag = from.unsignedVarint();
    const size = from.unsignedVarint();
    switch (tag) {
      case 0: {
        validatedTopologyEpoch = from.int32();
        break;
      }
      case 1: {
        const count = from.compactNullableArrayLength(3);
        lastAssignmentConfigs = count < 0 ? null : [];
        for (let left = count; left > 0; left--) lastAssignmentConfigs!.push(readLastAssignmentConfig(from, version));
        break;
      }
      case 2: {
        storedDescriptionTopologyEpoch = from.int32();
        break;
      }
      case 3: {
        failedDescriptionTopologyEpoch = from.int32();
        break;
      }
      default: from.skip(size);
    }
  }
  return { epoch, metadataHash, validatedTopologyEpoch, lastAssignmentConfigs, storedDescriptionTopologyEpoch, failedDescriptionTopologyEpoch };
}

export function writeStreamsGroupMetadataValue(to: Writer, value: StreamsGroupMetadataValue, version: number): void {
  to.int32(value.epoch);
  to.hash64(value.metadataHash);
  const hasValidatedTopologyEpoch = value.validatedTopologyEpoch !== -1;
  const hasLastAssignmentConfigs = !(value.lastAssignmentConfigs?.length === 0);
  const hasStoredDescriptionTopologyEpoch = value.storedDescriptionTopologyEpoch !== -1;
  const hasFailedDescriptionTopologyEpoch = value.failedDescriptionTopologyEpoch !== -1;
  to.unsignedVarint((hasValidatedTopologyEpoch ? 1 : 0) + (hasLastAssignmentConfigs ? 1 : 0) + (hasStoredDescriptionTopologyEpoch ? 1 : 0) + (hasFailedDescriptionTopologyEpoch ? 1 : 0));
  if (hasValidatedTopologyEpoch) {
    const mark = to.openTag(0);
    to.int32(value.validatedTopologyEpoch);
    to.closeTag(mark);
  }
  if (hasLastAssignmentConfigs) {
    const mark = to.openTag(1);
    to.compactArrayLength(value.lastAssignmentConfigs?.length ?? -1);
    for (const each of value.lastAssignmentConfigs ?? []) writeLastAssignmentConfig(to, each, version);
    to.closeTag(mark);
  }
  if (hasStoredDescriptionTopologyEpoch) {
    const mark = to.openTag(2);
    to.int32(value.storedDescriptionTopologyEpoch);
    to.closeTag(mark);
  }
  if (hasFailedDescriptionTopologyEpoch) {
    const mark = to.openTag(3);
    to.int32(value.failedDescriptionTopologyEpoch);
    to.closeTag(mark);
  }
}

export function readLastAssignmentConfig(from: Reader, _version: number): LastAssignmentConfig {
  const key = from.compactString();
  const value_ = from.compactString();
  from.skipTags();
  return { key, value: value_ };
}

export function writeLastAssignmentConfig(to: Writer, value: LastAssignmentConfig, _version: number): void {
  to.compactString(value.key);
  to.compactString(value.value);
  to.noTags();
}

export const StreamsGroupMetadataValue: RecordSchema<StreamsGroupMetadataValue> = {
  name: "StreamsGroupMetadataValue",
  apiKey: 17,
  versions: [0, 0],
  flexibleFrom: 0,
  read: readStreamsGroupMetadataValue,
  write: writeStreamsGroupMetadataValue,
};
