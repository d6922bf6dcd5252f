/** `odradek backup` and `odradek restore` against nodes in this process, with a directory as the location. */

import { afterAll, beforeAll, expect, spyOn, test } from "bun:test";
import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { StoreError } from "../../../base/object-store.ts";
import { grantsOf } from "../../../protocol/acl-presets.ts";
import { operations, patternTypes, permissionTypes, resourceTypes } from "../../../protocol/acls.ts";
import { RestoreTopics } from "../../../protocol/own/messages/restore-topics.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { runCommand, startCommand } from "../../../src/cli/testing/run.ts";
import { createAcls, describeAcls } from "../../../src/client/admin/acls.ts";
import { alterOffsets, committedOffsets } from "../../../src/client/admin/groups.ts";
import { deleteRecords } from "../../../src/client/admin/leaders.ts";
import { readQuotas } from "../../../src/client/admin/quotas.ts";
import { deleteTopics, listTopics } from "../../../src/client/admin/topics.ts";
import { Consumer } from "../../../src/client/consumer/consumer.ts";
import { FileStore } from "../../../src/common/runtime/object-store/file-store.ts";
import { Archive } from "../../../src/services/backup/archive/archive.ts";
import { backUp } from "../../../src/services/backup/copy/backup.ts";
import { readSettings } from "../../../src/services/backup/copy/cluster-state.ts";
import { restore as runRestore } from "../../../src/services/backup/restore/restore.ts";
import { quietTransfer } from "../../../src/services/backup/testing/memory-archive.ts";
import { startHttpCluster, withUsers } from "../../harness/http.ts";
import { temporary } from "../../harness/place.ts";
import { reservePort } from "../../harness/ports.ts";
import {
  connect,
  moment,
  newTopic,
  readPartition,
  recordOf,
  transactor,
  valuesOf,
  write,
} from "../../harness/topics.ts";
import { until } from "../../harness/wait.ts";
import { avro, registryAt } from "../registry/support.ts";
import { authorizer, OTHER_ID, sitesIn, succeeds } from "./sites.ts";

const { path: directory, remove } = temporary("backup");
const site = sitesIn(directory);

let source: Awaited<ReturnType<typeof site>>;
let client: typeof source.client;
beforeAll(async () => {
  const cleaner = { "log.cleaner.backoff.ms": "20", "log.cleaner.dedupe.buffer.size": "4194304" };
  source = await site(1, cleaner, "4L6g3nShT-eMCtK--X86sw");
  client = source.client;
});
afterAll(async () => {
  await source.stop();
  remove();
});

/** Each test has one topic, and a location of the same name. */
const backup = (name, ...args) => source.run("backup", "--to", name, "--topics", name, ...args);
const restore = (name, ...args) => source.run("restore", "--from", name, ...args);
const inspect = (name, ...args) => runCommand("backup", ["--from", name, ...args], { cwd: directory });
const archiveAt = (name) => new Archive(new FileStore(join(directory, name), ""));
const only = (name) => ({ matches: (topic) => topic === name });
const segmentsIn = (name) =>
  readdirSync(join(directory, name), { recursive: true })
    .filter((file) => file.endsWith(".log"))
    .sort()
    .map((file) => join(directory, name, file));

let copies = 0;
/** Beside the live topic. Resolves with the new name. */
async function restoreCopy(name, ...args) {
  const copy = `copy-${copies++}`;
  await succeeds(restore(name, "--rename", `${name}=${copy}`, ...args));
  return copy;
}

async function deleteTopic(name) {
  await deleteTopics(client, [name]);
  await until(async () => !(await listTopics(client)).some((each) => each.name === name));
}

