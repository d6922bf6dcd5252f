/** Runs the checks of applications on a broker's replicas and coordinators, and serves those of other brokers. */

import { eachFew, inSlices, Slices, type Steps } from "../../../../base/slices.ts";
import { configResourceTypes } from "../../../../protocol/config-resources.ts";
import { errorName, KafkaError } from "../../../../protocol/errors.ts";
import type { TopicPartition } from "../../../../protocol/topic-partition.ts";
import type { Services } from "../../../broker/apis/handler/services.ts";
import { ownerOf } from "../../../broker/config/own-topics.ts";
import { MIRROR_SETTING } from "../../../broker/config/rows/own-topic.ts";
import type { ActiveGroup } from "../../../broker/groups/topic-readers.ts";
import { configOf, NO_LEADER, partitionOf } from "../../../broker/metadata/image.ts";
import { CONSUMER_OFFSETS, TRANSACTION_STATE } from "../../../broker/metadata/topic-names.ts";
import type { Replica } from "../../../broker/partition/replica.ts";
import type { Client } from "../../../client/client.ts";
import { OWNER_SETTING } from "../../../common/config/topic-owner.ts";
import { fetchAt } from "../../search/batches.ts";
import { ConnectStatuses, workerIdIn } from "../applications/connect-statuses.ts";
import { type CoordinatedPartition, findHangingTransactions } from "../applications/hanging-transactions.ts";
import { HeldQueues } from "../applications/held-queues.ts";
import type { LedLog } from "../applications/led-log.ts";
import { pausedPartitions } from "../applications/paused-sinks.ts";
import { connectorOf, type ReadPosition, StalledGroups } from "../applications/stalled-groups.ts";
import { WaitingRecords } from "../applications/waiting-records.ts";
import type { Announcement } from "../notifications/announcements.ts";
import type { ApplicationReport, OpenTransactionFacts } from "../verdict/application-facts.ts";
import { stallText } from "../verdict/application-rules.ts";
import type { QueryPeer } from "./status-peer.ts";

const WORK = "checking applications";
/** The coordinators are not asked about a transaction whose producer has written since. */
const IDLE_TRANSACTION_MS = 10_000;
const POSITIONS_PER_REQUEST = 2_000;
const SINKS_MAX = 500;
/** Apache's workers do not mark their topics. This matches names such as connect-status-2 and mm2-status.a.internal. */
const STATUS_TOPIC_NAME = /status/i;
/** A gap counts as lasting only if the checks follow each other within this time. */
const CONSECUTIVE_MS = 600_000;

export interface WatchedBroker extends Pick<Services, "nodeId" | "clock" | "clusterClock" | "image"> {
  readonly config: Pick<Services["config"], "get">;
  readonly replicas: Pick<Services["replicas"], "all" | "online" | "directories">;
  readonly groups: Pick<Services["groups"], "activeGroups" | "connectMembers" | "rebalancesOf">;
  readonly sharePartitions: Pick<Services["sharePartitions"], "all">;
  readonly transactions: Pick<Services["transactions"], "listTransactions" | "describeTransaction">;
}

/** A consumer cannot get past a corrupt batch either, and that must not hide the other groups. */
function sinceEverIfUnreadable(failure: unknown): number {
  if (failure instanceof KafkaError && !["CORRUPT_MESSAGE", "KAFKA_STORAGE_ERROR"].includes(failure.error))
    throw failure;
  return 0;
}

export class ApplicationWatch {
  readonly #broker: WatchedBroker;
  readonly #client: Pick<Client, "send" | "sleep">;
  readonly #query: QueryPeer;
  readonly #groups: StalledGroups;
  readonly #waiting: WaitingRecords;
  readonly #queues: HeldQueues;
  readonly #connect: ConnectStatuses;
  /** Of the check that is running. */
  #failure: string | null = null;
  /** Of the check that is running. */
  #active: ActiveGroup[] = [];
  /** Of Connect, at the last check. */
  #workers: { readonly ids: string; readonly sinceMs: number } | null = null;
  #gap: { readonly firstMs: number; readonly lastMs: number } | null = null;

