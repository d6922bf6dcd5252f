import { expect, test } from "bun:test";
import { Prng } from "../../../../base/prng.ts";
import { atOnce } from "../../../../base/slices.ts";
import { judge } from "./judge.ts";

const NOW_MS = 1_000_000;

function topic(name, replicas, { isr = replicas, count = 1, ...more } = {}) {
  const partition = { replicas, isr, leader: isr[0] ?? -1, addingReplicas: [], removingReplicas: [] };
  const partitions = new Map(Array.from({ length: count }, (_, index) => [index, partition]));
  return { name, owner: null, minIsr: 2, partitions, ...more };
}

/** `nodes` has what differs from a healthy node, for ids from 1. Node 1 is the active controller. */
function verdictOf(topics, nodes = [{}, {}, {}], voters = [1, 2, 3], more = {}) {
  const fetched = (id) => (nodes[id - 1].isFenced ? 5 : NOW_MS);
  const currentVoters = voters.map((id) => ({ replicaId: id, lastFetchTimestamp: fetched(id) }));
  const healthy = { isBroker: true, rack: null, isFenced: false, ...reporting({}) };
  const facts = {
    nowMs: NOW_MS,
    nodes: nodes.map((node, index) => ({ ...healthy, id: index + 1, ...node })),
    quorum: { hasLeader: true, voters, progress: { leaderId: 1, currentVoters, observers: [] } },
    topics,
    coordinatorTopics: [],
    mirrors: [],
    gaps: [],
    connection: "--profile p",
    mayDescribe: () => true,
    ...more,
  };
  return atOnce(judge(facts));
}

const down = { isFenced: true, report: null };
const reporting = (facts) => ({ report: { release: "1", standing: { leaderId: null }, ...facts } });

test("a node that is down is one finding, whatever the number of its partitions", () => {
  expect(verdictOf([topic("t", [1, 2, 3], { isr: [1, 2], count: 76 })], [{}, {}, down]).findings).toMatchObject([
    {
      code: "node-down",
      sinceMs: 5,
      effect: "Clients are not affected. Another failure would stop writes.",
      symptoms: [{ code: "voter-down" }, { code: "under-replicated" }],
    },
  ]);
});

test("a topic with three replicas is only as safe as the topics that it depends on", () => {
  const { findings } = verdictOf([
    topic("events", [1, 2, 3], { isTiered: true, validatesSchemas: true }),
    topic("__remote_log_metadata", [1], { owner: "tiering" }),
    topic("_schemas", [1], { owner: "registry" }),
  ]);
  const message = expect.stringMatching(/the tiered records of topic events and the schemas .* of topic events/);
  expect(findings).toMatchObject([{ message, commands: ["odradek cluster grow --internal-only --profile p"] }]);
});

test("no command that moves replicas is printed while a node is down", () => {
  const [, { code, commands, fix }] = verdictOf([topic("t", [1])], [{}, {}, down]).findings;
  expect([code, commands, fix]).toEqual(["one-replica", undefined, expect.stringContaining("node 3 back first")]);
});

test.each([
  ["no-report", { report: null }],
  ["other-release", { report: {} }],
  ["check-unfinished", reporting({ unfinished: ["its files"] })],
])("%s never counts as good", (code, node) => {
  expect(verdictOf([], [{}, {}, node])).toMatchObject({
    state: "unchecked",
    survivesAnyNode: false,
    findings: [{ code }],
  });
});

test("a certificate that renews itself is a risk only when that is overdue", () => {
  const stateWith = (leftMs) => {
    const certificates = [{ listener: "CLIENTS", keyStoreMs: NOW_MS + leftMs }];
    return verdictOf([], [{}, {}, reporting({ certificates, certificateLifetimeMs: 100_000 })]).state;
  };
  expect([50_000, 20_000, 0].map(stateWith)).toEqual(["ok", "risk", "problem"]);
});

test("a metadata change that has not reached a node yet is no difference", () => {
  const at = (hash, fromOffset, toOffset) => reporting({ digests: [{ part: "ACLs", hash, fromOffset, toOffset }] });
  expect(verdictOf([], [at(2, 10, 11), at(2, 10, 10), at(1, 3, 9)]).findings).toEqual([]);
  expect(verdictOf([], [at(2, 10, 11), at(2, 10, 10), at(1, 3, 10)]).findings).toMatchObject([{ nodes: [3] }]);
});

