/** PLAIN (RFC 4616): [authorization id] NUL user NUL password, in one token. The error messages are Apache's. */
import { createHash, timingSafeEqual } from "node:crypto";
import {
  authenticationFailure,
  type DirectClient,
  type DirectExchange,
  noToken,
  type ServerExchange,
  type ServerStep,
  UNKNOWN_USER,
  wrongPassword,
} from "./sasl.ts";

export const INVALID_PASSWORD = "Authentication failed: Invalid username or password";

/** Checks the passwords of users that the cluster does not have. */
export interface PasswordSource {
  /** Whether the name belongs to a user of the cluster, whose password must not leave it. */
  isLocal(user: string): boolean;
  logIn(user: string, password: string): Promise<ServerStep>;
}

interface Credentials {
  readonly authorizationId: string;
  readonly user: string;
  readonly password: string;
}

/** Passwords by user. */
export function plainServer(passwords: ReadonlyMap<string, string>): DirectExchange {
  return (token) => {
    const given = parse(token);
    return "type" in given ? given : check(given, passwords);
  };
}

/** The same, but `source` decides about the other users. A local user never waits for it. */
export function plainServerWith(passwords: ReadonlyMap<string, string>, source: PasswordSource): ServerExchange {
  return (token) => {
    const given = parse(token);
    if ("type" in given) return given;
    const local = check(given, passwords);
    if (local.type === "authenticated") return local;
    if (source.isLocal(given.user)) {
      const cause = `${JSON.stringify(given.user)} is a super user or a local user, so the directory was not asked: see odradek.ldap.shared.users`;
      return passwords.has(given.user) ? local : authenticationFailure(INVALID_PASSWORD, cause);
    }
    return otherAuthorizationId(given) ?? source.logIn(given.user, given.password);
  };
}

function parse(token: Uint8Array): Credentials | ServerStep {
  const parts = Buffer.from(token).toString("utf8").split("\0", 4);
  if (parts.length !== 3)
    return authenticationFailure(`Invalid SASL/PLAIN response: expected 3 tokens, got ${parts.length}`);
  const [authorizationId, user, password] = parts as [string, string, string];
  if (user === "") return authenticationFailure("Authentication failed: username not specified");
  if (password === "") return authenticationFailure("Authentication failed: password not specified");
  return { authorizationId, user, password };
}

function check(given: Credentials, passwords: ReadonlyMap<string, string>): ServerStep {
  const { user, password } = given;
  const expected = passwords.get(user);
  const isValid = isSame(password, expected ?? "");
  if (!isValid || expected === undefined)
    return authenticationFailure(INVALID_PASSWORD, expected === undefined ? UNKNOWN_USER : wrongPassword(user));
  return otherAuthorizationId(given) ?? { type: "authenticated", user, token: noToken };
}

function otherAuthorizationId({ authorizationId, user }: Credentials): ServerStep | null {
  if (authorizationId === "" || authorizationId === user) return null;
  return authenticationFailure(
    "Authentication failed: Client requested an authorization id that is different from username",
  );
}

/** Compares in constant time, which reveals neither the length nor the position of a difference. */
function isSame(a: string, b: string): boolean {
  const digest = (text: string) => createHash("sha256").update(text).digest();
  return timingSafeEqual(digest(a), digest(b));
}

export function plainClient(user: string, password: string): DirectClient {
  return { first: new Uint8Array(Buffer.from(`\0${user}\0${password}`)), next: async () => null };
}
