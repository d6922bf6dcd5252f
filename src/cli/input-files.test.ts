/** The files that commands read, as people save them, against a node in this process that requires SASL. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { lineLogger } from "../common/runtime/logger.ts";
import { machinePorts } from "../common/runtime/ports.ts";
import { type Broker, startBroker } from "../node/broker.ts";
import { loadSettings, readConfigFile, settingsHost } from "./frame/node-settings.ts";
import { runCommand } from "./testing/run.ts";

const cwd = mkdtempSync(join(tmpdir(), "odradek-files-"));
const machine = machinePorts((clock) => lineLogger("silent", clock, () => {}));
const PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule required";
const client = `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=${PLAIN} username=zoe password="größe";\n`;
const utf16 = (text: string) => Buffer.from(`\ufeff${text}`, "utf16le");
let broker: Broker;
let address = "";

function save(name: string, content: string | Buffer): string {
  writeFileSync(join(cwd, name), content);
  return name;
}

function serverSettings(text: string) {
  const host = settingsHost(machine.disk, cwd, {});
  return loadSettings({ file: readConfigFile(save("server.properties", text), host) }, host);
}

function run(line: string, config = "client", stdin = "") {
  const [word, ...args] = line.split(" ");
  return runCommand(word, [...args, "--bootstrap-server", address, "--command-config", config], { cwd, stdin });
}

const committed = async (group: string) =>
  (await run(`consumer-groups --reset-offsets --group ${group} --all-topics --to-current --export`)).stdout.trim();

beforeAll(async () => {
  const config = serverSettings(`listeners=SASL_PLAINTEXT://127.0.0.1:0
    security.inter.broker.protocol=SASL_PLAINTEXT
    sasl.enabled.mechanisms=PLAIN
    sasl.mechanism.inter.broker.protocol=PLAIN
    listener.name.sasl_plaintext.plain.sasl.jaas.config=${PLAIN} username=zoe password="größe" user_zoe="größe";
    offsets.topic.num.partitions=1
    log.dirs=data`);
  broker = await startBroker({ config, ports: machine, clusterId: null, onFatal: (error) => expect(error).toBeNull() });
  address = `127.0.0.1:${broker.listeners.broker[0].port}`;
  save("client", client);
  expect((await run("console-producer --topic bills --sync", "client", "a\nb\nc\n")).exitCode).toBe(0);
});

afterAll(async () => {
  await broker?.stop();
  rmSync(cwd, { recursive: true, force: true });
});

test.each([
  ["UTF-8", client],
  ["UTF-8 with a byte order mark", `\ufeff${client}`],
  ["UTF-16 with CRLF", utf16(client.replaceAll("\n", "\r\n"))],
  ["Latin-1", Buffer.from(client, "latin1")],
])("a client file in %s logs in", async (_, content) => {
  expect(await run("topics --list --topic bills", save("saved", content))).toEqual({
    exitCode: 0,
    stdout: "bills\n",
    stderr: "",
  });
});

test.each(["topics --list", "kafka-consumer-groups.sh --list", "console-consumer --topic bills"])(
  "%s refuses a misspelled security setting",
  async (line) => {
    const { exitCode, stderr } = await run(line, save("typo", `# login\n${client.replace("protocol", "protokol")}`));
    expect([exitCode, stderr]).toEqual([1, expect.stringContaining("See security.protokol on line 2 of typo.")]);
  },
);

test("an invalid value, an empty file and a key that nothing reads are reported", async () => {
  const quoted = await run("topics --list", save("quoted", `${client}request.timeout.ms="9000"`));
  expect([quoted.exitCode, quoted.stderr]).toEqual([1, expect.stringContaining("on line 4 of quoted.")]);
  const produce = async (reader: string) =>
    (await run(`console-producer --topic bills --reader-config ${save("reader", reader)}`)).stderr;
  expect(await produce("")).toBe("WARN reader has no settings.\n");
  expect(await produce("parse.kye=true")).toBe("WARN reader: Ignoring unknown setting parse.kye on line 1.\n");
});

test("a command that does not use the schema registry accepts its settings in the same file", async () => {
  const registry = "schema.registry.url=https://r\nbasic.auth.user.info=a:b\nschema.registry.ssl.truststore.type=PEM";
  const { exitCode, stderr } = await run("topics --list", save("both", client + registry));
  expect([exitCode, stderr]).toEqual([0, ""]);
});

test.each(["zkCli.sh -server", "topics --list --zookeeper"])("%s refuses the JVM flag for TLS", async (line) => {
  const [word, ...args] = line.split(" ");
  const env = { CLIENT_JVMFLAGS: "-Dzookeeper.client.secure=true" };
  const { exitCode, stderr } = await runCommand(word, [...args, address], { env });
  expect([exitCode, stderr]).toEqual([1, expect.stringContaining("-Dzookeeper.client.secure")]);
});

test("a server's file is named with the line of an error, an unknown key or a replaced value", () => {
  expect(() => serverSettings("log.dirs=other\n\nnum.partitions=many")).toThrow("See num.partitions on line 3.");
  expect(serverSettings("log.dirs=a\nnum.partition=2\nlog.dirs=b").notes).toEqual(
    expect.arrayContaining([
      expect.stringMatching(/server.properties: Line 3 replaces the value of log.dirs on line 1/),
      expect.stringMatching(/See num.partition on line 2 of .*server.properties/),
    ]),
  );
});

test("a JSON file may be UTF-16, and its errors and unknown fields name their line", async () => {
  const remove = (entry: string) =>
    run(
      `delete-records --offset-json-file ${save("r.json", utf16(`{"partitions": [\n{"topic": "bills",\n${entry}}]}`))}`,
    );
  expect(await remove('"partition": 0, "offset": 0, "note": 1')).toMatchObject({
    exitCode: 0,
    stderr: expect.stringContaining('r.json, line 3: Entry 1 of "partitions" has the unknown field "note"'),
  });
  expect((await remove('"partition": "0", "offset": 0')).stderr).toContain("r.json, line 3: Entry 1");
  expect((await remove('"partition": 0 "offset": 0')).stderr).toContain("r.json: Line 3 is not valid JSON");
});

test("an offset with a thousands separator changes nothing, and fails the script too", async () => {
  save("plan.csv", "bills,0,2\nbills,0,1,000\n");
  const { exitCode, stderr } = await run(
    "kafka-consumer-groups.sh --reset-offsets --group n --from-file plan.csv --execute",
  );
  expect([exitCode, stderr, await committed("n")]).toEqual([1, expect.stringContaining("plan.csv: Line 2"), ""]);
});

test("a group that fails does not stop the others, and lines of other groups are reported", async () => {
  save("plan.csv", "a,gone,0,1\nb,bills,0,2\nc,bills,0,1\n");
  const { exitCode, stderr } = await run(
    "consumer-groups --reset-offsets --group a --group b --from-file plan.csv --execute",
  );
  expect(stderr).toMatch(/Skipping line 3: the group "c".*offsets of group a failed: .*gone-0.*line 1 of plan.csv/s);
  expect([exitCode, await committed("b")]).toEqual([1, "bills,0,2"]);
});

test("a group whose name is a formula is exported as text and restored", async () => {
  const reset = "consumer-groups --reset-offsets --group =7*6 --group plain";
  const { stdout } = await run(`${reset} --topic bills --to-offset 1 --export`);
  expect(stdout).toContain(`"'=7*6",bills,0,1\n`);
  expect((await run(`${reset} --from-file ${save("plan.csv", stdout)} --execute`)).exitCode).toBe(0);
  expect(await committed("=7*6")).toBe("bills,0,1");
});

test("the producer says where it stopped reading", async () => {
  const { exitCode, stderr } = await run(
    "console-producer --topic keyed --property parse.key=true",
    "client",
    "k\tv\nv\nk\tv\n",
  );
  expect([exitCode, stderr]).toEqual([1, expect.stringContaining("Stopped at line 2: later lines were not sent.")]);
});
