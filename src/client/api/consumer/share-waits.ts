/**
 * The failed jobs of a share consumer that wait for their next delivery. They keep their locks, but occupy no handler.
 *
 * A partition stops when the group is 2,000 records ahead of an unfinished job. In a fast queue that takes less time
 * than the job's delays. So if the job will be given up after its last delivery, its wait also ends when enough later
 * jobs have succeeded: with 5 deliveries, after 200, 400, 600 and 800 of them. In an outage of something that the
 * handler needs, no later job succeeds or many jobs wait, and the delays hold.
 */
import type { Cancel } from "../../../../base/ports.ts";
import { listOffsets, offsetTimes } from "../../admin/leaders.ts";
import { shareGroupOffsets } from "../../admin/share-groups.ts";
import type { Client } from "../../client.ts";
import type { ConsumerRecord } from "../../requests/fetched-records.ts";
import { partitionName } from "../../topic-partitions.ts";
import type { FailureRules } from "./share-failure-rules.ts";

/** If more jobs wait than this part of those that have passed one, the jobs themselves are hardly at fault. */
const WAITING_SHARE_MAX = 0.05;
/** How often the group's progress is read. This member does not see the jobs that the others finish. */
const CHECK_INTERVAL_MS = 200;

interface Wait {
  readonly end: () => void;
  readonly cancel: Cancel;
}

/** A wait that ends when a job at `untilOffset` or later has succeeded. */
interface ShortWait {
  readonly record: ConsumerRecord;
  readonly untilOffset: number;
}

interface PartitionWaits {
  count: number;
  readonly short: Set<ShortWait>;
}

export class WaitingJobs {
  readonly #client: Client;
  readonly #groupId: string;
  readonly #waits = new Map<ConsumerRecord, Wait>();
  /** By partition name, while a job of it waits. */
  readonly #partitions = new Map<string, PartitionWaits>();
  #isChecking = false;

  constructor(client: Client, groupId: string) {
    this.#client = client;
    this.#groupId = groupId;
  }

  add(record: ConsumerRecord, delayMs: number, end: () => void): void {
    const cancel = this.#client.ports.clock.after(delayMs, () => this.#end(record));
    this.#waits.set(record, { end, cancel });
    this.#partitions.getOrInsertComputed(partitionName(record), () => ({ count: 0, short: new Set() })).count++;
  }

  /** For a job whose deliveries the broker counts. After the last one, there is nothing to wait for. */
  shorten(record: ConsumerRecord, { deliveryCountMax, recordLocksMax }: FailureRules): void {
    const partition = this.#partitions.get(partitionName(record));
    if (partition === undefined || !this.#waits.has(record)) return;
    const { offset, deliveryCount = 1 } = record;
    const untilOffset = offset + (deliveryCount / deliveryCountMax) * (recordLocksMax / 2);
    if (deliveryCount >= deliveryCountMax) this.#end(record);
    else partition.short.add({ record, untilOffset });
    void this.#followGroup();
  }

  /** A job has succeeded. */
  passed(record: ConsumerRecord): void {
    if (this.#partitions.size > 0) this.#reached(partitionName(record), record.offset);
  }

  clear(): void {
    for (const { cancel } of this.#waits.values()) cancel();
    this.#waits.clear();
    this.#partitions.clear();
  }

  #reached(name: string, offset: number): void {
    const partition = this.#partitions.get(name);
    if (partition === undefined) return;
    for (const { record, untilOffset } of partition.short) {
      if (offset >= untilOffset && partition.count <= (offset - record.offset) * WAITING_SHARE_MAX) this.#end(record);
    }
  }

  #end(record: ConsumerRecord): void {
    const name = partitionName(record);
    const [wait, partition] = [this.#waits.get(record) as Wait, this.#partitions.get(name) as PartitionWaits];
    wait.cancel();
    this.#waits.delete(record);
    for (const each of partition.short) if (each.record === record) partition.short.delete(each);
    if (--partition.count === 0) this.#partitions.delete(name);
    wait.end();
  }

  async #followGroup(): Promise<void> {
    if (this.#isChecking) return;
    this.#isChecking = true;
    while (!this.#client.isClosed && this.#partitions.values().some(({ short }) => short.size > 0)) {
      // If this fails, the jobs wait for their delays.
      await this.#readProgress().catch(() => {});
      await this.#client.sleep(CHECK_INTERVAL_MS);
    }
    this.#isChecking = false;
  }

  /** The end of a partition, less the group's lag, is its start offset plus the jobs that are finished above that. */
  async #readProgress(): Promise<void> {
    const client = this.#client;
    const partitions = [...this.#partitions.values()].flatMap(({ short: [first] }) => first?.record ?? []);
    // The ends come first. Records that arrive in between then make the progress look smaller, and not greater.
    const ends = await listOffsets(client, partitions, offsetTimes.latest);
    for (const each of await shareGroupOffsets(client, this.#groupId)) {
      const end = ends.get(partitionName(each));
      if (typeof end === "number" && each.lag !== null) this.#reached(partitionName(each), end - each.lag);
    }
  }
}
