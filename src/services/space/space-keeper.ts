/** A broker's periodic work on disk space: it enforces the budget, frees space before it runs out, and warns ahead. */
import { expiryTimeMs } from "../../../base/expiry-time.ts";
import { messageOf } from "../../../base/message-of.ts";
import { eachFew, inSlices } from "../../../base/slices.ts";
import type { BlockedBudget, SpaceOutlook, SpaceReport } from "../../../protocol/own/messages/space-report.ts";
import { DiskBudget } from "../../../storage/log-dir/disk-budget.ts";
import type { Peers } from "../../broker/internode/peers.ts";
import { isStateTopic } from "../../broker/metadata/state-topics.ts";
import { CONSUMER_OFFSETS } from "../../broker/metadata/topic-names.ts";
import { localRetentionOf } from "../../broker/partition/configs/local-retention.ts";
import { PeriodicTasks } from "../../broker/partition/periodic-tasks.ts";
import type { Replica } from "../../broker/partition/replica.ts";
import { parseBudget } from "../../common/config/disk-budget.ts";
import { type BudgetObstacles, deleteRead, evictRemoteCopies, prepareForBudget } from "./budget.ts";
import { takeCensus } from "./census.ts";
import type { DiskSizes } from "./disk-sizes.ts";
import type { SpaceHost } from "./host.ts";
import type { VisibleGroups } from "./older-brokers.ts";
import { GrowthWatch } from "./outlook.ts";
import { PacedJob } from "./paced-job.ts";
import { pauseLeaders } from "./pause-producers.ts";
import { isIn, isTight, type MeasuredDirectory, partOf, poolsOf, type SpacePool, TIGHT_SHARE } from "./pool.ts";
import { SpacePressure, splitBytesMin } from "./pressure.ts";
import { firstRetained, forEachReplica, localBytesFrom, replicasWhere } from "./replicas.ts";
import { type TopicReaders, UnreadWatch } from "./unread.ts";
import { needsWarning, outlookText } from "./warnings.ts";

const WORK = "measuring disk space";
const FAST_TICK_MS = 500;
const TICK_MS = 2_000;
const RECLAIM_INTERVAL_MS = 1_000;
const REPORT_INTERVAL_MS = 60_000;
const WARNING_INTERVAL_MS = 3_600_000;
/** How long `describe` waits for the coordinators. */
const DESCRIBE_WAIT_MS = 750;
/** The budget frees space down to this share of it. */
const TARGET_SHARE = 0.7;
/** A tiered segment is uploaded early once an eighth of it is beyond the local retention. */
const UPLOADED_PER_FREED_MAX = 8;

/** From Kafka's own requests, so both may lack groups. */
interface ReaderSource {
  readonly all: () => Promise<TopicReaders>;
  readonly at: VisibleGroups;
}

export class SpaceKeeper {
  readonly #services: SpaceHost;
  readonly #peers: Peers;
  readonly #readers: ReaderSource;
  readonly #tasks: PeriodicTasks;
  readonly #growth: GrowthWatch;
  readonly #unread: UnreadWatch;
  readonly #pressure = new SpacePressure();
  readonly #jobs: Readonly<Record<"budget" | "reclaim" | "split" | "outlooks" | "unread", PacedJob>>;
  /** By the paths of a pool. */
  readonly #blocked = new Map<string, BlockedBudget>();
  readonly #budgets = new Map<string, DiskBudget>();
  readonly #diskSizes: DiskSizes;
  readonly #warned = new Map<string, number>();
  #pools: readonly SpacePool[] = [];
  #outlooks: readonly SpaceOutlook[] = [];
  #unreadFailure: string | null = "the first check since startup has not finished";
  #hasPeriodicReport = false;
  #checkedMoves = 0;
  #isStopped = false;
  readonly #measurements = { begun: 0, applied: 0 };

