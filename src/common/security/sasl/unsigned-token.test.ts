import { expect, test } from "bun:test";
import { unsignedTokenReader, unsignedTokenSource } from "./unsigned-token.ts";

const NOW_MS = 100_000;
const optionsOf = (options) => new Map<string, string>(Object.entries(options));
const part = (value) => Buffer.from(JSON.stringify(value)).toString("base64url");
const token = (claims, alg = "none") => `${part({ alg })}.${part({ sub: "ann", exp: 101, ...claims })}.`;
const read = (text, options = {}) => unsignedTokenReader(optionsOf(options))(text, NOW_MS);

test("a login's token has its claims, and passes the validator's options", async () => {
  const login = {
    unsecuredLoginStringClaim_who: "bo",
    unsecuredLoginListClaim_scope: "|a|b",
    unsecuredLoginLifetimeSeconds: "5",
  };
  const made = await unsignedTokenSource(optionsOf(login), { nowMs: () => NOW_MS }).current();
  const validator = { unsecuredValidatorPrincipalClaimName: "who", unsecuredValidatorRequiredScope: "b a" };
  expect(read(made, validator)).toEqual({ user: "bo", expiresAtMs: 105_000 });
  expect(() => read(made, { ...validator, unsecuredValidatorRequiredScope: "c" })).toThrow("lacks the scope c");
});

test.each([
  ["x", "not a JWT"],
  [token({}, "HS256"), "not an unsigned JWT"],
  [`${token({})}c2ln`, "not an unsigned JWT"],
  [token({ sub: " " }), "no claim sub"],
  [token({ exp: "101" }), "no claim exp"],
  [token({ exp: 100 }), "expired"],
  [token({ iat: 100.5 }), "iat"],
])("%s is rejected: %s", (text, reason) => {
  expect(() => read(text)).toThrow(reason);
});

test("the allowed clock skew applies to both times", () => {
  const skew = { unsecuredValidatorAllowableClockSkewMs: "1000" };
  expect([read(token({ exp: 100 }), skew).user, read(token({ iat: 100.5 }), skew).user]).toEqual(["ann", "ann"]);
});
