import { expect, test } from "bun:test";
import { refuseImportedMember } from "../../../broker/identity/imported.ts";
import { applyRecords } from "../../../broker/metadata/apply.ts";
import { configOf, emptyImage } from "../../../broker/metadata/image.ts";
import { ZooKeeperError } from "../../../services/zookeeper/protocol/errors.ts";
import { runCommand } from "../../testing/run.ts";
import { convert, undo } from "./convert.ts";
import { derivedId } from "./old-cluster.ts";
import { planLines } from "./print.ts";
import { diskOf, planOn, zooKeeperOf } from "./testing/old-broker.ts";
import { readZnodes } from "./znodes.ts";

const [TOPIC, STATE] = ["/brokers/topics/t", "/brokers/topics/t/partitions/0/state"];
const TREE = { [TOPIC]: { partitions: { 0: [1] } }, [STATE]: { isr: [1], leader_epoch: 4 } };
const SHARED = { ...TREE, [TOPIC]: { partitions: { 0: [1, 2] } } };
const WITH_ID = { ...TREE[TOPIC], topic_id: derivedId("") };
const FILES = { "/a/meta.properties": "version=0\nbroker.id=1", "/a/t-0/00000000000000000000.log": "" };
const controllers = [{ id: 1, host: "kafka1", port: 9093 }];
const AUTHORIZER = { "authorizer.class.name": "kafka.security.auth.SimpleAclAuthorizer" };

const plan = ({ tree, files, input, settings }) =>
  planOn(diskOf({ ...FILES, ...files }), { ...TREE, ...tree }, input, settings);
const imageOf = ({ snapshot }) => applyRecords(emptyImage(), snapshot.records);
const acl = (operation) => ({ acls: [{ principal: "User:a", host: "*", permissionType: "Deny", operation }] });
const ofTopic = (config) => ({ tree: { "/config/topics/t": { config } } });

test.each([
  ["still registered in ZooKeeper: 7", { tree: { "/brokers/ids/7": {} } }],
  ["/cluster/id is missing", { tree: { "/cluster/id": undefined } }],
  ["/admin/reassign_partitions exists", { tree: { "/admin/reassign_partitions": {} } }],
  ["gaining or losing replicas", { tree: { [TOPIC]: { partitions: { 0: [1, 2] }, adding_replicas: { 0: [2] } } } }],
  ["on its way to another directory", { files: { "/a/t-0.abc-future/x": "" } }],
  ["migration to KRaft has begun", { tree: { "/migration": {} } }],
  ["Partition 1 has no replicas", { tree: { [TOPIC]: { partitions: { 0: [1], 2: [1] } } } }],
  [`znode ${STATE}. The data is not the expected JSON`, { tree: { [STATE]: "text" } }],
  ["(CONNECTIONLOSS). Nothing was changed", { tree: { [STATE]: new ZooKeeperError("CONNECTIONLOSS") } }],
  ["Set KAFKA_OPTS", { tree: { "/config/users": new ZooKeeperError("NOAUTH") } }],
  ['"Fly" is unknown in an ACL', { tree: { "/kafka-acl/Topic/t": acl("Fly") } }],
  ["needs salt", { tree: { "/config/users/a": { config: { "SCRAM-SHA-256": "salt=" } } } }],
  ["tiered storage", ofTopic({ "remote.storage.enable": "True" })],
  ["Topic t has confluent.tier.enable=true", ofTopic({ "confluent.tier.enable": "true" })],
  ["Broker 1 has confluent.tier.enable=true", { settings: { "confluent.tier.enable": "true" } }],
  [
    "<default> has confluent.tier",
    { tree: { "/config/brokers/<default>": { config: { "confluent.tier.enable": true } } } },
  ],
  ["has the topic_id of u", { tree: { "/brokers/topics/u": WITH_ID, "/brokers/topics/v": WITH_ID } }],
  ['retention.ms="forever" is invalid', ofTopic({ "retention.ms": "forever" })],
  ["where it is encrypted", { tree: { "/config/brokers/1": { config: { "listener.name.a.ssl.key.password": "x" } } } }],
  ["belongs to cluster other", { files: { "/a/meta.properties": "version=0\nbroker.id=1\ncluster.id=other" } }],
  ["needs no import", { files: { "/a/meta.properties": "version=1\nnode.id=1" } }],
  ["none of the logs here to broker 2", { files: { "/a/meta.properties": "version=0\nbroker.id=2" } }],
  ["but broker.id is 5", { settings: { "broker.id": "5" } }],
  ["/b has no meta.properties", { input: { paths: ["/a", "/b"] } }],
  ["does not have in ZooKeeper", { files: { "/a/t-0/partition.metadata": `version: 0\ntopic_id: ${derivedId("")}` } }],
  ["has leader epoch 5", { files: { "/a/t-0/leader-epoch-checkpoint": "0\n1\n5 0\n" } }],
  ["in the ISR of tt-0", { tree: { [`${TOPIC}t`]: TREE[TOPIC], [`${TOPIC}t/partitions/0/state`]: TREE[STATE] } }],
  ["--controllers 1@HOST1:9093", { tree: SHARED }],
  ["super.users must have User:ANONYMOUS", { tree: SHARED, input: { controllers }, settings: AUTHORIZER }],
  ["com.example.Authorizer", { settings: { "authorizer.class.name": "com.example.Authorizer" } }],
])("it refuses with: %s", async (message, given) => {
  await expect(plan(given)).rejects.toThrow(message);
});

