// From protocol/own/apis.ts. Do not edit: npm run generate.
import type { Message } from "../../message.ts";
import * as own from "../../own/values.ts";

export function newDescribeEventLoop<ResponseJson>(): Message<null, ResponseJson> {
  return {
    key: 20001,
    name: "DescribeEventLoop",
    versions: [0, 0],
    flexibleFrom: 1,
    latestVersionUnstable: false,
    listeners: ["broker"],
    readRequest: () => null,
    writeRequest() {
    },
    readResponse: (from) => own.readJson(from, Infinity),
    writeResponse(to, value) {
      own.writeJson(to, value);
    },
  };
}