  /** `client` reads only this broker's own logs. */
  constructor(
    broker: WatchedBroker,
    client: Pick<Client, "send" | "sleep">,
    query: QueryPeer,
    sent: () => readonly Announcement[],
  ) {
    this.#broker = broker;
    this.#client = client;
    this.#query = query;
    this.#waiting = new WaitingRecords(broker.clusterClock);
    this.#queues = new HeldQueues(broker.clusterClock);
    this.#connect = new ConnectStatuses(broker.clock);
    this.#groups = new StalledGroups({
      clock: broker.clusterClock,
      stallMs: () => broker.config.get("odradek.status.group.stall.ms"),
      activeGroups: () => this.#activeGroups(),
      rebalancedMs: (group) => broker.groups.rebalancesOf(group)[0]?.startMs ?? 0,
      sentStalls() {
        const messages = new Map(sent().map(({ id, message }) => [id, message]));
        return (group, position) => messages.get(`group-stalled:${group}`)?.endsWith(stallText(position)) === true;
      },
      waitingSince: (positions) => this.#askLeaders(positions),
    });
  }

  /** One call at a time. */
  async check(): Promise<ApplicationReport> {
    const { clock } = this.#broker;
    this.#failure = null;
    const { statusLogs, uncleanable } = await inSlices(clock, WORK, this.#survey());
    const [hanging, stalled, connectUnits] = await Promise.all([
      findHangingTransactions({
        idleTransactions: async () => inSlices(clock, WORK, this.#idleTransactions()),
        coordinated: (producerIds) => this.#askCoordinators(producerIds),
      }).catch(this.#noteFailure),
      this.#groups.find(),
      this.#connect.read(statusLogs).catch(this.#noteFailure),
    ]);
    const connectGroups = await inSlices(clock, WORK, this.#connectGroups());
    const paused = await inSlices(clock, WORK, pausedPartitions(this.#active, this.#broker.clusterClock.nowMs()));
    const sinks = this.#active
      .map(({ group, clientId }) => ({ group, connector: connectorOf(clientId) ?? "" }))
      .filter(({ connector }) => connector !== "")
      .slice(0, SINKS_MAX);
    this.#active = [];
    const stallMs = this.#broker.config.get("odradek.status.group.stall.ms");
    const heldQueues = await inSlices(clock, WORK, this.#queues.find([...this.#broker.sharePartitions.all()], stallMs));
    const [reason, lastMs] = [this.#failure, clock.ticksMs()];
    const firstMs = this.#gap !== null && lastMs - this.#gap.lastMs < CONSECUTIVE_MS ? this.#gap.firstMs : lastMs;
    this.#gap = reason === null ? null : { firstMs, lastMs };
    const gap = reason === null ? undefined : { reason, lastedMs: lastMs - firstMs };
    return { hanging, stalled, heldQueues, paused, sinks, connectUnits, connectGroups, uncleanable, gap };
  }

  /** @throws KafkaError rather than leave a transaction out */
  async coordinated(producerIds: readonly number[], partitions: readonly number[]): Promise<CoordinatedPartition[]> {
    const { transactions } = this.#broker;
    const epochs = (): string =>
      partitions.map((partition) => this.#led({ topic: TRANSACTION_STATE, partition }).leaderEpoch).join();
    const epochsBefore = epochs();
    const { errorCode, transactionStates } = await transactions.listTransactions({
      producerIdFilters: [...producerIds],
      stateFilters: [],
      durationFilter: -1,
      transactionalIdPattern: null,
    });
    if (errorCode !== 0) throw new KafkaError(errorName(errorCode));
    if (epochs() !== epochsBefore) throw new KafkaError("NOT_COORDINATOR");
    return transactionStates.flatMap(({ transactionalId, producerId }) => {
      const described = transactions.describeTransaction(transactionalId);
      if (described.errorCode !== 0) throw new KafkaError(errorName(described.errorCode));
      return described.topics.flatMap((each) =>
        each.partitions.map((partition) => ({ topic: each.topic, partition, producerId })),
      );
    });
  }

  /** @throws KafkaError */
  async waitingSince(positions: readonly ReadPosition[]): Promise<(number | null)[]> {
    const slices = new Slices(this.#broker.clock, WORK);
    const times: (number | null)[] = [];
    for (const position of positions) {
      const log = this.#logOf(this.#led(position));
      times.push(await this.#waiting.since(log, position.offset).catch(sinceEverIfUnreadable));
      if (slices.isOver()) await slices.next();
    }
    return times;
  }

  /** An error's own text may name a topic that the reader of the verdict may not describe. */
  readonly #noteFailure = (failure: unknown): never[] => {
    this.#failure ??= failure instanceof KafkaError ? `a request fails with ${failure.error}` : "a log cannot be read";
    return [];
  };

  #led({ topic, partition }: TopicPartition): Replica {
    const replica = this.#broker.replicas.online(topic, partition);
    if (!replica.isLeader) throw new KafkaError("NOT_LEADER_OR_FOLLOWER");
    return replica;
  }

  #logOf({ topic, topicId, partition, log, lastStableOffset: stableOffset }: Replica): LedLog {
    const source = { client: this.#client, leaderId: this.#broker.nodeId, topic, partition };
    const read: LedLog["fetch"] = (offset, maxBytes) => fetchAt(source, offset, true, maxBytes);
    const appendedMs = (): number =>
      log.local.segments.all.findLast(({ sizeBytes }) => sizeBytes > 0)?.modifiedMs() ?? 0;
    return { topic, topicId, partition, startOffset: log.logStartOffset, stableOffset, appendedMs, fetch: read };
  }

  #settingsOf(topic: string): ReadonlyMap<string, string> {
    return configOf(this.#broker.image(), configResourceTypes.topic, topic);
  }

  /** What a mirror or a restore fills has the transactions and connectors of another cluster. */
  #isCopy(topic: string): boolean {
    return this.#settingsOf(topic).has(MIRROR_SETTING);
  }

  #mayHaveStatuses(topic: string): boolean {
    const settings = this.#settingsOf(topic);
    return ownerOf(topic, settings) === "connect" || (!settings.has(OWNER_SETTING) && STATUS_TOPIC_NAME.test(topic));
  }

  *#survey(): Steps<{ statusLogs: LedLog[]; uncleanable: TopicPartition[] }> {
    const { replicas } = this.#broker;
    const [statusLogs, uncleanable]: [LedLog[], TopicPartition[]] = [[], []];
    const cleaners = replicas.directories.map(({ cleaner }) => cleaner).filter(({ refusedCount }) => refusedCount > 0);
    yield* eachFew(replicas.all(), (replica) => {
      const { topic, partition, name, isLeader } = replica;
      if (cleaners.some((cleaner) => cleaner.isRefused(name))) uncleanable.push({ topic, partition });
      if (isLeader && !replica.rules.deletes && this.#mayHaveStatuses(topic) && !this.#isCopy(topic))
        statusLogs.push(this.#logOf(replica));
    });
    return { statusLogs, uncleanable };
  }

  *#idleTransactions(): Steps<OpenTransactionFacts[]> {
    const nowMs = this.#broker.clusterClock.nowMs();
    const idle: OpenTransactionFacts[] = [];
    for (const { isLeader, log, topic, partition } of this.#broker.replicas.all()) {
      yield;
      if (!isLeader || !log.producers.hasOpenTransaction || this.#isCopy(topic)) continue;
      yield* eachFew(log.producers.descriptions(), ({ producerId, lastTimestamp, currentTxnStartOffset }) => {
        if (currentTxnStartOffset >= 0 && Math.abs(nowMs - lastTimestamp) >= IDLE_TRANSACTION_MS)
          idle.push({ topic, partition, producerId, startOffset: currentTxnStartOffset });
      });
    }
    return idle;
  }

  async #askCoordinators(producerIds: readonly number[]): Promise<CoordinatedPartition[]> {
    const all = this.#broker.image().topicsByName.get(TRANSACTION_STATE)?.partitions ?? [];
    const asked = Array.from(
      Map.groupBy(all, ([, { leader }]) => leader),
      ([leader, led]) =>
        this.#query(leader, { action: "coordinated", producerIds, partitions: led.map(([index]) => index) }),
    );
    return (await Promise.all(asked)).flat();
  }

  *#activeGroups(): Steps<ActiveGroup[]> {
    const { image, groups, nodeId } = this.#broker;
    const found: ActiveGroup[][] = [];
    for (const [partition, { leader }] of image().topicsByName.get(CONSUMER_OFFSETS)?.partitions ?? []) {
      try {
        if (leader === nodeId) found.push(yield* groups.activeGroups(partition));
      } catch (failure) {
        if (!(failure instanceof KafkaError)) throw failure;
        this.#noteFailure(failure);
      }
    }
    this.#active = found.flat();
    return this.#active;
  }

  *#connectGroups(): Steps<ApplicationReport["connectGroups"]> {
    const { image, groups, nodeId, clusterClock } = this.#broker;
    const timeMs = clusterClock.nowMs();
    const all = image().topicsByName.get(CONSUMER_OFFSETS)?.partitions ?? new Map<number, { leader: number }>();
    const [partitions, workers]: [number[], (string | null)[]] = [[], []];
    for (const [partition, { leader }] of all) {
      if (leader !== nodeId) continue;
      try {
        workers.push(...(yield* groups.connectMembers(partition)).map(workerIdIn));
        partitions.push(partition);
      } catch (failure) {
        if (!(failure instanceof KafkaError)) throw failure;
      }
    }
    const ids = JSON.stringify(workers.sort());
    if (ids !== this.#workers?.ids) this.#workers = { ids, sinceMs: timeMs };
    return { timeMs, sinceMs: this.#workers.sinceMs, partitions, partitionCount: all.size, workers };
  }

  async #askLeaders(all: readonly ReadPosition[]): Promise<(number | null)[]> {
    const image = this.#broker.image();
    const times = new Array<number | null>(all.length).fill(null);
    const byLeader = new Map<number, number[]>();
    const steps = eachFew(all.entries(), ([index, { topic, partition }]) => {
      const leader = partitionOf(image, topic, partition)?.leader ?? NO_LEADER;
      if (leader !== NO_LEADER) byLeader.getOrInsertComputed(leader, () => []).push(index);
    });
    await inSlices(this.#broker.clock, WORK, steps);
    const ask = async (leader: number, indexes: readonly number[]): Promise<void> => {
      for (let at = 0; at < indexes.length; at += POSITIONS_PER_REQUEST) {
        const some = indexes.slice(at, at + POSITIONS_PER_REQUEST);
        const positions = some.map((index) => all[index] as ReadPosition);
        const results = await this.#query(leader, { action: "waiting", positions });
        for (const [n, index] of some.entries()) times[index] = results[n] ?? null;
      }
    };
    await Promise.all(Array.from(byLeader, ([leader, indexes]) => ask(leader, indexes).catch(this.#noteFailure)));
    return times;
  }
}
