import { expect, test } from "bun:test";
import { FakeClock } from "../../../../base/testing/fake-clock.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import { BrokerHeartbeat } from "../../../../protocol/generated/broker-heartbeat.ts";
import { CreateTopics, type CreateTopicsRequest } from "../../../../protocol/generated/create-topics.ts";
import { bootstrapRecords } from "../bootstrap.ts";
import type { CommittedBatch, MetadataLog, MetadataLogListener, OffsetAndEpoch } from "../metadata-log.ts";
import { MetadataPublisher } from "../publisher.ts";
import { type MetadataRecord, record } from "../records/record.ts";
import { readRecord, writeRecord } from "../records/serde.ts";
import { brokerRecord, clusterImage, controllerState, topic } from "../testing/controller-fixture.ts";
import { testRandom } from "../testing/random-records.ts";
import { fenceStaleBroker } from "./broker-heartbeat.ts";
import { ownContext } from "./channel.ts";
import { LocalChannel } from "./local-channel.ts";
import { metadataOperations } from "./operations.ts";
import { type PeriodicTask, QuorumController } from "./quorum-controller.ts";
import { atomicResult, result } from "./result.ts";

/** A log whose commits a test decides. */
class ManualLog implements MetadataLog {
  leader = { leaderId: null as number | null, epoch: 0 };
  highWatermark = 0;
  endOffset = 0;
  get leaderHighWatermark() {
    return this.highWatermark;
  }
  latestSnapshotId = null;
  /** The disk is full, and no other node can lead. */
  full = false;
  readonly snapshots: { readonly id: OffsetAndEpoch; readonly records: MetadataRecord[] }[] = [];
  readonly appended: MetadataRecord[][] = [];
  private readonly listeners: MetadataLogListener[] = [];
  private readonly uncommitted: CommittedBatch[] = [];

  register(listener: MetadataLogListener): void {
    this.listeners.push(listener);
  }
  append(epoch: number, records: readonly Uint8Array[]): number {
    if (this.leader.leaderId !== 1 || this.leader.epoch !== epoch) throw new KafkaError("NOT_CONTROLLER", "not leader");
    if (this.full) throw new KafkaError("KAFKA_STORAGE_ERROR", "full");
    const baseOffset = this.endOffset;
    this.endOffset += records.length;
    this.appended.push(records.map(readRecord));
    const sizeBytes = records.reduce((total, { length }) => total + length, 0);
    const batch = { baseOffset, lastOffset: this.endOffset - 1, epoch, appendTimeMs: 0, sizeBytes, records };
    this.uncommitted.push(batch);
    return this.endOffset - 1;
  }
  resign(epoch: number): void {
    this.lead(null, epoch);
  }
  async createSnapshot(id: OffsetAndEpoch, _: number, records: Iterable<Uint8Array>): Promise<void> {
    this.snapshots.push({ id, records: Array.from(records, readRecord) });
  }
  /** Commits everything appended so far, in one delivery. */
  commit(): void {
    const batches = this.uncommitted.splice(0);
    if (batches.length === 0) return;
    this.highWatermark = this.endOffset;
    for (const listener of this.listeners) listener.committed(batches);
  }
  lead(leaderId: number | null, epoch: number): void {
    this.leader = { leaderId, epoch };
    for (const listener of this.listeners) listener.leaderChanged(this.leader);
  }
  /** Truncates the uncommitted records. */
  lose(epoch: number): void {
    this.endOffset = this.highWatermark;
    this.uncommitted.length = 0;
    this.lead(2, epoch);
  }
}

function node(maxIdleIntervalMs = 0, periodic: readonly PeriodicTask[] = []) {
  const clock = new FakeClock();
  const log = new ManualLog();
  const fatal: unknown[] = [];
  const upgrades: number[][] = [];
  const said: string[] = [];
  const say = (text: string) => void said.push(text);
  const { settings, topicConfigs } = controllerState(clusterImage([]));
  const controller = new QuorumController({
    nodeId: 1,
    clusterId: "cluster",
    clock,
    random: testRandom(1),
    logger: { debug() {}, info: say, warn: say, error: say },
    log,
    kraftVersion: () => 1,
    kraftUpgradeError: () => null,
    isVoter: () => false,
    upgradeKraftVersion: (epoch, level) => void upgrades.push([epoch, level]),
    settings,
    topicConfigs,
    times: { brokerSessionTimeoutMs: 9000, maxIdleIntervalMs },
    minInsyncReplicas: 1,
    bootstrap: bootstrapRecords(),
    operations: metadataOperations(),
    fenceStale: fenceStaleBroker,
    periodic,
    onFatal: (error) => fatal.push(error),
  });
  const snapshotSettings = { maxRecordBytesBetweenSnapshots: 1e9, maxSnapshotIntervalMs: 0 };
  const publisher = new MetadataPublisher({
    clock,
    log,
    settings: snapshotSettings,
    onFatal: (error) => fatal.push(error),
  });
  log.register(publisher);
  log.register(controller);
  return { clock, log, controller, publisher, fatal, said, upgrades, snapshotSettings };
}

