import { expect, test } from "bun:test";
import { parsePropertiesText } from "../../../common/files/properties.ts";
import { checkMerged, parseStatic } from "../static.ts";

const base = `listeners=IN://127.0.0.1:9092,OUT_TLS://:9094
listener.security.protocol.map=IN:PLAINTEXT,OUT_TLS:SSL
inter.broker.listener.name=IN
`;
const start = (lines: string) => parseStatic({ file: parsePropertiesText(base + lines), workingDirectory: "/" });

test.each([
  ["Log.Dirs=/d", "Log.Dirs: keys are case-sensitive, write log.dirs."],
  ["odradek.ldap.user.search.filter=(uid={0})", "the nearest known name is odradek.ldap.user.filter. Refusing"],
  ...[
    "odradek.sso.allowed.groups",
    "ODRADEK_LDAP_SEARCH_BASE",
    "odradek.masking.rule.cards",
    "odradek.audit.reads",
    "listener.name.in.odradek.oauth.required.scope",
  ].map((key) => [`${key}=x`, "because it affects security"]),
  ["log.dris=/d", "log.dris: did you mean log.dirs?"],
  ["logs.dirs=/d", "did you mean log.dirs?"],
  ["log_dirs=/d", "did you mean log.dirs?"],
  ["KAFKA_LOG_DIRS=/d", "did you mean log.dirs?"],
  ["export log.dirs=/d", "did you mean log.dirs?"],
  ["\u00a0log.dirs=/d", '"\\u00a0log.dirs": did you mean log.dirs?'],
  ["metadata.log.dirs=/d", "did you mean metadata.log.dir?"],
  ["advertised.listener=IN://a:1", "did you mean advertised.listeners?"],
  ["authoriser.class.name=x", "did you mean authorizer.class.name?"],
  ["ssl.client.aut=required", "did you mean ssl.client.auth?"],
  ["super.user=User:a", "did you mean super.users?"],
  ["process.role=broker", "did you mean process.roles?"],
  ["listener.name.OUT_TLS.ssl.client.auth=required", "write listener.name.out_tls.ssl.client.auth."],
  ["listener.name.out_tsl.ssl.client.auth=required", "did you mean listener.name.out_tls.ssl.client.auth?"],
  ["listeners.name.out_tls.ssl.client.auth=required", "did you mean listener.name.out_tls.ssl.client.auth?"],
  ["listener.name.in.PLAIN.sasl.jaas.config=x", "write listener.name.in.plain.sasl.jaas.config."],
  ["listener.name.in.principal.builder.class=com.example.B", "listener.name.in.principal.builder.class"],
  ["listener.name.in.plain.sasl.server.callback.handler.class=com.example.Ldap", "com.example.Ldap could not be found"],
  ["ssl.trustmanager.algorithm=Spiffe", "ssl.trustmanager.algorithm=Spiffe needs a Java security provider"],
])("%j is refused", (line, message) => {
  expect(() => start(line)).toThrow(message);
});

test("security.protocol cannot secure plaintext listeners", () => {
  const file = new Map([["security.protocol", "SASL_SSL"]]);
  expect(() => parseStatic({ file, workingDirectory: "/" })).toThrow("security.protocol=SASL_SSL is a client setting");
});

test.each([
  ["num.partition=3", "Ignoring unknown setting num.partition; the nearest known name is num.partitions."],
  ["LOG.RETENTION.HOURS=1", "the nearest known name is log.retention.hours."],
  ["security.protocol=SSL", "Ignoring unknown setting security.protocol;"],
  ["kafka.logs.dir=/var/log", "Ignoring unknown setting kafka.logs.dir;"],
  [";log.dirs=/old", "Ignoring unknown setting ;log.dirs;"],
  ["listener.name.replication.ssl.client.auth=required", "this node has no such listener"],
  ["inter.broker.protocol.version=2.8", "Kafka 4 has removed: inter.broker.protocol.version."],
  ["MIIEvQIBADANBgkqhkiG9w0BAQEFAASCBKcwggSjAgEAAoIBAQC7", "Ignoring unknown setting MIIE...;"],
])("%j is a warning", (line, message) => {
  expect(start(line).notes).toEqual([expect.stringContaining(message)]);
});

test("a dynamic change may have any unknown key, as in Apache", () => {
  expect(() => checkMerged(new Map([...start("").originals, ["log.dris", "x"]]))).not.toThrow();
});
