/** Tiered storage on one broker (KIP-405): it schedules the tasks of the partitions, and serves their remote reads. */

import { Limiter } from "../../../base/limiter.ts";
import type { ObjectStore } from "../../../base/object-store.ts";
import type { Cancel } from "../../../base/ports.ts";
import { sleep } from "../../../base/sleep.ts";
import { errorName } from "../../../protocol/errors.ts";
import { CreateTopics } from "../../../protocol/generated/create-topics.ts";
import type { ReadRequest } from "../../../storage/log/reads.ts";
import type { TimestampedOffset } from "../../../storage/segment/log-read.ts";
import type { Client } from "../../client/client.ts";
import type { ImageChanges } from "../metadata/changes.ts";
import { type ControllerChannel, ownContext } from "../metadata/controller/channel.ts";
import type { MetadataImage } from "../metadata/image.ts";
import {
  isRemote,
  type LineageCheck,
  type MissingSegments,
  type RemoteRecords,
  type RemoteSize,
  type RemoteTier,
  type RemoteWait,
  type Rewind,
  type StoreStatus,
  type TierCounters,
} from "../partition/remote-tier.ts";
import type { Replica } from "../partition/replica.ts";
import type { ReplicaManager } from "../partition/replica-manager.ts";
import { copyQuota, type TierContext } from "./context.ts";
import { metadataTopicDefinition } from "./metadata/creation.ts";
import { MetadataTopic } from "./metadata/metadata-topic.ts";
import { METADATA_TOPIC } from "./metadata/records.ts";
import { missingSegments } from "./missing-segments.ts";
import { MonitoredStore } from "./monitored-store.ts";
import { OrphanCleaner } from "./orphan-cleaner.ts";
import { PartitionTasks, type TaskLimits } from "./partition-tasks.ts";
import { NotLoaded, retriable } from "./read/range-cache.ts";
import { RemoteReader } from "./read/remote-reader.ts";
import { RemoteLog } from "./remote-log.ts";
import { RetryingTask } from "./retrying-task.ts";
import { planRewind } from "./rewind.ts";
import { TwinWatch } from "./twin-watch.ts";

const LISTINGS_AT_ONCE = 8;
const SECOND_LISTING_AFTER_MS = 500;

export interface TieringOptions extends Pick<TierContext, "nodeId" | "clock" | "random" | "logger" | "config"> {
  readonly clusterId: string;
  readonly store: ObjectStore;
  readonly replicas: ReplicaManager;
  readonly image: () => MetadataImage;
  readonly controller: ControllerChannel;
  readonly client: Client;
}

export class Tiering implements RemoteTier {
  private readonly options: TieringOptions;
  private readonly context: TierContext;
  private readonly reader: RemoteReader;
  private readonly orphans: OrphanCleaner;
  private readonly creation: RetryingTask;
  private readonly twins: TwinWatch;
  private readonly watching: RetryingTask;
  private readonly limits: TaskLimits;
  private readonly partitions = new Map<Replica, PartitionTasks>();
  private state: "new" | "running" | "stopped" = "new";
  private cancelTimer: Cancel = () => {};
  private dueMs = Number.POSITIVE_INFINITY;

  constructor(options: TieringOptions) {
    const { config, image } = options;
    this.options = options;
    const store = new MonitoredStore(options.store, config.get("odradek.remote.storage.url"), options);
    const metadata = new MetadataTopic({ ...options, onLoaded: () => this.runSoon() });
    this.twins = new TwinWatch(options);
    const mayDelete = (): boolean => this.twins.mayDelete;
    this.context = { ...options, store, metadata, mayDelete, isStopped: () => this.state === "stopped" };
    this.watching = new RetryingTask(this.context, "Cannot check for a copy of this node", () => this.twins.check());
    this.reader = new RemoteReader(this.context);
    this.orphans = new OrphanCleaner(this.context, image);
    this.creation = new RetryingTask(this.context, `Cannot create ${METADATA_TOPIC}`, () => this.createMetadataTopic());
    this.limits = {
      copyQuota: copyQuota(this.context),
      copySlots: new Limiter(() => config.get("remote.log.manager.copier.thread.pool.size")),
      deleteSlots: new Limiter(() => config.get("remote.log.manager.expiration.thread.pool.size")),
    };
  }

