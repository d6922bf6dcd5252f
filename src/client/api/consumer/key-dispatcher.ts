/**
 * Runs many `eachMessage` handlers at once, also within a partition, and in order for each key. A partition has a
 * bounded window of messages, which begins at its oldest unfinished one. Only offsets below the window are committed.
 */
import { type Keyed, KeyedQueue } from "../../consumer/keyed-queue.ts";
import type { PartitionFeed } from "../../consumer/partition-feed.ts";
import type { ConsumerRecord } from "../../requests/fetched-records.ts";
import { partitionName } from "../../topic-partitions.ts";
import { asBuffer } from "../bytes.ts";
import type { ConsumerRunConfig, EachMessagePayload } from "../types/consumer.ts";
import { Cancellation, callHandler } from "./handler-call.ts";
import { type Attempts, type Dispatcher, type HandlerHost, handlerFailed, readFailed } from "./handlers.ts";
import { messageOf } from "./messages.ts";
import type { OwnedPartition } from "./owned-partition.ts";

/** Of one partition's window. A larger `concurrency` raises the number. */
const WINDOW_MESSAGES = 1_000;
const WINDOW_MESSAGES_PER_HANDLER = 4;
/**
 * The default of `bufferMemory`, for fetched batches and the keys and values of unfinished messages. Any window may
 * grow while all together hold less than half of it. The other half is divided equally, so that a partition whose
 * handlers hang cannot starve the others: with 32 MiB and 16 partitions, each can always have 1 MiB.
 */
const BUFFER_MEMORY_BYTES = 32 << 20;
/**
 * Before it gives a partition up, the consumer handles the waiting messages that finished ones have overtaken, because
 * those would otherwise be delivered again. It begins none after this time.
 */
const CATCH_UP_MS = 5_000;

interface Call extends Keyed, Attempts {
  readonly owned: OwnedPartition;
  readonly offset: number;
  readonly sizeBytes: number;
  /** Null once it is finished, so that it keeps no fetch response in memory. */
  record: ConsumerRecord | null;
  progressMs: number;
  /** Of its current attempt. */
  cancellation: Cancellation;
}

/**
 * `signal` is created on demand, and is an own property so that `{ ...payload }` has it. All payloads share its getter:
 * one in an object literal makes each payload a slow object in V8, which doubles the CPU time for a message.
 */
class Payload implements EachMessagePayload {
  static readonly #signal = {
    enumerable: true,
    get(this: Payload): AbortSignal {
      return this.#cancellation.signal;
    },
  };
  readonly topic: string;
  readonly partition: number;
  readonly message: EachMessagePayload["message"];
  readonly heartbeat: EachMessagePayload["heartbeat"];
  readonly pause: EachMessagePayload["pause"];
  declare readonly signal: AbortSignal;
  readonly #cancellation: Cancellation;

  constructor(host: HandlerHost, call: Call, record: ConsumerRecord) {
    this.topic = record.topic;
    this.partition = record.partition;
    this.message = messageOf(record);
    this.heartbeat = async () => {
      call.progressMs = host.client.ports.clock.ticksMs();
    };
    this.pause = () => {
      host.setPaused(call.owned, true);
      return () => host.setPaused(call.owned, false);
    };
    this.#cancellation = call.cancellation;
    Object.defineProperty(this, "signal", Payload.#signal);
  }
}

/**
 * For a message that may wait long. A record is a view of its fetch response, so 50 waiting messages of 20 KB, each
 * from another response of 10 MB, would keep 500 MB in memory.
 */
function copyOf(record: ConsumerRecord): ConsumerRecord {
  const copy = (bytes: Uint8Array | null): Uint8Array | null => bytes && new Uint8Array(bytes);
  const headers = record.headers.map(({ key, value }) => ({ key, value: copy(value) }));
  return { ...record, key: copy(record.key), value: copy(record.value), headers };
}

class Window {
  readonly owned: OwnedPartition;
  readonly queue = new KeyedQueue<Call>();
  readonly closed = Promise.withResolvers<void>();
  /** The offset to go back to if the rest of the window is given up. */
  startOffset: number;
  /** The feed's position after the last message that was taken. */
  end: PartitionFeed["position"];
  sizeBytes = 0;
  addedCount = 0;
  /** The messages before this sequence came in earlier fetch responses than the next one. */
  responseSequence = 0;
  runningCount = 0;
  highestStarted = -1;
  /** Its next message is from a retry topic, and not due yet. */
  isWaiting = false;
  catchUpEndMs: number | null = null;
  readonly #seekCount: number;

  constructor(owned: OwnedPartition) {
    this.owned = owned;
    this.startOffset = owned.feed.offset;
    this.end = owned.feed.position;
    this.#seekCount = owned.seekCount;
  }

