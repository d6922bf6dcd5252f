/** DescribeNode, an API of Odradek's own between nodes: what a node knows of itself, for another node's verdict. */
import type { Message } from "../../../../protocol/message.ts";
import { OWN_KEYS_FROM } from "../../../client/network/api-versions.ts";
import type { StatusRequest } from "../../../client/network/verdict.ts";
import type { NodeReport } from "../verdict/facts.ts";

export type Freshness = Pick<StatusRequest, "isFresh" | "waitMs">;

export interface DescribeNodeRequest extends Freshness {
  /** False if the caller only tests a new connection. */
  readonly wantsReport: boolean;
}

export interface DescribeNodeResponse {
  readonly errorCode: number;
  readonly nodeId?: number;
  readonly report?: NodeReport | undefined;
}

export const DescribeNode: Message<DescribeNodeRequest, DescribeNodeResponse> = {
  key: OWN_KEYS_FROM + 140,
  name: "DescribeNode",
  versions: [0, 0],
  flexibleFrom: 1,
  latestVersionUnstable: false,
  listeners: ["broker", "controller"],
  readRequest: (from) => ({ wantsReport: from.int8() !== 0, isFresh: from.int8() !== 0, waitMs: from.int32() }),
  writeRequest: (to, { wantsReport, isFresh, waitMs }) => {
    to.int8(Number(wantsReport));
    to.int8(Number(isFresh));
    to.int32(waitMs);
  },
  readResponse: (from) => JSON.parse(new TextDecoder().decode(from.bytes())),
  writeResponse: (to, response) => to.bytes(new TextEncoder().encode(JSON.stringify(response))),
};
