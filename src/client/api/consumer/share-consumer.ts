/** The public member of a share group (KIP-932), on the share consumer of the client layer. */
import type { Client } from "../../client.ts";
import { Connection, type Context } from "../connection.ts";
import { KafkaJSNonRetriableError } from "../errors.ts";
import { connectionEvents } from "../events.ts";
import { checkOptions, expect, is, type Rules } from "../options.ts";
import type { ShareConsumer, ShareConsumerConfig, ShareConsumerRunConfig } from "../types/consumer.ts";
import { consumerEvents } from "./events.ts";
import { sharedProperties, sharedRules } from "./settings.ts";
import { startAtBeginning } from "./share-beginning.ts";
import { ShareWorker } from "./share-worker.ts";
import { findTopics } from "./subscribe.ts";
import { Supervisor } from "./supervisor.ts";

const { STOP, CRASH, HANDLER_TIMEOUT } = consumerEvents;
const events = { ...connectionEvents("consumer"), STOP, CRASH, HANDLER_TIMEOUT };
const runRules: Rules<ShareConsumerRunConfig> = {
  eachMessage: is.function,
  concurrency: is.integer(1),
  handlerTimeout: is.amount(1),
  signal: is.signal,
};

export function createShareConsumer(context: Context, given: ShareConsumerConfig): ShareConsumer {
  const config = checkOptions("shareConsumer", given, sharedRules, context.logger.warn);
  const properties = sharedProperties(config);
  const connection = new Connection(context, { namespace: "ShareConsumer", events, retry: [config.retry], properties });
  const { groupId } = config;
  const topics = new Set<string>();
  let supervisor: Supervisor<ShareWorker> | null = null;
  const requireIdle = (): void => {
    if (supervisor?.hasEnded === false)
      throw new KafkaJSNonRetriableError("The consumer is running; call stop() first.");
  };
  const stop = async (): Promise<void> => supervisor?.stop();
  return {
    ...(connection.methods(stop) as Pick<ShareConsumer, keyof ReturnType<Connection["methods"]>>),
    events,
    async subscribe(subscription) {
      const rules = { topics: is.array, fromBeginning: is.boolean };
      const { fromBeginning } = checkOptions("subscribe", subscription, rules, connection.warn);
      expect("option topics", subscription.topics, is.array);
      requireIdle();
      const found = await connection.call((client) => findTopics(client, subscription.topics));
      if (fromBeginning) await connection.call((client) => startAtBeginning(client, groupId, found));
      for (const topic of found.keys()) topics.add(topic);
    },
    async run(options) {
      const runConfig = checkOptions("run", options, runRules, connection.warn);
      expect("option eachMessage", runConfig.eachMessage, is.function);
      requireIdle();
      runConfig.signal?.throwIfAborted();
      const open = (client: Client): ShareWorker => new ShareWorker(client, connection, config, [...topics], runConfig);
      supervisor = new Supervisor(connection, groupId, open, runConfig.signal);
      await supervisor.started;
    },
    stop,
  };
}
