/**
 * A quorum that changes (KIP-853), by Apache's own scripts: a node alone is formatted with --standalone, two
 * controllers come with --no-initial-controllers, are made voters and taken out again. Once with Apache's nodes and
 * once with ours: every printed line is compared. The nodes of ours are formatted by our own tool. What is
 * printed of Apache's nodes is recorded.
 */

import { afterAll, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { cpSync, readdirSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { type Cluster, type ClusterNode, type ClusterOptions, startCluster } from "../../../tests/harness/cluster.ts";
import { RELEASE } from "../../../tests/harness/java.ts";
import type { Kind } from "../../../tests/harness/launch.ts";
import { apacheAvailable } from "../../../tests/harness/place.ts";
import { Recording } from "../../../tests/harness/recording.ts";
import { ScriptHost } from "../../../tests/harness/script-host.ts";
import { type Script, script } from "../../../tests/harness/tools.ts";
import { until } from "../../../tests/harness/wait.ts";
import { rules } from "./normalise.ts";
import { highWatermark } from "./raw/learned.ts";

setDefaultTimeout(180_000);

const have = apacheAvailable();
const recording = new Recording<string | string[]>("quorum", [
  "compat-tests/apache/oracle/quorum.test.ts",
  "compat-tests/apache/oracle/normalise.ts",
]);
const kinds: readonly Kind[] = recording.isLive ? ["odradek", "apache"] : ["odradek"];

/** The shell may print before its loader, a thread of its own, has taken the snapshot: then it shows nothing yet. */
async function treeOf(snapshot: string): Promise<string> {
  return until(async () => {
    const { stdout, stderr } = await script("kafka-metadata-shell", ["--snapshot", snapshot, "tree", "/"]);
    if (stdout === "") throw new Error(stderr);
    return stdout.includes("offset -1, epoch -1") ? null : stdout;
  });
}

const settings = {
  "offsets.topic.replication.factor": "1",
  "metadata.log.max.record.bytes.between.snapshots": "1000",
  // An idle controller writes too: so there is soon another snapshot.
  "metadata.max.idle.interval.ms": "100",
  // Leaders and epochs are compared, so a voter that stalls must not cause an election.
  "controller.quorum.fetch.timeout.ms": "20000",
};

/** What differs by chance is taken out. */
function normalised({ nodes }: Cluster, text: string): string {
  let result = text;
  for (const { id, file, bootstrap, controller } of nodes) {
    const ports = [bootstrap, controller].map((address) => address.split(":")[1]);
    result = result.replaceAll(dirname(file), `<node ${id}>`);
    for (const [at, port] of ports.entries())
      result = result.replace(new RegExp(`\\b${port}\\b`, "g"), `${10_000 * id + at}`);
  }
  for (const { pattern, to } of rules) result = result.replace(pattern, to);
  return result
    .replace(/^(\d+\s+<uuid>\s+)\d+(\s+\d+\s+)-?\d+\s+-?\d+\s+/gm, "$1<n>$2<time> <time> ")
    .replace(/adminclient-\d+/g, "adminclient-<n>")
    .replace(/\[ReplicaKey\([^\]]*\]/g, sortedKeys)
    .replace(/(CurrentObservers: +)(\[.*\])$/gm, (_, label, list) => label + sortedObservers(list))
    .replace(/^(\d+\s+<uuid>\s+<n>\s+)\d+/gm, "$1<lag>")
    .split("\n")
    .filter((line) => !/^\s+at |^\s+\.\.\. \d+ more/.test(line))
    .map((line) => line.trimEnd().replace(/\s+/g, " "))
    .join("\n")
    .replace(/(?:^\d+ <uuid> .*\n)+/gm, sortedRows);
}

/** Java's sets and maps have an order by hash. */
const sortedRows = (rows: string) => `${rows.trimEnd().split("\n").sort().join("\n")}\n`;
const sortedObservers = (list: string) => `[${(list.match(/\{[^}]*\}/g) ?? []).sort().join(", ")}]`;
const sortedKeys = (set: string) => `[${(set.match(/ReplicaKey\([^)]*\)/g) ?? []).sort().join(", ")}]`;

const host = have ? new ScriptHost() : null;
const opened: Cluster[] = [];
afterAll(async () => {
  await Promise.all(opened.map((quorum) => quorum.dispose()));
  await host?.stop();
  recording.save();
});

function both(options: ClusterOptions): Promise<Cluster[]> {
  return Promise.all(
    kinds.map(async (kind) => {
      const cluster = await startCluster({ ...options, kind, settings });
      opened.push(cluster);
      return cluster;
    }),
  );
}

/** The script's lines on one side; asked again until they hold what takes a moment. */
async function printed(quorum: Cluster, name: Script, args: readonly string[], awaited = /(?:)/): Promise<string> {
  const { bootstrap, controller } = quorum.node(1);
  const filled = args.map((word) =>
    word
      .replace(/^\{file (\d)\}$/, (_, id) => quorum.node(Number(id)).file)
      .replace(/^\{directory (\d)\}$/, (_, id) => quorum.node(Number(id)).directoryId)
      .replace(/^\{snapshot (\d)\}$/, (_, id) => snapshotOf(quorum.node(Number(id)))),
  );
  const address = filled.includes("--controller")
    ? ["--bootstrap-controller", controller]
    : ["--bootstrap-server", bootstrap];
  const print = async () => {
    const words = filled.filter((word) => word !== "--controller");
    const line = name === "kafka-cluster" ? [...words, ...address] : [...address, ...words];
    const { exitCode, stdout, stderr } = await (host as ScriptHost).run(name, line);
    return normalised(quorum, `exit ${exitCode}\n${stdout}\n--\n${stderr}`);
  };
  return until(print, { holds: (text) => awaited.test(text), what: String(awaited), intervalMs: 250 });
}

/** A broker of ours also registers these features, which tell the controller how far it can trust its logs. */
const OWN_FEATURES = ["odradek.flush.before.ack", "odradek.log.ends", "odradek.min.insync.replicas", "odradek.readers"];
const levelOf = (name: string): number => (name === "odradek.readers" ? 2 : 1);
const OWN_FEATURES_PRINTED = [
  OWN_FEATURES.map((name) => `{"name":"${name}","minSupportedVersion":0,"maxSupportedVersion":${levelOf(name)}},`).join(
    "",
  ),
  OWN_FEATURES.map((name) => `${name}: 0-${levelOf(name)}, `).join(""),
];
/** A controller registers its machine too. */
const MACHINE_PRINTED = /\{"name":"odradek\.machine\.[^}]*\},|odradek\.machine\.[\w.-]+: 0-1, /g;
const withoutOwnFeatures = (line: string) =>
  OWN_FEATURES_PRINTED.reduce((rest, own) => rest.replace(own, ""), line.replace(MACHINE_PRINTED, ""));

/** Requires the same view of both sides, and returns it. */
async function same<View extends string | string[]>(
  [odradek, apache]: readonly Cluster[],
  title: string,
  viewOf: (side: Cluster) => Promise<View>,
): Promise<View> {
  const theirs = await recording.of(recording.nextKey(title), () => viewOf(apache));
  const ours = await viewOf(odradek);
  expect(ours).toEqual(theirs);
  return ours;
}

function alike(sides: readonly Cluster[], name: Script, args: readonly string[], until?: RegExp): Promise<string> {
  return same(sides, [name, ...args].join(" "), (side) => printed(side, name, args, until));
}

const metadataLog = ({ directory }: ClusterNode) => join(directory, "__cluster_metadata-0");

/** The newest; one of offset 0, which is not there, before the first. */
function snapshotOf(node: ClusterNode): string {
  const names = readdirSync(metadataLog(node))
    .filter((name) => name.endsWith(".checkpoint"))
    .sort();
  return join(metadataLog(node), names.at(-1) ?? "0-0.checkpoint");
}

/** "00000000000000000042-0000000003.checkpoint" holds what lies before offset 42. */
const offsetOf = (snapshot: string) => Number(basename(snapshot).split("-")[0]);

const quorum = "kafka-metadata-quorum" as const;

describe.skipIf(!have)("a quorum that changes", () => {
  let sides: Cluster[];
  beforeAll(async () => {
    // Node 1 is broker and controller; the others are controllers.
    const own = ({ id, controller }: ClusterNode, [first]: readonly ClusterNode[]) => ({
      "controller.quorum.bootstrap.servers": first.controller,
      ...(id > 1 && { "process.roles": "controller", listeners: `CONTROLLER://${controller}` }),
    });
    sides = await both({ nodes: 3, late: [2, 3], dynamicQuorum: true, formatArguments: ["-r", RELEASE], own });
    await Promise.all(sides.flatMap((side) => [side.node(2).start(), side.node(3).start()]));
  });
  // These nodes write snapshots all the time.
  afterAll(() => Promise.all(opened.splice(0).map((side) => side.dispose())));

  test("client quotas are stored", async () => {
    const alter = (...entity: readonly string[]) => alike(sides, "kafka-configs", ["--alter", ...entity]);
    const quota = ["--add-config", "producer_byte_rate=1000,request_percentage=12.5"];
    const alice = ["--entity-type", "users", "--entity-name", "alice"];
    await alter(...alice, ...quota);
    await alter(...alice, "--entity-type", "clients", "--entity-default", ...quota);
    await alter("--entity-type", "users", "--entity-default", ...quota);
    await alter("--entity-type", "clients", "--entity-name", "a b/c", ...quota);
    await alter("--entity-type", "ips", "--entity-name", "10.0.0.1", "--add-config", "connection_creation_rate=7");
    await alter("--entity-type", "topics", "--entity-name", "gone", "--add-config", "retention.ms=1");
  });

  const observers = (ids: readonly number[]) =>
    new RegExp(`CurrentObservers: \\[${ids.map((id) => `.*"id": ${id}.*`).join("")}\\]`);

  test("controllers that were not made voters observe", async () => {
    const text = await alike(sides, quorum, ["describe", "--status"], observers([2, 3]));
    expect(text).toMatch(observers([2, 3]));
    await alike(sides, quorum, ["describe", "--replication"], /Observer[\s\S]*Observer/);
  });

  test("add-controller makes them voters", async () => {
    for (const id of [2, 3]) {
      const text = await alike(sides, quorum, ["--command-config", `{file ${id}}`, "add-controller"]);
      expect(text).toContain("exit 0");
    }
    const text = await alike(sides, quorum, ["describe", "--status"], observers([]));
    expect(text).toMatch(/CurrentVoters: .*"id": 1.*"id": 2.*"id": 3/);
    await alike(sides, quorum, ["--controller", "describe", "--replication"], /Follower[\s\S]*Follower/);
    await alike(sides, quorum, ["--command-config", "{file 3}", "add-controller"]);
  });

  const removal = (id: number, directory: number) => {
    const ids = ["--controller-id", String(id), "--controller-directory-id", `{directory ${directory}}`];
    return ["remove-controller", ...ids];
  };

  test("remove-controller takes them out again", async () => {
    expect(await alike(sides, quorum, removal(3, 2))).toContain("Cannot remove voter");
    expect(await alike(sides, quorum, [...removal(3, 2), "--unregister"])).toContain("unregister-controller --id 3");
    // It still runs, so it registers again.
    expect(await alike(sides, quorum, [...removal(3, 3), "--unregister"])).toContain("Unregistered KRaft controller 3");
    expect(await alike(sides, quorum, ["describe", "--status"], observers([3]))).toMatch(observers([3]));
  });

  test("snapshots are made by size, and who comes late begins with one", async () => {
    for (const side of sides) {
      const end = await highWatermark(side.node(1).controller);
      for (const id of [2, 3]) {
        await until(() => offsetOf(snapshotOf(side.node(id))) >= end, 50);
        const names = readdirSync(metadataLog(side.node(id)));
        expect(names.filter((name) => /^0{20}-0{10}\.checkpoint$/.test(name))).toEqual([]);
      }
    }
  });

  test("kafka-dump-log --cluster-metadata-decoder reads the log and the snapshots as those of Apache", async () => {
    const files = (side: Cluster) => [
      join(metadataLog(side.node(1)), "00000000000000000000.log"),
      snapshotOf(side.node(2)),
    ];
    for (const at of [0, 1]) {
      const dumped = await same(sides, "kafka-dump-log", async (side) => {
        const { stdout } = await script("kafka-dump-log", [
          "--cluster-metadata-decoder",
          "--files",
          files(side)[at] as string,
        ]);
        const records = recordsIn(normalised(side, stdout)).map(withoutOwnFeatures);
        // When a snapshot is written is a matter of bytes and of the moment: it may know one voter or all.
        return at === 0 ? records : records.map((record) => record.replace(/^(KRaftVoters .*"voters":)\[.*\]/, "$1"));
      });
      expect(dumped.length).toBeGreaterThan(8);
    }
  });

  test("kafka-metadata-shell shows a snapshot as it shows Apache's, quotas too", async () => {
    const tree = await same(sides, "kafka-metadata-shell", async (side) => {
      // The shell takes the lock of the directory that a snapshot lies in.
      const directory = dirname(side.node(2).file);
      const copy = join(directory, "copy", basename(snapshotOf(side.node(2))));
      cpSync(snapshotOf(side.node(2)), copy);
      const stdout = await treeOf(copy);
      return normalised(side, stdout)
        .replace(/\bepoch[= ]\d+|\boffset \d+|\btime \S+/gi, "<n>")
        .replace(/^\d\d:\d\d:\d\d.*\n/gm, "")
        .split("\n")
        .map(withoutOwnFeatures)
        .sort();
    });
    expect(tree.join("\n")).toMatch(/alice/);
    expect(tree.length).toBeGreaterThan(20);
  });

  test("the leader is taken out too: it hands over, and goes on as an observer", async () => {
    const [odradek] = sides;
    expect(await printed(odradek, quorum, removal(1, 1))).toContain("exit 0");
    const text = await printed(odradek, quorum, ["describe", "--status"], observers([1, 3]));
    expect(text).toMatch(/LeaderId: 2$/m);
    expect(text).toMatch(observers([1, 3]));
  });
});

/** The records that a dump names, each kind once, without NoOps: how often a thing happened is chance. */
function recordsIn(dump: string): string[] {
  const found = dump.split("\n").flatMap((line) => {
    const [, name = "", json = "{}"] = /(payload|LeaderChange|KRaft\w+|Snapshot\w+):? (\{.*\})$/.exec(line) ?? [];
    return name === "" || json.includes("NO_OP_RECORD") ? [] : [`${name} ${JSON.stringify(sorted(JSON.parse(json)))}`];
  });
  return [...new Set(found)].sort();
}

/** Maps of Java have an order by hash; epochs and times are those of the run. */
function sorted(value: unknown, name = ""): unknown {
  if (/epoch|timestamp/i.test(name)) return "<n>";
  if (Array.isArray(value))
    return value.map((each) => sorted(each)).sort((a, b) => (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1));
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([key, inner]) => [key, sorted(inner, key)]));
}

describe.skipIf(!have)("static voters", () => {
  test("become voters that change, by an upgrade of kraft.version", async () => {
    const sides = await both({ nodes: 1, features: "4.0" });
    await alike(sides, "kafka-features", ["describe"]);
    await alike(sides, "kafka-features", ["upgrade", "--release-version", "9.9"]);
    await alike(sides, "kafka-features", ["upgrade", "--release-version", "4.3", "--dry-run"]);
    expect(await alike(sides, "kafka-features", ["upgrade", "--release-version", "4.3"])).toContain("exit 0");
    await alike(sides, "kafka-features", ["upgrade", "--release-version", "4.3"]);
    await alike(sides, "kafka-features", ["downgrade", "--release-version", "4.2"]);
    const now = await alike(sides, "kafka-features", ["describe"], /metadata\.version.*FinalizedVersionLevel: 4\.3/);
    expect(now).toMatch(/metadata\.version.*FinalizedVersionLevel: 4\.3/);
    await alike(sides, quorum, ["describe", "--status"]);
    await alike(sides, "kafka-features", ["upgrade", "--feature", "kraft.version=1"]);
    await alike(sides, "kafka-features", ["describe"]);
    await alike(sides, quorum, ["describe", "--status"]);
    for (const side of sides) await side.node(1).restart();
    const text = await alike(sides, "kafka-features", ["describe"]);
    expect(text).toMatch(/kraft\.version.*FinalizedVersionLevel: 1/);
    const unregister = ["unregister-controller", "--id", "7"];
    expect(await alike(sides, "kafka-cluster", unregister)).toContain("does not support");
    expect(await alike(sides, "kafka-features", ["upgrade", "--release-version", "4.4"])).toContain("exit 0");
    expect(await alike(sides, "kafka-cluster", unregister)).toContain("not currently registered");
    await alike(sides, "kafka-features", ["downgrade", "--release-version", "4.3"]);
  });
});
