// From protocol/own/apis.ts. Do not edit: npm run generate.
import type { Message } from "../../message.ts";
import * as own from "../../own/values.ts";

export function newRelayHttp<ResponseJson>(): Message<{ service: string, method: string, url: string, headers: { accept: string, "content-type": string, host: string, "x-forwarded-for": string, "x-forwarded-proto": string }, body: Uint8Array }, { head: ResponseJson, body: Uint8Array }> {
  return {
    key: 20081,
    name: "RelayHttp",
    versions: [0, 0],
    flexibleFrom: 1,
    latestVersionUnstable: false,
    listeners: ["broker"],
    readRequest: (from) => ({ service: own.readText(from, Infinity), method: own.readText(from, Infinity), url: own.readText(from, Infinity), headers: ({ accept: own.readText(from, Infinity), "content-type": own.readText(from, Infinity), host: own.readText(from, Infinity), "x-forwarded-for": own.readText(from, Infinity), "x-forwarded-proto": own.readText(from, Infinity) }), body: from.bytes() }),
    writeRequest(to, value) {
      own.writeText(to, value.service);
      own.writeText(to, value.method);
      own.writeText(to, value.url);
      own.writeText(to, value.headers.accept);
      own.writeText(to, value.headers["content-type"]);
      own.writeText(to, value.headers.host);
      own.writeText(to, value.headers["x-forwarded-for"]);
      own.writeText(to, value.headers["x-forwarded-proto"]);
      to.bytes(value.body);
    },
    readResponse: (from) => ({ head: own.readJson(from, Infinity), body: from.bytes() }),
    writeResponse(to, value) {
      own.writeJson(to, value.head);
      to.bytes(value.body);
    },
  };
}
