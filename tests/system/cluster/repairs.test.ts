/** One of three real nodes takes bit flips, a long absence and a wrong clock under load, with no operator. */
import { afterEach, expect, test } from "bun:test";
import { closeSync, openSync, readdirSync, readFileSync, statSync, writeFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import { Dice } from "../../../base/testing/dice.ts";
import { isLong, longOnly } from "../../../base/testing/long.ts";
import { runCommand } from "../../../src/cli/testing/run.ts";
import { type Cluster, type ClusterNode, startCluster } from "../../harness/cluster.ts";
import { FAKETIME, withClockOf } from "../../harness/faketime.ts";
import { LoadTool, librdkafkaLoad } from "../../harness/load/load.ts";
import { ERRORS_OF } from "../../harness/node-checks.ts";
import { apacheAvailable, temporary } from "../../harness/place.ts";
import { run } from "../../harness/process.ts";
import { until } from "../../harness/wait.ts";

const ROUNDS = isLong ? 4 : 1;
const settings = {
  "min.insync.replicas": "2",
  "log.cleaner.backoff.ms": "200",
  "log.initial.task.delay.ms": "500",
  "log.retention.check.interval.ms": "500",
};

const cleanup: (() => unknown)[] = [];
afterEach(async () => {
  for (const each of cleanup.splice(0).reverse()) await each();
}, 120_000);

const command = (name: string, { bootstrap }: { bootstrap: string }, ...args: string[]) =>
  runCommand(name, ["--bootstrap-server", bootstrap, ...args]);
const count = ({ output }: ClusterNode, text: string) => output.split(text).length - 1;
const allInSync = (cluster: Cluster) =>
  until(async () => {
    const { stdout, exitCode } = await command("topics", cluster, "--describe", "--under-replicated-partitions");
    return exitCode === 0 && stdout === "";
  }, 200);

async function create(cluster: Cluster, topic: string, assignment: string, ...configs: string[]) {
  const flags = [
    "--topic",
    topic,
    "--replica-assignment",
    assignment,
    ...configs.flatMap((each) => ["--config", each]),
  ];
  expect(await command("topics", cluster, "--create", ...flags)).toMatchObject({ exitCode: 0 });
}

function segmentsOf({ directory }: ClusterNode, log: string): string[] {
  const names = readdirSync(join(directory, log)).filter((name) => name.endsWith(".log"));
  return names.sort().map((name) => join(directory, log, name));
}

function flip(path: string, position: number, bit: number): void {
  const file = openSync(path, "r+");
  writeSync(file, Uint8Array.of(readFileSync(path)[position] ^ (1 << bit)), 0, 1, position);
  closeSync(file);
}

const createTable = (cluster: Cluster, assignment: string) =>
  create(
    cluster,
    "table",
    assignment,
    "cleanup.policy=compact",
    "delete.retention.ms=500",
    "segment.ms=100",
    "min.cleanable.dirty.ratio=0",
  );

/** Deletes a key while the node is down, and waits until its leader has compacted the tombstone away. */
async function missTombstone(away: ClusterNode, { bootstrap }: ClusterNode, key: string) {
  const kcat = (input: string, ...args: string[]) =>
    run(["kcat", "-b", bootstrap, "-t", "table", "-K:", ...args], { input });
  expect((await kcat(`${key}:value\n`, "-P")).exitCode).toBe(0);
  await away.stop();
  await kcat(`${key}:\n`, "-P", "-Z");
  await until(async () => {
    await kcat("other:value\n", "-P");
    const { stdout } = await kcat("", "-C", "-e");
    return stdout.includes("other") && !stdout.includes(key);
  }, 200);
}

test.skipIf(!apacheAvailable() || FAKETIME === undefined)(
  "stock consumers read every record, and the replicas end equal",
  async () => {
    const { path, remove } = temporary("clock");
    cleanup.push(remove);
    const clock = join(path, "offset");
    writeFileSync(clock, "+0d");
    const cluster = await startCluster({
      kind: "odradek",
      nodes: 3,
      settings,
      sites: [{ host: "localhost", prefix: withClockOf(clock) }],
    });
    cluster.expectErrors(ERRORS_OF.corruption);
    cleanup.push(() => cluster.dispose());
    const [sick, well] = cluster.nodes;
    const dice = new Dice(1, "flips");
    const flipAny = (file: string) => flip(file, dice.below(statSync(file).size), dice.below(8));
    const scanAt = (rate: number) =>
      command("configs", well, "--alter", "--broker-defaults", "--add-config", `odradek.scan.bytes.per.second=${rate}`);
    await scanAt(0);
    await create(cluster, "orders", "1:2:3,2:3:1", "segment.ms=1000");
    await createTable(cluster, "1:2:3");
    const target = { bootstrap: cluster.bootstrap, topic: "orders", partitions: 2 };
    const producer = librdkafkaLoad.produce(target, "librdkafka", 200);
    cleanup.push(() => producer.kill());
    await until(() => producer.acknowledged.length > 600 && segmentsOf(sick, "orders-0").length > 2);
    const readsAll = async () => {
      const acknowledged = [...producer.acknowledged];
      const read = new Set((await new LoadTool().read(target)).map(({ value }) => value));
      expect(acknowledged.filter(({ value }) => !read.has(value))).toEqual([]);
    };

    writeFileSync(clock, "+30d");
    await until(() => /clock/.test(sick.output));
    // Java's consumer is the first to find this one, on the leader.
    flipAny(segmentsOf(sick, "orders-0")[0]);
    await readsAll();
    await until(() => count(sick, "orders-0: Repaired offsets") === 1);
    writeFileSync(clock, "+0d");

    await missTombstone(sick, well, "deleted");
    await sick.start();
    await until(() => count(sick, "table-0: The replica is repaired") === 1);
    await scanAt(100 << 20);
    for (let round = 1; round <= ROUNDS; round++) {
      await allInSync(cluster);
      await sick.stop();
      flipAny(segmentsOf(sick, "__cluster_metadata-0")[0]);
      flipAny(dice.pick(segmentsOf(sick, "orders-0").slice(0, -1)));
      await sick.start();
      flipAny(dice.pick(segmentsOf(sick, "orders-1").slice(0, -1)));
      await readsAll();
      await until(() => count(sick, "The replica is repaired") + count(sick, "Repaired offsets") === 2 + 2 * round);
      await until(() => count(sick, "The metadata log is repaired") === round);
    }

    await producer.stop();
    expect(producer.failed).toEqual([]);
    await allInSync(cluster);
    await readsAll();
    expect(await command("replicas", well, "compare", "--topic", "table")).toMatchObject({ exitCode: 0 });
    expect((await command("doctor", well)).stdout).toMatch(/Broker 1 has repaired corrupt segments of .*orders-1/);
    for (const log of ["orders-0", "orders-1"]) {
      const hashes = cluster.nodes.map((node) =>
        Bun.hash(Buffer.concat(segmentsOf(node, log).map((file) => readFileSync(file)))),
      );
      expect(new Set(hashes).size).toBe(1);
    }
    expect(readdirSync(sick.directory).filter((name) => /(replaced|corrupt|committed).*-stray$/.test(name))).toEqual(
      [],
    );
    console.log(`${ROUNDS} round(s): all ${producer.acknowledged.length} acknowledged records were read`);
  },
  900_000,
);

longOnly(test.skipIf(!apacheAvailable()))(
  "under Apache's controller and leader, compare finds a key that came back, and copy removes it",
  async () => {
    const kinds = ["apache", "apache", "odradek"] as const;
    const own = { ...settings, "min.insync.replicas": "1" };
    const cluster = await startCluster({
      kind: "odradek",
      kinds,
      nodes: { controllers: 1, brokers: 2 },
      settings: own,
    });
    cleanup.push(() => cluster.dispose());
    const [leader, follower] = cluster.brokers;
    const compare = async () => {
      await allInSync(cluster);
      return command("replicas", leader, "compare", "--topic", "table");
    };
    await createTable(cluster, "2:3");
    await missTombstone(follower, leader, "first");
    await follower.start();
    expect(await compare()).toMatchObject({ exitCode: 0, stdout: "table-0: equal on broker 2, 3\n" });

    await missTombstone(follower, leader, "second");
    await follower.start("apache");
    await allInSync(cluster);
    await follower.stop();
    await follower.start("odradek");
    const differs = expect.stringMatching(
      /differ in 1 key\n {2}"second": no value on broker 2, offset \d+ on broker 3/,
    );
    expect(await compare()).toMatchObject({ exitCode: 1, stdout: differs });
    const copy = (id: string) =>
      command("replicas", leader, "copy", "--topic", "table", "--partition", "0", "--broker", id);
    expect(await copy("2")).toMatchObject({ exitCode: 1, stderr: expect.stringContaining("needs Odradek") });
    expect(await copy("3")).toMatchObject({ exitCode: 0 });
    expect(await compare()).toMatchObject({ exitCode: 0 });
  },
  900_000,
);
