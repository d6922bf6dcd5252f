/** The producer of an instance, and the commit of its output together with the offsets of its input. */

import { assert } from "../../../base/assert.ts";
import { messageOf } from "../../../base/message-of.ts";
import { partitionForKey } from "../../../protocol/partitioner.ts";
import type { NewRecord } from "../../../protocol/records/builder.ts";
import type { TopicPartition } from "../../client/admin/topics.ts";
import type { Client } from "../../client/client.ts";
import { commit, commitInTransaction } from "../../client/consumer/committed-offsets.ts";
import { isError } from "../../client/consumer/membership.ts";
import type { CoordinatorConnection } from "../../client/coordinator-connection.ts";
import { isContentError } from "../../client/producer/partition-queue.ts";
import { contentBytes, Producer } from "../../client/producer/producer.ts";
import type { DeliveryCallback } from "../../client/producer/producer-batch.ts";
import { producerSettings } from "../../client/producer/settings.ts";
import { StreamsError } from "../errors.ts";
import type { StreamsPorts } from "../ports.ts";
import type { Settings } from "../settings.ts";
import { copyHeader } from "../state/state-store.ts";
import { changelogLost } from "./changelog-watch.ts";
import { connect, isRecoverable } from "./connection.ts";
import { TopicRules } from "./topic-rules.ts";

export interface TaskOffset extends TopicPartition {
  readonly offset: number;
  readonly leaderEpoch: number;
  readonly topicId: string | undefined;
  readonly metadata: string;
}

export interface Committer {
  readonly coordinator: CoordinatorConnection;
  readonly groupId: string;
  readonly instanceId: string | null;
  readonly memberId: string;
  /** @throws as `requireTasks` */
  readonly epoch: number;
  /** @throws KafkaError if the member has lost its tasks since it did the work */
  requireTasks(): void;
}

const HELD_BYTES_MAX = 16 << 20;
/** About what the objects of a held record take. */
const HELD_RECORD_BYTES = 400;

type Send = readonly [topic: string, record: NewRecord, callback: DeliveryCallback, partition: number | undefined];

const survivesRejections = ({ failures }: Settings): boolean =>
  failures.continuesAfter.process || failures.deadLetterTopic !== null;

export class Writer {
  /** The buffer is full: await `waitForSpace` before more input is processed. */
  isFull = false;
  /** Records were sent since the last commit. */
  hasSent = false;
  /** The broker has rejected a record for its content since the last commit. */
  hasRejections = false;
  /** Their handlers, which must not run inside the producer. */
  readonly #rejections: (() => void)[] = [];
  readonly #client: Client;
  readonly #producer: Producer;
  readonly #callbacks = new Map<string, DeliveryCallback>();
  /** By "topic-partition" of a changelog: the offset after the last acknowledged record, and after the last committed one. */
  readonly #changelogEnds = new Map<string, { offset: number; committed: number }>();
  #failure: unknown = null;
  /** Output that is sent only at the commit, so that no transaction is open while asynchronous calls are awaited. */
  readonly #held: Send[] | null;
  #heldBytes = 0;
  #needsFlush = false;
  /** By topic. Null if any failure stops the application, which the broker's rejection does too. */
  readonly #rules: Map<string, TopicRules | null> | null;

  /** With exactly_once_v2 this fences an earlier producer of the same instance, and aborts its transaction. */
  static async open(
    settings: Settings,
    ports: StreamsPorts,
    processId: string,
    holdsOutput: boolean,
    warn: (message: string) => void,
    signal: AbortSignal,
  ): Promise<Writer> {
    const id = ["transactional.id", `${settings.applicationId}-${processId}-1`] as const;
    const client = await connect(
      settings.isExactlyOnce ? settings.producer.with([id]) : settings.producer,
      warn,
      ports,
    );
    const close = (): void => client.close();
    signal.addEventListener("abort", close);
    try {
      signal.throwIfAborted();
      const own = { ...producerSettings(client.properties), isolatesRejections: survivesRejections(settings) };
      return new Writer(client, await Producer.create(client, warn, own), holdsOutput, settings);
    } catch (failure) {
      client.close();
      throw failure;
    } finally {
      signal.removeEventListener("abort", close);
    }
  }

