/** Three nodes, one of which cannot write or cannot be reached: writes go on, and every report names the cause. */

import { afterEach, expect, mock, spyOn, test } from "bun:test";
import { readdirSync } from "node:fs";
import { DiskError } from "../../../base/ports.ts";
import { allWell, healthOf } from "../../../src/broker/metadata/broker-health.ts";
import { runCommand } from "../../../src/cli/testing/run.ts";
import { alterConfigs } from "../../../src/client/admin/configs.ts";
import { alterReassignments } from "../../../src/client/admin/replicas.ts";
import { BunDisk } from "../../../src/common/runtime/disk/bun-disk.ts";
import { BunNet } from "../../../src/common/runtime/net/bun-net.ts";
import { startHttpCluster } from "../../harness/http.ts";
import { ERRORS_OF } from "../../harness/node-checks.ts";
import { temporary } from "../../harness/place.ts";
import { reservePort } from "../../harness/ports.ts";
import { until } from "../../harness/wait.ts";

const TIMEOUT_MS = 120_000;
const settings = { "odradek.flush.before.ack": "true", "min.insync.replicas": "2" };

let cluster = null;
let thaw = () => {};
const metadataDisks = [];
afterEach(async () => {
  thaw();
  mock.restore();
  await cluster.stop();
  for (const each of metadataDisks.splice(0)) each.remove();
});

/** The paths of the files that are opened from now on. */
function pathsByFile() {
  const { open } = BunDisk.prototype;
  const paths = new Map();
  spyOn(BunDisk.prototype, "open").mockImplementation(function (path, options) {
    const file = open.call(this, path, options);
    paths.set(file, path);
    return file;
  });
  return paths;
}

/** Every write fails for lack of space in the directories of the returned set. */
function fillableDisks() {
  const paths = pathsByFile();
  const full = new Set();
  const { write, writeDurably } = BunDisk.prototype;
  const check = (file) => {
    const path = paths.get(file);
    if ([...full].some((each) => path.startsWith(each))) throw new DiskError("write", path, "ENOSPC");
  };
  spyOn(BunDisk.prototype, "writeMany").mockReturnValue(null);
  spyOn(BunDisk.prototype, "write").mockImplementation(function (file, ...rest) {
    check(file);
    write.call(this, file, ...rest);
  });
  spyOn(BunDisk.prototype, "writeDurably").mockImplementation(async function (file, ...rest) {
    check(file);
    await writeDurably.call(this, file, ...rest);
  });
  return full;
}

/** No fsync returns in the directories of the returned set. */
function freezableDisks() {
  const { sync, writeDurably, syncDirectory } = BunDisk.prototype;
  const paths = pathsByFile();
  const frozen = new Set();
  const thawed = Promise.withResolvers();
  thaw = () => {
    frozen.clear();
    thawed.resolve();
  };
  for (const [name, original] of Object.entries({ sync, writeDurably, syncDirectory })) {
    spyOn(BunDisk.prototype, name).mockImplementation(async function (target, ...rest) {
      const path = paths.get(target) ?? target;
      await original.call(this, target, ...rest);
      if ([...frozen].some((each) => path.startsWith(each))) await thawed.promise;
    });
  }
  return frozen;
}

/** Returns a function that cuts the connections to a port, and has new ones refused. */
async function blockablePorts() {
  const { connect } = BunNet.prototype;
  const closedPort = await reservePort();
  const links = [];
  let blocked = -1;
  spyOn(BunNet.prototype, "connect").mockImplementation(function (address, ...rest) {
    const link = connect.call(this, address.port === blocked ? { ...address, port: closedPort } : address, ...rest);
    links.push({ link, port: address.port });
    return link;
  });
  return (port) => {
    blocked = port;
    for (const each of links) if (each.port === port) each.link.destroy();
  };
}

function fill(directories) {
  spyOn(BunDisk.prototype, "space").mockImplementation((path) => ({
    totalBytes: 1e12,
    usableBytes: directories.some((each) => path.startsWith(each)) ? 1e7 : 1e11,
  }));
}

async function begin(more = {}, byNode = []) {
  cluster = await startHttpCluster(3, { ...settings, ...more }, byNode);
  cluster.expectErrors(ERRORS_OF.fullDisk);
  await cluster.http[0]("POST /topics", { name: "orders", partitions: 3, replicationFactor: 3 });
  await cluster.settled();
  for (let partition = 0; partition < 3; partition++) await until(() => writes(1, partition));
}

