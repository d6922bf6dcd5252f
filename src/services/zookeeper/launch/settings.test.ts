import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { parseStatic } from "../../../broker/config/static.ts";
import { ConfigError } from "../../../common/files/config-error.ts";
import { controllerSettings } from "./controller-settings.ts";
import { readZooKeeperFile } from "./settings.ts";

function read(text: string, myid?: string, environment = {}) {
  const files = { "/w/zoo.cfg": text, "/w/z/myid": myid };
  const readFile = (path: string) => {
    if (files[path] === undefined) throw new ConfigError(`There is no file ${path}.`);
    return Buffer.from(files[path]);
  };
  return readZooKeeperFile("zoo.cfg", [], { workingDirectory: "/w", readFile, environment });
}

async function controller(text: string, myid?: string) {
  const file = await controllerSettings(read(text, myid), { hostName: async () => "this.example" });
  const { listeners, notes } = parseStatic({ file, workingDirectory: "/w" });
  return {
    bound: listeners.map(({ host, port }) => `${host}:${port}`),
    voters: file.get("controller.quorum.voters"),
    notes,
  };
}

test.each(["config/zookeeper.properties", "conf/zoo.cfg"])("%s binds only loopback, without warnings", async (path) => {
  const text = readFileSync(new URL(`../../../../${path}`, import.meta.url), "utf8");
  expect(read(text)).toMatchObject({ client: { host: "localhost", port: 2181 }, dataDir: "/w/zookeeper-data" });
  expect(await controller(text)).toEqual({ bound: ["localhost:2888"], voters: "1000001000@localhost:2888", notes: [] });
});

test("a controller on every interface is advertised by the host name; unknown keys are reported", async () => {
  const { bound, voters, notes } = await controller("dataDir=z\nclientPort=2182\nadmin.enableServer=false\ntickTme=1");
  expect([bound, voters]).toEqual([[":2889"], "1000001000@this.example:2889"]);
  expect(notes).toEqual([expect.stringContaining("Ignoring unknown setting tickTme")]);
});

test("server.N lines give the voters and the client port", async () => {
  const text =
    "dataDir=z\ntickTime=500\nserver.1=a:1:2;5\nserver.2=0.0.0.0:3:4:participant;[::1]:6\nserver.3=[::2]:7:8";
  expect(read(text, "2\n")).toMatchObject({ client: { host: "::1", port: 6 }, server: { tickTimeMs: 500 } });
  expect(await controller(text, "2")).toMatchObject({
    bound: ["0.0.0.0:3"],
    voters: "1000000002@this.example:3,1000000001@a:1,1000000003@[::2]:7",
  });
});

test.each([
  ["dataDir=", "dataDir is not set"],
  ["clientPort=http", "Invalid value http for clientPort"],
  ["tickTime=0", "Invalid value 0 for tickTime"],
  ["server.1=a:1", "expected HOST:PORT:PORT"],
  ["server.1=a:1:2:observer", "Observers are not supported"],
  ["server.x=a:1:2", "the number of server.x"],
  ["server.2=a:1:2", "/w/z/myid must hold the number of one of the server.N lines: 2"],
  ["server.1=a:1:2;3", "clientPort is 2181, but server.1 has the client port 3"],
  ["server.1=a:1:2\ndataDir=other", "There is no file /w/other/myid"],
  ["server.1=a:1:2\nlisteners=CONTROLLER://:5", "listeners and advertised.listeners cannot be set"],
  ["listeners=CONTROLLER://:0", "with a fixed port"],
  ["enforce.auth.enabled=true", "enforce.auth.enabled is not supported"],
  ["enforce.auth.enable=true", "enforce.auth.enable is not supported"],
  ["sslquorum=true", "sslquorum is not supported"],
  ["quorum.auth.serverRequireSasl=true", "on line 3"],
  ["clientPortAdress=127.0.0.1", "did you mean clientPortAddress?"],
  ["log.dirs=/k", "log.dirs does not belong in ZooKeeper's file"],
  ["authorizer.class.nam=x", "did you mean authorizer.class.name"],
])("%j is refused", async (lines, message) => {
  await expect(controller(`dataDir=z\nclientPort=2181\n${lines}`, "1")).rejects.toThrow(message);
});

test.each([
  ["KAFKA_OPTS", "zookeeper.sessionRequireClientSASLAuth=true"],
  ["SERVER_JVMFLAGS", "zookeeper.enforce.auth.enabled=true"],
  ["SERVER_JVMFLAGS", "zookeeper.DigestAuthenticationProvider.enabled=false"],
])("security that %s asks for is not ignored", (variable, property) => {
  const withOption = (option: string) => () =>
    read("dataDir=z\nclientPort=2181", "", { [variable]: `-Xmx1g ${option}` });
  expect(withOption(`-D${property}`)).toThrow(`-D${property.split("=")[0]} is not supported`);
  expect(withOption("-Dzookeeper.sslQuorum=false -Dzookeeper.log.dir=logs")).not.toThrow();
});

test.each([
  "secureClientPort=2281",
  "authProvider.1=org.example.Provider",
  "requireClientAuthScheme=sasl",
  "DigestAuthenticationProvider.superDigest=root:x",
  "skipACL=yes",
  "ssl.keyStore.location=k.jks",
])("%s keeps no client out, and is turned off", (line) => {
  const warnings = [expect.stringContaining(`Turned off ZooKeeper's ${line.split("=")[0]}:`)];
  expect(read(`dataDir=z\nclientPort=2181\n${line}`).warnings).toEqual(warnings);
  expect(read("dataDir=z\nclientPort=2181", "", { KAFKA_OPTS: `-Dzookeeper.${line}` }).warnings).toEqual(warnings);
  expect(() => read(`dataDir=z\n${line}`)).toThrow("clientPort is not set");
});

test("the four-letter words may come from a JVM flag, and the file wins", () => {
  const environment = { KAFKA_OPTS: "-Dzookeeper.4lw.commands.whitelist=ruok,srvr" };
  const words = (line: string) => read(`dataDir=z\nclientPort=2181\n${line}`, "", environment).server.fourLetterWords;
  expect([words(""), words("4lw.commands.whitelist=mntr")]).toEqual([["ruok", "srvr"], ["mntr"]]);
});

test("a JAAS file gets a warning only if it has a section for ZooKeeper", () => {
  const environment = { SERVER_JVMFLAGS: "-Djava.security.auth.login.config=z/myid" };
  const withSection = (name: string) => () =>
    read("dataDir=z\nclientPort=2181", `${name} { a.B required; };`, environment);
  expect(withSection("Server")().warnings).toEqual([expect.stringContaining("the section Server")]);
  expect(withSection("KafkaServer")().warnings).toEqual([]);
});
