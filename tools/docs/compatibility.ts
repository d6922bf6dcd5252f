/**
 * docs/compatibility.md: what works as in Apache Kafka and what does not, from the registry, the settings and the
 * lists.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { AnyRow } from "../../src/config/row.ts";
import { groupLevelRows } from "../../src/config/rows/group-level.ts";
import { topicRows } from "../../src/config/rows/topic.ts";
import { apacheRows } from "../../src/config/table.ts";
import { apiRows } from "./apis.ts";
import { code, list, page, table } from "./markdown.ts";

/** Lists of known differences: title → reason. They may only shrink. */
const lists: readonly (readonly [what: string, path: string])[] = [
  ["Answers to raw requests, compared field by field", "compat-tests/oracle/raw.known.json"],
  ["What Apache's scripts print, compared line by line", "compat-tests/oracle/scripts.known.json"],
];

function known(path: string): Record<string, string> {
  return JSON.parse(readFileSync(join(import.meta.dirname, "../..", path), "utf8"));
}

function missingApis(): string {
  const missing = apiRows().filter((row) => row[3] === "no");
  return table(
    ["Key", "API", "Versions in Kafka"],
    missing.map(([key = "", name = "", versions = ""]) => [key, name, versions]),
  );
}

function statusRow(level: string, rows: readonly AnyRow[]): string[] {
  const count = (status: AnyRow["status"]) => String(rows.filter((row) => row.status === status).length);
  return [level, count("works"), count("accepted"), count("refused")];
}

function differences(): string {
  return lists
    .map(([what, path]) => {
      const entries = Object.entries(known(path));
      if (entries.length === 0) return `${what}: no known difference.`;
      return `${what}:\n\n${table(["Case", "Reason"], entries)}`;
    })
    .join("\n\n");
}

const settings = [
  "Nodes, topics, groups and client metrics subscriptions accept and refuse the same settings as Apache's classes, and read the same values (`compat-tests/oracle/settings.test.ts`). Differences:",
  list(
    "Java classes cannot be loaded: a setting that takes the name of a class accepts only Kafka's own.",
    "An empty `metadata.log.dir`, with which Apache writes into the root of the file system, is refused, as are ports that do not exist.",
    "`controller.listener.names` may be in lower case.",
    "A file without `process.roles` starts a node that is broker and controller, on its own.",
    "A container has no default `CLUSTER_ID`; Apache's image gives the same one to everybody.",
    "`flush.ms` is checked by a timer for each log. Apache looks for logs that are due every `log.flush.scheduler.interval.ms`, which by default is never.",
    "With `odradek.flush.before.ack=false` a consumer may see a record while its producer still waits for the sync that `flush.messages` demands. With Apache it sees the record after the sync.",
  ),
];

const compaction = [
  "## Compressed batches",
  "MESSAGE_TOO_LARGE, upon which a producer splits its batch, also refuses a batch that inflates to more than 128 MiB, and one of more than a million records with more than four of them per byte. Apache takes any.",
  "## Compaction",
  "Apache Kafka and Odradek compact the same directory to the same segments, indexes and checkpoint, three times over (`compat-tests/oracle/compaction.test.ts`). Batches that are compressed again hold the same records in other bytes, because the libraries differ. Differences:",
  list(
    "A batch whose checksum is wrong is never rewritten: its partition is not compacted again before the next start.",
    "A transaction that was aborted before the part being compacted does not hide the keys of the producer's next one. As its source reads, Apache's does if the map of keys is full within a segment, and a deleted record can come back.",
    "If a batch of the first two formats must stay although its records go, an empty batch takes its place. Apache stops compacting the partition.",
    "Compacted segments are on the device before they replace the old ones, and a full disk makes compaction wait. Apache takes the directory offline.",
    "A former leader gives up records that were never committed, also where compaction has hidden the offset at which its log and the new leader's part. With Apache it keeps them, and replicas in sync differ ([ADR 20](adr/0020-where-logs-part-in-a-gap.md)).",
    "Keys are told apart by a keyed hash of 128 bits instead of MD5, in the same memory.",
    "`log.cleaner.threads` only divides the memory: one log is compacted at a time, in slices of two milliseconds.",
  ),
];

