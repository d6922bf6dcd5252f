/**
 * The unsigned JWTs of Apache's default OAUTHBEARER handlers (KIP-255), with which client libraries run their tests. A
 * client can put any name into one. Both sides take their options from the JAAS entry.
 */
import type { Clock } from "../../../../base/ports.ts";
import { ConfigError } from "../../files/config-error.ts";
import type { BearerSource } from "./bearer-client.ts";
import type { Bearer } from "./oauthbearer.ts";

type Options = ReadonlyMap<string, string>;

const LIFETIME_SECONDS = 3_600;

function wholeNumber(options: Options, name: string, fallback: number): number {
  const text = options.get(name)?.trim() || String(fallback);
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw new ConfigError(`The JAAS option ${name} must be a whole number.`);
}

function objectIn(part: string): Readonly<Record<string, unknown>> {
  try {
    const value: unknown = JSON.parse(Buffer.from(part, "base64url").toString());
    if (typeof value === "object" && value !== null) return value as Record<string, unknown>;
  } catch {
    // Reported below, without the parser's quote from the token.
  }
  throw new Error("it is not a JWT");
}

/** The returned function throws an Error with the reason for an invalid token. @throws ConfigError */
export function unsignedTokenReader(options: Options): (token: string, nowMs: number) => Bearer {
  const principalClaim = options.get("unsecuredValidatorPrincipalClaimName")?.trim() || "sub";
  const scopeClaim = options.get("unsecuredValidatorScopeClaimName")?.trim() || "scope";
  const requiredScopes = options.get("unsecuredValidatorRequiredScope")?.split(" ").filter(Boolean) ?? [];
  const skewMs = wholeNumber(options, "unsecuredValidatorAllowableClockSkewMs", 0);
  return (token, nowMs) => {
    const [header = "", payload = "", ...signature] = token.split(".");
    if (objectIn(header).alg !== "none" || signature.join("") !== "") throw new Error("it is not an unsigned JWT");
    const { [principalClaim]: user, [scopeClaim]: scope, exp, iat } = objectIn(payload);
    if (typeof user !== "string" || user.trim() === "") throw new Error(`it has no claim ${principalClaim}`);
    if (typeof exp !== "number" || !Number.isFinite(exp)) throw new Error("it has no claim exp");
    if (nowMs - skewMs >= exp * 1_000) throw new Error("it has expired");
    if (iat !== undefined && (typeof iat !== "number" || iat >= exp || nowMs + skewMs < Math.round(iat * 1_000))) {
      throw new Error("its claim iat is not a time before now and before exp");
    }
    const scopes = [scope].flat().map((each) => (typeof each === "string" ? each.trim() : ""));
    const lacking = requiredScopes.find((each) => !scopes.includes(each));
    if (lacking !== undefined) throw new Error(`it lacks the scope ${lacking}`);
    return { user, expiresAtMs: Math.round(exp * 1_000) };
  };
}

/** Makes a new token for each authentication. @throws ConfigError */
export function unsignedTokenSource(options: Options, clock: Pick<Clock, "nowMs">): BearerSource {
  const withPrefix = (prefix: string): [name: string, text: string][] =>
    [...options].flatMap(([name, text]) => (name.startsWith(prefix) ? [[name.slice(prefix.length), text]] : []));
  const claims = Object.fromEntries([
    ...withPrefix("unsecuredLoginStringClaim_"),
    ...withPrefix("unsecuredLoginNumberClaim_").map(([name, text]) => [name, Number(text)]),
    // The first character is the list's separator.
    ...withPrefix("unsecuredLoginListClaim_").map(([name, text]) => [name, text.split(text.charAt(0)).slice(1)]),
  ]);
  const lifetimeSeconds = wholeNumber(options, "unsecuredLoginLifetimeSeconds", LIFETIME_SECONDS);
  const encoded = (part: object): string => Buffer.from(JSON.stringify(part)).toString("base64url");
  return {
    extensions: new Map(withPrefix("unsecuredLoginExtension_")),
    async current() {
      const iat = Math.floor(clock.nowMs() / 1_000);
      return `${encoded({ alg: "none" })}.${encoded({ ...claims, iat, exp: iat + lifetimeSeconds })}.`;
    },
  };
}
