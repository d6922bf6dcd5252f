/** What the two dispatchers have in common: the session that they work for, and what a handler's failure leads to. */
import { isWaitingForRegistry } from "../../../common/schemas/codec/registry-waits.ts";
import type { Client } from "../../client.ts";
import type { FetchLoop } from "../../consumer/fetch-loop.ts";
import { lateCommitErrors } from "../../consumer/membership.ts";
import type { Connection } from "../connection.ts";
import { KafkaJSNonRetriableError, KafkaJSNumberOfRetriesExceeded, KafkaJSProtocolError } from "../errors.ts";
import { translate } from "../translate-errors.ts";
import type { ConsumerRunConfig } from "../types/consumer.ts";
import type { Committer } from "./committer.ts";
import type { Cancellation } from "./handler-call.ts";
import type { OwnedPartition } from "./owned-partition.ts";
import { isProgramError } from "./program-errors.ts";
import type { RetryTopics } from "./retry-topics.ts";
import type { TurnTaker } from "./turn-taker.ts";

/** What a dispatcher needs of the consumer's session. */
export interface HandlerHost {
  readonly connection: Connection;
  readonly client: Client;
  readonly groupId: string;
  readonly config: ConsumerRunConfig;
  readonly committer: Committer;
  readonly turns: TurnTaker;
  readonly loop: FetchLoop;
  readonly retryTopics: RetryTopics | null;
  /** By partition name. */
  readonly owned: ReadonlyMap<string, OwnedPartition>;
  readonly isRunning: boolean;
  /** The session has crashed or given its partitions up. After a mere `stop` this stays false. */
  readonly hasFailed: boolean;
  /** No handler starts after this time, because the coordinator may give the partitions to another member. */
  readonly sessionEndMs: number;
  /** When the last heartbeat was sent that the coordinator has accepted. */
  readonly lastHeartbeatMs: number;
  /** When the group's coordinator was last unavailable. */
  readonly lastOutageMs: number;
  setPaused(owned: OwnedPartition, isPaused: boolean): void;
  /** Runs a handler in the asynchronous context of `run`'s caller. */
  runHandler<Result>(owned: OwnedPartition, handle: () => Result): Result;
  /** Hands out no message of the partition until `work` has ended. */
  hold(owned: OwnedPartition, work: Promise<unknown>): void;
  /** The messages that were taken from the partition's feed are processed or given back. */
  handled(owned: OwnedPartition): void;
  /** Emits CRASH. It ends the session only if the application's `restartOnFailure` says so. */
  reportFailure(error: Error): void;
  /** Ends the session. */
  fail(failure: unknown): void;
}

export interface RunningHandler {
  readonly owned: OwnedPartition;
  /** Of the first message that it has not processed. */
  readonly offset: number;
  /** When it began, resolved a message or called `heartbeat`. Infinity while the consumer itself makes it wait. */
  readonly progressMs: number;
  readonly cancellation: Cancellation;
}

/** It has the name of the reason of `AbortSignal.timeout`. */
export class HandlerTimeoutError extends Error {
  override name = "TimeoutError";
  /** The handler may only have waited for the cluster or the schema registry, so this is not the message's fault. */
  wasInOutage: boolean = isWaitingForRegistry();

  constructor(timeoutMs: number) {
    super(`The handler has not returned within handlerTimeout (${timeoutMs} ms).`);
  }
}

export interface Dispatcher {
  readonly running: ReadonlySet<RunningHandler>;
  /** Starts the handlers and fetches that are due. Call it after any change. */
  advance(): void;
}

/** A commit, or the offsets of a transaction, came too late: for a generation of the group, or for their topic. */
const tooLateErrors = new Set<string>([...lateCommitErrors, "UNKNOWN_TOPIC_ID"]);
/** By default, about a second. */
const REGISTRY_DELAY_STEP = 2;
/** Causes can form a cycle. */
const CAUSES_MAX = 16;

/** The error, its cause, the cause of that, and so on. */
export function causesOf(error: Error): (Error & { readonly retriable?: boolean })[] {
  const causes: Error[] = [error];
  for (const { cause } of causes) if (cause instanceof Error && causes.length < CAUSES_MAX) causes.push(cause);
  return causes;
}

const typeOf = (error: unknown): string => (error instanceof KafkaJSProtocolError ? error.type : "");

