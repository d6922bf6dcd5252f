/** A transactional producer of either protocol, which records what it writes and when it learns of each outcome. */
import type { Dice } from "../../../base/testing/dice.ts";
import { ZERO_UUID } from "../../../base/uuid.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { AddOffsetsToTxn } from "../../../protocol/generated/add-offsets-to-txn.ts";
import { AddPartitionsToTxn } from "../../../protocol/generated/add-partitions-to-txn.ts";
import { EndTxn } from "../../../protocol/generated/end-txn.ts";
import { InitProducerId } from "../../../protocol/generated/init-producer-id.ts";
import { Produce } from "../../../protocol/generated/produce.ts";
import { TxnOffsetCommit } from "../../../protocol/generated/txn-offset-commit.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import type { Client, ClusterNode } from "../../client/client.ts";
import { check, isRetriable } from "../../client/errors.ts";
import { byTopic } from "../../client/topic-partitions.ts";
import type { Site } from "../mirror/site.ts";
import type { ProducerSetup } from "./history.ts";

export const INPUT = "input";

/** One topic from its creation to its deletion. */
export interface TopicLife {
  readonly name: string;
  readonly topicId: string;
  partitions: number;
  /** When its deletion was requested. */
  deletedMs: number;
}

export interface Write {
  readonly topic: TopicLife;
  readonly partition: number;
  readonly key: string;
  readonly isTombstone: boolean;
  /** Null until it is acknowledged. */
  offset: number | null;
}

/** Times are the simulator's; Infinity stands for never. */
export interface Transaction {
  /** The value of its records, and the metadata of its group offset. */
  readonly id: string;
  readonly producer: string;
  readonly number: number;
  readonly writes: Write[];
  hasOffsets: boolean;
  commitSentMs: number;
  committedMs: number;
  /** By then all its markers were written. */
  completedMs: number;
}

const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text);

export class ModelProducer {
  readonly name: string;
  readonly transactions: Transaction[] = [];
  readonly #setup: ProducerSetup;
  readonly #input: { readonly groupId: string; readonly partition: number };
  readonly #site: Site;
  readonly #client: Client;
  readonly #dice: Dice;
  readonly #sequences = new Map<string, number>();
  readonly #coordinators = new Map<string, ClusterNode>();
  #identity: { producerId: number; producerEpoch: number } | null = null;

  /** `input` is where it commits offsets: a group, and a partition of INPUT. */
  constructor(name: string, setup: ProducerSetup, site: Site, client: Client, input = { groupId: name, partition: 0 }) {
    this.name = name;
    this.#input = input;
    this.#setup = setup;
    this.#site = site;
    this.#client = client;
    this.#dice = site.network.world.dice(name);
  }

