/**
 * Every declared extension goes through the real Apache Kafka: its metadata snapshots, retention and compaction. The
 * last test fails for a declaration that no state of the others has.
 */
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { appendFileSync, readdirSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { writeJoined } from "../../../src/broker/identity/joined.ts";
import { partitionOf } from "../../../src/broker/metadata/image.ts";
import { committedOffsets } from "../../../src/client/admin/groups.ts";
import { parseProperties } from "../../../src/common/files/properties.ts";
import {
  IMPORT_MANIFEST_FILE,
  IMPORT_ORIGINAL_FILE,
  JOINED_FILE,
  USERS_PENDING_FILE,
} from "../../../storage/files/own-files.ts";
import { AUTHORIZER } from "../../../tests/harness/apply.ts";
import { startCluster } from "../../../tests/harness/cluster.ts";
import { launch } from "../../../tests/harness/launch.ts";
import { ERRORS_OF } from "../../../tests/harness/node-checks.ts";
import { outputIn } from "../../../tests/harness/node-process.ts";
import { apacheAvailable, temporary } from "../../../tests/harness/place.ts";
import { consecutivePorts } from "../../../tests/harness/ports.ts";
import { newTopic, readPartition, valuesOf, write } from "../../../tests/harness/topics.ts";
import { until } from "../../../tests/harness/wait.ts";
import { appendAndLosePower, segmentOf } from "../directory/power-loss.ts";
import { imageIn, metadataFiles, ports, storedExtensions } from "./inventory.ts";
import { clientOf, command, covered, hurried, prepare, retainAndCompact, throughApache } from "./round-trip.ts";
import {
  addContents,
  addMirror,
  addSettings,
  addTransaction,
  flipByte,
  initProducer,
  interruptRepairs,
  interruptRestore,
} from "./states.ts";

setDefaultTimeout(600_000);

const hundred = Array.from({ length: 100 }, (_, n) => `record ${n}.`);

/** A single node. Each topic has a hundred records in ten batches. */
async function nodeWith(topics, ...expectedErrors) {
  const cluster = await startCluster({ nodes: 1, settings: hurried });
  cluster.expectErrors(...expectedErrors);
  using client = await clientOf(cluster);
  await prepare(client);
  for (const topic of topics) {
    await newTopic(client, topic);
    for (let n = 0; n < 100; n += 10) await write(client, topic, hundred.slice(n, n + 10));
  }
  return Object.assign(cluster.node(1), { [Symbol.asyncDispose]: () => cluster.dispose() });
}

const clusterSettings = {
  ...hurried,
  "authorizer.class.name": AUTHORIZER,
  "super.users": "User:ANONYMOUS",
  "offsets.topic.replication.factor": "1",
  "transaction.state.log.replication.factor": "1",
  "transaction.state.log.min.isr": "1",
};

describe.skipIf(!apacheAvailable())("a round trip through Apache Kafka", () => {
  test("of the controller leaves equal metadata on it, on a bystander, and on a node that took its snapshot", async () => {
    await using source = await startCluster({ nodes: 1 });
    await using cluster = await startCluster({
      nodes: 3,
      dynamicQuorum: true,
      late: [2, 3],
      settings: clusterSettings,
    });
    const [node, bystander, newcomer] = cluster.nodes;
    writeFileSync(`${node.directory}/.LOCK`, ""); // as on a file system that ignores case
    await node.restart();
    rmSync(`${node.directory}/.LOCK`);
    using client = await clientOf(node);
    await prepare(client);
    await addSettings(node, client);
    await addContents(client);
    await addMirror(node, client, source.node(1));
    await interruptRestore(node, client);
    const producer = await addTransaction(node, client);
    const contents = async () => [
      await readPartition(client, "connectors"),
      await valuesOf(client, "payments"),
      await committedOffsets(client, "group"),
    ];
    const before = await contents();
    await bystander.start();
    await command(node, "topics --create --topic pair --replica-assignment 1:2 --config min.insync.replicas=2");
    await write(client, "pair", ["replicated"]);
    await bystander.stop();
    await node.stop();
    expect(partitionOf(imageIn(node.directory), "pair", 0).formerIsr).toContain(2);

    node.configure({ "metadata.log.segment.ms": "2000", "metadata.max.retention.bytes": "1" });
    await throughApache(node, async (apache) => {
      await bystander.start();
      expect(await contents()).toEqual(before);
      expect((await initProducer(apache, producer)).producerEpoch).toBe(producer.producerEpoch + 1);
      for (const topic of ["validated", "copied"]) await write(apache, topic, ["from Apache"]);
      await command(node, "configs --alter --topic validated --add-config retention.ms=86400000");
      await command(node, "topics --delete --topic recreated");
      await command(node, "topics --create --topic recreated --replica-assignment 1");
      await until(() => Number.parseInt(metadataFiles(node.directory, ".log")[0], 10) > 0, 500);
      await newcomer.start();
      expect(Number.parseInt(metadataFiles(newcomer.directory, ".log")[0], 10)).toBeGreaterThan(0);
      expect(imageIn(newcomer.directory).configs.get("2:connectors").values.get("odradek.owner")).toBe("connect");
    });

    await node.start("odradek");
    expect(await contents()).toEqual(before);
    expect(await valuesOf(client, "pair")).toEqual(["replicated"]);
    expect(await write(client, "validated", ["no schema"]).catch(({ error }) => error)).toBe("INVALID_RECORD");
    expect(await write(client, "copied", ["read-only"]).catch(({ error }) => error)).toBe("POLICY_VIOLATION");
    expect(await write(client, "recreated", ["no schema"])).toBe(0);
    await until(() => command(node, "mirror describe dr").catch(String), {
      holds: (text) => /diverged|recreated/.test(text),
      intervalMs: 500,
    });
    await command(node, "mirror failover dr");
    await write(client, "copied", ["writable"]);
    expect(await valuesOf(client, "copied")).toEqual(["from the source", "from Apache", "writable"]);
    const stateOf = ({ directory }) => {
      const { configs, acls, topicsById, brokers } = imageIn(directory);
      return [configs, acls, topicsById, brokers].map((each) => new Map(each));
    };
    await until(() => cluster.nodes.map(stateOf), {
      holds: ([first, ...others]) => others.every((each) => Bun.deepEquals(each, first)),
      intervalMs: 500,
    });
  });

  test("keeps set-aside records below the log's start, and the files of unfinished repairs", async () => {
    await using node = await nodeWith(["diverged", "replaced", "moved"], ERRORS_OF.lostRecords);
    await node.stop();
    await interruptRepairs(node.directory);
    await writeJoined(ports.disk, [node.directory], { clusterId: "cluster", nodeId: 1 });
    for (const name of [IMPORT_MANIFEST_FILE, IMPORT_ORIGINAL_FILE, USERS_PENDING_FILE])
      writeFileSync(`${node.directory}/${name}`, name);
    await throughApache(node, async (apache) => {
      await write(apache, "diverged", ["later"]);
      const partitions = [{ topic: "diverged", partition: 0, offset: 101 }];
      writeFileSync(`${node.file}.json`, JSON.stringify({ version: 1, partitions }));
      await write(apache, "diverged", ["last"]);
      await command(node, `delete-records --offset-json-file ${node.file}.json`);
      await node.restart(); // Apache Kafka applies the log start offset to stray logs when it loads them
    });

    rmSync(`${node.directory}/${JOINED_FILE}`); // this node has a controller, which that mark forbids
    await node.start("odradek");
    using client = await clientOf(node);
    expect(await valuesOf(client, "moved")).toEqual(hundred);
    await retainAndCompact(client);
    // Apache Kafka has led with the empty copy, so the former files of "replaced" are now set aside too.
    await until(() => node.output.includes("replaced-0: The replica is repaired"));
    await node.stop();
    const printed = (await outputIn(`${node.directory}/..`, "recover", "--print", node.directory)).split("\n");
    for (const topic of ["diverged", "replaced"]) {
      const records = printed.filter((line) => line.includes(`"${topic}"`)).map((line) => JSON.parse(line));
      expect(new Set(records.map(({ value }) => atob(value)))).toEqual(new Set(hundred));
    }
  });

  test("keeps the records behind a corrupt batch", async () => {
    await using node = await nodeWith(["corrupt"], ERRORS_OF.corruption);
    await node.stop();
    flipByte(segmentOf(node.directory, "corrupt"), (bytes) => bytes.indexOf("record 55."));
    rmSync(`${node.directory}/.kafka_cleanshutdown`);
    await node.start();
    await until(() => node.output.includes("Loaded the log around its corrupt batches"));
    await node.stop();
    await throughApache(node, async (apache) => expect(await write(apache, "corrupt", ["from Apache"])).toBe(100));
    await node.start("odradek");
    await command(node, "salvage --topic corrupt --partition 0 --execute");
    using client = await clientOf(node);
    expect(await valuesOf(client, "corrupt")).toEqual([...hundred.toSpliced(50, 10), "from Apache"]);
  });

  test("keeps the journals that may hold the last copy of a record", async () => {
    await using node = await nodeWith(["a", "b", "c", "d"], ERRORS_OF.corruption, /records of the journal/);
    const { directory } = node;
    const losePower = async (topics) => {
      await node.stop();
      const { bytes } = await appendAndLosePower(directory, topics);
      truncateSync(segmentOf(directory, topics[0]), bytes);
    };
    await losePower(["a", "b"]);
    await throughApache(node);
    await node.start("odradek");

    await losePower(["c", "d"]);
    for (const n of [0, 1]) flipByte(`${directory}/odradek.journal.${n}`, () => 20);
    await node.start();
    await node.stop();
    const journals = () =>
      readdirSync(directory)
        .filter((name) => /(skipped|corrupt)-journal\./.test(name))
        .sort();
    const before = journals();
    expect(before.join()).toMatch(/corrupt.*skipped/);
    await throughApache(node);
    await node.start("odradek");
    await node.restart();
    expect(journals()).toEqual(before.map((name) => (name.includes("corrupt") ? `${name}.kept` : name)));
    using client = await clientOf(node);
    for (const topic of ["a", "c"]) expect((await valuesOf(client, topic)).slice(0, 100)).toEqual(hundred);
  });

  test("works on a node of odradek init, with its file, certificates and users", async () => {
    await using cleanup = new AsyncDisposableStack();
    const { path: home, remove } = temporary("init");
    cleanup.defer(remove);
    const port = await consecutivePorts(5);
    const odradek = (line) => outputIn(home, ...line.split(" "));
    await odradek(`init --host 127.0.0.1 --port ${port} --http-port ${port + 4}`);
    const file = `${home}/odradek-config/server.properties`;
    appendFileSync(
      file,
      Object.entries({ ...hurried, "odradek.disk.budget": "90%" })
        .map(([name, value]) => `${name}=${value}\n`)
        .join(""),
    );
    let launched = null;
    cleanup.defer(() => launched?.dispose());
    const node = {
      directory: `${home}/data`,
      bootstrap: `127.0.0.1:${port}`,
      async start(kind) {
        launched = await launch({ kind, file, directory: home, asInProduction: false });
      },
      stop: () => launched.end("SIGTERM"),
    };
    await node.start("odradek");
    const user = JSON.parse(
      await odradek("users add shop --preset producer --preset consumer --preset operator --json"),
    );
    const { "ssl.truststore.location": _, ...properties } = Object.fromEntries(parseProperties(Buffer.from(user.java)));
    node.properties = { ...properties, "ssl.truststore.certificates": user.ca };
    using client = await clientOf(node);
    await prepare(client);
    await node.stop();

    await throughApache(node, async () => expect(await odradek("topics --list")).toContain("table"));
    await node.start("odradek");
    await retainAndCompact(client);
    expect(await odradek("trust list")).toContain("running, voter");
    expect(await odradek("invite")).toContain("odradek1_");
  });

  test("has been made by every extension that a node stores", () => {
    expect(storedExtensions.filter((each) => !covered.has(each)).map(({ name }) => name)).toEqual([]);
  });
});
