/** Calls of `odradek/client` that kafkajs lacks, or has only for classic groups. They need Kafka 4.2 or later. */
import { expect } from "bun:test";
import { StreamsGroupHeartbeat } from "../../../protocol/generated/streams-group-heartbeat.ts";
import { reading } from "../../../src/broker/groups/testing/streams-client.ts";
import { platformPorts } from "../../../src/client/api/platform.ts";
import { Client } from "../../../src/client/client.ts";
import { CoordinatorConnection } from "../../../src/client/coordinator-connection.ts";
import { propertiesOf } from "../../../src/client/testing/fake-client.ts";
import { until } from "../../../tests/harness/wait.ts";
import { digits } from "../../../tests/system/client/harness.ts";

const consumerOf = (groupProtocol) => async (h, groupId, topic) => {
  const consumer = await h.consumer(topic, { groupId, groupProtocol });
  await consumer.run({ eachMessage: () => {} });
  await until(async () => (await consumer.committed())[0]?.offset === "3");
  expect(await consumer.lag()).toEqual([{ topic, partition: 0, offset: "3", high: "3", lag: 0 }]);
  expect((await consumer.describeGroup()).members).toHaveLength(1);
  return () => consumer.disconnect();
};

/** Each starts one member, and returns the function with which it leaves. */
const members = {
  classic: consumerOf("classic"),
  consumer: consumerOf("consumer"),
  async share(h, groupId, topic) {
    const worker = h.kafka.shareConsumer({ groupId });
    await worker.subscribe({ topics: [topic], fromBeginning: true });
    const seen = [];
    await worker.run({ eachMessage: ({ message }) => void seen.push(message) });
    await until(() => seen.length === 3);
    return () => worker.disconnect();
  },
  async streams(h, groupId, topic) {
    const client = await Client.create({
      ports: platformPorts({}),
      properties: propertiesOf({ "bootstrap.servers": h.bootstrap }),
    });
    const coordinator = new CoordinatorConnection(client, "group", groupId);
    const request = {
      ...{ groupId, memberId: "m", processId: "p", endpointInformationEpoch: 0, rebalanceTimeoutMs: 60_000 },
      ...{ activeTasks: [], standbyTasks: [], warmupTasks: [], shutdownApplication: false },
      ...{
        instanceId: null,
        rackId: null,
        userEndpoint: null,
        clientTags: null,
        taskOffsets: null,
        taskEndOffsets: null,
      },
    };
    const heartbeat = (memberEpoch) =>
      coordinator.send(
        StreamsGroupHeartbeat,
        { ...request, memberEpoch, topology: memberEpoch === 0 ? reading(topic, 1) : null },
        (response) => [response],
      );
    let response = await heartbeat(0);
    await until(async () => {
      if (response.activeTasks?.length > 0) return true;
      response = await heartbeat(response.memberEpoch);
    });
    return () => heartbeat(-1).finally(() => client.close());
  },
};

const groupCalls = (kind) => async (h) => {
  const [admin, topic, groupId] = [await h.admin(), await h.filled(digits(3)), h.name(kind)];
  const { MemberAssignment, MemberMetadata } = h.lib.AssignerProtocol;
  const describe = async () => (await admin.describeGroups([groupId])).groups[0];
  const protocolType = kind === "classic" ? "consumer" : kind;
  const leave = await members[kind](h, groupId, topic);
  const group = await describe();
  expect(group).toMatchObject({ groupId, protocolType, state: "Stable", members: [{}] });
  expect(MemberAssignment.decode(group.members[0].memberAssignment).assignment).toEqual({ [topic]: [0] });
  expect(MemberMetadata.decode(group.members[0].memberMetadata).topics).toEqual([topic]);
  expect((await admin.listGroups()).groups).toContainEqual({ groupId, protocolType });
  await expect(admin.resetOffsets({ groupId, topic })).rejects.toThrow("while it has members");
  await expect(admin.deleteGroups([groupId])).rejects.toMatchObject({
    groups: [{ error: { type: "NON_EMPTY_GROUP" } }],
  });
  await leave();
  expect(await describe()).toMatchObject({ state: "Empty", members: [] });
  await admin.setOffsets({ groupId, topic, partitions: [{ partition: 0, offset: "1" }] });
  expect(await admin.fetchOffsets({ groupId })).toEqual([
    { topic, partitions: [{ partition: 0, offset: "1", metadata: null }] },
  ]);
  await admin.resetOffsets({ groupId, topic, earliest: true });
  expect(await h.committed(topic, groupId)).toEqual(["0"]);
  await admin.deleteGroups([groupId]);
  expect([(await describe()).state, await admin.fetchOffsets({ groupId })]).toEqual(["Dead", []]);
};

