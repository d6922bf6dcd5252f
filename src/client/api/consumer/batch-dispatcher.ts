/** Hands fetched batches to the handler, one at a time for each partition, and retries its failures. */
import type { PartitionFeed } from "../../consumer/partition-feed.ts";
import { BatchRun } from "./batch-run.ts";
import { type Dispatcher, type HandlerHost, handlerFailed, readFailed } from "./handlers.ts";
import type { OwnedPartition } from "./owned-partition.ts";

export class BatchDispatcher implements Dispatcher {
  readonly running = new Set<BatchRun>();
  readonly #host: HandlerHost;
  readonly #concurrency: number;

  constructor(host: HandlerHost) {
    this.#host = host;
    const { eachMessage, eachBatch, partitionsConsumedConcurrently } = host.config;
    this.#concurrency = eachMessage || eachBatch ? (partitionsConsumedConcurrently ?? 1) : 0;
  }

  advance(): void {
    const host = this.#host;
    const nowMs = host.client.ports.clock.ticksMs();
    if (!host.isRunning || this.#concurrency === 0 || nowMs >= host.sessionEndMs) return;
    try {
      while (this.running.size < this.#concurrency) {
        const feed = host.loop.nextBuffered((each) => this.#ownedOf(each).isFree);
        if (feed === null) break;
        const owned = this.#ownedOf(feed);
        const run = new BatchRun(host, owned);
        owned.handlingSinceMs = nowMs;
        owned.handling = host.runHandler(owned, () => this.#handle(run));
      }
      host.loop.fetch(this.running.size < this.#concurrency);
    } catch (failure) {
      readFailed(host, failure);
    }
  }

  #ownedOf(feed: PartitionFeed): OwnedPartition {
    return this.#host.owned.get(feed.name) as OwnedPartition;
  }

  async #handle(run: BatchRun): Promise<void> {
    const host = this.#host;
    const { owned } = run;
    let delayMs: number | null;
    this.running.add(run);
    try {
      await run.run();
      owned.failures = 0;
      delayMs = run.dueInMs;
    } catch (failure) {
      // A handler that pauses and throws retries at its own pace.
      if (run.hasProgressed || owned.feed.isPaused) owned.failures = 0;
      delayMs = handlerFailed(host, run, owned, failure);
    }
    this.running.delete(run);
    if (delayMs !== null) host.hold(owned, host.client.sleep(delayMs));
    host.handled(owned);
    if (!owned.isRevoked && !host.hasFailed) host.committer.commitAfterBatch();
    this.advance();
  }
}
