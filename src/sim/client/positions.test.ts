/** A group's offset moves only forward, and past no message that is still in the log. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { groupProtocols } from "./client-cluster.ts";
import { numbered, Scenario } from "./scenario.ts";

setDefaultTimeout(120_000);

for (const [protocol, config] of Object.entries(groupProtocols)) {
  test(`${protocol}: a group whose offset retention has passed goes on at the log's start`, () =>
    Scenario.run(async (s) => {
      const first = await s.start({ config, fromBeginning: false });
      await s.send(["first"]);
      await s.until(() => first.seen.length === 1);
      await first.consumer.disconnect();
      const values = numbered("v", 1_001);
      await s.send(values);
      await first.kafka.admin().deleteTopicRecords({ topic: "t", partitions: [{ partition: 0, offset: "2" }] });
      const second = await s.start({ config, fromBeginning: false });
      await s.until(async () => (await s.committed()) === 1_002);
      expect(second.seen).toEqual(values.slice(1));
      expect(second.lines.join()).toContain("Offsets 1 to 1 of t-0 were deleted before they were read");
    }));

  test(`${protocol}: commitOffsets leaves out a partition that another member has taken, and commits the rest`, () =>
    Scenario.run(async (s) => {
      for (const partition of [0, 1]) await s.send(numbered("v", 100), partition);
      const first = await s.start({ config, autoCommit: false });
      const second = await s.start({ config, autoCommit: false });
      await s.until(() => [first, second].every(({ consumer }) => consumer.assignment().length === 1));
      const [[kept], [taken]] = [first.consumer.assignment(), second.consumer.assignment()];
      await second.consumer.commitOffsets([{ ...taken, offset: "100" }]);
      const events = [];
      first.consumer.on(first.consumer.events.COMMIT_OFFSETS, ({ payload }) => events.push(payload.topics));
      await first.consumer.commitOffsets([kept, taken].map((each) => ({ ...each, offset: "10" })));
      expect(events).toEqual([[{ topic: "t", partitions: [{ partition: kept.partition, offset: "10" }] }]]);
      expect(first.lines.join()).toContain(`t-${taken.partition} were not committed`);
      expect([await s.committed(kept.partition), await s.committed(taken.partition)]).toEqual([10, 100]);
    }));
}
