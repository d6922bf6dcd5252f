// From protocol/own/apis.ts. Do not edit: npm run generate.
import type { Message } from "../../message.ts";
import * as own from "../../own/values.ts";

export function newGiveUpLogs<RequestJson, ResponseJson>(): Message<RequestJson, ResponseJson> {
  return {
    key: 20103,
    name: "GiveUpLogs",
    versions: [0, 0],
    flexibleFrom: 1,
    latestVersionUnstable: false,
    listeners: ["broker"],
    readRequest: (from) => own.readJson(from, 8388608),
    writeRequest(to, value) {
      own.writeJson(to, value);
    },
    readResponse: (from) => own.readJson(from, Infinity),
    writeResponse(to, value) {
      own.writeJson(to, value);
    },
  };
}
