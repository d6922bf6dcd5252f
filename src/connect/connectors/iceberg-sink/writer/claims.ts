/**
 * The partitions that a task writes to one table, and how far.
 *
 * The task first claims its partitions in a snapshot, and learns from it which records the table has. Each later commit
 * succeeds only on top of a snapshot that still has this claim and these offsets.
 */
import { assert } from "../../../../../base/assert.ts";
import type { RestoredFrom } from "../../../../common/config/restored-from.ts";
import { type PartitionProgress, type Progress, topicOfPartition } from "../table/progress.ts";

interface Staleness {
  /** Another task has claimed a partition. */
  readonly isFenced?: boolean;
  /** It is a part of ordinary operation, and no reason for a warning. */
  readonly isExpected?: boolean;
  /** By partition name: the first offset that a table has lost in a rollback. */
  readonly lostFrom?: ReadonlyMap<string, number>;
}

/** The task must discard its rows, and read them again if it still has their partitions. */
export class StaleBatch extends Error {
  readonly details: Staleness;

  constructor(message: string, details: Staleness = {}) {
    super(message);
    this.details = details;
  }
}

export interface Claim {
  /** As in the table. */
  committed: number | null;
  /** The first offset that is neither in the table nor in the batch. */
  next: number;
  readonly topicId: string | null;
  /** See `PartitionProgress`. */
  first: number | undefined;
  readonly lostUntil: number | undefined;
}

/** The ids of the partitions' topics, by partition name. */
export type Partitions = ReadonlyMap<string, string | null>;

/** Whether the table's offset is of a topic with another id. */
export const hasOtherTopic = (progress: PartitionProgress | undefined, topicId: string | null): boolean =>
  progress?.topicId !== undefined && progress.offset !== null && topicId !== null && progress.topicId !== topicId;

export class Claims {
  readonly #table: string;
  readonly #owner = crypto.randomUUID().slice(-12);
  /** By partition name. */
  readonly #claims = new Map<string, Claim>();

  constructor(table: string) {
    this.#table = table;
  }

  get(partition: string): Readonly<Claim> | undefined {
    return this.#claims.get(partition);
  }

  /**
   * The entries that take the partitions from their earlier owners.
   *
   * A restored topic has the former topic's records up to the end of the restore. If that is offset 100, a table that
   * was at 80 goes on at 80. One that was at 120 goes on at 100, because the records from there on are new ones.
   * @throws if a topic is neither the table's nor restored from it
   */
  toClaim(partitions: Partitions, current: Progress, origins?: ReadonlyMap<string, RestoredFrom | null>): Progress {
    const entries: Record<string, PartitionProgress> = {};
    for (const [name, topicId] of partitions) {
      const { offset = null, topicId: known = null, first, lostUntil } = current[name] ?? {};
      if (offset === null || !hasOtherTopic(current[name], topicId)) {
        entries[name] = this.#progressAt(offset, { topicId, first, lostUntil });
        continue;
      }
      const topic = topicOfPartition(name);
      const origin = origins?.get(topic) ?? null;
      if (origin === null || origin.topicId !== known) {
        throw new Error(
          `Table ${this.#table} has ${name} of the topic with id ${known}, but the topic's id is ${topicId}: ` +
            "it was created again, as after a restore from a backup that lacks it, or is in another cluster. " +
            "Write to a new table, or rename or drop this one and restart the connector. Only if the topic " +
            "has none of the table's records may a connector with a new name write to it, or rows would be doubled.",
        );
      }
      // A partition that was added after the backup has none of its former records.
      const end = origin.ends[Number(name.slice(topic.length + 1))] ?? 0;
      const atMost = (each: number | undefined): number | undefined => each && Math.min(each, end);
      entries[name] = this.#progressAt(Math.min(offset, end), {
        topicId,
        first: atMost(first),
        lostUntil: atMost(lostUntil),
      });
    }
    return entries;
  }

  claimed(progress: Progress): void {
    for (const [name, { offset, topicId = null, first, lostUntil }] of Object.entries(progress)) {
      this.#claims.set(name, { committed: offset, next: offset ?? 0, topicId, first, lostUntil });
    }
  }

  release(partitions: Iterable<string>): void {
    for (const name of partitions) this.#claims.delete(name);
  }

  /** The batch has the record at this offset. */
  took(partition: string, offset: number): void {
    this.advance(partition, offset + 1, offset);
  }

  /** The records before this offset need not be written, or have been. */
  advance(partition: string, offset: number, first = offset): void {
    const claim = this.#claims.get(partition);
    if (claim === undefined || offset <= claim.next) return;
    if (claim.committed === null) claim.first ??= first;
    claim.next = offset;
  }

  get hasAdvanced(): boolean {
    return this.#claims.values().some(hasAdvanced);
  }

  /** By partition name: the first of the records that a rollback has taken, and that are not committed again yet. */
  get lostFrom(): Map<string, number> {
    const lost = [...this.#claims].filter(([, { committed, lostUntil = 0 }]) => lostUntil > (committed ?? 0));
    return new Map(lost.map(([name, { committed }]) => [name, committed ?? 0]));
  }

  /** The entries of the partitions that have advanced. */
  toCommit(): Progress {
    const advanced = [...this.#claims].filter(([, claim]) => hasAdvanced(claim));
    assert(advanced.length > 0, "a batch has advanced an offset");
    return Object.fromEntries(advanced.map(([name, claim]) => [name, this.#progressAt(claim.next, claim)]));
  }

  /** Whether an earlier attempt to commit `progress` has taken effect. @throws StaleBatch if no attempt may */
  isCommitted(progress: Progress, current: Progress): boolean {
    for (const [name, claim] of this.#claims) {
      const { owner, offset } = current[name] ?? { owner: this.#owner, offset: undefined };
      if (owner !== this.#owner) {
        // A revert to before this claim brings back an earlier owner.
        throw new StaleBatch(`Another task has claimed ${name} in table ${this.#table}`, {
          isFenced: true,
          lostFrom: this.#lostIn(current),
        });
      }
      if (offset === undefined || (offset !== claim.committed && offset !== progress[name]?.offset)) {
        throw new StaleBatch(`The offset of ${name} in table ${this.#table} has changed, as after a rollback`, {
          lostFrom: this.#lostIn(current),
        });
      }
    }
    const arrived = Object.entries(progress).filter(([name, { offset }]) => current[name]?.offset === offset);
    assert(
      arrived.length === 0 || arrived.length === Object.keys(progress).length,
      "a commit has all its offsets or none",
    );
    return arrived.length > 0;
  }

  committed(progress: Progress): void {
    for (const [name, { offset }] of Object.entries(progress)) (this.#claims.get(name) as Claim).committed = offset;
  }

  /** A catalog that reverts a commit also takes the properties back, so only the claims show what it has lost. */
  #lostIn(current: Progress): Map<string, number> {
    const lost = new Map<string, number>();
    for (const [name, { committed, first }] of this.#claims) {
      const offset = current[name]?.offset ?? first;
      if (offset !== undefined && offset < (committed ?? 0)) lost.set(name, offset);
    }
    return lost;
  }

  #progressAt(offset: number | null, claim: Pick<Claim, "topicId" | "first" | "lostUntil">): PartitionProgress {
    const { topicId, first, lostUntil = 0 } = claim;
    return {
      offset,
      owner: this.#owner,
      ...(topicId !== null && { topicId }),
      ...(first !== undefined && { first }),
      ...(lostUntil > (offset ?? 0) && { lostUntil }),
    };
  }
}

const hasAdvanced = ({ next, committed }: Claim): boolean => next > (committed ?? 0);
