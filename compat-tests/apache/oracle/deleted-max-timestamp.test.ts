/** ListOffsets takes the largest timestamp from the time index, which still covers the first segment's deleted records. */
import { expect, test } from "bun:test";
import { isLong, LONG_ONLY } from "../../../base/testing/long.ts";
import { deleteRecords, listOffsets, offsetTimes } from "../../../src/client/admin/leaders.ts";
import { startApache, startOdradek } from "../../../tests/harness/brokers.ts";
import { apacheAvailable } from "../../../tests/harness/place.ts";
import { connect, newTopic, recordOf, write } from "../../../tests/harness/topics.ts";

async function offsetsAfterDeletion(start) {
  await using broker = await start({});
  const client = await connect(broker.bootstrap);
  using _ = { [Symbol.dispose]: () => client.close() };
  const partition = { topic: "orders", partition: 0 };
  const offsetAt = async (name) => [...(await listOffsets(client, [partition], offsetTimes[name])).values()][0];
  await newTopic(client, "orders");
  const now = Date.now();
  for (const ageMs of [30, 0, 20, 10]) await write(client, "orders", [recordOf("order", null, now - ageMs)]);
  await deleteRecords(client, [{ ...partition, offset: 2 }]);
  return { earliest: await offsetAt("earliest"), maxTimestamp: await offsetAt("max-timestamp") };
}

test.skipIf(!isLong || !apacheAvailable())(
  `the offset of the largest timestamp can be below the log start offset, as in Apache Kafka ${LONG_ONLY}`,
  async () => {
    const expected = { earliest: 2, maxTimestamp: 1 };
    const [apache, odradek] = await Promise.all([startApache, startOdradek].map(offsetsAfterDeletion));
    expect({ apache, odradek }).toEqual({ apache: expected, odradek: expected });
  },
  240_000,
);
