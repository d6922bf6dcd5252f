/** The balancer's routes, on three nodes with ACLs. */
import { afterAll, expect, test } from "bun:test";
import { basic, startHttpCluster, withUsers } from "../../harness/http.ts";
import { until } from "../../harness/wait.ts";

const cluster = await startHttpCluster(3, withUsers(["reader", "stranger"]));
afterAll(() => cluster.stop());

const as = (user) => (route, body) => cluster.http[0](route, body, basic(user));
const admin = as("admin");
const replicaCounts = async () => (await admin("GET /balance/plan")).body.brokers.map(({ before }) => before.replicas);

async function finish(route, body = {}) {
  const response = await admin(route, body);
  expect(response).toMatchObject({ status: 200, body: { jobId: expect.any(String) } });
  await until(async () => (await admin("GET /balance")).body.job.state === "done");
}

test("a drain, a new replication factor and a balancing run to their end", async () => {
  await admin("POST /topics", { name: "orders", partitions: 6, replicationFactor: 1 });
  await cluster.settled();
  await finish("POST /brokers/3/drain", { throttle: 1_000_000 });
  expect(await replicaCounts()).toEqual([3, 3, 0]);
  expect(await admin("POST /topics/orders/replication-factor", { replicationFactor: 3 })).toMatchObject({
    status: 409,
    body: { message: "Topic orders needs 3 replicas, but only 2 of the brokers can hold one. First add a broker." },
  });
  expect((await admin("GET /brokers/3/safe-to-stop")).body.partitionsAtRisk).toBe(0);
  expect((await admin("GET /brokers/2/safe-to-stop")).body).toMatchObject({ isSafe: false, partitionsAtRisk: 3 });
  await finish("POST /topics/orders/replication-factor", { replicationFactor: 2 });
  await finish("POST /brokers/3/undrain");
  expect(await replicaCounts()).toEqual([4, 4, 4]);
  expect((await admin("POST /balance", {})).body).toMatchObject({ jobId: null, plan: { total: 0 } });
  expect((await admin("DELETE /balance")).status).toBe(204);
  expect((await admin("GET /balance")).body).toMatchObject({ moves: [], isThrottled: false });
  expect(cluster.errors).toEqual([]);
});

test.each([
  ["POST /brokers/x/drain", {}, 400],
  ["POST /brokers/9/drain", {}, 409],
  ["POST /brokers/2/remove", {}, 409],
  ["POST /balance", { throttle: -1 }, 400],
  ["POST /topics/missing/replication-factor", { replicationFactor: 1 }, 404],
])("%s with %j is rejected", async (route, body, status) => {
  expect((await admin(route, body)).status).toBe(status);
});

test("reading needs DESCRIBE on the cluster, and changing needs ALTER and ALTER_CONFIGS", async () => {
  const acl = {
    resourceType: "CLUSTER",
    resourceName: "kafka-cluster",
    principal: "User:reader",
    operation: "ALTER",
    host: "*",
    patternType: "LITERAL",
    permission: "ALLOW",
  };
  expect((await admin("POST /acls", acl)).status).toBe(201);
  await cluster.settled();
  for (const route of ["GET /balance", "GET /balance/plan", "GET /brokers/1/safe-to-stop"]) {
    expect([(await as("reader")(route)).status, (await as("stranger")(route)).status], route).toEqual([200, 403]);
  }
  const changes = ["drain", "undrain", "remove"].map((verb) => `POST /brokers/3/${verb}`);
  for (const route of [...changes, "POST /balance"]) expect((await as("reader")(route, {})).status, route).toBe(403);
  const factor = await as("reader")("POST /topics/orders/replication-factor", { replicationFactor: 1 });
  expect(factor.status).toBe(403);
  expect((await as("reader")("DELETE /balance")).status).toBe(403);
});
