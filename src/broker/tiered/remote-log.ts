/**
 * The remote segments that belong to one replica's log. Leaders roll at different offsets, so segments may overlap, and
 * after an unclean election some hold records that this log does not have: their leader epochs tell which.
 */
import type { EpochEntry, LeaderEpochs } from "../../../storage/log/leader-epochs.ts";
import type { Replica } from "../partition/replica.ts";
import type { Catalog, PartitionSegments } from "./metadata/catalog.ts";
import { type PartitionId, type RemoteSegment, states } from "./segment.ts";

export class RemoteLog {
  readonly id: PartitionId;
  readonly replica: Replica;
  private readonly catalog: Catalog;
  private chain: readonly RemoteSegment[] = [];
  private lastEndOffset = -1;
  /** What `chain` was computed from. */
  private inputs: readonly unknown[] = [];

  constructor(replica: Replica, catalog: Catalog) {
    const { topic, topicId, partition } = replica;
    this.id = { topic, topicId, partition };
    this.replica = replica;
    this.catalog = catalog;
  }

  /** All that the metadata lists for the partition, in any state and of any lineage. */
  get recorded(): PartitionSegments | undefined {
    return this.catalog.get(this.id.topicId, this.id.partition);
  }

  /** The readable segments that reach the log start offset. Both their start and their end offsets ascend. */
  get segments(): readonly RemoteSegment[] {
    const { recorded } = this;
    const { epochs, logStartOffset } = this.replica.log;
    const inputs = [recorded, recorded?.version, logStartOffset, epochs.entries(), epochs.latest];
    if (inputs.some((input, n) => input !== this.inputs[n])) {
      this.chain = chainOf(recorded?.segments.values() ?? [], epochs, logStartOffset);
      this.inputs = inputs;
      this.lastEndOffset = this.chain.at(-1)?.endOffset ?? this.lastEndOffset;
    }
    return this.chain;
  }

  /** The index of the first segment that ends at or above the offset; the number of segments if there is none. */
  indexFor(offset: number): number {
    const { segments } = this;
    let [low, high] = [0, segments.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((segments[middle] as RemoteSegment).endOffset < offset) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** The first local offset that is not uploaded. Only segments that end below `limit` count. */
  copiedEndOffset(limit: number = Number.POSITIVE_INFINITY): number {
    const { segments } = this;
    let end = this.replica.log.localLogStartOffset;
    for (let n = this.indexFor(end); ; n++) {
      const segment = segments[n];
      if (segment === undefined || segment.startOffset > end || segment.endOffset >= limit) return end;
      end = segment.endOffset + 1;
    }
  }

  /** As in Apache Kafka, it is remembered when all segments have expired, until the broker restarts. */
  get lastCopiedOffset(): number {
    if (this.segments.length > 0) return this.copiedEndOffset() - 1;
    return this.lastEndOffset < this.replica.log.logStartOffset ? this.lastEndOffset : -1;
  }

  /** See `RemoteTier.keptEndOffset`. */
  keptEndOffset(offset: number): number {
    const { logStartOffset, localLogStartOffset } = this.replica.log;
    const index = this.indexFor(offset);
    if (index === this.segments.length) return offset;
    const uncutEnd = Math.max(logStartOffset, (this.segments[index - 1]?.endOffset ?? -1) + 1);
    return uncutEnd < localLogStartOffset ? Math.min(uncutEnd, offset) : offset;
  }

  /**
   * On a leader: moves the log start offset over records that are in neither tier. Their
   * deletion was recorded, but the checkpoint, or this replica as a follower, had not caught up with it.
   */
  skipDeleted(metadata: { readonly isFullyLoaded: boolean }): void {
    const { log } = this.replica;
    const first = Math.min(this.segments[0]?.startOffset ?? Number.POSITIVE_INFINITY, log.localLogStartOffset);
    if (first > log.logStartOffset && metadata.isFullyLoaded) log.advanceLogStart(first, "remote deletion");
  }
}

function chainOf(all: Iterable<RemoteSegment>, epochs: LeaderEpochs, logStartOffset: number): RemoteSegment[] {
  const readable = [...all]
    .filter(({ state, endOffset }) => state === states.copyFinished && endOffset >= logStartOffset)
    .filter((segment) => isInLineage(segment, epochs))
    .sort((a, b) => a.startOffset - b.startOffset || b.endOffset - a.endOffset);
  const chain: RemoteSegment[] = [];
  for (const segment of readable) if (segment.endOffset > (chain.at(-1)?.endOffset ?? -1)) chain.push(segment);
  return chain;
}

/** Records with the same offset and leader epoch are equal. Offsets below the first known epoch are not compared. */
export function isInLineage(segment: RemoteSegment, epochs: LeaderEpochs): boolean {
  const knownFrom = epochs.earliest?.startOffset ?? Number.POSITIVE_INFINITY;
  return segment.epochs.every(({ epoch, startOffset }, n) => {
    const first = Math.max(startOffset, knownFrom);
    const last = ((segment.epochs[n + 1] as EpochEntry | undefined)?.startOffset ?? segment.endOffset + 1) - 1;
    return first > last || (epochs.epochFor(first) === epoch && epochs.epochFor(last) === epoch);
  });
}