test.each([
  ["unfinished deletion of t", { tree: { "/admin/delete_topics/t": {} } }],
  ["groups old keep in ZooKeeper", { tree: { "/consumers/old/offsets": {} } }],
  ["Delegation tokens (1)", { tree: { "/delegation_token/tokens/a": {} } }],
  ["no ISR for t-0", { tree: { [STATE]: undefined } }],
  ["The ISR of t-0 is empty", { tree: { [STATE]: { isr: [], leader_epoch: 4 } } }],
  ["Confluent's tiered storage", { tree: { "/brokers/topics/_confluent-tier-state": TREE[TOPIC] } }],
  ["with --zookeeper no longer reach the cluster", {}],
  ["will not be served: gone-0", { files: { "/a/gone-0/x": "" } }],
  ["from before Kafka 0.11: t", { files: { "/a/t-0/00000000000000000000.log": "\x01".repeat(40) } }],
  ["message.format.version is no topic setting", ofTopic({ "message.format.version": "0.10.2" })],
  ["log.segment.bytes is raised", { settings: { "log.segment.bytes": "1000" } }],
  ["inter.broker.protocol.version", { settings: { "inter.broker.protocol.version": "2.6" } }],
])("the plan says: %s", async (note, given) => {
  expect((await plan(given)).notes.join("\n")).toContain(note);
});

test.each([
  [
    "the empty znodes of the security migration tool",
    { "/migration": null, "/controller_epoch": null, "/latest_producer_id_block": null },
  ],
  ["an empty reassignment", { "/admin/reassign_partitions": null }],
  ["a reassignment of no partitions", { "/admin/reassign_partitions": { version: 1, partitions: [] } }],
])("it imports a cluster with %s", async (_, tree) => {
  expect(imageOf(await plan({ tree })).topicsByName.has("t")).toBe(true);
});

test("names are decoded as by Kafka, and the usual encoding of a name wins", async () => {
  const tree = {
    "/config/ips/0:0:0:0:0:0:0:1": { config: { connection_creation_rate: "1" } },
    "/config/clients/app@host+1": { config: { producer_byte_rate: "2" } },
    "/config/users/a%40b": { config: { producer_byte_rate: "3" } },
    "/config/users/a@b": { config: { producer_byte_rate: "4" } },
    "/config/users/100%": { config: { producer_byte_rate: "5" } },
  };
  const planned = await plan({ tree });
  const quotas = [...imageOf(planned).clientQuotas.values()].map(({ entity, quotas }) => [
    ...entity.values(),
    ...quotas.values(),
  ]);
  expect(Object.fromEntries(quotas)).toEqual({ "0:0:0:0:0:0:0:1": 1, "app@host 1": 2, "a@b": 3 });
  expect(planned.notes.join()).toContain("left out: /config/users/100%, /config/users/a@b");
});

test("an old message format is found behind the segments that compaction has emptied", async () => {
  const { settings } = await plan({ files: { "/a/t-0/00000000000000000051.log": "\x01".repeat(40) } });
  expect(settings.get("odradek.legacy.records.enable")).toBe("true");
});

test("settings, ACLs, credentials, quotas and the next producer id are carried over", async () => {
  const key = Buffer.alloc(32, 7).toString("base64");
  const tree = {
    "/config/topics/t": { config: { "segment.bytes": "200", "message.timestamp.difference.max.ms": "5" } },
    "/config/topics/deleted": { config: { "retention.ms": "1" } },
    "/config/brokers/<default>": { config: { "log.retention.ms": "-1" } },
    "/config/users/CN%3Da": {
      config: { "SCRAM-SHA-256": `salt=YQ==,stored_key=${key},server_key=${key},iterations=4096` },
    },
    "/config/users/<default>/clients/c": { config: { producer_byte_rate: "1024" } },
    "/kafka-acl/Cluster/kafka-cluster": acl("ClusterAction"),
    "/kafka-acl-extended/prefixed/TransactionalId/a/b": acl("All"),
    "/latest_producer_id_block": { block_end: "2999" },
  };
  const image = imageOf(await plan({ tree }));
  expect(Object.fromEntries(configOf(image, 2, "t"))).toEqual({
    "segment.bytes": "1048576",
    "message.timestamp.before.max.ms": "5",
    "message.timestamp.after.max.ms": "5",
  });
  expect([configOf(image, 2, "deleted").size, configOf(image, 4, "").get("log.retention.ms")]).toEqual([0, "-1"]);
  expect([...image.scramCredentials.values()]).toMatchObject([{ name: "CN=a", mechanism: 1, iterations: 4096 }]);
  const [{ entity, quotas }] = image.clientQuotas.values();
  expect(Object.fromEntries([...entity, ...quotas])).toEqual({
    user: null,
    "client-id": "c",
    producer_byte_rate: 1024,
  });
  expect([...image.acls.values()].sort((a, b) => a.resourceType - b.resourceType)).toMatchObject([
    { resourceType: 4, resourceName: "kafka-cluster", patternType: 3, operation: 9, permissionType: 2 },
    { resourceType: 5, resourceName: "a/b", patternType: 4, operation: 2, permissionType: 2 },
  ]);
  expect(image.nextProducerId).toBe(3000);
});

