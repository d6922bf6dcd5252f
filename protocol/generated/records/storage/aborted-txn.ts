// From kafka-clients: common/message/AbortedTxn.json. Do not edit: npm run generate.
import type { Reader } from "../../../bytes/reader.ts";
import type { Writer } from "../../../bytes/writer.ts";
import type { RecordSchema } from "../../../message.ts";

export interface AbortedTxn {
  producerId: number;
  firstOffset: number;
  lastOffset: number;
  lastStableOffset: number;
}

export function readAbortedTxn(from: Reader, _version: number): AbortedTxn {
  const producerId = from.int64();
  const firstOffset = from.int64();
  const lastOffset = from.int64();
  const lastStableOffset = from.int64();
  return { producerId, firstOffset, lastOffset, lastStableOffset };
}

export function writeAbortedTxn(to: Writer, value: AbortedTxn, _version: number): void {
  to.int64(value.producerId);
  to.int64(value.firstOffset);
  to.int64(value.lastOffset);
  to.int64(value.lastStableOffset);
}

export const AbortedTxn: RecordSchema<AbortedTxn> = {
  name: "AbortedTxn",
  apiKey: null,
  versions: [0, 0],
  flexibleFrom: Infinity,
  read: readAbortedTxn,
  write: writeAbortedTxn,
};
