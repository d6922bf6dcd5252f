/** A broker's periodic work on disk space: it enforces the budget, frees space where that is tight, and warns ahead. */
import { expiryTimeMs } from "../../../base/expiry-time.ts";
import { messageOf } from "../../../base/message-of.ts";
import { eachFew, inSlices } from "../../../base/slices.ts";
import { DiskBudget } from "../../../storage/log-dir/disk-budget.ts";
import type { Services } from "../../broker/apis/handler/services.ts";
import { isStateTopic } from "../../broker/metadata/state-topics.ts";
import { CONSUMER_OFFSETS } from "../../broker/metadata/topic-names.ts";
import { localRetentionOf } from "../../broker/partition/configs/local-retention.ts";
import { PeriodicTasks } from "../../broker/partition/periodic-tasks.ts";
import type { Replica } from "../../broker/partition/replica.ts";
import type { BlockedBudget, SpaceOutlook, SpaceReport } from "../../client/network/space-report.ts";
import { parseBudget } from "../../common/config/disk-budget.ts";
import type { TopicReaders } from "../http/kafka/readers.ts";
import { deleteRead, evictRemoteCopies, rollForBudget } from "./budget.ts";
import { GrowthWatch } from "./outlook.ts";
import { PacedJob } from "./paced-job.ts";
import { type MeasuredDirectory, poolsOf, type SpacePool, TIGHT_SHARE } from "./pool.ts";
import { firstRetained, forEachReplica, localBytesFrom, replicasWhere } from "./replicas.ts";
import { UnreadWatch } from "./unread.ts";
import { needsWarning, outlookText } from "./wording.ts";

const WORK = "measuring disk space";
const BUDGET_TICK_MS = 500;
const TICK_MS = 2_000;
const RECLAIM_INTERVAL_MS = 5_000;
const REPORT_INTERVAL_MS = 60_000;
const WARNING_INTERVAL_MS = 3_600_000;
/** How long `describe` waits for the coordinators. */
const DESCRIBE_WAIT_MS = 750;
/** The budget frees space down to this share of it. */
const TARGET_SHARE = 0.7;
/** A split must free at least a ten-thousandth of the logs' space, or this much. */
const SPLIT_BYTES = 1 << 20;

type ReaderSource = (withMembers: boolean) => Promise<TopicReaders>;

export class SpaceKeeper {
  readonly #services: Services;
  readonly #readers: ReaderSource;
  readonly #tasks: PeriodicTasks;
  readonly #growth: GrowthWatch;
  readonly #unread: UnreadWatch;
  readonly #jobs: Readonly<Record<"budget" | "reclaim" | "outlooks" | "unread", PacedJob>>;
  /** By the paths of a pool. */
  readonly #blocked = new Map<string, BlockedBudget>();
  readonly #warned = new Map<string, number>();
  #pools: readonly SpacePool[] = [];
  #outlooks: readonly SpaceOutlook[] = [];
  #unreadFailure: string | null = null;
  #checkedMoves = 0;
  #isStopped = false;
  readonly #measurements = { begun: 0, applied: 0 };

