/** What a broker reports of its disk space, and of records that are deleted before a group has read them. */

/** One log directory, or all that share a budget in bytes. */
export interface SpaceOutlook {
  readonly paths: readonly string[];
  readonly logBytes: number;
  /** The size of the logs at which producers are rejected. */
  readonly limitBytes: number;
  readonly limitedBy: "disk" | "budget";
  readonly budgetBytes: number | null;
  /** Null if the logs will not reach the limit, or have not been watched for long enough. */
  readonly fullInMs: number | null;
  /** The size at which retention stops their growth. Null if it does not, or that is not known yet. */
  readonly levelBytes: number | null;
  readonly largestTopics: readonly { readonly topic: string; readonly bytes: number }[];
  /** Null unless the logs are near the budget, and it cannot free enough. */
  readonly blocked: BlockedBudget | null;
}

/** "stopped": the group has no members. "uncommitted": it has members, and no offset in a partition. */
export type HolderState = "stopped" | "uncommitted";

export interface BlockedBudget {
  /** The groups whose unread records take the most space. */
  readonly holders: readonly {
    readonly group: string;
    readonly bytes: number;
    readonly state?: HolderState | undefined;
  }[];
  /** The consumers that fetch behind all groups, by client id and host. */
  readonly fetchers?: readonly { readonly client: string; readonly bytes: number }[];
  /** What all groups have read in the partitions whose consumers may not all have fetched yet. */
  readonly unknownBytes?: number;
  /** Why the groups' offsets are not known, if so. */
  readonly failure: string | null;
}

/** Of the partitions that the broker leads. The counts are differences of offsets. */
export interface UnreadRecords {
  readonly group: string;
  readonly topic: string;
  /** Retention will delete them soon. */
  readonly expiring: number;
  /** Found deleted within the last day. */
  readonly deleted: number;
  /** The group still has an offset below the log start offset. */
  readonly isBelowStart: boolean;
}

export interface SpaceReport {
  readonly outlooks: readonly SpaceOutlook[];
  readonly unread: readonly UnreadRecords[];
  /** Why `unread` may be out of date, if so. */
  readonly failure: string | null;
}