  get wasSought(): boolean {
    return this.owned.seekCount !== this.#seekCount;
  }
}

export class KeyDispatcher implements Dispatcher {
  readonly running = new Set<Call>();
  readonly #host: HandlerHost;
  readonly #concurrency: number;
  readonly #messagesMax: number;
  readonly #bytesMax: number;
  /** Of the unfinished messages of all windows. */
  #windowBytes = 0;
  /** A window that has started a handler moves to the end, so that the partitions take turns. */
  readonly #windows = new Map<OwnedPartition, Window>();
  #isAdvanceScheduled = false;

  constructor(host: HandlerHost, concurrency: number) {
    this.#host = host;
    this.#concurrency = concurrency;
    this.#messagesMax = Math.max(WINDOW_MESSAGES, WINDOW_MESSAGES_PER_HANDLER * concurrency);
    this.#bytesMax = host.config.bufferMemory ?? BUFFER_MEMORY_BYTES;
  }

  advance(): void {
    const host = this.#host;
    const nowMs = host.client.ports.clock.ticksMs();
    const isActive = host.isRunning && nowMs < host.sessionEndMs;
    for (const window of this.#windows.values()) this.#closeIfIdle(window, nowMs);
    try {
      if (isActive) for (const owned of host.owned.values()) this.#fill(owned, nowMs);
    } catch (failure) {
      readFailed(host, failure);
    }
    this.#startCalls();
    if (isActive) this.#fetch();
  }

  /** Beyond the limit only for idle handlers: all that is held may be waiting, for a retry or for a hanging key. */
  #fetch(): void {
    const { loop, owned } = this.#host;
    const isFull = this.#windowBytes + loop.bufferedBytes >= this.#bytesMax;
    if (isFull && this.running.size >= this.#concurrency) return;
    loop.fetch(true, (feed) => {
      const window = this.#windows.get(owned.get(partitionName(feed)) as OwnedPartition);
      return window === undefined || this.#hasRoom(window);
    });
  }

  /** The last record batch that a window takes may exceed its room. */
  #hasRoom({ sizeBytes }: Window): boolean {
    const halfBytes = this.#bytesMax / 2;
    return this.#windowBytes < halfBytes || sizeBytes < halfBytes / this.#host.owned.size;
  }

