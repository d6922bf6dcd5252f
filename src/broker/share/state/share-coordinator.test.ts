/** Single decisions of the share coordinator. compat-tests/apache/classes/share-state compares many more with Kafka. */
import { beforeEach, describe, expect, test } from "bun:test";
import { type ErrorName, errorName } from "../../../../protocol/errors.ts";
import { ShareStateWorld, topicId } from "./testing/world.ts";

let world: ShareStateWorld;
beforeEach(async () => {
  world = new ShareStateWorld();
  await world.load();
});

const batch = (firstOffset: number, lastOffset = firstOffset, deliveryState = 2) => ({
  firstOffset,
  lastOffset,
  deliveryState,
  deliveryCount: 1,
});
const errorOf = async (response: Promise<{ errorCode: number }>): Promise<ErrorName> =>
  errorName((await response).errorCode);
const typesOf = (): string[] => world.records().map(({ type }) => type);

describe("a share partition", () => {
  test("has no start offset until one is written", async () => {
    await world.initialize(3, -1);
    expect(await world.summary()).toMatchObject({ stateEpoch: 3, startOffset: -1, deliveryCompleteCount: -1 });
    await world.write({ startOffset: 7, deliveryCompleteCount: 2, stateBatches: [batch(9, 10)] });
    expect(await world.summary()).toMatchObject({ stateEpoch: 3, startOffset: 7, deliveryCompleteCount: 2 });
    expect(await world.read()).toMatchObject({ startOffset: 7, stateBatches: [batch(9, 10)] });
  });

  test("is the same after its coordinator has moved", async () => {
    await world.initialize(1, 5);
    await world.read(4);
    await world.write({ stateBatches: [batch(5)] });
    const before = [await world.read(), await world.summary()];
    await world.restart();
    expect([await world.read(), await world.summary()]).toEqual(before);
    expect(await errorOf(world.write({ leaderEpoch: 3 }))).toBe("FENCED_LEADER_EPOCH");
  });

  test("that is initialized again forgets its deliveries", async () => {
    await world.initialize(1, 5);
    await world.write({ stateBatches: [batch(5)] });
    await world.initialize(2, 0);
    expect(await world.read()).toMatchObject({ stateEpoch: 2, startOffset: 0, stateBatches: [] });
    expect(await errorOf(world.initialize(1, 0))).toBe("FENCED_STATE_EPOCH");
    expect(await errorOf(world.write({ stateEpoch: 1 }))).toBe("FENCED_STATE_EPOCH");
  });

  test("keeps its deliveries if its initialization is repeated, but not at a reset to the same offset", async () => {
    await world.initialize(1, 5);
    await world.write({ stateEpoch: 1, startOffset: 5, stateBatches: [batch(6, 9)] });
    expect(await errorOf(world.initialize(1, 5))).toBe("NONE");
    expect(await world.read()).toMatchObject({ startOffset: 5, stateBatches: [batch(6, 9)] });
    await world.initialize(2, 5);
    expect(await world.read()).toMatchObject({ startOffset: 5, stateBatches: [] });
  });

  test("is reset within its epoch, as the group coordinator of Apache Kafka 4.4 requests it", async () => {
    await world.initialize(1, 5);
    await world.initialize(1, 3);
    expect(await world.read()).toMatchObject({ startOffset: 3 });
  });

  test("is not reset by a delayed request", async () => {
    await world.initialize(1, -1);
    await world.write({ startOffset: 5, stateBatches: [batch(6, 9)] });
    await world.write({ startOffset: 10, stateBatches: [batch(12)] });
    const before = await world.read();
    await world.write({ startOffset: 5, stateBatches: [batch(5)] });
    expect(await world.read()).toEqual(before);
    expect(await errorOf(world.initialize(2, -1))).toBe("NONE");
    expect(await world.read()).toEqual(before);
  });

  test("with a new leader fences the previous one", async () => {
    await world.initialize();
    expect(await errorOf(world.read(5))).toBe("NONE");
    expect(await errorOf(world.read(4))).toBe("FENCED_LEADER_EPOCH");
    expect(await errorOf(world.write({ leaderEpoch: 4 }))).toBe("FENCED_LEADER_EPOCH");
    expect(await errorOf(world.write({ leaderEpoch: 5 }))).toBe("NONE");
    expect(typesOf()).toEqual(["snapshot", "update", "update"]);
  });

  test("that was never initialized can be deleted and summarized, but not read or written", async () => {
    expect(await world.read()).toMatchObject({
      errorCode: 42,
      errorMessage: "Read operation on uninitialized share partition not allowed.",
    });
    expect(await errorOf(world.write())).toBe("INVALID_REQUEST");
    expect(await errorOf(world.delete())).toBe("NONE");
    expect(await world.summary()).toMatchObject({ errorCode: 0, startOffset: -1 });
    expect(typesOf()).toEqual([]);
  });

  test("of a topic that has no such partition is unknown", async () => {
    expect(await errorOf(world.initialize(0, 0, 2))).toBe("UNKNOWN_TOPIC_OR_PARTITION");
    expect(await errorOf(world.initialize(0, 0, -1))).toBe("INVALID_REQUEST");
  });

  test("rejects a batch that ends before it begins", async () => {
    await world.initialize();
    expect(await errorOf(world.write({ stateBatches: [batch(5, 4)] }))).toBe("INVALID_REQUEST");
    expect(await errorOf(world.write({ stateBatches: [batch(5, Infinity)] }))).toBe("INVALID_REQUEST");
  });
});