const services = (id) => cluster.nodes[id - 1].services;
const directoryOf = (id) => services(id).replicas.directories[0].path;
const partitionsAt = (id) => [...services(id).image().topicsByName.get("orders").partitions.values()];
const isAside = (id, seenBy = id) => partitionsAt(seenBy).every(({ isr }) => !isr.includes(id));
const readiness = (id) => cluster.http[id - 1]("GET //readyz");
const health = async (id) => (await cluster.http[id - 1]("GET /cluster")).body.health;
const others = (id) => [1, 2, 3].filter((each) => each !== id);

async function writes(id, partition) {
  const { text, status } = await cluster.http[id - 1]("POST /topics/orders/records", {
    records: [{ value: "x", partition }],
  });
  return status < 300 && /"offset":\d/.test(text);
}

async function doctor(id) {
  const server = `127.0.0.1:${cluster.nodes[id - 1].listeners.broker[0].port}`;
  const { stdout } = await runCommand("doctor", ["--bootstrap-server", server, "--timeout-ms", "30000", "--json"]);
  return JSON.parse(stdout);
}

test(
  "a node at its reserve hands over its partitions, and says why it is not ready",
  async () => {
    await begin();
    fill([directoryOf(2)]);
    await until(() => isAside(2));
    for (let partition = 0; partition < 3; partition++) await until(() => writes(1, partition));
    expect(await readiness(2)).toMatchObject({
      status: 503,
      text: expect.stringContaining(`${directoryOf(2)} of node 2 is full`),
    });
    expect((await readiness(1)).body).toEqual({ status: "ok" });
    await until(() => isAside(2, 1));
    const reasons = (await health(1)).unhealthy.flatMap(({ problem }) => problem.replicas);
    expect(reasons).toContainEqual({ broker: 2, reason: "The replica's log directory on broker 2 is full." });
    expect((await doctor(1)).filter(({ code }) => code === "disk-full")).toHaveLength(1);
  },
  TIMEOUT_MS,
);

test(
  "the active controller's disk hangs: another voter leads, every report names the disk, and the node comes back",
  async () => {
    const frozen = freezableDisks();
    await begin();
    const sick = services(1).controllerId();
    const [healthy] = others(sick);
    const named = `${directoryOf(sick)} of node ${sick} is stalled`;
    frozen.add(directoryOf(sick));
    const pending = [0, 1, 2].map((partition) => writes(healthy, partition));
    await until(() => isAside(sick) && isAside(sick, healthy));
    await Promise.all(pending);
    for (let partition = 0; partition < 3; partition++) await until(() => writes(healthy, partition));
    await until(() => others(sick).includes(services(healthy).controllerId()));

    expect(cluster.errors.join("\n")).toContain(named);
    expect(await readiness(sick)).toMatchObject({ status: 503, text: expect.stringContaining(named) });
    await until(async () => (await health(healthy)).summary.includes(named));
    const findings = await doctor(healthy);
    expect(findings).toContainEqual(
      expect.objectContaining({ code: "disk-stalled", message: expect.stringContaining(named) }),
    );
    expect(findings.map(({ code }) => code)).not.toContain("clients");
    const { text } = await cluster.http[sick - 1]("GET //metrics");
    expect(text).toMatch(/^odradek_log_directory_state\{.*state="stalled"\} 1$/m);

    thaw();
    await until(() => partitionsAt(healthy).every(({ isr }) => isr.length === 3));
    expect((await readiness(sick)).status).toBe(200);
  },
  TIMEOUT_MS,
);

