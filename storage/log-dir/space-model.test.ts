/**
 * Seeded traces of appends, transactions, deletions and failures on a small disk. The model is the list of all batches
 * and the offset below which they may be gone. Everything above it must stay, and what is below it must free its space.
 */
import { expect, test } from "bun:test";
import { Prng } from "../../base/prng.ts";
import { seedCount } from "../../base/testing/long.ts";
import { seedsOf } from "../../base/testing/model.ts";
import { fileNames, finishInterruptedWork } from "../log/interrupted-work.ts";
import { defaultLogSettings } from "../settings.ts";
import { allBytes, batchAt, finish, fixture } from "../testing/log-fixture.ts";
import { markerAt } from "../testing/special-batches.ts";
import { verifyCheckpoints, verifyPartitions } from "../verify/directory.ts";
import { VerifyReport } from "../verify/report.ts";
import { LogDirectory } from "./log-dir.ts";

const bytesOf = (batches) => batches.reduce((sum, { bytes }) => sum + bytes.length, 0);

class Trace {
  settings = { ...defaultLogSettings, retentionMs: -1, segmentIndexBytes: 800, indexIntervalBytes: 2_000 };
  batches = [];
  aborted = [];
  mayStartAt = 0;
  /** By producer id: the first offset of its open transaction. */
  open = new Map();
  nextProducerId = 1;

  constructor(seed) {
    Object.assign(this, fixture());
    this.random = new Prng(seed);
  }

  load(disk = this.disk) {
    const options = { ...this.options, disk, path: "/data", journalBytes: 1 << 20, settingsFor: () => this.settings };
    return finish(this.clock, LogDirectory.open(options));
  }

  async append(log) {
    const { random, clock, open } = this;
    const offset = log.logEndOffset;
    const timestamp = clock.nowMs() - (random.below(8) === 0 ? 5_000 : 0);
    const [ending] = random.below(6) === 0 ? open : [];
    let bytes = null;
    if (ending === undefined) {
      const producerId = random.below(5) === 0 ? this.nextProducerId++ : null;
      const producer = producerId && { producerId, producerEpoch: 0, baseSequence: 0, isTransactional: true };
      if (producerId !== null) open.set(producerId, offset);
      const count = 1 + random.below(3);
      bytes = batchAt(offset, { count, valueBytes: 300, timestamp: timestamp - count + 1, ...producer });
    } else {
      const outcome = random.below(2) === 0 ? "ABORT" : "COMMIT";
      bytes = markerAt(offset, outcome, { producerId: ending[0], timestamp });
      if (outcome === "ABORT") this.aborted.push(ending[1]);
      open.delete(ending[0]);
    }
    log.append(bytes, "replication", undefined, true);
    this.batches.push({ offset, end: log.logEndOffset, timestamp, bytes });
    await finish(clock, log.persist());
    clock.advance(1_000);
  }

  /** Gives up a part of the log in one of the three ways. */
  giveUp(log) {
    const { random, settings } = this;
    const live = this.batches.filter(({ end }) => end > this.mayStartAt);
    const index = Math.floor((live.length * (20 + random.below(75))) / 100);
    const kind = random.below(3);
    let offset = live[index].offset;
    if (kind === 0) {
      offset = Math.min(live[index].end - 1, log.highWatermark);
      log.advanceLogStart(offset, "records deleted");
    } else if (kind === 1) settings.retentionBytes = bytesOf(live.slice(index)) - random.below(50);
    else {
      settings.retentionMs = this.clock.nowMs() - live[index].timestamp;
      offset = live.find(({ timestamp }) => timestamp >= live[index].timestamp).offset;
    }
    this.mayStartAt = Math.max(this.mayStartAt, Math.min(offset, log.highWatermark));
  }

