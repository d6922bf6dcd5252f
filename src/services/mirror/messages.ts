/** The APIs of mirroring. They are Odradek's own, which ApiVersions does not list, and carry JSON. */
import { DecodeError } from "../../../protocol/bytes/decode-error.ts";
import type { Reader } from "../../../protocol/bytes/reader.ts";
import { errorName, KafkaError } from "../../../protocol/errors.ts";
import type { Message } from "../../../protocol/message.ts";
import { OWN_KEYS_FROM } from "../../client/network/api-versions.ts";

export interface Reply {
  readonly errorCode: number;
  readonly errorMessage?: string | null;
  readonly result?: unknown;
}

const REQUEST_BYTES_MAX = 8 << 20;

function readJson<Value>(from: Reader, bytesMax: number): Value {
  const bytes = from.bytes();
  if (bytes.length > bytesMax) throw new DecodeError(`a mirror request of more than ${bytesMax} bytes`);
  try {
    return JSON.parse(new TextDecoder().decode(bytes));
  } catch {
    throw new DecodeError("invalid JSON"); // the parser's message quotes the text, which may hold credentials
  }
}

function jsonMessage(key: number, name: string, listener: "broker" | "controller"): Message<unknown, Reply> {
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

/** A `MirrorCommand` that changes nothing. */
export const DescribeMirrors = jsonMessage(30, "DescribeMirrors", "broker");
/** Any `MirrorCommand`. */
export const AlterMirrors = jsonMessage(31, "AlterMirrors", "broker");
/** Between brokers: a command for the coordinator, or the coordinator's request to partition leaders. */
export const MirrorPeer = jsonMessage(32, "MirrorPeer", "broker");
/** A `MetadataChange` for the controller. */
export const AlterMirrorMetadata = jsonMessage(33, "AlterMirrorMetadata", "controller");

export function isReadOnly(command: unknown): boolean {
  const action = (command as { readonly action?: unknown } | null)?.action;
  return action === "list" || action === "describe" || action === "starts" || action === "handover";
}

/** @throws KafkaError */
export function resultOf<Result>({ errorCode, errorMessage, result }: Reply): Result {
  if (errorCode !== 0) throw new KafkaError(errorName(errorCode), errorMessage ?? null);
  return result as Result;
}