test("the nodes that have lost topic settings are named, even if they are the majority", () => {
  const at = (hash, uncopied) =>
    reporting({ digests: [{ part: "settings", hash, fromOffset: 3, toOffset: 9, uncopied }] });
  const whole = at(1, { count: 1, first: [{ topic: "orders", name: "odradek.owner", value: "connect" }] });
  const findings = (nodes, more) => verdictOf([], nodes, [1, 2, 3], { seesSettings: true, ...more }).findings;
  expect(findings([whole, whole, whole])).toEqual([]);
  expect(findings([at(2), at(2), whole])).toMatchObject([
    { code: "topic-settings-lost", nodes: [1, 2], message: expect.stringContaining("odradek.owner=connect of orders") },
  ]);
  expect(JSON.stringify(findings([at(2), at(2), whole], { mayDescribe: () => false }))).not.toContain("orders");
});

test("the losses and the risks of seeded clusters are those of a plain model", () => {
  let soundCount = 0;
  for (let seed = 0; seed < 1000; seed++) {
    const random = new Prng(seed);
    const nodes = Array.from({ length: 3 + random.below(4) }, () => ({ rack: seed % 2 ? `${random.below(4)}` : null }));
    const ids = nodes.map((_, index) => index + 1);
    const some = () => ids.filter((id) => id === 1 || random.below(4) > 0);
    const layouts = ["a", "b"].map((name) => ({ name, replicas: some(), minIsr: 1 + random.below(3) }));
    const voters = some();
    const verdict = verdictOf(
      layouts.map(({ name, replicas, minIsr }) => topic(name, replicas, { minIsr })),
      nodes,
      voters,
    );
    const left = (members, lost) => members.filter((id) => !lost.includes(id)).length;
    const survives = (lost) =>
      left(voters, lost) > voters.length / 2 &&
      layouts.every(({ replicas, minIsr }) => left(replicas, lost) >= Math.min(minIsr, replicas.length));
    for (const { nodes: lost, loses, stops } of verdict.losses) {
      const losesData = [voters, ...layouts.map(({ replicas }) => replicas)].some((each) => left(each, lost) === 0);
      expect([seed, loses.length > 0, loses.length + stops.length === 0]).toEqual([seed, losesData, survives(lost)]);
    }
    const racks = [...Map.groupBy(ids, (id) => nodes[id - 1].rack).values()];
    const survivesNodes = ids.every((id) => survives([id]));
    const isSound = survivesNodes && (racks.length < 2 || racks.every(survives));
    expect([seed, verdict.survivesAnyNode, verdict.findings.length === 0]).toEqual([seed, survivesNodes, isSound]);
    soundCount += Number(isSound);
  }
  expect(soundCount).toBeWithin(100, 900);
});

test("a partition has one copy until its new replicas are in sync", () => {
  const growing = topic("t", [1, 2, 3], { isr: [1], minIsr: 1 });
  growing.partitions.get(0).addingReplicas = [2, 3];
  expect(verdictOf([growing])).toMatchObject({
    state: "risk",
    findings: [{ code: "copies-unfinished", nodes: [1] }, { code: "reassignment" }],
  });
});

test("an in-sync replica with corrupt segments is no copy until it is repaired", () => {
  const verdictWith = (state, replicas) => {
    const damaged = [{ topic: "t", partition: 0, state, offsets: [[3, 5]] }];
    return verdictOf([topic("t", replicas, { minIsr: 1 })], [{}, reporting({ damaged }), {}]);
  };
  expect(verdictWith("repairing", [1, 2])).toMatchObject({ state: "risk", survivesAnyNode: false });
  expect(verdictWith("repairing", [1, 2, 3])).toMatchObject({ state: "ok", survivesAnyNode: true });
  expect(verdictWith("repaired", [1, 2])).toMatchObject({ state: "ok", survivesAnyNode: true });
});

test("a connection that hangs forbids a stop, except of the node that all such connections have in common", () => {
  const unsafeWith = (nodes) =>
    [...new Set(verdictOf([], nodes).findings.flatMap(({ unsafeToStop = [] }) => unsafeToStop))].sort();
  const waiting = reporting({ pendingLinks: [3] });
  expect(unsafeWith([waiting, waiting, {}])).toEqual([1, 2]);
  expect(unsafeWith([reporting({ pendingLinks: [2, 3] }), {}, {}])).toEqual([2, 3]);
  expect(unsafeWith([waiting, waiting, down])).toEqual([]);
  expect(unsafeWith([reporting({ unfinished: ["its files"] }), {}, {}])).toEqual([1]);
  expect(unsafeWith([reporting({ unfinished: ["the objects in tiered storage"] }), {}, {}])).toEqual([]);
});

