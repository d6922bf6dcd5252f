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

/** The connection tells apart the consumers that share a quota. */
export interface Fetcher extends Client {
  readonly connectionId?: string;
}

class ClientMeter implements Meter {
  readonly rate: Rate;
  readonly waits = new RecentValues();
  /**
   * The debt for a batch that was larger than the quota of all windows. `rate` cannot hold that debt, because
   * it drops each sample after 11 s by default, and 6 MB at 64 KB/s take 94 s to cover.
   */
  overdraft: TokenBucket | null = null;
  /** The connection that got that batch. */
  debtor: Fetcher["connectionId"];
  /** Whether that debt has kept smaller responses from another connection. */
  hasBlockedOthers = false;
  /** The connection that is waiting for a large batch, and when the batch was first withheld. */
  withheld: { connectionId: Fetcher["connectionId"]; readonly sinceMs: number } | null = null;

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
   * A response has at least one batch, even if that is over the fetch's limit. `largeBatchBytes` is the size of such a
   * batch, and otherwise 0. If it is larger than the quota of all windows, it is sent on credit, and the client gets
   * nothing more until the quota has covered it: 900 KB at 64 KB/s are followed by 14 s of waiting.
   */
  fetched(client: Fetcher, bytesOf: () => number, waitMs: number, largeBatchBytes = 0): number {
    const nowMs = this.nowMs();
    const account = this.#accounts.Fetch.of(this.#options.quotas(), client, nowMs);
    if (account === null) return waitMs;
    const { meter, perSecond } = account;
    const isOversized = largeBatchBytes > this.#bytesMax(perSecond);
    const overdrawnMs = this.overdrawnMs(client);
    if (overdrawnMs > 0) {
      if (!isOversized && client.connectionId !== meter.debtor) meter.hasBlockedOthers = true;
      return Math.max(waitMs, overdrawnMs);
    }
    meter.overdraft = null;
    const bytes = bytesOf();
    meter.rate.record(bytes, nowMs);
    const throttleMs = meter.rate.waitMs(perSecond, nowMs);
    let fetchWaitMs = throttleMs;
    // Waiting cannot make an oversized batch fit. It waits only to give the other consumers of the quota their turn.
    if (isOversized && !meter.hasBlockedOthers) fetchWaitMs = 0;
    else if (largeBatchBytes > 0 && throttleMs > 0)
      fetchWaitMs = Math.min(
        throttleMs,
        this.#untilSentMs(meter, client, (largeBatchBytes / perSecond) * 1_000, nowMs),
      );
    if (fetchWaitMs > 0 || waitMs > 0) {
      meter.rate.record(-bytes, nowMs);
      return Math.max(waitMs, fetchWaitMs);
    }
    if (meter.withheld?.connectionId === client.connectionId) meter.withheld = null;
    if (isOversized) {
      // The debt is this response plus the others in `rate`'s windows. It is at least the quota of all windows, so
      // that the wait lasts until these bytes have left `rate`. Otherwise they would throttle the client a second time.
      const owedBytes = Math.max(meter.rate.used(nowMs), (perSecond * this.#allWindowsMs) / 1_000);
      meter.overdraft = overdrawnBy(owedBytes, perSecond, nowMs);
      meter.debtor = client.connectionId;
      meter.hasBlockedOthers = false;
    }
    return 0;
  }

  /**
   * How much longer a large batch that does not fit is withheld. After all windows, the consumer's own usage has
   * expired, so only other consumers can keep the batch from fitting: at 64 KB/s, 500 KB never fit beside a consumer
   * that reads 31 KB/s. So the batch is then sent over the quota, and throttles the others while it is in the
   * windows. One connection at a time gets its batch that way.
   */
  #untilSentMs(meter: ClientMeter, { connectionId }: Fetcher, costMs: number, nowMs: number): number {
    const allMs = this.#allWindowsMs;
    meter.withheld ??= { connectionId, sinceMs: nowMs };
    // A connection that still wanted its batch would have got it by now. Its consumer may have reconnected.
    if (nowMs - meter.withheld.sinceMs > 3 * allMs) meter.withheld.connectionId = connectionId;
    if (meter.withheld.connectionId !== connectionId) return allMs;
    // Twice the batch's cost leaves the others half of the quota.
    const totalMs = Math.max(allMs, 2 * Math.min(costMs, allMs));
    return Math.min(allMs, Math.max(0, Math.ceil(meter.withheld.sinceMs + totalMs - nowMs)));
  }

  /**
   * The throttle time that follows a response on credit. A long wait comes in parts, so that the client's
   * requests do not time out and a raised quota takes effect.
   */
  overdrawnMs(client: Client): number {
    const nowMs = this.nowMs();
    const account = this.#accounts.Fetch.of(this.#options.quotas(), client, nowMs);
    const waitMs = account?.meter.overdraft?.waitMs(account.perSecond, nowMs) ?? 0;
    return Math.min(waitMs, Math.max(1_000, this.#measuredMs));
  }

  /**
   * The size to which a fetch is limited: what is left of the quota, but at least one window's share. A response is
   * sent whole or not at all, so a larger one would never fit while another consumer uses the same quota.
   */
  fetchBytesMax(client: Client): number {
    const nowMs = this.nowMs();
    const account = this.#accounts.Fetch.of(this.#options.quotas(), client, nowMs);
    if (account === null) return Infinity;
    const { meter, perSecond } = account;
    const bytesMax = this.#bytesMax(perSecond);
    const windowBytes = Math.floor((perSecond * this.#options.windows.lengthMs) / 1_000);
    return Math.min(bytesMax, Math.max(windowBytes, bytesMax - meter.rate.used(nowMs)));
  }

  /** A larger response would exceed the quota however long the client waited. */
  #bytesMax(perSecond: number): number {
    return Math.floor((perSecond * this.#measuredMs) / 1_000);
  }

  get #allWindowsMs(): number {
    const { count, lengthMs } = this.#options.windows;
    return count * lengthMs;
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
