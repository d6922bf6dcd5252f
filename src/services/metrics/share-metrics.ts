/** Share sessions, and Kafka's ShareGroupMetrics for the share partitions that this node leads or has led. */
import { acknowledgeTypes } from "../../../protocol/share-acknowledge-types.ts";
import type { Services } from "../../broker/apis/handler/services.ts";
import { type Family, gaugeOf, sample } from "../../common/http/exposition.ts";

const meters = [
  ["recordcount_count", "records", "Records written to the group's dead-letter topic."],
  ["totalproducerequests_total", "produceRequests", "Attempts to write a batch to the group's dead-letter topic."],
  [
    "failedproducerequests_total",
    "failedProduceRequests",
    "Failed attempts to write to the group's dead-letter topic.",
  ],
] as const;

const { accept, release, reject, renew } = acknowledgeTypes;
const ackTypes = Object.entries({ Accept: accept, Release: release, Reject: reject, Renew: renew });

export function shareMetrics({ shareSessions, sharePartitions, deadLetterTopics }: Services): Family[] {
  return [
    gaugeOf("kafka_server_sharesessioncache_sharesessionscount", "Share sessions.", shareSessions.count),
    gaugeOf(
      "kafka_server_sharesessioncache_sharepartitionscount",
      "Partitions in share sessions.",
      shareSessions.cachedPartitions,
    ),
    {
      name: "kafka_server_sharegroupmetrics_recordacknowledgements_total",
      type: "counter",
      help: "Records that share consumers have acknowledged.",
      samples: ackTypes.map(([ackType, type]) => sample(sharePartitions.acknowledged.get(type) ?? 0, { ackType })),
    },
    ...deadLetterMetrics(deadLetterTopics.counts),
  ];
}

export function deadLetterMetrics(byGroup: Services["deadLetterTopics"]["counts"]): Family[] {
  if (byGroup.size === 0) return [];
  return meters.map(([name, count, help]) => ({
    name: `kafka_server_sharegroupmetrics_deadletterqueue${name}`,
    type: "counter",
    help,
    samples: Array.from(byGroup, ([group, counts]) => sample(counts[count], { group })),
  }));
}
