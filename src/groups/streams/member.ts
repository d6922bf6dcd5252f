/** A member of a streams group, as a value: what it said of itself, and what it has of the assignment. */
import type { StreamsGroupMemberMetadataValue } from "../../../protocol/generated/records/group/streams-group-member-metadata-value.ts";
import { nothingOwned, type OwnedTasks } from "./tasks.ts";

/** A member epoch in a request of a static member that will come back, and of that member until then. */
export const LEAVES_FOR_NOW = -2;

/** The numbers are those of the records. */
export const memberStates = {
  /** It has all of its target assignment. */
  stable: 1,
  /** It has to give up tasks first. */
  unrevoked: 2,
  /** It waits for tasks that others have to give up. */
  unreleased: 3,
} as const;

/** The record's value: what the member said of itself. */
export type Metadata = StreamsGroupMemberMetadataValue;

export interface StreamsMember {
  readonly memberId: string;
  readonly metadata: Metadata;
  readonly epoch: number;
  /** A member that has not heard of its new epoch comes with this one. */
  readonly previousEpoch: number;
  /** One of `memberStates`; any other is of a later Kafka. */
  readonly state: number;
  readonly owned: OwnedTasks;
  /** To be given up. */
  readonly revoking: OwnedTasks;
}

/** A member before its first assignment. */
export const unassigned = {
  epoch: 0,
  previousEpoch: 0,
  state: memberStates.stable,
  owned: nothingOwned,
  revoking: nothingOwned,
} as const;

export function newMember(memberId: string): StreamsMember {
  const metadata: Metadata = {
    instanceId: null,
    rackId: null,
    clientId: "",
    clientHost: "",
    rebalanceTimeoutMs: -1,
    topologyEpoch: -1,
    processId: "",
    userEndpoint: null,
    clientTags: [],
  };
  return { memberId, metadata, ...unassigned };
}

export function sameMetadata(left: Metadata, right: Metadata): boolean {
  return (
    left.instanceId === right.instanceId &&
    left.rackId === right.rackId &&
    left.clientId === right.clientId &&
    left.clientHost === right.clientHost &&
    left.rebalanceTimeoutMs === right.rebalanceTimeoutMs &&
    left.topologyEpoch === right.topologyEpoch &&
    left.processId === right.processId &&
    sameEndpoint(left, right) &&
    left.clientTags.length === right.clientTags.length &&
    left.clientTags.every(({ key, value }, at) => {
      const other = right.clientTags[at];
      return key === other?.key && value === other.value;
    })
  );
}

export const sameEndpoint = ({ userEndpoint: left }: Metadata, { userEndpoint: right }: Metadata): boolean =>
  left?.host === right?.host && left?.port === right?.port;

/** Whether it has nothing left to do for that assignment. */
export const isReconciled = ({ state, epoch }: StreamsMember, assignmentEpoch: number): boolean =>
  state === memberStates.stable && epoch === assignmentEpoch;
