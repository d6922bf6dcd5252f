/** An API of Odradek's own that carries JSON in both directions. ApiVersions does not list it. */
import { DecodeError } from "../../../protocol/bytes/decode-error.ts";
import type { Reader } from "../../../protocol/bytes/reader.ts";
import { errorName, KafkaError } from "../../../protocol/errors.ts";
import type { Message } from "../../../protocol/message.ts";
import { OWN_KEYS_FROM } from "./api-versions.ts";

export interface Reply {
  readonly errorCode: number;
  readonly errorMessage?: string | null;
  readonly result?: unknown;
}

const REQUEST_BYTES_MAX = 8 << 20;

function readJson<Value>(from: Reader, bytesMax: number): Value {
  const bytes = from.bytes();
  if (bytes.length > bytesMax) throw new DecodeError(`a request of more than ${bytesMax} bytes`);
  try {
    return JSON.parse(new TextDecoder().decode(bytes));
  } catch {
    throw new DecodeError("invalid JSON"); // the parser's message quotes the text, which may hold credentials
  }
}

export function jsonMessage(key: number, name: string, listener: "broker" | "controller"): Message<unknown, Reply> {
  return {
    key: OWN_KEYS_FROM + key,
    name,
    versions: [0, 0],
    flexibleFrom: 1,
    latestVersionUnstable: false,
    listeners: [listener],
    readRequest: (from) => readJson(from, REQUEST_BYTES_MAX),
    writeRequest: (to, request) => to.bytes(new TextEncoder().encode(JSON.stringify(request))),
    readResponse: (from) => readJson(from, Infinity),
    writeResponse: (to, response) => to.bytes(new TextEncoder().encode(JSON.stringify(response))),
  };
}

/** @throws KafkaError */
export function resultOf<Result>({ errorCode, errorMessage, result }: Reply): Result {
  if (errorCode !== 0) throw new KafkaError(errorName(errorCode), errorMessage ?? null);
  return result as Result;
}
