/** Makes requests of any API from its definition, by letting its decoder read from a source of plausible values. */

import type { Reader } from "../../../protocol/bytes/reader.ts";
import type { AnyApi } from "../../broker/apis/handler/api.ts";

export interface Named {
  /** For every name: of a topic, a group and a transactional id. */
  readonly name: string;
  readonly id: string;
}

/**
 * Without `named`, whatever can be null or empty is, which in most APIs selects everything. With it, each list has one
 * entry, and the enums are 1, which is ANY in a filter.
 */
export function anyRequest({ message }: AnyApi, version: number, named: Named | null): unknown {
  const read = (method: string): unknown => {
    if (/nullable(String|Bytes)/i.test(method)) return null;
    if (/string/i.test(method)) return named?.name ?? "";
    if (/nullableArrayLength/i.test(method)) return named === null ? -1 : 1;
    if (/arrayLength/i.test(method)) return named === null ? 0 : 1;
    if (/bytes/i.test(method)) return new Uint8Array(0);
    if (method === "uuid") return named?.id ?? "AAAAAAAAAAAAAAAAAAAAAA";
    if (method === "bool") return false;
    if (method === "int8") return 1;
    // Such as a timeout or a limit on the response, and no partition that exists.
    return method === "int32" ? 1_000_000 : 0;
  };
  const from = new Proxy({}, { get: (_, method) => () => read(String(method)) });
  return message.readRequest(from as Reader, version);
}