test("the errors of tiered storage and of mirrors do not name a hidden topic", () => {
  const nodes = [reporting({ remoteTier: { location: "s3://b", error: "GET payroll-0/0.log: 503", missing: [] } })];
  const mirrors = [{ name: "dr", topics: [], errors: ["Cannot create payroll"] }];
  const mentions = (more) => JSON.stringify(verdictOf([], nodes, [1], { mirrors, ...more })).match(/payroll/g);
  expect(mentions({})).toHaveLength(2);
  expect(mentions({ gaps: [{ code: "hidden-topics", reason: "" }], mayDescribe: () => false })).toBeNull();
});

test("a node that is down names the procedure for a blackout only if a leader is missing", () => {
  const manualOf = (...args) => verdictOf(...args).findings.find(({ code }) => code === "node-down").manual;
  const withoutLeader = { quorum: { hasLeader: false, voters: [1, 2, 3], progress: null } };
  expect(manualOf([topic("t", [1, 2, 3], { isr: [1, 2] })], [{}, {}, down])).toEndWith("#after-a-crash");
  expect(manualOf([topic("t", [3], { isr: [] })], [{}, {}, down])).toEndWith("#after-a-blackout");
  expect(manualOf([], [{}, down, down], [1, 2, 3], withoutLeader)).toEndWith("#after-a-blackout");
});

test("open connections are said to work only if the other node responds", () => {
  const failing = reporting({ linkFailures: [{ target: 3, listener: "NODES", step: "network", reason: "refused" }] });
  const findingWith = (third) => verdictOf([], [failing, failing, third]).findings[0];
  expect(findingWith({})).toMatchObject({
    effect: expect.stringContaining("Open connections still work"),
    manual: "docs/recovery.md#a-node-runs-but-does-not-keep-up",
  });
  expect(findingWith({ report: null })).toMatchObject({
    effect: expect.stringContaining("Node 3 may be down"),
    manual: "docs/recovery.md#after-a-crash",
  });
});

const withApplications = (lists) =>
  reporting({ applications: { hanging: [], stalled: [], connectUnits: [], uncleanable: [], ...lists } });
const codesIn = ({ findings }) => findings.map(({ code }) => code);

test("a node is named with its host, but not in a command, a group's name or the public message", () => {
  const stalled = [{ group: "node 1", topic: "t", partition: 0, offset: 5, sinceMs: 1 }];
  const nodes = [{ host: "kafka1", ...withApplications({ stalled }) }, { host: "kafka3", ...down }, { host: "kafka2" }];
  const [ofNode, ofGroup] = verdictOf([], nodes).findings;
  expect(ofNode).toMatchObject({ message: "Node 2 (kafka3) is down.", publicMessage: "Node 2 is down." });
  expect(JSON.stringify(ofGroup)).not.toContain("kafka1");
});

test.each([
  ["RUNNING", { state: "FAILED" }, ["connector-failed"]],
  ["RUNNING", { stalledSinceMs: 1 }, ["connector-stalled"]],
  ["RUNNING", { incompleteTables: ["items"] }, ["copy-incomplete"]],
  ["RUNNING", {}, ["group-stalled"]],
  ["PAUSED", { state: "FAILED" }, []],
])("a sink with lag that is %s, with the task %j", (state, task, expected) => {
  const unit = { topic: "s", connector: "sink", worker: "w", state: "RUNNING", incompleteTables: [] };
  const stalled = [{ group: "g", connector: "sink", topic: "t", partition: 0, offset: 5, sinceMs: 1 }];
  const lists = [
    { connectUnits: [{ ...unit, task: null, state }] },
    { connectUnits: [{ ...unit, task: 0, ...task }] },
    { stalled },
  ];
  const verdict = verdictOf([], lists.map(withApplications));
  expect([codesIn(verdict), verdict.survivesAnyNode]).toEqual([expected, true]);
});

test("the verdict says that it cannot see the worker of a sink without a status", () => {
  const sinks = [{ group: "connect-copy", connector: "copy" }];
  const unit = { topic: "s", connector: "copy", task: null, worker: "w", state: "RUNNING", incompleteTables: [] };
  const unseen = verdictOf([], [{ sinks }, {}, {}].map(withApplications));
  expect([codesIn(unseen), unseen.state, unseen.survivesAnyNode]).toEqual([["connector-unseen"], "ok", true]);
  expect(unseen.summary).toStartWith("Nothing is wrong, as far as the brokers can see.");
  expect(codesIn(verdictOf([], [{ sinks }, { connectUnits: [unit] }, {}].map(withApplications)))).toEqual([]);
});

