/** An administrator of kafkajs, connected for as long as it is used. */
import { type Admin, type ITopicConfig, type Kafka, KafkaJSProtocolError } from "kafkajs";

export async function withAdmin<T>(kafka: Kafka, use: (admin: Admin) => Promise<T>): Promise<T> {
  const admin = kafka.admin();
  await admin.connect();
  return use(admin).finally(() => admin.disconnect());
}

/**
 * Resolves when a broker names their leaders. Apache's learns of a topic a moment after it has answered for it, and the
 * `waitForLeaders` of kafkajs gives up where it comes too early.
 */
export async function createTopics(admin: Admin, topics: ITopicConfig[]): Promise<void> {
  await admin.createTopics({ topics, waitForLeaders: false });
  await heardOf(() => admin.fetchTopicMetadata({ topics: topics.map(({ topic }) => topic) }));
}

/** Each broker hears of a topic in its own time, and kafkajs asks any of them. */
export async function heardOf<Result>(ask: () => Promise<Result>): Promise<Result> {
  for (;;) {
    try {
      return await ask();
    } catch (cause) {
      if (!(cause instanceof KafkaJSProtocolError) || cause.type !== "UNKNOWN_TOPIC_OR_PARTITION") throw cause;
    }
    await Bun.sleep(50);
  }
}
