// From protocol/own/apis.ts. Do not edit: npm run generate.
import type { Message } from "../../message.ts";
import * as own from "../../own/values.ts";

export function newDescribeMaskedTopic<ResponseJson>(): Message<{ topic: string, schemaKey: string, copy: string }, ResponseJson> {
  return {
    key: 20076,
    name: "DescribeMaskedTopic",
    versions: [0, 0],
    flexibleFrom: 1,
    latestVersionUnstable: false,
    listeners: ["broker"],
    readRequest: (from) => ({ topic: from.string(), schemaKey: from.string(), copy: from.string() }),
    writeRequest(to, value) {
      to.string(value.topic);
      to.string(value.schemaKey);
      to.string(value.copy);
    },
    readResponse: (from) => own.readJson(from, Infinity),
    writeResponse(to, value) {
      own.writeJson(to, value);
    },
  };
}
