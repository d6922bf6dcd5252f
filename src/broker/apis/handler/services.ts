/** The components of a node that handlers may call. `src/node/broker.ts` builds this object once. */

import type { Clock, Logger, Random, StartThread } from "../../../../base/ports.ts";
import type { AddRaftVoterRequest, AddRaftVoterResponse } from "../../../../protocol/generated/add-raft-voter.ts";
import type {
  BeginQuorumEpochRequest,
  BeginQuorumEpochResponse,
} from "../../../../protocol/generated/begin-quorum-epoch.ts";
import type { EndQuorumEpochRequest, EndQuorumEpochResponse } from "../../../../protocol/generated/end-quorum-epoch.ts";
import type { FetchRequest, FetchResponse } from "../../../../protocol/generated/fetch.ts";
import type { FetchSnapshotRequest, FetchSnapshotResponse } from "../../../../protocol/generated/fetch-snapshot.ts";
import type {
  RemoveRaftVoterRequest,
  RemoveRaftVoterResponse,
} from "../../../../protocol/generated/remove-raft-voter.ts";
import type {
  UpdateRaftVoterRequest,
  UpdateRaftVoterResponse,
} from "../../../../protocol/generated/update-raft-voter.ts";
import type { VoteRequest, VoteResponse } from "../../../../protocol/generated/vote.ts";
import type { RoutingFaults } from "../../../../protocol/own/messages/describe-event-loop.ts";
import type { SpaceReport } from "../../../../protocol/own/messages/space-report.ts";
import type { ChannelTraffic } from "../../../client/network/channel.ts";
import type { AuditTrail } from "../../../common/audit/trail.ts";
import type { FailedLogins } from "../../../common/security/failed-logins.ts";
import type { LiveConfig } from "../../config/live.ts";
import type { GroupCoordinator } from "../../groups/group-coordinator.ts";
import type { NodeHealth } from "../../lifecycle/health/node-health.ts";
import type { BrokerCondition } from "../../lifecycle/lifecycle.ts";
import type { BrokerWatch } from "../../metadata/controller/broker-watch.ts";
import type { ControllerChannel } from "../../metadata/controller/channel.ts";
import type { QuorumController } from "../../metadata/controller/quorum-controller.ts";
import type { ElectionCounts } from "../../metadata/election-counts.ts";
import type { MetadataImage } from "../../metadata/image.ts";
import type { FetchSessions } from "../../partition/fetch/sessions.ts";
import type { ReplicaManager } from "../../partition/replica-manager.ts";
import type { ClientQuotas } from "../../quota/client-quotas.ts";
import type { ConnectionRates } from "../../quota/connection-rates.ts";
import type { ControllerMutations } from "../../quota/controller-mutations.ts";
import type { RaftStatistics } from "../../raft/driver/statistics.ts";
import type { RaftState } from "../../raft/state.ts";
import type { Authorizer } from "../../security/acl/authorizer.ts";
import type { DelegationTokenSecrets } from "../../security/delegation-tokens.ts";
import type { CertificateStatus } from "../../security/listener-tls.ts";
import type { DeadLetterTopics } from "../../share/dead-letter-topics.ts";
import type { LedPartitions } from "../../share/partition/led-partitions.ts";
import type { SharePersister } from "../../share/persister.ts";
import type { ShareSessions } from "../../share/sessions.ts";
import type { ShareCoordinator } from "../../share/state/share-coordinator.ts";
import type { ClientTelemetry } from "../../telemetry/client-telemetry.ts";
import type { ProducerIds } from "../../txn/producer-ids.ts";
import type { TransactionCoordinator } from "../../txn/transaction-coordinator.ts";
import type { TransactionVerifier } from "../../txn/verifier.ts";
import type { AutoTopicCreation } from "../topics/auto-topic-creation.ts";
import type { InternalTopicCreation } from "../topics/internal-topic-creation.ts";
import type { AnyApi } from "./api.ts";
import type { ClientConnection } from "./client-connection.ts";
import type { ClusterStatus } from "./cluster-status.ts";
import type { ListenerCounts } from "./listener-counts.ts";
import type { Mirrors } from "./mirrors.ts";
import type { OutputBudget } from "./output-budget.ts";
import type { RequestMetrics } from "./request-metrics.ts";
import type { SchemaAccess } from "./schema-registry.ts";
import type { UserDirectory } from "./user-directory.ts";

