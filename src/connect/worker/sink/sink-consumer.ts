/** A sink's member of its consumer group. It commits only what it is told to, and lets the task see rebalances. */
import { messageOf } from "../../../../base/message-of.ts";
import { ZERO_UUID } from "../../../../base/uuid.ts";
import { formatPauseMark, parsePauseMark } from "../../../../protocol/own/pause-mark.ts";
import { describeConfigs } from "../../../client/admin/configs.ts";
import { listOffsets, offsetTimes } from "../../../client/admin/leaders.ts";
import type { Client } from "../../../client/client.ts";
import { fetchCommitted } from "../../../client/consumer/committed-offsets.ts";
import { GroupConsumer } from "../../../client/consumer/group-consumer.ts";
import type { AssignmentListener } from "../../../client/consumer/membership.ts";
import type { PartitionFeed } from "../../../client/consumer/partition-feed.ts";
import { PartitionProgress } from "../../../client/consumer/partition-progress.ts";
import { Poller } from "../../../client/consumer/poller.ts";
import { type FetchSettings, fetchSettings, offsetReset } from "../../../client/consumer/settings.ts";
import type { Topics } from "../../../client/consumer/subscription.ts";
import type { ConsumerRecord } from "../../../client/requests/fetched-records.ts";
import { partitionName } from "../../../client/topic-partitions.ts";
import { RetriableError } from "../../api/errors.ts";
import type { GapKind } from "../../api/gaps.ts";
import type { RecordPosition, TopicPartition } from "../../api/records.ts";
import { CompactionWatch } from "./compaction-watch.ts";
import type { MarkedPosition, PausedConsumer } from "./pauses.ts";

export interface SinkListener extends AssignmentListener {
  /** Called before the partition's next record is fetched. */
  missed(partition: TopicPartition, kind: GapKind, cause: string): void;
  /** Whether the task keeps copies, which need each tombstone. */
  needsTombstones(): boolean;
}

/** Kafka's default. */
const DELETE_RETENTION_MS = 86_400_000;

export class SinkConsumer implements PausedConsumer {
  readonly #client: Client;
  readonly #fetchSettings: FetchSettings;
  readonly #poller: Poller;
  readonly #group: GroupConsumer;
  /** By topic name, from before the task opens its partitions. */
  #topicIds = new Map<string, string | undefined>();
  /** The names of the partitions that begin at the start of their log, until that offset is known. */
  readonly #unplaced = new Set<string>();
  /** Only of the partitions of compacted topics. */
  readonly #watches = new Map<PartitionFeed, CompactionWatch>();
  readonly #listener: SinkListener;
  #isWoken = false;

  constructor(client: Client, topics: Topics, listener: SinkListener, warn: (message: string) => void) {
    const reset = offsetReset(client.properties);
    this.#client = client;
    this.#listener = listener;
    this.#fetchSettings = fetchSettings(client.properties);
    this.#poller = new Poller(client.ports.clock);
    this.#group = new GroupConsumer(client, {
      topics,
      listener,
      Progress: PartitionProgress,
      isAutomatic: false,
      staysWithTopicId: true,
      startLookup: reset === "latest" ? { timeoutMs: client.requestTimeoutMs } : undefined,
      resetOf: () => reset,
      warn,
      onOutOfRange: (feed) => listener.missed(feed, "missed", "records were deleted before the sink read them"),
      onMoved: ({ feed }) => {
        if (this.#unplaced.delete(partitionName(feed)) && feed.offset > 0)
          listener.missed(feed, "start", `the records before offset ${feed.offset} were deleted before the sink began`);
      },
      onFetch: () => {
        const sentMs = Date.now();
        return ({ feeds }) => {
          for (const [feed, watch] of this.#watches) if (feeds.has(feed)) watch.fetched(sentMs);
        };
      },
      watch: (task) => this.#poller.watch(task),
    });
  }

