/** The names of a consumer's instrumentation events. */
import { connectionEvents } from "../events.ts";
import type { ConsumerEvents } from "../types/consumer.ts";

export const consumerEvents: ConsumerEvents = {
  ...connectionEvents("consumer"),
  HEARTBEAT: "consumer.heartbeat",
  COMMIT_OFFSETS: "consumer.commit_offsets",
  GROUP_JOIN: "consumer.group_join",
  FETCH_START: "consumer.fetch_start",
  FETCH: "consumer.fetch",
  START_BATCH_PROCESS: "consumer.start_batch_process",
  END_BATCH_PROCESS: "consumer.end_batch_process",
  STOP: "consumer.stop",
  CRASH: "consumer.crash",
  HANDLER_TIMEOUT: "consumer.handler_timeout",
  REBALANCING: "consumer.rebalancing",
  RECEIVED_UNSUBSCRIBED_TOPICS: "consumer.received_unsubscribed_topics",
};
