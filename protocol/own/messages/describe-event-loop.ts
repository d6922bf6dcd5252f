/** DescribeEventLoop, an API of Odradek's own that ApiVersions does not list: a broker's stalls and faults, as JSON. */

import type { EventLoopReport } from "../../../base/event-loop.ts";
import { newDescribeEventLoop } from "../../generated/own/describe-event-loop.ts";
import type { Message } from "../../message.ts";
import type { DamagedReplica } from "./salvage.ts";

export interface AuditStatus {
  /** Since the node started. */
  readonly lostCount: number;
  /** Of the last loss. */
  readonly loss: { readonly agoMs: number; readonly cause: string } | null;
  readonly waitingCount: number;
  /** How long the oldest queued event has waited. */
  readonly waitedMs: number;
  /** Why the last write failed; null if it succeeded. */
  readonly failure: string | null;
}

/** What goes wrong on the listeners that route by TLS server name. */
export interface RoutingFaults {
  /** The live brokers to which this one cannot forward a connection. */
  readonly blocked: readonly { readonly listener: string; readonly target: number; readonly reason: string }[];
  /** The clients that have lately produced or consumed without sending a server name. */
  readonly nameless: readonly { readonly listener: string; readonly client: string }[];
}

/** A partition without a leader, as one of its brokers sees it. That broker knows only the end of its own log. */
export interface LeaderlessReplica {
  readonly topic: string;
  readonly partition: number;
  readonly minInsync: number;
  readonly comparesLogs: boolean;
  /** The tagged field of the partition's record, if it has had no leader since its import. */
  readonly firstElection?: number | undefined;
  readonly replicas: readonly {
    readonly id: number;
    readonly machine?: number;
    readonly isCandidate: boolean;
    readonly fsyncs: boolean;
    readonly isInRepair?: boolean;
    readonly log:
      | Readonly<Record<"endOffset" | "lastEpoch" | "lastEpochStartOffset" | "highWatermark", number>>
      | "down"
      | "pending"
      | "offline";
  }[];
}

/** A setting of the broker's file for which the cluster stores another value. */
export interface OverriddenSetting {
  readonly name: string;
  readonly message: string;
  /** Makes the file's value apply. */
  readonly command: string;
}

/** The committed records in a log directory that their leaders lack. */
export interface SetAsideFault {
  readonly path: string;
  readonly copies: number;
  /** The replicas that wait for room to set theirs aside. */
  readonly waiting: number;
}

/** The producer ids in a broker's memory, counted once for each replica. */
export interface ProducerIdCount {
  readonly total: number;
  /** The partition with the most, of those that the caller may describe. */
  readonly largest: { readonly name: string; readonly count: number } | null;
}

/** Why a replica is copied again. "interrupted": the copy began before the broker's last startup. */
export type RepairCause = "corruption" | "compaction" | "request" | "interrupted";

export interface ReplicaRepair {
  readonly topic: string;
  readonly partition: number;
  /** Of the log directory. */
  readonly path: string;
  readonly cause: RepairCause;
  readonly state: "waiting" | "copying" | "repaired";
  /** Completes the sentence "It waits for". */
  readonly waitsFor?: string;
}

export interface DescribeEventLoopResponse {
  readonly errorCode: number;
  /** Missing after an error, and where nodes share a process. */
  readonly report?: EventLoopReport | undefined;
  /** Null with auditing off. */
  readonly audit?: AuditStatus | null;
  /** Missing after an error, like the fields below. */
  readonly faults?: {
    readonly directories: readonly { readonly path: string; readonly fault: "slow" | "stalled" | "full" }[];
    readonly unreachable: readonly number[];
    readonly staleUser?: string | undefined;
    readonly routing?: RoutingFaults | undefined;
    readonly setAside?: readonly SetAsideFault[];
    readonly hasNoVote?: boolean;
    /** It has no vote because the quorum grows by itself, and needs none now. */
    readonly isSpare?: boolean;
    readonly rejectedAddresses?: readonly {
      readonly id: number;
      readonly advertised: string;
      readonly stored: string;
    }[];
  };
  /** The broker's wall clock. */
  readonly nowMs?: number;
  /** On which the request arrived. */
  readonly listener?: string;
  /** The topics that a restore has not finished, as far as the caller may describe them. */
  readonly restoring?: readonly string[];
  /** The broker serves CheckDirectory. */
  readonly hasDirectory?: boolean;
  /** The warnings about features that the configuration asks for and the broker runs without. */
  readonly turnedOff?: readonly string[];
  /** As far as the caller may describe the topics. */
  readonly leaderless?: readonly LeaderlessReplica[];
  /** Those that are under way, and those of the last day. */
  readonly repairs?: readonly ReplicaRepair[];
  /** Missing unless the metadata log has been corrupt since startup. */
  readonly metadataRepair?: "unfinished" | "finished" | undefined;
  /** The log directories with repeated corruption. */
  readonly suspectDisks?: readonly string[];
  /** Empty unless the caller may describe the broker's settings. */
  readonly overridden?: readonly OverriddenSetting[];
  readonly producerIds?: ProducerIdCount;
  readonly damaged?: readonly DamagedReplica[];
}

export const DescribeEventLoop: Message<null, DescribeEventLoopResponse> = newDescribeEventLoop();
