/** What a backup and a restore do about retention, a wiped cluster, lost objects, old nodes and strict buckets. */
import { afterAll, afterEach, beforeAll, expect, spyOn, test } from "bun:test";
import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { InitProducerId } from "../../../protocol/generated/init-producer-id.ts";
import { RestoreTopics } from "../../../protocol/own/messages/restore-topics.ts";
import { runCommand } from "../../../src/cli/testing/run.ts";
import { alterConfigs, describeConfigs } from "../../../src/client/admin/configs.ts";
import { deleteRecords } from "../../../src/client/admin/leaders.ts";
import { deleteTopics, listTopics } from "../../../src/client/admin/topics.ts";
import { ChannelError } from "../../../src/client/network/channel-error.ts";
import { SocketTransport } from "../../../src/client/socket-transport.ts";
import { isolateAws } from "../../../src/common/runtime/testing/aws-environment.ts";
import { type BucketRules, bucketMock } from "../../../src/common/runtime/testing/s3-bucket-mock.ts";
import { cleanUp, cleanups, KEYS, serve } from "../../../src/common/runtime/testing/s3-mock.ts";
import { encode } from "../../../src/services/backup/archive/format.ts";
import { readSettings, readTopicSettings } from "../../../src/services/backup/copy/cluster-state.ts";
import { writePolicies } from "../../../src/services/topic-policies/store.ts";
import { topic } from "../../harness/apply.ts";
import { temporary } from "../../harness/place.ts";
import { newTopic, readPartition, recordOf, transactor, valuesOf, write } from "../../harness/topics.ts";
import { until } from "../../harness/wait.ts";
import { sitesIn, succeeds } from "./sites.ts";

const DAY_MS = 86_400_000;
const { path: directory, remove } = temporary("backup");
const site = sitesIn(directory);
type Site = Awaited<ReturnType<typeof site>>;

let source: Site;
let client: Site["client"];
beforeAll(async () => {
  source = await site(1, { "log.retention.hours": "8760" });
  client = source.client;
});
afterEach(cleanUp);
afterAll(async () => {
  await source.stop();
  remove();
});

/** Each test has one topic, and a location of the same name. */
const backup = (name: string, ...args: string[]) => source.run("backup", "--to", name, "--topics", name, ...args);
const restoreAs = (name: string, copy: string, ...args: string[]) =>
  source.run("restore", "--from", name, "--rename", `${name}=${copy}`, ...args);
const verify = (name: string, ...args: string[]) => source.run("backup", "--from", name, "--verify", ...args);
const keysIn = (name: string, ending: string): string[] =>
  (readdirSync(join(directory, name), { recursive: true }) as string[]).filter((key) => key.endsWith(ending)).sort();
const timeOf = ({ stdout }: { stdout: string }): string => /as of (\S+);/.exec(stdout)?.[1] as string;
const finished = (exitCode: number, text: string) => ({ exitCode, stderr: expect.stringContaining(text) });

async function deleteTopic(name: string): Promise<void> {
  await deleteTopics(client, [name]);
  await until(async () => !(await listTopics(client)).some((each) => each.name === name));
}

/** Leaves the manifest with only the fields that 0.4 wrote. */
function asOldManifest(name: string, sequence: number): void {
  const path = join(directory, name, keysIn(name, ".json").filter((key) => key.startsWith("manifests"))[sequence - 1]);
  const { content } = JSON.parse(readFileSync(path, "utf8"));
  for (const field of ["laterCuts", "transactionStarts", "losses", "otherTopicIds"]) delete content[field];
  for (const topic of content.topics) delete topic.defaults;
  writeFileSync(path, encode({ ...content, problems: [] }));
}