/** The progress of one replica of the metadata log. */
export interface QuorumReplica {
  readonly id: number;
  readonly directoryId: string;
  /** Null until its first fetch. */
  readonly endOffset: number | null;
  readonly lastFetchMs: number;
  readonly lastCaughtUpMs: number;
}

export interface QuorumView {
  readonly leaderId: number | null;
  readonly epoch: number;
  readonly highWatermark: number | null;
  readonly voters: readonly {
    readonly id: number;
    readonly directoryId: string;
    readonly endpoints: readonly { readonly name: string; readonly host: string; readonly port: number }[];
  }[];
  readonly progress: readonly QuorumReplica[];
  readonly kraftVersion: number;
  /** This node started without metadata, and does not vote before it has heard from these. */
  readonly awaitedVoters?: readonly number[];
}

/** Handles Raft requests from other nodes. */
export interface QuorumServer {
  vote(request: VoteRequest): Promise<VoteResponse>;
  beginQuorumEpoch(request: BeginQuorumEpochRequest): Promise<BeginQuorumEpochResponse>;
  endQuorumEpoch(request: EndQuorumEpochRequest): Promise<EndQuorumEpochResponse>;
  fetch(request: FetchRequest): Promise<FetchResponse>;
  fetchSnapshot(request: FetchSnapshotRequest): Promise<FetchSnapshotResponse>;
}

/** Handles changes to the voters of the metadata quorum. */
export interface VoterServer {
  add(request: AddRaftVoterRequest): Promise<AddRaftVoterResponse>;
  remove(request: RemoveRaftVoterRequest): Promise<RemoveRaftVoterResponse>;
  update(request: UpdateRaftVoterRequest): Promise<UpdateRaftVoterResponse>;
}

export interface Routing {
  faults(): RoutingFaults;
  /** Tries the way to every other broker now. Resolves when `faults` has the results, or after a short time. */
  check(): Promise<void>;
}

