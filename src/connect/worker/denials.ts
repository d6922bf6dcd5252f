/**
 * A denial ends when an administrator grants a right or restores a login, which the worker cannot see. So it starts a
 * task that a denial has failed again and again. Between the attempts the task is FAILED, with the cause.
 */
import { exponentialBackoffMs } from "../../../base/backoff.ts";
import { KafkaError } from "../../../protocol/errors.ts";

const FIRST_DELAY_MS = 5_000;
const CAUSES_MAX = 10;
/** PostgreSQL's for a login, a privilege, and a slot that another connection has. */
const SQL_STATES: readonly unknown[] = ["28000", "28P01", "42501", "55006"];
/** MySQL's for a login, a locked account, and privileges. */
const MYSQL_ERRORS: readonly unknown[] = [1044, 1045, 1142, 1143, 1227, 3118, 4151];
const HTTP_STATUSES: readonly unknown[] = [401, 403];

/** The failures of one task in a row. */
export interface Denials {
  readonly count: number;
  readonly sinceMs: number;
  /** The last run wrote records and stored no offset for them, so the next repeats them. */
  readonly hasRepeated: boolean;
}

export interface DeniedRun {
  readonly cause: unknown;
  /** Kafka has acknowledged a source's record, or a sink has accepted one, outside a transaction. */
  readonly hasDelivered: boolean;
  readonly runMs: number;
  /** `errors.retry.timeout` and `errors.retry.delay.max.ms`. */
  readonly timeoutMs: number;
  readonly delayMaxMs: number;
}

/** Null if the task stays down. */
export function afterDenial(
  { cause, hasDelivered, runMs, timeoutMs, delayMaxMs }: DeniedRun,
  earlier: Denials | null,
  nowMs: number,
): (Denials & { readonly delayMs: number }) | null {
  const denier = denierOf(cause);
  if (denier === null) return null;
  // A run that has outlasted the longest delay had its rights.
  const last = runMs > Math.max(delayMaxMs, 60_000) ? null : earlier;
  // If Kafka denies one topic of several, each attempt would write the same records to the others.
  const hasRepeated = denier === "kafka" && hasDelivered;
  const { count = 0, sinceMs = nowMs } = last ?? {};
  const delayMs = exponentialBackoffMs(FIRST_DELAY_MS, count, delayMaxMs);
  if ((hasRepeated && last?.hasRepeated) || (timeoutMs >= 0 && nowMs + delayMs - sinceMs > timeoutMs)) return null;
  return { count: count + 1, sinceMs, hasRepeated, delayMs };
}

function denierOf(failure: unknown): "kafka" | "other" | null {
  let cause = failure;
  for (let depth = 0; depth < CAUSES_MAX && typeof cause === "object" && cause !== null; depth++) {
    if (cause instanceof KafkaError && /_AUTH(ORIZ|ENTIC)ATION_FAILED$/.test(cause.error)) return "kafka";
    const { code, errno, status, cause: next } = cause as Record<string, unknown>;
    if (SQL_STATES.includes(code) || MYSQL_ERRORS.includes(errno) || HTTP_STATUSES.includes(status)) return "other";
    cause = next;
  }
  return null;
}