test("a whole cluster comes back on three new nodes: batches, groups, settings, ACLs, quotas and schemas", async () => {
  await using old = await site(1, { ...authorizer, "log.retention.ms": "999999999" }, "BBBBBBBBQACAAAAAAAAAAQ");
  await newTopic(old.client, "orders", 2, { "segment.ms": "777777" });
  await newTopic(old.client, "drained");
  for (const codec of ["none", "gzip", "lz4", "zstd"]) await write(old.client, "orders", ["a", "b", "c"], 0, { codec });
  using producer = await transactor(old.bootstrap, "p");
  for (const commits of [true, false, true]) {
    await producer.send("orders", `commits ${commits}`);
    await producer.end(commits);
  }
  await until(async () => (await readPartition(old.client, "orders", 1)).end === 6);
  await write(old.client, "drained", ["x", "y"]);
  await deleteRecords(old.client, [
    { topic: "orders", partition: 0, offset: 4 },
    { topic: "drained", partition: 0, offset: 2 },
  ]);
  await alterOffsets(old.client, "g", [{ topic: "orders", partition: 0, offset: 7, metadata: "note" }]);
  await succeeds(old.run("acls", "--add", "--allow-principal", "User:a", "--operation", "Read", "--topic", "orders"));
  await succeeds(old.run("configs", "--alter", "--user", "a", "--add-config", "producer_byte_rate=1024"));
  for (const name of ["A", "B"]) await registryAt(old.nodes[0].httpUrl)(`POST /subjects/${name}/versions`, avro(name));
  expect(await succeeds(old.run("backup", "--to", "whole"))).toStartWith("Backed up 3 topics and 1 group as of 20");
  expect((await source.run("backup", "--to", "whole")).stderr).toContain("has backups of cluster BBBBBBBB");

  await using fresh = await site(3, authorizer);
  expect(await succeeds(fresh.run("restore", "--from", "whole", "--dry-run"))).toContain(
    "orders: 2 partitions, 20 offsets",
  );
  expect(await listTopics(fresh.client)).toEqual([]);
  await succeeds(fresh.run("restore", "--from", "whole"));
  await fresh.settled();
  for (const [topic, partition] of [
    ["orders", 0],
    ["orders", 1],
    ["drained", 0],
  ]) {
    expect(await readPartition(fresh.client, topic, partition)).toEqual(
      await readPartition(old.client, topic, partition),
    );
  }
  const stateOf = ({ client }) =>
    Promise.all([
      committedOffsets(client, "g"),
      describeAcls(client, null),
      readQuotas(client),
      readSettings(client, ["orders"]),
    ]);
  expect(await stateOf(fresh)).toEqual(await stateOf(old));
  const registry = registryAt(fresh.nodes[1].httpUrl);
  await until(async () => (await registry("GET /schemas/ids/2")).status === 200);
  await until(async () => (await registry("POST /subjects/C/versions", avro("C"))).body.id === 3);
  // It must not get the id of the old cluster's producer, whose first sequence number the log remembers.
  using successor = await transactor(fresh.bootstrap, "p");
  await successor.send("orders", "new");
  await successor.end(true);
  await until(async () => (await valuesOf(fresh.client, "orders", 1)).at(-1) === "new");
  expect((await fresh.run("restore", "--from", "whole")).stderr).toContain(
    "These topics exist: _schemas, drained, orders.",
  );
  expect(fresh.errors).toEqual([]);
});

test("a run copies only what is new, and a deleted topic comes back for its producer and its group", async () => {
  await newTopic(client, "deleted");
  using producer = await transactor(source.bootstrap, "deleted");
  await write(client, "deleted", ["a", "b"]);
  await succeeds(backup("deleted"));
  expect(await succeeds(backup("deleted"))).toEndWith("copied 0 B.\n");
  await producer.send("deleted", "c");
  await producer.end(true);
  await until(async () => (await valuesOf(client, "deleted")).length === 3);
  await alterOffsets(client, "reader", [{ topic: "deleted", partition: 0, offset: 1 }]);
  await succeeds(backup("deleted"));
  expect(
    segmentsIn("deleted")
      .map((file) => /(\d+)\.deleted-0/.exec(file)[1])
      .map(Number),
  ).toEqual([0, 2]);
  await deleteTopic("deleted");
  await newTopic(client, "bystander");
  expect((await source.run("backup", "--to", "deleted", "--topics", "deleted|bystander")).stderr).toContain(
    "Topic deleted was deleted",
  );
  await succeeds(restore("deleted", "--topics", "deleted"));
  expect(await committedOffsets(client, "reader")).toMatchObject([{ offset: 1 }]);
  using successor = await transactor(source.bootstrap, "deleted");
  await successor.send("deleted", "d");
  await successor.end(true);
  await until(async () => (await valuesOf(client, "deleted")).length === 4);
  expect(await valuesOf(client, "deleted")).toEqual(["a", "b", "c", "d"]);
});