const create = (...names: string[]): CreateTopicsRequest => ({
  topics: names.map((name) => topic(name)),
  timeoutMs: 1000,
  validateOnly: false,
});
const context = ownContext(7);

test("a new controller copies the own topic settings of an earlier release, as soon as its disk has free space", async () => {
  const { log, clock, controller } = node();
  log.lead(1, 1);
  const earlier = [
    record("TopicRecord", { name: "orders", topicId: "S7lkWmYJQbS8F3X3Ho0dCw" }),
    record("ConfigRecord", { resourceType: 2, resourceName: "orders", name: "odradek.owner", value: "connect" }),
  ];
  log.append(1, earlier.map(writeRecord));
  log.commit();
  log.full = true;
  log.lead(1, 2);
  await Promise.resolve();
  expect(controller.isActive).toBe(true);
  log.full = false;
  await clock.advance(30_000);
  expect(log.appended.at(-1)?.slice(0, 2)).toMatchObject([
    earlier[1],
    { value: { resourceType: 4, value: "connect" } },
  ]);
});

test("the first leader of an empty log writes the bootstrap records in one metadata transaction", () => {
  const { log, publisher, controller } = node();
  log.lead(1, 1);
  expect(log.appended[0]?.map(({ type }) => type)).toEqual([
    "BeginTransactionRecord",
    ...bootstrapRecords().map(({ type }) => type),
    "ConfigRecord",
    "EndTransactionRecord",
  ]);
  expect(publisher.image.features.metadataVersion).toBeNull();
  log.commit();
  expect(publisher.image.features.metadataVersion).toBe(30);
  expect(controller.isActive).toBe(true);
});

async function withBroker() {
  const all = node();
  all.log.lead(1, 1);
  const registered = all.controller.run(() => atomicResult([brokerRecord({ id: 1 })], null));
  all.log.commit();
  await registered;
  return all;
}

test("a reply waits for the commit; the next operation already sees its records", async () => {
  const { controller, log } = await withBroker();
  const replies: string[] = [];
  const send = (name: string) =>
    controller.handle(CreateTopics, create(name), context).then(({ reply }) => {
      replies.push(`${name} ${reply.topics[0]?.errorCode}`);
    });
  const both = [send("orders"), send("orders")];
  await Promise.resolve();
  expect(replies).toEqual([]);
  log.commit();
  await Promise.all(both);
  // TOPIC_ALREADY_EXISTS waited for the first request, which could have failed
  expect(replies).toEqual(["orders 0", "orders 36"]);
});

test("losing the leadership drops uncommitted records and fails requests with NOT_CONTROLLER", async () => {
  const { controller, log, publisher } = await withBroker();
  const pending = controller.handle(CreateTopics, create("orders"), context);
  log.lose(2);
  await expect(pending).rejects.toMatchObject({ error: "NOT_CONTROLLER" });
  await expect(controller.handle(CreateTopics, create("orders"), context)).rejects.toMatchObject({
    error: "NOT_CONTROLLER",
  });
  log.lead(1, 3);
  const again = controller.handle(CreateTopics, create("orders"), context);
  log.commit();
  expect((await again).reply.topics[0]?.errorCode).toBe(0);
  expect(publisher.image.topicsByName.get("orders")).toBeDefined();
});

test("an append that the log rejects is not seen by the next operation", async () => {
  const { controller, log } = await withBroker();
  log.leader = { leaderId: 2, epoch: 2 }; // Raft has not notified the controller yet
  await expect(controller.handle(CreateTopics, create("orders"), context)).rejects.toMatchObject({
    error: "NOT_CONTROLLER",
  });
  expect(controller.isActive).toBe(false);
});