/** Where the other answer is the safer one, and no client can tell but by what it does not lose. */
const elections = [
  "## Leader elections",
  "Differences, each compared with a running Apache Kafka (`compat-tests/oracle/cases/brokers.ts`, `admin.ts`, `compat-tests/cluster/identity.test.ts`):",
  list(
    "A replica that is moved away leaves the eligible leader replicas (KIP-966) as well. Apache keeps it there, and the partition may then have no leader before an unclean election.",
    "A last known leader whose disk was lost is not elected if there are other replicas. Apache's controller elects it, and the others give up what they have.",
    "If the only replica was assigned to no directory while its log was damaged, it leads as soon as it is back. With Apache's controller it waits for the next change of its broker.",
    "A move of replicas that is asked to go back to what was there before ends at once. Apache's never ends until it is cancelled, because it waits for the replicas that it removes. A replica that was to go, and is asked for again, stays; Apache's move still removes it.",
    "Partitions that are added to a topic while its first one moves get as many replicas as that will have after the move. With Apache they get as many as it has meanwhile, which may be twice as many, and keep them.",
    "A broker registers again if another registration took its id while it was suspended, or if it is unregistered while it runs. Apache's is refused until it is restarted.",
  ),
];

const groups = [
  "## Groups",
  "Both protocols of consumer groups work, the classic one and that of KIP-848 (`group.protocol=consumer`), with subscriptions by pattern, and a group can change from one to the other while it works (`compat-tests/groups`, `compat-tests/oracle/cases/consumer-groups.ts`). A group of the newer protocol keeps its epoch when its coordinator moves between nodes of Apache and Odradek (`compat-tests/mixed/groups.test.ts`); nodes of 4.0 store no hash of its topics, and assign it once more.",
  "A group id belongs to consumers, to a share group or to an application of Kafka Streams. As with Apache, a member of another kind is refused, or takes over the id if the group has no members and Apache allows it (`compat-tests/oracle/cases/group-kinds.ts`).",
  "Differences:",
  list(
    "A pattern may have 1,000 characters and 1,000 compiled instructions, a group may have 100 patterns, and the names that match a pattern may have 900,000 characters together. Apache has no such limits.",
    "When a group goes back to the classic protocol, only the partitions that each member already has are noted, not those that it was still to get. With Apache, two members may get the same partition if the group changes again at once.",
    "A newly elected coordinator answers requests that only read (offsets, descriptions, lists) from all that it has loaded. Apache's answers from its high watermark: that may lie before a commit that the last coordinator has acknowledged, and stays there while fewer than `min.insync.replicas` replicas are in sync.",
    "If the clock was set back, or the next coordinator's clock is behind, groups are assigned and patterns evaluated as always. Apache's wait for as long as the clocks differ.",
    "If a request names the same group more than three times, it is described three times. Apache describes it each time.",
  ),
];

const quotas = [
  "## Quotas",
  "All of Apache's quotas are enforced, with the same waits (`compat-tests/oracle/quotas.test.ts`). What to know:",
  list(
    "`request_percentage` is a share of the node's single event loop: 100 is all of it. The time that a request waits does not count.",
    "Only clients with a quota are measured, from their first request under it.",
    "A quota for an address needs the address itself: host names are not resolved.",
    "As with Apache, connections to a controller are counted apart. There is no limit on how fast they are made.",
  ),
];

const directories = [
  "## Moves between log directories",
  "If a stop, a crash or a truncation of the log interrupts a move (`kafka-reassign-partitions` with `log_dirs`, AlterReplicaLogDirs), the move is given up and its copy deleted. The replica stays whole where it was, `--verify` says that it is not being moved, and `--execute` begins anew. Apache resumes the move.",
  "## Kept, but not served",
  "Access rules in an Apache directory are kept without an authorizer, and delegation tokens without `delegation.token.secret.key`: the node names them at the start, and a Kafka broker that opens the directory again can use them (`compat-tests/directory/kept.test.ts`). Transactions go on: their coordinator loads them, and ends those that are decided or take too long.",
];

