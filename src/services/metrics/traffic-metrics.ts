/** Kafka's BrokerTopicMetrics: what was produced and fetched, in all and by topic. */
import type { ReplicaManager } from "../../broker/partition/replica-manager.ts";
import type { Traffic } from "../../broker/partition/traffic.ts";
import { type Family, sample } from "../../common/http/exposition.ts";

type Count = { [Key in keyof Traffic]: Traffic[Key] extends number ? Key : never }[keyof Traffic];

const counts: readonly (readonly [name: string, count: Count, help: string])[] = [
  ["messagesin", "messagesIn", "Records appended."],
  ["bytesin", "bytesIn", "Bytes of appended batches, as received from producers."],
  ["bytesout", "bytesOut", "Record bytes fetched by clients."],
  ["bytesrejected", "bytesRejected", "Bytes rejected because a batch was larger than max.message.bytes."],
  ["totalproducerequests", "produceRequests", "Produce requests, counted per partition."],
  [
    "failedproducerequests",
    "failedProduceRequests",
    "Produce requests that failed with an unexpected error, counted per partition.",
  ],
  ["totalfetchrequests", "fetchRequests", "Fetch requests, counted per partition read. Sessions skip idle partitions."],
  [
    "failedfetchrequests",
    "failedFetchRequests",
    "Fetch requests that failed with an unexpected error, counted per partition.",
  ],
];

const nodeCounts = [
  ["replicationbytesin", "replicationBytesIn", "Bytes replicated from leaders to this broker."],
  ["replicationbytesout", "replicationBytesOut", "Bytes replicated from this broker to followers."],
  ["reassignmentbytesin", "reassignmentBytesIn", "Bytes replicated to replicas that a reassignment adds here."],
  ["reassignmentbytesout", "reassignmentBytesOut", "Bytes replicated from here to replicas that a reassignment adds."],
  ["producemessageconversions", "produceConversions", "Records converted from the formats of legacy producers."],
  ["fetchmessageconversions", "fetchConversions", "Records in the batches converted for legacy consumers."],
] as const;

/** As in Apache a topic has no counter until there is something to count. */
export function trafficMetrics(replicas: ReplicaManager): Family[] {
  const { traffic } = replicas;
  const counter = (name: string, help: string, samples: Family["samples"]): Family => {
    return { name: `kafka_server_brokertopicmetrics_${name}_total`, type: "counter", help, samples };
  };
  const topics = [...replicas.topicTraffic()];
  return [
    ...counts.map(([name, count, help]) => {
      const counted = topics.filter(([, ofTopic]) => ofTopic[count] > 0);
      const byTopic = counted.map(([topic, ofTopic]) => sample(ofTopic[count], { topic }));
      return counter(name, help, [sample(traffic[count], {}), ...byTopic]);
    }),
    ...nodeCounts.map(([name, count, help]) => counter(name, help, [sample(traffic[count], {})])),
  ];
}