test("--until leaves out a bad write and the transaction that was open, and has the groups of the backup before", async () => {
  await newTopic(client, "until", 2);
  using producer = await transactor(source.bootstrap, "until");
  const commit = async (count) => {
    await producer.end(true);
    for (const n of [0, 1]) await until(async () => (await valuesOf(client, "until", n)).length === count);
  };
  await producer.send("until", "first");
  await commit(1);
  // A slow append must not give the markers of one transaction different times, which would put it in doubt.
  const replica = source.nodes[0].services.replicas.get("until", 0);
  const append = replica.append.bind(replica);
  replica.append = (...args) => {
    Bun.sleepSync(3);
    return append(...args);
  };
  const beforeBackups = await moment();
  await alterOffsets(client, "then", [{ topic: "until", partition: 0, offset: 1 }]);
  await producer.send("until", "second");
  await succeeds(backup("until"));
  const [{ time }] = JSON.parse(await succeeds(inspect("until", "--list", "--json"))).backups;
  await commit(2);
  await moment();
  await producer.send("until", "open");
  const good = await moment();
  await commit(3);
  await write(client, "until", ["bad"]);
  await alterOffsets(client, "then", [{ topic: "until", partition: 0, offset: 7 }]);
  await succeeds(backup("until"));
  const both = (topic) => Promise.all([0, 1].map((n) => valuesOf(client, topic, n)));
  expect(await both(await restoreCopy("until", "--until", time))).toEqual([["first"], ["first"]]);
  const copy = "between";
  expect(await restore("until", "--until", good, "--rename", `until=${copy}`)).toMatchObject({
    exitCode: 0,
    stderr: expect.stringContaining(`transactions: then. For an exact restore, use --until ${time} or`),
  });
  expect(await both(copy)).toEqual([
    ["first", "second"],
    ["first", "second"],
  ]);
  expect(await committedOffsets(client, "then")).toContainEqual(expect.objectContaining({ topic: copy, offset: 1 }));
  const early = await restore("until", "--until", beforeBackups, "--rename", "until=early");
  expect([early.exitCode, early.stderr]).toEqual([2, expect.stringContaining("No group offsets are restored")]);
  expect(await both("early")).toEqual([["first"], ["first"]]);
});

test("records that were deleted first, a truncation and a re-created topic are reported, and never joined", async () => {
  await newTopic(client, "gaps");
  const times = [];
  const step = async (problem) => {
    const { exitCode, stderr, stdout } = await backup("gaps");
    expect([exitCode, stderr]).toEqual(problem ? [2, expect.stringContaining(problem)] : [0, ""]);
    times.push(/as of (\S+);/.exec(stdout)[1]);
  };
  await write(client, "gaps", ["a"]);
  await step(null);
  for (const value of ["b", "c", "d", "e"]) await write(client, "gaps", [value]);
  await deleteRecords(client, [{ topic: "gaps", partition: 0, offset: 3 }]);
  await step("Offsets 1 to 2 of gaps-0 were deleted before they were copied");
  const replica = source.nodes[0].services.replicas.get("gaps", 0);
  await replica.log.truncateTo(4);
  replica.mirrorMoved();
  for (const value of ["E", "F"]) await write(client, "gaps", [value]);
  await step("gaps-0 no longer has the record that was copied from offset 4");
  await deleteTopic("gaps");
  await newTopic(client, "gaps");
  for (const value of "1234567") await write(client, "gaps", [value]);
  await step("Topic gaps was deleted and created again");
  const restored = [];
  for (const time of times)
    restored.push((await valuesOf(client, await restoreCopy("gaps", "--until", time))).join(""));
  expect(restored).toEqual(["a", "de", "dEF", "1234567"]);
  expect(await succeeds(inspect("gaps", "--list"))).toContain("\n  Offsets 1 to 2 of gaps-0");
});

test("the first backup after a restore is complete, and exits with 0", async () => {
  await newTopic(client, "revived");
  await write(client, "revived", ["a"]);
  await succeeds(backup("revived"));
  await deleteTopic("revived");
  await succeeds(restore("revived"));
  expect(await backup("revived")).toMatchObject({ exitCode: 0, stderr: expect.stringContaining("was restored") });
  expect((await restore("revived", "--rename", "revived=twice")).exitCode).toBe(0);
  expect(await valuesOf(client, "twice")).toEqual(["a"]);
});

test("a compacted topic is copied again when tombstones may have been missed", async () => {
  const eager = { "segment.ms": "1", "delete.retention.ms": "1", "min.cleanable.dirty.ratio": "0" };
  await newTopic(client, "table", 1, { "cleanup.policy": "compact", ...eager });
  await write(client, "table", [recordOf("1", "gone"), recordOf("1", "kept")]);
  await succeeds(backup("table"));
  await write(client, "table", [recordOf(null, "gone")]);
  const keysOf = async (topic) => new Set((await readPartition(client, topic)).records.map(({ key }) => key));
  await until(
    async () => (await write(client, "table", [recordOf("x", "filler")])) && !(await keysOf("table")).has("gone"),
  );
  expect(await backup("table")).toMatchObject({
    exitCode: 0,
    stderr: expect.stringContaining("Copying table-0 again"),
  });
  expect(await keysOf(await restoreCopy("table"))).toEqual(new Set(["kept", "filler"]));
});