const shareGroups = [
  "## Members of share groups",
  "Members get the same records in the same batches as with Apache, and may answer in the same ways (`compat-tests/oracle/cases/share-fetches.ts`, `compat-tests/share`). Differences:",
  list(
    "An unknown topic id is refused for its partitions only. Apache's broker fails on it, and refuses the whole fetch.",
    "A fetch takes up to 1 MiB from each partition, or one batch. Apache takes as much as the client allows.",
    "Records that a client is not sent because of its quota are released at once. With Apache they stay locked, and count as delivered.",
    "A member that leaves also releases its records on partitions that it no longer reads.",
    "Records that were deleted from the log are skipped at once. Apache's next fetch is empty.",
    "Apache's own metrics of share groups do not exist.",
  ),
  "## The state of share groups",
  "What has been delivered to share groups is stored as Apache stores it, record by record (`src/share/state/comparison`), and stays valid when a directory goes from one to the other (`compat-tests/directory/share-state.test.ts`). Differences:",
  list(
    "A state batch that ends before it begins is refused. Apache's coordinator never finishes with it.",
    "A late request, which arrives after others that were sent later, takes nothing back: a write does not lower the start of a group, and a group that has begun to read a partition is not initialized anew. With Apache's coordinator, the next leader may then deliver accepted records again.",
    "While a share coordinator moves or is being looked for, it is asked again after 50 ms, then at growing intervals, for half a minute. Apache's first wait is two seconds.",
  ),
];

const transactions = [
  "## Offsets by time",
  "After DeleteRecords, a time before the deletion leads to the first record that is left. Apache finds none until the files of the deleted records are gone, which may take five minutes: `offsetsForTimes` then answers null, and `auto.offset.reset=by_duration` waits.",
  "## Idempotent producers",
  "A log remembers a producer for `producer.id.expiration.ms` after its last write, even if its records are old (a backfill, a mirror). Apache goes by the timestamps of the records and may forget a producer that still writes: a batch that is sent again is then there twice.",
  "## Transactions",
  "If the coordinator has aborted a transaction because it took too long, a later commit is answered with PRODUCER_FENCED, as in a later Kafka: a Kafka Streams thread goes on after that. 4.3.1 answers INVALID_TXN_STATE, which ends the thread.",
  "Apache's Java producer (4.3.1; the source of 4.4.0 reads the same) may end a transaction before it has sent its records, if `abortTransaction()` follows `send()` on a busy machine. It then sends them with the next transaction, and they count if that is committed. This happens with Apache's brokers too. A `commitTransaction()` that overtakes all of its records is a commit of nothing, which either broker refuses with INVALID_TXN_STATE. Call `flush()` first, and nothing is left to send.",
  "A pattern for ListTransactions (`kafka-transactions list --transactional-id-pattern`) may have 1,000 characters and 1,000 compiled instructions: a larger one would hold up all other requests.",
];

const ecosystem = [
  "## Kafka Streams",
  "Applications of Kafka Streams 4.3.1 work unchanged: repartition topics, changelogs, windows, global tables, standby replicas and `kafka-streams-application-reset`, with `processing.guarantee=exactly_once_v2` or without it, also while brokers and instances fail (`compat-tests/streams`). So does `group.protocol=streams` (KIP-1071): the broker assigns the tasks, places standby replicas and creates the internal topics, with Apache's answers and records (`compat-tests/oracle`, `compat-tests/groups/streams-groups.test.ts`). Differences:",
  list(
    "An instance with `application.server` whose source topics are missing is told so. Apache answers UNKNOWN_SERVER_ERROR.",
    "An instance that reports other tasks than those assigned to it is told them again. With Apache, an instance that misses an answer may never run them.",
    "An application may have up to 50,000 tasks. The topology of a larger one is refused with STREAMS_INVALID_TOPOLOGY.",
  ),
  "## Kafka Connect",
  "Connect 4.3.1 works in distributed mode, with `exactly.once.source.support` or without it. MirrorMaker 2 copies between clusters of Apache and Odradek in both directions, with the settings of topics and the offsets of groups (`compat-tests/connect`).",
  "## Clusters with Apache's nodes",
  "Nodes of Apache Kafka 4.3.1 can have every role in a cluster with Odradek. Nodes of 4.0.1 and 4.2.0 can be brokers of Odradek's controllers and controllers of Odradek's brokers, with the features that they know (`compat-tests/mixed`). In a quorum whose voters change (KIP-853) either kind can lead, add and remove voters of the other, and make static voters dynamic (`npm run mixed -- --voters`). A controller of Odradek can join by itself (`controller.quorum.auto.join.enable`) even if a release before 4.2 leads.",
  "Either kind can coordinate transactions that write to partitions led by the other, and that commit offsets of groups coordinated by the other (`compat-tests/mixed/exactly-once.test.ts`).",
];

