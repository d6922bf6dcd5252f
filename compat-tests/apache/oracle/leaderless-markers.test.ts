/**
 * A transaction ends while one of its partitions has no leader. Apache Kafka 4.4.0 takes that partition for deleted and
 * drops the marker, so the producer's next marker decides both transactions.
 */
import { expect, test } from "bun:test";
import { isLong, LONG_ONLY } from "../../../base/testing/long.ts";
import { createTopic, topicMetadata } from "../../../src/client/admin/topics.ts";
import { startCluster } from "../../../tests/harness/cluster.ts";
import { apacheAvailable } from "../../../tests/harness/place.ts";
import { connect, transactor, valuesOf } from "../../../tests/harness/topics.ts";
import { until } from "../../../tests/harness/wait.ts";

const [COORDINATOR, LEADER] = [2, 3];

/** Aborts one transaction while the partition's only replica is down, commits another, and reads what is committed. */
async function committedValues(kind) {
  const settings = { "transaction.state.log.num.partitions": "1", "min.insync.replicas": "1" };
  await using cluster = await startCluster({ kind, nodes: { controllers: 1, brokers: 2 }, settings });
  const { bootstrap } = cluster.node(COORDINATOR);
  const client = await connect(bootstrap);
  using _ = { [Symbol.dispose]: () => client.close() };
  for (const [name, id] of Object.entries({ __transaction_state: COORDINATOR, orders: LEADER })) {
    const assignments = [{ partitionIndex: 0, brokerIds: [id] }];
    await createTopic(client, { name, numPartitions: -1, replicationFactor: -1, assignments, configs: [] });
  }
  const untilLeader = (id) =>
    until(async () => (await topicMetadata(client, ["orders"]))[0].partitions[0].leaderId === id, {
      retries: () => true,
    });
  await untilLeader(LEADER);

  using producer = await transactor(bootstrap, "shop");
  await producer.send("orders", "aborted");
  await cluster.node(LEADER).stop();
  await untilLeader(-1);
  await producer.end(false);
  await cluster.node(LEADER).start();
  await untilLeader(LEADER);
  await producer.send("orders", "committed");
  await producer.end(true);
  return await until(() => valuesOf(client, "orders"), { holds: (values) => values.includes("committed") });
}

test("an abort marker waits until its partition has a leader", async () => {
  expect(await committedValues("odradek")).toEqual(["committed"]);
}, 240_000);

test.skipIf(!isLong || !apacheAvailable())(
  `Apache Kafka drops that marker, and commits the aborted record ${LONG_ONLY}`,
  async () => expect(await committedValues("apache")).toEqual(["aborted", "committed"]),
  240_000,
);
