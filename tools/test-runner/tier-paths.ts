/**
 * The tier of each test file, by the longest path here with which its own begins. Any other file is a unit test, and
 * quick. docs/internals/testing.md has the time that each tier may take, and seconds.json what each job costs.
 */

export type Tier = "quick" | "ci" | "long";

const filesIn = (folder: string, ...names: string[]): string[] => names.map((name) => `${folder}${name}.test.ts`);

/** `npm test` is for a person who waits, and needs nothing but Node. */
const quick = [
  // One seed of each simulation, and the unit tests of the simulator and its checkers.
  ...filesIn("src/sim/", "quick", "mutants", "file-image", "log-events", "network", "process-disk"),
  "src/sim/ordinary/scripts.test.ts",
  "src/sim/raft/",
  "src/sim/share/",
  "src/sim/streams/",
  "tests/integration/faults/compactions.test.ts",
  // A short path through each part, on whole nodes. http/cluster.test.ts has three of them.
  "compat-tests/clients/kafkajs/kafkajs.test.ts",
  ...filesIn("src/sim/client/", "admin", "consumer", "producer"),
  ...filesIn("tests/integration/broker/", "access", "acknowledged", "corruption", "log-lines", "metrics", "quotas"),
  ...filesIn("tests/integration/broker/", "recover", "share", "transactions"),
  ...filesIn("tests/integration/", "apply/plans", "backup/tiered", "http/cluster", "http/password-sessions"),
  ...filesIn("tests/integration/", "mirror/cancel", "registry/command", "streams/takeover", "zookeeper/alone"),
];

const ci = [
  "compat-tests/",
  "src/sim/",
  "tests/",
  // Tests beside their modules that sweep seeds or faults, or move much data.
  "bench/gate.test.ts",
  "src/cli/odradek-commands/import-zookeeper/convert.test.ts",
  ...filesIn("src/broker/", "apis/produce/short-path", "partition/directories/log-move"),
  ...filesIn("src/common/", "runtime/disk/many-segments", "runtime/object-store/s3-upload", "schemas/schemas"),
  ...filesIn("src/connect/connectors/iceberg-sink/", "aging", "catalog/vendors", "key-order", "migration-model"),
  ...filesIn("src/connect/connectors/iceberg-sink/", "migrations", "model", "rollbacks", "upserts"),
  "storage/compaction/compaction.test.ts",
  "storage/log-dir/space-model.test.ts",
  "storage/repair/model.test.ts",
  "tools/fuzz/",
  "tools/sim.test.ts",
  // Apache Kafka's recorded responses.
  ...filesIn("compat-tests/apache/", "admin/scripts", "connect/rest/worker", "connect/worker-formats"),
  ...filesIn("compat-tests/apache/oracle/", "access", "cluster-answers", "follower-reads", "group-scripts"),
  ...filesIn("compat-tests/apache/oracle/", "invalid-input", "quorum", "raw", "records", "scripts"),
  "compat-tests/apache/connect/conversion/",
  // One live cluster of both kinds of node, and one directory that both use in turn.
  ...filesIn("compat-tests/apache/", "mixed/mixed", "directory/directory"),
  // No other test logs in with Kerberos.
  "compat-tests/apache/sasl/kerberos.test.ts",
  // These start no JVM.
  ...filesIn("compat-tests/apache/", "classes/protocol/rules", "mixed/views", "suite/verdicts"),
];

const long = [
  // Apache Kafka does not change between our commits, and its JVMs cost more than anything else.
  "compat-tests/apache/",
  ...filesIn("compat-tests/clients/", "console-tools/console", "groups/consumer-protocol", "groups/streams-groups"),
  ...filesIn("compat-tests/clients/", "legacy/oracle", "legacy/zk-cli", "old-tools/old-tools"),
  "compat-tests/clients/iceberg-engines/",
  "compat-tests/clients/kafka-streams/",
  ...filesIn("tests/docs/", "pipeline-restore", "zookeeper-quickstart"),
  "tests/system/connect/opensearch/",
  // Each packs or installs the project again. CI does that once, in package.test.ts.
  ...filesIn("tests/docs/", "dockerfile", "newest-tools"),
  "tests/docs/production-cluster/",
  "tests/system/package/libraries.test.ts",
  "tests/system/shop/",
  // CI has a shorter test of the same area.
  ...filesIn("src/sim/", "backup/mutants", "balancer/balancer", "tiered/tiered"),
  ...filesIn("tests/system/connect/histories/", "mariadb", "mysql"),
  ...filesIn("tests/system/status/", "cost", "notifications"),
  "tests/system/connect/mysql/restarts.test.ts",
  ...filesIn("tests/system/http/", "model", "reads-model"),
  "tests/system/registry/model.test.ts",
  ...filesIn("tests/system/", "hostile/hostile", "ingress/one-port", "share/share", "iceberg/rebuilds"),
  ...filesIn("tests/system/", "connect/snapshot-count", "deploy/apply/brokers", "console/demo", "console/parts"),
  ...filesIn("tests/system/connect/postgres/", "failover", "incremental", "migration", "verified"),
  ...filesIn("tests/system/ldap/", "clients", "console", "directories"),
  ...filesIn("tests/docs/", "iceberg-tutorial", "other-languages", "procedures", "site/site"),
  ...filesIn("tests/system/", "mirror/exactly-once", "test-kit/options", "transactions/kills"),
  ...filesIn("tests/system/connect/postgres/", "expiry", "pauses", "rereads"),
  ...filesIn("tests/system/", "cluster/controllers", "cluster/operator/operator", "deploy/image/compose"),
  ...filesIn("tests/system/", "http-limits/limits", "status/failures"),
  "src/sim/space/cluster.test.ts",
  // Real processes under faults that CI has in the simulator, or in a model of the same part.
  ...filesIn("tests/system/cluster/", "blackouts", "machines", "ranges", "repairs"),
  ...filesIn("tests/system/", "backup/librdkafka", "iceberg/kills", "share/jobs", "streams/kills"),
  ...filesIn("tests/system/", "backup/kills", "connect/postgres/kills", "mirror/drill"),
  ...filesIn("tests/system/", "cluster/interruptions/interruptions", "connect/mysql/kills", "registry/failover"),
];

export const PATHS_BY_TIER: Readonly<Record<Tier, readonly string[]>> = { quick, ci, long };
