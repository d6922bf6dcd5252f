/** A recovery point that does not advance, and a first copy that is too slow. */
import { expect } from "bun:test";
import { failure, numbered, scenario, values, write } from "../../../tests/integration/mirror/scenario.ts";
import { deleteTopics } from "../../client/admin/topics.ts";
import { Writer } from "./writer.ts";

const pointOf = async (site) => (await site.mirror({ action: "describe", name: "m" })).recoveryPoint;

async function transact(writer, texts) {
  for (const text of texts) {
    await writer.send("t", 0, [[text, text]]);
    await writer.end(true);
  }
}

for (const isFrozen of [true, false]) {
  const name = isFrozen
    ? "a failover needs a flag if a topic that was created again has frozen the recovery point"
    : "a failover needs no flag if the source of a healthy mirror has just died";
  scenario(name, [1, 1], async ({ a, b, create, same, paused, until, world }) => {
    for (const topic of ["t", "t2"]) await a.createTopic(topic, 1);
    await write(a, ["unrelated"], "t2");
    const writer = await new Writer(a.client, "x").init();
    await transact(writer, ["early"]);
    await create();
    await until("there is a point", async () => (await pointOf(b)).timeMs !== null);
    await world.sleep(5_000);
    if (isFrozen) {
      await deleteTopics(a.client, ["t2"]);
      await a.createTopic("t2", 1);
      await paused("t2");
    }
    await transact(writer, ["late"]);
    await world.sleep(100);
    await same("t");
    a.nodes[0].end("process");
    await world.sleep(40_000);
    const outcome = await failure(b.mirror({ action: "failover", name: "m" }));
    if (!isFrozen) return expect([outcome, values(b)]).toEqual(["no failure", ["early"]]);
    expect(outcome).toMatch(/^POLICY_VIOLATION.*waits for t2.*t-0 \(offsets 3 to 3\).*--consistent.*--plain/);
    await b.mirror({ action: "failover", name: "m", consistent: false });
    expect(values(b)).toEqual(["early", "late"]);
  });
}

/** One reading of the source's offsets takes longer than the default hold. */
async function slowBusySource({ a, create, network, world }) {
  await a.createTopic("t", 3);
  const hosts = a.nodes.map(({ host }) => host);
  for (const host of hosts) {
    const others = hosts.filter((each) => each !== host);
    network.setDistance([host], others, { roundTripMs: 60, bytesPerSecond: 1e8 });
  }
  for (const id of numbered("x", 4)) {
    const writer = await new Writer(a.client, id).init();
    void (async () => {
      for (;;) await transact(writer, ["v"]);
    })().catch(() => {});
  }
  await world.sleep(2_000);
  await create();
}

scenario("a busy source that is slow to read gives a recovery point within a minute", [3, 1], async (sites) => {
  await slowBusySource(sites);
  const startMs = sites.world.nowMs;
  await sites.until("there is a point", async () => (await pointOf(sites.b)).timeMs !== null);
  expect(sites.world.nowMs - startMs).toBeLessThan(60_000);
});

scenario(
  "a first copy that outlasts delete.retention.ms pauses at the gap of a tombstone",
  [1, 1],
  async ({ a, b, create, paused, until, world }) => {
    const compacted = { "cleanup.policy": "compact", "segment.ms": "1000" };
    await a.createTopic("t", 1, { ...compacted, "min.cleanable.dirty.ratio": "0" });
    const writer = await write(a, ["deleted"]);
    for (const key of numbered("k", 60)) await writer.send("t", 0, [[key, "v".repeat(100_000)]]);
    await create({ throttle: 100_000 });
    await until("the key is copied", () => values(b).includes("deleted"));
    await writer.send("t", 0, [["deleted", null]]);
    for (const key of numbered("later", 8)) {
      await world.sleep(1_500);
      await writer.send("t", 0, [[key, key]]);
    }
    expect(b.leader("t", 0).logEndOffset).toBeLessThan(61);
    expect((await paused("t")).reason).toBe("expired");
  },
  { a: { "log.cleaner.backoff.ms": "500", "log.cleaner.delete.retention.ms": "1000" } },
);
