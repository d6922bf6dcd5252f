/** The limits on connections, reads and password checks, lowered so that a few requests reach them. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { connect } from "node:net";
import { AlterUserScramCredentials } from "../../../protocol/generated/alter-user-scram-credentials.ts";
import { limits } from "../../../src/common/http/limits.ts";
import { basic, startHttpCluster, withUsers } from "../../harness/http.ts";
import { until } from "../../harness/wait.ts";

const original = { ...limits };
let cluster = null;
beforeAll(async () => {
  Object.assign(limits, { connections: 3, reads: 2, passwordChecks: 2, waitingOfPrincipal: 1 });
  cluster = await startHttpCluster(1, {
    ...withUsers([]),
    "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256",
    "listener.name.client.scram-sha-256.sasl.jaas.config":
      "org.apache.kafka.common.security.scram.ScramLoginModule required;",
  });
});
afterAll(async () => {
  Object.assign(limits, original);
  await cluster.stop();
  expect(cluster.errors).toEqual([]);
});

const get = (path, { authorization } = basic("admin")) =>
  `GET /api/v1${path} HTTP/1.1\r\nHost: localhost\r\nAuthorization: ${authorization}\r\n\r\n`;

/** `send` pipelines its requests, so that they are in progress together. It gives no statuses if the node closes. */
function open() {
  let responses = "";
  const socket = connect(Number(new URL(cluster.nodes[0].httpUrl).port), "127.0.0.1")
    .on("error", () => {})
    .on("data", (bytes) => (responses += bytes));
  const statuses = () => (responses.match(/(?<=HTTP\/1.1 )\d+/g) ?? []).map(Number);
  const send = async (...requests) => {
    responses = "";
    socket.write(requests.join(""));
    await until(() => socket.closed || statuses().length === requests.length);
    return statuses();
  };
  return { send, [Symbol.dispose]: () => socket.destroy() };
}

test("a connection beyond the limit is closed, and a closed one frees its place", async () => {
  const isServed = async () => {
    using connection = open();
    return (await connection.send(get("/session"))).length > 0;
  };
  {
    using held = new DisposableStack();
    for (let count = 0; count < limits.connections; count++) {
      expect(await held.use(open()).send(get("/session"))).toEqual([200]);
    }
    expect(await isServed()).toBe(false);
  }
  await until(isServed);
  limits.connections = original.connections;
});

test("reads beyond the limit wait their turn, and get 429 only when too many wait", async () => {
  await cluster.http[0]("POST /topics/t/records", { records: [{}] }, basic("admin"));
  using connection = open();
  const read = get("/topics/t/records");
  expect(await connection.send(read, read, read, read)).toEqual([200, 200, 200, 429]);
  expect(await connection.send(read, read, read)).toEqual([200, 200, 200]);
});

test("password checks beyond those that may wait get 429, while a known password still works", async () => {
  const credential = {
    name: "sam",
    mechanism: 1,
    iterations: 16_384,
    salt: Buffer.from("salt"),
    saltedPassword: Buffer.alloc(32),
  };
  const client = await cluster.client("admin");
  await client.sendToAny(AlterUserScramCredentials, { deletions: [], upsertions: [credential] });
  using connection = open();
  const wrong = ["a", "b", "c", "d"].map((password) => get("/session", basic("sam", password)));
  expect(await connection.send(get("/session"))).toEqual([200]);
  expect(await connection.send(...wrong, get("/session"))).toEqual([401, 401, 401, 429, 200]);
  expect(await connection.send(wrong[3])).toEqual([401]);
});
