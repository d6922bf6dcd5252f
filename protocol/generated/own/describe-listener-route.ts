// From protocol/own/apis.ts. Do not edit: npm run generate.
import type { Message } from "../../message.ts";

export function newDescribeListenerRoute(): Message<string, { errorCode: number, errorMessage: string | null, host: string | null, port: number, key: Uint8Array }> {
  return {
    key: 20090,
    name: "DescribeListenerRoute",
    versions: [0, 0],
    flexibleFrom: 1,
    latestVersionUnstable: false,
    listeners: ["broker"],
    readRequest: (from) => from.string(),
    writeRequest(to, value) {
      to.string(value);
    },
    readResponse: (from) => ({ errorCode: from.int16(), errorMessage: from.nullableString(), host: from.nullableString(), port: from.int32(), key: from.bytes() }),
    writeResponse(to, value) {
      to.int16(value.errorCode);
      to.nullableString(value.errorMessage);
      to.nullableString(value.host);
      to.int32(value.port);
      to.bytes(value.key);
    },
  };
}
