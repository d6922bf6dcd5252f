import { afterAll, expect, test } from "bun:test";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { scopeOf } from "../../cli/odradek-commands/apply/scope.ts";
import { aclsOf } from "./acls.ts";
import { inBatches } from "./plan.ts";
import { readDeclarations } from "./read.ts";
import { inRegistrationOrder } from "./schemas.ts";
import { declare } from "./testing/plans.ts";

const workingDirectory = mkdtempSync(join(tmpdir(), "odradek-apply-"));
afterAll(() => rmSync(workingDirectory, { recursive: true }));

/** The spec begins on line 5. */
function document(kind: string, name: string, spec = "", metadata = "") {
  const group = kind === "Schema" ? "odradek/v1" : "kafka.strimzi.io/v1beta2";
  return `apiVersion: ${group}\nkind: ${kind}\nmetadata: { name: ${name}, ${metadata} }\nspec:\n${spec.replace(/^/gm, "  ")}\n`;
}

function read(...documents: string[]) {
  const warnings: string[] = [];
  const readFile = () => Buffer.from(documents.join("---\n"));
  const files = readDeclarations(["a.yaml"], { workingDirectory, readFile, warn: (each) => warnings.push(each) });
  return { ...files.declarations, names: files.names, warnings };
}

test("config values become the strings that Kafka takes", () => {
  const config = "config: { a: 9223372036854775807, b: 6.048e+08, c: true, d: [compact, delete], e: 0.5, f: '' }";
  const [topic] = read(document("KafkaTopic", "t", `topicName: T_1\npartitions:\n${config}`)).KafkaTopic;
  expect([topic.name, topic.spec]).toEqual([
    "T_1",
    {
      topicName: "T_1",
      config: { a: "9223372036854775807", b: "604800000", c: "true", d: "compact,delete", e: "0.5", f: "" },
    },
  ]);
});

test("ACL rules have Strimzi's defaults, and a TLS user is named by its certificate", () => {
  const spec = `authentication: { type: tls }
authorization:
  type: simple
  acls:
    - { resource: { type: topic, name: a }, operation: Read }
    - { resource: { type: topic, name: a }, operations: [Read, Write] }
    - { resource: { type: group, name: g, patternType: prefix }, operations: [All], type: deny, host: 10.0.0.1 }
    - { resource: { type: cluster, name: "*" }, operations: [DescribeConfigs] }`;
  const [user] = read(document("KafkaUser", "u", spec)).KafkaUser;
  expect(user.name).toBe("CN=u");
  expect([...aclsOf(user.name, user.spec.authorization.acls).keys()]).toEqual([
    "ACL ALLOW READ on TOPIC:LITERAL:a",
    "ACL ALLOW WRITE on TOPIC:LITERAL:a",
    "ACL DENY ALL from 10.0.0.1 on GROUP:PREFIXED:g",
    "ACL ALLOW DESCRIBE_CONFIGS on CLUSTER:LITERAL:kafka-cluster",
  ]);
});

test.each([
  [
    "KafkaTopic",
    "replicas: 1\npartitons: 3",
    "a.yaml:6: spec.partitons is not a known field; the nearest is partitions.",
  ],
  ["KafkaTopic", "partitions: 0", "a.yaml:5: spec.partitions must be an integer from 1 to 2147483647."],
  ["KafkaTopic", "config:\n  retention:\n    ms: 1", "a.yaml:6: spec.config.retention must be a string, a number"],
  ["KafkaTopic", "config: [a]", "a.yaml:5: spec.config must be a mapping."],
  ["KafkaTopics", "", "a.yaml:2: KafkaTopics is not a known kind; the nearest is KafkaTopic."],
  ["KafkaConnector", "tasksMax: 1", "a.yaml:4: spec.class is required."],
  [
    "KafkaUser",
    "authorization:\n  acls:\n    - resource: { type: topic }\n      operation: Read",
    "a.yaml:7: spec.authorization.acls[0].resource needs a name.",
  ],
  [
    "KafkaUser",
    "authorization:\n  acls:\n    - resource: { type: cluster }",
    "acls[0] needs either operations or operation.",
  ],
  [
    "KafkaUser",
    "authentication: { type: scram-sha-512, password: hunter2 }",
    /password must not be the password itself(?!.*hunter2)/,
  ],
])("%s with %j is rejected", (kind, spec, message) => {
  expect(() => read(document(kind, "x", spec))).toThrow(message);
});

