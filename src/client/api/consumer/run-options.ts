/** Checks the options of `run` and `messages`. */
import { KafkaJSNonRetriableError } from "../errors.ts";
import { checkOptions, is, type Rules } from "../options.ts";
import type { CommitConfig, ConsumerRunConfig } from "../types/consumer.ts";

export const commitRules: Rules<CommitConfig> = {
  autoCommit: is.boolean,
  autoCommitInterval: is.number,
  autoCommitThreshold: is.number,
  signal: is.signal,
};

const runRules: Rules<ConsumerRunConfig> = {
  ...commitRules,
  eachBatchAutoResolve: is.boolean,
  partitionsConsumedConcurrently: is.amount(1),
  bufferMemory: is.amount(1),
  concurrency: is.integer(1),
  retryTopics: is.object,
  handlerTimeout: is.amount(1),
  eachBatch: is.function,
  eachMessage: is.function,
};

/** @throws KafkaJSNonRetriableError */
export function checkRunOptions(given: ConsumerRunConfig, warn: (message: string) => void): ConsumerRunConfig {
  const config = checkOptions("run", given, runRules, warn);
  if (config.eachMessage && config.eachBatch) warn("Ignoring eachBatch, because eachMessage is given too.");
  if (config.concurrency !== undefined && config.partitionsConsumedConcurrently !== undefined)
    warn("Ignoring partitionsConsumedConcurrently, because concurrency applies to all partitions together.");
  if (config.bufferMemory !== undefined && config.concurrency === undefined)
    throw new KafkaJSNonRetriableError("The option bufferMemory needs concurrency; without it, set maxBytes.");
  for (const name of ["concurrency", "retryTopics"] as const) {
    if (config[name] === undefined) continue;
    if (config.eachMessage === undefined) throw new KafkaJSNonRetriableError(`The option ${name} needs eachMessage.`);
    if (config.autoCommit === false) {
      throw new KafkaJSNonRetriableError(
        `The option ${name} needs autoCommit: with it, a handler cannot tell which offset is safe to commit.`,
      );
    }
  }
  if (config.handlerTimeout !== undefined && config.autoCommit === false) {
    throw new KafkaJSNonRetriableError(
      "The option handlerTimeout needs autoCommit: a handler that has timed out may go on, and commit an old offset.",
    );
  }
  return config;
}
