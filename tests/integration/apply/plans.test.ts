/** What `odradek apply` and `odradek export` do with topics, users and schemas, on a node in the test's process. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { AUTHORIZER, sample, topic, workspace } from "../../harness/apply.ts";
import { startHttpCluster } from "../../harness/http.ts";
import { write } from "../../harness/topics.ts";

let cluster: Awaited<ReturnType<typeof startHttpCluster>>;
const { apply, run, remove } = workspace(() => {
  const [{ listeners, httpUrl }] = cluster.nodes;
  return ["--bootstrap-server", `127.0.0.1:${listeners.broker[0].port}`, "--schema-registry-url", `${httpUrl}`];
});
beforeAll(async () => {
  cluster = await startHttpCluster(1, { "authorizer.class.name": AUTHORIZER, "super.users": "User:ANONYMOUS" });
});
afterAll(async () => {
  await cluster.stop();
  remove();
});

async function succeeds(text: string, flags = ""): Promise<string> {
  const { exitCode, stdout, stderr } = await apply(text, flags);
  expect(exitCode, stderr).toBe(0);
  return stdout;
}

async function problems(text: string, flags = ""): Promise<string> {
  const before = await exported();
  const { exitCode, stdout, stderr } = await apply(text, flags);
  expect([exitCode, await exported()], stdout).toEqual([1, before]);
  return stderr;
}

const exported = async (): Promise<string> => (await run("export")).stdout;
const user = (name: string, spec: string): string => topic(name, spec).replace("KafkaTopic", "KafkaUser");
const schema = (name: string, spec: object): string =>
  `---\n${JSON.stringify({ apiVersion: "odradek/v1", kind: "Schema", metadata: { name }, spec })}\n`;
const record = (name: string, type: string): string =>
  JSON.stringify({ type: "record", name, fields: [{ name: "f", type }] });
const all = `${sample("cluster.yaml")}---\n${sample("schemas.yaml")}`;

test("a dry run prints what a run does, and the export rebuilds the result", async () => {
  const dry = await apply(all, "--dry-run");
  expect([dry.exitCode, await exported()], dry.stderr).toEqual([2, ""]);
  expect(dry.stdout).toEndWith("Would create 7, update 0, delete 0.\n");
  expect(await succeeds(all)).toBe(dry.stdout.replace(/Would.*/, "Created 7, updated 0, deleted 0."));
  expect(await apply(all, "--dry-run --prune")).toEqual({
    exitCode: 0,
    stdout: "No changes.\n",
    stderr: "WARN Cannot compare the passwords of KafkaUser shop-app. If one has changed, add --update-passwords.\n",
  });
  const text = await exported();
  expect(text).toBe(sample("exported.yaml"));
  const scopes = "--prune --force --scope topic:shop* --scope user:* --scope schema:*";
  expect(await succeeds(topic("last"), scopes)).toEndWith("Created 1, updated 0, deleted 7.\n");
  await succeeds(text, "--prune --scope topic:*");
  expect(await exported()).toBe(text);
});

test("an ACL goes with its line, and only --prune removes a config, a quota or a subject's level", async () => {
  const smaller = all
    .replace("partitions: 3", "partitions: 4")
    .replace(/ +preallocate.*\n/, "")
    .replace("  compatibility: FULL\n", "")
    .replace("[Read, Write]", "[Read]")
    .replace("producerByteRate: 1048576, requestPercentage: 55", "requestPercentage: 60");
  const { applied, changes, surplus } = JSON.parse(await succeeds(smaller, "--json --update-passwords"));
  expect([applied, ...changes.map(({ details }) => details)]).toEqual([
    true,
    ["~ partitions: 3 -> 4"],
    ["~ SCRAM-SHA-512 password", "~ request_percentage: 55 -> 60", "- ACL ALLOW WRITE on TOPIC:PREFIXED:shop."],
  ]);
  expect(surplus.map(({ details }) => details)).toEqual([
    ["compatibility: FULL"],
    ["preallocate: false"],
    ["producer_byte_rate: 1048576"],
  ]);
  expect(await succeeds(smaller, "--json")).not.toContain("ACL");
  expect(await apply(smaller, "--dry-run")).toMatchObject({
    exitCode: 2,
    stdout: expect.stringMatching(/^keep in Schema .*No changes. Add --prune/s),
  });
  expect(await succeeds(smaller, "--prune")).toEndWith("Created 0, updated 3, deleted 0.\n");
  expect(await exported()).not.toMatch(/preallocate|producerByteRate|FULL/);
});

