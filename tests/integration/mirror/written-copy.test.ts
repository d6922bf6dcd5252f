/** Apache Kafka lets producers write to a mirror topic. Only this cluster has those records. */
import { expect } from "bun:test";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { appendFetched } from "../../../src/broker/partition/follower/append.ts";
import { numbered, purge, scenario, values, write } from "./scenario.ts";

/** Appends a record in the leader's own epoch, as Apache Kafka does. Returns that epoch. */
function produceAsApache(site, text) {
  const replica = site.leader("t", 0);
  const { log, leaderEpoch } = replica;
  const records = [{ timestamp: -1, key: Buffer.from(text), value: Buffer.from(text) }];
  const bytes = buildBatch(records, { baseOffset: log.logEndOffset, partitionLeaderEpoch: leaderEpoch });
  replica.mirrored(appendFetched(log, bytes, leaderEpoch, 0, true));
  return leaderEpoch;
}

for (const [where, sourceStartOffset] of Object.entries({ "at its end": 2, "beyond its end": 4 })) {
  scenario(
    `a copy keeps a producer's records if the source has passed their epoch and starts ${where}`,
    [1, 1],
    async ({ a, b, create, same, restart, separate, paused, until, world }) => {
      await a.createTopic("t", 1);
      await write(a, ["copied"]);
      await create();
      await same("t");
      await world.sleep(5_000);
      separate(true);
      const epoch = produceAsApache(b, "only here");
      await until("the record is committed", () => values(b).includes("only here"));
      await restart(b.nodes[0]);
      await write(a, ["deleted"]);
      while ((a.leader("t", 0)?.leaderEpoch ?? 0) <= epoch) await restart(a.nodes[0]);
      await write(a, numbered("late", 3));
      await purge(a, sourceStartOffset);
      separate(false);
      await world.sleep(60_000);

      expect(values(b)).toEqual(["copied", "only here"]);
      expect((await paused("t")).message).toContain("while Apache Kafka ran");
      await b.mirror({ action: "failover", name: "m" });
      expect(values(b)).toEqual(["copied", "only here"]);
    },
  );
}

scenario(
  "a copy that no producer wrote to continues after elections on the source, a restart and a gap",
  [1, 1],
  async ({ a, b, create, same, restart, separate, world }) => {
    await a.createTopic("t", 1);
    await create();
    await world.sleep(5_000);
    await restart(a.nodes[0]);
    await write(a, ["in a new epoch"]);
    // The restart comes before the coordinator's next round, which would see the new epoch.
    while (b.leader("t", 0).log.highWatermark === 0) await world.sleep(1);
    separate(true);
    await restart(b.nodes[0]);
    await write(a, numbered("late", 3));
    await purge(a, 3);
    separate(false);
    await same("t");
    expect(values(b)).toEqual(["late-2"]);
  },
);
