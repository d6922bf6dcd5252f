// From kafka-metadata: common/metadata/UnregisterControllerRecord.json. Do not edit: npm run generate.
import type { Reader } from "../../../bytes/reader.ts";
import type { Writer } from "../../../bytes/writer.ts";
import type { RecordSchema } from "../../../message.ts";

export interface UnregisterControllerRecord {
  controllerId: number;
}

export function readUnregisterControllerRecord(from: Reader, _version: number): UnregisterControllerRecord {
  const controllerId = from.int32();
  from.skipTags();
  return { controllerId };
}

export function writeUnregisterControllerRecord(to: Writer, value: UnregisterControllerRecord, _version: number): void {
  to.int32(value.controllerId);
  to.noTags();
}

export const UnregisterControllerRecord: RecordSchema<UnregisterControllerRecord> = {
  name: "UnregisterControllerRecord",
  apiKey: 29,
  versions: [0, 0],
  flexibleFrom: 0,
  read: readUnregisterControllerRecord,
  write: writeUnregisterControllerRecord,
};
