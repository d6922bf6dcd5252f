/** What a share group is set to (`share.*` of the group, else `group.share.*`), as it is now. */

export interface ShareRules {
  /** A record that comes back after so many deliveries is given up. */
  readonly deliveryCountMax: number;
  /** Of one partition, how many records may be in flight. */
  readonly recordLocksMax: number;
  readonly lockDurationMs: number;
  /** Records that are rejected or given up go to a dead-letter topic (KIP-1191). */
  readonly hasDeadLetterQueue: boolean;
  readonly mayRenew: boolean;
  readonly readsCommitted: boolean;
  /** Where the group starts on a partition that it has not read; a number: with the records of the last so many ms. */
  readonly offsetReset: "earliest" | "latest" | number;
}
