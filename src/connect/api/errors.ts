/** The errors that plugins throw. Any other error fails the task. */

/** A setting is missing or invalid. */
export class ConfigError extends Error {
  override readonly name = "ConfigError";
  /** The name of the setting. */
  readonly setting: string;

  constructor(setting: string, message: string) {
    super(message);
    this.setting = setting;
  }
}

/** One record cannot be converted, transformed or written. `errors.tolerance` decides what follows. */
export class DataError extends Error {
  override readonly name = "DataError";
}

/** A failure that may pass, such as an outage. The worker repeats the call: `poll`, or `put` with the same records. */
export class RetriableError extends Error {
  override readonly name = "RetriableError";
  /** How long the worker waits before it repeats the call. Default: a delay that grows with each attempt. */
  readonly retryAfterMs: number | undefined;

  constructor(message: string, options: { readonly cause?: unknown; readonly retryAfterMs?: number } = {}) {
    super(message, options);
    this.retryAfterMs = options.retryAfterMs;
  }
}

/**
 * The record can be converted once an administrator has acted, for example on a subject's compatibility. The task waits
 * for that, unless `errors.tolerance=all` lets it skip the record. @internal
 */
export class AwaitsAdministrator extends DataError {}