test("a topic keeps the retention that it inherited, whatever the target's defaults are", async () => {
  await newTopic(client, "year");
  await write(client, "year", [recordOf("a month old", null, Date.now() - 30 * DAY_MS)]);
  await succeeds(backup("year"));
  await using target = await site(1, { "log.cleanup.policy": "compact", "log.retention.bytes": "1" });
  await succeeds(target.run("restore", "--from", "year"));
  const inherited = { "cleanup.policy": "delete", "retention.bytes": "-1" };
  expect((await readSettings(target.client, ["year"])).get("year")).toEqual({
    ...inherited,
    "retention.ms": String(365 * DAY_MS),
  });
  const { topicId } = (await client.metadata(["year"])).topics[0];
  const origin = { name: "odradek.restored.from", value: `${topicId}:1` };
  expect((await describeConfigs(target.client, "topic", ["year"])).get("year")).toContainEqual(
    expect.objectContaining(origin),
  );
  // Where the defaults agree, the topic goes on inheriting them.
  await succeeds(restoreAs("year", "year-again"));
  expect((await readSettings(client, ["year-again"])).get("year-again")).toEqual({});

  asOldManifest("year", 1);
  expect(await target.run("restore", "--from", "year", "--rename", "year=unknown")).toMatchObject(
    finished(0, "Retention of unknown is off (retention.ms=-1), because the backup does not have its retention.ms."),
  );
  const { settings } = (await readTopicSettings(target.client, ["unknown"])).get("unknown");
  expect(settings).toEqual({ ...inherited, "retention.ms": "-1" });
});

test("a restore and apply go by the defaults of every broker, which the controller does not know", async () => {
  await newTopic(client, "uneven");
  await write(client, "uneven", [recordOf("a month old", null, Date.now() - 30 * DAY_MS)]);
  await succeeds(backup("uneven"));
  await using target = await site(2, { "log.retention.hours": "8760" });
  // One of the two is not the active controller.
  for (const id of ["1", "2"]) {
    const name = `uneven-${id}`;
    await alterConfigs(target.client, "broker", id, [["log.retention.ms", "3600000"]]);
    await target.settled();
    await succeeds(target.run("restore", "--from", "uneven", "--rename", `uneven=${name}`));
    await target.settled();
    writeFileSync(join(directory, "uneven.yaml"), topic(name));
    expect(await target.run("apply", "-f", "uneven.yaml", "--prune")).toMatchObject({
      ...finished(1, `Records of topic ${name} are deleted when retention.ms becomes`),
      stdout: expect.stringContaining(`- retention.ms: ${365 * DAY_MS}`),
    });
    await alterConfigs(target.client, "broker", id, [["log.retention.ms", null]]);
  }
});

test("retention that would delete restored records stays off, and the restore says how to turn it on", async () => {
  const topics = {
    expired: [{ "retention.ms": String(DAY_MS) }, 2 * DAY_MS],
    expiring: [{ "retention.ms": String(DAY_MS) }, DAY_MS - 60_000],
    large: [{ "retention.bytes": "10" }, 0],
    young: [{ "retention.ms": String(DAY_MS), "retention.bytes": "1000" }, DAY_MS / 2],
    compacted: [{ "retention.ms": "1", "retention.bytes": "1", "cleanup.policy": "compact" }, DAY_MS],
    trimmed: [{ "retention.ms": String(DAY_MS) }, 2 * DAY_MS],
  } as const;
  await using old = await site(1, { "log.initial.task.delay.ms": "3600000" });
  for (const [name, [settings, ageMs]] of Object.entries(topics)) {
    await newTopic(old.client, name, 1, settings);
    for (const ms of [ageMs, 0]) await write(old.client, name, [recordOf("v", "k", Date.now() - ms)]);
  }
  await deleteRecords(old.client, [{ topic: "trimmed", partition: 0, offset: 1 }]);
  await succeeds(old.run("backup", "--to", "ages"));
  const dry = await source.run("restore", "--from", "ages", "--dry-run");
  const { exitCode, stdout, stderr } = await source.run("restore", "--from", "ages", "--json");
  expect([exitCode, stderr.split("\n").sort()]).toEqual([0, dry.stderr.split("\n").sort()]);
  expect(Object.fromEntries(JSON.parse(stdout).topics.map((each) => [each.topic, each.retentionOff]))).toEqual({
    expired: { "retention.ms": String(DAY_MS) },
    expiring: { "retention.ms": String(DAY_MS) },
    large: { "retention.bytes": "10" },
    young: {},
    compacted: {},
    trimmed: {},
  });
  const settingsOf = async (name: string) => (await readSettings(client, [name])).get(name);
  expect([await settingsOf("expired"), await settingsOf("large"), await settingsOf("young")]).toMatchObject([
    { "retention.ms": "-1" },
    { "retention.bytes": "-1" },
    topics.young[0],
  ]);
  const [word, ...args] = /To turn it on: odradek (.* expired .*)/.exec(stderr)[1].split(" ");
  await succeeds(source.run(word, ...args));
  await until(async () => (await settingsOf("expired"))["retention.ms"] === String(DAY_MS));
});

