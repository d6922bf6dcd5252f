// From protocol/own/apis.ts. Do not edit: npm run generate.
import type { Message } from "../../message.ts";

export function newCopyReplica(): Message<{ topic: string, partition: number }, { errorCode: number }> {
  return {
    key: 20102,
    name: "CopyReplica",
    versions: [0, 0],
    flexibleFrom: 1,
    latestVersionUnstable: false,
    listeners: ["broker"],
    readRequest: (from) => ({ topic: from.string(), partition: from.int32() }),
    writeRequest(to, value) {
      to.string(value.topic);
      to.int32(value.partition);
    },
    readResponse: (from) => ({ errorCode: from.int16() }),
    writeResponse(to, value) {
      to.int16(value.errorCode);
    },
  };
}