  constructor(
    services: SpaceHost,
    peers: Peers,
    readers: ReaderSource,
    diskSizes: DiskSizes,
    onFatal: (error: unknown) => void,
  ) {
    this.#services = services;
    this.#peers = peers;
    this.#readers = readers;
    this.#diskSizes = diskSizes;
    this.#tasks = new PeriodicTasks(services.clock);
    this.#growth = new GrowthWatch(services);
    this.#unread = new UnreadWatch(services);
    const job = (run: () => Promise<void>): PacedJob => new PacedJob(services.clock, () => run().catch(onFatal));
    this.#jobs = {
      budget: job(() => this.#applyBudgets()),
      reclaim: job(() => this.#reclaim()),
      split: job(() => this.#split()),
      outlooks: job(() => this.#updateOutlooks()),
      unread: job(() => this.#checkUnread()),
    };
  }

  /** As of the last minute. */
  get report(): SpaceReport {
    return { outlooks: this.#outlooks, unread: this.#unread.records, failure: this.#unreadFailure };
  }

  /** As of the last minute, or as of now until the first periodic check since startup has ended. */
  async recent(): Promise<SpaceReport> {
    return this.#hasPeriodicReport ? this.report : this.describe();
  }

  /** As of now, unless a check takes long. */
  async describe(): Promise<SpaceReport> {
    await this.#measure();
    const late = Promise.withResolvers<void>();
    const cancel = this.#services.clock.after(DESCRIBE_WAIT_MS, late.resolve);
    await Promise.race([Promise.all([this.#jobs.outlooks.runIfDue(0), this.#jobs.unread.runIfDue(0)]), late.promise]);
    cancel();
    return this.report;
  }

  start(): void {
    const { config } = this.#services;
    void this.#measure();
    config.onChange(["odradek.disk.budget"], () => void this.#measure());
    this.#tasks.every(
      () => (config.get("odradek.disk.budget") === "" && !this.#isAboutToFill ? TICK_MS : FAST_TICK_MS),
      () => this.#tick(),
    );
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    this.#tasks.stop();
    return this.#diskSizes.settled();
  }

  async #tick(): Promise<void> {
    const { budget, reclaim, outlooks, unread } = this.#jobs;
    await this.#measure();
    if (this.#isStopped) return;
    const tight = this.#pools.some(isTight);
    const hasFailed = [...this.#blocked.values()].some(({ failure }) => failure !== null);
    void budget.runIfDue(hasFailed ? TICK_MS : 0);
    if (this.#isAboutToFill) void reclaim.runIfDue(RECLAIM_INTERVAL_MS);
    void outlooks.runIfDue(tight || this.#outlooks.some(needsWarning) ? TICK_MS / 2 : REPORT_INTERVAL_MS);
    // At once after a deletion, because a running consumer soon commits an offset beyond the gap.
    const isCurrent = this.#logStartMoves === this.#checkedMoves && this.#unreadFailure === null;
    const intervalMs = isCurrent ? REPORT_INTERVAL_MS : TICK_MS / 2;
    void unread.runIfDue(this.#hasPeriodicReport ? intervalMs : 0)?.then(() => {
      this.#hasPeriodicReport = true;
    });
    for (const pool of this.#pools.filter(({ logBytes, budgetBytes }) => logBytes >= (budgetBytes ?? Infinity))) {
      const limit = this.#budgets.get(pool.paths.join()) as DiskBudget;
      const full = (await this.#replicasIn(pool)).filter(({ topic }) => limit.rejectsProducers(topic));
      pauseLeaders(this.#services, this.#peers, full);
    }
  }

  get #isAboutToFill(): boolean {
    return this.#pools.some((pool) => this.#pressure.isAboutToFill(pool));
  }

  get #logStartMoves(): number {
    return this.#services.replicas.directories.reduce((sum, { logStartMoves }) => sum + logStartMoves, 0);
  }

  /** In slices, because a node can have many logs. A measurement that a later one has overtaken is dropped. */
  async #measure(): Promise<void> {
    const { replicas, config, image, clock } = this.#services;
    const number = ++this.#measurements.begun;
    const setting = parseBudget(config.get("odradek.disk.budget"));
    // The nodes of a machine share its disks, so each gets an equal part of the free space and of the budget.
    const share = 1 / config.get("odradek.nodes");
    const measured: MeasuredDirectory[] = [];
    for (const directory of replicas.directories) {
      let logBytes = 0;
      let activeBytes = 0;
      const steps = eachFew(directory.logs.values(), (log) => {
        logBytes += log.sizeBytes;
        activeBytes += log.tiered.activeSizeBytes;
      });
      await inSlices(clock, WORK, steps);
      // The node's health check keeps this measurement current, and knows when a disk must not be asked.
      const space = directory.offline === null ? directory.reserve.lastMeasured : null;
      if (space === null || this.#isStopped) continue;
      const totalBytes =
        setting !== null && "percent" in setting
          ? this.#diskSizes.largest(directory.path, setting.percent, space.totalBytes)
          : space.totalBytes;
      measured.push({ directory, logBytes, activeBytes, spareBytes: Math.floor(space.spareBytes * share), totalBytes });
    }
    if (number < this.#measurements.applied) return;
    this.#measurements.applied = number;
    for (const { reserve } of replicas.directories) reserve.budget = null;
    this.#pools = poolsOf(measured, setting && partOf(setting, share));
    this.#pressure.update(this.#pools, clock.ticksMs());
    for (const { directories, paths, budgetBytes, logBytes } of this.#pools) {
      if (budgetBytes === null) continue;
      const budget = this.#budgets.getOrInsertComputed(
        paths.join(),
        () => new DiskBudget((topic) => isStateTopic(image(), topic)),
      );
      budget.limitBytes = budgetBytes;
      budget.usedBytes = logBytes;
      for (const { reserve } of directories) reserve.budget = budget;
    }
  }

  #replicasIn(pool: SpacePool): Promise<Replica[]> {
    return replicasWhere(this.#services, (replica) => isIn(pool, replica));
  }

  async #applyBudgets(): Promise<void> {
    for (const pool of this.#pools) {
      const blocked = pool.budgetBytes === null ? null : await this.#applyBudget(pool, pool.budgetBytes);
      if (blocked === null) this.#blocked.delete(pool.paths.join());
      else this.#blocked.set(pool.paths.join(), blocked);
    }
  }

  async #applyBudget(pool: SpacePool, budgetBytes: number): Promise<BlockedBudget | null> {
    const services = this.#services;
    await prepareForBudget(services, pool, budgetBytes);
    if (pool.logBytes < budgetBytes * TIGHT_SHARE) return null;
    const replicas = await this.#replicasIn(pool);
    const deletedBytes = (): number => replicas.reduce((sum, { log }) => sum + log.local.deletedBytes, 0);
    const deletedBefore = deletedBytes();
    const bytesAbove = (share: number): number =>
      pool.logBytes - (deletedBytes() - deletedBefore) - budgetBytes * share;
    await evictRemoteCopies(services, replicas, bytesAbove(TARGET_SHARE));
    const splitEffort = () => this.#pressure.splitEffort({ ...pool, logBytes: bytesAbove(0) });
    const findReaders = (topicIds: readonly string[]) => takeCensus(services, this.#peers, this.#readers.at, topicIds);
    const { backlogTopic, ...blocked }: BudgetObstacles =
      bytesAbove(TIGHT_SHARE) < 0
        ? { holders: [], failure: null }
        : await deleteRead(services, replicas, bytesAbove(TARGET_SHARE), splitEffort, findReaders);
    const largest = this.#outlooks.find(({ paths }) => paths.join() === pool.paths.join())?.largestTopics[0];
    const budget = this.#budgets.get(pool.paths.join()) as DiskBudget;
    budget.backlogTopic = backlogTopic ?? largest?.topic ?? null;
    for (const { removals } of pool.directories) removals.expedite();
    await this.#measure();
    return bytesAbove(TIGHT_SHARE) < 0 ? null : blocked;
  }

  /** Whole segments go first. Only a pool that is still full after that gets splits. */
  async #reclaim(): Promise<void> {
    const services = this.#services;
    for (const pool of this.#pools.filter((each) => this.#pressure.isAboutToFill(each))) {
      for (const directory of pool.directories) {
        await directory.applyRetention(expiryTimeMs(services.clusterClock));
        directory.removals.expedite();
      }
      const uploadedPerFreedMax = this.#pressure.splitEffort(pool)?.copiedPerFreedMax ?? UPLOADED_PER_FREED_MAX;
      const tiered = (await this.#replicasIn(pool)).filter(({ log }) => log.compaction.settings.tiering === "copy");
      await forEachReplica(services, tiered, async (replica) => {
        // A tiered segment is not split. It is uploaded whole, and its local copy is deleted.
        const { log } = replica;
        const limits = localRetentionOf(services.config, replica.topic);
        const keptOffset = await firstRetained(replica, limits, expiryTimeMs(services.clusterClock));
        const givenUpBytes = log.sizeBytes - localBytesFrom(log, keptOffset);
        if (givenUpBytes < Math.max(splitBytesMin(pool), log.local.segments.first.sizeBytes / uploadedPerFreedMax))
          return;
        if (log.segmentCount === 1) log.roll();
        replica.tier?.evict(replica, givenUpBytes);
      });
    }
    void this.#jobs.split.runIfDue(0);
  }

  async #split(): Promise<void> {
    const before = this.#pools;
    await this.#measure();
    for (const pool of this.#pools) {
      const effort = this.#pressure.splitEffort(pool);
      // The disk's free space does not show yet what has just been deleted.
      const hasShrunk = before.some(
        ({ paths, logBytes }) => paths.join() === pool.paths.join() && logBytes > pool.logBytes,
      );
      if (effort === null || hasShrunk) continue;
      for (const directory of pool.directories)
        await directory.reclaimSpace(expiryTimeMs(this.#services.clusterClock), effort);
    }
  }

  async #updateOutlooks(): Promise<void> {
    const outlooks: SpaceOutlook[] = [];
    for (const pool of this.#pools) {
      const { directories: _, activeBytes: __, ...use } = pool;
      const blocked = isTight(pool) ? (this.#blocked.get(pool.paths.join()) ?? null) : null;
      outlooks.push(await this.#growth.outlook({ ...use, blocked }, await this.#replicasIn(pool)));
    }
    this.#outlooks = outlooks;
    for (const outlook of outlooks.filter(needsWarning)) this.#warn(outlook);
  }

  /** Each stage is logged once an hour. */
  #warn(outlook: SpaceOutlook): void {
    const { clock, logger, nodeId } = this.#services;
    const key = [outlook.paths, outlook.blocked !== null, outlook.logBytes >= outlook.limitBytes].join();
    if (clock.ticksMs() - (this.#warned.get(key) ?? -Infinity) < WARNING_INTERVAL_MS) return;
    this.#warned.set(key, clock.ticksMs());
    logger.warn(outlookText(nodeId, outlook));
  }

  async #checkUnread(): Promise<void> {
    this.#checkedMoves = this.#logStartMoves;
    const hasGroups = this.#services.image().topicsByName.has(CONSUMER_OFFSETS);
    this.#unreadFailure = hasGroups ? await this.#unread.check(this.#readers.all).then(() => null, messageOf) : null;
  }
}
