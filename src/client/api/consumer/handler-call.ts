/** One call of the application's handler: its trace, its timeout and its AbortSignal. */
import type { Clock } from "../../../../base/ports.ts";
import { processTracer } from "../tracing.ts";
import type { KafkaMessage } from "../types/consumer.ts";
import { consumerEvents } from "./events.ts";
import { type HandlerHost, HandlerTimeoutError, type RunningHandler } from "./handlers.ts";

/** The `signal` of a handler's payload. It is created on demand, because that costs more than the rest of a message. */
export class Cancellation {
  /** Once this is set, the handler's return no longer means that it has processed its message. */
  reason: Error | null = null;
  #onAbort: (() => void) | null = null;
  #controller: AbortController | null = null;

  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.reason !== null) this.#controller.abort(this.reason);
    return this.#controller.signal;
  }

  /** The consumer has stopped without waiting for the handler, which may have returned only because of its signal. */
  throwIfCutOff(): void {
    if (this.reason !== null && !(this.reason instanceof HandlerTimeoutError)) throw this.reason;
  }

  /** The consumer stops without waiting for the handler. */
  cutOff(): void {
    this.#abort(Object.assign(new Error("The consumer has stopped."), { name: "AbortError" }));
  }

  /**
   * Calls the handler, and rejects with `reason` at the timeout or at `cutOff`. JavaScript cannot stop the handler, so
   * it may still be running then; its result is ignored.
   */
  async run(call: () => Promise<void> | void, clock: Clock, timeoutMs: number | undefined): Promise<void> {
    const aborted = Promise.withResolvers<void>();
    this.#onAbort = aborted.resolve;
    const cancelTimer =
      timeoutMs === undefined ? null : clock.after(timeoutMs, () => this.#abort(new HandlerTimeoutError(timeoutMs)));
    try {
      await Promise.race([call(), aborted.promise]);
    } catch (failure) {
      if (this.reason === null) throw failure;
    } finally {
      cancelTimer?.();
    }
    if (this.reason !== null) throw this.reason;
  }

  #abort(reason: Error): void {
    if (this.reason !== null) return;
    this.reason = reason;
    this.#onAbort?.();
    this.#controller?.abort(reason);
  }
}

export function callHandler(
  host: HandlerHost,
  running: RunningHandler,
  messages: readonly KafkaMessage[],
  handle: () => Promise<void> | void,
): Promise<void> | void {
  const { groupId, config } = host;
  const { topic, partition } = running.owned.feed;
  const timeoutMs = config.handlerTimeout;
  const call = timeoutMs === undefined ? handle : () => callWithTimeout(host, running, timeoutMs, handle);
  return processTracer.isOn ? processTracer.trace({ groupId, topic, partition, messages }, async () => call()) : call();
}

async function callWithTimeout(
  host: HandlerHost,
  running: RunningHandler,
  timeoutMs: number,
  call: () => Promise<void> | void,
): Promise<void> {
  const { clock } = host.client.ports;
  const { cancellation } = running;
  const startMs = clock.ticksMs();
  try {
    await cancellation.run(call, clock, timeoutMs);
  } catch (failure) {
    if (cancellation.reason instanceof HandlerTimeoutError) {
      reportTimeout(host, running);
      cancellation.reason.wasInOutage ||= await hasHadOutage(host, startMs);
    }
    throw failure;
  }
}

export function reportTimeout({ connection, groupId }: HandlerHost, { owned, offset }: RunningHandler): void {
  const { topic, partition } = owned.feed;
  connection.events.emit(consumerEvents.HANDLER_TIMEOUT, () => ({ groupId, topic, partition, offset: String(offset) }));
}

/** A timeout can be shorter than the time between two heartbeats, so a request of its own tests the cluster too. */
async function hasHadOutage(host: HandlerHost, sinceMs: number): Promise<boolean> {
  // The handler's send may have waited for another broker than the coordinator.
  if (Math.max(host.lastOutageMs, host.connection.lastProduceOutageMs) >= sinceMs) return true;
  const hasFailed = await host.client.metadata([]).then(
    () => false,
    () => true,
  );
  return hasFailed || host.lastOutageMs >= sinceMs;
}
