// From protocol/own/apis.ts. Do not edit: npm run generate.
import type { Message } from "../../message.ts";
import * as own from "../../own/values.ts";

export function newDescribeActivity<ResponseJson>(): Message<{ of: number, names: readonly string[] }, ResponseJson> {
  return {
    key: 20009,
    name: "DescribeActivity",
    versions: [0, 0],
    flexibleFrom: 1,
    latestVersionUnstable: false,
    listeners: ["broker"],
    readRequest: (from) => ({ of: from.int8(), names: own.readNames(from, 1000) }),
    writeRequest(to, value) {
      to.int8(value.of);
      own.writeNames(to, value.names);
    },
    readResponse: (from) => own.readJson(from, Infinity),
    writeResponse(to, value) {
      own.writeJson(to, value);
    },
  };
}
