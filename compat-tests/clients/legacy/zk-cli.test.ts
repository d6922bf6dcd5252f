/** zkCli.sh against the real one, and `--zookeeper`, both on a real ZooKeeper. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { join } from "node:path";
import { runCommand, startCommand } from "../../../src/cli/testing/run.ts";
import { type Broker, startOdradek } from "../../../tests/harness/brokers.ts";
import { java } from "../../../tests/harness/java.ts";
import { available, jars, root } from "../../../tests/harness/place.ts";
import { freePorts } from "../../../tests/harness/ports.ts";
import { run } from "../../../tests/harness/process.ts";
import { until } from "../../../tests/harness/wait.ts";
import { commands, type Ensemble, JARS, startEnsemble } from "../../apache/zookeeper/servers.ts";

const have = available("Java with ZooKeeper", jars(JARS) !== null);

const session = `create /zk_test my_data
create /zk_test again
get /zk_test
get -s /zk_test
set /zk_test junk
set -s -v 1 /zk_test "two words"
get -b /zk_test
set -b /zk_test YmFzZTY0
get /zk_test
set -v 7 /zk_test x
stat /zk_test
stat /none
get /none
ls /none
create /a/b c
create /zk_test/b
create /zk_test/b/c żółć
get /zk_test/b
get /zk_test/b/c
create -s /zk_test/s- 'q r'
create -s /zk_test/ x
create -e /zk_test/e x
create /zk_test/e/f x
create -c /container
create -c -e /container2
ls -s /zk_test
ls -R /zk_test
getAllChildrenNumber /zk_test
delete /zk_test
delete -v 5 /zk_test/b/c
delete /zk_test/b/c
stat -w /w
create /w 1
get -w /w
set /w ""
ls -w /
create /d x digest:u:Jq7wMyA/w2Vd5WIDAKdu4OIIFEQ=:cdrwa
get /d
addauth digest u:p
get /d
getAcl /d
setAcl -s /w world:anyone:r,auth::ca
getAcl -s /w
set /w 3
removewatches /w
get nope
get /a/
get //a
get /a/../b
deleteall /zk_test
deleteall /zk_test
printwatches
printwatches off

redo 2
history
sync /
ls /
get /none
`;

/** Zxids, times and session ids differ between two runs; the real client also shows the zxid of an event. */
function comparable({ exitCode, stdout, stderr }: { exitCode: number | null; stdout: string; stderr: string }) {
  const events = /\nWATCHER::\n\n(WatchedEvent .*?)(?: zxid: -?\d+)?\n/g;
  const text = stdout
    .replace(events, "")
    .replace(/^(Connecting to|JLine support).*\n/gm, "")
    .replace(/Zxid = 0x[\da-f]+$/gm, "Zxid = ZXID")
    .replace(/time = \w{3} \w{3} \d\d \d\d:\d\d:\d\d \S+ \d{4}$/gm, "time = DATE");
  const errors = stderr.replace(/^SLF4J.*\n/gm, "");
  return { exitCode, text, errors, events: Array.from(stdout.matchAll(events), (match) => match[1]) };
}

