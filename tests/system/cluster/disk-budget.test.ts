/** Real nodes on small file systems, which only root can mount, take five times their size under a budget. */
import { afterEach, expect, test } from "bun:test";
import { cpSync } from "node:fs";
import { isLong } from "../../../base/testing/long.ts";
import { runCommand } from "../../../src/cli/testing/run.ts";
import { Kafka, logLevel } from "../../../src/lib/client.ts";
import { startCluster } from "../../harness/cluster.ts";
import { temporary } from "../../harness/place.ts";
import { checkOut, hasCommit, RELEASE_1_0_RC_2 } from "../../harness/releases.ts";
import { until } from "../../harness/wait.ts";

const DISK_BYTES = isLong ? 1e9 : 1e8;
const RECORD_BYTES = 100_000;
const PARTITIONS = 50;
const WAIT = { timeoutMs: 120_000 };

const mount = (path) => Bun.spawnSync(["mount", "-t", "tmpfs", "-o", `size=${DISK_BYTES}`, "tmpfs", path]).success;
const unmount = (path) => Bun.spawnSync(["umount", "--lazy", path]).success;
const probe = temporary("budget");
const canMount = process.platform === "linux" && mount(probe.path) && unmount(probe.path);
probe.remove();

const cleanup = [];
afterEach(async () => {
  for (const each of cleanup.splice(0).reverse()) await each();
}, 120_000);

async function startOnSmallDisks(nodes, olderNodes) {
  const settings = { "odradek.disk.budget": "70%" };
  const cluster = await startCluster({ nodes, late: [1, 2, 3].slice(0, nodes), settings });
  cleanup.push(() => cluster.dispose());
  for (const node of cluster.nodes) {
    const saved = temporary("budget");
    cpSync(node.directory, saved.path, { recursive: true });
    expect(mount(node.directory)).toBe(true);
    cleanup.push(() => node.kill().then(() => unmount(node.directory)));
    cpSync(saved.path, node.directory, { recursive: true });
    saved.remove();
  }
  const release = temporary("released");
  cleanup.unshift(release.remove);
  const older = olderNodes > 0 ? await checkOut(RELEASE_1_0_RC_2, release.path) : undefined;
  await Promise.all(cluster.nodes.map((node, n) => node.start("odradek", n < olderNodes ? older : undefined)));
  return cluster;
}

const mixed = isLong && hasCommit(RELEASE_1_0_RC_2) ? [[3, 1]] : [];

test.if(canMount).each(isLong ? [[1, 0], [3, 0], ...mixed] : [[1, 0]])(
  "%d nodes, %d of them on the last release, keep their budget, and lose no unread record",
  async (nodes, olderNodes) => {
    const cluster = await startOnSmallDisks(nodes, olderNodes);
    const run = async (word, line) =>
      (await runCommand(word, [...line.split(" "), "--bootstrap-server", cluster.bootstrap])).stdout;
    const shape = `--partitions ${PARTITIONS} --replication-factor ${nodes}`;
    await run("topics", `--create --topic events ${shape} --config odradek.disk.budget.min.age.ms=0`);
    const kafka = new Kafka({ brokers: cluster.bootstrap.split(","), logLevel: logLevel.NOTHING });
    const producer = kafka.producer({ retry: { retries: Infinity } });
    await producer.connect();
    cleanup.push(() => producer.disconnect());
    const value = Buffer.alloc(RECORD_BYTES);
    let rounds = 0;
    const write = async (bytes) => {
      for (let sent = 0; sent < bytes; sent += PARTITIONS * RECORD_BYTES, rounds++) {
        const messages = Array.from({ length: PARTITIONS }, (_, partition) => ({ partition, key: `${rounds}`, value }));
        await producer.send({ topic: "events", messages });
      }
    };
    const seen = new Set();
    const consume = async () => {
      const consumer = kafka.consumer({ groupId: "billing" });
      await consumer.connect();
      cleanup.push(() => consumer.disconnect());
      await consumer.subscribe({ topic: "events", fromBeginning: true });
      const eachMessage = async ({ partition, message }) => void seen.add(`${partition} ${message.key}`);
      await consumer.run({ eachMessage, autoCommitInterval: 200 });
      return consumer;
    };
    const allRead = () => until(() => seen.size === rounds * PARTITIONS, WAIT);
    const statusSays = (pattern) => until(async () => pattern.test(await run("status", "--json")), WAIT);

    const first = await consume();
    await write(5 * DISK_BYTES);
    await allRead();

    await first.disconnect();
    await write(0.6 * DISK_BYTES);
    await statusSays(/"budget-filling"[^}]*Group billing has not read/);
    const roundsBefore = rounds;
    const blocked = write(0.5 * DISK_BYTES);
    await statusSays(/"budget-reached"/);
    expect((rounds - roundsBefore) * PARTITIONS * RECORD_BYTES).toBeLessThan(0.15 * DISK_BYTES);

    await consume();
    await blocked;
    await allRead();
    for (const { output } of cluster.nodes) expect(output).not.toMatch(/is full|(has|have) lost|corrupt/);
  },
  800_000,
);
