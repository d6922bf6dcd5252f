/** The configs with which a reassignment is throttled. */

/** Of a topic. */
export const THROTTLED_REPLICAS = [
  "leader.replication.throttled.replicas",
  "follower.replication.throttled.replicas",
] as const;

/** Of a broker. */
export const REPLICATION_RATES = ["leader.replication.throttled.rate", "follower.replication.throttled.rate"] as const;
export const DIRECTORY_RATE = "replica.alter.log.dirs.io.max.bytes.per.second";
export const THROTTLE_RATES: readonly string[] = [...REPLICATION_RATES, DIRECTORY_RATE];