  #advanceSoon(): void {
    if (this.#isAdvanceScheduled) return;
    this.#isAdvanceScheduled = true;
    this.#host.client.ports.clock.turnEnd(() => {
      this.#isAdvanceScheduled = false;
      this.advance();
    });
  }

  /** @throws KafkaError for a corrupt batch, once the messages before it are processed */
  #fill(owned: OwnedPartition, nowMs: number): void {
    const { feed } = owned;
    if (feed.buffered === null || feed.isPaused || !owned.isReadable) return;
    const window = this.#windows.get(owned) ?? this.#open(owned, nowMs);
    const { items } = window.queue;
    // After a seek or a truncation, the next messages may have the offsets of those in the window. They wait for it.
    while (feed.position === window.end && feed.buffered !== null) {
      if (items.length >= this.#messagesMax || !this.#hasRoom(window)) return;
      try {
        for (const record of feed.read(this.#messagesMax - items.length)) this.#add(window, record);
        window.end = feed.position;
        if (feed.buffered === null) window.responseSequence = window.addedCount;
      } catch (failure) {
        if (items.length === 0) throw failure;
        feed.seek(feed.position);
      }
    }
    // It may have got only transaction markers.
    this.#closeIfIdle(window, nowMs);
  }

  #open(owned: OwnedPartition, nowMs: number): Window {
    const window = new Window(owned);
    owned.beginDelivery(window.startOffset);
    owned.handling = window.closed.promise;
    owned.handlingSinceMs = nowMs;
    this.#windows.set(owned, window);
    return window;
  }

  #add(window: Window, record: ConsumerRecord): void {
    const key = record.key === null ? null : asBuffer(record.key).toString("latin1");
    const sizeBytes = (record.key?.length ?? 0) + (record.value?.length ?? 0);
    window.sizeBytes += sizeBytes;
    this.#windowBytes += sizeBytes;
    const oldestOfKey = window.queue.unfinished(key)[0]?.sequence ?? Infinity;
    const isHeldUp = oldestOfKey < window.responseSequence && oldestOfKey <= window.highestStarted;
    const isDue = (this.#host.retryTopics?.dueInMs(record) ?? null) === null;
    window.queue.add({
      key,
      sequence: window.addedCount++,
      isDone: false,
      owned: window.owned,
      offset: record.offset,
      sizeBytes,
      record: isHeldUp || !isDue ? copyOf(record) : record,
      progressMs: 0,
      failures: 0,
      firstLate: null,
      cancellation: new Cancellation(),
    });
  }

  #startCalls(): void {
    const { client, turns } = this.#host;
    // The iteration also visits a window that has moved to the end.
    for (const window of this.#windows.values()) {
      if (this.running.size >= this.#concurrency) return;
      const nowMs = client.ports.clock.ticksMs();
      const call = this.#nextCall(window, nowMs);
      if (call === null) continue;
      if (turns.turnIfDue(nowMs) !== null) {
        this.#advanceSoon();
        return;
      }
      this.#windows.delete(window.owned);
      this.#windows.set(window.owned, window);
      window.queue.start();
      window.highestStarted = Math.max(window.highestStarted, call.sequence);
      call.progressMs = nowMs;
      void this.#run(window, call);
    }
  }

  /** The message that may start now, if any. */
  #nextCall(window: Window, nowMs: number): Call | null {
    const host = this.#host;
    const { owned } = window;
    const call = window.queue.next;
    if (call === undefined || window.wasSought || window.isWaiting || owned.feed.isPaused) return null;
    if (host.hasFailed || owned.isLost || nowMs >= host.sessionEndMs) return null;
    if (owned.isRevoked || !host.isRunning) {
      window.catchUpEndMs ??= nowMs + CATCH_UP_MS;
      if (call.sequence >= window.highestStarted || nowMs >= window.catchUpEndMs) return null;
    }
    const dueInMs = host.retryTopics?.dueInMs(call.record as ConsumerRecord) ?? null;
    if (dueInMs === null) return call;
    window.isWaiting = true;
    void host.client.sleep(dueInMs).then(() => {
      window.isWaiting = false;
      this.advance();
    });
    return null;
  }

  async #run(window: Window, call: Call): Promise<void> {
    const host = this.#host;
    this.running.add(call);
    window.runningCount++;
    try {
      await host.runHandler(call.owned, () => this.#handle(call));
      this.#finished(window, call);
    } catch (failure) {
      // A handler that pauses and throws retries at its own pace.
      if (call.owned.feed.isPaused) call.failures = 0;
      const delayMs = handlerFailed(host, call, call, failure);
      if (delayMs !== null) void this.#retry(window, call, delayMs);
    }
    this.running.delete(call);
    window.runningCount--;
    this.#startCalls();
    this.#advanceSoon();
  }

  async #handle(call: Call): Promise<void> {
    const host = this.#host;
    const { retryTopics } = host;
    const { cancellation } = call;
    const record = call.record as ConsumerRecord;
    const payload = new Payload(host, call, record);
    const handler = host.config.eachMessage as NonNullable<ConsumerRunConfig["eachMessage"]>;
    const handle = (): Promise<void> | void => callHandler(host, call, [payload.message], () => handler(payload));
    await (retryTopics === null ? handle() : retryTopics.handle(record, payload, handle));
    cancellation.throwIfCutOff();
  }

  async #retry(window: Window, call: Call, delayMs: number): Promise<void> {
    if (call.failures === 1) {
      for (const each of call.key === null ? [call] : window.queue.unfinished(call.key))
        each.record = copyOf(each.record as ConsumerRecord);
    }
    await this.#host.client.sleep(delayMs);
    call.cancellation = new Cancellation();
    window.queue.retry(call);
    this.advance();
  }

  #finished(window: Window, call: Call): void {
    const { owned, queue } = window;
    queue.finish(call);
    call.record = null;
    window.sizeBytes -= call.sizeBytes;
    this.#windowBytes -= call.sizeBytes;
    for (let done = queue.shift(); done !== undefined && !window.wasSought; done = queue.shift()) {
      window.startOffset = done.offset + 1;
      owned.advance(window.startOffset);
      this.#host.committer.resolvedCount++;
      this.#commitSoon();
    }
  }

  /** A window closes when it is empty, or when none of its messages is going to start any more. */
  #closeIfIdle(window: Window, nowMs: number): void {
    const host = this.#host;
    const { owned } = window;
    if (window.runningCount > 0) return;
    if (window.queue.items.length > 0 && !window.wasSought) {
      if ((host.isRunning && !owned.isRevoked) || this.#nextCall(window, nowMs) !== null) return;
      owned.feed.rewind(window.startOffset);
    }
    this.#windows.delete(owned);
    this.#windowBytes -= window.sizeBytes;
    host.handled(owned);
    window.closed.resolve();
    this.#commitSoon();
  }

  #commitSoon(): void {
    const host = this.#host;
    const { client, committer } = host;
    if (host.isRunning && committer.isDue(client.ports.clock.ticksMs())) void committer.commitResolved();
    else committer.commitLater();
  }
}