  get #nowMs(): number {
    return this.#site.network.world.nowMs;
  }

  get #isV2(): boolean {
    return this.#setup.transactionVersion === 2;
  }

  /** One transaction on a few of the partitions, and the pause after it. */
  async transact(topics: readonly TopicLife[]): Promise<void> {
    const dice = this.#dice;
    if (this.#identity === null) await this.#init();
    const all = topics.flatMap((topic) =>
      Array.from({ length: topic.partitions }, (_, n) => ({ topic, partition: n })),
    );
    const number = this.transactions.length;
    const writes = dice
      .shuffled(all)
      .slice(0, dice.between(1, 3))
      .map(
        (place): Write => ({
          ...place,
          key: `key-${dice.below(4)}`,
          isTombstone: place.topic.name === "table" && number % 3 === 2,
          offset: null,
        }),
      );
    const never = { commitSentMs: Infinity, committedMs: Infinity, completedMs: Infinity };
    const transaction = {
      id: `${this.name}.${number}`,
      producer: this.name,
      number,
      writes,
      hasOffsets: false,
      ...never,
    };
    const previous = this.transactions.at(-1);
    this.transactions.push(transaction);
    try {
      if (!this.#isV2) await this.#addPartitions(writes);
      for (const write of writes) {
        await this.#produce(transaction, write);
        if (previous !== undefined) previous.completedMs = Math.min(previous.completedMs, this.#nowMs);
      }
      if (this.#setup.commitsOffsets) await this.#commitOffset(transaction);
      await this.#end(transaction, dice.chance(0.85));
    } catch (failure) {
      if (!(failure instanceof KafkaError)) throw failure;
      this.#identity = null; // as after the deletion of a topic; the next transaction aborts this one
    }
    if (this.#setup.pauseMs > 0) await this.#client.sleep(dice.exponential(this.#setup.pauseMs));
  }

  async #init(): Promise<void> {
    const request = { transactionalId: this.name, transactionTimeoutMs: 600_000, producerId: -1, producerEpoch: -1 };
    const { producerId, producerEpoch } = await this.#ask("transaction", async (to) => {
      const response = await this.#client.send(to, InitProducerId, {
        ...request,
        enable2Pc: false,
        keepPreparedTxn: false,
      });
      check(response);
      return response;
    });
    this.#identity = { producerId, producerEpoch };
    this.#sequences.clear();
  }

  get #fields(): { transactionalId: string; producerId: number; producerEpoch: number } {
    return { transactionalId: this.name, producerId: -1, producerEpoch: -1, ...this.#identity };
  }

  #addPartitions(writes: readonly Write[]): Promise<void> {
    const places = writes.map(({ topic, partition }) => ({ topic: topic.name, partition }));
    const request = {
      transactions: [],
      v3AndBelowTransactionalId: this.name,
      v3AndBelowProducerId: this.#fields.producerId,
      v3AndBelowProducerEpoch: this.#fields.producerEpoch,
      v3AndBelowTopics: byTopic(places, (name, own) => ({ name, partitions: own.map((each) => each.partition) })),
    };
    return this.#ask("transaction", async (to) => {
      const response = await this.#client.send(to, AddPartitionsToTxn, request, { versionMax: 3 });
      for (const { resultsByPartition } of response.resultsByTopicV3AndBelow) {
        for (const { partitionErrorCode } of resultsByPartition) check({ errorCode: partitionErrorCode });
      }
    });
  }

  async #produce({ id }: Transaction, write: Write): Promise<void> {
    const { topic, partition, key } = write;
    const place = `${topic.topicId} ${partition}`;
    const baseSequence = this.#sequences.get(place) ?? 0;
    const shiftMs = { now: 0, past: -5_000, future: 5_000, random: this.#dice.between(-300, 300) };
    const timestamp = this.#client.ports.clock.nowMs() + shiftMs[this.#setup.timestamps];
    const facts = { ...this.#fields, baseSequence, isTransactional: true };
    const records = buildBatch(
      [{ timestamp, key: bytesOf(key), value: write.isTombstone ? null : bytesOf(id) }],
      facts,
    );
    const topicData = [{ name: topic.name, topicId: ZERO_UUID, partitionData: [{ index: partition, records }] }];
    const request = { transactionalId: this.name, acks: -1, timeoutMs: 2_000, topicData };
    write.offset = await this.#retry(async () => {
      if (topic.deletedMs < Infinity) throw new KafkaError("INVALID_TOPIC_EXCEPTION");
      const leader = this.#site.leader(topic.name, partition)?.role.leader;
      if (leader === undefined) throw new KafkaError("LEADER_NOT_AVAILABLE");
      const response = await this.#client.send(leader, Produce, request, { versionMax: this.#isV2 ? 12 : 11 });
      const result = response.responses[0]?.partitionResponses[0] ?? { errorCode: -1, baseOffset: -1 };
      check(result);
      // The request names its topic, so it may have reached the successor.
      if (topic.deletedMs < Infinity) throw new KafkaError("INVALID_TOPIC_EXCEPTION");
      return result.baseOffset;
    });
    this.#sequences.set(place, baseSequence + 1);
  }

  async #commitOffset(transaction: Transaction): Promise<void> {
    const client = this.#client;
    const fields = { ...this.#fields, groupId: this.#input.groupId };
    if (!this.#isV2) {
      await this.#ask("transaction", async (to) => check(await client.send(to, AddOffsetsToTxn, fields)));
    }
    const offset = {
      partitionIndex: this.#input.partition,
      committedOffset: 0,
      committedLeaderEpoch: -1,
      committedMetadata: transaction.id,
    };
    const topics = [{ name: INPUT, topicId: ZERO_UUID, partitions: [offset] }];
    const request = { ...fields, generationIdOrMemberEpoch: -1, memberId: "", groupInstanceId: null, topics };
    await this.#ask("group", async (to) => {
      const response = await client.send(to, TxnOffsetCommit, request, { versionMax: this.#isV2 ? 5 : 3 });
      response.topics[0]?.partitions.forEach(check);
    });
    transaction.hasOffsets = true;
  }

  async #end(transaction: Transaction, committed: boolean): Promise<void> {
    const request = { ...this.#fields, committed };
    if (committed) transaction.commitSentMs = this.#nowMs;
    const { producerId, producerEpoch } = await this.#ask("transaction", async (to) => {
      const response = await this.#client.send(to, EndTxn, request, { versionMax: this.#isV2 ? 5 : 3 });
      check(response);
      return response;
    });
    if (committed) transaction.committedMs = this.#nowMs;
    if (!this.#isV2) return;
    this.#identity = { producerId, producerEpoch };
    this.#sequences.clear();
  }

  #ask<Result>(type: "transaction" | "group", send: (to: ClusterNode) => Promise<Result>): Promise<Result> {
    return this.#retry(async () => {
      const key = type === "group" ? this.#input.groupId : this.name;
      const coordinator = this.#coordinators.get(type) ?? (await this.#client.coordinator(type, key));
      this.#coordinators.delete(type);
      const result = await send(coordinator);
      this.#coordinators.set(type, coordinator);
      return result;
    });
  }

  #retry<Result>(attempt: () => Promise<Result>): Promise<Result> {
    const when = (failure: unknown): boolean => {
      const error = failure instanceof KafkaError ? failure.error : null;
      return error === "CONCURRENT_TRANSACTIONS" || (isRetriable(failure) && error !== "UNKNOWN_TOPIC_OR_PARTITION");
    };
    return this.#client.retry(attempt, { when });
  }
}
