// From protocol/own/apis.ts. Do not edit: npm run generate.
import type { Message } from "../../message.ts";
import * as own from "../../own/values.ts";

export function newDescribeSpace<ResponseJson>(): Message<{ topic: string | null, retentionMs: number, retentionBytes: number }, ResponseJson> {
  return {
    key: 20130,
    name: "DescribeSpace",
    versions: [0, 0],
    flexibleFrom: 1,
    latestVersionUnstable: false,
    listeners: ["broker"],
    readRequest: (from) => ({ topic: from.compactNullableString(), retentionMs: from.int64(), retentionBytes: from.int64() }),
    writeRequest(to, value) {
      to.compactNullableString(value.topic);
      to.int64(value.retentionMs);
      to.int64(value.retentionBytes);
    },
    readResponse: (from) => own.readJson(from, Infinity),
    writeResponse(to, value) {
      own.writeJson(to, value);
    },
  };
}
