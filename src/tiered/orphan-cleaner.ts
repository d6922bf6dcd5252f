/**
 * Deletes what no partition leader will: the segments of deleted topics, and objects left by deposed leaders. For each
 * partition, the leader of its metadata partition does this.
 */
import type { MetadataImage, TopicImage } from "../metadata/image.ts";
import type { TierContext } from "./context.ts";
import { deleteLeftovers, deleteSegments } from "./deletion.ts";
import type { PartitionSegments } from "./metadata/catalog.ts";
import { RetryingTask } from "./retrying-task.ts";

/** Longer than a deposed leader goes on uploading, and than the clocks of two nodes differ. */
const SETTLE_MS = 10 * 60_000;

export class OrphanCleaner {
  readonly task: RetryingTask;
  private readonly context: TierContext;
  private readonly image: () => MetadataImage;
  private readonly deleted = new WeakSet<PartitionSegments>();
  /** The number of abandoned uploads when it was first seen, and whether the store was searched for them since. */
  private readonly sweeps = new WeakMap<PartitionSegments, { count: number; sinceMs: number; isDone: boolean }>();

  constructor(context: TierContext, image: () => MetadataImage) {
    this.context = context;
    this.image = image;
    this.task = new RetryingTask(context, "Cannot delete orphaned remote segments", () => this.run());
  }

  topicDeleted({ id, partitions }: TopicImage): void {
    for (const partition of partitions.keys()) {
      const recorded = this.context.metadata.catalog.get(id, partition);
      if (recorded !== undefined) this.deleted.add(recorded);
    }
  }

  private async run(): Promise<void> {
    const { metadata, nodeId, logger } = this.context;
    for (const recorded of [...metadata.catalog.all()]) {
      const { id, segments } = recorded;
      if (metadata.leaderFor(id) !== nodeId || !metadata.isLoaded(id)) continue;
      if (segments.size > 0 && this.isDeleted(recorded)) {
        await deleteSegments(this.context, [...segments.values()]);
        logger.info(`Deleted the remote segments of deleted partition ${id.topic}-${id.partition}`);
      }
      await this.sweep(recorded);
    }
  }

  /** A topic that is missing from the image may be newer than the image, unless the image is well after its records. */
  private isDeleted(recorded: PartitionSegments): boolean {
    const { topicsById, provenance } = this.image();
    if (topicsById.get(recorded.id.topicId) !== undefined) return false;
    return this.deleted.has(recorded) || provenance.timestampMs > recorded.lastEventMs + SETTLE_MS;
  }

  private async sweep(recorded: PartitionSegments): Promise<void> {
    const count = recorded.abandoned.size;
    const nowMs = this.context.clock.ticksMs();
    const sweep = this.sweeps.get(recorded);
    if (count === 0) return;
    if (sweep?.count !== count) this.sweeps.set(recorded, { count, sinceMs: nowMs, isDone: false });
    else if (!sweep.isDone && nowMs - sweep.sinceMs >= SETTLE_MS) {
      await deleteLeftovers(this.context, recorded);
      sweep.isDone = true;
    }
  }
}
