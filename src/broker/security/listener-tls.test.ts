import { expect, test } from "bun:test";
import type { Logger, Net, TlsClient } from "../../../base/ports.ts";
import { FakeClock } from "../../../base/testing/fake-clock.ts";
import { MemoryDisk } from "../../../base/testing/memory-disk.ts";
import { configResourceTypes } from "../../../protocol/config-resources.ts";
import { Authority } from "../../common/security/testing/certificates.ts";
import { validateBrokerConfigs } from "../config/alter.ts";
import { describeBroker } from "../config/describe.ts";
import { LiveConfig } from "../config/live.ts";
import { parseStatic } from "../config/static.ts";
import { ListenerCertificates } from "./listener-tls.ts";

const authority = new Authority();
const issue = (CN: string, days = 30) => {
  const { key, certificate } = authority.issue({
    subject: [{ shortName: "CN", value: CN }],
    hosts: ["localhost"],
    days,
  });
  return key + certificate;
};

const KEY_STORE = "listener.name.inside.ssl.keystore.location";
const settings = {
  listeners: "OPEN://localhost:9092,INSIDE://localhost:9093,CONTROLLER://localhost:9094",
  "listener.security.protocol.map": "OPEN:PLAINTEXT,INSIDE:SSL,CONTROLLER:PLAINTEXT",
  "inter.broker.listener.name": "INSIDE",
  "ssl.keystore.type": "PEM",
  "ssl.truststore.type": "PEM",
  "ssl.truststore.certificates": authority.certificate,
  [KEY_STORE]: "/old.pem",
};

function node(more: Record<string, string> = {}, checkTls: Net["checkTls"] = () => {}) {
  let nowMs = 1_000;
  const disk = new MemoryDisk(() => nowMs);
  const put = (path: string, text: string): void => {
    nowMs += 1_000;
    const file = disk.open(path);
    disk.truncate(file, 0);
    disk.write(file, 0, [new TextEncoder().encode(text)]);
    disk.close(file);
  };
  put("/old.pem", issue("broker"));
  const lines: string[] = [];
  const log = (line: string) => void lines.push(line);
  const logger: Logger = { debug() {}, info: log, warn: log, error: log };
  const overrides = Object.entries({ ...settings, ...more });
  const config = new LiveConfig(parseStatic({ file: null, overrides, workingDirectory: "/" }), logger, disk);
  const clock = Object.assign(new FakeClock(), { nowMs: () => Date.now() });
  const certificates = new ListenerCertificates(config, { clock, disk, logger, net: { checkTls } });
  /** As `kafka-configs --alter`: the broker validates the change, and then it is committed. */
  const alter = (values: Record<string, string>, isChecked = true): void => {
    const stored = new Map(Object.entries(values));
    if (isChecked) validateBrokerConfigs(config, "1", stored);
    config.apply(
      (type, name) => (type === configResourceTypes.broker && name === "1" ? stored : new Map()),
      [{ resourceType: configResourceTypes.broker, resourceName: "1" }],
    );
    config.written();
  };
  const shown = () => certificates.serving("INSIDE")?.tls?.().identity?.certificates;
  return { certificates, config, clock, lines, put, alter, shown };
}

test("only listeners with TLS get certificates, and connections to them", () => {
  const { certificates, shown } = node();
  expect(certificates.serving("OPEN")).toBeNull();
  expect(shown()).toContain("BEGIN CERTIFICATE");
  let asked: TlsClient | undefined;
  const connect: Net["connect"] = (_address, _events, tls) => {
    asked = tls;
    return undefined as never;
  };
  const net = { connect } as Net;
  expect(certificates.toward("OPEN", net)).toBe(net);
  certificates.toward("INSIDE", net).connect({ host: "a", port: 1 }, undefined as never);
  expect(asked?.identity?.certificates).toBe(shown() as string);
});

test("the same path set again reads the file again, and only then", () => {
  const { put, alter, shown, lines } = node();
  const old = shown();
  put("/old.pem", issue("broker"));
  expect(shown()).toBe(old as string);
  alter({ [KEY_STORE]: "/old.pem" });
  expect(shown()).not.toBe(old as string);
  expect(lines).toEqual(["Listener INSIDE reloaded its TLS settings; they apply to new connections"]);
  alter({ [KEY_STORE]: "/old.pem" });
  expect(lines.length).toBe(1);
});

