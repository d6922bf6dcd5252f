/**
 * One broker's repairs on a real log directory, under a scripted controller and leader. Each history loses power after
 * every effect on the disk. The broker then starts from each such image twice:
 *
 * C1: if the leader never returns, the replica becomes electable, and has every record that it had before the repair.
 * C2: if a leader goes on, the repair ends with the leader's log, and leaves no manifest and no former files.
 * C3: after an unclean election that the broker has seen, the records that the new leader lacks are still on the disk.
 */
import { expect } from "bun:test";
import { Prng } from "../../../../../base/prng.ts";
import { FakeClock } from "../../../../../base/testing/fake-clock.ts";
import { modelTest } from "../../../../../base/testing/model.ts";
import { LogDirectory } from "../../../../../storage/log-dir/log-dir.ts";
import { batchesSetAside } from "../../../../../storage/log-dir/set-aside.ts";
import { defaultLogSettings } from "../../../../../storage/settings.ts";
import { allBytes, batchAt, finish, fixture, silent } from "../../../../../storage/testing/log-fixture.ts";
import { emptyImage, LOST_DIRECTORY, RECOVERING } from "../../../metadata/image.ts";
import { TOPIC_ID } from "../../testing/lone-replica.ts";
import { CopyRepairs } from "./copy-repairs.ts";

const RECORDS = 6;
/** The replica's high watermark, and the log end after an unclean election. Only the manifest shows that loss. */
const KNOWN_COMMITTED = 4;
const batches = Array.from({ length: RECORDS }, (_, offset) => batchAt(offset));
const bytesUpTo = (offset) => new Uint8Array(Buffer.concat(batches.slice(0, offset)));
const settingsFor = () => ({ ...defaultLogSettings, segmentBytes: 340, segmentIndexBytes: 80 });

/** Broker 1. `cluster` is the partition's registration, with the leader's log end offset. */
class Broker {
  clock = new FakeClock();

  async start(disk, cluster, isCompacted) {
    const { clock } = this;
    const ports = { disk, clock, random: new Prng(cluster.leaderEpoch + 1), logger: silent };
    Object.assign(this, { disk, cluster, rules: { compacted: isCompacted, mirror: null, minInsyncReplicas: 1 } });
    this.directory = await finish(clock, LogDirectory.open({ ...ports, path: "/data", settingsFor }));
    await finish(clock, this.open());
    const topics = (key) => new Map([[key, { id: TOPIC_ID, name: "t", partitions: new Map([[0, this.cluster]]) }]]);
    this.repairs = new CopyRepairs({
      ...ports,
      nodeId: 1,
      directories: [this.directory],
      image: () => ({
        ...emptyImage(),
        features: { metadataVersion: 30 },
        topicsById: topics(TOPIC_ID),
        topicsByName: topics("t"),
      }),
      replicaOf: () => this.replica,
      pause: async () => {},
      resume: () => {},
      isLeaderServing: async () => this.cluster.leader === 2,
      reportDirectory: () => this.report(),
      reopen: async (_, isWanted, change) => {
        if (!isWanted()) return;
        this.replica = undefined;
        await change();
        await this.open();
      },
    });
    this.repairs.start();
    this.report();
    return this;
  }

  async open() {
    const log = await this.directory.create("t", 0, TOPIC_ID);
    const replica = { topic: "t", topicId: TOPIC_ID, partition: 0, name: "t-0", log, rules: this.rules };
    this.replica = Object.defineProperty(replica, "logEndOffset", { get: () => log.logEndOffset });
  }

  report() {
    this.cluster = { ...this.cluster, directories: [this.repairs.isLost(TOPIC_ID, 0) ? LOST_DIRECTORY : "a", "b"] };
  }

  async settle(ms = 5_000) {
    this.repairs.step();
    await this.clock.run(ms, 50);
  }

  elect(leader, more = {}) {
    const { leaderEpoch } = this.cluster;
    this.cluster = { ...this.cluster, leader, isr: leader === 2 ? [2] : [], leaderEpoch: leaderEpoch + 1, ...more };
    return this.settle(8_000);
  }

