/** One fetched batch on its way through `eachMessage` or `eachBatch`. */
import type { Clock } from "../../../../base/ports.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import type { ConsumerRecord } from "../../requests/fetched-records.ts";
import { checkTopicPartition, parseOffset } from "../options.ts";
import { processTracer } from "../tracing.ts";
import { protocolError } from "../translate-errors.ts";
import type { Offsets } from "../types/config.ts";
import type { ConsumerRunConfig, EachMessagePayload, IBatchProcessEvent } from "../types/consumer.ts";
import { nestedOffsets } from "./committer.ts";
import { consumerEvents } from "./events.ts";
import { Cancellation, callHandler } from "./handler-call.ts";
import type { HandlerHost, RunningHandler } from "./handlers.ts";
import { FetchedBatch } from "./messages.ts";
import type { OwnedPartition } from "./owned-partition.ts";
import type { RetryTopics } from "./retry-topics.ts";

/** Ends a batch without a failure, and leaves the current message unprocessed. */
export const INTERRUPTED = Symbol("interrupted");

export class BatchRun implements RunningHandler {
  readonly owned: OwnedPartition;
  progressMs = Infinity;
  /** With `handlerTimeout`, each call of `eachMessage` has its own. Otherwise they share one. */
  cancellation = new Cancellation();
  /** The batch has ended at a message of a retry topic, which is due after this time. */
  dueInMs: number | null = null;
  readonly #host: HandlerHost;
  /** With retry topics: the record of each message, which the handler cannot change. */
  readonly #records: ConsumerRecord[] | null;
  readonly #clock: Clock;
  readonly #batch: FetchedBatch;
  readonly #seekCount: number;
  readonly #startOffset: number;
  readonly #endOffset: number;
  /** Of the last message, which a handler may remove from the array. */
  readonly #lastOffset: number;
  /** The first offset that is not processed. */
  #nextOffset: number;
  #hasEnded = false;
  /** The handler was told to stop early, so its return does not mean that it has processed everything. */
  #wasToldToStop = false;
  #rebalanceError: Error | null = null;

