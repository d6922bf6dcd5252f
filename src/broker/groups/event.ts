/** Events delivered to a group shard: expired timers, and the results of appends. */
import type { Ticket } from "../coordinator/outcome.ts";
import type { GroupProtocol } from "./classic/member.ts";
import type { ExpiryPass } from "./delete.ts";

export type GroupEvent =
  | TimerEvent
  /** The append of a group that a JoinGroup created; `ticket` identifies that request. */
  | { readonly type: "newGroupStored"; readonly groupId: string; readonly ticket: Ticket }
  | { readonly type: "emptyGroupStored"; readonly groupId: string }
  | AssignmentStored
  | StaticMemberStored;

export type TimerEvent =
  | ClassicTimerEvent
  | ConsumerMemberEvent
  | ConsumerPatternsEvent
  /** The session of a share group member expired. */
  | { readonly type: "shareSession"; readonly groupId: string; readonly memberId: string }
  | StreamsMemberEvent
  /** The initial rebalance delay of a streams group elapsed. */
  | { readonly type: "streamsDelay"; readonly groupId: string }
  | { readonly type: "deleteOffsets" }
  /** Null starts a new pass. */
  | { readonly type: "expireOffsets"; readonly pass: ExpiryPass | null };

export type ClassicTimerEvent =
  | { readonly type: "session"; readonly groupId: string; readonly memberId: string }
  /** The join phase timed out. */
  | { readonly type: "join"; readonly groupId: string }
  | {
      readonly type: "initialJoin";
      readonly groupId: string;
      /** The duration of this timer, and how much longer the join phase may be extended. */
      readonly delayMs: number;
      readonly remainingMs: number;
    }
  /** The sync phase timed out: members that have not sent SyncGroup are removed. */
  | { readonly type: "sync"; readonly groupId: string; readonly generationId: number }
  /** The group was downgraded to the classic protocol. It rebalances unless every member had its target assignment. */
  | { readonly type: "downgraded"; readonly groupId: string; readonly isStable: boolean };

export type ConsumerMemberEvent =
  /** The member's session expired. */
  | { readonly type: "consumerSession"; readonly groupId: string; readonly memberId: string }
  /** The member did not revoke its partitions in time. Ignored if its epoch has changed. */
  | {
      readonly type: "consumerRebalance";
      readonly groupId: string;
      readonly memberId: string;
      readonly memberEpoch: number;
    };

export type StreamsMemberEvent =
  /** The member's session expired. */
  | { readonly type: "streamsSession"; readonly groupId: string; readonly memberId: string }
  /** The member did not revoke its tasks in time. Ignored if its epoch has changed. */
  | {
      readonly type: "streamsRebalance";
      readonly groupId: string;
      readonly memberId: string;
      readonly memberEpoch: number;
    };

/** Resolves the regular expressions of a consumer group. */
export interface ConsumerPatternsEvent {
  readonly type: "consumerPatterns";
  readonly groupId: string;
  /** Authorizes as the member whose heartbeat triggered the resolution. */
  readonly mayDescribe: (topic: string) => boolean;
  /** Null until the search starts. */
  readonly search: PatternSearch | null;
}

export interface PatternSearch {
  /** The topics matched so far, by pattern. */
  readonly found: ReadonlyMap<string, readonly string[]>;
  /** The offset of the metadata image being searched. */
  readonly version: number;
  /** The remaining steps; each yields its cost. */
  readonly steps: Iterator<number>;
}

export interface AssignmentStored {
  readonly type: "assignmentStored";
  readonly groupId: string;
  readonly generationId: number;
  readonly leaderId: string;
  readonly assignments: ReadonlyMap<string, Uint8Array>;
}

/** A static member replaced its previous incarnation in a stable group, without a rebalance. */
export interface StaticMemberStored {
  readonly type: "staticMemberStored";
  readonly groupId: string;
  readonly ticket: Ticket;
  readonly newMemberId: string;
  /** Whether the member's JoinGroup version supports SkipAssignment. */
  readonly skipsAssignment: boolean;
  /** Restored if the append fails. */
  readonly old: {
    readonly memberId: string;
    readonly leaderId: string | null;
    readonly protocols: readonly GroupProtocol[];
    readonly rebalanceTimeoutMs: number;
    readonly sessionTimeoutMs: number;
  };
}

// The length prefix keeps different (group id, member id) pairs from producing the same key.
export const sessionKey = (groupId: string, memberId: string): string =>
  `session ${groupId.length} ${groupId} ${memberId}`;
export const consumerSessionKey = (groupId: string, memberId: string): string =>
  `consumer session ${groupId.length} ${groupId} ${memberId}`;
export const consumerRebalanceKey = (groupId: string, memberId: string): string =>
  `consumer rebalance ${groupId.length} ${groupId} ${memberId}`;
export const consumerJoinKey = (groupId: string, memberId: string): string =>
  `consumer join ${groupId.length} ${groupId} ${memberId}`;
export const consumerPatternsKey = (groupId: string): string => `consumer patterns ${groupId}`;
export const shareSessionKey = (groupId: string, memberId: string): string =>
  `share session ${groupId.length} ${groupId} ${memberId}`;
export const joinKey = (groupId: string): string => `join ${groupId}`;
export const syncKey = (groupId: string): string => `sync ${groupId}`;
export const deleteOffsetsKey = "delete offsets";
export const expireOffsetsKey = "expire offsets";
