// From protocol/own/apis.ts. Do not edit: npm run generate.
import type { Message } from "../../message.ts";
import * as own from "../../own/values.ts";

export function newCheckDirectory<ResponseJson>(): Message<{ user: string, timeoutMs: number }, ResponseJson> {
  return {
    key: 20094,
    name: "CheckDirectory",
    versions: [0, 0],
    flexibleFrom: 1,
    latestVersionUnstable: false,
    listeners: ["broker"],
    readRequest: (from) => ({ user: from.string(), timeoutMs: from.int32() }),
    writeRequest(to, value) {
      to.string(value.user);
      to.int32(value.timeoutMs);
    },
    readResponse: (from) => own.readJson(from, Infinity),
    writeResponse(to, value) {
      own.writeJson(to, value);
    },
  };
}
