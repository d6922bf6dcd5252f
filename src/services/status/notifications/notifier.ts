/** The periodic check that sends findings to the webhook, and the ping. It runs only while a URL is set. */

import { messageOf } from "../../../../base/message-of.ts";
import type { Cancel, Clock, Logger } from "../../../../base/ports.ts";
import { stackOf } from "../../../../base/stack.ts";
import type { DeliveryResult } from "../../../../protocol/own/messages/alter-status.ts";
import { murmur2 } from "../../../../protocol/partitioner.ts";
import type { DeliveryFailure, NotificationChannel } from "../verdict/facts.ts";
import { type Announcement, FindingTimes, type ObservedVerdict } from "./announcements.ts";
import type { FailedDelivery } from "./delivery.ts";
import { type MessageOrigin, newsMessage, noticeMessage } from "./message.ts";
import { receiverOf } from "./receivers.ts";
import { RejectedNews } from "./rejected-news.ts";

const CHECK_INTERVAL_MS_MAX = 30_000;
const CHECKS_PER_DELAY_MIN = 4;
const PING_INTERVAL_MS_MAX = 60_000;
const RETRY_AFTER_MS_MAX = 600_000;
/** Longer than a check and its deliveries can take. The process was paused, or the machine suspended. */
const PAUSED_MS = 90_000;

export interface NotifierParts {
  readonly clock: Pick<Clock, "after" | "ticksMs">;
  readonly logger: Logger;
  /** Empty if the channel is off. */
  urlOf(channel: NotificationChannel): string;
  delayMs(): number;
  origin(): MessageOrigin;
  /** The channels for which this node is the sender now. */
  ownChannels(): Promise<readonly NotificationChannel[]>;
  verdict(): Promise<ObservedVerdict>;
  deliver(url: string, json?: object): Promise<FailedDelivery | null>;
  /** As the cluster has stored them, so that the next sender neither repeats a message nor omits its all-clear. */
  announced(): readonly Announcement[];
  store(changes: ReadonlyMap<string, Announcement | null>): Promise<void>;
}

export class Notifier {
  readonly #parts: NotifierParts;
  readonly #times = new FindingTimes();
  readonly #rejected = new RejectedNews();
  /** What was sent but is not stored yet, as without a quorum or on a full disk. */
  readonly #unstored = new Map<string, Announcement | null>();
  readonly #failures = new Map<NotificationChannel, DeliveryFailure & { url: string; retryFromMs: number }>();
  #cancel: Cancel = () => {};
  #isChecking = false;
  #isStoring = false;
  #isStopped = false;
  #observedMs = -Infinity;
  #pingedMs = -Infinity;

  constructor(parts: NotifierParts) {
    this.#parts = parts;
  }

