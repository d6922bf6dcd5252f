import { expect, test } from "bun:test";
import { ClientProperties } from "../../client/properties.ts";
import { requiresClusterLogin } from "./cluster-logins.ts";

const SASL = { "security.protocol": "sasl_ssl" };

test.each([
  [{}, false],
  [{ "security.protocol": "SSL" }, false],
  [{ "odradek.connect.login.required": "true" }, false],
  [SASL, true],
  [{ "security.protocol": "SSL", "ssl.keystore.location": "worker.p12" }, true],
  [{ "consumer.security.protocol": "SASL_PLAINTEXT" }, true],
  [{ ...SASL, listeners: "http://localhost:8083" }, false],
  [{ ...SASL, listeners: "http://localhost:8083", "odradek.connect.login.required": "true" }, true],
  [{ ...SASL, "odradek.connect.login.required": "false" }, false],
])("outside a cluster of init, a worker with %j requires a login: %p", async (settings, expected) => {
  expect(await requiresClusterLogin(new ClientProperties(Object.entries(settings)), async () => false)).toBe(expected);
});

test.each([
  [{ ...SASL, listeners: "http://localhost:8083" }, true],
  [{ ...SASL, listeners: "http://localhost:8083", "odradek.connect.login.required": "false" }, false],
  [{ listeners: "http://localhost:8083" }, false],
])("in a cluster that asks for it, a worker with %j requires a login: %p", async (settings, expected) => {
  expect(await requiresClusterLogin(new ClientProperties(Object.entries(settings)), async () => true)).toBe(expected);
});
