/** Where the password of a user comes from. */
import { afterAll, expect, test } from "bun:test";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { ClientError } from "../../client/errors.ts";
import { ChannelError } from "../../client/network/channel-error.ts";
import { checkByLogin, type PasswordSource, passwordOf } from "./passwords.ts";
import { declare } from "./testing/plans.ts";

const workingDirectory = mkdtempSync(join(tmpdir(), "odradek-passwords-"));
afterAll(() => rmSync(workingDirectory, { recursive: true }));
mkdirSync(join(workingDirectory, "secrets/app"), { recursive: true });
for (const [key, text] of Object.entries({ password: "two\nlines\r\n", empty: "\n" })) {
  writeFileSync(join(workingDirectory, "secrets/app", key), text);
}

const secret = (name: string, key: string) => ({ valueFrom: { secretKeyRef: { name, key } } });

function find(name: string, password?: unknown, more: Partial<PasswordSource> = {}): string | null {
  const [user] = declare(["KafkaUser", name, { authentication: { type: "scram-sha-512", password } }]).KafkaUser;
  const source = { workingDirectory, environment: { A: "a" }, readFile: readFileSync, settings: new Map() };
  return passwordOf(user, { ...source, secretsDirectory: "secrets", ...more });
}

test("a password is in a provider, in a named Secret, or in the Secret with the user's name", () => {
  expect([find("u", `\${env:A}`), find("u", secret("app", "password")), find("app")]).toEqual([
    "a",
    "two\nlines",
    "two\nlines",
  ]);
  expect([find("u"), find("app", undefined, { secretsDirectory: undefined })]).toEqual([null, null]);
});

test("the command's settings add providers", () => {
  const settings = new Map([
    ["config.providers", "own"],
    ["config.providers.own.class", "org.apache.kafka.common.config.provider.EnvVarConfigProvider"],
  ]);
  expect(find("u", `\${own:A}`, { settings })).toBe("a");
  expect(() => find("u", `\${own:A}`)).toThrow("is none of env, file, dir");
});

test.each([
  [secret("app", "empty"), {}, "is empty"],
  [secret("..", "password"), {}, "is not the key of a Secret"],
  [secret("app", "../app/password"), {}, "is not the key of a Secret"],
  [secret("app", "password"), { secretsDirectory: undefined }, "name a secrets directory"],
])("%j is rejected", (password, more, message) => expect(() => find("u", password, more)).toThrow(message));

test.each([
  ["login", false],
  ["tls", "an error"],
  ["handshake", "an error"],
])("a check of a password that fails at the step %s gives %s", async (step, expected) => {
  const cause = new ChannelError("disconnected", false, "broker:9092: failed", step);
  const client = { retry: () => Promise.reject(new ClientError("failed", { cause })), close() {} };
  const check = checkByLogin({ properties: { string: () => "SASL_SSL" } }, async () => client);
  expect(await check("app", "secret").catch(() => "an error")).toBe(expected);
});
