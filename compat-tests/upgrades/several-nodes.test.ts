/** A used cluster of 1.0.0-rc.3 with two nodes on each of three machines is upgraded and taken back, under load. */
import { expect, test } from "bun:test";
import { Kafka, logLevel } from "kafkajs";
import { isLong, longOnly } from "../../base/testing/long.ts";
import { readClientFile } from "../../src/streams/client-file.ts";
import { NodeProcess, odradekIn, outputIn, programOutputIn } from "../../tests/harness/node-process.ts";
import { folder, temporary } from "../../tests/harness/place.ts";
import { consecutivePorts } from "../../tests/harness/ports.ts";
import { checkOut, hasCommit, RELEASE_1_0_RC_3 } from "../../tests/harness/releases.ts";
import { until } from "../../tests/harness/wait.ts";

const PARTITIONS = 6;
const SMALL_TOPICS = "--override offsets.topic.num.partitions=2 --override transaction.state.log.num.partitions=2";
const MACHINES = [1, 2, 3].map((id) => [id, id + 1_000]);

/** Writes until it is stopped, and remembers what was acknowledged. */
function startLoad(clientFile) {
  const load = { acknowledged: [], isRunning: true, ended: null };
  const kafka = new Kafka({ ...readClientFile(clientFile).kafka, logLevel: logLevel.NOTHING });
  const producer = kafka.producer({ metadataMaxAge: 2_000, retry: { retries: 1 } });
  load.ended = producer.connect().then(async () => {
    for (let number = 0; load.isRunning; number++) {
      const messages = [{ value: `${number}`, partition: number % PARTITIONS }];
      const [sent] = await producer.send({ topic: "orders", messages }).catch(() => []);
      if (sent) load.acknowledged.push(`${sent.partition}@${sent.baseOffset}=${number}`);
      await Bun.sleep(20);
    }
    await producer.disconnect();
  });
  return load;
}

async function upgradeAndGoBack(path, cleanup) {
  const released = await checkOut(RELEASE_1_0_RC_3, folder(path, "released"));
  const homes = [1, 2, 3].map((id) => folder(path, `${id}`));
  const old = (line, cwd = homes[0]) => programOutputIn(released, cwd, line.split(" "));
  const running = new Map();
  cleanup.defer(() => Promise.all(running.values().map((node) => node.stop("SIGKILL"))));
  const start = async (cwd, program) => {
    running.set(cwd, new NodeProcess({ cwd, program }, `${cwd}/odradek-config/server.properties`));
    await running.get(cwd).said(/All 2 nodes are ready/);
  };
  for (const [at, home] of homes.entries()) {
    const port = await consecutivePorts(10);
    const command = at === 0 ? "init" : `join ${JSON.parse(await old("invite --json")).token}`;
    await old(
      `${command} --nodes 2 --host 127.0.0.${at + 2} --port ${port} --http-port ${port + 8} ${SMALL_TOPICS}`,
      home,
    );
    await start(home, released);
  }
  const status = async (cwd) => JSON.parse((await odradekIn(cwd, "status", "--json")).stdout || "{}");
  const isWhole = ({ survivesAnyNode, nodes }) => survivesAnyNode && nodes.every(({ state }) => state === "up");
  const untilWhole = (cwd) => until(() => status(cwd), { holds: isWhole, intervalMs: 1_000 });
  await untilWhole(homes[0]);
  await old(`topics --create --topic orders --partitions ${PARTITIONS}`);
  await old(`users add shop --preset producer --output ${path}/shop.properties`);
  const load = startLoad(`${path}/shop.properties`);
  cleanup.defer(() => Object.assign(load, { isRunning: false }).ended);
  const progress = (count = load.acknowledged.length + 2 * PARTITIONS) => until(() => load.acknowledged.length > count);
  await progress();
  await old("consumer-groups --reset-offsets --group readers --topic orders --to-latest --execute");
  const offsets = async () =>
    (await old("consumer-groups --describe --group readers")).match(/orders +\d+ +\d+/g).sort();
  const committed = await offsets();

  for (const [step, program] of [undefined, released].entries()) {
    for (const [at, home] of homes.entries()) {
      await outputIn(home, "brokers", "safe-to-stop", "--wait");
      await running.get(home).stop();
      await progress();
      await start(home, program);
      // Nodes with and without a registered machine give the same answer.
      expect((await untilWhole(home)).losses.map(({ nodes }) => nodes)).toEqual(MACHINES);
      const topic = `later-${step}-${at}`;
      await outputIn(home, "topics", "--create", "--topic", topic, "--partitions", "4");
      const described = await old(`topics --describe --topic ${topic}`);
      const machinesOf = ([, ids]) =>
        ids
          .split(",")
          .map((id) => id % 1_000)
          .sort();
      expect(Array.from(described.matchAll(/Replicas: (\S+)/g), machinesOf)).toEqual(Array(4).fill([1, 2, 3]));
    }
  }
  load.isRunning = false;
  await load.ended;
  const lines = (await old("consume orders --exit --json")).trimEnd().split("\n");
  const stored = new Set(lines.map((line) => JSON.parse(line)).map((r) => `${r.partition}@${r.offset}=${r.value}`));
  expect(load.acknowledged.filter((record) => !stored.has(record))).toEqual([]);
  expect(await offsets()).toEqual(committed);
}

longOnly(test.skipIf(isLong && !hasCommit(RELEASE_1_0_RC_3)))(
  "machines with two nodes lose nothing on the way from 1.0.0-rc.3 and back",
  async () => {
    await using cleanup = new AsyncDisposableStack();
    const { path, remove } = temporary("several-nodes");
    cleanup.defer(remove);
    await upgradeAndGoBack(path, cleanup);
  },
  1_200_000,
);
