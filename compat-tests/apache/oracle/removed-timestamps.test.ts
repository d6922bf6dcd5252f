/** ListOffsets where a segment's largest timestamp is that of a record that DeleteRecords or compaction has removed. */
import { expect, test } from "bun:test";
import { isLong, LONG_ONLY } from "../../../base/testing/long.ts";
import { deleteRecords, listOffsets, offsetTimes } from "../../../src/client/admin/leaders.ts";
import { startApache, startOdradek } from "../../../tests/harness/brokers.ts";
import { apacheAvailable } from "../../../tests/harness/place.ts";
import { connect, newTopic, recordOf, valuesOf, write } from "../../../tests/harness/topics.ts";
import { until } from "../../../tests/harness/wait.ts";

const partition = { topic: "orders", partition: 0 };
const offsetAt = async (client, time) => [...(await listOffsets(client, [partition], time)).values()][0];
const comparison = (title, run) => test.skipIf(!isLong || !apacheAvailable())(`${title} ${LONG_ONLY}`, run, 240_000);

async function onBoth(scenario) {
  const runOn = async (start) => {
    await using broker = await start({ settings: { "log.cleaner.backoff.ms": "100" } });
    const client = await connect(broker.bootstrap);
    using _ = { [Symbol.dispose]: () => client.close() };
    return await scenario(client, Date.now());
  };
  const [apache, odradek] = await Promise.all([startApache, startOdradek].map(runOn));
  return { apache, odradek };
}

comparison("the offset of the largest timestamp can be below the log start offset", async () => {
  const offsets = await onBoth(async (client, now) => {
    await newTopic(client, "orders");
    for (const ageMs of [30, 0, 20, 10]) await write(client, "orders", [recordOf("order", null, now - ageMs)]);
    await deleteRecords(client, [{ ...partition, offset: 2 }]);
    return [await offsetAt(client, offsetTimes.earliest), await offsetAt(client, offsetTimes["max-timestamp"])];
  });
  expect(offsets).toEqual({ apache: [2, 1], odradek: [2, 1] });
});

comparison("a lookup continues after a producer's empty batch, where Apache Kafka finds nothing", async () => {
  const offsets = await onBoth(async (client, now) => {
    await newTopic(client, "orders", 1, { "cleanup.policy": "compact", "segment.bytes": String(1 << 20) });
    const producer = { producerId: 7, producerEpoch: 0, baseSequence: 0 };
    const overHalfASegment = "x".repeat(600_000);
    await write(client, "orders", [recordOf("replaced", "a", now - 10)], 0, producer);
    await write(client, "orders", [recordOf(overHalfASegment, "a", now - 30)]);
    await write(client, "orders", [recordOf(overHalfASegment, "b", now)]);
    await until(async () => !(await valuesOf(client, "orders")).includes("replaced"));
    return await offsetAt(client, now - 20);
  });
  expect(offsets).toEqual({ apache: -1, odradek: 2 });
});
