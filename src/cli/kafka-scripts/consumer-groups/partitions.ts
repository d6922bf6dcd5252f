/** The partitions that `--topic NAME` and `--topic NAME:0,1` select. */
import { javaHash } from "../../../../base/java-hash.ts";
import type { KafkaError } from "../../../../protocol/errors.ts";
import type { TopicPartition } from "../../../client/admin/topics.ts";
import type { Client } from "../../../client/client.ts";
import { failureOf } from "../../../client/errors.ts";
import { partitionName } from "../../../client/topic-partitions.ts";
import { parseIds } from "../../frame/text.ts";
import { inPresizedOrder } from "../common/java.ts";

export interface Selection {
  readonly partitions: TopicPartition[];
  /** The topics that were named without partitions and could not be described. */
  readonly failures: { readonly topic: string; readonly failure: KafkaError }[];
}

export async function selectPartitions(client: Client, texts: readonly string[]): Promise<Selection> {
  const { listed = [], whole = [] } = Object.groupBy(texts, (text) => (text.includes(":") ? "listed" : "whole"));
  const partitions = listed.flatMap((text) => {
    const topic = text.slice(0, text.indexOf(":"));
    return parseIds("topic", text.slice(topic.length + 1)).map((partition) => ({ topic, partition }));
  });
  const failures: Selection["failures"] = [];
  const { topics } = await client.retry(() => client.metadata([...new Set(whole)]));
  for (const described of inPresizedOrder(topics, ({ name }) => javaHash(name ?? ""))) {
    const topic = described.name ?? "";
    const failure = failureOf(described);
    if (failure !== null) failures.push({ topic, failure });
    for (let partition = 0; partition < described.partitions.length; partition++) partitions.push({ topic, partition });
  }
  return { partitions: [...new Map(partitions.map((each) => [partitionName(each), each])).values()], failures };
}
