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
import { TokenBucket } from "./token-bucket.ts";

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
  /** Only for fetches. It is overdrawn by a response too large for `rate`, which would forget it with its window. */
  overdraft: TokenBucket | null = null;

  constructor(windows: Windows) {
    this.rate = new Rate(windows);
  }

  isIdle(nowMs: number, perSecond: number): boolean {
    return this.rate.isIdle(nowMs) && (this.overdraft?.waitMs(perSecond, nowMs) ?? 0) === 0;
  }
}

/** A bucket without capacity, so that all of the bytes must be waited for. */
function overdrawnBy(bytes: number, perSecond: number, nowMs: number): TokenBucket {
  const bucket = new TokenBucket({ count: 0, lengthMs: 0 });
  bucket.take(bytes, perSecond, nowMs);
  return bucket;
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
   *
   * A response has at least one batch, which can be larger than `fetchBytesMax`. Such a response is sent all the same,
   * and the client gets nothing more until the quota has covered it: 900 KB at 64 KB/s are followed by 14 s of waiting.
   */
  fetched(client: Client, bytesOf: () => number, waitMs: number): number {
    const nowMs = this.nowMs();
    const account = this.#accounts.Fetch.of(this.#options.quotas(), client, nowMs);
    if (account === null) return waitMs;
    const { meter, perSecond } = account;
    const overdrawnMs = this.overdrawnMs(client);
    if (overdrawnMs > 0) return Math.max(waitMs, overdrawnMs);
    meter.overdraft = null;
    const bytes = bytesOf();
    const isOversized = bytes > this.#bytesMax(perSecond);
    meter.rate.record(bytes, nowMs);
    const longerMs = Math.max(waitMs, isOversized ? 0 : meter.rate.waitMs(perSecond, nowMs));
    if (longerMs > 0) meter.rate.record(-bytes, nowMs);
    else if (isOversized) {
      // The client waits for all that it has recently fetched, and at least until `rate` has forgotten that.
      const { count, lengthMs } = this.#options.windows;
      const owedBytes = Math.max(meter.rate.used(nowMs), (perSecond * count * lengthMs) / 1_000);
      meter.overdraft = overdrawnBy(owedBytes, perSecond, nowMs);
    }
    return longerMs;
  }

  /**
   * The throttle time that follows a response over `fetchBytesMax`. A long wait comes in parts, so that the client's
   * requests do not time out and a raised quota takes effect.
   */
  overdrawnMs(client: Client): number {
    const nowMs = this.nowMs();
    const account = this.#accounts.Fetch.of(this.#options.quotas(), client, nowMs);
    const waitMs = account?.meter.overdraft?.waitMs(account.perSecond, nowMs) ?? 0;
    return Math.min(waitMs, Math.max(1_000, this.#measuredMs));
  }

  /** The size to which a fetch is limited. A larger response would exceed the quota however long the client waited. */
  fetchBytesMax(client: Client): number {
    const account = this.#accounts.Fetch.of(this.#options.quotas(), client, this.nowMs());
    return account === null ? Infinity : this.#bytesMax(account.perSecond);
  }

  #bytesMax(perSecond: number): number {
    return Math.floor((perSecond * this.#measuredMs) / 1_000);
  }

  /** The least time over which a rate is measured. */
  get #measuredMs(): number {
    const { count, lengthMs } = this.#options.windows;
    return (count - 1) * lengthMs;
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
