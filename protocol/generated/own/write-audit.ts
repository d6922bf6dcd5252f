// From protocol/own/apis.ts. Do not edit: npm run generate.
import type { Message } from "../../message.ts";
import * as own from "../../own/values.ts";

export function newWriteAudit<RequestJson>(): Message<RequestJson, { errorCode: number, errorMessage: string | null }> {
  return {
    key: 20070,
    name: "WriteAudit",
    versions: [0, 0],
    flexibleFrom: 1,
    latestVersionUnstable: false,
    listeners: ["broker"],
    readRequest: (from) => own.readJson(from, 8388608),
    writeRequest(to, value) {
      own.writeJson(to, value);
    },
    readResponse: (from) => ({ errorCode: from.int16(), errorMessage: from.nullableString() }),
    writeResponse(to, value) {
      to.int16(value.errorCode);
      to.nullableString(value.errorMessage);
    },
  };
}
