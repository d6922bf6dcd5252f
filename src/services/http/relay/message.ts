/**
 * RelayHttp, an API of Odradek's own: one request to the schema registry or to REST Proxy's routes, over a Kafka
 * connection. The containers that stand in for those services send it, so that a broker opens no port for them.
 * ApiVersions does not list it.
 */
import type { Message } from "../../../../protocol/message.ts";
import { OWN_KEYS_FROM } from "../../../client/network/api-versions.ts";

/** The request headers that the routes read. */
export const relayedHeaders = ["accept", "content-type", "host", "x-forwarded-for", "x-forwarded-proto"] as const;

export interface RelayedRequest {
  /** "schema-registry" or "rest-proxy" */
  readonly service: string;
  readonly method: string;
  readonly url: string;
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly body: Uint8Array;
}

export interface RelayedResponse {
  readonly errorCode: number;
  readonly status: number;
  /** The registry's user lacks Read on `_schemas`, so the ACLs of each subject apply. */
  readonly isLimited?: boolean;
  /** With names in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array;
}

const encode = (text: string): Uint8Array => new TextEncoder().encode(text);
const textOf = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);

export const RelayHttp: Message<RelayedRequest, RelayedResponse> = {
  key: OWN_KEYS_FROM + 81,
  name: "RelayHttp",
  versions: [0, 0],
  flexibleFrom: 1,
  latestVersionUnstable: false,
  listeners: ["broker"],
  readRequest: (from) => ({
    service: textOf(from.bytes()),
    method: textOf(from.bytes()),
    url: textOf(from.bytes()),
    headers: Object.fromEntries(relayedHeaders.map((name) => [name, textOf(from.bytes()) || undefined])),
    body: from.bytes(),
  }),
  writeRequest: (to, { service, method, url, headers, body }) => {
    for (const text of [service, method, url, ...relayedHeaders.map((name) => headers[name] ?? "")]) {
      to.bytes(encode(text));
    }
    to.bytes(body);
  },
  readResponse: (from) => ({ ...JSON.parse(textOf(from.bytes())), body: from.bytes() }),
  writeResponse: (to, { body, ...head }) => {
    to.bytes(encode(JSON.stringify(head)));
    to.bytes(body);
  },
};