  constructor(services: Services, readers: ReaderSource, onFatal: (error: unknown) => void) {
    this.#services = services;
    this.#readers = readers;
    this.#tasks = new PeriodicTasks(services.clock);
    this.#growth = new GrowthWatch(services);
    this.#unread = new UnreadWatch(services);
    const job = (run: () => Promise<void>): PacedJob => new PacedJob(services.clock, () => run().catch(onFatal));
    this.#jobs = {
      budget: job(() => this.#applyBudgets()),
      reclaim: job(() => this.#reclaim()),
      outlooks: job(() => this.#updateOutlooks()),
      unread: job(() => this.#checkUnread()),
    };
  }

  /** As of the last minute. */
  get report(): SpaceReport {
    return { outlooks: this.#outlooks, unread: this.#unread.records, failure: this.#unreadFailure };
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
      () => (config.get("odradek.disk.budget") === "" ? TICK_MS : BUDGET_TICK_MS),
      () => this.#tick(),
    );
  }

  stop(): void {
    this.#isStopped = true;
    this.#tasks.stop();
  }

  async #tick(): Promise<void> {
    const { budget, reclaim, outlooks, unread } = this.#jobs;
    await this.#measure();
    if (this.#isStopped) return;
    const tight = this.#pools.some(isTight);
    void budget.runIfDue(0);
    if (tight) void reclaim.runIfDue(RECLAIM_INTERVAL_MS);
    void outlooks.runIfDue(tight || this.#outlooks.some(needsWarning) ? TICK_MS / 2 : REPORT_INTERVAL_MS);
    // At once after a deletion, because a running consumer soon commits an offset beyond the gap.
    const isCurrent = this.#logStartMoves === this.#checkedMoves && this.#unreadFailure === null;
    void unread.runIfDue(isCurrent ? REPORT_INTERVAL_MS : TICK_MS / 2);
  }

  get #logStartMoves(): number {
    return this.#services.replicas.directories.reduce((sum, { logStartMoves }) => sum + logStartMoves, 0);
  }

  /** In slices, because a node can have many logs. A measurement that a later one has overtaken is dropped. */
  async #measure(): Promise<void> {
    const { replicas, config, image, clock } = this.#services;
    const number = ++this.#measurements.begun;
    const measured: MeasuredDirectory[] = [];
    for (const directory of replicas.directories) {
      let logBytes = 0;
      const steps = eachFew(directory.logs.values(), (log) => {
        logBytes += log.sizeBytes;
      });
      await inSlices(clock, WORK, steps);
      // The node's health check keeps this measurement current, and knows when a disk must not be asked.
      const space = directory.offline === null ? directory.reserve.lastMeasured : null;
      if (space !== null) measured.push({ directory, logBytes, ...space });
    }
    if (number < this.#measurements.applied) return;
    this.#measurements.applied = number;
    for (const { reserve } of replicas.directories) reserve.budget = null;
    this.#pools = poolsOf(measured, parseBudget(config.get("odradek.disk.budget")));
    for (const { directories, budgetBytes, logBytes } of this.#pools) {
      if (budgetBytes === null) continue;
      const budget = new DiskBudget(budgetBytes, logBytes, (topic) => isStateTopic(image(), topic));
      for (const { reserve } of directories) reserve.budget = budget;
    }
  }

  #replicasIn({ directories }: SpacePool): Promise<Replica[]> {
    return replicasWhere(this.#services, ({ name, log }) => directories.some(({ logs }) => logs.get(name) === log));
  }

  async #findReaders(withMembers: boolean): Promise<TopicReaders> {
    if (!this.#services.image().topicsByName.has(CONSUMER_OFFSETS)) return new Map();
    return this.#readers(withMembers);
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
    const replicas = await this.#replicasIn(pool);
    await rollForBudget(services, replicas, budgetBytes);
    if (pool.logBytes < budgetBytes * TIGHT_SHARE) return null;
    const deletedBytes = (): number => replicas.reduce((sum, { log }) => sum + log.local.deletedBytes, 0);
    const deletedBefore = deletedBytes();
    const bytesAbove = (share: number): number =>
      pool.logBytes - (deletedBytes() - deletedBefore) - budgetBytes * share;
    await evictRemoteCopies(services, replicas, bytesAbove(TARGET_SHARE));
    const blocked =
      bytesAbove(TIGHT_SHARE) < 0
        ? null
        : await deleteRead(services, replicas, bytesAbove(TARGET_SHARE), () => this.#findReaders(true));
    for (const { removals } of pool.directories) removals.expedite();
    await this.#measure();
    return bytesAbove(TIGHT_SHARE) < 0 ? null : blocked;
  }

  async #reclaim(): Promise<void> {
    const services = this.#services;
    for (const pool of this.#pools.filter(isTight)) {
      const bytesMin = Math.max(1, Math.min(SPLIT_BYTES, pool.limitBytes / 10_000));
      const effort = { bytesMin, copiedPerFreedMax: pool.logBytes >= pool.limitBytes ? 100 : 8 };
      for (const directory of pool.directories)
        await directory.reclaimSpace(expiryTimeMs(services.clusterClock), effort);
      const tiered = (await this.#replicasIn(pool)).filter(({ log }) => log.compaction.settings.tiering === "copy");
      await forEachReplica(services, tiered, async (replica) => {
        // A tiered segment is not split. It is uploaded whole, and its local copy is deleted.
        const { log } = replica;
        const limits = localRetentionOf(services.config, replica.topic);
        const givenUpBytes = log.sizeBytes - localBytesFrom(log, await firstRetained(services, replica, limits));
        if (givenUpBytes < Math.max(bytesMin, log.local.segments.first.sizeBytes / effort.copiedPerFreedMax)) return;
        if (log.segmentCount === 1) log.roll();
        replica.tier?.evict(replica, givenUpBytes);
      });
    }
  }

  async #updateOutlooks(): Promise<void> {
    const outlooks: SpaceOutlook[] = [];
    for (const pool of this.#pools) {
      const { directories: _, ...use } = pool;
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
    if (!this.#services.image().topicsByName.has(CONSUMER_OFFSETS)) return;
    this.#unreadFailure = await this.#unread.check(() => this.#findReaders(false)).then(() => null, messageOf);
  }
}

const isTight = ({ logBytes, limitBytes }: SpacePool): boolean => logBytes >= limitBytes * TIGHT_SHARE;