test("a compacted topic is also copied again if delete.retention.ms passes between the cut and the fetch", async () => {
  const eager = { "segment.ms": "1", "delete.retention.ms": "3600000", "min.cleanable.dirty.ratio": "0" };
  await newTopic(client, "late", 1, { "cleanup.policy": "compact", ...eager });
  const slow = await connect(source.bootstrap);
  const archive = archiveAt("late");
  const logIdOfBackup = async () => {
    const { topics } = await backUp({ client: slow, archive, transfer: quietTransfer(), topics: only("late") });
    return topics[0].partitions[0].logId;
  };
  await write(client, "late", [recordOf("1", "kept")]);
  const first = await logIdOfBackup();
  await write(client, "late", [recordOf("old", "key")]);
  await until(async () => {
    await write(client, "late", [recordOf("new", "key")]);
    return !(await valuesOf(client, "late")).includes("old");
  });
  let aheadMs = 0;
  const { clock } = slow.ports;
  const get = (_, name) => (name === "nowMs" ? () => clock.nowMs() + aheadMs : clock[name]?.bind(clock));
  slow.ports = { ...slow.ports, clock: new Proxy({}, { get }) };
  const send = slow.transport.send.bind(slow.transport);
  slow.transport.send = (to, message, ...rest) => {
    if (message.name === "Fetch") aheadMs = 3_600_000;
    return send(to, message, ...rest);
  };
  expect(await logIdOfBackup().finally(() => slow.close())).not.toBe(first);
});

test("a corrupt object stops a restore before it is written, and the same command continues after the repair", async () => {
  await newTopic(client, "damaged");
  for (const value of "abc") {
    await write(client, "damaged", [value]);
    await succeeds(backup("damaged"));
  }
  const file = segmentsIn("damaged")[1];
  const bytes = readFileSync(file);
  const named = `Object ${relative(join(directory, "damaged"), file)} is`;
  const args = ["--rename", "damaged=repaired"];
  // The base offset, which the batch's own checksum does not cover.
  for (const damage of [() => writeFileSync(file, bytes.with(7, 9)), () => rmSync(file)]) {
    damage();
    for (const finished of [await inspect("damaged", "--verify"), await restore("damaged", ...args)]) {
      expect(finished).toMatchObject({ exitCode: 1, stderr: expect.stringContaining(named) });
    }
  }
  expect(await valuesOf(client, "repaired")).toEqual(["a"]);
  await expect(write(client, "repaired", ["x"])).rejects.toThrow("read-only until odradek restore has finished");
  expect((await restore("damaged", ...args, "--until", await moment())).stderr).toContain(
    "A restore with other options",
  );
  writeFileSync(file, bytes);
  await write(client, "damaged", ["newer than the restore"]);
  await succeeds(backup("damaged"));
  await succeeds(restore("damaged", ...args));
  expect(await valuesOf(client, "repaired")).toEqual(["a", "b", "c"]);
  expect(await succeeds(inspect("damaged", "--verify"))).toStartWith("Verified 4 backups");
});

test("a restore that is interrupted after any request is finished by the same command", async () => {
  for (const name of ["twin-a", "twin-b"]) {
    await newTopic(client, name, 1, { "retention.ms": "99999999" });
    for (const value of "xy") await write(client, name, [value]);
    await deleteRecords(client, [{ topic: name, partition: 0, offset: 1 }]);
  }
  await succeeds(source.run("backup", "--to", "twins", "--topics", "twin-."));
  let limit = 1;
  for (let isInterrupted = true; isInterrupted; limit++) {
    const renames = new Map(["twin-a", "twin-b"].map((name) => [name, `${name}-${limit}`]));
    const options = { archive: archiveAt("twins"), topics: null, renames, settings: {}, isDryRun: false };
    const failing = await connect(source.bootstrap);
    const send = failing.transport.send.bind(failing.transport);
    let left = limit;
    failing.transport.send = (to, message, ...rest) =>
      message === RestoreTopics && left-- <= 0 ? Promise.reject(new Error("killed")) : send(to, message, ...rest);
    isInterrupted = await runRestore({ ...options, client: failing, transfer: quietTransfer() }).then(
      () => false,
      ({ message }) => message === "killed" || expect.unreachable(message),
    );
    failing.close();
    const settings = () =>
      readSettings(client, [...renames.values()]).then(
        (all) => [...all.values()],
        () => [],
      );
    const wanted = [{ "retention.ms": "99999999" }, { "retention.ms": "99999999" }];
    if (!Bun.deepEquals(await settings(), wanted)) await runRestore({ ...options, client, transfer: quietTransfer() });
    expect(await settings()).toEqual(wanted);
    for (const [name, copy] of renames)
      expect(await readPartition(client, copy)).toEqual(await readPartition(client, name));
  }
  expect(limit).toBeGreaterThan(18);
});