  /** Call when the listeners are open. */
  start(): void {
    this.state = "running";
    this.context.store.checkCredentials();
    this.run();
  }

  /** Uploads in flight are abandoned; the next leader deletes them. */
  stop(): void {
    this.state = "stopped";
    this.cancelTimer();
    for (const task of [this.creation, this.watching, this.orphans.task, ...this.partitions.values()]) task.cancel();
    this.context.metadata.stop();
    this.context.store.close();
  }

  changed({ createdTopics, changedTopics, deletedTopics, changedConfigs }: ImageChanges): void {
    for (const topic of deletedTopics) this.orphans.topicDeleted(topic);
    if (createdTopics.length + changedTopics.length + deletedTopics.length + changedConfigs.length > 0) this.runSoon();
  }

  get status(): StoreStatus {
    const location = this.options.config.get("odradek.remote.storage.url");
    const { problem, failure } = this.twins;
    return problem === null
      ? { location, error: this.context.store.error ?? failure }
      : { location, error: problem, hasTwin: true };
  }

  get counters(): Readonly<TierCounters> {
    return this.context.store.counters;
  }

  get cachedBytes(): number {
    return this.reader.cache.sizeBytes;
  }

  read(replica: Replica, request: ReadRequest, withAborted: boolean): RemoteRecords | RemoteWait {
    try {
      return this.reader.read(this.tasksOf(replica).remote, request, withAborted);
    } catch (cause) {
      if (cause instanceof NotLoaded) return cause;
      throw cause;
    }
  }

  readUploaded(replica: Replica, request: ReadRequest): Uint8Array | RemoteWait | null {
    try {
      return this.reader.readUploaded(this.tasksOf(replica).remote, request);
    } catch (cause) {
      if (cause instanceof NotLoaded) return cause;
      throw cause;
    }
  }

  appended(): void {
    this.reader.pacer.appended();
  }

  offsetForTimestamp(replica: Replica, timestamp: number, timeoutMs: number): Promise<TimestampedOffset | null> {
    return this.reader.offsetForTimestamp(this.tasksOf(replica).remote, timestamp, timeoutMs);
  }

  segmentStartFor(replica: Replica, timestamp: number): number | null {
    const { logStartOffset, localLogStartOffset } = replica.log;
    if (logStartOffset >= localLogStartOffset) return null;
    const { remote } = this.tasksOf(replica);
    if (!this.context.metadata.isLoaded(remote.id)) throw retriable(`${METADATA_TOPIC} is not loaded yet`);
    const found = remote.segments.find((each) => each.endOffset >= logStartOffset && each.maxTimestamp >= timestamp);
    return found !== undefined && found.startOffset < localLogStartOffset ? found.startOffset : null;
  }

  copiedEndOffset(replica: Replica): number | null {
    const { remote } = this.tasksOf(replica);
    return remote.segments.length === 0 ? null : remote.copiedEndOffset();
  }

  lastCopiedOffset(replica: Replica): number {
    return this.tasksOf(replica).remote.lastCopiedOffset;
  }

  maxTimestamp(replica: Replica): number {
    const { remote } = this.tasksOf(replica);
    if (!this.context.metadata.isLoaded(remote.id)) throw retriable(`${METADATA_TOPIC} is not loaded yet`);
    const below = remote.segments.filter(({ startOffset }) => startOffset < replica.log.localLogStartOffset);
    return below.reduce((largest, { maxTimestamp }) => Math.max(largest, maxTimestamp), -1);
  }

  keepUp(replica: Replica): void {
    if (this.state === "running" && replica.rules.mirror !== null) this.tasksOf(replica).keepUp();
  }

  evict(replica: Replica, bytes: number): void {
    if (this.state === "running") this.tasksOf(replica).keepUp(bytes);
  }

  hasUploadBacklog(replica: Replica): boolean {
    return this.tasksOf(replica).copier.hasBacklog;
  }

