/** The text that `odradek invite` prints and `odradek join` takes. It needs no quotes in a shell. */
import * as v from "valibot";
import { fingerprintOf, sha256Hex } from "./identity.ts";
import { firstPortSchema, hostSchema, type TrustMember } from "./state.ts";

const PREFIX = "odradek1_";
export const SECRET_BYTES = 24;
/** Of a certificate's SHA-256. Forging a pin takes a second preimage. */
const PIN_BYTES = 20;
/** Tells a token that was cut or mistyped from one that the cluster rejects. */
const CHECKSUM_BYTES = 3;
const NODES_MAX = 3;

/** A node, and the pin of the certificate that it must show. */
export interface PinnedNode extends Pick<TrustMember, "host" | "port"> {
  readonly pin: string;
}

/** The secret and the pins are in hex. */
export interface JoinToken {
  readonly secret: string;
  readonly caPin: string;
  readonly nodes: readonly PinnedNode[];
}

export const pinOf = (certificate: string): string => fingerprintOf(certificate).slice(0, 2 * PIN_BYTES);
export const hasPin = (der: Uint8Array, pin: string): boolean => sha256Hex(der).slice(0, 2 * PIN_BYTES) === pin;

export function pinned({ host, port, certificate }: TrustMember): PinnedNode {
  return { host, port, pin: pinOf(certificate) };
}

const checksumOf = (bytes: Uint8Array): Buffer => Buffer.from(sha256Hex(bytes), "hex").subarray(0, CHECKSUM_BYTES);

export function formatToken({ secret, caPin, nodes }: JoinToken): string {
  const addresses = nodes
    .slice(0, NODES_MAX)
    .flatMap(({ host, port, pin }) => [
      Buffer.from(pin, "hex"),
      Buffer.of(port >> 8, port & 0xff, host.length),
      Buffer.from(host),
    ]);
  const bytes = Buffer.concat([Buffer.from(secret + caPin, "hex"), ...addresses]);
  return PREFIX + Buffer.concat([bytes, checksumOf(bytes)]).toString("base64url");
}

/** Null if the text is no whole token. Line breaks, which terminals and mail add, do not count. */
export function parseToken(text: string): JoinToken | null {
  const word = text.replace(/\s/g, "");
  const all = Buffer.from(word.slice(PREFIX.length), "base64url");
  let rest = all.subarray(0, -CHECKSUM_BYTES);
  if (!word.startsWith(PREFIX) || !checksumOf(rest).equals(all.subarray(-CHECKSUM_BYTES))) return null;
  const take = (length: number): Buffer => {
    const taken = rest.subarray(0, length);
    rest = rest.subarray(length);
    return taken;
  };
  const [secret, caPin] = [take(SECRET_BYTES).toString("hex"), take(PIN_BYTES).toString("hex")];
  const nodes: PinnedNode[] = [];
  while (rest.length > PIN_BYTES + 3 && nodes.length < NODES_MAX) {
    const [pin, port] = [take(PIN_BYTES).toString("hex"), take(2).readUInt16BE()];
    nodes.push({ pin, port, host: take(take(1).readUInt8()).toString() });
  }
  const isValid = nodes.every(({ host, port }) => v.is(hostSchema, host) && v.is(firstPortSchema, port));
  return isValid && nodes.length > 0 && rest.length === 0 ? { secret, caPin, nodes } : null;
}
