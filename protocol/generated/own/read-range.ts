// From protocol/own/apis.ts. Do not edit: npm run generate.
import type { Message } from "../../message.ts";

export function newReadRange(): Message<{ topicId: string, partition: number, offset: number, endOffset: number }, { errorCode: number, isDamaged: boolean, lacksUpTo: number, lastExpiredOffset: number, records: Uint8Array }> {
  return {
    key: 20117,
    name: "ReadRange",
    versions: [0, 0],
    flexibleFrom: 1,
    latestVersionUnstable: false,
    listeners: ["broker"],
    readRequest: (from) => ({ topicId: from.uuid(), partition: from.int32(), offset: from.int64(), endOffset: from.int64() }),
    writeRequest(to, value) {
      to.uuid(value.topicId);
      to.int32(value.partition);
      to.int64(value.offset);
      to.int64(value.endOffset);
    },
    readResponse: (from) => ({ errorCode: from.int16(), isDamaged: from.bool(), lacksUpTo: from.int64(), lastExpiredOffset: from.int64(), records: from.bytes() }),
    writeResponse(to, value) {
      to.int16(value.errorCode);
      to.bool(value.isDamaged);
      to.int64(value.lacksUpTo);
      to.int64(value.lastExpiredOffset);
      to.bytes(value.records);
    },
  };
}
