// From protocol/own/apis.ts. Do not edit: npm run generate.
import type { Message } from "../../message.ts";
import * as own from "../../own/values.ts";

export function newRestoreTopics<ResponseJson>(): Message<{ command: string, records: Uint8Array }, ResponseJson> {
  return {
    key: 20057,
    name: "RestoreTopics",
    versions: [0, 0],
    flexibleFrom: 1,
    latestVersionUnstable: false,
    listeners: ["broker"],
    readRequest: (from) => ({ command: own.readText(from, 1048576), records: from.bytes() }),
    writeRequest(to, value) {
      own.writeText(to, value.command);
      to.bytes(value.records);
    },
    readResponse: (from) => own.readJson(from, Infinity),
    writeResponse(to, value) {
      own.writeJson(to, value);
    },
  };
}