test("every problem is reported before anything changes", async () => {
  const stderr = await problems(
    topic("fine") +
      topic("shop.orders", "{ partitions: 2, replicas: 2 }") +
      topic("typo", "\n  config:\n    retension.ms: 1") +
      topic("a.b") +
      topic("a_b") +
      topic("_schemas", "{ partitions: 3 }") +
      topic("shop.Audit_Log", "{ config: { segment.ms: soon } }") +
      user("new", "{ authentication: { type: scram-sha-512 } }"),
  );
  expect(stderr).toContain("a.yaml:10: Topic shop.orders has 4 partitions, and Kafka cannot remove any.");
  expect(stderr).toContain("--topic shop.orders --replication-factor 2");
  expect(stderr).toMatch(/a\.yaml:17: Topic typo: .* The nearest name is retention\.ms\./);
  expect(stderr).toContain("Topic a_b collides with a.b");
  expect(stderr).toContain("Topic _schemas is internal");
  expect(stderr).toMatch(/Topic shop\.Audit_Log: .*segment\.ms(?!.*nearest)/);
  expect(stderr).toContain("User new: It has no password");
});

test("a new version is checked against the versions that its subject's level names", async () => {
  const version = (n: number, type: string, compatibility?: string): string =>
    schema(`v${n}`, { subject: "s", schema: record("R", type), compatibility });
  const two = version(1, "string", "NONE") + version(2, "int");
  await succeeds(two);
  expect(await problems(two + version(3, "long", "BACKWARD_TRANSITIVE"))).toContain("v3: It breaks the level");
  expect(await problems(two + version(3, "integer") + version(4, "integer"))).toMatch(/Schema v3:(?!.*Schema v4)/s);
  expect(await succeeds(two + version(3, "long", "BACKWARD"))).toMatch(
    /^update Schema s\n +~ compatibility: NONE -> BACKWARD\n +\+ a version, from a.yaml:6\nCreated 0, updated 1/,
  );
});

test("a schema gets a new version when one that it refers to does, and is deleted before it", async () => {
  const inner = (name: string, type: string): string => schema(name, { subject: "inner", schema: record("In", type) });
  const outer = (document: string): string =>
    schema("outer", { schema: record("Out", "In"), references: [{ name: "In", document }] });
  await succeeds(outer("one") + inner("one", "int"));
  expect(await succeeds(outer("two") + inner("one", "int") + inner("two", "long"))).toEndWith(
    "updated 2, deleted 0.\n",
  );
  const registered = { schema: record("Third", "In"), references: [{ name: "In", subject: "inner", version: 2 }] };
  await succeeds(schema("third", registered));
  expect(await problems(topic("t"), "--prune --scope schema:inner --scope schema:third")).toContain(
    "Subject inner cannot be deleted: outer refers to it.",
  );
  await succeeds(topic("t"), "--prune --scope schema:inner --scope schema:outer --scope schema:third");
  expect(await exported()).not.toMatch(/inner|outer|third/);
});

test("a topic with records is deleted only after a confirmation, and an internal one never", async () => {
  await succeeds(topic("old.empty") + topic("old.full") + topic("old.kept") + topic("x", "{ topicName: __old }"));
  await write(await cluster.client(), "old.full", ["a"]);
  const flags = "--prune --scope topic:*old* --scope topic:_schemas";
  expect(await problems("", flags)).toContain("The files declare nothing");
  expect(await problems(topic("old.kept"), flags)).toContain("These topics have records: old.full. To delete them");
  const answering = (stdin: string) => apply(topic("old.kept"), flags, { isTerminal: true, stdin });
  expect((await answering("n\n")).exitCode).toBe(1);
  expect(await answering("y\n")).toMatchObject({
    exitCode: 0,
    stdout: expect.stringMatching(
      /^delete KafkaTopic old.empty\ndelete KafkaTopic old.full\n +- its records\n.*deleted 2/s,
    ),
  });
});

test("a user that changes from SCRAM to TLS loses its password", async () => {
  const password = "{ valueFrom: { secretKeyRef: { name: shop-app, key: password } } }";
  await succeeds(user("mover", `{ authentication: { type: scram-sha-512, password: ${password} } }`));
  const withTls = user("mover", "{ authentication: { type: tls-external } }");
  expect(await succeeds(withTls)).toContain("- SCRAM-SHA-512 password of mover");
  expect(await exported()).not.toContain("mover");
  expect(await succeeds(withTls)).toBe("No changes.\n");
});