test("a topic policy that limits retention does not stop a restore", async () => {
  await newTopic(client, "capped", 1, { "retention.ms": String(30 * DAY_MS) });
  await write(client, "capped", ["a"]);
  await succeeds(backup("capped"));
  const policy = { topics: "capped-.*", config: { "retention.ms": { max: DAY_MS } } };
  await writePolicies(client, [["short", JSON.stringify(policy)]]);
  await expect(newTopic(client, "capped-new")).rejects.toThrow("retention.ms");
  expect(await restoreAs("capped", "capped-copy")).toMatchObject(finished(0, "Existing topics: capped-copy."));
  await writePolicies(client, [["short", null]]);
  expect((await readSettings(client, ["capped-copy"])).get("capped-copy")).toEqual({
    "retention.ms": String(30 * DAY_MS),
  });
});

test("after a wipe the last good backup is kept and named, until it is restored", async () => {
  await using old = await site(1);
  for (const name of ["a", "b"]) await newTopic(old.client, name);
  await write(old.client, "a", ["kept"]);
  const good = timeOf(await old.run("backup", "--to", "wiped"));
  await using wiped = await site(1);
  const scheduled = () => wiped.run("backup", "--to", "wiped", "--keep", "1s");
  const gone = finished(2, `(a, b). The last backup that has them is of ${good}`);
  expect(await scheduled()).toMatchObject(gone);
  // A client creates one of the topics again.
  await newTopic(wiped.client, "b");
  for (const _ of [1, 2]) {
    await Bun.sleep(1_010);
    expect(await scheduled()).toMatchObject(gone);
  }
  for (const args of [[], ["--topics", "b"], ["--until", String(Date.now() + 1_000)]]) {
    expect(await wiped.run("restore", "--from", "wiped", ...args)).toMatchObject(finished(1, `add --until ${good} to`));
  }
  await succeeds(wiped.run("restore", "--from", "wiped", "--until", good, "--exclude", "b"));
  expect(await valuesOf(wiped.client, "a")).toEqual(["kept"]);
  expect(await scheduled()).toMatchObject(finished(0, `--keep will remove the backup of ${good}`));
});

test("--keep warns before it removes the last backup with records that DeleteRecords removed", async () => {
  await newTopic(client, "purged");
  await write(client, "purged", ["a", "b"]);
  const good = timeOf(await backup("purged"));
  await deleteRecords(client, [{ topic: "purged", partition: 0, offset: 1 }]);
  await succeeds(backup("purged"));
  await Bun.sleep(1_010);
  expect(await backup("purged", "--keep", "1s")).toMatchObject(finished(0, `--keep will remove the backup of ${good}`));
  await succeeds(restoreAs("purged", "unpurged", "--until", good));
  expect(await valuesOf(client, "unpurged")).toEqual(["a", "b"]);
  await Bun.sleep(1_010);
  await succeeds(backup("purged", "--keep", "1s"));
  expect(await succeeds(source.run("backup", "--from", "purged", "--list"))).not.toContain(good);
});

