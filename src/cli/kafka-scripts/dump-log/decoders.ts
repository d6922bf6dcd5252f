/** The texts that dump-log prints for keys, values and control records. */
import { DecodeError } from "../../../../protocol/bytes/decode-error.ts";
import { Reader } from "../../../../protocol/bytes/reader.ts";
import { controlRecords } from "../../../../protocol/generated/records/control-records.ts";
import { ConsumerProtocolAssignment } from "../../../../protocol/generated/records/group/consumer-protocol-assignment.ts";
import { ConsumerProtocolSubscription } from "../../../../protocol/generated/records/group/consumer-protocol-subscription.ts";
import { metadataRecords } from "../../../../protocol/generated/records/metadata-records.ts";
import type { KeyValueSchema } from "../../../../protocol/message.ts";
import { controlTypes } from "../../../../protocol/records/builder.ts";
import type { ReadRecord } from "../../../../protocol/records/cursor.ts";
import {
  type BytesJson,
  readCoordinatorRecord,
  readVersioned,
  recordJson,
} from "../../../services/search/decode/record-json.ts";
import { ToolError } from "../../frame/tool.ts";
import { int32, int64, utf8 } from "../formatters/deserializers.ts";

export type Decoder = (record: ReadRecord) => {
  readonly key?: string | undefined;
  readonly payload?: string | undefined;
};

const fieldDecoders: ReadonlyMap<string, (bytes: Uint8Array) => string> = new Map([
  ["StringDecoder", utf8],
  ["IntegerDecoder", int32],
  ["LongDecoder", int64],
  // Java prints the address of the array, which is of no use.
  ["DefaultDecoder", (bytes) => bytes.toHex()],
]);

export function classDecoder(keyClass: string | undefined, valueClass: string | undefined): Decoder {
  const [key, payload] = [keyClass, valueClass].map((name) => {
    const decode = fieldDecoders.get(
      (name || "StringDecoder").replace(/^(org\.apache\.kafka\.tools\.api|kafka\.serializer)\./, ""),
    );
    if (decode !== undefined) return (bytes: Uint8Array | null) => (bytes === null ? undefined : decode(bytes));
    const names = [...fieldDecoders.keys()].join(", ");
    throw new ToolError(
      `The Java class ${name} cannot be loaded here; use one of org.apache.kafka.tools.api: ${names}.`,
    );
  });
  return (record) => ({ key: key?.(record.key), payload: payload?.(record.value) });
}

/** Calls `otherwise` with the reason if the bytes do not decode. */
function decoding<T>(decode: () => T, otherwise: (reason: string) => T): T {
  try {
    return decode();
  } catch (cause) {
    if (cause instanceof DecodeError) return otherwise(cause.message);
    throw cause;
  }
}

export function coordinatorDecoder(schemas: ReadonlyMap<number, KeyValueSchema>): Decoder {
  return ({ offset, key, value: bytes }) => {
    if (key === null)
      throw new ToolError(`The record at offset ${offset} has no key; this is not a coordinator's log.`);
    return decoding<ReturnType<Decoder>>(
      () => {
        const record = readCoordinatorRecord(schemas, key, bytes);
        if (typeof record === "number") return { key: `Unknown record type ${record} at offset ${offset}, skipping.` };
        const { type, keyJson, value } = record;
        const isConsumerGroup = (value?.value as { protocolType?: string } | undefined)?.protocolType === "consumer";
        const data =
          value && recordJson(value.schema, value.value, value.version, isConsumerGroup ? embeddedJson : undefined);
        return {
          key: `{"type":"${type}","data":${keyJson}}`,
          payload: value === null ? "<DELETE>" : `{"version":"${value.version}","data":${data}}`,
        };
      },
      (reason) => ({ key: `Error at offset ${offset}, skipping. ${reason}` }),
    );
  };
}

/** The subscription and the assignment of a classic member. */
const embeddedJson: BytesJson = (field, bytes) =>
  decoding(
    () => {
      const { schema, value, version } = readVersioned(
        field === "subscription" ? ConsumerProtocolSubscription : ConsumerProtocolAssignment,
        bytes,
      );
      return recordJson(schema, value, version);
    },
    () => undefined,
  );

const METADATA_FRAME_VERSION = 1;

export const metadataDecoder: Decoder = ({ offset, value }) => ({
  payload: decoding(
    () => {
      const from = new Reader(value ?? new Uint8Array());
      const [frame, type, version] = [from.unsignedVarint(), from.unsignedVarint(), from.unsignedVarint()];
      const schema = metadataRecords.get(type);
      if (frame !== METADATA_FRAME_VERSION || schema === undefined || version > schema.versions[1]) {
        throw new DecodeError(`Unknown metadata record: frame version ${frame}, type ${type}, version ${version}.`);
      }
      const name = schema.name.replace(/(?<=[a-z])(?=[A-Z])/g, "_").toUpperCase();
      return `{"type":"${name}","version":${version},"data":${recordJson(schema, schema.read(from, version), version)}}`;
    },
    (reason) => `Error at ${offset}, skipping. ${reason}`,
  ),
});

const controlLabels: Readonly<Record<number, string>> = {
  [controlTypes.LEADER_CHANGE]: "LeaderChange:",
  [controlTypes.SNAPSHOT_HEADER]: "SnapshotHeader",
  [controlTypes.SNAPSHOT_FOOTER]: "SnapshotFooter",
  [controlTypes.KRAFT_VERSION]: "KRaftVersion",
  [controlTypes.KRAFT_VOTERS]: "KRaftVoters",
};

export function controlText({ offset, key, value }: ReadRecord): string {
  return decoding(
    () => {
      const type = new Reader(key ?? new Uint8Array()).int32() & 0xffff;
      const bytes = value ?? new Uint8Array();
      const from = new Reader(bytes);
      const schema = controlRecords.get(type);
      if (schema === undefined && type > controlTypes.COMMIT) return `controlType: UNKNOWN(${type})`;
      const version = from.int16();
      if (schema === undefined) {
        return `endTxnMarker: ${type === controlTypes.ABORT ? "ABORT" : "COMMIT"} coordinatorEpoch: ${from.int32()}`;
      }
      // The version of these records is their first field.
      return `${controlLabels[type]} ${recordJson(schema, schema.read(new Reader(bytes), version), version)}`;
    },
    (reason) => `Error at offset ${offset}, skipping. ${reason}`,
  );
}
