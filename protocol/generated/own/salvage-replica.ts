// From protocol/own/apis.ts. Do not edit: npm run generate.
import type { Message } from "../../message.ts";
import * as own from "../../own/values.ts";

export function newSalvageReplica<ResponseJson>(): Message<{ topic: string, partition: number, execute: boolean }, ResponseJson> {
  return {
    key: 20118,
    name: "SalvageReplica",
    versions: [0, 0],
    flexibleFrom: 1,
    latestVersionUnstable: false,
    listeners: ["broker"],
    readRequest: (from) => ({ topic: from.string(), partition: from.int32(), execute: from.bool() }),
    writeRequest(to, value) {
      to.string(value.topic);
      to.int32(value.partition);
      to.bool(value.execute);
    },
    readResponse: (from) => own.readJson(from, Infinity),
    writeResponse(to, value) {
      own.writeJson(to, value);
    },
  };
}
