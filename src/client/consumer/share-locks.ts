/** The records that a share consumer holds from one broker, and when their locks end. */

import type { ConsumerRecord } from "../requests/fetched-records.ts";
import { partitionName } from "../topic-partitions.ts";

interface Lock {
  readonly record: ConsumerRecord;
  /** In the clock's ticks. It counts from the broker's response, so the broker's own lock ends no later. */
  endsMs: number;
  /** False once the broker has rejected a renewal. */
  isRenewable: boolean;
}

const keyOf = (record: ConsumerRecord): string => `${record.offset}:${partitionName(record)}`;

export class ShareLocks {
  readonly #locks = new Map<string, Lock>();

  get isEmpty(): boolean {
    return this.#locks.size === 0;
  }

  /** A new delivery of an offset replaces the earlier one, whose lock has ended. */
  acquired(records: readonly ConsumerRecord[], endsMs: number): void {
    for (const record of records) this.#locks.set(keyOf(record), { record, endsMs, isRenewable: true });
  }

  /** If not, the broker offers the record to the group again. */
  holds(record: ConsumerRecord, nowMs: number): boolean {
    const lock = this.#locks.get(keyOf(record));
    return lock?.record === record && nowMs < lock.endsMs;
  }

  forget(record: ConsumerRecord): void {
    const key = keyOf(record);
    if (this.#locks.get(key)?.record === record) this.#locks.delete(key);
  }

  /** `successor` has the same offset. */
  transfer(record: ConsumerRecord, successor: ConsumerRecord): void {
    const key = keyOf(record);
    const lock = this.#locks.get(key);
    if (lock?.record === record) this.#locks.set(key, { ...lock, record: successor });
  }

  forgetPartition(name: string): void {
    for (const [key, { record }] of this.#locks) if (partitionName(record) === name) this.#locks.delete(key);
  }

  /** The broker releases all records of a session that has ended. */
  forgetAll(): void {
    this.#locks.clear();
  }

  renewable(nowMs: number): ConsumerRecord[] {
    const locks = [...this.#locks.values()].filter((lock) => lock.isRenewable && nowMs < lock.endsMs);
    return locks.map(({ record }) => record);
  }

  /** `endsMs` is null if the broker rejected the renewal. The lock then lasts as long as before. */
  renewed(record: ConsumerRecord, endsMs: number | null): void {
    const lock = this.#locks.get(keyOf(record));
    if (lock?.record !== record) return;
    if (endsMs === null) lock.isRenewable = false;
    else lock.endsMs = endsMs;
  }
}