/** Kafka marks these as retriable, but no wait changes them. */
const lastingErrors = new Set(["UNKNOWN_TOPIC_OR_PARTITION", "CORRUPT_MESSAGE"]);

/** A call of this library has given up on the cluster. */
const isOutageError = (error: Error): boolean =>
  error instanceof KafkaJSNumberOfRetriesExceeded && !lastingErrors.has(typeOf(error.cause));

/** The flags of `RegistryRequestError`. The registry's client is not imported, because it loads HTTP. */
type RegistryError = Error & { readonly isRegistryOutage?: boolean; readonly isRegistryMisconfigured?: boolean };

/**
 * What a handler's failure is due to. Only an "outage" can end by itself. "setup" is a wrong URL or wrong credentials
 * for the schema registry, and "lateCommit" a commit after a rebalance or for a deleted topic.
 */
export function blameFor(error: Error): "message" | "outage" | "setup" | "lateCommit" {
  if (error instanceof HandlerTimeoutError) return error.wasInOutage ? "outage" : "message";
  const causes: RegistryError[] = causesOf(error);
  if (causes.some((each) => isOutageError(each) || each.isRegistryOutage === true)) return "outage";
  if (causes.some((each) => each.isRegistryMisconfigured === true)) return "setup";
  return causes.some((each) => tooLateErrors.has(typeOf(each))) ? "lateCommit" : "message";
}

/** The handler has not failed because of its message. */
export const isClusterFailure = (error: Error): boolean => blameFor(error) !== "message";

/** The failures of one message, or of a partition's current one. */
export interface Attempts {
  /** Those in a row that count toward `retry.retries`. */
  failures: number;
  /** When the commit of the message at this offset first came too late. */
  firstLate: { readonly offset: number; readonly atMs: number } | null;
}

/**
 * A rebalance explains late commits until the coordinator has accepted a later heartbeat. If they go on after that, the
 * handler names offsets that it can never commit.
 */
function mayBeRebalancing(host: HandlerHost, attempts: Attempts, offset: number): boolean {
  if (attempts.firstLate?.offset !== offset) attempts.firstLate = { offset, atMs: host.client.ports.clock.ticksMs() };
  return host.lastHeartbeatMs <= attempts.firstLate.atMs;
}

/**
 * Logs a handler's failure, and counts it in `attempts` unless it can end by itself. Returns the delay before the
 * message is handed out again, or null if the failure ends the session.
 */
export function handlerFailed(
  host: HandlerHost,
  { owned, offset }: Pick<RunningHandler, "owned" | "offset">,
  attempts: Attempts,
  failure: unknown,
): number | null {
  const { logger, retry, ports } = host.connection;
  const { topic, partition } = owned.feed;
  const error = translate(failure);
  const causes = causesOf(error);
  logger.error(`Error when calling ${host.config.eachMessage ? "eachMessage" : "eachBatch"}: ${error.message}`, {
    topic,
    partition,
    offset: String(offset),
    stack: error.stack,
  });
  const blame = blameFor(error);
  if (blame === "lateCommit" && mayBeRebalancing(host, attempts, offset)) return retry.delayMs(0, ports.random);
  if (blame === "outage") {
    const outage = causes.find(isOutageError);
    if (outage !== undefined) host.client.onLongOutage?.(outage);
    // A call to the cluster has already waited before it failed, but one to the registry has not.
    return retry.delayMs(
      causes.some((each: RegistryError) => each.isRegistryOutage) ? REGISTRY_DELAY_STEP : 0,
      ports.random,
    );
  }
  // As in kafkajs, a first cause that is retriable outweighs the errors that wrap it.
  const isFinal = blame === "message" && (causes[0]?.retriable === false || isProgramError(causes));
  if (isFinal && causes.at(-1)?.retriable !== true) host.fail(new KafkaJSNonRetriableError(error, { cause: error }));
  else if (attempts.failures >= retry.retries && host.config.concurrency === undefined)
    host.fail(retry.exceeded(error));
  else {
    // With `concurrency`, a restart would repeat all messages that have overtaken this one, so it is retried in place.
    if (attempts.failures >= retry.retries) host.reportFailure(retry.exceeded(error));
    return retry.delayMs(attempts.failures++, ports.random);
  }
  return null;
}

/** A corrupt batch stays corrupt, so the consumer does not start again. */
export function readFailed(host: HandlerHost, failure: unknown): void {
  const cause = translate(failure);
  host.fail(new KafkaJSNonRetriableError(cause, { cause }));
}