test.each([
  ["has left its group", {}, {}, ["connector-without-worker"]],
  ["is a member", {}, { workers: ["w:8083"] }, []],
  ["may be a member that names no address", {}, { workers: [null] }, []],
  ["may be at a coordinator that loads", {}, { partitions: [] }, []],
  ["has started since the members were listed", { timeMs: 11 }, {}, []],
  ["may have stopped it since its status was read", {}, { timeMs: 9_000, sinceMs: 9_000 }, []],
  ["has paused it", { state: "PAUSED" }, {}, []],
  ["is MirrorMaker 2", { worker: "a->b" }, {}, []],
])("a connector whose worker %s", (_, status, group, expected) => {
  const unit = { topic: "s", connector: "c", task: null, worker: "w:8083", state: "RUNNING", incompleteTables: [] };
  const listed = { timeMs: 10, sinceMs: 10, partitionCount: 2, workers: [] };
  const lists = [
    { connectUnits: [{ ...unit, timeMs: 1, ...status }], connectGroups: { ...listed, partitions: [] } },
    { connectGroups: { ...listed, partitions: [0], workers: ["other:8083"] } },
    { connectGroups: { ...listed, partitions: [1], ...group } },
  ];
  expect(codesIn(verdictOf([], lists.map(withApplications)))).toEqual(expected);
});

test("a paused partition explains its sink's stall, and only the verdict has the cause", () => {
  const unit = { topic: "s", connector: "sink", worker: "w", state: "RUNNING", incompleteTables: [] };
  const place = { group: "g", connector: "sink", topic: "t", partition: 0, offset: 5, sinceMs: 1 };
  const texts = { cause: "Value 'secret'\n`rm -rf`", remedy: "Repair it" };
  const lists = [
    {
      connectUnits: [
        { ...unit, task: null },
        { ...unit, task: 0, stalledSinceMs: 1 },
      ],
    },
    { stalled: [place] },
    {
      paused: [
        { ...place, ...texts, partition: 1, sinceMs: 2 },
        { ...place, ...texts },
      ],
    },
  ];
  const verdict = verdictOf([], lists.map(withApplications));
  const publicMessage = 'Connector "sink" has paused at offset 5 of t-0, and also in t-1.';
  expect(codesIn(verdict)).toEqual(["sink-paused"]);
  expect(verdict.findings.find(({ code }) => code === "sink-paused")).toMatchObject({
    message: `${publicMessage} Value 'secret'  rm -rf .`,
    publicMessage,
    fix: "Repair it.",
  });
});

test("a silence ends, and covers neither another node nor an outage", () => {
  const verdictWith = (id, untilMs, topics = []) =>
    verdictOf(topics, [{}, {}, down], [1, 2, 3], { silences: [{ id, untilMs }] });
  expect(verdictWith("node-down:3", NOW_MS + 1)).toMatchObject({
    state: "ok",
    summary: "Found 1 silenced finding.",
    survivesAnyNode: false,
  });
  expect(verdictWith("node-down:3", NOW_MS).state).toBe("problem");
  expect(verdictWith("node-down:2", NOW_MS + 1).state).toBe("problem");
  expect(verdictWith("node-down", NOW_MS + 1, [topic("t", [3], { isr: [] })]).state).toBe("outage");
});

test("two quorums are found, and an election is not taken for two", () => {
  const following = (leaderId, voters) => reporting({ standing: { leaderId, voters } });
  expect(codesIn(verdictOf([], [following(1, [1, 2, 3]), following(2, [1, 2, 3]), {}]))).toEqual([]);
  expect(codesIn(verdictOf([], [following(1, [1, 2, 3]), following(2, [2]), {}]))).toEqual(["split-quorum"]);
});

test("a rejected registration is a clone only while another process serves that id", () => {
  const controller = reporting({ duplicates: [{ id: 2, registered: "a:1", from: "b", advertised: "a:1" }] });
  const codesWith = (isServing) =>
    codesIn(verdictOf([], [controller, reporting({ standing: { isServing, leaderId: null } }), {}]));
  expect([true, false].map(codesWith)).toEqual([["node-duplicated"], []]);
});

test("a higher feature level is offered with a warning", () => {
  const mirrors = [{ name: "dr", topics: [], errors: [], lowerFeatures: { "share.version": 2 } }];
  expect(verdictOf([], [{}], [1], { mirrors }).findings[0].fix).toEndWith("Raising a feature level cannot be undone.");
});