test("an empty backup that 0.4 wrote is not restored, and does not expire the good one", async () => {
  await using old = await site(1);
  await newTopic(old.client, "a");
  const good = timeOf(await old.run("backup", "--to", "emptied"));
  await using wiped = await site(1);
  await wiped.run("backup", "--to", "emptied");
  for (const sequence of [1, 2]) asOldManifest("emptied", sequence);
  expect(await wiped.run("restore", "--from", "emptied")).toMatchObject(finished(1, `add --until ${good} to`));
  expect(await wiped.run("backup", "--to", "emptied")).toMatchObject(finished(2, "--accept-loss"));
  await succeeds(wiped.run("backup", "--to", "emptied", "--accept-loss"));
  await succeeds(wiped.run("backup", "--to", "emptied"));
  expect(await wiped.run("restore", "--from", "emptied")).toMatchObject(finished(0, "lacks the earlier records of a."));
});

test("a backup copies a lost or truncated object again, which repairs the earlier backups too", async () => {
  await newTopic(client, "lost");
  for (const value of "abc") {
    await write(client, "lost", [value]);
    await succeeds(backup("lost"));
  }
  const [first, second] = keysIn("lost", ".log");
  rmSync(join(directory, "lost", first));
  writeFileSync(join(directory, "lost", second), "short");
  expect(await verify("lost")).toMatchObject(finished(1, "run: odradek backup --verify --repair"));
  expect(await backup("lost")).toMatchObject(finished(0, `${first} was missing or corrupt, and has been copied again`));
  expect(await succeeds(verify("lost"))).toStartWith("Verified 4 backups");

  rmSync(join(directory, "lost", keysIn("lost", "index.json").at(-1)));
  expect(await backup("lost")).toMatchObject(finished(2, "This backup does not need it, but earlier ones do"));
  await succeeds(restoreAs("lost", "found"));
  expect(await valuesOf(client, "found")).toEqual(["a", "b", "c"]);
});

test("--repair copies a corrupt object again, or makes the next backup do without it", async () => {
  await newTopic(client, "rotten");
  for (const value of "ab") await write(client, "rotten", [value]);
  await succeeds(backup("rotten"));
  const path = join(directory, "rotten", keysIn("rotten", ".log")[0]);
  // The base offset, which only the object's checksum covers.
  const corrupt = () => writeFileSync(path, readFileSync(path).with(7, 9));
  corrupt();
  expect(await verify("rotten", "--repair")).toMatchObject(finished(0, "has been copied again"));
  await succeeds(verify("rotten"));
  corrupt();
  await deleteRecords(client, [{ topic: "rotten", partition: 0, offset: 1 }]);
  expect(await verify("rotten", "--repair")).toMatchObject(finished(1, "These objects cannot be repaired"));
  expect(await backup("rotten")).toMatchObject(finished(2, "cannot be repaired"));
  await succeeds(backup("rotten"));
  expect(await restoreAs("rotten", "fresh")).toMatchObject(finished(0, "lacks the earlier records of rotten-0"));
  expect(await valuesOf(client, "fresh")).toEqual(["b"]);
});

test("every backup that has a batch which cannot be restored says so", async () => {
  await newTopic(client, "huge-id");
  await write(client, "huge-id", ["a"], 0, { producerId: 2 ** 60, producerEpoch: 0, baseSequence: 0 });
  for (const value of "bc") {
    expect(await backup("huge-id")).toMatchObject(finished(2, "huge-id-0 cannot be restored: it has a producer id"));
    await write(client, "huge-id", [value]);
  }
  await deleteRecords(client, [{ topic: "huge-id", partition: 0, offset: 1 }]);
  await succeeds(backup("huge-id"));
  expect(await restoreAs("huge-id", "small-ids")).toMatchObject(finished(0, "lacks the earlier records of huge-id-0"));
  expect(await valuesOf(client, "small-ids")).toEqual(["b", "c"]);
});

