// From protocol/own/apis.ts. Do not edit: npm run generate.
import type { Message } from "../../message.ts";
import * as own from "../../own/values.ts";

export function newDescribeHistory<ResponseJson>(): Message<{ groupId: string | null }, ResponseJson> {
  return {
    key: 20000,
    name: "DescribeHistory",
    versions: [0, 0],
    flexibleFrom: 1,
    latestVersionUnstable: false,
    listeners: ["broker"],
    readRequest: (from) => ({ groupId: from.compactNullableString() }),
    writeRequest(to, value) {
      to.compactNullableString(value.groupId);
    },
    readResponse: (from) => own.readJson(from, Infinity),
    writeResponse(to, value) {
      own.writeJson(to, value);
    },
  };
}
