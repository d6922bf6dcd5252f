/**
 * The disaster recovery of docs/mirroring.md, with that page's own commands, over a round trip of 60 ms: a first copy,
 * an outage of the link, a switch and back, a lost primary, a failover and a failback. Every acknowledged record must
 * be in both clusters, unless retention has deleted it or the failover has lost it, and the failback has listed it.
 */
import { expect, test } from "bun:test";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { inParallel } from "../../../base/parallel.ts";
import { isLong } from "../../../base/testing/long.ts";
import { runCommand } from "../../../src/cli/testing/run.ts";
import { alterOffsets } from "../../../src/client/admin/groups.ts";
import { listOffsets, offsetTimes } from "../../../src/client/admin/leaders.ts";
import { committedOffsetsOf } from "../../../src/client/admin/many-groups.ts";
import { sendCommand } from "../../../src/services/mirror/send-command.ts";
import { startCluster } from "../../harness/cluster.ts";
import { distantSites, distantSitesAvailable } from "../../harness/distant-sites.ts";
import { java, RELEASE } from "../../harness/java.ts";
import { apacheAvailable, root, temporary } from "../../harness/place.ts";
import { connect, newTopic, readPartition, valuesOf, write } from "../../harness/topics.ts";
import { until } from "../../harness/wait.ts";

const MIB = String(1 << 20);
const RECORD_BYTES = { history: 50_000, recent: 50_000, clicks: 0 };
/** What `retention.bytes` of the topic "recent" keeps at least. */
const RETAINED_RECORDS = 20;
const groups = Array.from({ length: isLong ? 1_000 : 20 }, (_, n) => `group-${n}`);
const manual = readFileSync(join(root, "docs/mirroring.md"), "utf8");

class Drill {
  acknowledged = [];
  count = 0;
  sites = {};

  constructor(cleanup) {
    this.cleanup = cleanup;
    this.directory = cleanup.adopt(temporary("drill"), ({ remove }) => remove()).path;
  }

  async startSite(name, site) {
    const settings = {
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
      "super.users": "User:ANONYMOUS",
      "remote.log.storage.system.enable": "true",
      "odradek.remote.storage.url": `file://${this.directory}/${name}-store`,
      "remote.log.manager.task.interval.ms": "1000",
      "log.retention.check.interval.ms": "1000",
      "log.initial.task.delay.ms": "0",
    };
    const cluster = this.cleanup.adopt(
      await startCluster({ kind: "odradek", nodes: 1, sites: [site], settings }),
      (each) => each.dispose(),
    );
    const client = this.cleanup.adopt(await connect(cluster.bootstrap), (each) => each.close());
    writeFileSync(join(this.directory, `${name}.properties`), `bootstrap.servers=${cluster.bootstrap}\n`);
    this.sites[name] = { name, client, node: cluster.node(1) };
    return this.sites[name];
  }

  /** Runs the manual's line for this action at this site. */
  async run(action, { name, node }) {
    const [line] = new RegExp(`(?<=odradek mirror )${action} dr --bootstrap-server ${name}:9092.*`).exec(manual);
    const args = line.replace(`${name}:9092`, node.bootstrap).replaceAll("'", "").split(" ");
    const startMs = performance.now();
    const { exitCode, stdout, stderr } = await runCommand("mirror", [...args, "--json"], { cwd: this.directory });
    console.log(
      `${action} at the ${name}: exit ${exitCode} after ${Math.round(performance.now() - startMs)} ms ${stderr}`,
    );
    return { exitCode, stderr, ...JSON.parse(stdout || "{}") };
  }

  async send({ client }, topic) {
    const value = String(this.count++);
    this.acknowledged.push({ topic, value, offset: await write(client, topic, [value.padEnd(RECORD_BYTES[topic])]) });
  }

  async load(site, count = 90) {
    await Promise.all(
      Object.keys(RECORD_BYTES).map(async (topic) => {
        for (let n = 0; n < count; n++) await this.send(site, topic);
      }),
    );
  }