  /** Takes the partition's buffered records. @throws KafkaError if they are corrupt */
  constructor(host: HandlerHost, owned: OwnedPartition) {
    this.#host = host;
    this.owned = owned;
    this.#clock = host.connection.ports.clock;
    this.#seekCount = owned.seekCount;
    this.#startOffset = this.#nextOffset = owned.feed.offset;
    this.#records = host.retryTopics === null ? null : [];
    this.#batch = new FetchedBatch(owned.feed, this.#records);
    this.#endOffset = owned.feed.offset;
    this.#lastOffset = Number(this.#batch.messages.at(-1)?.offset ?? -1);
    owned.beginDelivery(this.#startOffset);
  }

  get hasProgressed(): boolean {
    return this.#nextOffset > this.#startOffset;
  }

  get offset(): number {
    return this.#nextOffset;
  }

  /** What is not processed afterwards is fetched again. Rejects with the handler's failure. */
  async run(): Promise<void> {
    const { connection, config } = this.#host;
    const startMs = this.#clock.ticksMs();
    const batchSize = this.#batch.messages.length;
    try {
      await this.#host.turns.turnIfDue(startMs);
      this.#progressed();
      connection.events.emit(consumerEvents.START_BATCH_PROCESS, () => this.#payload(batchSize));
      if (batchSize === 0) this.#resolve(this.#endOffset - 1);
      else if (config.eachMessage) await this.#eachMessage(config.eachMessage);
      else if (config.eachBatch) await this.#eachBatch(config.eachBatch);
      connection.events.emit(consumerEvents.END_BATCH_PROCESS, () => ({
        ...this.#payload(batchSize),
        duration: Math.round(this.#clock.ticksMs() - startMs),
      }));
    } catch (failure) {
      if (failure !== INTERRUPTED && (this.#rebalanceError === null || failure !== this.#rebalanceError)) throw failure;
    } finally {
      this.#hasEnded = true;
      this.owned.backgroundCommitLimit = Infinity;
      if (!this.#wasSought && this.#nextOffset !== this.#endOffset) this.owned.feed.rewind(this.#nextOffset);
    }
  }

  get #wasSought(): boolean {
    return this.owned.seekCount !== this.#seekCount;
  }

  #mayGoOn(nowMs: number): boolean {
    const owned = this.owned;
    return (
      this.#host.isRunning &&
      nowMs < this.#host.sessionEndMs &&
      !owned.isRevoked &&
      !owned.feed.isPaused &&
      !this.#wasSought
    );
  }

  async #eachMessage(handler: NonNullable<ConsumerRunConfig["eachMessage"]>): Promise<void> {
    const { committer, config, turns, retryTopics } = this.#host;
    const { topic, partition, messages } = this.#batch;
    const heartbeat = async (): Promise<void> => void (await turns.turnIfDue(this.#progressed()));
    const pause = (): (() => void) => this.#pause();
    const hasTimeout = config.handlerTimeout !== undefined;
    const isPlain = !hasTimeout && !processTracer.isOn;
    let { signal } = this.cancellation;
    let index = 0;
    for (const message of messages) {
      let nowMs = this.#clock.ticksMs();
      const wait = committer.isAutomatic && committer.isDue(nowMs) ? committer.commitResolved() : null;
      const turn = turns.turnIfDue(nowMs);
      if (wait !== null || turn !== null) {
        this.progressMs = Infinity;
        await Promise.all([wait, turn]);
        nowMs = this.#clock.ticksMs();
      }
      if (!this.#mayGoOn(nowMs)) return;
      this.progressMs = nowMs;
      const offset = Number(message.offset);
      if (hasTimeout) {
        this.cancellation = new Cancellation();
        signal = this.cancellation.signal;
      }
      const payload = { topic, partition, message, heartbeat, pause, signal };
      if (retryTopics === null) {
        const handled = isPlain ? handler(payload) : callHandler(this.#host, this, [message], () => handler(payload));
        if (handled !== undefined) await handled;
      } else if (!(await this.#withRetryTopics(handler, payload, index++))) return;
      this.cancellation.throwIfCutOff();
      this.#resolve(offset);
    }
  }

  /** False if the message is not due yet. */
  async #withRetryTopics(
    handler: NonNullable<ConsumerRunConfig["eachMessage"]>,
    payload: EachMessagePayload,
    index: number,
  ): Promise<boolean> {
    const retryTopics = this.#host.retryTopics as RetryTopics;
    const record = this.#records?.[index] as ConsumerRecord;
    this.dueInMs = retryTopics.dueInMs(record);
    if (this.dueInMs !== null) return false;
    await retryTopics.handle(record, payload, () =>
      callHandler(this.#host, this, [payload.message], () => handler(payload)),
    );
    return true;
  }

  #progressed(): number {
    this.progressMs = this.#clock.ticksMs();
    return this.progressMs;
  }

  async #eachBatch(handler: NonNullable<ConsumerRunConfig["eachBatch"]>): Promise<void> {
    const { committer, config, connection } = this.#host;
    if (!this.#mayGoOn(this.#clock.ticksMs())) return;
    const tell = (shouldStop: boolean): boolean => {
      this.#wasToldToStop ||= shouldStop;
      return shouldStop;
    };
    const handle = (): Promise<void> | void =>
      handler({
        batch: this.#batch,
        signal: this.cancellation.signal,
        resolveOffset: (offset) => this.#resolveByHandler(parseOffset(offset, -1)),
        heartbeat: () => this.#heartbeat(),
        pause: () => this.#pause(),
        commitOffsetsIfNecessary: (offsets) =>
          this.#commitIfNecessary(offsets).catch((failure: unknown) => {
            throw connection.explainRetried(failure);
          }),
        uncommittedOffsets: () => nestedOffsets(committer.uncommitted()),
        isRunning: () => !tell(!this.#host.isRunning),
        isStale: () => tell(this.#wasSought || this.owned.isRevoked || this.cancellation.reason !== null),
      });
    this.owned.backgroundCommitLimit = this.owned.resolved;
    await callHandler(this.#host, this, this.#batch.messages, handle);
    this.cancellation.throwIfCutOff();
    if ((config.eachBatchAutoResolve ?? true) && !this.#wasToldToStop) this.#resolve(this.#lastOffset);
  }

  /** It throws while a rebalance waits, so that a long batch need not hold the group up. */
  async #heartbeat(): Promise<void> {
    await this.#host.turns.turnIfDue(this.#progressed());
    if (this.cancellation.reason !== null) throw this.cancellation.reason;
    if (!this.owned.isRevoked || this.#hasEnded) return;
    this.#wasToldToStop = true;
    this.#rebalanceError ??= protocolError(new KafkaError("REBALANCE_IN_PROGRESS"));
    throw this.#rebalanceError;
  }

  async #commitIfNecessary(offsets: Offsets | undefined): Promise<void> {
    const { committer } = this.#host;
    // The partition may have moved on without this handler, so its offsets could take the group back.
    if (this.cancellation.reason !== null) throw this.cancellation.reason;
    const given = offsets?.topics.flatMap(({ topic, partitions }) =>
      partitions.map(({ partition, offset }) => checkTopicPartition({ topic, partition, offset: parseOffset(offset) })),
    );
    if (given !== undefined) await committer.commitGiven(given);
    else if (committer.isDue(this.#clock.ticksMs())) await committer.commitUncommitted();
  }

  /** A handler that collects messages may resolve them after it has returned. */
  #resolveByHandler(offset: number): void {
    if (this.cancellation.reason !== null) return;
    this.#progressed();
    if (!this.#hasEnded) this.#resolve(offset);
    else if (offset >= this.owned.resolved && !this.#wasSought) {
      this.#resolve(offset);
      if (this.owned.handling === null && this.#nextOffset > this.owned.feed.offset)
        this.owned.feed.rewind(this.#nextOffset);
    }
  }

  #resolve(offset: number): void {
    if (this.#wasSought) return;
    const nextOffset = offset === this.#lastOffset ? this.#endOffset : offset + 1;
    this.#host.committer.resolvedCount += Math.max(0, nextOffset - this.#nextOffset);
    this.#nextOffset = nextOffset;
    if (this.#host.config.eachMessage) this.owned.advance(nextOffset);
    else this.owned.resolve(nextOffset);
  }

  #pause(): () => void {
    this.#host.setPaused(this.owned, true);
    return () => this.#host.setPaused(this.owned, false);
  }

  #payload(batchSize: number): IBatchProcessEvent {
    const batch = this.#batch;
    const { topic, partition, highWatermark } = batch;
    return {
      topic,
      partition,
      highWatermark,
      offsetLag: batch.offsetLag(),
      offsetLagLow: batch.offsetLagLow(),
      batchSize,
      firstOffset: batch.firstOffset() ?? batch.fetchedOffset,
      lastOffset: batch.lastOffset(),
    };
  }
}
