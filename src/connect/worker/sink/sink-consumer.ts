/** A sink's member of its consumer group. It commits only what it is told to, and lets the task see rebalances. */
import { messageOf } from "../../../../base/message-of.ts";
import { ZERO_UUID } from "../../../../base/uuid.ts";
import { askLeaders, listOffsets, offsetTimes } from "../../../client/admin/leaders.ts";
import type { Client } from "../../../client/client.ts";
import { ClassicMembership } from "../../../client/consumer/classic-membership.ts";
import { commit, fetchCommitted } from "../../../client/consumer/committed-offsets.ts";
import { Fetcher, type Position } from "../../../client/consumer/fetcher.ts";
import { HeartbeatMembership } from "../../../client/consumer/heartbeat-membership.ts";
import type { AssignmentListener, Membership } from "../../../client/consumer/membership.ts";
import { Outages } from "../../../client/consumer/outages.ts";
import { Poller } from "../../../client/consumer/poller.ts";
import {
  type FetchSettings,
  fetchSettings,
  type GroupSettings,
  groupSettings,
} from "../../../client/consumer/settings.ts";
import { Subscription, type Topics } from "../../../client/consumer/subscription.ts";
import { CoordinatorConnection } from "../../../client/coordinator-connection.ts";
import type { ConsumerRecord } from "../../../client/requests/fetched-records.ts";
import { sendListPositions } from "../../../client/requests/list-offsets.ts";
import { TopicMetadata } from "../../../client/topic-metadata.ts";
import { partitionName } from "../../../client/topic-partitions.ts";
import { RetriableError } from "../../api/errors.ts";
import type { RecordPosition, TopicPartition } from "../../api/records.ts";

interface Assigned extends TopicPartition {
  /** Offsets are valid only in this topic, not in a later one of its name. Undefined if it did not exist. */
  readonly topicId: string | undefined;
  /** -1 if the group has none. */
  committed: number;
}

export class SinkConsumer {
  readonly #client: Client;
  readonly #fetchSettings: FetchSettings;
  readonly #groupSettings: GroupSettings;
  readonly #coordinator: CoordinatorConnection;
  readonly #metadata: TopicMetadata;
  readonly #poller: Poller;
  readonly #fetcher: Fetcher;
  readonly #membership: Membership;
  /** By partition name. */
  #topicIds = new Map<string, string | undefined>();
  readonly #assigned = new Map<string, Assigned>();
  #isWoken = false;

  constructor(client: Client, topics: Topics, listener: AssignmentListener, warn: (message: string) => void) {
    const metadata = new TopicMetadata(client, client.properties.boolean("allow.auto.create.topics", true));
    const subscription = new Subscription(client, metadata, topics, warn);
    const settings = groupSettings(client.properties);
    const coordinator = new CoordinatorConnection(client, "group", settings.groupId);
    this.#client = client;
    this.#fetchSettings = fetchSettings(client.properties);
    this.#groupSettings = settings;
    this.#coordinator = coordinator;
    this.#metadata = metadata;
    this.#poller = new Poller(client.ports.clock);
    this.#fetcher = new Fetcher(client, this.#fetchSettings, metadata, this.#poller, new Outages(client, warn));
    this.#membership =
      settings.protocol === "classic"
        ? new ClassicMembership(client, coordinator, settings, subscription, listener)
        : new HeartbeatMembership("consumer", client, coordinator, settings, subscription, listener);
  }

