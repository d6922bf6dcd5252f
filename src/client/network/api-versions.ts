/** Which version of an API to use with a peer, from the ranges in its ApiVersions response. */
import { code } from "../../../protocol/errors.ts";
import { ApiVersions, type ApiVersionsResponse } from "../../../protocol/generated/api-versions.ts";
import type { Message } from "../../../protocol/message.ts";
import { OWN_KEYS_FROM } from "../../../protocol/own/numbers.ts";

/** The ApiVersions version to try first. Version 5 adds only ids that we omit, and costs a retry before Kafka 4.4. */
export const FIRST_VERSION = 4;
/** The response to an unsupported version of ApiVersions is in this version (KIP-511). */
const FALLBACK_VERSION = 0;

// biome-ignore lint/suspicious/noExplicitAny: a channel queues requests of every type.
export type AnyMessage = Message<any, any>;

type VersionRange = readonly [min: number, max: number];

/** By API key. */
export type PeerVersions = ReadonlyMap<number, VersionRange>;

export function versionsIn({ apiKeys }: ApiVersionsResponse): PeerVersions {
  return new Map(apiKeys.map(({ apiKey, minVersion, maxVersion }) => [apiKey, [minVersion, maxVersion]]));
}

/** The highest version that both sides support, at most `max`; null if there is none. */
export function commonVersion(peer: PeerVersions, { key, versions }: AnyMessage, max: number): number | null {
  const theirs = key >= OWN_KEYS_FROM ? versions : peer.get(key);
  if (theirs === undefined) return null;
  const highest = Math.min(versions[1], theirs[1], max);
  return highest >= Math.max(versions[0], theirs[0]) ? highest : null;
}

/** The version in which to repeat an ApiVersions request; null if the response is final. */
export function retryVersion(response: ApiVersionsResponse, requested: number): number | null {
  if (response.errorCode !== code("UNSUPPORTED_VERSION") || requested === FALLBACK_VERSION) return null;
  return commonVersion(versionsIn(response), ApiVersions, requested - 1) ?? FALLBACK_VERSION;
}

/** The version in which a response frame is encoded. The error code of ApiVersions follows the correlation id. */
export function responseVersion(frame: Uint8Array, message: AnyMessage, requested: number): number {
  if (message !== ApiVersions || frame.length < 6) return requested;
  const errorCode = ((frame[4] as number) << 8) | (frame[5] as number);
  return errorCode === code("UNSUPPORTED_VERSION") ? FALLBACK_VERSION : requested;
}
