/** The Apache Kafka release that is the specification. CONTRIBUTING.md says how to move to the next one. */
export const KAFKA_RELEASE = "4.4.0";