  get partitions(): TopicPartition[] {
    return Array.from(this.#assigned.values(), ({ topic, partition }) => ({ topic, partition }));
  }

  /** The partitions whose topic has been created again. They are not read until they are removed and added. */
  get recreated(): TopicPartition[] {
    const recreated: TopicPartition[] = [];
    for (const { topic, partition, topicId } of this.#assigned.values()) {
      if ((this.#metadata.topics.get(topic)?.topicId ?? topicId) !== topicId) recreated.push({ topic, partition });
    }
    return recreated;
  }

  topicIdOf(topic: string): string | null {
    const topicId = this.#topicIds.get(topic) ?? ZERO_UUID;
    return topicId === ZERO_UUID ? null : topicId;
  }

  /** Also of the partitions that other members have. @throws RetriableError */
  async committedOffsets(topic: string, count: number): Promise<(number | null)[]> {
    const partitions = Array.from({ length: count }, (_, partition) => ({ topic, partition }));
    try {
      const committed = await fetchCommitted(this.#coordinator, this.#groupSettings.groupId, partitions);
      return partitions.map((each) => committed.get(partitionName(each))?.offset ?? null);
    } catch (cause) {
      throw new RetriableError(`Cannot fetch the committed offsets of topic ${topic}: ${messageOf(cause)}`, { cause });
    }
  }

  join(): void {
    this.#poller.watch(this.#membership.run());
  }

  /** If the request is lost, the member's session expires. */
  async leave(): Promise<void> {
    await this.#membership.leave().catch(() => {});
  }

  /** Reads each partition from its offset in `starts`, or else from the committed one. */
  async add(partitions: readonly TopicPartition[], starts: () => Promise<readonly RecordPosition[]>): Promise<void> {
    await this.#client.retry(() => this.#metadata.refresh(topicsOf(partitions)));
    const ids = new Map(partitions.map(({ topic }) => [topic, this.#metadata.topics.get(topic)?.topicId]));
    const committed = await fetchCommitted(this.#coordinator, this.#groupSettings.groupId, partitions);
    for (const [topic, topicId] of ids) this.#topicIds.set(topic, topicId);
    const own = new Map((await starts()).map(({ offset, ...each }) => [partitionName(each), offset]));
    const isNew = (name: string): boolean => (own.get(name) ?? -1) < 0 && !committed.has(name);
    const ends = await this.#logEnds(partitions.filter((each) => isNew(partitionName(each))));
    for (const { topic, partition } of partitions) {
      const name = partitionName({ topic, partition });
      const offset = own.get(name) ?? committed.get(name)?.offset ?? -1;
      const topicId = ids.get(topic);
      this.#assigned.set(name, { topic, partition, topicId, committed: committed.get(name)?.offset ?? -1 });
      // With its leader epoch, the fetch loop notices if an unclean election has truncated the log below the offset.
      const leaderEpoch = offset === committed.get(name)?.offset ? (committed.get(name)?.leaderEpoch ?? -1) : -1;
      const position = offset < 0 ? (ends.get(name) ?? this.#fetcher.defaultReset) : { offset, leaderEpoch };
      this.#fetcher.add({ topic, partition }, position, topicId);
    }
    // Otherwise the next task with these partitions would start at a later end. A later commit makes up for a failure.
    await this.commit([...ends.values()], this.#client.requestTimeoutMs).catch(() => {});
  }

  remove(partitions: readonly TopicPartition[]): void {
    for (const partition of partitions) {
      this.#assigned.delete(partitionName(partition));
      this.#fetcher.remove(partition);
    }
    this.#topicIds = new Map(Array.from(this.#assigned.values(), ({ topic, topicId }) => [topic, topicId]));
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
    return this.partitions.flatMap((partition) => {
      const offset = firsts.get(partitionName(partition)) ?? this.#fetcher.positionOf(partition)?.offset;
      return offset === undefined ? [] : [{ ...partition, offset }];
    });
  }

  /** Leaves out what has not changed, and topics that are deleted or created again. */
  async commit(positions: readonly RecordPosition[], timeoutMs: number): Promise<void> {
    const moved = positions.filter((each) => this.#assigned.get(partitionName(each))?.committed !== each.offset);
    if (moved.length === 0) return;
    // Before Kafka 4.2, OffsetCommit names the topic, so it would accept an offset of the topic's predecessor.
    const { topics } = await this.#client.retry(() => this.#client.metadata(topicsOf(moved)), { timeoutMs });
    const ids = new Map(topics.map(({ name, topicId }) => [name, topicId]));
    const changed = moved
      .filter((position) => this.#assigned.get(partitionName(position))?.topicId === ids.get(position.topic))
      .map(({ topic, partition, offset }) => ({
        topic,
        partition,
        ...this.#fetcher.positionAt({ topic, partition }, offset),
        topicId: ids.get(topic),
      }));
    const unknownIds = await commit(this.#coordinator, this.#groupSettings, this.#membership, changed, timeoutMs);
    for (const position of changed.filter(({ topicId = "" }) => !unknownIds.includes(topicId))) {
      const assigned = this.#assigned.get(partitionName(position));
      if (assigned !== undefined) assigned.committed = position.offset;
    }
  }

  /** The records after `positions()`. Null outside the group, and if an end offset or a position is unknown. */
  async lag(positions: () => readonly RecordPosition[]): Promise<number | null> {
    if (this.#membership.epoch <= 0) return null;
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

  /** By partition name, with auto.offset.reset=latest. A partition that fails is left to the fetch loop. */
  async #logEnds(partitions: readonly TopicPartition[]): Promise<Map<string, TopicPartition & Position>> {
    const wanted = this.#fetcher.defaultReset === "latest" ? partitions : [];
    const { isolationLevel } = this.#fetchSettings;
    const queries = wanted.map(({ topic, partition }) => ({ topic, partition, timestamp: offsetTimes.latest }));
    const found = await askLeaders<(typeof queries)[number], Position>(
      this.#client,
      queries,
      (leaderId, own) => sendListPositions(this.#client, leaderId, own, { isolationLevel }),
      { timeoutMs: this.#client.requestTimeoutMs },
    ).catch(() => null);
    const ends = new Map<string, TopicPartition & Position>();
    for (const { topic, partition } of wanted) {
      const end = found?.get(partitionName({ topic, partition }));
      if (end !== undefined && !(end instanceof Error))
        ends.set(partitionName({ topic, partition }), { topic, partition, ...end });
    }
    return ends;
  }

  #take(): ConsumerRecord[] {
    const countMax = this.#fetchSettings.pollRecordsMax;
    let records = this.#fetcher.take(countMax);
    for (let more = records; more.length > 0 && records.length < countMax; records = records.concat(more)) {
      more = this.#fetcher.take(countMax - records.length);
    }
    return records;
  }
}

function topicsOf(partitions: readonly TopicPartition[]): string[] {
  return [...new Set(partitions.map(({ topic }) => topic))];
}