  /** It does not fsync, as with `odradek.flush.before.ack=false`. */
  async fetch(count) {
    const { replica, repairs, cluster } = this;
    if (cluster.leader !== 2 || !repairs.isCopying(replica)) return this.settle();
    const { log } = replica;
    for (const bytes of batches.slice(log.logEndOffset, cluster.endOffset).slice(0, count)) {
      await this.settle(1_000); // the fsync that follows a roll must not cover the last batch
      log.append(bytes, "replication");
    }
    if (log.logEndOffset >= cluster.endOffset) repairs.copied(replica);
    return this.settle();
  }

  namesLike(pattern) {
    return this.disk.list("/data").flatMap(({ name }) => (pattern.test(name) ? name : []));
  }
}

async function apply(broker, step, count) {
  const { repairs, replica, cluster } = broker;
  if (step === "fetch") return broker.fetch(2);
  if (!repairs.isCopying(replica)) return;
  count(step);
  if (step === "the copy turns out bad") {
    repairs.request(replica, "request");
    await broker.settle(8_000);
  } else if (step === "the leader is away") {
    await broker.elect(-1);
    await broker.elect(2);
  } else if (replica.logEndOffset <= KNOWN_COMMITTED && cluster.endOffset === RECORDS) {
    await broker.elect(2, { leaderRecoveryState: RECOVERING, endOffset: KNOWN_COMMITTED, elr: [] });
    broker.cluster = { ...broker.cluster, leaderRecoveryState: 0 };
  }
}

async function checkWithoutLeader(broker) {
  await broker.settle();
  expect(broker.cluster.directories[0]).toBe("a");
  if (broker.cluster.endOffset === RECORDS) expect(allBytes(broker.replica.log)).toEqual(bytesUpTo(RECORDS));
}

async function checkWithLeader(broker) {
  await broker.settle(8_000);
  await broker.fetch(RECORDS);
  const { repairs, replica, cluster, disk } = broker;
  expect([repairs.unfinished, cluster.directories[0]]).toEqual([[], "a"]);
  expect(broker.namesLike(/replaced_|^odradek\.repair.*\d$/)).toEqual([]);
  const kept = broker.namesLike(/-stray$/).map((name) => [...batchesSetAside(disk, `/data/${name}`)].length);
  if (cluster.endOffset === RECORDS) expect([allBytes(replica.log), kept]).toEqual([bytesUpTo(RECORDS), []]);
  else expect([replica.logEndOffset, ...kept]).toContain(RECORDS);
}

const faults = ["the copy turns out bad", "the leader is away", "an unclean election"];

modelTest(
  "a repair survives a power loss after each of its effects",
  {
    generate: (dice) => ({
      setup: {
        isCandidate: dice.chance(0.5),
        isCompacted: dice.chance(0.5),
        cause: dice.pick(["corruption", "compaction"]),
      },
      steps: Array.from({ length: 4 }, () => dice.pick(["fetch", "fetch", ...faults])),
    }),
    async run({ setup: { isCandidate, isCompacted, cause }, steps }, { count, seed }) {
      const { disk } = fixture();
      const roles = { replicas: [1, 2], leader: 2, isr: [2], elr: isCandidate ? [1] : [], lastKnownElr: [] };
      const broker = await new Broker().start(disk, { ...roles, leaderEpoch: 0, endOffset: RECORDS }, isCompacted);
      const { log } = broker.replica;
      for (const bytes of batches) log.append(bytes, "replication");
      log.updateHighWatermark(KNOWN_COMMITTED);
      await finish(broker.clock, log.sync());

      const crashes = [];
      const image = () => disk.crashImage(new Prng(seed * 10_000 + crashes.length));
      disk.fault = (operation) => {
        const isEffect = ["rename", "unlink", "sync", "syncDirectory"].includes(operation);
        if (isEffect) crashes.push({ cluster: broker.cluster, disks: [image(), image()] });
        return null;
      };
      broker.repairs.request(broker.replica, cause);
      await broker.settle();
      for (const step of steps) await apply(broker, step, count);
      await checkWithLeader(broker);

      for (const { cluster, disks } of crashes) {
        const restart = (on, change) =>
          new Broker().start(on, { ...cluster, leaderEpoch: 100, ...change }, isCompacted);
        await checkWithoutLeader(await restart(disks[0], { leader: -1, isr: [] }));
        await checkWithLeader(await restart(disks[1], { leader: 2, isr: [2] }));
      }
    },
  },
  { seeds: 3, longSeeds: 60, mustReach: faults },
);