  check(directory) {
    expect([...directory.corruptLogs.values(), directory.offline]).toEqual([null]);
    const log = directory.log("orders", 0);
    const start = log.logStartOffset;
    expect(start).toBeLessThanOrEqual(this.mayStartAt);
    const expected = Buffer.concat(this.batches.filter(({ end }) => end > start).map(({ bytes }) => bytes));
    expect(expected.equals(allBytes(log))).toBe(true);
    const aborted = log.abortedTransactions(start, log.logEndOffset).map(({ firstOffset }) => firstOffset);
    expect(aborted.filter((first) => first >= start)).toEqual(this.aborted.filter((first) => first >= start));
  }

  async closeAndVerify(directory, disk) {
    await finish(this.clock, directory.close(1));
    await this.verify(disk);
  }

  async verify(disk) {
    const report = new VerifyReport();
    const [none, no] = [() => null, () => false];
    const knowledge = { topicId: none, leaderEpoch: none, checkRecord: none, isAlone: no, compacts: no };
    const given = { disk, report, path: "/data", knowledge, skipTopic: "", breathe: async () => {} };
    await verifyPartitions(given, verifyCheckpoints(disk, "/data", report));
    expect(report.findings.filter(({ severity }) => severity === "damage")).toEqual([]);
  }
}

/** What a killed process leaves: all files as the page cache has them. */
function killImage(disk) {
  const filesIn = (path) =>
    disk.list(path).flatMap(({ name, directory }) => {
      const child = `${path}/${name}`;
      return directory ? filesIn(child) : [[child, disk.contentOf(child).slice()]];
    });
  return disk.constructor.holding(filesIn("/data"));
}

const seeds = seedsOf(seedCount(10, 150));

test.each(seeds)("seed %d: given-up records free their space, and no failure loses others", async (seed) => {
  const trace = new Trace(seed);
  const { disk, clock, random, settings } = trace;
  const directory = await trace.load();
  const log = await directory.create("orders", 0, "S7lkWmYJQbS8F3X3Ho0dCw");
  for (let round = 0; round < 2; round++) {
    disk.capacityBytes = 1 << 30;
    for (let n = 0; n < 70; n++) await trace.append(log);
    log.updateHighWatermark(trace.batches.at(-1 - random.below(10)).end);
    if (random.below(2) === 0) await finish(clock, directory.checkpoint());
    trace.giveUp(log);
    // Often less than the records that stay, so that they must be moved in several pieces.
    disk.capacityBytes += 15_000 + random.below(60_000) - disk.space("/data").usableBytes;
    const images = [];
    disk.fault = (operation) => {
      const changes = ["rename", "unlink", "truncate", "sync", "syncDirectory"].includes(operation);
      if (changes && random.below(8) === 0) images.push(killImage(disk), disk.crashImage(random));
      return null;
    };
    await finish(
      clock,
      directory.reclaimSpace(clock.nowMs(), { bytesMin: 1, copiedPerFreedMax: Infinity, limitedBy: "disk" }),
    );
    await clock.run(10);
    disk.fault = () => null;
    Object.assign(settings, { retentionMs: -1, retentionBytes: -1 });
    trace.check(directory);
    const files = disk.list(log.directory).filter(({ name }) => name.includes(".log"));
    const onDisk = files.reduce((sum, { name }) => sum + disk.info(`${log.directory}/${name}`).sizeBytes, 0);
    expect(onDisk).toBe(bytesOf(trace.batches.filter(({ end }) => end > trace.mayStartAt)));
    for (const [n, image] of images.entries()) {
      const names = fileNames(image, log.directory);
      if (names.some((name) => name.endsWith(".log.swap")) && random.below(2) === 0) {
        // What Apache Kafka and release 0.8 do, which know only the swaps of compaction.
        finishInterruptedWork(image, log.directory, names);
        if (n % 2 === 0) await trace.verify(image); // after a power loss, a startup must rebuild torn indexes first
      }
      const restarted = await trace.load(image);
      trace.check(restarted);
      await trace.closeAndVerify(restarted, image);
    }
  }
  await trace.closeAndVerify(directory, disk);
  trace.check(await trace.load());
});
