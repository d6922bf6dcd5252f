/** Partition reassignment under writes. */
import { expect, test } from "bun:test";
import { errorName } from "../../../../protocol/errors.ts";
import { alterReassignments } from "../../metadata/controller/reassignments.ts";
import { controllerState } from "../../metadata/testing/controller-fixture.ts";
import { Cluster } from "../testing/cluster.ts";

/** Null cancels the reassignment. */
async function move(cluster: Cluster, replicas: number[] | null): Promise<void> {
  const topics = [{ name: "orders", partitions: [{ partitionIndex: 0, replicas }] }];
  const request = { timeoutMs: 0, allowReplicationFactorChange: true, topics };
  const { records, reply } = alterReassignments(controllerState(cluster.image), request);
  expect(reply.responses[0]?.partitions[0]?.errorCode).toBe(0);
  await cluster.commit(records);
}

/** Produces one record to the leader, and retries after a leader change. */
async function written(cluster: Cluster, value: string): Promise<void> {
  for (let tries = 0; tries < 20; tries++) {
    const client = cluster.client(cluster.partition().leader);
    const sent = cluster.produce(client, [value]).catch(() => ({ errorCode: -1 }));
    await cluster.run(30);
    const { errorCode } = await sent;
    client.close();
    if (errorCode === 0) return;
    expect(["NOT_LEADER_OR_FOLLOWER", "UNKNOWN_SERVER_ERROR"]).toContain(errorName(errorCode));
  }
  throw new Error(`${value} was never taken`);
}

test("a reassignment under writes loses no records and leaves no log behind", async () => {
  const cluster = await Cluster.start(4);
  await cluster.createTopic([1, 2]);
  const values = Array.from({ length: 30 }, (_, i) => `value ${i}`);
  for (const [i, value] of values.entries()) {
    if (i === 10) await move(cluster, [3, 4]);
    await written(cluster, value);
  }
  await cluster.run(500);
  expect(cluster.partition()).toMatchObject({ replicas: [3, 4], addingReplicas: [], removingReplicas: [], leader: 3 });
  expect([cluster.node(3).values(), cluster.node(4).values()]).toEqual([values, values]);
  for (const id of [1, 2]) {
    expect(cluster.node(id).replicas.get("orders", 0)).toBeUndefined();
    expect(cluster.node(id).directory.log("orders", 0)).toBeNull();
  }
});

test("only the bytes for an added replica count as reassignment traffic", async () => {
  const cluster = await Cluster.start(3);
  await cluster.createTopic([1, 2]);
  await written(cluster, "before");
  const { bytesIn: copied } = cluster.node(1).replicas.traffic;
  await move(cluster, [1, 2, 3]);
  await cluster.run(1_000);
  await written(cluster, "after");
  expect(cluster.node(3).values()).toEqual(["before", "after"]);
  expect(cluster.nodes.map(({ replicas }) => replicas.traffic)).toMatchObject([
    { reassignmentBytesIn: 0, reassignmentBytesOut: copied },
    { reassignmentBytesIn: 0, reassignmentBytesOut: 0 },
    { reassignmentBytesIn: copied, reassignmentBytesOut: 0 },
  ]);
});

test("a reassignment to an offline broker waits, and cancelling restores the partition", async () => {
  const cluster = await Cluster.start(3);
  await cluster.createTopic([1, 2]);
  cluster.node(3).crash("process");
  await cluster.fence(3);
  await move(cluster, [1, 3]);
  await written(cluster, "a");
  expect(cluster.partition()).toMatchObject({ replicas: [1, 3, 2], addingReplicas: [3], isr: [1, 2] });
  await move(cluster, null);
  await written(cluster, "b");
  expect(cluster.partition()).toMatchObject({ replicas: [1, 2], addingReplicas: [], isr: [1, 2], leader: 1 });
  expect([cluster.node(1).values(), cluster.node(2).values()]).toEqual([
    ["a", "b"],
    ["a", "b"],
  ]);
});

test("a broker that is assigned again replicates the log that it had deleted", async () => {
  const cluster = await Cluster.start(3);
  await cluster.createTopic([1, 2]);
  await written(cluster, "a");
  await move(cluster, [1, 3]);
  await cluster.run(500);
  await written(cluster, "b");
  await move(cluster, [1, 2]);
  await cluster.run(500);
  expect(cluster.partition()).toMatchObject({ replicas: [1, 2], isr: [1, 2] });
  expect(cluster.node(2).values()).toEqual(["a", "b"]);
});
