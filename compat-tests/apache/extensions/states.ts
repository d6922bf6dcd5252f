/** Puts a node into the states in which it has Odradek's extensions. */
import { expect } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { InitProducerId } from "../../../protocol/generated/init-producer-id.ts";
import { ownContents } from "../../../protocol/own/contents.ts";
import { AlterMirrorMetadata } from "../../../protocol/own/messages/mirrors.ts";
import { copyMetadataLog } from "../../../src/broker/identity/repair/metadata-files.ts";
import { electionText, readElection } from "../../../src/broker/raft/driver/quorum-store.ts";
import { alterConfigs } from "../../../src/client/admin/configs.ts";
import { alterOffsets } from "../../../src/client/admin/groups.ts";
import { check } from "../../../src/client/errors.ts";
import { COPY_MARK_FILE } from "../../../storage/files/own-files.ts";
import { LogDirectory } from "../../../storage/log-dir/log-dir.ts";
import { defaultLogSettings } from "../../../storage/settings.ts";
import { workspace } from "../../../tests/harness/apply.ts";
import { newTopic, recordOf, transactor, valuesOf, write } from "../../../tests/harness/topics.ts";
import { until } from "../../../tests/harness/wait.ts";
import { Wire } from "../../../tests/harness/wire.ts";
import { imageIn, ports } from "./inventory.ts";
import { clientOf, command } from "./round-trip.ts";

const VALIDATED = { "confluent.value.schema.validation": "true" };

export async function addSettings(node, client) {
  await newTopic(client, "recreated", 1, VALIDATED);
  await newTopic(client, "connectors", 1, { "cleanup.policy": "compact", "odradek.owner": "connect" });
  await newTopic(client, "validated", 1, {
    ...VALIDATED,
    "confluent.key.schema.validation": "true",
    "confluent.key.subject.name.strategy": "RecordNameStrategy",
    "confluent.value.subject.name.strategy": "RecordNameStrategy",
    "odradek.key.schema.validation": "id",
    "odradek.value.schema.validation": "payload",
    "odradek.disk.budget.min.age.ms": "3600000",
    "odradek.restored.from": "AAAAAAAAAAAAAAAAAAAAAg:0",
  });
  const { apply, remove } = workspace(() => ["--bootstrap-server", node.bootstrap]);
  const document = (kind, spec) =>
    `{ apiVersion: odradek/v1, kind: ${kind}, metadata: { name: a }, spec: { ${spec} } }`;
  const applied = await apply(
    [
      document("TopicPolicy", "topics: orders, partitions: { max: 9 }"),
      document("MaskingRule", 'topics: orders, viewers: ["User:bob"], show: [value.id]'),
    ].join("\n---\n"),
  ).finally(remove);
  expect(applied).toMatchObject({ exitCode: 0 });
  await command(node, "acls --add --allow-principal User:bob --member-of billing");
  await command(node, "acls --add --allow-principal Group:billing --operation Read --topic orders");
  await command(node, "acls --add --allow-principal Group:billing --operation Read --topic *:except-internal");
  await command(node, "status --silence node-down:2 --for 12h");
  // Apache Kafka reads none of these values, so they are set directly.
  const state = {
    "odradek.broker.health.9": '{"epoch":1,"links":{"2":"unreachable"}}',
    "odradek.broker.health.pins.9": '{"epoch":1,"version":1,"topics":"all"}',
    "odradek.sessions.ended.0123": "1",
    "odradek.balancer.request": '{"id":"a","action":"cancel"}',
    "odradek.balancer.status": '{"requestId":"a","job":null,"known":null}',
    "odradek.balancer.growth.enable": "false",
    "odradek.default.replication.factor.min": "1",
  };
  await alterConfigs(client, "broker", "", Object.entries(state));
}

/** A broker does not read these either, so one record and one offset stand for Connect, Streams and the registry. */
export async function addContents(client) {
  const namesOf = (kind) => ownContents.filter((each) => each.kind === kind).map(({ name }) => name);
  const headers = namesOf("header").map((key) => ({ key, value: Buffer.from("1") }));
  await write(client, "connectors", [{ ...recordOf(namesOf("Connect's state").join(), "key"), headers }]);
  await alterOffsets(client, "group", [
    { topic: "connectors", partition: 0, offset: 1, metadata: namesOf("offset metadata").join() },
  ]);
}

export async function addMirror(node, client, source) {
  using ofSource = await clientOf(source);
  await newTopic(ofSource, "copied");
  await write(ofSource, "copied", ["from the source"]);
  writeFileSync(`${source.file}.client`, `bootstrap.servers=${source.bootstrap}\n`);
  await command(node, `mirror create dr --source-config ${source.file}.client --topics copied`);
  await until(async () => (await valuesOf(client, "copied")).length === 1, { retries: () => true });
}

/** As if `odradek restore` had been killed just before it made its topic writable. */
export async function interruptRestore(node, client) {
  await newTopic(client, "restored");
  const topicId = imageIn(node.directory).topicsByName.get("restored").id;
  for (const change of ["adopt", "stop"]) {
    const wire = await Wire.open(node.controller);
    const request = { change, mirror: "restore:a", topicId };
    check((await wire.exchange(AlterMirrorMetadata, 0, request).finally(() => wire.close())).response);
  }
}

/** Bumps the epoch of a transactional id on node 1. With a `producer`, the coordinator stores its epoch as the last. */
export function initProducer(client, { producerId = -1, producerEpoch = -1 } = {}) {
  const request = { transactionalId: "id", transactionTimeoutMs: 9_000, enable2Pc: false, keepPreparedTxn: false };
  return client.retry(async () => {
    const response = await client.send(1, InitProducerId, { ...request, producerId, producerEpoch });
    check(response);
    return response;
  });
}

export async function addTransaction(node, client) {
  await newTopic(client, "payments");
  using producer = await transactor(node.bootstrap, "id");
  await producer.send("payments", "committed");
  await producer.end(true);
  return await initProducer(client, await initProducer(client));
}

export function flipByte(file, position) {
  const bytes = readFileSync(file);
  bytes[position(bytes)] ^= 0xff;
  writeFileSync(file, bytes);
}

/** Has the storage layer do on a stopped node what replication and repairs ask of it. */
export async function interruptRepairs(path) {
  const directory = await LogDirectory.open({ ...ports, path, settingsFor: () => defaultLogSettings });
  const log = directory.log("diverged", 0);
  for (const kind of ["committed", "unconfirmed"]) await log.setAside({ offset: 0, kind, isWanted: () => true });
  await directory.kept.keepBytes(log, 0, 1, Buffer.from("unreadable"));
  const { topicId } = directory.log("replaced", 0);
  const manifest = { id: "a1", cause: "request", keepsFiles: false, missedElection: false, suppliedBatch: false };
  await directory.manifests.store(topicId, 0, manifest);
  await directory.replaced.replace("replaced", 0, topicId);
  await directory.create("replaced", 0, topicId);
  await directory.close(directory.previousBrokerEpoch);
  writeFileSync(`${path}/moved-0/${COPY_MARK_FILE}`, "");

  await copyMetadataLog(ports, path);
  const file = `${path}/__cluster_metadata-0/quorum-state`;
  const election = { ...readElection(ports.disk, file), startedEmpty: true, formerEnd: { offset: 9, epoch: 1 } };
  writeFileSync(file, electionText(election, 0, [1]));
}