test("rejects a second declaration, another operator's kind, and the documents of two clusters", () => {
  const topic = document("KafkaTopic", "t");
  expect(() => read(topic, document("KafkaTopic", "u", "topicName: t"))).toThrow(
    "a.yaml:7: KafkaTopic t is already declared at a.yaml:1.",
  );
  expect(() => read(topic.replace("kafka.strimzi.io", "platform.confluent.io"))).toThrow("must be kafka.strimzi.io/v1");
  const of = (kind: string, cluster: string) => document(kind, "x", "", `labels: { strimzi.io/cluster: ${cluster} }`);
  expect(() => read(of("KafkaTopic", "dev"), of("KafkaUser", "prod"))).toThrow(
    "Apply the files of one cluster at a time.",
  );
});

test("skips other kinds and paused documents with a warning, and never prunes the latter", () => {
  const paused = document("KafkaTopic", "p", "", 'annotations: { strimzi.io/pause-reconciliation: "true" }');
  const { KafkaTopic, names, warnings } = read(document("Kafka", "k", "anything: 1"), paused);
  expect([KafkaTopic, warnings]).toEqual([
    [],
    [expect.stringContaining("KafkaTopic p"), expect.stringContaining("kinds: Kafka.")],
  ]);
  const { isPruned } = scopeOf(["topic:p*", "user:a.b"], names);
  expect([isPruned("KafkaTopic", "p"), isPruned("KafkaTopic", "p2"), isPruned("KafkaUser", "p2")]).toEqual([
    false,
    true,
    false,
  ]);
  expect([isPruned("KafkaUser", "a.b"), isPruned("KafkaUser", "axb")]).toEqual([true, false]);
  expect(() => read(document("Kafka", "k"))).toThrow("The files have only Kafka");
});

test("reads a directory tree without its hidden entries, and the list of kubectl get", () => {
  const item = { apiVersion: "kafka.strimzi.io/v1", kind: "KafkaTopic", metadata: { name: "b", uid: "1" }, status: {} };
  const files = {
    "d/a.yml": document("KafkaTopic", "a"),
    "d/..data/a.yml": document("KafkaTopic", "a"),
    "d/sub/b.json": JSON.stringify({ apiVersion: "v1", kind: "List", items: [item] }),
    "d/README.md": "# text",
  };
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(workingDirectory, path)), { recursive: true });
    writeFileSync(join(workingDirectory, path), text);
  }
  const readFile = (path: string) => readFileSync(join(workingDirectory, path));
  const { names } = readDeclarations(["d"], { workingDirectory, readFile, warn: () => {} });
  expect([...names]).toEqual(["KafkaTopic/a", "KafkaTopic/b"]);
});

test("a schema is registered after those that it refers to", () => {
  const schema = (name: string, to?: string) =>
    document("Schema", name, `schema: x\nreferences: [${to ? `{ name: r, document: ${to} }` : ""}]`);
  const problems: string[] = [];
  const { Schema } = read(schema("a", "b"), schema("b"), schema("c", "c"), schema("d", "none"));
  expect(inRegistrationOrder(Schema, problems).map(({ name }) => name)).toEqual(["b", "a"]);
  expect(problems).toEqual([
    expect.stringContaining("c: its references"),
    expect.stringContaining("names no Schema document"),
  ]);
});

test("batches stay within their weight, and a heavy item goes alone", () => {
  expect(inBatches([900, 900, 900, 5000, 1], (weight) => weight)).toEqual([[900, 900], [900], [5000], [1]]);
});

test("a topic's settings may have units", () => {
  const topic = (config) => declare(["KafkaTopic", "t", { config }]).KafkaTopic[0].spec.config;
  const plain = { "retention.ms": "2592000000", "retention.bytes": "1073741824", "segment.ms": "5" };
  expect(topic({ "retention.ms": "30d", "retention.bytes": "1GiB", "segment.ms": 5 })).toEqual(plain);
  expect(() => topic({ "retention.ms": "6M" })).toThrow("M could be minutes or months");
});
