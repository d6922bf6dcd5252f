/** What a broker needs of the verdict on its cluster, which `src/services/status/` implements. */
import type { ClusterVerdict, StatusRequest } from "../../../../protocol/own/messages/verdict.ts";

export interface VerdictRequest extends StatusRequest {
  /** Default: the caller may describe everything. */
  readonly mayDescribe?: (type: "TOPIC" | "GROUP", name: string) => boolean;
  /** The caller may describe the brokers' settings. Default: true. */
  readonly seesSettings?: boolean;
  /** For a caller that does not need the mirrors' findings, or that is their coordinator. */
  readonly skipsMirrors?: boolean;
}

/** A group with the finding `group-stalled` or `queue-held-up`, at the partition in which it has waited longest. */
export interface GroupStall {
  readonly group: string;
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly sinceMs: number;
  /** In how many partitions it is stalled. */
  readonly count: number;
}

/** What a distributed worker last wrote to its status topic. */
export interface ReportedConnector {
  readonly statusTopic: string;
  readonly name: string;
  /** FAILED if the connector or one of its tasks has failed, or `NO_WORKER`. */
  readonly state: string;
  readonly worker: string;
}

/** The state of a connector whose last status is RUNNING, from a worker that is in no group any more. */
export const NO_WORKER = "NO_WORKER";

/** It names all groups and topics, so the caller must leave out those that its user may not describe. */
export interface ApplicationOverview {
  readonly stalls: ReadonlyMap<string, GroupStall>;
  readonly connectors: readonly ReportedConnector[];
  /** The running brokers that have not reported their applications. */
  readonly missingBrokers: readonly number[];
}

export interface ClusterStatus {
  /** A few seconds old at most. Undefined if it takes longer than `waitMs`. */
  applications(waitMs: number): Promise<ApplicationOverview | undefined>;
  verdict(request: VerdictRequest): Promise<ClusterVerdict>;
  /** For metrics, which must not wait: returns the previous call's verdict, and begins the next if that one is old. */
  recent(): ClusterVerdict | undefined;
}