  private constructor(client: Client, producer: Producer, holdsOutput: boolean, settings: Settings) {
    this.#rules = survivesRejections(settings) ? new Map() : null;
    this.#client = client;
    this.#producer = producer;
    this.#held = holdsOutput ? [] : null;
  }

  get needsCommit(): boolean {
    return this.#heldBytes >= HELD_BYTES_MAX;
  }

  /** A broker would create a missing internal topic with its own partition count and cleanup policy. */
  neverCreate(topics: readonly string[]): void {
    for (const topic of topics) this.#producer.metadata.neverCreated.add(topic);
  }

  /** Before anything is sent to these topics. */
  async prepare(topics: readonly string[]): Promise<void> {
    for (const topic of topics.filter((each) => !this.#callbacks.has(each))) {
      await this.#producer.prepare(topic).catch((failure) => {
        if (!isError(failure, "UNKNOWN_TOPIC_OR_PARTITION")) throw failure;
        throw new StreamsError(messageOf(failure), { cause: failure });
      });
      this.#rules?.set(topic, await TopicRules.read(this.#client, topic));
      this.#callbacks.set(topic, (error) => {
        if (error !== null) this.#failed(topic, error);
      });
    }
  }

  /** An operator may have changed a topic. Until that can be read, the former settings apply. */
  refreshRules(): void {
    for (const [topic, rules] of this.#rules ?? []) {
      if (rules === null) continue;
      TopicRules.read(this.#client, topic).then(
        (current) => this.#rules?.set(topic, current),
        () => {},
      );
    }
  }

  /** Why the topic would reject a record of this time; null if it would not. */
  timeProblemOf(topic: string, timestamp: number): string | null {
    return this.#rules?.get(topic)?.timeProblemOf(timestamp, this.#client.ports.clock.nowMs()) ?? null;
  }

  /** @throws if the row is too large for the changelog */
  checkRow(topic: string, key: Uint8Array, value: Uint8Array | null): void {
    const problem =
      this.#producer.sizeError(key.length + (value?.length ?? 0))?.message ??
      this.#rules?.get(topic)?.rowProblemOf(key, value, this.#producer.settings.batch);
    if (problem) throw new Error(`Cannot write to ${topic}: ${problem}`);
  }

  /** If the broker rejects the record for its content, `onRejected` is called before the next commit. */
  send(
    topic: string,
    record: NewRecord,
    keyOrPartition: Uint8Array | number | null,
    onRejected?: (cause: Error) => void,
  ): void {
    const partition =
      keyOrPartition instanceof Uint8Array
        ? partitionForKey(keyOrPartition, this.#producer.partitionCount(topic))
        : (keyOrPartition ?? undefined);
    const callback = this.#callbacks.get(topic);
    assert(
      callback !== undefined,
      "a topic is prepared before its first record, so that a failed write stops the commit",
    );
    this.#send(topic, record, onRejected === undefined ? callback : this.#rejectable(topic, onRejected), partition);
  }

  changelog(topic: string, partition: number): (record: NewRecord) => void {
    const end = { offset: -1, committed: -1 };
    this.#changelogEnds.set(`${topic}-${partition}`, end);
    const callback: DeliveryCallback = (error, _partition, offset) => {
      if (error !== null) this.#failed(topic, error);
      else if (offset >= 0 && offset < end.committed) this.#failure ??= changelogLost(topic);
      else if (offset >= end.offset) end.offset = offset + 1;
    };
    return (record) => this.#send(topic, record, callback, partition);
  }

  /** A record that gets a lower offset shows that the topic was created again. Nothing is committed after that. */
  restoredTo(topic: string, partition: number, offset: number): void {
    const end = this.#changelogEnds.get(`${topic}-${partition}`);
    assert(end !== undefined, "a task opens its changelogs before it restores them");
    end.committed = offset;
  }

  /** -1 if nothing has been acknowledged since `changelog` was called. */
  changelogEnd(topic: string, partition: number): number {
    return this.#changelogEnds.get(`${topic}-${partition}`)?.offset ?? -1;
  }

  async waitForSpace(): Promise<void> {
    await this.#producer.waitForSpace();
    this.isFull = false;
  }

  /** Handles the records that the broker has rejected. @throws the first other failure of a record */
  check(): void {
    if (this.#failure !== null) throw this.#failure;
    for (const handle of this.#rejections.splice(0)) handle();
  }

  /** The offsets are committed only after every record so far has been acknowledged. */
  async commit(member: Committer, offsets: readonly TaskOffset[]): Promise<void> {
    const isTransactional = this.#producer.settings.transactionalId !== null;
    // A rejection during one flush adds a dead letter for the next.
    do await this.#flush();
    while (this.#needsFlush);
    try {
      const attempt = (): Promise<unknown> =>
        isTransactional
          ? commitInTransaction(this.#producer.transaction, member.coordinator, member, offsets)
          : commit(member.coordinator, member, member, offsets, this.#client.apiTimeoutMs);
      // The member's epoch may have risen while the request was on its way, or a classic group is between two epochs.
      const when = (failure: unknown): boolean =>
        isError(failure, "ILLEGAL_GENERATION", "STALE_MEMBER_EPOCH", "REBALANCE_IN_PROGRESS");
      await this.#client.retry(attempt, { when });
    } catch (failure) {
      // The epoch is read when a request is encoded, and the connection reports a throw there as an encoding error.
      member.requireTasks();
      throw failure;
    }
    if (isTransactional) await this.#producer.transaction.end(true);
    for (const end of this.#changelogEnds.values()) end.committed = Math.max(end.committed, end.offset);
    this.hasSent = false;
    this.hasRejections = false;
  }

  /** So that readers need not wait for the transaction to time out. */
  async abort(): Promise<void> {
    if (this.#producer.settings.transactionalId !== null) await this.#producer.endTransaction(() => false);
  }

  close(): void {
    this.#client.close();
  }

  async #flush(): Promise<void> {
    this.#needsFlush = false;
    this.#heldBytes = 0;
    for (const send of this.#held?.splice(0) ?? []) {
      if (!this.#producer.send(...send)) await this.#producer.waitForSpace();
      this.check();
    }
    await this.#producer.flush();
    this.check();
  }

  #rejectable(topic: string, onRejected: (cause: Error) => void): DeliveryCallback {
    return (cause) => {
      if (cause === null) return;
      if (!isContentError(cause)) return this.#failed(topic, cause);
      this.hasRejections = true;
      this.#rejections.push(() => onRejected(new Error(`Cannot write to ${topic}: ${cause.message}`, { cause })));
    };
  }

  #send(topic: string, record: NewRecord, callback: DeliveryCallback, partition: number | undefined): void {
    // A record that is too large fails while its input is still known.
    const bytes = contentBytes(record);
    const error = this.#producer.sizeError(bytes);
    if (error !== null) throw new Error(`Cannot write to ${topic}: ${error.message}`, { cause: error });
    const problem = this.#rules
      ?.get(topic)
      ?.problemOf(record.key !== null, bytes, record.timestamp, this.#client.ports.clock.nowMs());
    if (problem) throw new Error(`Cannot write to ${topic}: ${problem}`);
    this.hasSent = true;
    this.#needsFlush = true;
    if (this.#held === null) {
      if (!this.#producer.send(topic, record, callback, partition)) this.isFull = true;
      return;
    }
    const { timestamp, key, value, headers = [] } = record;
    const copy = { timestamp, key: key && new Uint8Array(key), value: value && new Uint8Array(value) };
    this.#held.push([topic, { ...copy, headers: headers.map(copyHeader) }, callback, partition]);
    this.#heldBytes += bytes + HELD_RECORD_BYTES;
  }

  #failed(topic: string, error: Error): void {
    this.#failure ??= isRecoverable(error)
      ? error
      : new StreamsError(`Cannot write to ${topic}: ${error.message}`, { cause: error });
  }
}