test("a long run leaves checkpoints, from which the next one continues", async () => {
  await newTopic(client, "long", 3);
  for (const n of [0, 1, 2]) await write(client, "long", ["x".repeat(1_000)], n);
  const archive = archiveAt("long");
  const create = archive.store.create.bind(archive.store);
  archive.store.create = (key, bytes) =>
    key === "manifests/0000000003.json" ? Promise.reject(new Error("killed")) : create(key, bytes);
  const options = { client, archive, transfer: quietTransfer(), topics: only("long"), checkpointMs: 0 };
  await expect(backUp(options)).rejects.toThrow("killed");
  expect((await restore("long")).stderr).toBe("Error: This location has no complete backup.\n");
  expect(await succeeds(backup("long"))).toEndWith("copied 1.1 kB.\n");
  expect(segmentsIn("long")).toHaveLength(3);
  const copy = await restoreCopy("long");
  for (const n of [0, 1, 2])
    expect(await readPartition(client, copy, n)).toEqual(await readPartition(client, "long", n));
});

/** Until it is disposed, a directory rejects these objects as a full disk would. */
function fullDiskFor(pattern) {
  const { create } = FileStore.prototype;
  return spyOn(FileStore.prototype, "create").mockImplementation(function (key, bytes) {
    return pattern.test(key) ? Promise.reject(new StoreError("ENOSPC")) : create.call(this, key, bytes);
  });
}

test("a run that fails removes its objects, so that it does not keep a disk full", async () => {
  await newTopic(client, "full", 2);
  await write(client, "full", ["a"]);
  await succeeds(backup("full"));
  const files = () => readdirSync(join(directory, "full"), { recursive: true }).filter((file) => /\/.*[-.]/.test(file));
  const before = files().sort();
  for (const n of [0, 1]) await write(client, "full", ["b"], n);
  for (const pattern of [/full-1/, /index/]) {
    using _ = fullDiskFor(pattern);
    expect(await backup("full")).toMatchObject({ exitCode: 1, stderr: "Error: ENOSPC\n" });
    expect(files().sort()).toEqual(before);
  }
  // A PUT that has failed may still take effect, so the objects of its manifest stay.
  using _ = fullDiskFor(/manifests/);
  expect((await backup("full")).exitCode).toBe(1);
  expect(segmentsIn("full")).toHaveLength(3);
});

test("a run without room for a fresh copy of a compacted topic still reports its backup", async () => {
  const eager = { "segment.ms": "1", "min.cleanable.dirty.ratio": "0" };
  await newTopic(client, "renewed", 1, { "cleanup.policy": "compact", ...eager });
  await write(client, "renewed", [recordOf("old", "key")]);
  await succeeds(backup("renewed"));
  await until(async () => {
    await write(client, "renewed", [recordOf("new", "key")]);
    return !(await valuesOf(client, "renewed")).includes("old");
  });
  await Bun.sleep(1_010);
  {
    using _ = fullDiskFor(/data\/0+3-/);
    expect(await backup("renewed", "--keep", "1s")).toMatchObject({
      exitCode: 2,
      stdout: expect.stringContaining("Backed up 1 topic"),
      stderr: expect.stringMatching(/not copied afresh.*ENOSPC/),
    });
  }
  await succeeds(backup("renewed", "--keep", "1s"));
  expect(await valuesOf(client, await restoreCopy("renewed"))).not.toContain("old");
});

test("a shorter --keep frees a location that is too full for another backup", async () => {
  await newTopic(client, "shrunk");
  for (const _ of [1, 2]) await succeeds(backup("shrunk"));
  await Bun.sleep(1_010);
  await succeeds(backup("shrunk"));
  using _ = fullDiskFor(/./);
  await using other = await site(1);
  expect((await other.run("backup", "--to", "shrunk", "--keep", "1s")).exitCode).toBe(1);
  expect(await archiveAt("shrunk").sequences()).toEqual([1, 2, 3]);
  expect(await backup("shrunk", "--keep", "1s")).toMatchObject({ exitCode: 1, stdout: "Removed 1 old backup.\n" });
  expect(await archiveAt("shrunk").sequences()).toEqual([2, 3]);
});

test("a restore needs no word if the cluster's registry has the backup's schemas, or is the same", async () => {
  await using old = await site(1, {}, "BBBBBBBBQACAAAAAAAAAAQ");
  await using other = await site(1);
  for (const each of [old, other]) await registryAt(each.nodes[0].httpUrl)("POST /subjects/A/versions", avro("A"));
  await newTopic(old.client, "typed");
  await succeeds(old.run("backup", "--to", "typed"));
  const args = ["--from", "typed", "--topics", "typed", "--rename", "typed=typed-before"];
  await succeeds(old.run("restore", ...args));
  await succeeds(other.run("restore", ...args));
});