describe("the log", () => {
  test("has a snapshot after so many updates", async () => {
    world.settings.updatesPerSnapshot = 2;
    await world.initialize();
    for (let n = 0; n < 4; n++) await world.write({ stateBatches: [batch(2 * n)] });
    expect(typesOf()).toEqual(["snapshot", "update", "update", "snapshot", "update"]);
    const snapshot = world.records()[3];
    expect(snapshot?.type === "snapshot" && snapshot.value).toMatchObject({
      snapshotEpoch: 1,
      stateBatches: [batch(0), batch(2), batch(4)],
    });
    expect(await world.read()).toMatchObject({ stateBatches: [0, 2, 4, 6].map((offset) => batch(offset)) });
  });

  test("is pruned below the snapshots, also if a partition is idle", async () => {
    await world.initialize(0, 0, 0);
    await world.initialize(0, 0, 1);
    await world.initialize(1, 0, 1);
    await world.pass(300_000); // both were idle, so each gets a cold snapshot
    expect(typesOf()).toHaveLength(5);
    await world.pass(300_000);
    expect(world.deletions).toEqual([3]);
    await world.pass(300_000); // and no more, while nothing happens
    expect(typesOf()).toHaveLength(5);
  });

  test("is left alone in a cluster without share groups", async () => {
    world.settings.hasShareGroups = false;
    await world.initialize(1);
    await world.initialize(2);
    await world.pass(300_000);
    expect(typesOf()).toHaveLength(2);
    expect(world.deletions).toEqual([]);
  });

  test("gets tombstones for the partitions of a deleted topic", async () => {
    await world.initialize(0, 0, 0);
    await world.initialize(0, 0, 1);
    world.coordinator.onTopicsDeleted([{ id: topicId }]);
    await world.turn();
    expect(world.records().slice(2)).toEqual(
      [0, 1].map((partition) => ({ type: "snapshot", key: { groupId: "g", topicId, partition }, value: null })),
    );
    expect(await errorOf(world.read())).toBe("INVALID_REQUEST");
  });

  test("gets them later if the topic was deleted while no shard was loaded", async () => {
    await world.initialize();
    world.partitionCounts.clear();
    await world.restart();
    await world.pass(300_000);
    expect(world.records().at(-1)).toMatchObject({ type: "snapshot", value: null });
  });

  test("that cannot be written fails the request, and the state is unchanged", async () => {
    await world.initialize(1, 5);
    world.log.failure = "NOT_ENOUGH_REPLICAS";
    expect(await world.write({ startOffset: 9 })).toMatchObject({
      errorCode: 15,
      errorMessage: expect.stringMatching(/^Unable to write share group state: /),
    });
    world.log.failure = null;
    expect(await world.summary()).toMatchObject({ startOffset: 5 });
  });
});

describe("a request", () => {
  const send = (groupId: string, topics: { topicId: string; partitions: { partition: number }[] }[]) =>
    world.coordinator.delete({ groupId, topics });

  test("without a group, or with a topic without partitions, has no results", async () => {
    const all = { topicId, partitions: [{ partition: 0 }] };
    expect(await send("", [all])).toEqual({ results: [] });
    expect(await send("g", [all, { topicId: "AAAAAAAAAAAAAAAAAAAAFw", partitions: [] }])).toEqual({ results: [] });
  });

  test("for a partition with another coordinator is rejected", async () => {
    world.coordinator.onResignation(0, null);
    expect(await world.read()).toMatchObject({
      errorCode: 16,
      errorMessage: "Unable to read share group state: This is not the correct coordinator.",
    });
  });

  test("after close gets an error response", async () => {
    world.coordinator.close();
    expect(await world.read()).toMatchObject({ errorCode: 15, errorMessage: "Share coordinator is not available." });
  });
});