  get channels(): NotificationChannel[] {
    return (["webhook", "ping"] as const).filter((each) => !this.#isStopped && this.#parts.urlOf(each) !== "");
  }

  get failures(): DeliveryFailure[] {
    return Array.from(this.#failures.values(), ({ channel, reason, sinceMs }) => ({ channel, reason, sinceMs }));
  }

  /** At startup, and whenever a URL or the delay has changed. */
  followSettings(): void {
    const { clock, delayMs, urlOf, logger } = this.#parts;
    this.#cancel();
    for (const { channel, url } of this.#failures.values()) if (url !== urlOf(channel)) this.#failures.delete(channel);
    if (this.channels.length === 0 || this.#isChecking) return;
    this.#cancel = clock.after(Math.min(CHECK_INTERVAL_MS_MAX, delayMs() / CHECKS_PER_DELAY_MIN), async () => {
      this.#isChecking = true;
      await this.#check().catch((bug: unknown) => {
        if (!this.#isStopped) logger.error(`Failed to check for notifications (a bug in Odradek): ${stackOf(bug)}`);
      });
      this.#isChecking = false;
      this.followSettings();
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel();
  }

  test(): Promise<DeliveryResult[]> {
    const { deliver, urlOf } = this.#parts;
    const results = this.channels.map(async (channel) => {
      const failed = await deliver(urlOf(channel), channel === "webhook" ? this.#notice("test") : undefined);
      if (failed === null) this.#failures.delete(channel);
      return { channel, failure: failed?.reason ?? null };
    });
    return Promise.all(results);
  }

  async #check(): Promise<void> {
    const { clock, delayMs, ownChannels } = this.#parts;
    const own = await ownChannels();
    for (const channel of this.#failures.keys()) if (!own.includes(channel)) this.#failures.delete(channel);
    if (own.includes("webhook")) await this.#sendNews();
    else this.#times.forget();
    void this.#store();
    // Last, so that the pings end if the checks fail.
    if (own.includes("ping") && clock.ticksMs() - this.#pingedMs >= Math.min(PING_INTERVAL_MS_MAX, delayMs())) {
      this.#pingedMs = clock.ticksMs();
      await this.#send("ping");
    }
  }

  /** There is no queue: what could not be delivered is still news at the next check. */
  async #sendNews(): Promise<void> {
    const { clock, delayMs, origin } = this.#parts;
    const verdict = await this.#parts.verdict();
    const nowMs = clock.ticksMs();
    if (nowMs - this.#observedMs > PAUSED_MS) this.#times.forget();
    this.#observedMs = nowMs;
    const findings = verdict.findings.filter(
      ({ code, subject }) => code !== "notifications-failing" || subject !== "webhook",
    );
    const receiver = murmur2(Buffer.from(this.#parts.urlOf("webhook"))) & 0xffff;
    for (const each of this.#announced().values()) if (each.receiver !== receiver) this.#unstored.set(each.id, null);
    const news = this.#times.observe({ ...verdict, findings }, this.#announced(), nowMs, delayMs());
    const parts = this.#rejected.split(news);
    if (parts.length === 0 && this.#failures.has("webhook"))
      await this.#send("webhook", this.#notice("delivery-restored"));
    for (const part of parts) {
      const { bodyOf, textLengthMax } = receiverOf(this.#parts.urlOf("webhook"));
      const outcome = await this.#send("webhook", bodyOf(newsMessage(origin(), part, textLengthMax)));
      if (outcome === "rejected") this.#rejected.onRejected(part);
      if (outcome !== "accepted") return;
      this.#rejected.onAccepted(part);
      for (const each of part.raised.flatMap(({ announcements }) => announcements))
        this.#unstored.set(each.id, { ...each, receiver });
      for (const { id } of part.cleared) this.#unstored.set(id, null);
    }
  }

  #notice(event: "test" | "delivery-restored"): object {
    const { bodyOf, textLengthMax } = receiverOf(this.#parts.urlOf("webhook"));
    return bodyOf(noticeMessage(this.#parts.origin(), event, textLengthMax));
  }

  #announced(): Map<string, Announcement> {
    const announced = new Map(this.#parts.announced().map((each) => [each.id, each]));
    for (const [id, each] of this.#unstored) {
      if (each === null) announced.delete(id);
      else announced.set(id, each);
    }
    return announced;
  }

  async #send(channel: NotificationChannel, json?: object): Promise<"accepted" | "rejected" | "failed"> {
    const { clock, logger, deliver, urlOf, origin } = this.#parts;
    const [url, earlier] = [urlOf(channel), this.#failures.get(channel)];
    if (!this.channels.includes(channel) || clock.ticksMs() < (earlier?.retryFromMs ?? 0)) return "failed";
    const failed = await deliver(url, json);
    if (failed === null) {
      if (this.#failures.delete(channel)) logger.info(`Deliveries to the ${channel} URL work again`);
      return "accepted";
    }
    const { reason, retryAfterMs } = failed;
    if (earlier === undefined) logger.warn(`Failed to deliver to the ${channel} URL, and will retry: ${reason}`);
    const retryFromMs = clock.ticksMs() + Math.min(retryAfterMs, RETRY_AFTER_MS_MAX);
    this.#failures.set(channel, { channel, url, reason, retryFromMs, sinceMs: earlier?.sinceMs ?? origin().timeMs });
    return failed.isRejection === true ? "rejected" : "failed";
  }

  async #store(): Promise<void> {
    if (this.#isStoring || this.#isStopped || this.#unstored.size === 0) return;
    this.#isStoring = true;
    const changes = new Map(this.#unstored);
    try {
      await this.#parts.store(changes);
      for (const [id, each] of changes) if (this.#unstored.get(id) === each) this.#unstored.delete(id);
    } catch (failure) {
      this.#parts.logger.debug(`Failed to store which notifications were sent, and will retry: ${messageOf(failure)}`);
    }
    this.#isStoring = false;
  }
}