test("an unusable key store is rejected, and the old one stays in use", () => {
  const { put, alter, shown, lines } = node();
  const old = shown();
  put("/new.pem", issue("somebody"));
  expect(() => alter({ [KEY_STORE]: "/none.pem" })).toThrow(
    "Validation of dynamic config update of SSLFactory failed: Failed to load SSL keystore /none.pem of type PEM: " +
      "no such file",
  );
  expect(() => alter({ [KEY_STORE]: "/new.pem" })).toThrow("Keystore DistinguishedName does not match");
  put("/new.pem", "nonsense");
  expect(() => alter({ [KEY_STORE]: "/new.pem" })).toThrow("it has no private key");
  alter({ [KEY_STORE]: "/new.pem" }, false); // the file was valid when it was checked
  expect(shown()).toBe(old as string);
  expect(lines.join()).toContain("Listener INSIDE failed to reload its TLS settings and keeps the previous ones");
});

test.each([
  ["nonsense", "it has no private key"],
  [issue("somebody"), "Keystore DistinguishedName does not match"],
])("an invalid replacement file is not loaded, and other settings can still change", (text, why) => {
  const { put, alter, shown, lines } = node();
  const old = shown();
  put("/old.pem", text);
  alter({ "log.cleaner.threads": "2" });
  expect(shown()).toBe(old as string);
  expect(lines.join()).toContain(why);
});

test("keys that the TLS library rejects fail at load time, before any connection uses them", () => {
  let isTaken = true;
  const { put, alter, shown } = node({}, () => {
    if (!isTaken) throw new Error("UNSUPPORTED_ALGORITHM");
  });
  const old = shown();
  put("/new.pem", issue("broker"));
  isTaken = false;
  expect(() => alter({ [KEY_STORE]: "/new.pem" })).toThrow("INSIDE cannot be used: UNSUPPORTED_ALGORITHM");
  expect(shown()).toBe(old as string);
});

test.each([
  [{ [KEY_STORE]: "" }, "Listener INSIDE has no certificate"],
  [{ "ssl.truststore.certificates": new Authority("Other").certificate }, "does not trust the certificate"],
  [{ "ssl.principal.mapping.rules": "nonsense" }, "Invalid rule in ssl.principal.mapping.rules"],
])("startup fails: %#", (more, why) => {
  expect(() => node(more).certificates.serving("INSIDE")).toThrow(why);
});

test("TLS 1.3 suites cannot be disabled, which is logged", () => {
  const { lines } = node({ "ssl.cipher.suites": "TLS_AES_256_GCM_SHA384" });
  expect(lines[0]).toContain("omits TLS_AES_128_GCM_SHA256, TLS_CHACHA20_POLY1305_SHA256");
});

test("a SASL_SSL listener requests a client certificate only if its own setting says so", () => {
  const jaas = "org.apache.kafka.common.security.scram.ScramLoginModule required;";
  const login = {
    "listener.security.protocol.map": "OPEN:PLAINTEXT,INSIDE:SASL_SSL,CONTROLLER:PLAINTEXT",
    "sasl.enabled.mechanisms": "SCRAM-SHA-256",
    "listener.name.inside.scram-sha-256.sasl.jaas.config": jaas,
    "ssl.client.auth": "required",
  };
  const asked = ({ certificates }: ReturnType<typeof node>) => certificates.serving("INSIDE")?.tls?.().clientAuth;
  const general = node(login);
  expect(asked(general)).toBe("none");
  expect(general.lines.join()).toContain("for INSIDE set listener.name.NAME.ssl.client.auth");
  const own = node({ ...login, "listener.name.inside.ssl.client.auth": "required" });
  expect(asked(own)).toBe("required");
  expect(own.lines).toEqual([]);
});

