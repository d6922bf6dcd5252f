/** `odradek init`, `invite` and `join` without root. The tests build on each other. */

import { afterAll, expect, test } from "bun:test";
import * as fs from "node:fs";
import { connect } from "node:tls";
import { Kafka, logLevel } from "kafkajs";
import { longOnly } from "../../../base/testing/long.ts";
import { readClientFile } from "../../../src/streams/client-file.ts";
import { NodeProcess, odradekIn, outputIn } from "../../harness/node-process.ts";
import { folder, temporary } from "../../harness/place.ts";
import { consecutivePorts } from "../../harness/ports.ts";
import { until } from "../../harness/wait.ts";
import { startReceiver } from "../../harness/webhook-receiver.ts";

const { path, remove } = temporary("join");
const running = new Map<number, NodeProcess>();
const ports = [0];
for (let machine = 1; machine <= 8; machine++) ports.push(await consecutivePorts(5));

const home = (machine) => folder(path, `${machine}`);
const config = (machine, name = "") => `${home(machine)}/odradek-config/${name}`;
const ok = (machine, line) => outputIn(home(machine), ...line.split(" "));
const flags = (machine) => `--host 127.0.0.1 --port ${ports[machine]} --http-port ${ports[machine] + 4}`;
const invite = async (machine, more = "") => /odradek1_\S+/.exec(await ok(machine, `invite${more}`))[0];
const passwordIn = (output) => /password +(\w+)/.exec(output)[1];

async function refusal(machine, line) {
  const { exitCode, stderr } = await odradekIn(home(machine), ...line.split(" "));
  expect(exitCode).toBe(1);
  return stderr;
}

function start(machine) {
  running.set(machine, new NodeProcess(home(machine), config(machine, "server.properties")));
  return running.get(machine).said(/is ready/);
}

function listed(machine, pattern, count) {
  const holds = ({ stdout }) => stdout.match(pattern)?.length === count;
  return until(() => odradekIn(home(machine), "trust", "list"), { holds, intervalMs: 500 });
}

afterAll(async () => {
  await Promise.all([...running.values()].map((node) => node.stop("SIGKILL")));
  remove();
});

test("init can be repeated, and the last password that it printed opens the console", async () => {
  await ok(1, `init ${flags(1)}`);
  fs.rmSync(config(1, "server.properties")); // as after a kill before the last step
  const stale = passwordIn(await ok(1, `init ${flags(1)}`));
  const password = passwordIn(await ok(1, "init"));
  expect(await refusal(1, "start")).toContain("belongs to a secured node");
  await start(1);
  expect(passwordIn(await ok(1, "init"))).toBe("unchanged");
  const statusWith = async (secret) => {
    const tls = { ca: fs.readFileSync(config(1, "certificates/ca.pem"), "utf8") };
    const headers = { authorization: `Basic ${btoa(`admin:${secret}`)}` };
    return (await fetch(`https://127.0.0.1:${ports[1] + 4}/api/v1/topics`, { tls, headers })).status;
  };
  expect([await statusWith(stale), await statusWith(password)]).toEqual([401, 200]);
});

test("an application works with its printed settings, and no setting admits a node", async () => {
  const user = JSON.parse(await ok(1, "users add shop --preset producer --preset viewer --json"));
  const kafka = new Function("Kafka", "fs", `return ${user.kafkajs}`)(Kafka, { readFileSync: () => user.ca });
  kafka.logger().setLogLevel(logLevel.NOTHING);
  const producer = kafka.producer();
  await producer.connect();
  expect(await producer.send({ topic: "orders", messages: [{ value: "1" }] })).toMatchObject([{ baseOffset: "0" }]);
  await producer.disconnect();
  fs.writeFileSync(`${home(1)}/ca.pem`, user.ca);
  fs.writeFileSync(`${home(1)}/shop.properties`, user.java);
  expect(await refusal(1, "invite --command-config shop.properties")).toContain("CLUSTER_AUTHORIZATION_FAILED");
  const alter = "configs --alter --entity-type brokers --entity-default --add-config odradek.trust.node.9=x";
  expect(await refusal(1, alter)).toContain("Only odradek invite");
  const otherStore = `listener.name.nodes.ssl.truststore.location=${config(1, "certificates/node.pem")}`;
  expect(await refusal(1, `configs --alter --broker 1 --add-config ${otherStore}`)).toContain("no dynamic TLS");
  await ok(1, `configs --alter --user odradek-node --add-config SCRAM-SHA-512=[password=${user.password}]`);
  fs.writeFileSync(`${home(1)}/node.properties`, user.java.replace('"shop"', '"odradek-node"'));
  expect(await refusal(1, "topics --list --command-config node.properties")).toMatch(/authentication/i);
});

