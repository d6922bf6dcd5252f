/** The cluster's health, `odradek doctor` and the metrics of the alerts name what an operator has got wrong. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { rmSync } from "node:fs";
import { httpClient } from "../../harness/http.ts";
import { reservePort } from "../../harness/ports.ts";
import { connect, newTopic, transactor, valuesOf } from "../../harness/topics.ts";
import { until } from "../../harness/wait.ts";
import { startThreeNodes } from "./three-nodes.ts";

const has = expect.stringContaining;
const metricIn = (text, name) => Number(new RegExp(`^${name}\\S* (\\S+)`, "m").exec(text)?.[1]);

describe("on three nodes", () => {
  let cluster = null;
  beforeAll(async () => {
    cluster = await startThreeNodes();
  });
  afterAll(() => cluster[Symbol.asyncDispose]());

  test("/metrics has the figures of the process, the free space and the applied metadata offset", async () => {
    const { text } = await httpClient(cluster.node(1).broker.httpUrl)("GET //metrics");
    const positive = [
      "process_cpu_seconds_total",
      "process_resident_memory_bytes",
      "odradek_heap_used_bytes",
      "odradek_memory_limit_bytes",
      "odradek_log_directory_usable_bytes",
      "kafka_server_broker_metadata_metrics_last_applied_record_offset",
      ...(process.platform === "linux" ? ["process_open_fds", "process_max_fds", "process_virtual_memory_bytes"] : []),
    ];
    expect(positive.filter((name) => !(metricIn(text, name) > 0))).toEqual([]);
    expect(
      Math.abs(metricIn(text, "process_start_time_seconds") - (Date.now() / 1000 - process.uptime())),
    ).toBeLessThan(5);
  });

  test("each component that the log prints has a logger, which follows root until it is set", async () => {
    const levels = async () => (await cluster.run("configs --describe --broker-logger 2")).stdout;
    const printed = new Set(cluster.lines.map((line) => /\[(\w+)\]/.exec(line)[1]));
    expect(printed.size).toBeGreaterThan(3);
    const before = await levels();
    for (const component of printed) expect(before).toContain(` ${component}=INFO`);
    const prints = (component) => {
      const text = crypto.randomUUID();
      cluster.node(2).broker.services.logger.child(component).info(text);
      return cluster.lines.some((line) => line.includes(text));
    };
    await cluster.run("configs --alter --broker-logger 2 --add-config root=ERROR,raft=INFO");
    expect([prints("raft"), prints("storage")]).toEqual([true, false]);
    expect(await levels()).toMatch(/ raft=INFO.* storage=ERROR/s);
    await cluster.run("configs --alter --broker-logger 2 --delete-config raft");
    expect(prints("raft")).toBe(false);
    await cluster.run("configs --alter --broker-logger 2 --add-config root=INFO");
    expect(await levels()).toBe(before);
  });

  test("a clock that is two hours behind is named", async () => {
    expect(await cluster.doctor()).toEqual({ exitCode: 0, problems: [] });
    const id = cluster.node(1).broker.services.controllerId() === 2 ? 3 : 2;
    cluster.clockShiftsMs[id] = -7_200_000;
    const message = has(`The clock of node ${id} is 2.0 h behind`);
    expect(await cluster.doctor()).toMatchObject({ exitCode: 1, problems: [{ code: "clock", message }] });
    expect(await until(async () => (await cluster.health()).summary.match(/The clock of node \d is [^;]*/g))).toEqual([
      message,
    ]);
    expect((await cluster.health()).status).toBe("degraded");
    expect(
      Date.now() / 1000 - metricIn(await cluster.metrics([id]), "odradek_clock_timestamp_seconds"),
    ).toBeGreaterThan(7_000);
    cluster.clockShiftsMs[id] = 0;
    await until(async () => (await cluster.health()).status === "healthy");
  });

  test("a controller that advertises a wrong port is named, until it is corrected", async () => {
    const id = cluster.node(1).broker.services.controllerId() === 2 ? 3 : 2;
    const address = `127.0.0.1:${await reservePort()}`;
    const others = cluster.node(id).broker.listeners.broker.map(({ name, host, port }) => `${name}://${host}:${port}`);
    cluster.node(id).configure({ "advertised.listeners": `${others},CONTROLLER://${address}` });
    await cluster.node(id).restart();
    const message = has(`Controller ${id} advertises an address that the quorum has not accepted: ${address}`);
    await until(async () => (await cluster.health()).summary.startsWith(`Controller ${id}`));
    expect(await cluster.health()).toMatchObject({ status: "degraded", summary: message });
    expect((await cluster.doctor()).problems).toMatchObject([{ code: "controller-address", message }]);
    expect(await cluster.metrics([1])).toContain("odradek_quorum_rejected_addresses 1\n");
    cluster.node(id).configure({ "advertised.listeners": undefined });
    await cluster.node(id).restart();
    await until(async () => (await cluster.health()).status === "healthy");
  });

  test("the dead voter of a controller with a new disk is named, until it is swapped", async () => {
    await cluster.node(3).stop();
    rmSync(cluster.node(3).directory, { recursive: true });
    await cluster.node(3).format(["--no-initial-controllers"]);
    await cluster.node(3).start();
    const message = has(
      "Controller 3 has a new disk, and the quorum still has the voter of its old one: 2 of 3 voters work, so the quorum survives no further failure",
    );
    await until(async () => (await cluster.health()).summary.startsWith("Controller 3"));
    expect(await cluster.health()).toMatchObject({ status: "degraded", summary: message });
    const fix = has("On node 3, run: odradek controllers replace");
    expect(await cluster.doctor()).toMatchObject({ exitCode: 1, problems: [{ code: "voter-replaced", message, fix }] });
    expect(await cluster.metrics()).toContain('odradek_quorum_voter_state{voter="3",state="replaced"} 1\n');

    await cluster.run(
      `metadata-quorum remove-controller --controller-id 3 --controller-directory-id ${"3".repeat(21)}A`,
    );
    await until(async () => (await cluster.health()).summary.startsWith("Controller 3 is no voter"));
    expect((await cluster.doctor()).problems).toMatchObject([{ code: "controller-without-vote", fix }]);
    expect(await cluster.metrics([3])).toContain("odradek_quorum_controller_without_vote 1\n");

    expect((await cluster.run("controllers replace --execute --wait --config", cluster.node(3).file)).exitCode).toBe(0);
    await until(async () => (await cluster.health()).status === "healthy");
    expect(await cluster.doctor()).toEqual({ exitCode: 0, problems: [] });
  });
});