/** A broker applies a change a little after the controller has accepted it. */
const becomes = (read, wanted) => until(async () => Bun.deepEquals(await read(), wanted));

export const additions = {
  ...Object.fromEntries(
    Object.keys(members).map((kind) => [`every call about groups, for a ${kind} group`, groupCalls(kind)]),
  ),

  async "incrementalAlterConfigs changes only the given configs"(h) {
    const admin = await h.admin();
    const resource = { type: h.lib.ConfigResourceTypes.TOPIC, name: await h.topic("t") };
    const alter = (configEntries, validateOnly?) =>
      admin.incrementalAlterConfigs({ resources: [{ ...resource, configEntries }], validateOnly });
    const own = async () =>
      (await admin.describeConfigs({ resources: [resource] })).resources[0].configEntries
        .filter(({ configSource }) => configSource === h.lib.ConfigSource.TOPIC_CONFIG)
        .map(({ configName, configValue }) => `${configName}=${configValue}`)
        .sort();
    await alter([{ name: "retention.ms", value: "9000" }]);
    await alter([{ name: "retention.bytes", value: "1" }], true);
    await alter([{ name: "cleanup.policy", value: "compact", operation: "append" }]);
    await becomes(own, ["cleanup.policy=delete,compact", "retention.ms=9000"]);
    await alter([
      { name: "retention.ms", operation: "delete" },
      { name: "cleanup.policy", value: "delete", operation: "subtract" },
    ]);
    await becomes(own, ["cleanup.policy=compact"]);
    await expect(alter([{ name: "retention.ms" }])).rejects.toThrow("value of retention.ms");
    const misnamed = { name: "cleanup.policy", value: "delete", configOperation: 3 };
    await expect(alter([misnamed])).rejects.toThrow("Unknown field configOperation");
    await expect(alter([{ name: "retention.ms", value: "soon" }])).rejects.toMatchObject({ type: "INVALID_CONFIG" });
  },

  async "quotas are set, found and removed"(h) {
    const admin = await h.admin();
    const user = h.name("user");
    const entity = { user, clientId: null };
    const alter = (values, validateOnly?) => admin.alterClientQuotas({ quotas: [{ entity, values }], validateOnly });
    await alter({ producer_byte_rate: 1_000, consumer_byte_rate: 2_000 });
    await alter({ producer_byte_rate: 5 }, true);
    await alter({ consumer_byte_rate: null });
    const wanted = [{ entity, values: { producer_byte_rate: 1_000 } }];
    for (const filter of [undefined, { entity: { user } }, { entity, strict: true }])
      await becomes(() => admin.describeClientQuotas(filter), wanted);
    expect(await admin.describeClientQuotas({ entity: { user }, strict: true })).toEqual([]);
    await expect(alter({ speed: 1 })).rejects.toMatchObject({ type: "INVALID_REQUEST" });
    for (const wrong of [
      { user, client: "a" },
      { user, clientId: undefined },
    ])
      await expect(admin.alterClientQuotas({ quotas: [{ entity: wrong, values: {} }] })).rejects.toThrow(
        "quota's entity",
      );
  },
};
