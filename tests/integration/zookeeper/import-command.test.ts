/** `odradek import-zookeeper` as a command. An endpoint that no broker has joined stands in for the old ZooKeeper. */
import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { readdirSync, readFileSync } from "node:fs";
import { runCommand } from "../../../src/cli/testing/run.ts";
import { parsePropertiesFile } from "../../../src/common/files/properties-file.ts";
import { Machine } from "./machine.ts";

setDefaultTimeout(120_000);

let machine: Machine;
afterEach(() => machine.dispose());

/** Resolves with a function that imports one of the brokers. */
async function oldCluster(brokerIds, znodes = {}, settings = []) {
  machine = new Machine();
  const { port, lines } = await Machine.standalone();
  await machine.endpoint("zookeeper", lines).ready();
  const session = await machine.session(port);
  const tree = {
    "/cluster/id": { id: "4L6g3nShT-eMCtK--X86sw" },
    "/brokers/topics/t": { partitions: { 0: brokerIds } },
    ...znodes,
  };
  for (const [path, data] of Object.entries(tree)) {
    const segments = path.split("/");
    for (let n = 2; n < segments.length; n++) await session.create(segments.slice(0, n).join("/"));
    expect(await session.create(path, data)).toBe("OK");
  }
  for (const id of brokerIds) {
    machine.write(`${id}/meta.properties`, `version=0\nbroker.id=${id}\n`);
    machine.write(
      `${id}.properties`,
      [`zookeeper.connect=localhost:${port}`, `log.dirs=${id}`, ...settings].join("\n"),
    );
  }
  return (id, ...args) => runCommand("import-zookeeper", [`${id}.properties`, ...args], { cwd: machine.folder.path });
}

test("--execute changes nothing if a client would gain access, unless that is accepted", async () => {
  const acl = { principal: "User:a", permissionType: "Allow", operation: "Read", host: "127.0.0.0/8" };
  const importer = await oldCluster([1], { "/kafka-acl/Topic/t": { version: 1, acls: [acl] } }, [
    "authorizer.class.name=kafka.security.authorizer.AclAuthorizer",
  ]);
  const stdout = expect.stringContaining("ALLOW User:a READ on TOPIC t from 127.0.0.0/8");
  expect(await importer(1)).toMatchObject({ exitCode: 0, stdout });
  const stderr = expect.stringContaining("--accept-new-access");
  expect(await importer(1, "--execute")).toMatchObject({ exitCode: 1, stdout, stderr });
  expect(readdirSync(`${machine.folder.path}/1`)).toEqual(["meta.properties"]);
  expect((await importer(1, "--execute", "--accept-new-access")).stdout).toContain("Broker 1 is imported");
});

test("machines that each name only themselves in --controllers do not become three clusters", async () => {
  const importer = await oldCluster([1, 2, 3]);
  const naming = (id) => ["--controllers", `${id}@kafka${id}:9093`, "--execute"];
  expect((await importer(1, ...naming(1))).exitCode).toBe(0);
  for (const id of [2, 3]) expect((await importer(id, ...naming(id))).stderr).toContain("names only this broker");

  // Any broker can still be the only controller.
  const { stdout } = await importer(1, ...naming(2), "--output", "other.properties");
  const [, fingerprint] = /--fingerprint (\w+)/.exec(stdout);
  expect((await importer(2, ...naming(2), "--fingerprint", fingerprint)).exitCode).toBe(0);
});

test("a password outside ASCII stays the one that Kafka has read", async () => {
  const name = "listener.name.sasl_plaintext.plain.sasl.jaas.config";
  const importer = await oldCluster([1], {}, [
    "listeners=PLAINTEXT://localhost:9092,SASL_PLAINTEXT://localhost:9094",
    "sasl.enabled.mechanisms=PLAIN",
    `${name}=org.apache.kafka.common.security.plain.PlainLoginModule required user_a="ä" user_b="\\u00E4";`,
  ]);
  expect((await importer(1, "--execute")).stdout).toContain(`That applies to: ${name}`);
  const { settings } = parsePropertiesFile(readFileSync(`${machine.folder.path}/1.kraft.properties`));
  expect(settings.get(name)).toEndWith('user_a="Ã¤" user_b="ä";');
});
