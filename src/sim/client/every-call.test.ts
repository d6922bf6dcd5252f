/**
 * One table of every public call that needs a broker, with default options, against what a quiet service meets: a
 * cluster that has moved, connections that died while idle, and a topic that does not exist.
 */
import { expect, setDefaultTimeout, test } from "bun:test";
import { eachCase } from "../../../base/testing/long.ts";
import { parseStatic } from "../../broker/config/static.ts";
import { PORT } from "../node.ts";
import { ClientCluster } from "./client-cluster.ts";

setDefaultTimeout(120_000);
const messages = [{ value: "v" }];
const start = { partition: 0, offset: "0" };
const acl = {
  resourceType: 2,
  resourceName: "other",
  resourcePatternType: 3,
  principal: "User:a",
  host: "*",
  operation: 3,
  permissionType: 3,
};
const configs = (name) => ({
  resources: [{ type: 2, name, configEntries: [{ name: "retention.ms", value: "9000000" }] }],
});
const eachMessage = () => {};

const producerCalls = {
  send: (c, topic) => c.send({ topic, messages }),
  sendBatch: (c, topic) => c.sendBatch({ topicMessages: [{ topic, messages }] }),
  flush: async (c, topic) => {
    const sent = c.send({ topic, messages });
    await Promise.allSettled([sent, c.flush()]);
    await sent;
  },
  connect: (c) => c.connect(),
  disconnect: (c) => c.disconnect(),
};
const idleConsumerCalls = {
  connect: (c) => c.connect(),
  subscribe: (c, topic) => c.subscribe({ topics: [topic] }),
  run: (c) => c.run({ eachMessage }),
};
const runningConsumerCalls = { stop: (c) => c.stop(), disconnect: (c) => c.disconnect() };

async function usedProducer(producer, topic) {
  await producer.connect();
  await producer.send({ topic, messages });
  return producer;
}
async function subscribed(consumer, topic) {
  await consumer.subscribe({ topics: [topic], fromBeginning: true });
  return consumer;
}
async function running(consumer, topic) {
  await (await subscribed(consumer, topic)).run({ eachMessage });
  return consumer;
}

