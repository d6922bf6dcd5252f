/**
 * Deletes what no partition leader will: the segments of deleted topics, and objects left by deposed leaders. For each
 * partition, the leader of its metadata partition does this.
 */

import { expiryTimeMs } from "../../../base/expiry-time.ts";
import type { MetadataImage, TopicImage } from "../metadata/image.ts";
import type { TierContext } from "./context.ts";
import { deleteLeftovers, deleteSegments } from "./deletion.ts";
import type { PartitionSegments } from "./metadata/catalog.ts";
import { RetryingTask } from "./retrying-task.ts";

/** Longer than a deposed leader goes on uploading, and than the clocks of two nodes differ. */
const SETTLE_MS = 10 * 60_000;
/** The other brokers remember abandoned uploads for this long, in case they become responsible. */
const STANDBY_MS = 6 * SETTLE_MS;

export class OrphanCleaner {
  readonly task: RetryingTask;
  private readonly context: TierContext;
  private readonly image: () => MetadataImage;
  private readonly deleted = new WeakSet<PartitionSegments>();
  /** The abandoned uploads that the next sweep is for, and since when they have been known. */
  private readonly sweeps = new WeakMap<PartitionSegments, { ids: ReadonlySet<string>; sinceMs: number }>();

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
      if (!metadata.isLoaded(id) || !this.context.mayDelete()) continue;
      const isResponsible = metadata.leaderFor(id) === nodeId;
      if (isResponsible && segments.size > 0 && this.isDeleted(recorded)) {
        const all = [...segments.values()];
        if ((await deleteSegments(this.context, all)) < all.length) continue;
        logger.info(`Deleted the remote segments of deleted partition ${id.topic}-${id.partition}`);
      }
      await this.sweep(recorded, isResponsible);
    }
  }

  /** A topic that is missing from the image may be newer than the image, unless the image is well after its records. */
  private isDeleted(recorded: PartitionSegments): boolean {
    const { topicsById, provenance } = this.image();
    if (topicsById.get(recorded.id.topicId) !== undefined) return false;
    // The image has the time of the controller's own clock, which may be ahead.
    const imageMs = Math.min(provenance.timestampMs, expiryTimeMs(this.context.clock));
    return this.deleted.has(recorded) || imageMs > recorded.lastEventMs + SETTLE_MS;
  }

  private async sweep(recorded: PartitionSegments, isResponsible: boolean): Promise<void> {
    const { clock, metadata } = this.context;
    if (recorded.abandoned.size === 0) return;
    const next = () => ({ ids: new Set(recorded.abandoned), sinceMs: clock.ticksMs() });
    const { ids, sinceMs } = this.sweeps.getOrInsertComputed(recorded, next);
    if (clock.ticksMs() - sinceMs < (isResponsible ? SETTLE_MS : STANDBY_MS)) return;
    if (isResponsible) await deleteLeftovers(this.context, recorded.id, ids);
    this.sweeps.delete(recorded);
    metadata.catalog.forgetAbandoned(recorded, ids);
  }
}