test("commands find this node and its registry, and a user's file outlasts a rotation", async () => {
  expect((await odradekIn(home(1), "brokers", "safe-to-stop")).stdout).toContain("Node 1 is not safe");
  expect(JSON.parse(await ok(1, "schemas list --json"))).toEqual([]);
  await ok(1, "users add app --preset consumer --prefix ord --output old");
  await ok(1, "users rotate-password app --output new");
  const statusWith = async (file) => {
    const { url, userInfo, tls } = readClientFile(`${home(1)}/${file}`).registry;
    return (await fetch(`${url}/subjects`, { tls, headers: { authorization: `Basic ${btoa(userInfo)}` } })).status;
  };
  const accepts = (old) => until(async () => (await statusWith("new")) === 200 && (await statusWith("old")) === old);
  await accepts(200);
  await ok(1, "users rotate-password app --finish");
  await accepts(401);
  expect(await ok(1, "topics --describe --topic orders --command-config new")).toContain("PartitionCount");
  const denied = await refusal(1, "search --topic bank --command-config new");
  expect(denied).toContain("Describe on topic bank");
  await ok(1, "users remove app");
  await until(async () => (await statusWith("new")) === 401);
  expect(await refusal(5, "init --host 127.0.0.1 --client-host kafka_5")).toContain("Java's clients reject");
});

test("a join that fails or is killed can be repeated, and the third node brings three voters", async () => {
  // After a client without a certificate, the TLS library's own verdict is final. It must accept the members too.
  for (const port of [ports[1] + 1, ports[1] + 2]) {
    const socket = connect({ host: "127.0.0.1", port, rejectUnauthorized: false }).on("error", () => {});
    await new Promise((closed) => socket.resume().on("close", closed));
  }
  const token = await invite(1);
  expect(await refusal(2, `join ${token} ${flags(1)}`)).toContain("the port is in use");
  expect(fs.existsSync(config(2))).toBe(false);
  await ok(2, `join ${token} ${flags(2)}`);
  for (const name of ["server.properties", "certificates/trust.json", "../data"]) {
    fs.rmSync(config(2, name), { recursive: true });
  }
  expect(await ok(2, `join ${token} ${flags(2)}`)).toStartWith("Node 2 ");
  await start(2);
  expect(await refusal(3, `join ${token} ${flags(3)}`)).toContain("was used");
  await listed(2, /voter/g, 1);
  await ok(2, `invite --token-file ${home(3)}/token`);
  await ok(3, `join --token-file token ${flags(3)}`);
  await start(3);
  await listed(3, /running, voter/g, 3);
  await ok(3, "cluster grow");
});

test("a user's file gets the present addresses with its password, and serves the short commands", async () => {
  await ok(1, "users add till --preset consumer --preset producer --prefix shop. --output till");
  const path = `${home(1)}/till`;
  const whole = fs.readFileSync(path, "utf8");
  const firstOnly = whole.replace(/^(bootstrap\.servers|schema\.registry\.url)=([^,\n]*).*/gm, "$1=$2");
  expect(firstOnly).not.toBe(whole);
  // As the machine's administrator, and on a machine that has only the file, which cannot learn other HTTP ports.
  for (const machine of [1, 8]) {
    fs.writeFileSync(path, machine === 1 ? firstOnly : whole.replace(/^(bootstrap\.servers=[^,\n]*).*/m, "$1"));
    await ok(machine, `users refresh ${path}`);
    const sorted = (text) =>
      text
        .trim()
        .split(/[\n,=]/)
        .sort();
    expect(sorted(fs.readFileSync(path, "utf8"))).toEqual(sorted(whole));
  }
  const secret = Bun.YAML.parse(await ok(8, `users print ${path} --format kubernetes`));
  expect(secret).toMatchObject({ kind: "Secret", stringData: { username: "till", "ca.crt": expect.any(String) } });
  fs.writeFileSync(`${home(8)}/mounted`, secret.stringData["client.properties"]);
  expect(await ok(8, `users print ${path} --format spring`)).toMatch(/^spring\.kafka\.bootstrap-servers=.*,.*,/);
  await ok(1, "topics --create shop.orders");
  fs.writeFileSync(`${home(8)}/one.jsonl`, '{"value":"hi"}');
  await ok(8, "replay --file one.jsonl --to shop.orders --command-config mounted");
  for (const line of ["consume shop.orders -e", "console-consumer shop.orders --from-beginning --max-messages 1"])
    expect(await ok(8, `${line} --command-config mounted`)).toBe("hi\n");
  await ok(1, "topics --delete shop.orders");
});