test("a restore with --topics names a matching topic that only an earlier backup has", async () => {
  for (const name of ["shop-in", "shop-out"]) await newTopic(client, name);
  const backUp = () => source.run("backup", "--to", "shop", "--topics", "shop-.*");
  const good = timeOf(await backUp());
  await deleteTopic("shop-in");
  await backUp();
  const restore = (topics: string) =>
    source.run("restore", "--from", "shop", "--topics", topics, "--rename", "shop-out=sold", "--dry-run");
  expect(await restore("shop-.*")).toMatchObject(finished(0, `of shop-in. The last one that has them is of ${good}`));
  await succeeds(restore("shop-out"));
});

test("a restore skips a named gap, and an abort in the gap stays an abort", async () => {
  await newTopic(client, "gap");
  using producer = await transactor(source.bootstrap, "gap");
  await write(client, "gap", ["before"]);
  await producer.send("gap", "aborted");
  await succeeds(backup("gap"));
  await write(client, "gap", ["lost"]);
  await producer.end(false);
  await until(async () => (await readPartition(client, "gap")).end === 4);
  await succeeds(backup("gap"));
  await producer.send("gap", "after");
  await producer.end(true);
  await succeeds(backup("gap"));
  const [intact, key] = keysIn("gap", ".log");
  rmSync(join(directory, "gap", key));
  expect(await restoreAs("gap", "holed")).toMatchObject(finished(1, `add --skip ${key}`));
  expect(await restoreAs("gap", "holed", "--skip", key, "--skip", intact)).toMatchObject({
    exitCode: 2,
    stderr: `WARN Offsets 2 to 3 of gap-0 are not restored. Object ${key} is missing. Transactions around them may be incomplete.\n`,
  });
  expect(await valuesOf(client, "holed")).toEqual(["before", "after"]);
});

test.each([0, 3])(
  "an idempotent producer in epoch %d goes on after its topic is brought back",
  async (producerEpoch) => {
    const name = `idle-${producerEpoch}`;
    await newTopic(client, name);
    const request = { transactionalId: null, transactionTimeoutMs: 0, producerId: -1, producerEpoch: -1 };
    const { producerId } = await until(async () => {
      const response = await client.sendToAny(InitProducerId, { ...request, enable2Pc: false, keepPreparedTxn: false });
      return response.errorCode === 0 && response;
    });
    const send = (baseSequence: number) =>
      write(client, name, [`${baseSequence}`], 0, { producerId, producerEpoch, baseSequence });
    await send(0);
    await succeeds(backup(name));
    await send(1);
    await deleteTopic(name);
    await succeeds(source.run("restore", "--from", name));
    await send(2);
    // From then on its sequence numbers are checked again.
    await send(2);
    await expect(send(7)).rejects.toThrow("sequence");
    expect(await valuesOf(client, name)).toEqual(["0", "2"]);
  },
);

test("--exclude leaves topics out of a backup and of a restore", async () => {
  for (const name of ["app-in", "app-out", "app-x-repartition"]) await newTopic(client, name);
  await succeeds(source.run("backup", "--to", "app", "--topics", "app-.*", "--exclude", ".*-repartition"));
  const report = await succeeds(
    source.run("restore", "--from", "app", "--exclude", "app-in", "--rename", "app-out=out", "--json"),
  );
  expect(JSON.parse(report).topics.map(({ topic }) => topic)).toEqual(["app-out"]);
});

test("a restore names a node that has no restore API, before it creates anything", async () => {
  await newTopic(client, "upgrading");
  await succeeds(backup("upgrading"));
  await using target = await site(3);
  const { port } = target.nodes[2].listeners.broker[0];
  const { send } = SocketTransport.prototype;
  using _ = spyOn(SocketTransport.prototype, "send").mockImplementation(function (to, message, ...rest) {
    const closes = message === RestoreTopics && to.port === port;
    return closes
      ? Promise.reject(new ChannelError("disconnected", true, "closed"))
      : send.call(this, to, message, ...rest);
  });
  expect(await target.run("restore", "--from", "upgrading")).toMatchObject(finished(1, `:${port}) runs Apache Kafka`));
  expect(await listTopics(target.client)).toEqual([]);
});

