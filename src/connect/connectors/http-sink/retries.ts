/** Decides whether a failed request is repeated, and after how long. */
import { exponentialBackoffMs } from "../../../../base/backoff.ts";
import { ConfigError } from "../../api/errors.ts";
import type { HttpError } from "./endpoint.ts";
import type { HttpConfig } from "./settings.ts";

export class Retries {
  private readonly config: HttpConfig;
  private readonly ranges: readonly (readonly [first: number, last: number])[];
  private count = 0;

  /** @throws ConfigError */
  constructor(config: HttpConfig) {
    this.config = config;
    this.ranges = config["retry.on.status.codes"].map((text) => {
      const [, first, dash, last] = /^(\d{3})(?:(-)(\d{3})?)?$/.exec(text) ?? [];
      const range = [Number(first), Number(dash === undefined ? first : (last ?? 999))] as const;
      if (range[0] <= range[1]) return range;
      throw new ConfigError("retry.on.status.codes", "retry.on.status.codes must be like 408,429,500-504 or 500-");
    });
  }

  /** Counts a retry and returns the pause before it, or null if there is none. */
  next(error: HttpError): number | null {
    const { status } = error;
    const isRetried = status === null || this.ranges.some(([first, last]) => first <= status && status <= last);
    return isRetried && this.count < this.config["max.retries"] ? this.pauseMs(error) : null;
  }

  /** Counts a retry, and returns the pause before it. */
  pauseMs({ retryAfter }: HttpError): number {
    const limitMs = this.config["retry.backoff.max.ms"];
    const backoffMs = exponentialBackoffMs(this.config["retry.backoff.ms"], this.count++, limitMs);
    const jitteredMs = backoffMs * (0.8 + Math.random() * 0.2);
    return Math.round(Math.min(limitMs, Math.max(jitteredMs, requestedMs(retryAfter ?? ""))));
  }

  reset(): void {
    this.count = 0;
  }
}

/** Retry-After has seconds or a date. */
function requestedMs(header: string): number {
  return /^\d+$/.test(header) ? Number(header) * 1000 : Date.parse(header) - Date.now() || 0;
}
