/** A broker in a container whose ZooKeeper is not Odradek's, or is more open than the broker. */
import { afterEach, beforeEach, expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { runCommand } from "../../../src/cli/testing/run.ts";
import { lineLogger } from "../../../src/common/runtime/logger.ts";
import { machinePorts } from "../../../src/common/runtime/ports.ts";
import { startZooKeeperServer } from "../../../src/services/zookeeper/server/server.ts";
import { reservePort } from "../../harness/ports.ts";
import { until } from "../../harness/wait.ts";
import { AUTHORIZER, Machine } from "./machine.ts";

let machine: Machine;
let port: number;
let endpointLines: string[];
let foreign: Awaited<ReturnType<typeof startZooKeeperServer>> | undefined;
beforeEach(async () => {
  machine = new Machine();
  ({ port, lines: endpointLines } = await Machine.standalone());
});
afterEach(async () => {
  await foreign?.close();
  foreign = undefined;
  await machine.dispose();
});

/** Like Apache's, it has no controller and no /odradek. */
async function startForeign(): Promise<void> {
  const ports = machinePorts((clock) => lineLogger("silent", clock, () => {}));
  const place = { directory: join(machine.folder.path, "plain"), clientAddress: { host: "localhost", port } };
  foreign = await startZooKeeperServer({ ports, ...place, serverId: 1, members: [], onFatal() {} });
  foreign.serve();
}

async function broker(name: string, ...lines: string[]) {
  const listeners = `listeners=PLAINTEXT://localhost:${await reservePort()}`;
  return machine.containerBroker(name, [`zookeeper.connect=localhost:${port}/kafka`, listeners, ...lines]);
}

const throughZooKeeper = async (script: string, line: string) => {
  const { stdout, stderr } = await runCommand(script, `--zookeeper localhost:${port}/kafka ${line}`.split(" "));
  return stdout + stderr;
};

test("one broker runs beside a foreign ZooKeeper, where tools find it and a second broker stops", async () => {
  await startForeign();
  const first = await (await broker("first", "broker.id=7")).ready();
  expect(first.log).toContain("[KafkaServer id=7] started");
  const create = "--create --topic t --partitions 1 --replication-factor 1";
  expect(await throughZooKeeper("kafka-topics.sh", create)).toContain("Created topic t");

  const second = await broker("second", "broker.id=8");
  expect(await second.refusal()).toMatch(/^Another broker is registered.*give that service this image/);
  expect(existsSync(join(machine.folder.path, "second"))).toBe(false);

  const zk = await machine.session(port);
  await first.stop();
  expect(await zk.ls("/kafka/brokers/ids")).toEqual([]);
  // Otherwise it would start first at the next attempt, and both would run.
  expect(await (await broker("second", "broker.id=8")).refusal()).toStartWith("Broker 7 has run with this ZooKeeper");
  await (await broker("first", "broker.id=7")).ready();
  await until(async () => (await zk.ls("/kafka/brokers/ids")).length === 1);
});

test("settings and znodes that one broker cannot honour stop it", async () => {
  await startForeign();
  const replicated = await broker("b", "offsets.topic.replication.factor=3");
  expect(await replicated.refusal()).toStartWith("offsets.topic.replication.factor=3 needs several brokers");
  const zk = await machine.session(port);
  for (const path of ["", "/kafka-acl", "/kafka-acl/Topic", "/kafka-acl/Topic/t"]) await zk.create(`/kafka${path}`);
  expect(await (await broker("b", AUTHORIZER)).refusal()).toStartWith("/kafka/kafka-acl/Topic at");
  expect(await zk.ls("/kafka/brokers/ids")).toEqual([]);
});

test("a broker waits for an endpoint that starts after it", async () => {
  const waiting = await (await broker("b", "zookeeper.connection.timeout.ms=200")).says("nothing listens there");
  const { node } = await machine.endpoint("zk", endpointLines).ready();
  expect((await waiting.ready()).node.clusterId).toBe(node.clusterId);
});

test("an authorizer that allows everyone joins an open controller, which then takes no ACL", async () => {
  const { node } = await machine.endpoint("zk", endpointLines).ready();
  const open = await (await broker("open", AUTHORIZER, "allow.everyone.if.no.acl.found=true")).ready();
  expect(open.node.clusterId).toBe(node.clusterId);
  expect(await open.command("acls --add --deny-principal User:* --topic t")).toContain("SECURITY_DISABLED");
  expect(await (await broker("strict", AUTHORIZER)).refusal()).toContain("this broker has an authorizer");
});

test("a broker with authentication keeps out of an open controller, and gets the users of kafka-configs", async () => {
  const { node } = await machine.endpoint("zk", endpointLines).ready();
  const secured = await machine
    .containerBroker("b", [
      `zookeeper.connect=localhost:${port}/kafka`,
      `listeners=PLAINTEXT://localhost:${await reservePort()},SASL_PLAINTEXT://localhost:${await reservePort()}`,
      "sasl.enabled.mechanisms=SCRAM-SHA-512",
      "listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;",
    ])
    .ready();
  expect(secured.node.clusterId).not.toBe(node.clusterId);
  await throughZooKeeper(
    "kafka-configs.sh",
    "--alter --entity-type users --entity-name ann --add-config SCRAM-SHA-512=[password=p]",
  );
  expect(await secured.command("configs --describe --entity-type users")).toContain("'ann'");
});

test("a new broker imports the users of a foreign ZooKeeper, also if its directory has another file", async () => {
  await startForeign();
  const zk = await machine.session(port);
  for (const path of ["/kafka", "/kafka/config", "/kafka/config/users"]) await zk.create(path);
  await zk.create("/kafka/config/users/ann", JSON.stringify({ version: 1, config: { producer_byte_rate: "1024" } }));
  machine.write("b/clusterID", "written by a Compose file's command");
  const started = await (await broker("b")).ready();
  expect(await started.command("configs --describe --entity-type users")).toContain("producer_byte_rate=1024");
});

test("a broker whose first start fails after formatting imports the users at its next start, and only then", async () => {
  await startForeign();
  const zk = await machine.session(port);
  for (const path of ["/kafka", "/kafka/config", "/kafka/config/users"]) await zk.create(path);
  const addUser = (name: string, rate: string) =>
    zk.create(`/kafka/config/users/${name}`, JSON.stringify({ version: 1, config: { producer_byte_rate: rate } }));
  await addUser("ann", "1024");
  const busy = `listeners=PLAINTEXT://localhost:${port}`;
  expect(await (await broker("b", busy)).refusal()).toContain("in use");
  expect(existsSync(join(machine.folder.path, "b/meta.properties"))).toBe(true);
  const started = await (await broker("b")).ready();
  expect(await started.command("configs --describe --entity-type users")).toContain("producer_byte_rate=1024");
  await started.stop();
  await addUser("eve", "2048");
  expect(await (await (await broker("b")).ready()).command("configs --describe --entity-type users")).not.toContain(
    "eve",
  );
});

test("with zookeeper.set.acl, only a new broker imports users, before it serves clients", async () => {
  await machine.endpoint("zk", endpointLines).ready();
  const addUser = (name: string) =>
    throughZooKeeper(
      "kafka-configs.sh",
      `--alter --entity-type users --entity-name ${name} --add-config SCRAM-SHA-512=[password=p]`,
    );
  const start = async () =>
    (await broker("b", AUTHORIZER, "super.users=User:ANONYMOUS", "zookeeper.set.acl=true")).ready();
  await addUser("ann");
  const first = await start();
  // A client that waits for the broker gives up at its first failed login.
  expect(first.log).toMatch(/Imported \/kafka\/config\/users\/ann.*Kafka Server started/s);
  await first.stop();
  await addUser("eve");
  const again = await (await start()).says("Not importing /kafka/config/users/eve");
  expect((await again.command("configs --describe --entity-type users")).match(/'\w+'/g)).toEqual(["'ann'"]);
});

test("brokers with authentication that need a cluster join an open controller, unless ZooKeeper was protected", async () => {
  const { node } = await machine.endpoint("zk", endpointLines).ready();
  const secured = async (name: string, ...more: string[]) =>
    broker(
      name,
      `listeners=PLAINTEXT://localhost:${await reservePort()},SASL_PLAINTEXT://localhost:${await reservePort()}`,
      "sasl.enabled.mechanisms=SCRAM-SHA-512",
      "listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;",
      "default.replication.factor=2",
      ...more,
    );
  for (const line of ["zookeeper.set.acl=true", AUTHORIZER]) {
    expect(await (await secured("strict", line)).refusal()).toContain("its controller lacks");
  }
  for (const name of ["b", "c"]) {
    const joined = await (await secured(name, AUTHORIZER, "allow.everyone.if.no.acl.found=true")).ready();
    expect(joined.node.clusterId).toBe(node.clusterId);
    expect(joined.log).toMatch(/Turned off new ACLs.*lets any client create users/s);
  }
});

const PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule required username=a password=b user_a=b;";

/** Its name is only advertised to clients, of which there are none. */
async function named(name: string, ...more: string[]) {
  const [own, other] = [await reservePort(), await reservePort()];
  return broker(
    name,
    `listeners=SASL_PLAINTEXT://localhost:${own},PLAINTEXT://localhost:${other}`,
    `advertised.listeners=SASL_PLAINTEXT://localhost:${own},PLAINTEXT://${name}.localhost:${other}`,
    "security.inter.broker.protocol=SASL_PLAINTEXT",
    "sasl.enabled.mechanisms=PLAIN",
    "sasl.mechanism.inter.broker.protocol=PLAIN",
    `listener.name.sasl_plaintext.plain.sasl.jaas.config=${PLAIN}`,
    ...more,
  );
}

test("brokers with authentication and numbered names form a cluster without a replication factor", async () => {
  const { node } = await machine.endpoint("zk", endpointLines).ready();
  for (const name of ["kafka-1", "kafka-2", "kafka"]) {
    expect((await (await named(name)).ready()).node.clusterId).toBe(node.clusterId);
  }
});

test("a numbered broker stays alone if it has ACLs to lose, and no second cluster forms while it is down", async () => {
  const { node } = await machine.endpoint("zk", endpointLines).ready();
  const first = await (
    await named("kafka-1", "broker.id=1", AUTHORIZER, "allow.everyone.if.no.acl.found=true")
  ).ready();
  expect(first.node.clusterId).not.toBe(node.clusterId);
  await first.stop();
  expect(await (await named("kafka-2", "broker.id=2")).refusal()).toStartWith("Broker 1 has run with this ZooKeeper");
});