test("an operation whose records cannot be applied fails alone", async () => {
  const { controller, log, fatal } = await withBroker();
  const wrong = { ...{ topicId: "DDDDDDDDDDDDDDDDDDDDDA", partitionId: 0 }, name: "of no topic" };
  const before = log.endOffset;
  const pending = controller.run(() => atomicResult([record("RemoveTopicRecord", wrong)], null));
  await expect(pending).rejects.toThrow("DDDDDDDDDDDDDDDDDDDDDA");
  expect([log.endOffset, fatal, controller.isActive]).toEqual([before, [], true]);
  const next = controller.handle(CreateTopics, create("orders"), context);
  log.commit();
  expect((await next).reply.topics[0]?.errorCode).toBe(0);
});

test("a long non-atomic result is split into batches", async () => {
  const { controller, log } = await withBroker();
  const before = log.appended.length;
  const records = Array.from({ length: 25_000 }, () => record("NoOpRecord", {}));
  const done = controller.run(() => result(records, "done"));
  await new Promise(setImmediate);
  log.commit();
  expect(await done).toEqual({ reply: "done", offset: log.endOffset - 1 });
  expect(log.appended.slice(before).map(({ length }) => length)).toEqual([10_000, 10_000, 5_000]);
});

/** An operation that takes a slice in each turn of the loop, until `ends` is called. */
function longOperation({ controller, clock }) {
  let isEnded = false;
  const turnEnds = [];
  const usualTurnEnd = clock.turnEnd;
  clock.endTurn();
  clock.turnEnd = (run) => void turnEnds.push(run);
  const done = controller.run(function* () {
    while (!isEnded) yield;
    return result([record("NoOpRecord", {})], "long");
  });
  const ends = async () => {
    isEnded = true;
    clock.turnEnd = usualTurnEnd;
    for (const run of turnEnds) run();
    await new Promise(setImmediate);
  };
  return { done, ends };
}

test("an operation waits for the long one before it", async () => {
  const running = await withBroker();
  const { done, ends } = longOperation(running);
  const endOffset = running.log.endOffset;
  const next = running.controller.run(({ nextOffset }) => result([], nextOffset));
  await ends();
  running.log.commit();
  expect([(await done).offset, (await next).reply]).toEqual([endOffset, endOffset + 1]);
});

test("a long operation and those behind it fail when the leadership is lost, even if it is won again", async () => {
  const running = await withBroker();
  const { done, ends } = longOperation(running);
  const outcomes = Promise.allSettled([done, running.controller.run(() => result([record("NoOpRecord", {})], null))]);
  running.log.lose(2);
  running.log.lead(1, 3);
  const before = running.log.appended.length;
  await ends();
  expect((await outcomes).map(({ reason }) => reason?.error)).toEqual(["NOT_CONTROLLER", "NOT_CONTROLLER"]);
  expect(
    running.log.appended
      .slice(before)
      .flat()
      .map(({ type }) => type),
  ).not.toContain("NoOpRecord");
});

test("a broker is not fenced while its heartbeat waits for the response, nor right after it", async () => {
  const { controller, log, clock } = await withBroker();
  log.lead(1, 2); // begins the session
  const broker = () => controller.inspect(({ image }) => [...image.brokers.values()][0]);
  void controller.run(() => result([record("NoOpRecord", {})], null)); // the heartbeat waits for its commit
  const { id: brokerId, epoch } = broker();
  const wishes = { wantFence: false, wantShutDown: false, offlineLogDirs: [], cordonedLogDirs: null };
  const request = { brokerId, brokerEpoch: epoch, currentMetadataOffset: epoch, ...wishes };
  void controller.handle(BrokerHeartbeat, request, ownContext(2));
  await clock.run(20_000, 500);
  log.commit();
  await clock.run(8_000, 500);
  expect(broker().fenced).toBe(false);
  await clock.run(3_000, 500);
  expect(broker().fenced).toBe(true);
});

test("a new leader aborts the transaction that the previous one left open", () => {
  const { log, publisher } = node();
  log.lead(1, 1);
  log.commit();
  const open = [
    record("BeginTransactionRecord", { name: "half" }),
    record("TopicRecord", { name: "half", topicId: "DDDDDDDDDDDDDDDDDDDDDA" }),
  ];
  log.append(1, open.map(writeRecord));
  log.commit();
  expect(publisher.image.topicsByName.get("half")).toBeUndefined();
  log.lead(1, 2);
  expect(log.appended.at(-1)?.map(({ type }) => type)).toEqual(["AbortTransactionRecord"]);
  log.commit();
  expect(publisher.image.topicsByName.get("half")).toBeUndefined();
  expect(publisher.appliedOffset).toBe(log.endOffset - 1);
  log.lead(1, 3);
  expect(log.appended.flat().filter(({ type }) => type === "AbortTransactionRecord")).toHaveLength(1);
});