export interface Services {
  /** This machine's clock. */
  readonly clock: Clock;
  /** For every time that is stored, or compared with a stored one. */
  readonly clusterClock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Undefined on a node without worker threads. */
  readonly startThread?: StartThread | undefined;
  readonly nodeId: number;
  readonly clusterId: string;
  /** The APIs that this node serves: the registry, and those that a setting adds at startup. */
  readonly apis: readonly AnyApi[];
  /** The open connections of the Kafka listeners. */
  readonly connections?: Iterable<ClientConnection>;
  /** By the name of a Kafka listener. */
  readonly listenerCounts?: ReadonlyMap<string, ListenerCounts>;
  /** On the HTTP listeners. */
  readonly failedLogins?: { readonly http: FailedLogins };
  /** With `odradek.ldap.urls`. */
  readonly directory?: UserDirectory | undefined;
  /** The memory of the Kafka listeners' unsent responses. */
  readonly output?: OutputBudget;
  /** With `odradek.telemetry.enable`. */
  readonly telemetry?: ClientTelemetry | undefined;
  /** The versions that Kafka 4.0 removed, by API key. With `odradek.legacy.protocol.enable`. */
  readonly legacyApis?: ReadonlyMap<number, AnyApi> | undefined;
  /** On a broker. */
  readonly mirrors?: Mirrors | undefined;
  /** On a broker. */
  readonly status?: ClusterStatus | undefined;
  /** Set only for the mirror coordinator's client: no other producer may write the state of mirrors. */
  readonly writesMirrorState?: boolean;
  /** Set only for the writer of the audit topic. */
  readonly writesAudit?: boolean;
  readonly audit?: AuditTrail;
  readonly config: LiveConfig;
  /** Null if `authorizer.class.name` is empty, which allows every operation. */
  readonly authorizer: Authorizer | null;
  /** Null if `delegation.token.secret.key` is not set, which disables delegation tokens. */
  readonly tokenSecrets: DelegationTokenSecrets | null;
  /** Of the listeners with TLS. */
  certificates?(): readonly CertificateStatus[];
  /** The committed metadata as this node has applied it. */
  image(): MetadataImage;
  /** The finalized level of kraft.version, which Raft's control records carry. */
  kraftVersion(): number;
  /** The quorum as raft sees it, for DescribeQuorum. */
  quorum(): QuorumView;
  /** What the metrics show of this node's Raft replica. */
  readonly raftReplica: {
    readonly currentState: RaftState;
    readonly statistics: RaftStatistics;
    readonly repair?: { readonly findings: number; readonly isUnfinished: boolean; readonly wasCorruptToday: boolean };
  };
  /** The requests of that replica to others. */
  readonly raftTraffic: Readonly<ChannelTraffic>;
  readonly controllerTimes: QuorumController["times"];
  readonly raft: QuorumServer;
  readonly raftVoters: VoterServer;
  readonly controller: ControllerChannel;
  /** Tracks the connections that carry brokers' heartbeats. */
  readonly brokerWatch: BrokerWatch;
  /** The mutation quotas of this node's controller. */
  readonly mutations: Pick<ControllerMutations, "uses">;
  /** Counted only on a controller. */
  readonly elections: ElectionCounts;
  /** The leader of the quorum; null while none is known. */
  controllerId(): number | null;
  /** False on a node that is cut off from the quorum's majority, although it still knows the last leader. */
  reachesController(): boolean;
  /** Resolves when a leader of the quorum is known. */
  whenControllerKnown(): Promise<void>;
  /** Resolves when this node has applied the metadata that is committed now, or after a broker's session timeout. */
  whenMetadataIsCurrent(): Promise<void>;
  readonly lifecycle: { readonly condition: BrokerCondition };
  readonly replicas: ReplicaManager;
  /** The state of this node's disks, and of its links to leaders. */
  readonly health: Pick<
    NodeHealth,
    "directories" | "unreachable" | "staleUser" | "logsInAs" | "pins" | "coordinators" | "mayLackMetadata"
  >;
  /** On a broker that routes connections by TLS server name. */
  readonly routing?: Routing | undefined;
  /** Both are undefined until a broker serves. `report` is up to a minute old, and `describe` checks again. */
  readonly space?: {
    readonly report: SpaceReport | undefined;
    recent(): Promise<SpaceReport> | undefined;
    describe(): Promise<SpaceReport> | undefined;
  };
  readonly fetchSessions: FetchSessions;
  /** The share partitions that this node leads. */
  readonly sharePartitions: LedPartitions;
  readonly shareSessions: ShareSessions;
  readonly deadLetterTopics: DeadLetterTopics;
  readonly producerIds: ProducerIds;
  readonly verifier: TransactionVerifier;
  readonly groups: GroupCoordinator;
  readonly transactions: TransactionCoordinator;
  /** The share coordinator on this node. */
  readonly shareState: ShareCoordinator;
  /** Reads and writes share state through its coordinator, on any node. */
  readonly sharePersister: SharePersister;
  readonly autoTopics: AutoTopicCreation;
  readonly internalTopics: InternalTopicCreation;
  /** The schema registry, which is loaded when it is first used. */
  readonly schemas: SchemaAccess;
  readonly quotas: ClientQuotas;
  /** Null for the node's own clients, whose requests do not count. */
  readonly requestMetrics: RequestMetrics | null;
  readonly connectionRates: ConnectionRates;
}
