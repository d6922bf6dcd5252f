import { expect, test } from "bun:test";
import { enabledMechanisms } from "../sasl.ts";
import { parseStatic } from "../static.ts";

const OAUTH = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;";
const base = {
  listeners: "PLAINTEXT://:1,SASL_PLAINTEXT://:2",
  "sasl.enabled.mechanisms": "PLAIN,OAUTHBEARER",
  "listener.name.sasl_plaintext.plain.sasl.jaas.config":
    "org.apache.kafka.common.security.plain.PlainLoginModule required user_a=b;",
  "listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config": OAUTH,
};
const start = (more) =>
  parseStatic({ file: null, overrides: Object.entries({ ...base, ...more }), workingDirectory: "/" });

test.each([
  [{}, ["PLAIN"], "Turned off OAUTHBEARER on listener SASL_PLAINTEXT: without a callback handler"],
  [{ "sasl.enabled.mechanisms": "OAUTHBEARER" }, [], "Turned off OAUTHBEARER"],
  [{ "sasl.enabled.mechanisms": "PLAIN,DIGEST-MD5" }, ["PLAIN"], "Turned off DIGEST-MD5"],
  [{ "listener.name.sasl_plaintext.plain.sasl.server.callback.handler.class": "a.Ldap" }, [], "Turned off PLAIN"],
  [{ "odradek.oauth.unsigned.tokens.enable": "true" }, ["PLAIN", "OAUTHBEARER"], "INSECURE: listener SASL_PLAINTEXT"],
])("with %j the listener has %j", (more, mechanisms, warning) => {
  const config = start(more);
  expect(enabledMechanisms(config, "SASL_PLAINTEXT")).toEqual(mechanisms);
  expect(config.notes.filter((note) => note.includes(warning))).toHaveLength(1);
});

test("a mechanism is refused if no client could connect without it, or no other broker", () => {
  const between = {
    "security.inter.broker.protocol": "SASL_PLAINTEXT",
    "sasl.mechanism.inter.broker.protocol": "OAUTHBEARER",
  };
  const only = { ...between, listeners: "SASL_PLAINTEXT://:2", "sasl.enabled.mechanisms": "OAUTHBEARER" };
  const inCluster = { ...between, "process.roles": "broker", "controller.quorum.voters": "2@c:3" };
  for (const more of [only, inCluster]) expect(() => start(more)).toThrow("odradek.oauth.unsigned.tokens.enable=true");
  expect(enabledMechanisms(start(between), "SASL_PLAINTEXT")).toEqual(["PLAIN"]);
});
