// From protocol/own/apis.ts. Do not edit: npm run generate.
import type { Message } from "../../message.ts";
import * as own from "../../own/values.ts";

export function newDescribeNode<ResponseJson>(): Message<{ wantsReport: boolean, isFresh: boolean, waitMs: number }, ResponseJson> {
  return {
    key: 20140,
    name: "DescribeNode",
    versions: [0, 0],
    flexibleFrom: 1,
    latestVersionUnstable: false,
    listeners: ["broker", "controller"],
    readRequest: (from) => ({ wantsReport: from.bool(), isFresh: from.bool(), waitMs: from.int32() }),
    writeRequest(to, value) {
      to.bool(value.wantsReport);
      to.bool(value.isFresh);
      to.int32(value.waitMs);
    },
    readResponse: (from) => own.readJson(from, Infinity),
    writeResponse(to, value) {
      own.writeJson(to, value);
    },
  };
}
