/** Repairs of a compacted partition on brokers 2 and 3, where Apache Kafka or release 0.8 runs one of them. */
import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { longOnly } from "../../../base/testing/long.ts";
import { runCommand } from "../../../src/cli/testing/run.ts";
import { startCluster } from "../../../tests/harness/cluster.ts";
import { apacheAvailable, temporary } from "../../../tests/harness/place.ts";
import { run } from "../../../tests/harness/process.ts";
import { checkOut, hasCommit, RELEASE_0_8 } from "../../../tests/harness/releases.ts";
import { until } from "../../../tests/harness/wait.ts";

setDefaultTimeout(600_000);

const KEYS = 2_000;
const settings = {
  "min.insync.replicas": "1",
  "unclean.leader.election.enable": "true",
  "replica.fetch.max.bytes": "1",
  "log.cleanup.policy": "compact",
  "log.cleaner.backoff.ms": "200",
  "log.cleaner.min.cleanable.ratio": "0",
  "log.roll.ms": "100",
};

const cleanup = [];
afterEach(async () => {
  for (const each of cleanup.splice(0).reverse()) await each();
});

const command = (name, { bootstrap }, ...args) => runCommand(name, ["--bootstrap-server", bootstrap, ...args]);
const kcat = ({ bootstrap }, input, ...args) =>
  run(["kcat", "-b", bootstrap, "-t", "table", "-K:", ...args], { input });
const described = (node, pattern) =>
  until(async () => pattern.test((await command("topics", node, "--describe", "--topic", "table")).stdout), 200);
const formerOf = ({ directory }) => readdirSync(directory).find((name) => name.includes(".replaced_"));

/** Broker 3 is stopped, and its leader has compacted records that it has missed. None is a tombstone. */
async function afterAbsence(leaderKind) {
  const kinds = ["odradek", leaderKind, "odradek"];
  const cluster = await startCluster({ kinds, nodes: { controllers: 1, brokers: 2 }, settings });
  cleanup.push(() => cluster.dispose());
  const [leader, follower] = cluster.brokers;
  await command("topics", leader, "--create", "--topic", "table", "--replica-assignment", "2:3");
  const rows = Array.from({ length: KEYS }, (_, n) => `key ${n}:${"v".repeat(1_000)}\n`).join("");
  expect((await kcat(leader, rows, "-P", "-X", "batch.num.messages=50")).exitCode).toBe(0);
  await follower.stop();
  await kcat(leader, "hot:first\n", "-P");
  await until(async () => {
    await kcat(leader, "hot:later\n", "-P");
    return /^hot:later/.test((await kcat(leader, "", "-C", "-e", "-o", String(KEYS))).stdout);
  }, 200);
  return { leader, follower };
}

longOnly(test.skipIf(!apacheAvailable()))("a brief absence under Apache's leader needs no copy", async () => {
  const { leader, follower } = await afterAbsence("apache");
  await follower.start();
  await described(leader, /Isr: \d,\d/);
  expect(follower.output).not.toContain("copied again");
  expect(await command("replicas", leader, "compare", "--topic", "table")).toMatchObject({ exitCode: 0 });
});

longOnly(test.skipIf(!apacheAvailable() || !hasCommit(RELEASE_0_8)))(
  "the former files of a copy that 0.8 has begun survive Apache, and win an unclean election",
  async () => {
    const { path, remove } = temporary("release");
    cleanup.push(remove);
    const { leader, follower } = await afterAbsence("odradek");
    const alter = (...args) => command("configs", leader, "--alter", ...args);
    await alter("--topic", "table", "--add-config", "leader.replication.throttled.replicas=*");
    await alter("--broker", "2", "--add-config", "leader.replication.throttled.rate=1000");
    await follower.start("odradek", await checkOut(RELEASE_0_8, path));
    await until(() => follower.output.includes("Copying the replica"));
    const filesOfFormer = () => readdirSync(join(follower.directory, formerOf(follower)));
    for (const kind of ["odradek", "apache", "odradek"]) {
      await follower.stop();
      await follower.start(kind);
      expect(filesOfFormer()).toContain("00000000000000000000.log.kept");
    }
    await leader.stop();
    await described(follower, /Leader: 3/);
    expect((await kcat(follower, "", "-C", "-e")).stdout.match(/^key /gm).length).toBe(KEYS);
  },
);
