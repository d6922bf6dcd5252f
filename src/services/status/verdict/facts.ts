/** The input of the verdict: what is known about a cluster at one moment. Facts contain no judgement. */

import type { Steps } from "../../../../base/slices.ts";
import type { ServerCheck } from "../../../../protocol/own/messages/check-directory.ts";
import type { DescribeEventLoopResponse } from "../../../../protocol/own/messages/describe-event-loop.ts";
import type { MissingLog } from "../../../../protocol/own/messages/give-up-logs.ts";
import type { SpaceReport } from "../../../../protocol/own/messages/space-report.ts";
import type { TopicOwner } from "../../../broker/config/own-topics.ts";
import type { UsabilitySetting } from "../../../broker/config/usability.ts";
import type { ClockReading } from "../../../broker/lifecycle/health/clocks.ts";
import type { QuorumProgress } from "../../../broker/lifecycle/health/voters.ts";
import type { DuplicateBroker } from "../../../broker/metadata/controller/duplicate-brokers.ts";
import type { TopicSetting } from "../../../broker/metadata/records/setting-copies.ts";
import type { MissingSegments } from "../../../broker/partition/remote-tier.ts";
import type { CertificateStatus } from "../../../broker/security/listener-tls.ts";
import type { MirrorDescription } from "../../mirror/types.ts";
import type { ApplicationReport, BackupSchedule, Silence } from "./application-facts.ts";
import type { Finding } from "./finding.ts";
import type { FindingCode } from "./finding-table.ts";

export interface DiskFacts {
  readonly path: string;
  /** Both are 0 for an offline directory. */
  readonly totalBytes: number;
  readonly usableBytes: number;
  readonly isOffline: boolean;
  /** Producers are rejected for lack of space. */
  readonly isFull: boolean;
}

/** A new connection to another node that has failed. */
export interface LinkFailure {
  readonly target: number;
  readonly listener: string;
  readonly step: "network" | "tls" | "login" | "authorization";
  readonly reason: string;
}

/** A hash of one part of the metadata. The node had that content at every offset from `fromOffset` to `toOffset`. */
export interface MetadataDigest {
  readonly part: string;
  readonly hash: number;
  readonly fromOffset: number;
  readonly toOffset: number;
  /** With the settings: the own topic settings that no controller has copied yet, and the first of them. */
  readonly uncopied?: { readonly count: number; readonly first: readonly TopicSetting[] };
}

export interface RemoteTierFacts {
  /** The error is that a copy of the node uses the store too. */
  readonly hasTwin?: true;
  readonly location: string;
  readonly error: string | null;
  readonly missing: readonly MissingSegments[];
}

/** The quorum that a node follows, and what it could notify of. */
export interface NodeStanding {
  readonly clusterId: string;
  /** Null unless the node reaches it. */
  readonly leaderId: number | null;
  readonly voters: readonly number[];
  /** Its broker is registered, and has finished its startup. */
  readonly isServing: boolean;
  /** Those for which it has a URL. */
  readonly channels: readonly NotificationChannel[];
}

export type NotificationChannel = "webhook" | "ping";

export interface DeliveryFailure {
  readonly channel: NotificationChannel;
  /** Without the URL. */
  readonly reason: string;
  readonly sinceMs: number;
}

/**
 * What only a node knows of itself. It travels between nodes as JSON. Every field is optional, because the node may run
 * another release.
 */
export interface NodeReport extends Omit<DescribeEventLoopResponse, "errorCode"> {
  readonly release?: string;
  readonly uptimeMs?: number;
  /** How far the node's clock has jumped ahead, as far as retention does not follow it yet. */
  readonly heldJumpMs?: number | undefined;
  /** A controller's registration has no rack. */
  readonly rack?: string | null;
  readonly hasController?: boolean;
  /** Only from the active controller. */
  readonly quorum?: QuorumProgress | undefined;
  readonly disks?: readonly DiskFacts[];
  /** The ids of former log directories for which replicas are offline. */
  readonly missingDirectories?: readonly string[];
  /** The replicas that are offline, because their own directories are gone. */
  readonly missingLogs?: { readonly count: number; readonly first: readonly MissingLog[] };
  readonly space?: SpaceReport | undefined;
  readonly settings?: Readonly<Partial<Record<UsabilitySetting, number>>>;
  readonly certificates?: readonly (CertificateStatus & { readonly isBetweenNodes: boolean })[];
  /** Only from a node of `odradek init` or `join`, which renews its certificate after half of this time. */
  readonly certificateLifetimeMs?: number;
  readonly linkFailures?: readonly LinkFailure[];
  /** The nodes to which a new connection has neither opened nor failed yet. */
  readonly pendingLinks?: readonly number[];
  /** Why the node would not start with its files as they are now. */
  readonly startupError?: string | null | undefined;
  readonly digests?: readonly MetadataDigest[];
  readonly remoteTier?: RemoteTierFacts | undefined;
  /** How many groups are in each partition of `__consumer_offsets` that the node leads. */
  readonly groupCounts?: Readonly<Record<number, number>> | undefined;
  /** The other checks that have no result yet. Each completes "Node 1 has not finished checking". */
  readonly unfinished?: readonly string[];
  /** Missing up to release 0.9, like the fields below. */
  readonly standing?: NodeStanding;
  /** Missing on a node that is only a controller, and while the check runs. */
  readonly applications?: ApplicationReport | undefined;
  /** Only from the active controller. */
  readonly duplicates?: readonly DuplicateBroker[];
  readonly directoryServers?: readonly ServerCheck[] | undefined;
  readonly deliveryFailures?: readonly DeliveryFailure[];
}