test("the advice for replicas that are out of sync names the disk budget if their broker has reached it", () => {
  const outlook = { paths: ["/d"], logBytes: 106, limitBytes: 100, limitedBy: "budget", fullInMs: 0 };
  const full = reporting({ space: { outlooks: [{ ...outlook, largestTopics: [], blocked: null }], unread: [] } });
  const adviceFor = (nodes) =>
    verdictOf([topic("t", [1, 2, 3], { isr: [1, 2] })], nodes).findings.find(({ code }) => code === "out-of-sync").fix;
  expect(adviceFor([{}, {}, full])).toStartWith("Free space on node 3, or raise the disk budget");
  expect(adviceFor([{}, full, {}])).toStartWith("Check the brokers that are out of sync (3)");
});

test("a topic cannot grow before a drained broker takes replicas again", () => {
  const [{ commands }] = verdictOf([topic("t", [1])], [{}, {}, { isCordoned: true }]).findings;
  expect(commands).toEqual([
    "odradek brokers undrain 3 --wait --profile p",
    "odradek cluster grow --topic t --profile p",
  ]);
});

const onHosts = (hosts) => [...hosts].map((host) => ({ host, machine: hosts.indexOf(host) + 1 }));

test.each([
  ["aaa", [1, 2, 3], [1, 2, 3], [], "All brokers run on one machine"],
  ["abcabc", [1, 2, 3], [4, 5, 6], [], "survives the loss of any machine."],
  ["abcabc", [1, 2, 3], [1, 4, 2], ["machine-placement"], "the loss of the machine of node 1"],
  ["abcabc", [1, 4, 2], [4, 5, 6], ["machine-placement"], "the loss of the machine of node 1"],
])("the hosts %s with the voters %j and the replicas %j", (hosts, voters, replicas, codes, summary) => {
  const verdict = verdictOf([topic("t", replicas)], onHosts(hosts), voters);
  expect(verdict.findings.map(({ code }) => code)).toEqual(codes);
  expect(verdict.summary).toContain(summary);
  expect(verdict.survivesAnyNode).toBe(summary.startsWith("survives"));
});

test("a partition with all its replicas on one machine would be lost with it", () => {
  const { findings } = verdictOf([topic("t", [1, 4, 5])], onHosts("abcaa"), [1, 2, 3]);
  expect(findings.find(({ code }) => code === "machine-placement").message).toContain("would lose records of topic t");
});

test("replicas that share a machine because the third is cordoned need an undrain", () => {
  const nodes = onHosts("abcabc").map((node) => ({ ...node, isCordoned: node.host === "c" }));
  const { findings } = verdictOf([topic("t", [1, 4, 2])], nodes, [1, 2, 3]);
  expect(findings.find(({ code }) => code === "machine-placement").commands).toEqual([
    expect.stringContaining("brokers undrain 3 6 --wait"),
  ]);
});

test("after a recovery, the nodes beside a former voter are not to be started", () => {
  const nodes = [{ host: "a" }, { host: "b", ...down }, { id: 1002, host: "b", machine: 2, ...down }];
  const progress = { leaderId: 1, currentVoters: [{ replicaId: 1, lastFetchTimestamp: NOW_MS }], observers: [] };
  const quorum = { hasLeader: true, voters: [1], progress, possiblyRecoveredWithout: [2] };
  const { fix } = verdictOf([], nodes, [1], { quorum }).findings.find(({ code }) => code === "node-down");
  expect(fix).toContain("Do not start a controller");
  expect(fix).not.toContain("1002");
});

test("the clock of a machine with three nodes is the one that is named", () => {
  const nodes = onHosts("abcaa").map((node, n) => {
    const aheadMs = node.host === "a" ? 600_000 : 0;
    return { ...node, clock: { node: n + 1, leastMs: aheadMs, mostMs: aheadMs } };
  });
  expect(verdictOf([], nodes).findings.filter(({ code }) => code === "clock")).toMatchObject([
    { message: expect.stringContaining("node 1 (a) is 10 min ahead") },
  ]);
});

test.each([
  [30 * 86_400_000, [{ code: "clock-jump", message: expect.stringContaining("has jumped 30 days ahead") }]],
  [0, []],
])("a jump of the only clock by %d ms", (heldJumpMs, findings) => {
  expect(verdictOf([], [reporting({ heldJumpMs })], [1]).findings).toMatchObject(findings);
});
