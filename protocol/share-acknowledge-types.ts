/** The acknowledge types of ShareFetch and ShareAcknowledge. */
export const acknowledgeTypes = {
  /**
   * Offsets without a record, such as compacted ones and transaction markers. They are archived, never dead letters.
   */
  gap: 0,
  accept: 1,
  release: 2,
  reject: 3,
  renew: 4,
  /**
   * Odradek's own: a release that does not count as a delivery (ADR 65). Apache Kafka responds with INVALID_REQUEST for
   * the partition, and changes nothing.
   */
  giveBack: 100,
  /**
   * Odradek's own: the record's handler has failed. It is a release if the group has a dead-letter queue or a delivery
   * limit that the user has set, and otherwise a `giveBack`.
   */
  fail: 101,
} as const;