/** Each call gets its own client from `open`, and its own topic, whose name is also that of its group. */
const table = {
  producer: { open: (kafka, topic) => usedProducer(kafka.producer(), topic), calls: producerCalls },
  "producer, idempotent": {
    open: (kafka, topic) => usedProducer(kafka.producer({ idempotent: true, transactionalId: topic }), topic),
    calls: { ...producerCalls, transaction: (c) => c.transaction() },
  },
  transaction: {
    async open(kafka, topic) {
      const producer = kafka.producer({ transactionalId: topic, transactionTimeout: 600_000 });
      const first = await producer.transaction();
      await first.send({ topic, messages });
      await first.commit();
      const second = await producer.transaction();
      await second.send({ topic: "lasting", messages });
      return second;
    },
    calls: {
      send: producerCalls.send,
      sendBatch: producerCalls.sendBatch,
      sendOffsets: (c, topic) => c.sendOffsets({ consumerGroupId: topic, topics: [{ topic, partitions: [start] }] }),
      commit: (c) => c.commit(),
      abort: (c) => c.abort(),
    },
  },
  consumer: {
    open: async (kafka, topic) => subscribed(await subscribed(kafka.consumer({ groupId: topic }), topic), "lasting"),
    calls: { ...idleConsumerCalls, messages: (c) => c.messages().next() },
  },
  ...Object.fromEntries(
    ["classic", "consumer"].map((groupProtocol) => [
      `consumer, running, ${groupProtocol}`,
      {
        open: (kafka, topic) => running(kafka.consumer({ groupId: topic, groupProtocol }), topic),
        calls: {
          ...runningConsumerCalls,
          commitOffsets: (c, topic) => c.commitOffsets([{ topic, ...start }]),
          describeGroup: (c) => c.describeGroup(),
          committed: (c, topic) => c.committed([{ topic, partition: 0 }]),
          lag: (c) => c.lag(),
        },
      },
    ]),
  ),
  shareConsumer: {
    open: (kafka, topic) => subscribed(kafka.shareConsumer({ groupId: topic }), topic),
    calls: idleConsumerCalls,
  },
  "shareConsumer, running": {
    open: (kafka, topic) => running(kafka.shareConsumer({ groupId: topic }), topic),
    calls: runningConsumerCalls,
  },
  admin: {
    async open(kafka, topic) {
      const admin = kafka.admin();
      await admin.resetOffsets({ groupId: topic, topic });
      return admin;
    },
    calls: {
      connect: (c) => c.connect(),
      disconnect: (c) => c.disconnect(),
      listTopics: (c) => c.listTopics(),
      createTopics: (c) => c.createTopics({ topics: [{ topic: "created" }] }),
      deleteTopics: (c, topic) => c.deleteTopics({ topics: [topic] }),
      createPartitions: (c, topic) => c.createPartitions({ topicPartitions: [{ topic, count: 2 }] }),
      fetchTopicMetadata: (c, topic) => c.fetchTopicMetadata({ topics: [topic] }),
      fetchTopicOffsets: (c, topic) => c.fetchTopicOffsets(topic),
      fetchTopicOffsetsByTimestamp: (c, topic) => c.fetchTopicOffsetsByTimestamp(topic, 1),
      deleteTopicRecords: (c, topic) => c.deleteTopicRecords({ topic, partitions: [start] }),
      fetchOffsets: (c, topic) => c.fetchOffsets({ groupId: topic, topics: [topic] }),
      setOffsets: (c, topic) => c.setOffsets({ groupId: topic, topic, partitions: [start] }),
      resetOffsets: (c, topic) => c.resetOffsets({ groupId: topic, topic }),
      listGroups: (c) => c.listGroups(),
      describeGroups: (c, topic) => c.describeGroups([topic]),
      deleteGroups: (c, topic) => c.deleteGroups([topic]),
      describeCluster: (c) => c.describeCluster(),
      describeConfigs: (c, name) =>
        c.describeConfigs({
          resources: [
            { type: 2, name },
            { type: 4, name: "1" },
          ],
        }),
      alterConfigs: (c, topic) => c.alterConfigs(configs(topic)),
      incrementalAlterConfigs: (c, topic) => c.incrementalAlterConfigs(configs(topic)),
      describeAcls: (c) => c.describeAcls(acl),
      createAcls: (c) => c.createAcls({ acl: [acl] }),
      deleteAcls: (c) => c.deleteAcls({ filters: [acl] }),
      describeClientQuotas: (c) => c.describeClientQuotas(),
      alterClientQuotas: (c) =>
        c.alterClientQuotas({ quotas: [{ entity: { user: "a" }, values: { producer_byte_rate: 9 } }] }),
      alterPartitionReassignments: (c, topic) =>
        c.alterPartitionReassignments({ topics: [{ topic, partitionAssignment: [{ partition: 0, replicas: [1] }] }] }),
      listPartitionReassignments: (c) => c.listPartitionReassignments(),
    },
  },
};
/** These return at once, without a request. */
const localCalls = ["on", "logger", "isIdempotent", "isActive", "seek", "pause", "resume", "paused", "assignment"];

const settings = {
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "super.users": "User:ANONYMOUS",
  "group.consumer.session.timeout.ms": "45000",
};