  keptEndOffset(replica: Replica, offset: number): number {
    const { remote } = this.tasksOf(replica);
    // Only committed records are uploaded, so the truncation after an ordinary election never waits here.
    const mayCut = offset < replica.highWatermark && isRemote(replica, replica.log.logStartOffset);
    if (mayCut && !this.context.metadata.isLoaded(remote.id)) throw retriable(`${METADATA_TOPIC} is not loaded yet`);
    return mayCut || replica.rules.mirror !== null ? remote.keptEndOffset(offset) : offset;
  }

  async planRewind(replica: Replica, offset: number): Promise<Rewind | null> {
    const { logStartOffset, localLogStartOffset } = replica.log;
    if (offset <= logStartOffset || this.keptEndOffset(replica, offset) >= localLogStartOffset) return null;
    return planRewind(this.context.store, this.reader.cache, this.tasksOf(replica).remote, offset);
  }

  historyAt(replica: Replica, offset: number, isInLeaderLog: LineageCheck): ReturnType<RemoteTier["historyAt"]> {
    return this.reader.historyAt(this.tasksOf(replica).remote, offset, isInLeaderLog);
  }

  async missingSegments(): Promise<MissingSegments[] | null> {
    const { store, clock } = this.options;
    const logs = Array.from(this.partitions.values(), ({ remote }) => remote);
    if (logs.some(({ id }) => !this.context.metadata.isLoaded(id))) return null;
    const listings = new Limiter(() => LISTINGS_AT_ONCE);
    const check = async (remote: RemoteLog): Promise<MissingSegments | null> => {
      const look = () => listings.run(() => missingSegments(store, remote));
      if ((await look()) === null) return null;
      // The leader may have just deleted an expired segment, of which this broker has yet to learn.
      await sleep(clock, SECOND_LISTING_AFTER_MS);
      return look();
    };
    return (await Promise.all(logs.map(check))).filter((each) => each !== null);
  }

  sizeOf(topicId: string, partition: number): RemoteSize {
    const recorded = this.context.metadata.catalog.get(topicId, partition);
    return { bytes: recorded?.readableBytes ?? 0, segments: recorded?.readableCount ?? 0 };
  }

  private tasksOf(replica: Replica): PartitionTasks {
    const { context, limits } = this;
    const create = () => new PartitionTasks(context, new RemoteLog(replica, context.metadata.catalog), limits);
    return this.partitions.getOrInsertComputed(replica, create);
  }

  /** Not at once, because metadata updates come in bursts. */
  private runSoon(): void {
    this.schedule(10);
  }

  private schedule(delayMs: number): void {
    const { clock } = this.options;
    if (this.state !== "running" || clock.ticksMs() + delayMs >= this.dueMs) return;
    this.cancelTimer();
    this.dueMs = clock.ticksMs() + delayMs;
    this.cancelTimer = clock.after(delayMs, () => this.run());
  }

  private run(): void {
    const { replicas, config } = this.options;
    const { metadata } = this.context;
    this.dueMs = Number.POSITIVE_INFINITY;
    this.schedule(config.get("remote.log.manager.task.interval.ms"));
    metadata.followLeaders();
    if (metadata.topic !== undefined) this.watching.start();
    for (const [replica, tasks] of this.partitions) {
      if (replica.isLeader || replica.isFollower) continue;
      tasks.cancel();
      this.partitions.delete(replica);
    }
    for (const replica of replicas.all()) {
      const isTiered = replica.tier !== null;
      if (isTiered && metadata.topic === undefined) this.creation.start();
      // After tiering was turned off for a topic, its remote records remain to be deleted.
      const wasTiered =
        metadata.catalog.get(replica.topicId, replica.partition) !== undefined ||
        isRemote(replica, replica.log.logStartOffset);
      if (isTiered || wasTiered) this.tasksOf(replica).run();
    }
    this.orphans.task.start();
    this.reader.cache.evict();
  }

  private async createMetadataTopic(): Promise<void> {
    const { config, image, controller } = this.options;
    const topics = [metadataTopicDefinition(config.static, image().brokers.size)];
    const request = { topics, timeoutMs: config.get("request.timeout.ms"), validateOnly: false };
    const [result] = (await controller.send(CreateTopics, request, ownContext(7))).topics;
    const error = errorName(result?.errorCode ?? -1);
    if (error !== "NONE" && error !== "TOPIC_ALREADY_EXISTS") throw new Error(result?.errorMessage ?? error);
  }
}
