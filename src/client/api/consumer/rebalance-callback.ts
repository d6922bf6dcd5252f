/**
 * Calls the application's `onRebalance`, one call at a time. Each partition that it reports as assigned is later
 * reported exactly once as revoked or lost.
 */
import { KafkaJSError } from "../errors.ts";
import type { InContext } from "../platform.ts";
import { translate } from "../translate-errors.ts";
import type { Rebalance } from "../types/consumer.ts";
import { type HandlerHost, isClusterFailure } from "./handlers.ts";
import type { OwnedPartition } from "./owned-partition.ts";

export interface RebalanceCallbackOptions {
  readonly host: Pick<HandlerHost, "connection" | "client" | "groupId" | "fail">;
  readonly timeoutMs: number;
  readonly inContext: InContext;
  onRebalance(rebalance: Rebalance): Promise<void> | void;
}

/** No method rejects: a failure of the callback ends the session. */
export class RebalanceCallback {
  isRunning = false;
  readonly #options: RebalanceCallbackOptions;
  readonly #reported = new Set<OwnedPartition>();
  #last: Promise<void> = Promise.resolve();

  constructor(options: RebalanceCallbackOptions) {
    this.#options = options;
  }

  assigned(added: readonly OwnedPartition[]): Promise<void> {
    for (const owned of added) this.#reported.add(owned);
    return this.#enqueue("assigned", added);
  }

  /** Also waits for an earlier call, which may have reported the same partitions. */
  removed(removed: readonly OwnedPartition[], hasSessionExpired: boolean): Promise<void> {
    const reported = removed.filter((owned) => this.#reported.delete(owned));
    return this.#enqueue(hasSessionExpired || reported.some(({ isLost }) => isLost) ? "lost" : "revoked", reported);
  }

  #enqueue(type: Rebalance["type"], owned: readonly OwnedPartition[]): Promise<void> {
    const partitions = owned.map(({ feed: { topic, partition } }) => ({ topic, partition }));
    if (partitions.length > 0) this.#last = this.#last.then(() => this.#call({ type, partitions }));
    return this.#last;
  }

  async #call(rebalance: Rebalance): Promise<void> {
    const { host, timeoutMs, inContext, onRebalance } = this.#options;
    // This sleep ends when the client closes, so a callback that hangs leaves no timer after a shutdown.
    const timedOut = host.client.sleep(timeoutMs).then(() => {
      const limit = host.client.isClosed ? "before the consumer stopped" : `within rebalanceTimeout (${timeoutMs} ms)`;
      throw new Error(`It has not returned ${limit}; it must not await stop() or disconnect().`);
    });
    this.isRunning = true;
    try {
      await Promise.race([inContext(async () => onRebalance(rebalance)), timedOut]);
    } catch (cause) {
      const { message, retriable = true } = translate(cause) as Error & { readonly retriable?: boolean };
      const error = new KafkaJSError(`onRebalance failed: ${message}`, {
        cause,
        retriable: retriable || isClusterFailure(translate(cause)),
      });
      host.connection.logger.error(error.message, { groupId: host.groupId });
      host.fail(error);
    }
    this.isRunning = false;
  }
}
