import { expect, test } from "bun:test";
import { FakeClock } from "../../../../base/testing/fake-clock.ts";
import { Notifier } from "./notifier.ts";
import { channelsToServe } from "./sender.ts";

const down = (nodes, more) => ({ code: "node-down", severity: "problem", message: "Down.", nodes, ...more });
const stalled = { code: "group-stalled", severity: "problem", message: "Stalled.", subject: "g" };

/** Three notifiers that share a stored state and a receiver. */
function newWorld() {
  const [clock, stored, sent] = [new FakeClock(), new Map(), []];
  const world = { clock, verdict: {}, stopped: [], hasQuorum: true, failure: null, attempts: 0, url: "u" };
  const standingOf = (id) => ({
    isServing: !world.stopped.includes(id),
    leaderId: world.hasQuorum ? 1 : null,
    channels: ["webhook"],
  });
  world.notifiers = [1, 2, 3].map(
    (nodeId) =>
      new Notifier({
        clock,
        logger: { debug() {}, info() {}, warn() {}, error: (line) => sent.push(line) },
        urlOf: (channel) => (channel === "webhook" ? world.url : ""),
        delayMs: () => 300_000,
        origin: () => ({ clusterId: "c", nodeId }),
        ownChannels: () => channelsToServe(nodeId, standingOf(nodeId), [1, 2, 3], async (id) => standingOf(id)),
        verdict: async () => world.verdict,
        async deliver(_, { raised, cleared, event }) {
          world.attempts++;
          const ids = [...raised.map(({ id }) => `+${id}`), ...cleared.map(({ id }) => `-${id}`)];
          if (world.rejects?.(ids)) return { reason: "status 400", retryAfterMs: 0, isRejection: true };
          if (world.failure === null) sent.push(`${nodeId} ${ids.join(" ") || event}`);
          return world.failure;
        },
        announced: () => [...stored.values()].filter(Boolean),
        async store(changes) {
          if (!world.hasQuorum) throw new Error("no quorum");
          for (const change of changes) stored.set(...change);
        },
      }),
  );
  for (const each of world.notifiers) each.followSettings();
  /** Resolves with what was sent meanwhile. */
  world.run = async (minutes, findings, more = {}) => {
    world.verdict = { findings, nodes: [], applications: "checked", ...more };
    for (let n = 0; n < 2 * minutes; n++) {
      clock.advance(30_000);
      await new Promise(setImmediate);
    }
    return sent.splice(0);
  };
  return world;
}

test("one message, and one all-clear from the next sender", async () => {
  const world = newWorld();
  expect(await world.run(5, [stalled])).toEqual([]);
  expect(await world.run(60, [stalled])).toEqual(["1 +group-stalled:g"]);
  world.stopped = [1];
  expect(await world.run(60, [stalled])).toEqual([]);
  expect(await world.run(60, [], { applications: "unfinished" })).toEqual([]);
  expect(await world.run(60, [])).toEqual(["2 -group-stalled:g"]);
});

test("a slow rolling restart, a silence and a short risk send nothing, but a crash loop does", async () => {
  const { run } = newWorld();
  for (const id of [1, 2, 3]) expect(await run(4, [down([id])])).toEqual([]);
  expect(await run(50, [down([1], { silencedUntilMs: 1 }), { ...stalled, severity: "risk" }])).toEqual([]);
  const sent = [];
  for (let n = 0; n < 10; n++) sent.push(...(await run(2, [down([2])])), ...(await run(0.5, [])));
  expect(sent).toEqual(["1 +node-down:2"]);
});

test("an outage is sent without a quorum, once, and a node that is not up yet gets no all-clear", async () => {
  const world = newWorld();
  expect(await world.run(10, [down([1])])).toEqual(["1 +node-down:1"]);
  Object.assign(world, { hasQuorum: false, stopped: [1, 2] });
  expect(await world.run(60, [down([1, 2], { severity: "outage" })])).toEqual(["3 +node-down:1 +node-down:2"]);
  Object.assign(world, { hasQuorum: true, stopped: [] });
  expect(await world.run(10, [], { nodes: [{ id: 1, state: "fenced" }] })).toEqual(["1 -node-down:2"]);
});

test("a failed delivery is reported, retried no faster than the receiver asks, and does not pile up", async () => {
  const world = newWorld();
  world.failure = { reason: "status 429", retryAfterMs: 600_000 };
  await world.run(60, [stalled]);
  expect([world.attempts, world.notifiers[0].failures]).toMatchObject([6, [{ reason: "status 429" }]]);
  world.failure = null;
  expect([await world.run(60, []), world.notifiers[0].failures]).toEqual([["1 delivery-restored"], []]);
});

test("a finding that the receiver rejects holds back neither its neighbours nor later news", async () => {
  const world = newWorld();
  world.rejects = (ids) => ids.includes("+group-stalled:g");
  expect(await world.run(10, [stalled, down([2])])).toEqual(["1 +node-down:2"]);
  expect(await world.run(6, [stalled, down([3])])).toEqual(["1 -node-down:2", "1 +node-down:3"]);
  expect(world.notifiers[0].failures).toMatchObject([{ reason: "status 400" }]);
  world.rejects = null;
  expect([await world.run(1, [stalled, down([3])]), world.notifiers[0].failures]).toEqual([["1 +group-stalled:g"], []]);
});

test("a message that is too large for the receiver arrives in parts, each finding once", async () => {
  const world = newWorld();
  world.rejects = (ids) => ids.length > 10;
  const findings = Array.from({ length: 50 }, (_, n) => ({ ...stalled, subject: `g${n}` }));
  const ids = (await world.run(15, findings)).flatMap((line) => line.split(" ").slice(1));
  expect(ids.sort()).toEqual(findings.map(({ subject }) => `+group-stalled:${subject}`).sort());
});

test("without a URL there is no timer", () => {
  const world = Object.assign(newWorld(), { url: "" });
  for (const each of world.notifiers) each.followSettings();
  expect(world.clock.pendingTimers).toBe(0);
});

test("a finding that has moved into the count of further cases gets no all-clear", async () => {
  const world = newWorld();
  await world.run(6, [stalled]);
  expect(await world.run(3, [{ ...stalled, subject: undefined }])).toEqual([]);
});

test("a new URL gets the open findings", async () => {
  const world = newWorld();
  await world.run(6, [stalled]);
  world.url = "other";
  expect(await world.run(2, [stalled])).toEqual(["1 +group-stalled:g"]);
});

test("a silenced node is sent only with an outage that has lasted, whichever other node is down", async () => {
  const { run } = newWorld();
  const silence = { silences: [{ id: "node-down:2", untilMs: 2 }], timeMs: 1 };
  expect(await run(60, [down([2], { silencedUntilMs: 2 })], silence)).toEqual([]);
  for (const id of [3, 4, 5]) expect(await run(4, [down([2, id])], silence)).toEqual([]);
  expect(await run(2, [down([2, 3], { severity: "outage" })], silence)).toEqual([]);
  expect(await run(10, [down([2, 4])], silence)).toEqual(["1 +node-down:4"]);
  expect(await run(6, [down([2, 4], { severity: "outage" })], silence)).toEqual(["1 +node-down:2 +node-down:4"]);
});