const metrics = [
  "## Metrics",
  "Without a JVM there is no JMX: `kafka-jmx` finds nothing to connect to, and `metric.reporters` and related settings are accepted without effect. Instead, `odradek.metrics.listener` opens `/metrics` for Prometheus:",
  list(
    "gauges of replicas, logs, log directories, the controller and raft",
    "what is produced and fetched, in total and by topic (BrokerTopicMetrics)",
    "requests, errors and times by API (RequestMetrics)",
    "groups by type and state, their offsets and rebalances (GroupCoordinatorMetrics); they are current, while Apache counts groups once a minute",
    "what only Odradek counts (`odradek_log_*`)",
  ),
  "Apache's metrics have the names that the JMX exporter's example for Kafka gives them, and count the same (`compat-tests/oracle/metrics.test.ts`). Quantiles of times cover the last two to five minutes and are accurate to a thirty-second.",
  "There are no metrics for times in queues (there are no queues), sizes and conversions of requests, and the traffic of reassignments alone. Of the clients with quotas, a thousand for each kind are shown. What a node asks of itself is not a request, so a node that is broker and controller shows neither heartbeats nor forwarded requests. While a node starts, the answer is 503.",
];

const listeners = [
  "## Listeners",
  "PLAINTEXT, SSL, SASL_PLAINTEXT and SASL_SSL: [security.md](security.md).",
  "## TLS",
  "SSL and SASL_SSL listeners take Apache's settings unchanged. Differences:",
  list(
    "A client whose certificate is not trusted is disconnected without an alert that says why.",
    "A handshake may take 30 seconds, not `connections.max.idle.ms`.",
    "TLS 1.3 always has its three cipher suites, whatever `ssl.cipher.suites` names. Suites with DHE, and suites with CBC and SHA-384, are not supported.",
    "A listener without a certificate keeps the node from starting.",
    "If a key store has several private keys, the first one is used.",
    "Patterns in `ssl.principal.mapping.rules` cannot use look-around.",
  ),
  "## SASL",
  "PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 and OAUTHBEARER work for clients and between nodes, the last with tokens that an identity provider has signed: [security.md](security.md). Before and after a login, the same bytes get the same answers as from Apache (`compat-tests/sasl`). Delegation tokens work as Apache's do.",
  "Not supported are GSSAPI (Kerberos), unsigned tokens, JAAS files of the JVM (`java.security.auth.login.config`), and login modules other than Kafka's own three. A listener that enables a mechanism which is not supported keeps the node from starting. Differences:",
  list(
    "An unknown SCRAM user is refused at the same step as a wrong password, so that nobody can find out which users exist. Apache refuses one message earlier.",
    "A client that sends the channel binding of another header is refused, as RFC 5802 demands.",
  ),
  "## Access rules",
  "`authorizer.class.name` accepts Apache's StandardAuthorizer, with its settings, rules, answers and log lines: [security.md](security.md). With another class the node does not start.",
];

export function compatibilityDocument(): string {
  const refused = (apacheRows as readonly AnyRow[]).filter((row) => row.status === "refused");
  return page(
    "# Compatibility",
    "Apache Kafka 4.3.1 is the reference. This page is made from the registry of APIs, the table of settings and the lists of known differences that the compatibility tests keep; those lists may only shrink. The other differences below are on purpose.",
    "## APIs that are not supported yet",
    "They are not advertised in ApiVersions, so clients do not try them. All others are served in every stable version: [generated/apis.md](generated/apis.md).",
    missingApis(),
    "## Settings",
    table(
      ["Level", "Works", "Accepted, no effect yet", "Refused"],
      [statusRow("Broker", apacheRows), statusRow("Topic", topicRows), statusRow("Group", groupLevelRows)],
    ),
    "[generated/config.md](generated/config.md) lists each setting with its default and status. " +
      `Refused, because they would promise what does not exist: ${refused.map((row) => code(row.name)).join(", ")}.`,
    ...settings,
    "## Known differences",
    differences(),
    ...compaction,
    ...elections,
    ...groups,
    ...quotas,
    ...directories,
    ...shareGroups,
    ...transactions,
    ...ecosystem,
    ...metrics,
    ...listeners,
  );
}
