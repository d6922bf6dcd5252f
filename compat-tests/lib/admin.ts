/** An administrator of kafkajs, connected for as long as it is used. */
import type { Admin, ITopicConfig, Kafka } from "kafkajs";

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
  for (;;) {
    try {
      await admin.fetchTopicMetadata({ topics: topics.map(({ topic }) => topic) });
      return;
    } catch (error) {
      if ((error as { type?: string }).type !== "UNKNOWN_TOPIC_OR_PARTITION") throw error;
    }
    await Bun.sleep(20);
  }
}