  get partitions(): TopicPartition[] {
    return Array.from(this.#group.owned.values(), ({ feed: { topic, partition } }) => ({ topic, partition }));
  }

  /** The partitions whose topic has been created again. They are not read until they are removed and added. */
  get recreated(): TopicPartition[] {
    const { owned, metadata } = this.#group;
    return [...owned.values()].flatMap(({ feed: { topic, partition, topicId } }) =>
      (metadata.topics.get(topic)?.topicId ?? topicId) === topicId ? [] : { topic, partition },
    );
  }

  topicIdOf(topic: string): string | null {
    const topicId = this.#topicIds.get(topic) ?? ZERO_UUID;
    return topicId === ZERO_UUID ? null : topicId;
  }

  /** Also of the partitions that other members have. @throws RetriableError */
  async committedOffsets(topic: string, count: number): Promise<(number | null)[]> {
    const partitions = Array.from({ length: count }, (_, partition) => ({ topic, partition }));
    const committed = await this.#fetchCommitted(partitions);
    return partitions.map((each) => committed.get(partitionName(each))?.offset ?? null);
  }

  async committedMarks(partitions: readonly TopicPartition[]): Promise<MarkedPosition[]> {
    return [...(await this.#fetchCommitted(partitions)).values()].flatMap(({ topic, partition, offset, metadata }) => {
      const mark = parsePauseMark(metadata ?? "");
      return mark === null ? [] : { topic, partition, offset, mark };
    });
  }

  async #fetchCommitted(partitions: readonly TopicPartition[]): ReturnType<typeof fetchCommitted> {
    try {
      return await fetchCommitted(this.#group.coordinator, this.#group.settings.groupId, partitions);
    } catch (cause) {
      throw new RetriableError(`Cannot fetch the committed offsets: ${messageOf(cause)}`, { cause });
    }
  }

  partitionCount(topic: string): number {
    return this.#group.metadata.topics.get(topic)?.partitions.length ?? 0;
  }

  seek(position: RecordPosition, fetches: boolean): void {
    for (const { feed } of this.#group.ownedOf([position])) {
      feed.rewind(position.offset);
      feed.isPaused = !fetches;
    }
  }

  join(): void {
    this.#poller.watch(this.#group.membership.run());
  }

  leave(): Promise<void> {
    return this.#group.membership.leave();
  }

  /** Reads each partition from its offset in `stored`, or else from the committed one. */
  async add(partitions: readonly TopicPartition[], stored: () => Promise<readonly RecordPosition[]>): Promise<void> {
    const storedOffsets = new Map<string, number>();
    const retentions = await this.#deleteRetentions(partitions);
    const starts = await this.#group.findStarts(partitions, async (topics) => {
      for (const { topic } of partitions) this.#topicIds.set(topic, topics.get(topic)?.topicId);
      for (const each of await stored()) storedOffsets.set(partitionName(each), each.offset);
      return storedOffsets;
    });
    const chosen = starts.flatMap((start) => {
      if (start.position === "earliest") this.#unplaced.add(partitionName(start));
      else this.#unplaced.delete(partitionName(start));
      const { feed } = this.#group.add(start);
      const { topic, partition, offset } = feed;
      const isStored = start.committed !== undefined || (storedOffsets.get(partitionName(start)) ?? -1) >= 0;
      const [retentionMs, metadata] = [retentions.get(topic), isStored ? (start.committed?.metadata ?? "") : null];
      if (retentionMs !== undefined)
        this.#watches.set(feed, new CompactionWatch(feed, retentionMs, metadata, Date.now()));
      return isStored || offset < 0 ? [] : { topic, partition, offset };
    });
    // Otherwise the next task with these partitions would start at a later end. A later commit makes up for a failure.
    await this.commit(chosen, this.#client.requestTimeoutMs).catch(() => {});
  }

  /** By topic, of those that are compacted. A topic counts as that if the sink may not read its config. */
  async #deleteRetentions(partitions: readonly TopicPartition[]): Promise<Map<string, number>> {
    const topics = [...new Set(partitions.map(({ topic }) => topic))];
    if (!this.#listener.needsTombstones()) return new Map();
    const configs = await describeConfigs(this.#client, "topic", topics).catch(() => null);
    const retentions = new Map<string, number>();
    for (const topic of topics) {
      const setting = (name: string) => configs?.get(topic)?.find((each) => each.name === name)?.value;
      if (setting("cleanup.policy")?.includes("compact") ?? true)
        retentions.set(topic, Number(setting("delete.retention.ms") ?? DELETE_RETENTION_MS));
    }
    return retentions;
  }

  remove(partitions: readonly TopicPartition[]): void {
    for (const { feed } of this.#group.ownedOf(partitions)) this.#watches.delete(feed);
    this.#group.remove(this.#group.ownedOf(partitions));
    this.#topicIds = new Map(Array.from(this.#group.owned.values(), ({ feed }) => [feed.topic, feed.topicId]));
  }

  /** Up to max.poll.records. None after the timeout or `wake`. @throws the failure of a fetch or of the membership */
  async poll(timeoutMs: number, takesRecords: boolean): Promise<ConsumerRecord[]> {
    const batches = await this.#poller.poll(timeoutMs, () => {
      const records = takesRecords && !this.#isWoken ? this.#take() : [];
      return records.length > 0 || this.#isWoken ? [records] : [];
    });
    this.#isWoken = false;
    return batches[0] ?? [];
  }

