/** The section of the manual that says what to do about each finding. */
import type { StatusFinding } from "../../../client/network/verdict.ts";

/**
 * By section of a page in docs/. A code that ends in a hyphen stands for all that begin with it, and are not listed.
 */
export const CODES_BY_PROCEDURE: Readonly<Record<string, string>> = {
  "recovery.md#after-a-crash": "node-down node-fenced voter-down node-starting",
  "recovery.md#after-a-blackout": "offline-partitions log-ends no-controller waiting-for-quorum unreachable",
  "recovery.md#a-node-runs-but-does-not-keep-up": `out-of-sync under-replicated under-min-isr broker-unreachable
    disk-slow disk-stalled disk-offline metadata-behind`,
  "recovery.md#records-that-were-set-aside": "records-set-aside",
  "recovery.md#correct-a-clock": "clock",
  "corruption.md#corruption": "range- replica- repair-waits metadata-log-repair",
  "corruption.md#when-no-copy-has-a-batch": "range-lost",
  "corruption.md#truncate-the-only-copy": "log-unloadable",
  "nodes.md#grow-from-one-node-to-three": "one-replica few-voters no-spare-replica",
  "nodes.md#replace-a-dead-broker-or-its-disk": "voter-replaced disk-corrupts",
  "nodes.md#replace-or-move-a-controller": "rack-voters",
  "nodes.md#change-a-nodes-ip-address-or-host-name": "controller-address",
  "nodes.md#add-a-controller": "controller-without-vote",
  "clusters.md#racks-and-fetching-from-followers": "rack-placement",
  "balancing.md#throttles": "reassignment copies-unfinished",
  "upgrade.md#upgrade": "other-release",
  "disk-space.md#free-space-on-a-full-disk": "disk-full disk-nearly-full no-room-to-set-aside",
  "disk-space.md#see-when-the-disk-will-be-full": "disk-filling disk-forecast",
  "disk-space.md#how-do-i-limit-the-disk-space": "budget-",
  "disk-space.md#records-that-are-deleted-unread": "unread-",
  "tls.md#replace-a-certificate": "node-certificate- listener-certificate- tls-files-rejected",
  "security.md#change-the-brokers-password": "broker-login-stale",
  "troubleshooting.md#a-client-cannot-connect-to-the-broker": "connection",
  "troubleshooting.md#the-tls-handshake-or-the-login-fails":
    "new-connections-fail tls- sasl- certificate- client-certificate-",
  "troubleshooting.md#the-broker-does-not-start": "node-file-invalid",
  "troubleshooting.md#not-enough-replicas-or-under-replicated-partitions":
    "min-isr-too-high default-min-isr new-topics-unavailable",
  "troubleshooting.md#the-group-coordinator-is-not-available":
    "groups-unavailable share-groups-unavailable transactions-unavailable",
  "reaching-the-cluster.md#one-port": "not-forwarded client-without-server-name",
  "status.md#a-node-has-other-metadata": "metadata-differs",
  "status.md#a-node-has-lost-topic-settings": "topic-settings-lost",
  "status.md#check-a-cluster": "no-report check-unfinished hidden-topics quorum mirrors",
  "tiered-storage.md#when-the-store-fails": "remote-",
  "tiered-storage.md#a-copy-of-a-node": "remote-tier-shared",
  "mirroring.md#pauses": "mirror-failed mirror-paused",
  "mirroring.md#monitoring": "mirror-lagging",
  "mirroring.md#credentials": "mirror-certificate",
  "upgrade.md#raise-the-feature-levels": "mirror-features",
  "mirroring.md#a-source-that-has-lost-its-history": "mirror-source-lost",
  "failover.md#recovery-points": "mirror-recovery-point",
  "backup.md#restoring": "restore-unfinished",
  "audit.md#audit-log": "audit-",
};

const procedures = new Map(
  Object.entries(CODES_BY_PROCEDURE).flatMap(([section, codes]) =>
    codes.split(/\s+/).map((code) => [code, `docs/${section}`]),
  ),
);

/** Undefined for a code of a later release. */
export function procedureOf(code: string): string | undefined {
  return procedures.get(code) ?? [...procedures].find(([start]) => start.endsWith("-") && code.startsWith(start))?.[1];
}

/** The procedure for a node that is down assumes that others have taken over, so these symptoms name their own. */
const WITHOUT_LEADER = ["no-controller", "offline-partitions"];

export function withProcedure(finding: StatusFinding): StatusFinding {
  const symptoms = finding.code === "node-down" ? finding.symptoms : undefined;
  const { code } = symptoms?.find((each) => WITHOUT_LEADER.includes(each.code)) ?? finding;
  return { ...finding, manual: finding.manual ?? procedureOf(code) };
}