test("NoOp records are written only while the controller is active", async () => {
  const { clock, log } = node(500);
  log.lead(1, 1);
  await clock.run(1_600, 100);
  expect(log.appended.filter(([first]) => first?.type === "NoOpRecord")).toHaveLength(3);
  log.lead(2, 2);
  await clock.run(5_000, 500);
  expect(log.appended.filter(([first]) => first?.type === "NoOpRecord")).toHaveLength(3);
});

test("a periodic task runs at its interval, and again immediately if it has more to do", () => {
  const more = [true, false, false];
  const done: number[] = [];
  const { clock, log } = node(0, [
    {
      intervalMs: 500,
      decide: () => {
        done.push(clock.ticksMs());
        return result([], more.shift() ?? false);
      },
    },
  ]);
  clock.advance(1_000);
  expect(done).toEqual([]);
  log.lead(1, 1);
  clock.advance(500);
  clock.endTurn();
  clock.advance(500);
  clock.endTurn();
  expect(done).toEqual([1_500, 1_500, 2_000]);
  log.lead(2, 2);
  clock.advance(1_000);
  expect(done.length).toBe(3);
});

test("a broker is fenced when its session expires, and the reason is logged", async () => {
  const { clock, log, publisher, said } = await withBroker();
  log.lead(1, 2); // a new leader has received no heartbeats yet
  await clock.run(9_000, 100);
  log.commit();
  expect(publisher.image.brokers.get(1)?.fenced).toBe(false);
  await clock.run(1_200, 100);
  log.commit();
  expect(publisher.image.brokers.get(1)?.fenced).toBe(true);
  expect(said.at(-1)).toBe("Fencing broker 1: it has sent no heartbeat for 9000 ms");
});

test("brokers whose sessions expire together are fenced in separate event loop turns", async () => {
  const { clock, log, controller } = node();
  log.lead(1, 1);
  const ids = [1, 2, 3];
  const registered = controller.run(() =>
    atomicResult(
      ids.map((id) => brokerRecord({ id })),
      null,
    ),
  );
  log.commit();
  await registered;
  log.lead(1, 2);
  const fenced = () => log.appended.flat().filter(({ type }) => type === "BrokerRegistrationChangeRecord").length;
  for (let steps = 0; fenced() === 0; steps++) {
    expect(steps).toBeLessThan(1_000_000);
    clock.advance(100);
  }
  const turns = [fenced()];
  while (turns.length < 4) {
    clock.endTurn();
    turns.push(fenced());
  }
  expect(turns).toEqual([1, 2, 3, 3]);
});

test("a broker whose session expires while the log's disk is full is fenced once there is space", async () => {
  const { clock, log, publisher } = await withBroker();
  log.lead(1, 2);
  log.full = true;
  await clock.run(12_000, 100);
  log.full = false;
  await clock.run(10_200, 100);
  log.commit();
  expect(publisher.image.brokers.get(1)?.fenced).toBe(true);
});

test("a controller that was paused does not fence brokers for the pause", async () => {
  const { clock, log, publisher, controller } = await withBroker();
  log.lead(1, 2);
  let stoppedMs = 0;
  const ticksMs = clock.ticksMs.bind(clock);
  clock.ticksMs = () => ticksMs() + stoppedMs;
  await clock.run(2_000, 100);
  stoppedMs = 60_000; // SIGSTOP, then SIGCONT: the timers fire late, before the heartbeats are read
  await clock.run(4_000, 100); // the broker connects and logs in again
  log.commit();
  await clock.run(100, 100);
  expect(publisher.image.brokers.get(1)?.fenced).toBe(false);
  const beat = { brokerId: 1, brokerEpoch: 101, currentMetadataOffset: 20, wantFence: false, wantShutDown: false };
  const request = { ...beat, offlineLogDirs: [], cordonedLogDirs: null };
  const pending = controller.handle(BrokerHeartbeat, request, context);
  log.commit();
  expect((await pending).reply.isFenced).toBe(false);
  await clock.run(5_000, 100);
  log.commit();
  expect(publisher.image.brokers.get(1)?.fenced).toBe(false);
});

test("a controller that is always late still fences a dead broker", async () => {
  const { clock, log, publisher } = await withBroker();
  log.lead(1, 2);
  const after = clock.after.bind(clock);
  clock.after = (delayMs, fire) => after(delayMs + 3_000, fire); // the duration of each event loop turn
  await clock.run(1_200, 100);
  await clock.run(40_000, 100);
  log.commit();
  expect(publisher.image.brokers.get(1)?.fenced).toBe(true);
});

