/** CheckDirectory, an API of Odradek's own: a broker tests its LDAP settings for `odradek doctor`. */
import type { Message } from "../../../protocol/message.ts";
import { OWN_KEYS_FROM } from "./api-versions.ts";

export type LdapStep = "connect" | "TLS" | "search account" | "user search" | "user bind" | "group search";

export interface ServerCheck {
  readonly url: string;
  readonly failure?: { readonly step: LdapStep; readonly reason: string };
  readonly user?: { readonly name: string; readonly dn: string; readonly groups: readonly string[] };
}

export interface CheckDirectoryRequest {
  /** A user to look up. */
  readonly user: string | null;
  readonly timeoutMs: number;
}

export interface CheckDirectoryResponse {
  readonly errorCode: number;
  readonly servers: readonly ServerCheck[];
}

export const CheckDirectory: Message<CheckDirectoryRequest, CheckDirectoryResponse> = {
  key: OWN_KEYS_FROM + 94,
  name: "CheckDirectory",
  versions: [0, 0],
  flexibleFrom: 1,
  latestVersionUnstable: false,
  listeners: ["broker"],
  readRequest: (from) => ({ user: from.string() || null, timeoutMs: from.int32() }),
  writeRequest: (to, { user, timeoutMs }) => {
    to.string(user ?? "");
    to.int32(timeoutMs);
  },
  readResponse: (from) => JSON.parse(new TextDecoder().decode(from.bytes())),
  writeResponse: (to, response) => to.bytes(new TextEncoder().encode(JSON.stringify(response))),
};