test("the brokers' SCRAM password: a change in place is named, and the manual's procedure fails no login", async () => {
  const login = (user, password) => ({
    "listener.name.internal.scram-sha-512.sasl.jaas.config": `org.apache.kafka.common.security.scram.ScramLoginModule required username="${user}" password="${password}";`,
  });
  const settings = {
    "listener.security.protocol.map": "CLIENT:PLAINTEXT,INTERNAL:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
    "sasl.enabled.mechanisms": "SCRAM-SHA-512",
    "sasl.mechanism.inter.broker.protocol": "SCRAM-SHA-512",
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS;User:broker-a;User:broker-b",
    "min.insync.replicas": "2",
    ...login("broker-a", "old"),
  };
  await using cluster = await startThreeNodes(settings, ["--add-scram", "SCRAM-SHA-512=[name=broker-a,password=old]"]);
  cluster.expectErrors(/password for SCRAM user broker-a is not the cluster's/);
  const setPassword = (user, password) =>
    cluster.run(`configs --alter --user ${user} --add-config SCRAM-SHA-512=[password=${password}]`);
  const staleCount = () => cluster.nodes.filter(({ broker }) => broker.services.health.staleUser !== null).length;

  const http = httpClient(cluster.node(1).broker.httpUrl);
  const put = (path, password) => http(`PUT /users/${path}`, { mechanism: "SCRAM-SHA-512", password });
  const refusal = { status: 409, text: has("The brokers log in to each other as broker-a") };
  expect([await put("broker-a", "new"), await http("DELETE /users/broker-a")]).toMatchObject([refusal, refusal]);
  expect((await put("broker-a?force=true", "new")).status).toBe(204);
  await until(() => staleCount() === 3);
  const message = has("its password for SCRAM user broker-a is not the cluster's");
  expect(await cluster.run("brokers safe-to-stop 1")).toMatchObject({ exitCode: 1, stdout: message });
  expect((await cluster.doctor()).problems).toMatchObject(Array(3).fill({ code: "broker-login-stale", message }));
  expect(await cluster.health()).toMatchObject({ status: "degraded", summary: message });
  expect(await cluster.metrics([2])).toContain("odradek_broker_login_stale 1\n");
  await until(() =>
    cluster.lines.some((line) => line.includes("password for SCRAM user broker-a is not the cluster's")),
  );
  expect((await put("broker-a", "old")).status).toBe(204);
  await until(() => staleCount() === 0);

  const client = await connect(cluster.bootstrap);
  await newTopic(client, "orders", 3, {}, 3);
  using producer = await transactor(cluster.bootstrap, "load");
  const committed = [];
  let isLoading = true;
  const load = (async () => {
    for (; isLoading; await Bun.sleep(20)) {
      await producer.send("orders", String(committed.length));
      await producer.end(true);
      committed.push(String(committed.length));
    }
  })();
  const progress = async () => {
    const { length } = committed;
    await Promise.race([load, until(() => committed.length > length + 1)]);
  };
  await progress();
  cluster.lines.length = 0;
  await setPassword("broker-b", "new");
  for (const id of [1, 2, 3]) {
    expect((await cluster.run(`brokers safe-to-stop ${id} --wait`)).exitCode).toBe(0);
    cluster.node(id).configure(login("broker-b", "new"));
    await cluster.node(id).restart();
    await progress();
  }
  expect((await cluster.run("configs --alter --user broker-a --delete-config SCRAM-SHA-512")).exitCode).toBe(0);
  await progress();
  isLoading = false;
  await load;
  expect(cluster.lines.filter((line) => /authenticat|SCRAM user|^fatal/i.test(line))).toEqual([]);
  for (const partition of [0, 1, 2]) {
    await until(async () => (await valuesOf(client, "orders", partition)).length >= committed.length);
    expect(await valuesOf(client, "orders", partition)).toEqual(committed);
  }
  client.close();
});
