// From protocol/own/apis.ts. Do not edit: npm run generate.
import type { Message } from "../../message.ts";
import * as own from "../../own/values.ts";

export function newDescribeStatus<ResponseJson>(): Message<{ isFresh: boolean, waitMs: number, connection: string }, ResponseJson> {
  return {
    key: 20141,
    name: "DescribeStatus",
    versions: [0, 0],
    flexibleFrom: 1,
    latestVersionUnstable: false,
    listeners: ["broker"],
    readRequest: (from) => ({ isFresh: from.bool(), waitMs: from.int32(), connection: from.string() }),
    writeRequest(to, value) {
      to.bool(value.isFresh);
      to.int32(value.waitMs);
      to.string(value.connection);
    },
    readResponse: (from) => own.readJson(from, Infinity),
    writeResponse(to, value) {
      own.writeJson(to, value);
    },
  };
}
