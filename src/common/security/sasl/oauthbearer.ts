/**
 * The server side of OAUTHBEARER (RFC 7628, KIP-255): the client presents a token from an identity provider. The
 * grammar and the error messages are Apache's. For an invalid token the server first sends a JSON error as a challenge.
 * Authentication fails after the client acknowledges it with one byte.
 */
import type { TokenGroups } from "../../../../protocol/principals.ts";
import { authenticationFailure, noToken, type ServerExchange, type ServerStep } from "./sasl.ts";

/** The identity in a valid token. */
export interface Bearer {
  readonly user: string;
  readonly groups?: TokenGroups;
  /** Wall-clock time. */
  readonly expiresAtMs: number;
}

/** Null or the reason for an invalid token. The reason is not disclosed to the client. */
export type TokenCheck = (token: string) => Promise<Bearer | string | null>;

const END = "\x01";
/** Matches what an authorization id must not contain. A comma ends the id, so it cannot occur. */
const invalidInName = /\P{ASCII}|=(?!2C|3D)/u;
/** Far more key-value pairs than any client sends. */
const PAIRS_MAX = 100;
const NAME_LENGTH_MAX = 255;
/** Parsing a longer token would block the event loop before its signature is verified. */
const TOKEN_LENGTH_MAX = 64 << 10;
const pair = /^[A-Za-z]+=[\x21-\x7e \t\r\n]+$/;
const credentials = /^(\w+) +([-_~+/.a-zA-Z0-9]+=*)$/;
/** The only error that Apache's validator reports. */
const INVALID_TOKEN = '{"status":"invalid_token"}';

export function oauthBearerServer(check: TokenCheck): ServerExchange {
  let isErrorSent = false;
  return async (bytes) => {
    const text = Buffer.from(bytes).toString("utf8");
    if (isErrorSent && text === END) return authenticationFailure(INVALID_TOKEN);
    isErrorSent = false;
    const first = readFirst(text);
    if (first === null) return authenticationFailure();
    const bearer = await check(first.token);
    if (bearer !== null && typeof bearer !== "string") return authenticated(bearer, first.authorizationId);
    isErrorSent = true;
    return {
      type: "challenge",
      token: new Uint8Array(Buffer.from(INVALID_TOKEN)),
      ...(bearer && { rejection: bearer }),
    };
  };
}

function authenticated(bearer: Bearer, authorizationId: string): ServerStep {
  const { user } = bearer;
  if (authorizationId === "" || authorizationId === user) {
    return { type: "authenticated", ...bearer, token: noToken };
  }
  return authenticationFailure(
    `Authentication failed: Client requested an authorization id (${authorizationId}) that is different from the ` +
      `token's principal name (${user})`,
  );
}

/**
 * Parses the client's first message. A single regular expression would take a second on the 512 KiB that an
 * unauthenticated client may send.
 */
function readFirst(text: string): { readonly token: string; readonly authorizationId: string } | null {
  const comma = text.indexOf(",", 2);
  const name = text.slice(2, comma);
  if (!text.startsWith("n,") || comma < 0 || !text.startsWith(END, comma + 1) || !text.endsWith(END)) return null;
  if (name !== "" && (!name.startsWith("a=") || name.length === 2 || invalidInName.test(name.slice(2)))) return null;
  if (name.includes("\0") || name.length > "a=".length + NAME_LENGTH_MAX) return null;
  const pairs = text.slice(comma + 2, -1).split(END);
  if (pairs.length > PAIRS_MAX || pairs.pop() !== "" || !pairs.every((each) => pair.test(each))) return null;
  // The other pairs are SASL extensions, which Kafka itself does not interpret.
  const auth = pairs.findLast((each) => each.startsWith("auth="));
  const [, scheme, token] = credentials.exec(auth?.slice("auth=".length) ?? "") ?? [];
  if (token === undefined || token.length > TOKEN_LENGTH_MAX || scheme?.toLowerCase() !== "bearer") return null;
  return { token, authorizationId: name.slice(2) };
}