/** Opens the clients, lets `trouble` happen, and makes all calls at once. */
function outcomesAfter(trouble, size = 1) {
  const rows = Object.entries(table).flatMap(([kind, { open, calls }]) =>
    Object.entries(calls).map(([method, call]) => ({ kind, method, open, call, tookMs: Infinity, error: null })),
  );
  ClientCluster.run({ settings, size }, async (cluster) => {
    const { world } = cluster;
    const address = { host: cluster.site.nodes[0].host, port: PORT };
    const { kafka, host } = cluster.process({
      brokers: () => [`${address.host}:${address.port}`],
      requestTimeout: undefined,
    });
    await cluster.createTopic("lasting", 1);
    await usedProducer(kafka.producer(), "lasting");
    await Promise.all(
      rows.map(async (row, index) => {
        row.topic = `topic${index}`;
        await cluster.createTopic(row.topic, 1);
        row.client = await row.open(kafka, row.topic);
        if (row.client.events?.CRASH)
          row.client.on(row.client.events.CRASH, ({ payload }) => Object.assign(row, { error: payload.error }));
      }),
    );
    await trouble({ cluster, address, host, rows });
    const startMs = world.nowMs;
    const calls = rows.map(async (row) => {
      await row.call(row.client, row.topic).catch((error) => Object.assign(row, { error }));
      row.tookMs = world.nowMs - startMs;
    });
    await Promise.race([Promise.all(calls), world.sleep(75_000)]);
  });
  return rows;
}
const shown = (rows) =>
  rows.map(({ kind, method, tookMs, error }) => `${kind}: ${method}, ${Math.round(tookMs)} ms, ${error}`);

test("the table has every public call", () => {
  const rows = outcomesAfter(() => {});
  const nameOf = (kind, method) => `${kind.split(",")[0]}.${method}`;
  const existing = rows.flatMap(({ kind, client }) =>
    Object.keys(client)
      .filter((key) => typeof client[key] === "function" && !localCalls.includes(key))
      .map((key) => nameOf(kind, key)),
  );
  expect(new Set(rows.map(({ kind, method }) => nameOf(kind, method)))).toEqual(new Set(existing));
  expect(shown(rows.filter(({ error, tookMs }) => error || tookMs > 2_000))).toEqual([]);
});

const moves = (size) => ["refuses connections", "is silent"].map((old) => [size, old]);

eachCase(test, { always: moves(1), long: moves(3) })(
  "every call follows %d nodes whose old address %s",
  (size, old) => {
    const rows = outcomesAfter(async ({ cluster, address, host }) => {
      address.port = PORT + 10;
      for (const node of cluster.site.nodes) {
        if (old === "is silent") cluster.site.network.block(host, `${node.host}:${PORT}`);
        await node.stop();
        const listeners = `PLAINTEXT://${node.host}:${address.port},CONTROLLER://${node.host}:${PORT + 1}`;
        node.config = parseStatic({
          file: new Map(node.config.originals),
          overrides: [["listeners", listeners]],
          workingDirectory: "/",
        });
        await cluster.restart();
      }
    }, size);
    expect(shown(rows.filter(({ error, tookMs }) => error || tookMs > 8_000))).toEqual([]);
  },
);

eachCase(test, { always: [1], long: [3] })(
  "every call succeeds soon after a NAT has dropped the idle connections to %d nodes",
  (size) => {
    const rows = outcomesAfter(async ({ cluster, host }) => {
      const { network } = cluster.site;
      const own = [...network.connections].filter(({ local }) => local.host === host);
      await cluster.world.sleep(2_000);
      const before = own.map(({ readBytes }) => readBytes);
      await cluster.world.sleep(10_000);
      const idle = own.filter(({ readBytes }, index) => readBytes === before[index]);
      expect(idle.length).toBeGreaterThan(60);
      for (const { local, remote } of idle) network.block(remote.host, `${host}:${local.port}`);
    }, size);
    expect(shown(rows.filter(({ error, tookMs }) => error || tookMs > 4_000))).toEqual([]);
  },
);

test.each(["mistyped", "deleted"])("every call ends within a minute if its topic is %s", (fault) => {
  const rows = outcomesAfter(async ({ cluster, rows }) => {
    if (fault === "deleted") await Promise.all(rows.map(({ topic }) => cluster.deleteTopic(topic)));
    else for (const row of rows) row.topic += "-typo";
  });
  expect(shown(rows.filter(({ tookMs }) => tookMs > 60_000))).toEqual([]);
  const writes = rows.filter(({ method }) => /^(send|flush|subscribe|commitOffsets)/.test(method));
  expect(shown(writes.filter(({ error, topic }) => !error?.message.includes(topic)))).toEqual([]);
});