  commit({ client }, base) {
    this.committed = groups.map((_, n) => base + (n % 50));
    return inParallel([...groups.keys()], 5, (n) =>
      alterOffsets(client, groups[n], [{ topic: "history", partition: 0, offset: this.committed[n] }]),
    );
  }

  startStreams({ node }) {
    const program = java(join(import.meta.dir, "Tally.java"), {
      set: `streams-${RELEASE}`,
      flags: ["-Dlog4j2.level=ERROR"],
    });
    const child = Bun.spawn([...program, node.bootstrap, join(this.directory, `state-${this.count++}`)], {
      stdin: "pipe",
      stdout: "inherit",
    });
    this.streams = this.cleanup.adopt(child, (each) => each.kill("SIGKILL"));
  }

  get clicks() {
    return this.acknowledged.filter(({ topic }) => topic === "clicks").map(({ value }) => value);
  }

  processed({ client }) {
    return until(async () => new Set(await valuesOf(client, "seen")).isSupersetOf(new Set(this.clicks)), 500);
  }

  /** Returns the application's count. */
  async stopStreams(site) {
    await this.processed(site);
    this.streams.stdin.end();
    expect(await this.streams.exited).toBe(0);
    return Number((await valuesOf(site.client, "total")).at(-1));
  }

  /** A forgotten producer writes to the old primary until it is rejected. */
  async switchTo(next, previous) {
    const forgotten = (async () => {
      for (;;) await this.send(previous, "clicks").then(() => Bun.sleep(50));
    })().catch((cause) => cause.error);
    await until(async () => {
      const { exitCode, stderr } = await this.run("switch", next);
      if (exitCode !== 0) expect(stderr).toMatch(/offsets of tally were not copied: the group has members/);
      return exitCode === 0;
    }, 8_000);
    expect(await forgotten).toBe("POLICY_VIOLATION");
    expect(await this.offsetsAt(next)).toEqual(this.committed);
  }

  async offsetsAt({ client }) {
    const offsets = await committedOffsetsOf(client, groups);
    return groups.map((group) => offsets.get(group)[0]?.offset);
  }

  async topicsAt({ client }) {
    return (await sendCommand(client, { action: "describe", name: "dr" })).topics;
  }

  /** Waits for the copy, and accounts for every record in both clusters. */
  async check(target, source) {
    await until(async () => {
      const topics = await this.topicsAt(target);
      expect(topics.filter(({ pause }) => pause !== null)).toEqual([]);
      const ends = await listOffsets(
        source.client,
        topics.map(({ topic }) => ({ topic, partition: 0 })),
        offsetTimes.latest,
      );
      return topics.every(({ topic, partitions }) => partitions[0]?.endOffset === ends.get(`${topic}-0`));
    }, 500);
    await until(async () => String(await this.offsetsAt(target)) === String(this.committed), 500);
    for (const site of [target, source]) {
      await this.settled(site);
      for (const topic of Object.keys(RECORD_BYTES)) {
        const { start, records } = await readPartition(site.client, topic);
        const all = this.acknowledged.filter((each) => each.topic === topic);
        const expected = all.filter(
          ({ offset }, n) => topic !== "recent" || offset >= start || n >= all.length - RETAINED_RECORDS,
        );
        expect(records.map(({ offset, value }) => ({ topic, offset, value: value.trim() }))).toEqual(expected);
      }
    }
  }

  /** Tiering and retention have left only the tails on the disk. */
  settled({ node }) {
    const segments = (topic) => readdirSync(join(node.directory, `${topic}-0`)).filter((name) => name.endsWith(".log"));
    return until(() => segments("history").length <= 2 && segments("recent").length <= 2, 500);
  }
}