/** The entry of `unfinished` for `startupError`. */
export const FILES_CHECK = "its files";

export interface NodeFacts {
  readonly id: number;
  readonly host?: string | undefined;
  /** See `MachineOf`. A client sees addresses that a router may share, so it takes each node for a machine. */
  readonly machine?: number | undefined;
  readonly isBroker: boolean;
  readonly isController: boolean;
  readonly rack: string | null;
  readonly isFenced: boolean;
  readonly isCordoned: boolean;
  readonly fencedSinceMs?: number | undefined;
  /** `min.insync.replicas` in a broker's file, and the value that it applies. */
  readonly minInsync?: { readonly ofFile: number; readonly applied: number } | undefined;
  /** Null if the node did not respond. Nearly empty for a node of Apache Kafka. */
  readonly report: NodeReport | null;
  /** Why there is no report. */
  readonly failure?: Pick<LinkFailure, "step" | "reason"> | undefined;
  readonly clock?: ClockReading | undefined;
}

export interface ReplicaFacts {
  /** -1 if the partition is offline. */
  readonly leader: number;
  readonly replicas: readonly number[];
  readonly isr: readonly number[];
  readonly addingReplicas: readonly number[];
  readonly removingReplicas: readonly number[];
}

export interface TopicFacts {
  readonly name: string;
  /** The service that keeps its state in the topic. */
  readonly owner: TopicOwner | null;
  readonly minIsr: number;
  readonly isTiered: boolean;
  readonly isBeingRestored: boolean;
  readonly validatesSchemas: boolean;
  readonly partitions: ReadonlyMap<number, ReplicaFacts>;
}

/** The node has stopped, because the quorum's leader lacked metadata that it knew to be committed. */
export interface StopNotice {
  readonly nodeId: number;
  readonly timeMs: number;
}

export interface QuorumFacts {
  readonly hasLeader: boolean;
  /** Empty for a cluster with ZooKeeper. */
  readonly voters: readonly number[];
  /** Null if the leader has not given it. */
  readonly progress: QuorumProgress | null;
  /** The registered controllers that are no voters, if the quorum's epoch is as high as after a recovery. */
  readonly possiblyRecoveredWithout?: readonly number[];
  /** The voters that have never registered, which a controller does as soon as it has the metadata. */
  readonly unregistered?: readonly number[];
  readonly stopNotices?: readonly StopNotice[];
  /** What the registered controllers that are no voters say. */
  readonly outsiders?: readonly (NodeStanding & { readonly id: number })[];
}

/** Temporary settings that exist although nothing is moving. */
export interface LeftoverFacts {
  readonly throttledTopics: readonly string[];
  readonly throttledBrokers: readonly number[];
  /** Those with the cordon of a drain that still have replicas. */
  readonly cordonedBrokers: readonly number[];
  readonly hasUnfinishedShrink: boolean;
}

export interface StatusFacts {
  readonly clusterId: string;
  readonly judgedBy: number | null;
  readonly nowMs: number;
  /** In the order of their ids. */
  readonly nodes: readonly NodeFacts[];
  readonly quorum: QuorumFacts;
  /** Those that the caller may describe. */
  readonly topics: readonly TopicFacts[];
  /** The coordinators' topics that exist, whether the caller may describe them or not. */
  readonly coordinatorTopics: readonly TopicFacts[];
  readonly mirrors: readonly MirrorDescription[];
  /** Only a broker knows these three. */
  readonly backups?: readonly BackupSchedule[];
  readonly silences?: readonly Silence[];
  /** The results of comparing the topic policies and masking rules with the topics. Null while that runs. */
  readonly policyFindings?: readonly Finding[] | null;
  /** Only from a broker, and for a caller that may describe the settings. */
  readonly leftovers?: LeftoverFacts | undefined;
  /** What could not be gathered. `subject` completes "Cannot check". */
  readonly gaps: readonly { readonly code: FindingCode; readonly subject: string; readonly reason: string }[];
  /** The flags with which a printed command reaches the cluster. */
  readonly connection: string;
  /** Reports name all topics and groups, so a rule must leave out those that the caller may not describe. */
  mayDescribe(type: "TOPIC" | "GROUP", name: string): boolean;
  /** The caller may describe the brokers' settings. */
  readonly seesSettings: boolean;
}

/** A pure function. One whose work grows with the partitions is a generator, so that a broker runs it in slices. */
export type Rule = (facts: StatusFacts) => Finding[] | Steps<Finding[]>;

/** If false, a rule must not quote an error, because its text may name any topic. */
export const seesAllTopics = ({ gaps }: StatusFacts): boolean => !gaps.some(({ code }) => code === "hidden-topics");

/** The reports that have arrived, each with the id of its node. */
export function reportsIn({
  nodes,
}: {
  readonly nodes: readonly Pick<NodeFacts, "id" | "report">[];
}): (NodeReport & { readonly broker: number })[] {
  return nodes.flatMap(({ id, report }) => (report === null ? [] : { ...report, broker: id }));
}