describe.skipIf(!have)("on ZooKeeper 3.9", () => {
  let ensemble: Ensemble;
  let broker: Broker;
  let server: string;
  const zkCli = (...args: string[]) => runCommand("zkCli.sh", ["-server", server, ...args]);
  beforeAll(async () => {
    [ensemble, broker] = await Promise.all([startEnsemble(commands.apache(), 1), startOdradek()]);
    server = `127.0.0.1:${ensemble.servers[0].port}`;
    const endpoints = ["SECURE://127.0.0.1:1", `OPEN://${broker.bootstrap}`];
    const registration = JSON.stringify({
      endpoints,
      listener_security_protocol_map: { SECURE: "SSL", OPEN: "PLAINTEXT" },
    });
    for (const path of ["/theirs", "/ours", "/kafka", "/kafka/brokers", "/kafka/brokers/ids"])
      await zkCli("create", path);
    await zkCli("create", "/kafka/brokers/ids/1", registration);
  }, 180_000);
  afterAll(() => Promise.all([ensemble.dispose(), broker.dispose()]));

  const real = (args: string[], input = "") => {
    const flags = ["-Dfile.encoding=UTF-8", "-Dstdout.encoding=UTF-8"];
    return run([...java("org.apache.zookeeper.ZooKeeperMain", { set: JARS, flags }), ...args], { input });
  };

  test("a piped session prints what the real client prints", async () => {
    const theirs = await real(["-server", `${server}/theirs`], session);
    const ours = await run([join(root, "bin/zkCli.sh"), "-server", `${server}/ours`], { input: session });
    expect(comparable(ours)).toEqual(comparable(theirs));
    expect(comparable(ours).events).toHaveLength(4);
  });

  test.each([["ls -R /kafka"], ["get /none"]])("one command: %s", async (line) => {
    const theirs = comparable(await real(["-server", server, ...line.split(" ")]));
    expect(comparable(await zkCli(...line.split(" ")))).toEqual(theirs);
    expect(comparable(await runCommand("zookeeper-shell.sh", [server, ...line.split(" ")]))).toEqual(theirs);
  });

  test("a piped command that failed before the last one fails odradek zk-cli, and not the real client", async () => {
    const input = "create /none/child\nls /\n";
    const exitCode = async (word: string) => (await runCommand(word, ["-server", server], { stdin: input })).exitCode;
    expect(await exitCode("zkCli.sh")).toBe((await real(["-server", server], input)).exitCode);
    expect(await exitCode("zk-cli")).toBe(1);
  });

  test("mistakes do not end a session, and old commands work", async () => {
    const stdin =
      "foo\nget\ndelete -v x /a\ncreate /old x world:anyone:rz\ncreate /old\nset -b /old !\nls2 /old\nrmr /old\nls /old\nclose\nls /\n";
    const { stdout, stderr } = await runCommand("zookeeper-shell.sh", [server], { stdin });
    expect(stdout).toContain("[]\ncZxid = ");
    expect(stderr.split("\n").filter((line) => !line.startsWith("\t"))).toEqual([
      ...[
        "ZooKeeper -server host:port cmd args",
        "Command not found: foo",
        "get [-s] [-w] [-b] path",
        "Invalid version: x",
      ],
      ...[
        "Unknown perm type: z",
        "Created /old",
        "The data is not valid base64",
        "Node does not exist: /old",
        "Not connected",
        "",
      ],
    ]);
  });

  test("a terminal has a prompt, completes paths, and shows events while it waits", async () => {
    let screen = "";
    const terminal = {
      cols: 120,
      rows: 40,
      data: (_: unknown, bytes: Uint8Array) => {
        screen += Buffer.from(bytes);
      },
    };
    const child = Bun.spawn([join(root, "bin/zkCli.sh"), "-server", server], { terminal, timeout: 60_000 });
    const shows = async (text: string) => {
      await until(() => screen.includes(text) || child.exitCode !== null || child.signalCode !== null, 10);
      expect(screen).toContain(text);
    };
    await shows(`[zk: ${server}(CONNECTED) 0] `);
    child.terminal?.write("get -w /kaf");
    await shows("/kaf");
    child.terminal?.write("\t");
    await shows("/kafka");
    child.terminal?.write("\r");
    await shows("(CONNECTED) 1] ");
    await zkCli("set", "/kafka", "x");
    await shows("type:NodeDataChanged path:/kafka");
    child.terminal?.write("quit\r");
    expect(await child.exited).toBe(0);
  });

  test("--zookeeper finds the brokers, and old tutorials' commands work", async () => {
    const script = async (name: string, line: string) => {
      const { stdout, stderr } = await runCommand(`kafka-${name}.sh`, [
        "--zookeeper",
        `${server}/kafka`,
        ...line.split(" "),
      ]);
      return stdout + stderr;
    };
    expect(await script("topics", "--create --topic hello --partitions 2 --replication-factor 1")).toBe(
      "Created topic hello.\n",
    );
    expect(await script("topics", "--alter --topic hello --config retention.ms=86400000")).toBe(
      "Updated config for topic hello.\n",
    );
    expect(await script("configs", "--describe --entity-type topics --entity-name hello")).toContain(
      "retention.ms=86400000",
    );
    await script("topics", "--alter --topic hello --delete-config retention.ms");
    expect(await script("topics", "--describe --topic hello")).not.toContain("retention.ms");
    const produce = (topic: string, stdin: string) =>
      runCommand(
        "kafka-console-producer.sh",
        ["--broker-list", broker.bootstrap, "--topic", topic, "--property", "parse.key=true"],
        { stdin },
      );
    await produce("hello", "a\t1\nd\t2\n");
    const read = await script("console-consumer", "--topic hello --from-beginning --max-messages 2");
    expect(read.split("\n").sort()).toEqual(["", "1", "2", "Processed a total of 2 messages"]);
    expect(await script("topics", "--list")).toBe("hello\n"); // no __consumer_offsets: there was no group
    const args = ["--zookeeper", `${server}/kafka`, "--topic", "later", "--from-beginning", "--max-messages", "1"];
    const waiting = startCommand("kafka-console-consumer.sh", args);
    await produce("later", "k\tv\n");
    expect((await waiting.finished).stdout).toBe("v\n");
    expect(await script("topics", "--delete --topic hello")).toBe("Topic hello is marked for deletion.\n");
  });

  test("--zookeeper says why it finds no broker", async () => {
    const [closed] = await freePorts(1);
    const errorOf = async (address: string) => (await runCommand("topics", ["--list", "--zookeeper", address])).stderr;
    expect(await errorOf(server)).toContain(`No broker is registered at ${server}`);
    expect(await errorOf("host:port")).toContain('Invalid server "host:port"');
    expect(await errorOf(`127.0.0.1:${closed}`)).toContain("is zookeeper-server-start.sh running?");
    for (const address of [server, `127.0.0.1:${closed}`])
      expect(await errorOf(address)).toContain("needs --bootstrap-server");
  });
});
