/**
 * Limits the connection creation rate of the broker and of each listener (`max.connection.creation.rate`), and of each
 * IP address (the quota `connection_creation_rate`). As in Kafka's ConnectionQuotas, a connection over the broker's or
 * the listener's limit waits in the listener's queue. A connection over the IP limit is closed after a delay, so that
 * reconnecting at once gains nothing.
 */
import type { Clock } from "../../../base/ports.ts";
import { Holders } from "./accounts.ts";
import type { Quotas } from "./limits.ts";
import { Rate, type Windows } from "./rate.ts";

export interface ConnectionRatesOptions {
  readonly clock: Pick<Clock, "ticksMs">;
  readonly quotas: () => Quotas;
  readonly windows: Windows;
  /** Normalizes an IP address to the form of a connection's client host. */
  readonly hostText: (address: string) => string;
}

export interface Arrival {
  readonly isRejected: boolean;
  /** The delay before the connection is read or closed. */
  readonly waitMs: number;
}

/** The maximum wait in a listener's queue, in quota windows. Apache's listen backlog holds this many connections. */
const QUEUE_WINDOWS_MAX = 50;

/** An idle acceptor of Apache's closes throttled connections this often, which slows a client that reconnects. */
const CLOSE_DELAY_MIN_MS = 500;

interface Queue {
  readonly rate: Rate;
  /** The time at which the last queued connection is admitted. */
  freeMs: number;
}

export class ConnectionRates {
  readonly #options: ConnectionRatesOptions;
  readonly #all: Rate;
  readonly #byListener = new Map<string, Queue>();
  readonly #byHost: Holders<Rate>;
  #quotas: Quotas | null = null;
  /** Connections per second by host. The key null holds the default. */
  #limits: ReadonlyMap<string | null, number> = new Map();

  constructor(options: ConnectionRatesOptions) {
    this.#options = options;
    this.#all = new Rate(options.windows);
    this.#byHost = new Holders(() => new Rate(options.windows));
  }

  /** `perSecond` is the listener's limit. `brokerRate` is the broker's, or null if the listener is exempt from it. */
  arrives(host: string, listener: string, perSecond: number, brokerRate: number | null): Arrival {
    const nowMs = this.#options.clock.ticksMs();
    const { windows } = this.#options;
    const queue = this.#byListener.getOrInsertComputed(listener, () => ({ rate: new Rate(windows), freeMs: 0 }));
    const readMs = this.#enqueue(queue, perSecond, brokerRate, nowMs);
    if (readMs === null) return { isRejected: true, waitMs: 0 };
    const closeDelayMs = this.#ipThrottleMs(host, readMs);
    if (closeDelayMs > 0) {
      queue.rate.record(-1, readMs);
      if (brokerRate !== null) this.#all.record(-1, readMs);
    }
    return { isRejected: closeDelayMs > 0, waitMs: readMs - nowMs + closeDelayMs };
  }

  /** The time at which the connection is admitted, in arrival order. Null if the queue is full. */
  #enqueue(queue: Queue, perSecond: number, brokerRate: number | null, nowMs: number): number | null {
    const { lengthMs } = this.#options.windows;
    const turnMs = Math.max(nowMs, queue.freeMs);
    if (turnMs - nowMs > QUEUE_WINDOWS_MAX * lengthMs) return null;
    queue.rate.record(1, turnMs);
    if (brokerRate !== null) this.#all.record(1, turnMs);
    const waitMs = Math.max(
      queue.rate.waitMs(perSecond, turnMs),
      brokerRate === null ? 0 : this.#all.waitMs(brokerRate, turnMs),
    );
    queue.freeMs = turnMs + Math.min(lengthMs, waitMs);
    return queue.freeMs;
  }

  #ipThrottleMs(host: string, atMs: number): number {
    const perSecond = this.#limitOf(host);
    if (perSecond === undefined) return 0;
    const { meter } = this.#byHost.of({ holder: host, perSecond }, atMs);
    meter.record(1, atMs);
    const waitMs = meter.waitMs(perSecond, atMs);
    if (waitMs === 0) return 0;
    meter.record(-1, atMs);
    return Math.min(this.#options.windows.lengthMs, Math.max(waitMs, CLOSE_DELAY_MIN_MS));
  }

  #limitOf(host: string): number | undefined {
    const quotas = this.#options.quotas();
    if (quotas !== this.#quotas) {
      this.#quotas = quotas;
      this.#limits = this.#read(quotas);
    }
    return this.#limits.get(host) ?? this.#limits.get(null);
  }

  #read(quotas: Quotas): ReadonlyMap<string | null, number> {
    const limits = new Map<string | null, number>();
    for (const [, { entity, quotas: values }] of quotas) {
      const perSecond = values.get("connection_creation_rate");
      if (perSecond === undefined) continue;
      const address = entity.get("ip") ?? null;
      limits.set(address === null ? null : this.#options.hostText(address), perSecond);
    }
    return limits;
  }
}