test("a replaced file is loaded once it has stopped changing", () => {
  const { certificates, clock, put, shown } = node();
  const cancel = certificates.watch();
  const old = shown();
  put("/old.pem", issue("broker", 20));
  clock.advance(5_000);
  put("/old.pem", issue("broker", 10));
  clock.advance(500);
  expect(shown()).toBe(old as string);
  clock.advance(500);
  const [{ keyStoreMs, trustStoreMs }] = certificates.status();
  expect([keyStoreMs, trustStoreMs].map((ms) => Math.round((ms - Date.now()) / 86_400_000))).toEqual([10, 30]);
  cancel();
  const last = shown();
  put("/old.pem", issue("broker"));
  clock.advance(60_000);
  expect(shown()).toBe(last as string);
});

test.each([
  ["", "it has no private key"],
  [issue("broker", -1), "The certificate expired on"],
  [issue("somebody"), "DistinguishedName does not match"],
])("a bad new file is reported once, until a good one replaces it: %#", (text, why) => {
  const { certificates, clock, put, shown, lines } = node();
  certificates.watch();
  const old = shown();
  put("/old.pem", text);
  clock.advance(200_000);
  expect([shown(), certificates.status()[0].isReloadFailing]).toEqual([old, true]);
  expect(lines).toEqual([expect.stringContaining(why)]);
  put("/old.pem", issue("broker"));
  clock.advance(6_000);
  expect([shown() === old, certificates.status()[0].isReloadFailing]).toEqual([false, false]);
});

test("a stored value that only looks like a placeholder counts as it is, and blocks no other change", () => {
  const { config, put, alter, shown, lines } = node();
  const [old, location] = [shown(), `/\${a:b}.pem`];
  put(location, issue("broker"));
  expect(() => alter({ [KEY_STORE]: location })).toThrow("whose provider is not in config.providers");
  alter({ [KEY_STORE]: location }, false);
  expect([config.texts.get(KEY_STORE), shown() === old]).toEqual([location, false]);
  expect(lines).toContainEqual(expect.stringContaining(`Using the text of the dynamic setting ${KEY_STORE}`));
  alter({ [KEY_STORE]: location, "log.retention.ms": "1000" });
  expect(config.texts.get("log.retention.ms")).toBe("1000");
});

test("a dynamic setting takes the placeholders of the node's providers, and never shows their values", () => {
  const { config, put, alter, shown } = node({
    "config.providers": "file",
    "config.providers.file.class": "org.apache.kafka.common.config.provider.FileConfigProvider",
    "config.providers.file.param.allowed.paths": "/secrets.properties",
  });
  const old = shown();
  put("/new.pem", issue("broker"));
  put("/secrets.properties", "store=/new.pem\nother=hunter2");
  const set = (placeholder) => () => alter({ [KEY_STORE]: `\${${placeholder}}` });
  expect(set("env:HOME")).toThrow("whose provider is not in config.providers in the file of node 1");
  expect(set("file:/old.pem:store")).toThrow("outside the provider's allowed.paths");
  expect(set("file:/secrets.properties:other")).toThrow(/SSL keystore \$\{file:\/secrets.properties:other\} of type/);
  expect(shown()).toBe(old as string);
  set("file:/secrets.properties:store")();
  expect(shown()).not.toBe(old as string);
  const described = describeBroker(config, { keys: [KEY_STORE], synonyms: true, documentation: false });
  expect(described).toMatchObject([{ value: null, isSensitive: true }]);
  expect(JSON.stringify(described)).not.toContain("new.pem");
});

test.each([
  ["serverAuth", { "ssl.client.auth": "required" }, "lacks clientAuth"],
  ["clientAuth", {}, "lacks serverAuth"],
  ["serverAuth", {}, null],
  ["serverAuth", { "ssl.client.auth": "required", "inter.broker.listener.name": "OPEN" }, null],
])("a renewed certificate with only %s, and %j", (usage, more, error) => {
  const { config, lines, put, shown } = node(more);
  const before = shown();
  const { key, certificate } = authority.issue({
    subject: [{ shortName: "CN", value: "broker" }],
    hosts: ["localhost"],
    usage,
  });
  put("/old.pem", key + certificate);
  config.written();
  expect([shown() === before, lines.at(-1)]).toEqual([
    error !== null,
    expect.stringContaining(error ?? "reloaded its"),
  ]);
});
