// From protocol/own/apis.ts. Do not edit: npm run generate.
import type { Message } from "../../message.ts";
import * as own from "../../own/values.ts";

export function newWriteSchemas<ResponseJson>(): Message<{ command: string }, ResponseJson> {
  return {
    key: 20002,
    name: "WriteSchemas",
    versions: [0, 0],
    flexibleFrom: 1,
    latestVersionUnstable: false,
    listeners: ["broker"],
    readRequest: (from) => ({ command: own.readText(from, Infinity) }),
    writeRequest(to, value) {
      own.writeText(to, value.command);
    },
    readResponse: (from) => own.readJson(from, Infinity),
    writeResponse(to, value) {
      own.writeJson(to, value);
    },
  };
}