  wake(): void {
    this.#isWoken = true;
    this.#poller.notify();
  }

  /** The next offset of each partition, where it is known: that of its first record in `unprocessed`, if any. */
  positions(unprocessed: readonly ConsumerRecord[]): RecordPosition[] {
    const firsts = new Map(unprocessed.toReversed().map((record) => [partitionName(record), record.offset]));
    return [...this.#group.owned].flatMap(([name, { feed }]) => {
      const offset = firsts.get(name) ?? feed.offset;
      return offset < 0 ? [] : { topic: feed.topic, partition: feed.partition, offset };
    });
  }

  /** Leaves out what has not changed and has no mark, and topics that are deleted or created again. */
  async commit(positions: readonly (RecordPosition | MarkedPosition)[], timeoutMs: number): Promise<void> {
    const group = this.#group;
    for (const each of positions) group.owned.get(partitionName(each))?.resolve(each.offset);
    const owned = group.ownedOf(positions);
    await this.#client.retry(() => group.checkTopicIds(owned), { timeoutMs });
    const current = owned.filter(({ feed }) => feed.topicId === group.metadata.topics.get(feed.topic)?.topicId);
    const marks = new Map(positions.map((each) => [partitionName(each), "mark" in each ? each.mark : undefined]));
    const due = () =>
      current.flatMap((progress) => {
        const { feed, resolved: offset, isLost } = progress;
        const mark = marks.get(partitionName(feed));
        const watch = this.#watches.get(feed);
        if (isLost || (mark === undefined && watch === undefined)) return group.commits.uncommitted([progress]);
        if (mark === undefined && !progress.isUncommitted && !watch?.isDue(offset)) return [];
        const position = group.commits.positionOf({ topic: feed.topic, partition: feed.partition, offset });
        const parts = [position.metadata, watch?.markAt(offset), mark && formatPauseMark(mark)];
        return { ...position, metadata: parts.filter(Boolean).join() };
      });
    await group.commits.commit(due, timeoutMs);
  }

  /** The records after `positions()`. Null outside the group, and if an end offset or a position is unknown. */
  async lag(positions: () => readonly RecordPosition[]): Promise<number | null> {
    if (this.#group.membership.epoch <= 0) return null;
    const { isolationLevel } = this.#fetchSettings;
    const ends = await listOffsets(this.#client, this.partitions, offsetTimes.latest, isolationLevel);
    const known = positions();
    let lag = 0;
    for (const position of known) {
      const end = ends.get(partitionName(position));
      if (typeof end !== "number") return null;
      lag += Math.max(0, end - position.offset);
    }
    return known.length === ends.size ? lag : null;
  }

  #take(): ConsumerRecord[] {
    const countMax = this.#fetchSettings.pollRecordsMax;
    let records = this.#group.loop.take(countMax);
    for (let more = records; more.length > 0 && records.length < countMax; records = records.concat(more)) {
      more = this.#group.loop.take(countMax - records.length);
    }
    if (this.#watches.size > 0) this.#watchCompaction(records);
    return records;
  }

  #watchCompaction(records: readonly ConsumerRecord[]): void {
    const nowMs = Date.now();
    for (const [feed, watch] of this.#watches) {
      if (watch.mayLackTombstones(feed.buffered !== null, nowMs))
        this.#listener.missed(feed, "missed", "compaction may have removed tombstones before the sink read them");
    }
    // A sink that is always a little behind is never caught up, but its records show how far.
    const last = records.at(-1);
    const feed = last && this.#group.owned.get(partitionName(last))?.feed;
    if (last && feed) this.#watches.get(feed)?.reached(last.offset + 1, Math.min(nowMs, last.timestamp));
  }
}
