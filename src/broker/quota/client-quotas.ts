/**
 * Enforces client quotas (AlterClientQuotas) on produced bytes, fetched bytes and request time. A client over its quota
 * gets a throttle time, and its connection is muted for that time (KIP-219). Requests between nodes are exempt. As
 * Kafka's ClientQuotaManager and ClientRequestQuotaManager.
 */
import type { Clock } from "../../../base/ports.ts";
import { RecentValues } from "../../../base/recent-values.ts";
import { Accounts, type Meter } from "./accounts.ts";
import { type Client, namesOf, type Quotas } from "./limits.ts";
import { Rate, type Windows } from "./rate.ts";

export interface ClientQuotasOptions {
  readonly clock: Pick<Clock, "ticksMs">;
  /** Returns the current quotas. */
  readonly quotas: () => Quotas;
  readonly windows: Windows;
}

/** The resources that a broker measures. */
export type Resource = "Produce" | "Fetch" | "Request";
export type QuotaType = Resource | "ControllerMutation";

/** A client's usage of one quota. */
export interface ClientUse {
  readonly resource: QuotaType;
  /** Empty if all users share the quota. Likewise, `clientId` is empty if all of a user's clients share it. */
  readonly user: string;
  readonly clientId: string;
  /** Bytes or partitions per second, or the percentage of request time. */
  readonly perSecond: number;
  readonly averageWaitMs: number;
}

class ClientMeter implements Meter {
  readonly rate: Rate;
  readonly waits = new RecentValues();

  constructor(windows: Windows) {
    this.rate = new Rate(windows);
  }

  isIdle(nowMs: number): boolean {
    return this.rate.isIdle(nowMs);
  }
}

export class ClientQuotas {
  readonly #options: ClientQuotasOptions;
  readonly #accounts: Readonly<Record<Resource, Accounts<ClientMeter>>>;
  readonly #exemptTime: Rate;

  constructor(options: ClientQuotasOptions) {
    const meter = () => new ClientMeter(options.windows);
    this.#options = options;
    this.#exemptTime = new Rate(options.windows);
    this.#accounts = {
      Produce: new Accounts("producer_byte_rate", meter),
      Fetch: new Accounts("consumer_byte_rate", meter),
      Request: new Accounts("request_percentage", meter),
    };
  }

  /** Whether any quota is configured. If none is, nothing is measured. */
  get areSet(): boolean {
    return this.#options.quotas().size > 0;
  }

  nowMs(): number {
    return this.#options.clock.ticksMs();
  }

  /** Records produced bytes, and returns the throttle time. */
  produced(client: Client, bytes: number): number {
    return this.#use("Produce", client, bytes);
  }

  /**
   * Records the bytes of a fetch response, and returns the throttle time, which is at least `waitMs`. A throttled
   * client gets an empty response, so its bytes are not counted.
   */
  fetched(client: Client, bytesOf: () => number, waitMs: number): number {
    const nowMs = this.nowMs();
    const account = this.#accounts.Fetch.of(this.#options.quotas(), client, nowMs);
    if (account === null) return waitMs;
    const { meter, perSecond } = account;
    const bytes = bytesOf();
    meter.rate.record(bytes, nowMs);
    const longerMs = Math.max(waitMs, meter.rate.waitMs(perSecond, nowMs));
    if (longerMs > 0) meter.rate.record(-bytes, nowMs);
    return longerMs;
  }

  /** The maximum size of a fetch response. A larger one would exceed the quota however long the client waited. */
  fetchBytesMax(client: Client): number {
    const account = this.#accounts.Fetch.of(this.#options.quotas(), client, this.nowMs());
    if (account === null) return Infinity;
    const { count, lengthMs } = this.#options.windows;
    return Math.floor((account.perSecond * (count - 1) * lengthMs) / 1_000);
  }

  /** Records request time, and returns the throttle time, which is at most one window. */
  recordRequestTime(client: Client, tookMs: number): number {
    const percentOfSecond = tookMs / 10;
    return Math.min(this.#options.windows.lengthMs, this.#use("Request", client, percentOfSecond));
  }

  /** Records the time of a request between nodes, for the metrics. */
  recordExemptTime(tookMs: number): void {
    this.#exemptTime.record(tookMs / 10, this.nowMs());
  }

  /** The percentage of time spent on requests between nodes, while any quota is configured. */
  get exemptPercent(): number {
    return this.#exemptTime.perSecond(this.nowMs());
  }

  /** Records a throttle time that this resource's quota caused, for the metrics. */
  recordThrottleTime(resource: Resource, client: Client, waitMs: number): void {
    const nowMs = this.nowMs();
    this.#accounts[resource].of(this.#options.quotas(), client, nowMs)?.meter.waits.record(waitMs, nowMs);
  }

  *uses(resource: Resource): Generator<ClientUse> {
    const nowMs = this.nowMs();
    for (const [holder, { meter }] of this.#accounts[resource].entries()) {
      const { user, clientId } = namesOf(holder);
      const averageWaitMs = meter.waits.average(nowMs);
      yield { resource, user, clientId, perSecond: meter.rate.perSecond(nowMs), averageWaitMs };
    }
  }

  #use(resource: Resource, client: Client, amount: number): number {
    const nowMs = this.nowMs();
    const account = this.#accounts[resource].of(this.#options.quotas(), client, nowMs);
    if (account === null) return 0;
    account.meter.rate.record(amount, nowMs);
    return account.meter.rate.waitMs(account.perSecond, nowMs);
  }
}
