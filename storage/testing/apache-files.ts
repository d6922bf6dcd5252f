/** The names of the files that Apache Kafka itself writes into a log directory and its logs. */
const names = [
  /^(\.lock|\.kafka_cleanshutdown|meta\.properties|bootstrap\.checkpoint|partition\.metadata|quorum-state)$/,
  /^((recovery-point|log-start|replication|cleaner)-offset|leader-epoch)-checkpoint$/,
  /^\d{20}(\.(log|index|timeindex|txnindex|snapshot)|-\d{10}\.checkpoint)(\.(deleted|cleaned|swap))?$/,
];

export const isApacheFile = (name: string): boolean => names.some((pattern) => pattern.test(name));