test("all machines compute one snapshot, and a later run of the old brokers gives a later one", async () => {
  const given = { tree: SHARED, input: { controllers } };
  const first = await plan(given);
  const second = await plan({ ...given, files: { "/a/meta.properties": "version=0\nbroker.id=2" } });
  expect(second.snapshot).toEqual(first.snapshot);
  expect([first, second].map(({ settings }) => settings.get("process.roles"))).toEqual(["broker,controller", "broker"]);
  const later = await plan({ ...given, tree: { ...SHARED, "/controller_epoch": 1 } });
  expect(later.snapshot.fingerprint).not.toBe(first.snapshot.fingerprint);
  expect(later.snapshot.id.offset).toBeGreaterThan(first.snapshot.id.offset);
});

test("a broker that starts and stops during the read is noticed", async () => {
  let epoch = 0;
  const tree = {
    get "/controller_epoch"() {
      return ++epoch;
    },
  };
  await expect(readZnodes(zooKeeperOf(tree), "")).rejects.toThrow("A broker has run");
});

test("the controller listener is as secure as the brokers', and the plan shows no password", async () => {
  const settings = {
    listeners: "INTERNAL://:9093",
    "listener.security.protocol.map": "INTERNAL:SASL_PLAINTEXT",
    "inter.broker.listener.name": "INTERNAL",
    "sasl.enabled.mechanisms": "SCRAM-SHA-512",
    "sasl.mechanism.inter.broker.protocol": "SCRAM-SHA-512",
    "listener.name.internal.scram-sha-512.sasl.jaas.config":
      "org.apache.kafka.common.security.scram.ScramLoginModule required username=admin password=hunter2;",
  };
  const planned = await plan({ settings });
  expect(planned.settings.get("listeners")).toBe("INTERNAL://:9093,CONTROLLER://localhost:9094");
  expect(planned.settings.get("listener.security.protocol.map")).toEndWith("CONTROLLER:SASL_PLAINTEXT");
  expect(planned.settings.get("listener.name.controller.plain.sasl.jaas.config")).not.toContain("hunter2");
  expect(planLines(planned, "").join()).not.toMatch(/hunter2|user_admin/);
});

test("a cluster's node does not start on its old file, and cannot go back once it has metadata records", async () => {
  const disk = diskOf(FILES);
  await convert(disk, await planOn(disk, SHARED, { controllers }), 0);
  disk.write(disk.open("/a/__cluster_metadata-0/00000000000000065536.log"), 0, [Uint8Array.of(1)]);
  expect(() => refuseImportedMember(disk, "/a")).toThrow("one of several brokers");
  await expect(undo(disk, ["/a"])).rejects.toThrow("has run since its import");
});

test.each([
  [[], "Name the old broker's server.properties"],
  [["config/kraft/server.properties"], "is not the file of a ZooKeeper-mode broker"],
  [["--controllers", "1@a:1,1@b:1"], "distinct broker ids"],
  [["--controllers", "kafka1"], "such as 1@kafka1:9093"],
])("odradek import-zookeeper %j is a usage error", async (args, message) => {
  expect(await runCommand("import-zookeeper", args)).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining(message),
  });
});

test("the controller listener gets the dynamic settings of the inter-broker listener, and stays on loopback", async () => {
  const tree = { "/config/brokers/1": { config: { "listener.name.plaintext.ssl.client.auth": "required" } } };
  const { settings } = await plan({ tree, input: { controllers: [{ id: 1, host: "127.0.0.1", port: 9093 }] } });
  expect(settings.get("listener.name.controller.ssl.client.auth")).toBe("required");
  expect(settings.get("listeners")).toEndWith("CONTROLLER://127.0.0.1:9093");
});

test("a container learns which settings its variables lack", async () => {
  const overrides = [
    ["log.retention.hours", "-1"],
    ["zookeeper.connect", "other:2181"],
  ];
  expect((await plan({ input: { overrides } })).addedNames).toEqual(["log.retention.hours"]);
});

test("no advice loses records or opens the cluster", async () => {
  const tree = { [`${TOPIC}t`]: SHARED[TOPIC], [`${TOPIC}t/partitions/0/state`]: { isr: [1, 2], leader_epoch: 4 } };
  await expect(plan({ tree })).rejects.toThrow(/this one last(?!.*empty directory)/);
  await expect(plan({ settings: { "authorizer.class.name": "a.Ranger" } })).rejects.toThrow(
    "every client may do everything",
  );
  expect((await plan({ tree: { "/kafka-acl/Topic/t": acl("Read") } })).notes.join()).toContain("have no authorizer");
});