test("no command locks out the key with which it has logged in", async () => {
  for (const line of ["trust lock-out 3 --force", "brokers remove 3"]) {
    expect(await refusal(3, line)).toContain("Run it on a node that stays");
  }
});

test("a lock-out cuts off the running active controller, and another machine takes its place", async () => {
  expect(await refusal(2, "trust lock-out 1")).toContain("--force");
  await ok(2, "trust lock-out 1 --force");
  await until(() => [2, 3].some((machine) => /Fenced broker 1|Fencing broker 1/.test(running.get(machine).output)));
  const withOldKey = `topics --list --profile this-node --bootstrap-server 127.0.0.1:${ports[2] + 2}`;
  await refusal(1, withOldKey);
  await running.get(1).stop("SIGKILL");
  expect(await refusal(3, "trust lock-out 2 --force")).toContain("only 1 of 3 voters");
  expect(await ok(4, `join ${await invite(2, " --replace 1")} ${flags(4)}`)).toStartWith("Node 1 ");
  await start(4);
  await ok(4, "brokers safe-to-stop 3 --wait");
});

test("commands on a stopped node's machine reach the members that have joined after it", async () => {
  using receiver = startReceiver();
  await ok(4, `notifications set --webhook ${receiver.url} --delay 2s`);
  await ok(4, "brokers safe-to-stop 2 --wait");
  await running.get(2).stop();
  const { findings } = JSON.parse((await odradekIn(home(2), "status", "--json")).stdout);
  expect(findings).toContainEqual(expect.objectContaining({ code: "node-down", nodes: [2] }));
  expect(await ok(2, `topics --list --command-config ${config(2, "commands.properties")}`)).toContain("orders");
  const readFirst = "console-consumer --topic orders --partition 0 --offset 0 --max-messages 1";
  expect(await ok(2, readFirst)).toBe("1\n");
  await until(() => receiver.news().join().includes("+node-down:2"));
  await ok(4, "notifications off");
  await start(2);
  await ok(4, "brokers safe-to-stop 3 --wait");
});

longOnly(test)(
  "a node that has missed a new CA and new members returns, and a removed node is locked out",
  async () => {
    await running.get(3).stop();
    await ok(5, `join ${await invite(2)} ${flags(5)}`);
    await start(5);
    await ok(2, "trust replace-ca");
    expect((await odradekIn(home(2), "trust", "replace-ca", "--finish")).stderr).toContain("Node 3 is down");
    const ca = await ok(2, "trust ca");
    await start(3);
    await until(() => fs.readFileSync(config(3, "certificates/server.pem"), "utf8").endsWith(ca));
    await listed(3, /running/g, 4);
    const removal = ok(3, "brokers remove 2 --wait");
    await listed(3, /Node 4 .*voter/g, 1);
    await running.get(2).stop();
    expect(await removal).toContain("The key of node 2 is locked out.");
    expect(await ok(5, "get-offsets --topic orders")).toBe("orders:0:1\n");
  },
);

longOnly(test)("a node whose metadata has lost a change writes its own copy back", async () => {
  await running.get(3).stop();
  const file = config(3, "certificates/trust.json");
  const state = JSON.parse(fs.readFileSync(file, "utf8"));
  fs.writeFileSync(file, JSON.stringify({ ...state, version: state.version + 1, lastNodeId: 40 }));
  await start(3);
  await until(() => JSON.parse(fs.readFileSync(config(5, "certificates/trust.json"), "utf8")).lastNodeId === 40);
});

test("in another cluster, a token that accepts the loss of an only replica lets it start empty", async () => {
  await ok(6, `init ${flags(6)}`);
  await start(6);
  await ok(7, `join ${await invite(6)} ${flags(7)}`);
  await start(7);
  await ok(6, "topics --create --topic lone --replica-assignment 2");
  await running.get(7).stop();
  expect(await refusal(8, `join ${await invite(6, " --replace 2")} ${flags(8)}`)).toContain("--accept-data-loss");
  await ok(8, `join ${await invite(6, " --replace 2 --accept-data-loss")} ${flags(8)}`);
  await start(8);
  expect(await ok(6, "get-offsets --topic lone")).toBe("lone:0:0\n");
});
