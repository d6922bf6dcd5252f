/** The transactions of a public producer, one after the other. */

import type { Client } from "../../client.ts";
import { commitInTransaction } from "../../consumer/committed-offsets.ts";
import { isError } from "../../consumer/membership.ts";
import { CoordinatorConnection } from "../../coordinator-connection.ts";
import { isMissingTopic, missingPartitionError } from "../../errors.ts";
import type { Producer } from "../../producer/producer.ts";
import { partitionName } from "../../topic-partitions.ts";
import type { Connection } from "../connection.ts";
import type { CompressionTypes } from "../constants.ts";
import { KafkaJSNonRetriableError } from "../errors.ts";
import type { LocalMembers } from "../local-members.ts";
import { checkTopicPartition, expect, is, parseOffset } from "../options.ts";
import { translate } from "../translate-errors.ts";
import type { Transaction } from "../types/producer.ts";
import type { SendQueue } from "./send-queue.ts";
import { createSender } from "./sender.ts";

export interface TransactionsOptions {
  readonly connection: Connection;
  readonly client: Client;
  readonly compression: CompressionTypes;
  readonly members: LocalMembers;
  /** Takes the transactional id, which fences the producer that had it. */
  open(): Promise<Producer>;
  queueOf(producer: Producer): SendQueue;
  /** `flush` and `disconnect` wait for it. */
  track<Result>(work: Promise<Result>): Promise<Result>;
}

/** How long offsets are sent again while the member's generation is out of date, but it still has the partitions. */
const STALE_GENERATION_TIMEOUT_MS = 5_000;

export class Transactions {
  readonly #options: TransactionsOptions;
  readonly #groupCoordinators = new Map<string, CoordinatorConnection>();
  #queue: SendQueue | null = null;
  #clusterId: string | null = null;
  #isOpen = false;
  /** The first failure in this epoch. The producer's sequences, or the coordinator's state, are unknown after it. */
  #failure: { readonly cause: unknown } | null = null;

  constructor(options: TransactionsOptions) {
    this.#options = options;
  }

  async begin(): Promise<Transaction> {
    if (this.#isOpen)
      throw new KafkaJSNonRetriableError("This producer has an open transaction; commit or abort it first.");
    this.#isOpen = true;
    try {
      const { client, open, queueOf } = this.#options;
      // The producer id of another cluster means nothing here.
      if (client.clusterId !== this.#clusterId) this.#queue = null;
      this.#clusterId = client.clusterId;
      // `renew` fails for a producer that was fenced, which must not take the transactional id back.
      if (this.#queue === null) this.#queue = queueOf(await open());
      else if (this.#failure !== null || this.#queue.producer.transaction.hasUnansweredOffsets)
        this.#queue = queueOf(await this.#queue.producer.renew(this.#failure?.cause));
      this.#failure = null;
      return this.#transaction(this.#queue);
    } catch (failure) {
      this.#isOpen = false;
      throw this.#options.connection.explainRetried(failure);
    }
  }

  #transaction(queue: SendQueue): Transaction {
    const { connection, compression, track } = this.#options;
    const running = new Set<Promise<unknown>>();
    let state: "open" | "ending" | "failedToCommit" | "ended" = "open";
    const requireOpen = (): void => {
      if (state !== "open") throw new KafkaJSNonRetriableError("The transaction has ended.");
    };
    const step = <Result>(work: Promise<Result>): Promise<Result> => {
      const explained = work.catch((cause: unknown) => {
        this.#failure ??= { cause };
        throw connection.explainRetried(cause);
      });
      const forget = (): boolean => running.delete(explained);
      running.add(explained);
      explained.then(forget, forget);
      return track(explained);
    };
    const end = async (isCommit: boolean): Promise<void> => {
      if (isCommit || state !== "failedToCommit") requireOpen();
      state = "ending";
      await Promise.allSettled(running);
      if (isCommit && this.#failure !== null) {
        state = "failedToCommit";
        const cause = connection.explainRetried(this.#failure.cause);
        throw new KafkaJSNonRetriableError(`The transaction cannot commit, and must be aborted: ${cause.message}`, {
          cause,
        });
      }
      try {
        await step(queue.producer.endTransaction(() => isCommit));
        state = "ended";
      } catch (failure) {
        state = isCommit ? "failedToCommit" : "ended";
        throw failure;
      } finally {
        if (state === "ended") this.#isOpen = false;
      }
    };
    const isActive = (): boolean => state === "open" || state === "failedToCommit";
    return {
      ...createSender({
        connection,
        compression,
        needsAllAcks: true,
        isTransactional: true,
        hasOwnPartitioner: queue.hasOwnPartitioner,
        deliver: (send) => {
          requireOpen();
          return step(queue.send(send));
        },
      }),
      sendOffsets: async (offsets) => {
        requireOpen();
        await step(this.#sendOffsets(queue.producer, offsets));
      },
      commit: () => end(true),
      abort: () => end(false),
      isActive,
      [Symbol.asyncDispose]: async () => (isActive() ? end(false) : undefined),
    };
  }

  /** With the member and generation of a consumer in this process, the coordinator can fence it (KIP-447). */
  async #sendOffsets(
    producer: Producer,
    { consumer, consumerGroupId, topics }: Parameters<Transaction["sendOffsets"]>[0],
  ): Promise<void> {
    const { client, members } = this.#options;
    const offsets = expect("topics", topics, is.array).flatMap(({ topic, partitions }) =>
      expect("partitions", partitions, is.array).map(({ partition, offset }) =>
        checkTopicPartition({ topic, partition, offset: parseOffset(offset) }),
      ),
    );
    const local =
      consumer === undefined
        ? members.find(client.clusterId, expect("consumerGroupId", consumerGroupId, is.name), offsets)
        : members.of(consumer, consumerGroupId);
    const groupId = local?.groupId ?? (consumerGroupId as string);
    const { member, positions } = local?.claim(offsets) ?? {
      member: { groupId, instanceId: null, memberId: "", epoch: -1 },
      positions: offsets.map((each) => ({ ...each, leaderEpoch: -1 })),
    };
    const coordinator = this.#groupCoordinators.getOrInsertComputed(
      groupId,
      () => new CoordinatorConnection(client, "group", groupId),
    );
    await client
      .retry(() => commitInTransaction(producer.transaction, coordinator, member, positions), {
        timeoutMs: STALE_GENERATION_TIMEOUT_MS,
        when: (failure) => local !== null && isError(failure, "ILLEGAL_GENERATION", "STALE_MEMBER_EPOCH"),
      })
      .catch((failure: unknown) => {
        if (isMissingTopic(failure)) throw missingPartitionError(offsets.map(partitionName));
        // In the public form, because the client layer would take this code for an outage.
        throw isError(failure, "UNKNOWN_TOPIC_ID") ? translate(failure) : failure;
      });
  }
}
