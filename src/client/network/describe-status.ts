/** DescribeStatus, an API of Odradek's own: a broker's verdict on its cluster, as JSON. */
import type { Message } from "../../../protocol/message.ts";
import { OWN_KEYS_FROM } from "./api-versions.ts";
import type { ClusterVerdict, StatusRequest } from "./verdict.ts";

export interface DescribeStatusResponse {
  readonly errorCode: number;
  readonly verdict?: ClusterVerdict;
}

export const DescribeStatus: Message<StatusRequest, DescribeStatusResponse> = {
  key: OWN_KEYS_FROM + 141,
  name: "DescribeStatus",
  versions: [0, 0],
  flexibleFrom: 1,
  latestVersionUnstable: false,
  listeners: ["broker"],
  readRequest: (from) => ({ isFresh: from.int8() !== 0, waitMs: from.int32(), connection: from.string() }),
  writeRequest: (to, { isFresh, waitMs, connection }) => {
    to.int8(Number(isFresh));
    to.int32(waitMs);
    to.string(connection);
  },
  readResponse: (from) => JSON.parse(new TextDecoder().decode(from.bytes())),
  writeResponse: (to, response) => to.bytes(new TextEncoder().encode(JSON.stringify(response))),
};
