/** `errors.*`: what follows when one record cannot be converted, transformed or written. */
import { exponentialBackoffMs } from "../../../base/backoff.ts";
import { messageOf } from "../../../base/message-of.ts";
import { AwaitsAdministrator, ConfigError, DataError, RetriableError } from "../api/errors.ts";
import type { ErrorConfig } from "./config/common-settings.ts";
import { Stopped, type TaskRun } from "./task-run.ts";

/** Where a record failed, with the names of Apache's stages. */
export interface Step {
  readonly stage: "TRANSFORMATION" | `${"KEY" | "VALUE" | "HEADER"}_CONVERTER` | "TASK_PUT" | "KAFKA_PRODUCE";
  readonly className: string;
}

export interface BadRecord {
  readonly step: Step;
  readonly error: unknown;
  /** Where the record is, without its content. */
  readonly place: string;
  /** For `errors.log.include.messages`. */
  details(): string;
  /** Resolves when the dead letter is in the producer's buffer. */
  sendDeadLetter?(): Promise<void>;
}

const RETRY_DELAY_MIN_MS = 300;
const CAUSES_MAX = 5;
const CONVERSION = "conversion";

export class RecordErrors {
  readonly #run: TaskRun;
  readonly #config: ErrorConfig;
  #retry: { readonly record: unknown; readonly sinceMs: number; attempts: number } | null = null;

  constructor(run: TaskRun, config: ErrorConfig) {
    this.#run = run;
    this.#config = config;
  }

  get isTolerant(): boolean {
    return this.#config["errors.tolerance"] === "all";
  }

  /** Reports that a call has failed `attempts` times in a row, and returns how long to wait before the next. */
  retryDelayMs(
    what: string,
    error: Error & { readonly retryAfterMs?: number | undefined },
    attempts: number,
    stall = what,
  ): number {
    const growingMs = exponentialBackoffMs(RETRY_DELAY_MIN_MS, attempts - 1, this.#config["errors.retry.delay.max.ms"]);
    const delayMs = Number.isFinite(error.retryAfterMs) ? Math.max(1, error.retryAfterMs as number) : growingMs;
    this.#run.count("total-retries");
    this.#run.retrying(stall, `${what} failed, and is retried: ${error.message}`);
    return delayMs;
  }

  /** True, after a wait, if the record gets another attempt. @throws Stopped, so that it is not skipped */
  async retries(record: unknown, step: Step, error: unknown): Promise<boolean> {
    if (!(error instanceof RetriableError || (error instanceof AwaitsAdministrator && !this.isTolerant))) return false;
    if (this.#run.isStopping) throw new Stopped();
    const nowMs = performance.now();
    if (this.#retry === null || this.#retry.record !== record) this.#retry = { record, sinceMs: nowMs, attempts: 0 };
    const timeoutMs = this.#config["errors.retry.timeout"];
    const leftMs = timeoutMs < 0 ? Infinity : this.#retry.sinceMs + timeoutMs - nowMs;
    if (leftMs <= 0) return false;
    await this.#run.sleep(
      Math.min(leftMs, this.retryDelayMs(step.className, error, ++this.#retry.attempts, CONVERSION)),
    );
    if (this.#run.isPaused) {
      await this.#run.waitWhilePaused();
      this.#run.report("RUNNING");
    }
    return true;
  }

  /** Repeats an attempt to start the task while it throws a `RetriableError`. @throws Stopped */
  async untilStarted<T>(start: () => T | Promise<T>): Promise<T> {
    const timeoutMs = this.#config["errors.retry.timeout"];
    const endMs = timeoutMs < 0 ? Infinity : performance.now() + timeoutMs;
    for (let attempts = 1; ; attempts++) {
      try {
        return await this.#run.call("start()", start);
      } catch (failure) {
        if (!(failure instanceof RetriableError) || performance.now() >= endMs) throw failure;
        this.#run.report("RUNNING");
        await this.#run.sleep(Math.min(endMs - performance.now(), this.retryDelayMs("start()", failure, attempts)));
        await this.#run.waitWhilePaused();
      }
    }
  }

  /** All records of a batch have been converted or skipped. */
  batchConverted(): void {
    this.#run.stalls.succeeded(CONVERSION);
  }

  /** Reports the record, also if it then fails the task, as Apache does. @throws unless errors are tolerated */
  async skip({ step, error, place, details, sendDeadLetter }: BadRecord): Promise<void> {
    const run = this.#run;
    const summary = `Stage ${step.stage} (${step.className}) failed on ${place}: ${messageOf(error)}`;
    // The next records would fail too, so to skip them would lose all until the cause ends.
    if (step.stage.endsWith("_CONVERTER") && (error instanceof RetriableError || error instanceof ConfigError)) {
      throw new Error(`errors.tolerance does not apply, as the record is not at fault. ${summary}`, { cause: error });
    }
    run.count("total-record-errors");
    if (this.#config["errors.log.enable"]) {
      run.log("error", this.#config["errors.log.include.messages"] ? `${summary} Record: ${details()}` : summary);
    }
    await sendDeadLetter?.();
    if (!this.isTolerant) throw new DataError(`Tolerance exceeded in error handler. ${summary}`, { cause: error });
    run.dropped(summary);
  }
}

/** The error and its causes, each with its stack. Other properties are left out: they may hold credentials. */
export function traceOf(failure: unknown, depth = 0): string {
  if (!(failure instanceof Error)) return String(failure);
  const frames = (failure.stack ?? "").split("\n").filter((line) => /^\s+at /.test(line));
  const own = [`${failure.name}: ${failure.message}`, ...frames].join("\n");
  if (failure.cause === undefined || depth >= CAUSES_MAX) return own;
  return `${own}\nCaused by: ${traceOf(failure.cause, depth + 1)}`;
}
