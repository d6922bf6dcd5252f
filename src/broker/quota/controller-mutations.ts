/** Enforces `controller_mutation_rate` on the active controller, as Kafka's ControllerMutationQuotaManager. */
import type { Clock } from "../../../base/ports.ts";
import { RecentValues } from "../../../base/recent-values.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { type Account, Accounts } from "./accounts.ts";
import type { ClientUse } from "./client-quotas.ts";
import { type Client, namesOf, type Quotas } from "./limits.ts";
import { Rate, type Windows } from "./rate.ts";
import { TokenBucket } from "./token-bucket.ts";

export interface MutationUse extends ClientUse {
  /** The partitions that the client may still create or delete at once. Negative after a burst. */
  readonly tokens: number;
}

/** The bucket decides. The rate and the throttle times are for the metrics. */
class MutationMeter extends TokenBucket {
  readonly rate: Rate;
  readonly waits = new RecentValues();

  constructor(windows: Windows) {
    super(windows);
    this.rate = new Rate(windows);
  }
}

export class ControllerMutations {
  readonly #clock: Pick<Clock, "ticksMs">;
  readonly #accounts: Accounts<MutationMeter>;

  constructor(clock: Pick<Clock, "ticksMs">, windows: Windows) {
    this.#clock = clock;
    this.#accounts = new Accounts("controller_mutation_rate", () => new MutationMeter(windows));
  }

  /** The quota of one request; null if its client has none. */
  of(quotas: Quotas, client: Client, isStrict: boolean): RequestMutations | null {
    if (quotas.size === 0) return null;
    const nowMs = this.#clock.ticksMs();
    const account = this.#accounts.of(quotas, client, nowMs);
    return account === null ? null : new RequestMutations(account, nowMs, isStrict);
  }

  *uses(): Generator<MutationUse> {
    const nowMs = this.#clock.ticksMs();
    for (const [holder, { meter, perSecond }] of this.#accounts.entries()) {
      const { user, clientId } = namesOf(holder);
      yield {
        resource: "ControllerMutation",
        user,
        clientId,
        perSecond: meter.rate.perSecond(nowMs),
        averageWaitMs: meter.waits.average(nowMs),
        tokens: meter.tokens(perSecond, nowMs),
      };
    }
  }
}

/** The controller handles a request in one event loop turn, so all of its mutations have the same time. */
class RequestMutations {
  readonly #account: Account<MutationMeter>;
  readonly #nowMs: number;
  /** Over a strict quota, further mutations are rejected. Otherwise they succeed and the client is throttled. */
  readonly #isStrict: boolean;
  throttleTimeMs = 0;

  constructor(account: Account<MutationMeter>, nowMs: number, isStrict: boolean) {
    this.#account = account;
    this.#nowMs = nowMs;
    this.#isStrict = isStrict;
  }

  /** @throws KafkaError THROTTLING_QUOTA_EXCEEDED */
  record(partitions: number): void {
    if (this.#isStrict && this.#mustWait()) throw new KafkaError("THROTTLING_QUOTA_EXCEEDED");
    this.#account.meter.take(partitions, this.#account.perSecond, this.#nowMs);
    this.#account.meter.rate.record(partitions, this.#nowMs);
    if (!this.#isStrict) this.#mustWait();
  }

  #mustWait(): boolean {
    const { meter, perSecond } = this.#account;
    this.throttleTimeMs = meter.waitMs(perSecond, this.#nowMs);
    if (this.throttleTimeMs > 0) meter.waits.record(this.throttleTimeMs, this.#nowMs);
    return this.throttleTimeMs > 0;
  }
}