test("a restore to a time before the first backup warns if records may be missing", async () => {
  await newTopic(client, "unseen", 2);
  await write(client, "unseen", ["a", "b"]);
  const time = await moment();
  await succeeds(backup("unseen"));
  const dryRun = (until) => restore("unseen", "--until", until, "--rename", "unseen=seen", "--dry-run");
  await succeeds(dryRun(time));
  for (const early of [String(Math.floor(Number(time) / 1_000) - 3_600), "1999-01-01"]) {
    expect(await dryRun(early)).toMatchObject({
      exitCode: 1,
      stderr: expect.stringContaining("before all its records"),
    });
  }
  const seconds = await dryRun(String(Math.ceil(Date.now() / 1_000)));
  expect([seconds.exitCode, seconds.stdout]).toEqual([0, expect.stringContaining("2 partitions, 2 offsets")]);
  rmSync(join(directory, "unseen"), { recursive: true });
  await deleteRecords(client, [{ topic: "unseen", partition: 0, offset: 1 }]);
  await succeeds(backup("unseen"));
  expect((await dryRun(time)).stderr).toContain("Records that were deleted in between are missing.");
});

test("--follow serves the age of the last backup, outlives failures, and --keep removes old backups", async () => {
  await newTopic(client, "follow");
  await write(client, "follow", ["a"]);
  const address = `127.0.0.1:${await reservePort()}`;
  const args = ["--bootstrap-server", source.bootstrap, "--to", "follow", "--topics", "follow", "--follow"];
  const running = startCommand("backup", [...args, "--interval", "1s", "--keep", "1s", "--metrics-listener", address], {
    cwd: directory,
  });
  await until(() => String(running.stdoutBytes()).includes("Removed"));
  const metric = async (name) =>
    Number(
      new RegExp(`^odradek_backup_${name} (\\d+)$`, "m").exec(
        await (await fetch(`http://${address}/metrics`)).text(),
      )[1],
    );
  expect([await metric("failures_total"), await metric("copied_bytes_total")]).toEqual([
    0,
    readFileSync(segmentsIn("follow")[0]).length,
  ]);
  await deleteTopic("follow");
  await until(async () => (await metric("failures_total")) > 0 && (await metric("age_seconds")) >= 1);
  running.interrupt();
  expect(await running.finished).toMatchObject({ exitCode: 0, stderr: expect.stringContaining("will be tried again") });
  await succeeds(restore("follow", "--topics", "follow"));
  expect(await valuesOf(client, "follow")).toEqual(["a"]);
});

test("--follow builds its client anew for each run, and outlives a file that cannot be used", async () => {
  await newTopic(client, "reconnect");
  const file = join(directory, "reconnect.properties");
  const provided = join(directory, "protocol");
  const provider = "org.apache.kafka.common.config.provider.DirectoryConfigProvider";
  writeFileSync(provided, "PLAINTEXT");
  writeFileSync(
    file,
    `config.providers=dir\nconfig.providers.dir.class=${provider}\nsecurity.protocol=\${dir:${directory}:protocol}`,
  );
  const args = ["--bootstrap-server", source.bootstrap, "--to", "reconnect", "--topics", "reconnect", "--follow"];
  const running = startCommand("backup", [...args, "--interval", "1s", "--command-config", file], { cwd: directory });
  const count = () => String(running.stdoutBytes()).split("Backed up").length - 1;
  await until(() => count() > 0);
  writeFileSync(provided, "NONE");
  await until(() => /tried again: .*security\.protocol/.test(running.stderr()));
  const before = count();
  writeFileSync(provided, "PLAINTEXT");
  await until(() => count() > before);
  running.interrupt();
  expect((await running.finished).exitCode).toBe(0);
});

test("records that only tiered storage has are backed up, and restored to local disks", async () => {
  await using old = await site(1, {
    "remote.log.storage.system.enable": "true",
    "odradek.remote.storage.url": `file://${directory}/tier`,
    "remote.log.manager.task.interval.ms": "20",
    "rlmm.config.remote.log.metadata.topic.num.partitions": "1",
    "log.retention.check.interval.ms": "20",
    "log.initial.task.delay.ms": "0",
  });
  await newTopic(old.client, "tiered", 1, {
    "remote.storage.enable": "true",
    "segment.ms": "1",
    "local.retention.bytes": "1",
  });
  const { log } = old.nodes[0].services.replicas.get("tiered", 0);
  await until(async () => (await write(old.client, "tiered", ["a"])) > 0 && log.localLogStartOffset > 2);
  await succeeds(old.run("backup", "--to", "tiered"));
  const { exitCode, stderr } = await restore("tiered");
  expect([exitCode, stderr]).toEqual([0, expect.stringContaining("settings of tiered are not restored")]);
  expect(await readPartition(client, "tiered")).toEqual({ ...(await readPartition(old.client, "tiered")), start: 0 });
});