/** Resolves with the commands for a topic of its own in a new bucket. */
async function inBucket(name: string, rules: BucketRules) {
  const { url } = await serve([bucketMock(Object.assign(rules, { matchesBareEtags: true })).handler]);
  cleanups.push(isolateAws(url, KEYS));
  await newTopic(client, name);
  await write(client, name, ["a"]);
  const location = "s3://bucket/kafka";
  return {
    backUp: (...args: string[]) => source.run("backup", "--to", location, "--topics", name, ...args),
    async expectRestorable(): Promise<void> {
      await succeeds(runCommand("backup", ["--from", location, "--verify"]));
      await succeeds(source.run("restore", "--from", location, "--rename", `${name}=${name}-copy`));
      expect(await valuesOf(client, `${name}-copy`)).toEqual(["a"]);
    },
  };
}

test("a backup in S3 has the connectors' passwords only on request", async () => {
  const { url } = await serve([bucketMock({ matchesBareEtags: true }).handler]);
  cleanups.push(isolateAws(url, KEYS));
  for (const name of ["connect-configs", "connect-offsets", "etl-state"])
    await newTopic(client, name, 1, {
      "cleanup.policy": "compact",
      ...(name === "etl-state" && { "odradek.owner": "connect" }),
    });
  const backUp = async (...more: string[]) => {
    const finished = await source.run("backup", "--to", "s3://bucket/kafka", "--topics", "connect-.*|etl-.*", ...more);
    expect(finished.exitCode, finished.stderr).toBe(0);
    return finished.stdout;
  };
  const leftOut =
    /Backed up 1 topic .*the connectors in connect-configs(,| and) etl-state, which need --connector-passwords/s;
  expect(await backUp()).toMatch(leftOut);
  expect(await backUp("--connector-passwords")).toContain("Backed up 3 topics");
  expect(await backUp()).toMatch(leftOut);
});

test("a backup works with Object Lock, throttling and a policy against deletes, and detects changed uploads", async () => {
  const rules = { needsChecksum: true, slowDowns: 4, flips: Infinity, deniesDeletes: true };
  const { backUp, expectRestorable } = await inBucket("locked", rules);
  expect(await backUp()).toMatchObject(finished(1, "BadDigest"));
  rules.flips = 1;
  expect(await backUp()).toMatchObject(finished(0, "Cannot remove what earlier runs have left"));
  await expectRestorable();
});

test("a backup takes the encryption setting that its hint names", async () => {
  const { backUp, expectRestorable } = await inBucket("encrypted", { needsEncryption: "aws:kms" });
  expect(await backUp()).toMatchObject(
    finished(1, "odradek.remote.storage.sse). Put that setting in the file of --command-config."),
  );
  const file = join(directory, "sse.properties");
  writeFileSync(file, "odradek.remote.storage.sse=kms\n");
  expect(await backUp("--command-config", file)).toMatchObject(finished(1, "odradek.remote.storage.sse"));
  writeFileSync(file, "odradek.remote.storage.sse=aws:kms\nodradek.remote.storage.sse.kms.key.id=alias/k\n");
  await succeeds(backUp("--command-config", file));
  await expectRestorable();
});

test.each(["ignored", "notImplemented"] as const)(
  "If-None-Match is %s: one writer can use the bucket",
  async (conditions) => {
    const { backUp, expectRestorable } = await inBucket(conditions, { conditions });
    expect(await backUp()).toMatchObject(finished(1, "add --single-writer"));
    for (const _ of [1, 2]) await succeeds(backUp("--single-writer"));
    await expectRestorable();
  },
);