test("a request waits for an active controller, and its reply for this node's own image", async () => {
  const { clock, log, controller, publisher } = node();
  const channel = new LocalChannel({
    controller,
    clock,
    reached: (offset) => publisher.reached(offset),
    timeoutMs: 1000,
  });
  const early = channel.send(CreateTopics, create("orders"), context);
  await clock.run(1_100);
  await expect(early).rejects.toMatchObject({ error: "NOT_CONTROLLER" });

  const applied = Promise.withResolvers<void>();
  publisher.subscribe(({ createdTopics }) => (createdTopics.length > 0 ? applied.promise : undefined));
  const pending = channel.send(CreateTopics, create("orders"), context);
  log.lead(1, 1);
  const registered = controller.run(() => atomicResult([brokerRecord({ id: 1 })], null));
  log.commit();
  await registered;
  await Promise.resolve();
  const second = channel.send(CreateTopics, create("orders", "more"), context);
  await Promise.resolve();
  log.commit();
  let hasResponded = false;
  const both = Promise.all([pending, second]).then(() => {
    hasResponded = true;
  });
  await clock.run(10);
  expect(hasResponded).toBe(false);
  expect(publisher.image.topicsByName.size).toBe(0); // not visible before it is applied
  applied.resolve();
  await both;
  expect(publisher.image.topicsByName.size).toBeGreaterThan(0);
});

test("a snapshot is written after the configured bytes, and matches the image", async () => {
  const { log, controller, publisher, snapshotSettings } = await withBroker();
  snapshotSettings.maxRecordBytesBetweenSnapshots = 100;
  const done = controller.handle(CreateTopics, create("orders", "more"), context);
  log.commit();
  await done;
  expect(log.snapshots).toHaveLength(1);
  const { id, records } = log.snapshots[0]!;
  expect(id).toEqual({ offset: log.endOffset, epoch: 1 });
  const copy = node();
  const snapshot = { id, lastContainedLogTimeMs: 0, sizeBytes: 0, records: records.map(writeRecord) };
  copy.publisher.snapshot(snapshot);
  copy.controller.snapshot(snapshot);
  const names = ({ image }: MetadataPublisher) => [...image.topicsByName.keys()].sort();
  expect(names(copy.publisher)).toEqual(names(publisher));
  expect(copy.publisher.appliedOffset).toBe(publisher.appliedOffset);
});

test("a feature level of a later release stops the node with a clear error", () => {
  const { log, fatal, publisher } = node();
  log.lead(1, 1);
  log.append(1, [writeRecord(record("FeatureLevelRecord", { name: "metadata.version", featureLevel: 99 }))]);
  log.commit();
  expect(String(fatal[0])).toContain("metadata.version finalized at level 99");
  expect(publisher.image.features.metadataVersion).toBeNull();
});

test("only committed changes are logged", async () => {
  const { log, controller, said } = await withBroker();
  said.length = 0;
  const made = controller.handle(CreateTopics, create("kept"), context);
  expect(said).toEqual([]);
  log.commit();
  await made;
  const lost = controller.handle(CreateTopics, create("lost"), context);
  log.lose(2);
  await lost.catch(() => {});
  expect(said).toEqual([
    expect.stringMatching(/^Created topic kept with 1 partition\(s\), id /),
    "Renouncing the leadership of epoch 2: no longer the active controller",
  ]);
});

test("only an operation that raises kraft.version passes it to Raft", async () => {
  const { controller, upgrades } = await withBroker();
  await controller.run(() => ({ ...atomicResult([], null), kraftVersion: 1 }));
  expect(upgrades).toEqual([[1, 1]]);
});

test("a controller that has failed to replay the log does not become active", async () => {
  const { log, controller, clock } = await withBroker();
  log.append(1, [writeRecord(record("FeatureLevelRecord", { name: "metadata.version", featureLevel: 99 }))]);
  log.commit();
  log.lead(1, 2);
  await clock.run(100, 10);
  expect(controller.isActive).toBe(false);
});

test.each([
  [new KafkaError("NOT_CONTROLLER"), false],
  [new Error("a bug"), true],
])("a periodic task that throws %p stops the node: %p", async (error, isFatal) => {
  const decide = () => {
    throw error;
  };
  const { log, clock, fatal } = node(0, [{ intervalMs: 100, decide }]);
  log.lead(1, 1);
  await clock.run(150, 10);
  expect(fatal).toEqual(isFatal ? [error] : []);
});