test("a throttle holds both commands back, a terminal shows progress, and old records get a warning", async () => {
  await newTopic(client, "slow", 1, { "retention.ms": "-1" });
  await write(client, "slow", [recordOf("x".repeat(30_000), null, 1_000)]);
  for (const [word, ...args] of [
    ["backup", "--to", "slow", "--topics", "slow"],
    ["restore", "--from", "slow", "--rename", "slow=slower", "--config", "retention.ms=5000"],
  ]) {
    const startMs = performance.now();
    const all = ["--bootstrap-server", source.bootstrap, "--throttle", "60000", ...args];
    const { stderr } = await runCommand(word, all, { cwd: directory, isTerminal: true });
    expect(performance.now() - startMs).toBeGreaterThan(490);
    expect(stderr).toContain(": 100%, 30.1 kB at ");
    expect(stderr.includes("Retention will delete the records of slow")).toBe(word === "restore");
  }
  expect((await readSettings(client, ["slower"])).get("slower")).toEqual({ "retention.ms": "5000" });
});

test("a group with members keeps its offsets, and is reported", async () => {
  await newTopic(client, "busy");
  await write(client, "busy", ["a"]);
  await alterOffsets(client, "busy", [{ topic: "busy", partition: 0, offset: 0 }]);
  await succeeds(backup("busy"));
  const member = await connect(source.bootstrap, { "group.id": "busy" });
  const consumer = new Consumer(member, { warn() {} });
  consumer.subscribe(["busy"]);
  await until(async () => (await consumer.poll(100)).length > 0);
  const { exitCode, stderr } = await restore("busy", "--rename", "busy=idle");
  await consumer.close();
  member.close();
  expect([exitCode, stderr]).toEqual([2, "WARN Group busy has members, so its offsets were not set: idle-0 at 0.\n"]);
});

test("bad options get one sentence, and change nothing", async () => {
  for (const name of ["bad", "bad2"]) await newTopic(client, name);
  await succeeds(source.run("backup", "--to", "bad", "--topics", "bad2?"));
  writeFileSync(join(directory, "file"), "");
  const before = await listTopics(client);
  for (const [line, message] of [
    ["backup", "--to"],
    ["backup --to x --keep 30", "--keep takes a duration"],
    ["backup --from x --list --interval 1m", "--to"],
    ["backup --to x --follow --metrics-listener nowhere", "--metrics-listener takes host:port"],
    ["backup --to x --topics (", "not a valid regular expression"],
    ["backup --to x --exclude (", "--exclude is not a valid regular expression"],
    ["backup --to x --single-writer", "applies only to an s3:// location"],
    ["backup --to x --repair", "--verify"],
    ["restore --from bad --exclude .*", "--exclude matches every topic"],
    ["restore --from bad --skip x --rename bad=x --rename bad2=y", "--skip names x, which is not a segment"],
    ["backup --to x --topics none", "No topic matches"],
    ["backup --to x --throttle=-1", "should not be negative"],
    ["backup --to gs://bucket/x", "--to must be s3://bucket/prefix"],
    ["backup --to s3://key:secret@bucket/x", "--to must not contain credentials"],
    ["backup --to file", "ENOTDIR"],
    ["backup --from x --verify", "no complete backup"],
    ["restore --from bad --until yesterday", "--until takes a time"],
    ["restore --from bad --topics none", "No backup has a topic that matches"],
    ["restore --from bad --rename bad", "--rename takes OLD=NEW"],
    ["restore --from bad --rename other=x", "not among the topics"],
    ["restore --from bad --rename bad=a/b", "Topic name is invalid"],
    ["restore --from bad --rename bad=__consumer_offsets", "the cluster's own"],
    ["restore --from bad --rename bad=x --rename bad2=x", "Two topics would be restored as x"],
    ["restore --from bad --rename bad=x", "These topics exist: bad2."],
    ["restore --from bad --config retention.ms=soon", 'retention.ms cannot be "soon"'],
  ]) {
    const { exitCode, stderr } = await source.run(...line.split(" "));
    expect([line, exitCode, stderr]).toEqual([line, 1, expect.stringMatching(/^Error: .*\n$/)]);
    expect(stderr).toContain(message);
  }
  expect(await listTopics(client)).toEqual(before);
  expect(readdirSync(directory)).not.toContain("x");
});

