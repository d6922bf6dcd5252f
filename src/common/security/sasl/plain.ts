/** PLAIN (RFC 4616): [authorization id] NUL user NUL password, in one token. The error messages are Apache's. */
import { createHash, timingSafeEqual } from "node:crypto";
import {
  authenticationFailure,
  type DirectClient,
  type DirectExchange,
  noToken,
  type ServerStep,
  UNKNOWN_USER,
  wrongPassword,
} from "./sasl.ts";

const INVALID_PASSWORD = "Authentication failed: Invalid username or password";

/** Passwords by user. */
export function plainServer(passwords: ReadonlyMap<string, string>): DirectExchange {
  return (token) => check(Buffer.from(token).toString("utf8"), passwords);
}

function check(text: string, passwords: ReadonlyMap<string, string>): ServerStep {
  const parts = text.split("\0", 4);
  if (parts.length !== 3)
    return authenticationFailure(`Invalid SASL/PLAIN response: expected 3 tokens, got ${parts.length}`);
  const [authorizationId, user, password] = parts as [string, string, string];
  if (user === "") return authenticationFailure("Authentication failed: username not specified");
  if (password === "") return authenticationFailure("Authentication failed: password not specified");
  const expected = passwords.get(user);
  const isValid = isSame(password, expected ?? "");
  if (!isValid || expected === undefined)
    return authenticationFailure(INVALID_PASSWORD, expected === undefined ? UNKNOWN_USER : wrongPassword(user));
  if (authorizationId !== "" && authorizationId !== user) {
    return authenticationFailure(
      "Authentication failed: Client requested an authorization id that is different from username",
    );
  }
  return { type: "authenticated", user, token: noToken };
}

/** Compares in constant time, which reveals neither the length nor the position of a difference. */
function isSame(a: string, b: string): boolean {
  const digest = (text: string) => createHash("sha256").update(text).digest();
  return timingSafeEqual(digest(a), digest(b));
}

export function plainClient(user: string, password: string): DirectClient {
  return { first: new Uint8Array(Buffer.from(`\0${user}\0${password}`)), next: async () => null };
}
