/** What brokers know about applications, and what operators and backups have stored. All of it travels as JSON. */
import type { TopicPartition } from "../../../../protocol/topic-partition.ts";

export interface OpenTransactionFacts extends TopicPartition {
  readonly producerId: number;
  readonly startOffset: number;
}

/** With the partition in which it has waited longest. */
export interface StalledGroup extends TopicPartition {
  readonly group: string;
  readonly offset: number;
  readonly sinceMs: number;
  /** In how many partitions it is stalled. */
  readonly count: number;
  /** The sink connector whose tasks are the members. */
  readonly connector?: string | undefined;
}

/** A share partition, with its oldest unfinished record. */
export interface HeldQueue extends Omit<StalledGroup, "count" | "connector"> {
  /** Those that have used up no delivery. */
  readonly failures: number;
  readonly blocksOthers: boolean;
}

/** A sink stands at a record that its target rejects. Any member of the group can have written the two texts. */
export interface PausedPartition extends Omit<StalledGroup, "count"> {
  /** It may quote the record. */
  readonly cause: string;
  readonly remedy: string;
}

/** The last status of a connector or a task. It has no error text, which may quote a record or a password. */
export interface ConnectUnit {
  /** The status topic. */
  readonly topic: string;
  readonly connector: string;
  /** Null for the connector itself. */
  readonly task: number | null;
  readonly state: string;
  readonly worker: string;
  /** When the worker wrote it. Absent up to 1.0.0-rc.2. */
  readonly timeMs?: number;
  readonly stalledSinceMs?: number | undefined;
  readonly incompleteTables: readonly string[];
}

/** The members of the groups of Connect's workers, at one coordinator. */
export interface ConnectGroups {
  readonly timeMs: number;
  /** Of the first check that has found these workers. */
  readonly sinceMs: number;
  /** Those of `__consumer_offsets` that it has read, of `partitionCount`. */
  readonly partitions: readonly number[];
  readonly partitionCount: number;
  /** Null for a member that does not name its address. */
  readonly workers: readonly (string | null)[];
}

/** Of the partitions that a broker leads, and the groups that it coordinates. */
export interface ApplicationReport {
  readonly hanging: readonly OpenTransactionFacts[];
  readonly stalled: readonly StalledGroup[];
  /** Absent up to 1.0.0-rc.3. */
  readonly heldQueues?: readonly HeldQueue[] | undefined;
  readonly paused: readonly PausedPartition[];
  readonly connectUnits: readonly ConnectUnit[];
  /** The groups whose members are a sink's tasks. Absent up to 1.0.0-rc.3. */
  readonly sinks?: readonly { readonly group: string; readonly connector: string }[] | undefined;
  /** Absent up to 1.0.0-rc.2. */
  readonly connectGroups?: ConnectGroups | undefined;
  /** Of all its replicas. */
  readonly uncleanable: readonly TopicPartition[];
  /** Why the lists may lack entries, and for how long that has been so. */
  readonly gap?: { readonly reason: string; readonly lastedMs: number } | undefined;
}

export interface BackupSchedule {
  readonly location: string;
  readonly intervalMs: number;
  /** When the last backup completed, or else when the first began. */
  readonly timeMs: number;
  /** How long the last backup took. Null if none has completed. */
  readonly durationMs: number | null;
}

export interface Silence {
  /** A code, or one of `idsOf`. */
  readonly id: string;
  readonly untilMs: number;
}
