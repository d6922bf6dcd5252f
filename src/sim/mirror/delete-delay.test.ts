/** With a delete delay, the standby keeps every copied record that the primary has, and no purge pauses it. */
import { expect, test } from "bun:test";
import { modelTest, runHistory, stepsOf } from "../../../base/testing/model.ts";
import { alterConfigs } from "../../client/admin/configs.ts";
import { deleteRecords } from "../../client/admin/leaders.ts";
import { World } from "../world.ts";
import { committedIn } from "./logs.ts";
import { Sites } from "./sites.ts";
import { Writer } from "./writer.ts";

const DELAY_MS = 30_000;
const QUICK = { "log.retention.check.interval.ms": "500", "log.initial.task.delay.ms": "0" };
const TOPIC = { "retention.ms": "15000", "segment.ms": "1000", "min.cleanable.dirty.ratio": "0" };
const VALUES = {
  "retention.ms": ["2000", "15000", "-1"],
  "retention.bytes": ["200", "-1"],
  "cleanup.policy": ["delete", "compact", "compact,delete"],
  "segment.ms": ["1000", "600000"],
};

/** If both sites compact, each cleaner takes its own time. So only `isCompacted` excuses an overwritten value. */
function lostRecords({ a, b }, isCompacted) {
  const original = committedIn(a.leader("t", 0));
  return b.replicas("t", 0).flatMap((copy) => {
    const kept = committedIn(copy);
    const isKept = ({ offset, key }) =>
      kept.some(
        (each) => each.offset === offset || (isCompacted(each.offset) && each.key === key && each.offset > offset),
      );
    return original.filter((each) => each.offset < copy.lastStableOffset && !isKept(each));
  });
}

async function script(sites, steps) {
  const { a, b, world } = sites;
  await a.createTopic("t", 1, TOPIC);
  await b.mirror({ action: "create", name: "m", source: a.asSource, topics: "t", deleteDelayMs: DELAY_MS });
  await world.sleep(3_000);
  const [writer, transactor] = [await new Writer(a.client).init(), await new Writer(a.client, "app").init()];
  const primary = a.leader("t", 0);
  let [compactedBelow, isOpen] = [0, false];
  const wait = async (ms) => {
    for (let waitedMs = 0; waitedMs < ms; waitedMs += 500) {
      await world.sleep(500);
      if (primary.rules.compacted) compactedBelow = primary.logEndOffset;
      expect(lostRecords(sites, (offset) => offset < compactedBelow)).toEqual([]);
    }
  };
  const apply = {
    wait: ({ ms }) => wait(ms),
    write: () => writer.send("t", 0, [[`key ${primary.logEndOffset % 2}`, "value"]]),
    set: ({ name, value }) => alterConfigs(a.client, "topic", "t", [[name, value]]),
    purge: () => primary.rules.deletes && deleteRecords(a.client, [{ topic: "t", partition: 0, offset: -1 }]),
    cut: () => sites.separate(true),
    stop: () => b.nodes[0].current && b.nodes[0].end("process"),
    heal() {
      sites.separate(false);
      b.start();
    },
    async transact() {
      await (isOpen ? transactor.end(true) : transactor.send("t", 0, [["in a transaction", "value"]]));
      isOpen = !isOpen;
    },
  };
  for (const step of [...steps, { kind: "heal" }]) {
    await apply[step.kind](step);
    await wait(1_500);
  }
  if (isOpen) await apply.transact();
  const healedMs = a.client.ports.clock.nowMs();
  await sites.until("the copy and its recovery point go on", async () => {
    const { recoveryPoint, topics } = await b.mirror({ action: "describe", name: "m" });
    // The gap of a compacted topic may hide tombstones, so the operator decides.
    if (topics[0].pause?.reason === "deleted" && compactedBelow > 0)
      await b.mirror({ action: "resume", name: "m", truncate: true });
    return recoveryPoint.timeMs > healedMs && b.leader("t", 0).lastStableOffset === primary.logEndOffset;
  });
  const { logStartOffset } = primary.log;
  await wait(DELAY_MS + 10_000);
  expect(b.leader("t", 0).log.logStartOffset).toBeGreaterThanOrEqual(logStartOffset);
}

const set = (name, value) => ({ kind: "set", name, value });
const model = {
  generate: (dice) => ({
    setup: { size: dice.below(4) === 0 ? 3 : 1 },
    steps: stepsOf(dice, 40, [
      ...Object.entries({ write: 10, transact: 3, purge: 2, cut: 1, stop: 1, heal: 3 }).map(([kind, weight]) => [
        weight,
        () => ({ kind }),
      ]),
      ...Object.entries(VALUES).map(([name, values]) => [1, () => set(name, values[dice.below(values.length)])]),
      [3, () => ({ kind: "wait", ms: dice.below(35_000) })],
    ]),
  }),
  run({ setup, steps }, { seed }) {
    const world = new World(seed, process.env.TRACE ? console.log : null);
    const sites = new Sites(world, { sizes: [1, setup.size], settings: { a: QUICK, b: QUICK } });
    sites.run(() => script(sites, steps));
    if (world.violation !== null) throw new Error(world.violation.message);
  },
};

const wait = { kind: "wait", ms: 40_000 };
const policy = (value) => set("cleanup.policy", value);

test.each([
  ["the primary turns from deletion to compaction", ["write", policy("compact")]],
  [
    "the primary turns from compaction to deletion",
    [policy("compact"), wait, policy("delete"), ...Array(5).fill("write")],
  ],
  ["the primary raises its retention behind a cut link", ["write", "cut", set("retention.ms", "-1"), wait]],
  ["a purge passes a standby that is down", ["write", "transact", "stop", "transact", "write", "purge"]],
])(
  "%s",
  async (_, steps) => {
    await runHistory(model, { setup: { size: 1 }, steps: steps.map((each) => (each.kind ? each : { kind: each })) });
  },
  120_000,
);

modelTest("a standby with a delete delay has what its primary has", model, { seeds: 1, longSeeds: 30 });