test("a broker appends only valid batches, and only to a topic of that restore", async () => {
  const send = async (command, records = new Uint8Array(0)) => {
    const { errorMessage, value } = await client.sendToAny(RestoreTopics, {
      command: JSON.stringify(command),
      records,
    });
    return errorMessage ?? value;
  };
  await newTopic(client, "live");
  const own = { owner: "restore:1:a", topic: "guarded" };
  await send({ action: "create", ...own, partitions: 1, replicationFactor: 1, settings: {} });
  const append = { action: "append", ...own, partition: 0, afterOffset: 0, startOffset: 0 };
  const at = (baseOffset, partitionLeaderEpoch = 3) =>
    buildBatch([recordOf("a"), recordOf("b")], { baseOffset, partitionLeaderEpoch });
  await until(async () => (await send(append)) === 0);
  expect(await send(append, at(0))).toContain("leader epoch of guarded-0 is not above 3");
  await send({ action: "raiseEpochs", ...own, epoch: 4 });
  await until(async () => (await send(append, at(0))) === 2);
  expect([await send(append, at(0)), await send({ ...append, afterOffset: 5 }, at(5))]).toEqual([2, 2]);
  expect(await send({ action: "begin", ...own, partition: 0, offset: 9 })).toBe(2);
  expect(await send(append, at(1))).toContain("overlap");
  expect(await send(append, at(2).with(70, 1))).toContain("corrupt");
  expect(await send(append, at(2).subarray(0, 70))).toContain("incomplete");
  expect(await send(append, at(2, 1))).toContain("go back");
  expect(await send({ ...append, owner: "restore:2:b" }, at(2))).toContain("is not being restored from this backup");
  expect(await send({ ...append, topic: "live" }, at(0))).toContain("is not being restored from this backup");
  expect(await send({ ...append, owner: "mirror" }, at(2))).toContain("invalid owner");
  expect(await send({ action: "release", ...own })).toContain("still being copied");
  expect(await valuesOf(client, "guarded")).toEqual(["a", "b"]);
});

test("a backup says that an application's preset hides the schemas from its user", async () => {
  await using cluster = await startHttpCluster(1, withUsers(["nightly"]), [], OTHER_ID);
  const [admin, nightly] = [await cluster.client("admin"), await cluster.client("nightly")];
  const grant = async (preset) => {
    for (const { resourceType, resourceName, patternType, operation } of grantsOf(preset)) {
      const resource = {
        resourceType: resourceTypes[resourceType],
        resourceName,
        patternType: patternTypes[patternType],
      };
      const entry = { principal: "User:nightly", host: "*", permissionType: permissionTypes.ALLOW };
      await createAcls(admin, resource, [{ ...entry, operation: operations[operation] }]);
    }
  };
  let runs = 0;
  const run = (exclude = null) =>
    backUp({
      client: nightly,
      archive: archiveAt(`hidden-${runs++}`),
      transfer: quietTransfer(),
      topics: null,
      exclude,
    });
  await newTopic(admin, "t");
  await grant("backup");
  expect((await run()).problems).toEqual([]);
  await grant("consumer");
  expect((await run()).problems).toEqual([expect.stringMatching(/^The schemas are missing.*without --prefix/)]);
  expect((await run(only("_schemas"))).problems).toEqual([]);
});

test("a principal that may only read gets a backup that says what it lacks, and cannot restore", async () => {
  const cluster = await startHttpCluster(1, withUsers(["reader"]), [], OTHER_ID);
  try {
    const [admin, reader] = [await cluster.client("admin"), await cluster.client("reader")];
    await newTopic(admin, "t");
    await write(admin, "t", ["a"]);
    const allowed = [operations.READ, operations.DESCRIBE_CONFIGS].map((operation) => ({
      principal: "User:reader",
      host: "*",
      operation,
      permissionType: permissionTypes.ALLOW,
    }));
    await createAcls(
      admin,
      { resourceType: resourceTypes.TOPIC, resourceName: "t", patternType: patternTypes.LITERAL },
      allowed,
    );
    const options = { client: reader, archive: archiveAt("reader"), transfer: quietTransfer(), topics: null };
    const { topics, problems } = await backUp(options);
    expect(topics).toMatchObject([{ name: "t", partitions: [{ endOffset: 1 }] }]);
    expect(problems.map((each) => each.split(":")[0])).toEqual([
      "The ACLs are missing",
      "The quotas are missing",
      "The topic policies and masking rules are missing",
    ]);
    await expect(runRestore({ ...options, renames: new Map([["t", "u"]]), settings: {} })).rejects.toThrow(
      "needs ALTER permission",
    );
  } finally {
    await cluster.stop();
  }
});
