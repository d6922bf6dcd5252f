/** The instrumentation events of one producer, consumer or admin client. */
import { messageOf } from "../../../base/message-of.ts";
import type { Clock } from "../../../base/ports.ts";
import { formatAddress } from "../errors.ts";
import type { RequestObserver } from "../network/channel.ts";
import { expect, is } from "./options.ts";
import type { ConnectionEvents, InstrumentationEvent, Logger } from "./types/config.ts";

type Listener = (event: never) => unknown;

export function connectionEvents<Role extends string>(role: Role): ConnectionEvents<Role> {
  return {
    CONNECT: `${role}.connect`,
    DISCONNECT: `${role}.disconnect`,
    REQUEST: `${role}.network.request`,
    REQUEST_TIMEOUT: `${role}.network.request_timeout`,
    REQUEST_QUEUE_SIZE: `${role}.network.request_queue_size`,
  };
}

export class Events {
  readonly #names: ConnectionEvents<string>;
  readonly #clock: Clock;
  readonly #logger: Logger;
  /** An array is replaced, never changed, so that a listener may add and remove listeners. */
  readonly #listeners = new Map<string, readonly { readonly listener: Listener }[]>();
  #nextId = 0;

  constructor(names: ConnectionEvents<string>, clock: Clock, logger: Logger) {
    this.#names = names;
    this.#clock = clock;
    this.#logger = logger;
  }

  on(name: string, listener: Listener): () => void {
    expect("event name", name, is.oneOf(...Object.values(this.#names)));
    expect("listener", listener, is.function);
    const entry = { listener };
    this.#listeners.set(name, [...(this.#listeners.get(name) ?? []), entry]);
    return () => void this.#listeners.set(name, this.#listeners.get(name)?.filter((each) => each !== entry) ?? []);
  }

  /** `payload` is called only if the event has a listener. A listener's failure is logged. */
  emit(type: string, payload: () => unknown = () => null): void {
    const listeners = this.#listeners.get(type);
    if (listeners === undefined || listeners.length === 0) return;
    const event: InstrumentationEvent<unknown> = {
      id: this.#nextId++,
      type,
      timestamp: this.#clock.nowMs(),
      payload: payload(),
    };
    const failed = (failure: unknown): void =>
      this.#logger.error(`A listener of ${type} failed: ${messageOf(failure)}`);
    for (const { listener } of listeners) (async () => listener(event as never))().catch(failed);
  }

  observer(clientId: string): RequestObserver {
    const { REQUEST, REQUEST_TIMEOUT, REQUEST_QUEUE_SIZE } = this.#names;
    return {
      isListening: () => this.#listeners.has(REQUEST) || this.#listeners.has(REQUEST_TIMEOUT),
      queued: (address, queueSize) =>
        this.emit(REQUEST_QUEUE_SIZE, () => ({ broker: formatAddress(address), clientId, queueSize })),
      ended: ({ address, message, version, correlationId, createdMs, sentMs, responseBytes }) =>
        this.emit(responseBytes === null ? REQUEST_TIMEOUT : REQUEST, () => {
          const [nowMs, ticksMs] = [this.#clock.nowMs(), this.#clock.ticksMs()];
          const createdAt = nowMs - Math.round(ticksMs - createdMs);
          const sentAt = nowMs - Math.round(ticksMs - (sentMs ?? ticksMs));
          return {
            broker: formatAddress(address),
            clientId,
            correlationId,
            apiName: message.name,
            apiKey: message.key,
            apiVersion: version,
            createdAt,
            sentAt,
            pendingDuration: sentAt - createdAt,
            ...(responseBytes !== null && { size: responseBytes, duration: nowMs - sentAt }),
          };
        }),
    };
  }
}
