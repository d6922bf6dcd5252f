import { expect, test } from "bun:test";
import { PersistentMap } from "../../../base/persistent-map.ts";
import { type ScramName, scramServer } from "../../common/security/sasl/scram.ts";
import { scramLogin } from "../../common/security/testing/scram-login.ts";
import type { DelegationToken } from "../metadata/image.ts";
import { DelegationTokenSecrets } from "./delegation-tokens.ts";

const bytes = (text: string) => new Uint8Array(Buffer.from(text));
const base64 = (secret: Uint8Array) => Buffer.from(secret).toString("base64");
const secrets = new DelegationTokenSecrets("the nodes' own");
const tokens = (...ids: string[]) =>
  PersistentMap.of(ids.map((tokenId): [string, DelegationToken] => [tokenId, { tokenId } as DelegationToken]));

test("a token's secret is the HMAC of its id under the shared key", () => {
  // printf abc | openssl dgst -sha512 -hmac "the nodes' own" -binary | base64
  expect(base64(secrets.of("abc"))).toBe(
    "IxaNZ2qSaPH5g0lx6LQ4jzkH2h79RLAENji8b2Gij6QapjSD6htSU6pdhlvNjXrOnAh7R0gCqs7ZI/6kftCSgA==",
  );
  expect(secrets.of("abc")).toEqual(new DelegationTokenSecrets("the nodes' own").of("abc"));
  expect(secrets.of("abc")).not.toEqual(new DelegationTokenSecrets("another").of("abc"));
});

test("a token is found by its secret until it is removed", () => {
  const [both, one] = [tokens("a", "b"), tokens("b")];
  expect(secrets.find(both, secrets.of("a"))).toBe(both.get("a") as DelegationToken);
  expect(secrets.find(both, secrets.of("c"))).toBe(undefined);
  expect(secrets.find(one, secrets.of("a"))).toBe(undefined);
  expect(secrets.find(one, secrets.of("b"))).toBe(one.get("b") as DelegationToken);
  expect(secrets.find(both, secrets.of("a"))).toBe(both.get("a") as DelegationToken);
});

const known = (mechanism: ScramName) => async (tokenId: string) => {
  if (tokenId !== "token") return undefined;
  return { owner: "alice", keys: await secrets.keysOf(tokenId, mechanism, "cluster"), expiresAtMs: 7 };
};

/** Authenticates against a server that has tokens and no users. */
function login(mechanism: ScramName, user: string, password: string, extensions: string) {
  const tokenOf = known(mechanism);
  const server = scramServer({ mechanism, keysOf: () => undefined, tokenOf, nonce: "server", secret: "cluster" });
  return scramLogin(server, mechanism, [user, password], extensions);
}

const right = base64(secrets.of("token"));
const mechanisms = ["SCRAM-SHA-256", "SCRAM-SHA-512"] as const;

test.each(mechanisms)(
  "%s: a token's secret authenticates a client as its owner, until the token expires",
  async (mechanism) => {
    const step = await login(mechanism, "token", right, ",tokenauth=true");
    expect(step).toMatchObject({ type: "authenticated", user: "alice", expiresAtMs: 7, isByToken: true });
  },
);

test.each([
  ["the tokenauth extension is missing", "token", right, "", "unknown user"],
  ["the extension is in upper case", "token", right, ",TOKENAUTH=true", "unknown user"],
  ["a later extension overrides it", "token", right, ",tokenauth=true,tokenauth=no", "unknown user"],
  [
    "the secret is another's",
    "token",
    base64(secrets.of("other")),
    ",tokenauth=true",
    "wrong HMAC for a delegation token",
  ],
  ["there is no such token", "other", base64(secrets.of("other")), ",tokenauth=true", "unknown delegation token"],
])("authentication fails if %s", async (_, user, password, extensions, cause) => {
  expect(await login("SCRAM-SHA-256", user, password, extensions)).toEqual({ type: "refused", message: null, cause });
});

test("with tokens disabled, a token fails at the same step as a wrong password", async () => {
  const server = scramServer({ mechanism: "SCRAM-SHA-256", keysOf: () => undefined, nonce: "s", secret: "" });
  expect(await server(bytes("n,,n=token,r=c,tokenauth=true"))).toMatchObject({ type: "challenge" });
});
