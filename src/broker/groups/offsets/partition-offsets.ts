/**
 * A group's committed offsets of one topic, as an immutable map. An object and a map entry for each offset would take
 * three times the memory, so eight neighbouring partitions share one flat array of their fields.
 */
import { PersistentMap } from "../../../../base/persistent-map.ts";

export interface CommittedOffset {
  readonly offset: number;
  /** The leader epoch of the last consumed record, or -1 if unknown. */
  readonly leaderEpoch: number;
  readonly metadata: string;
  readonly committedMs: number;
  /** Set only if the client sent a retention time. */
  readonly expiresMs: number | null;
  /** ZERO_UUID if the commit had no topic id. */
  readonly topicId: string;
  /** The log offset of the commit record. When a transaction commits, the later of two records wins. */
  readonly recordOffset: number;
}

/** For each partition that has an offset, in ascending order: its number, then the fields of `CommittedOffset`. */
type Block = readonly (number | string | null)[];

const FIELDS = 8;
const TOPIC_ID_AT = 6;
const PARTITION_BITS = 3;

export class PartitionOffsets implements Iterable<readonly [number, CommittedOffset]> {
  static readonly none: PartitionOffsets = new PartitionOffsets(PersistentMap.empty(), 0);
  readonly size: number;
  private readonly blocks: PersistentMap<number, Block>;

  private constructor(blocks: PersistentMap<number, Block>, size: number) {
    this.blocks = blocks;
    this.size = size;
  }

  get(partition: number): CommittedOffset | undefined {
    const block = this.blockOf(partition);
    const at = placeOf(block, partition);
    return block[at] === partition ? offsetAt(block, at) : undefined;
  }

  with(partition: number, committed: CommittedOffset): PartitionOffsets {
    const { offset, leaderEpoch, metadata, committedMs, expiresMs, recordOffset } = committed;
    const block = this.blockOf(partition);
    const at = placeOf(block, partition);
    const isNew = block[at] !== partition;
    // Each record decodes to a string of its own. Keeping the neighbour's equal one lets that be collected.
    const known = block[TOPIC_ID_AT] as string | undefined;
    const topicId = known === committed.topicId ? known : committed.topicId;
    const fields = [partition, offset, leaderEpoch, metadata, committedMs, expiresMs, topicId, recordOffset];
    const next = block.toSpliced(at, isNew ? 0 : FIELDS, ...fields);
    return new PartitionOffsets(this.blocks.with(partition >> PARTITION_BITS, next), this.size + (isNew ? 1 : 0));
  }

  without(partition: number): PartitionOffsets {
    const block = this.blockOf(partition);
    const at = placeOf(block, partition);
    if (block[at] !== partition) return this;
    const key = partition >> PARTITION_BITS;
    const blocks =
      block.length === FIELDS ? this.blocks.without(key) : this.blocks.with(key, block.toSpliced(at, FIELDS));
    return new PartitionOffsets(blocks, this.size - 1);
  }

  *[Symbol.iterator](): Generator<readonly [number, CommittedOffset]> {
    for (const block of this.blocks.values()) {
      for (let at = 0; at < block.length; at += FIELDS) yield [block[at] as number, offsetAt(block, at)];
    }
  }

  *keys(): Generator<number> {
    for (const [partition] of this) yield partition;
  }

  private blockOf(partition: number): Block {
    return this.blocks.get(partition >> PARTITION_BITS) ?? noBlock;
  }
}

const noBlock: Block = [];

/** Where the partition's fields are, or belong. */
function placeOf(block: Block, partition: number): number {
  let at = 0;
  while (at < block.length && (block[at] as number) < partition) at += FIELDS;
  return at;
}

function offsetAt(block: Block, at: number): CommittedOffset {
  return {
    offset: block[at + 1] as number,
    leaderEpoch: block[at + 2] as number,
    metadata: block[at + 3] as string,
    committedMs: block[at + 4] as number,
    expiresMs: block[at + 5] as number | null,
    topicId: block[at + TOPIC_ID_AT] as string,
    recordOffset: block[at + 7] as number,
  };
}