async function firstCopyAndOutage(drill, link) {
  const { primary, standby } = drill.sites;
  await newTopic(primary.client, "history", 1, {
    "remote.storage.enable": "true",
    "segment.bytes": MIB,
    "local.retention.bytes": "1000000",
  });
  await newTopic(primary.client, "recent", 1, { "segment.bytes": MIB, "retention.bytes": "1000000" });
  for (const topic of ["clicks", "seen", "total"]) await newTopic(primary.client, topic);
  drill.startStreams(primary);
  await Promise.all([drill.load(primary, 300), drill.commit(primary, 0)]);
  await drill.processed(primary);
  const [created] = await Promise.all([drill.run("create", standby), drill.load(primary)]);
  expect(created.exitCode).toBe(0);
  await drill.check(standby, primary);

  link.setLink("down");
  await drill.load(primary);
  const { topic } = created.topics.find((each) => each.topic.endsWith("-repartition"));
  const purged = async () =>
    (await listOffsets(primary.client, [{ topic, partition: 0 }], offsetTimes.earliest)).get(`${topic}-0`);
  const copiedAtMost = drill.clicks.length;
  await until(() => drill.send(primary, "clicks").then(async () => (await purged()) >= copiedAtMost), 500);
  link.setLink("up");
  await drill.check(standby, primary);
  const gaps = (await drill.topicsAt(standby)).filter(({ missedRecords }) => missedRecords > 0);
  expect(gaps.map((each) => each.topic)).toEqual(["recent", topic]);
}

async function switchAndBack(drill) {
  const { primary, standby } = drill.sites;
  for (const [next, previous, base] of [
    [standby, primary, 100],
    [primary, standby, 200],
  ]) {
    expect(await drill.stopStreams(previous)).toBe(drill.clicks.length);
    await drill.commit(previous, base);
    await drill.switchTo(next, previous);
    drill.startStreams(next);
    await drill.load(next);
    await drill.processed(next);
    await drill.check(previous, next);
  }
  expect(await valuesOf(primary.client, "seen")).toEqual(drill.clicks);
}

async function lostPrimary(drill, link) {
  const { primary, standby } = drill.sites;
  link.setLink("down");
  const copiedCount = drill.acknowledged.length;
  await drill.load(primary);
  await drill.settled(primary);
  drill.streams.kill("SIGKILL");
  await primary.node.kill();
  const lost = drill.acknowledged.splice(copiedCount);
  expect((await drill.run("failover", standby)).exitCode).toBe(0);
  drill.startStreams(standby);
  await Promise.all([drill.load(standby), drill.commit(standby, 300)]);

  await primary.node.start();
  link.setLink("up");
  const { topics } = await drill.run("create", primary);
  const retainedFrom = (await readPartition(primary.client, "recent")).start;
  const isListed = ({ topic, offset }) =>
    topics
      .find((each) => each.topic === topic)
      .pause.partitions.some(({ losesFrom, losesTo }) => offset >= losesFrom && offset < losesTo);
  expect(lost.filter((each) => !isListed(each) && !(each.topic === "recent" && each.offset < retainedFrom))).toEqual(
    [],
  );
  expect((await drill.run("resume", primary)).exitCode).toBe(0);
  await drill.check(primary, standby);
}

test.skipIf(!distantSitesAvailable || !apacheAvailable())(
  "the manual's disaster recovery",
  async () => {
    await using cleanup = new AsyncDisposableStack();
    const link = cleanup.use(await distantSites(60));
    const drill = new Drill(cleanup);
    const primary = await drill.startSite("primary", link.sites[0]);
    const standby = await drill.startSite("standby", link.sites[1]);
    await firstCopyAndOutage(drill, link);
    if (isLong) await switchAndBack(drill);
    await lostPrimary(drill, link);
    // After a failover the application processes again what it had not committed.
    expect(await drill.stopStreams(standby)).toBeGreaterThanOrEqual(drill.clicks.length);
    await drill.switchTo(primary, standby);
    await drill.load(primary);
    await drill.check(standby, primary);

    // For its time: a plain promotion, with every group's offset still to copy.
    await drill.commit(primary, 400);
    const startMs = performance.now();
    await sendCommand(standby.client, { action: "promote", name: "dr" });
    console.log(
      `promote took ${Math.round(performance.now() - startMs)} ms; ${drill.acknowledged.length} records are accounted for`,
    );
    expect(await drill.offsetsAt(standby)).toEqual(drill.committed);
  },
  780_000,
);