test(
  "a follower whose disk fills up under it applies later metadata, and deletes a topic",
  async () => {
    const full = fillableDisks();
    metadataDisks.push(temporary("metadata"));
    // It stays in the ISR, so that its unwritten records are still awaited when the leader changes.
    const more = { "odradek.step.aside.enable": "false", "log.segment.delete.delay.ms": "100" };
    await begin(more, [{}, { "metadata.log.dir": metadataDisks[0].path }]);
    const partition = partitionsAt(1).findIndex(({ leader }) => leader === 1);
    const { log } = services(2).replicas.get("orders", partition);
    const endOffset = log.logEndOffset;
    full.add(directoryOf(2));
    writes(1, partition).catch(() => {});
    await until(
      () => log.logEndOffset > endOffset && services(2).health.directories.some(({ state }) => state === "full"),
    );
    const client = await cluster.client();
    await alterReassignments(client, [{ topic: "orders", partition, replicas: [3, 2] }], true);
    await until(() => partitionsAt(2)[partition].leader === 3);
    await cluster.http[0]("DELETE /topics/orders");
    await until(() => !readdirSync(directoryOf(2)).some((name) => name.startsWith("orders-")));
  },
  TIMEOUT_MS,
);

test(
  "if all disks are full, nothing moves and all nodes stay ready",
  async () => {
    await begin();
    const before = partitionsAt(1);
    fill([1, 2, 3].map(directoryOf));
    await until(() => [1, 2, 3].every((id) => healthOf(services(1).image(), id) !== allWell));
    expect(partitionsAt(1).map(({ leader, isr }) => [leader, isr])).toEqual(
      before.map(({ leader, isr }) => [leader, isr]),
    );
    for (const id of [1, 2, 3])
      expect(await readiness(id)).toMatchObject({ status: 200, body: { status: "degraded" } });
  },
  TIMEOUT_MS,
);

test(
  "with odradek.step.aside.enable=false a full node is named and keeps its place, until the setting changes",
  async () => {
    await begin({ "odradek.step.aside.enable": "false" });
    fill([directoryOf(2)]);
    await until(async () => (await readiness(2)).body.status === "degraded");
    await Bun.sleep(2_000); // twice the time after which the controller would act
    expect(partitionsAt(1).map(({ leader }) => leader)).toContain(2);
    await alterConfigs(await cluster.client(), "broker", "", [["odradek.step.aside.enable", "true"]]);
    await until(() => isAside(2));
  },
  TIMEOUT_MS,
);

test(
  "a full node that leads nothing stays ready while it is in an ISR",
  async () => {
    await begin({ "min.insync.replicas": "3" });
    await cluster.http[0]("POST /topics", { name: "single", partitions: 1, replicationFactor: 3 });
    await cluster.http[0]("DELETE /topics/orders");
    await cluster.settled();
    await until(() => [1, 2, 3].every((id) => [...services(id).replicas.all()].length === 1));
    const [follower] = others(services(1).image().topicsByName.get("single").partitions.get(0).leader);
    fill([directoryOf(follower)]);
    await until(() => healthOf(services(follower).image(), follower) !== allWell);
    expect(await readiness(follower)).toMatchObject({ status: 200, body: { status: "degraded" } });
  },
  TIMEOUT_MS,
);

test(
  "a node that can step aside keeps its fsyncs off the event loop, which must report a hung one",
  async () => {
    const kept = spyOn(BunDisk.prototype, "keepSyncsOffLoop");
    await begin();
    await until(() => kept.mock.lastCall?.[0] === true);
    await alterConfigs(await cluster.client(), "broker", "", [["odradek.step.aside.enable", "false"]]);
    await until(() => kept.mock.calls.slice(-6).every(([isKept]) => !isKept));
  },
  TIMEOUT_MS,
);

test(
  "doctor names the leader that its followers cannot reach, and does not say that clients can produce",
  async () => {
    const block = await blockablePorts();
    await begin({ "odradek.step.aside.enable": "false", "replica.lag.time.max.ms": "3000" });
    block(services(1).image().brokers.get(2).endpoints.get("INTERNAL").port);
    // An idle follower never falls behind. These writes do not succeed.
    for (const partition of [0, 1, 2]) writes(2, partition).catch(() => {});
    await until(() => partitionsAt(1).some(({ leader, isr }) => leader === 2 && isr.length === 1));
    await until(() => others(2).every((id) => services(id).health.unreachable.includes(2)));
    await cluster.settled();
    const findings = await doctor(1);
    const byCode = Object.fromEntries(findings.map((each) => [each.code, each]));
    expect(byCode["broker-unreachable"].message).toBe("Broker 2 cannot be reached by brokers 1, 3.");
    expect(byCode["under-min-isr"].fix).toContain("Check the leaders (2)");
    expect(byCode.clients).toBeUndefined();
  },
  TIMEOUT_MS,
);
