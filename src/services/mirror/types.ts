/** The commands of mirroring and their results: the same JSON for `odradek mirror`, the HTTP API and the console. */

import type { CarriedBy } from "../cluster-state/kinds.ts";

/** A client's properties for the source cluster. Brokers read no file that these name. */
export interface SourceConfig {
  readonly properties: Readonly<Record<string, string>>;
  /** The key stores that the properties name, by path, in base64. */
  readonly files?: Readonly<Record<string, string>> | undefined;
}

export interface MirrorSettings {
  /** A regular expression for whole topic names. */
  readonly topics: string;
  /** The same for the groups whose offsets are copied. */
  readonly groups: string;
  readonly acls: boolean;
  /** SCRAM users, which only an Odradek source gives out, and the members of groups. */
  readonly users: boolean;
  readonly quotas: boolean;
  /** Topic policies and masking rules. */
  readonly policies: boolean;
  /** What a partition does when the source has deleted records before they were copied. */
  readonly onGap: "continue" | "pause";
  /** How long the copy keeps records that the source has deleted. Absent for 0. */
  readonly deleteDelayMs?: number;
  /** The readers here use another registry than this cluster's, so no schema ids are compared. Absent for false. */
  readonly otherRegistry?: boolean;
  /** Bytes per second for each target broker; 0 is unlimited. */
  readonly throttle: number;
  /** Of the topics that the mirror creates. */
  readonly replicationFactor: number;
}

type Optional<Fields> = { readonly [Name in keyof Fields]?: Fields[Name] | undefined };

export interface MirrorChanges extends Optional<MirrorSettings> {
  readonly source?: SourceConfig | undefined;
  /** Matching topics that exist here become mirror topics. */
  readonly failback?: boolean | undefined;
  /** Where the copies that this command adds begin: a number is a time in ms. Compacted topics are copied whole. */
  readonly startAt?: "earliest" | "latest" | number | undefined;
}

export interface Selection {
  readonly name: string;
  /** A regular expression; without it, the whole mirror. */
  readonly topics?: string | undefined;
}

export interface SwitchOptions {
  /** The properties with which the old primary reaches this cluster. */
  readonly reverse: SourceConfig;
  /** For the commands to the old primary, if the mirror's own principal may not alter that cluster. */
  readonly source?: SourceConfig | undefined;
  readonly timeoutMs?: number | undefined;
}

/** What a coordinator asks of the other cluster. The first three are the steps of a switch at the old primary. */
type ClusterCommand =
  | {
      readonly action: "demote";
      readonly name: string;
      /** The new primary. */
      readonly source: SourceConfig;
      readonly sourceClusterId: string;
      readonly settings: MirrorSettings;
      readonly topicNames: readonly string[];
      readonly timeoutMs: number;
      /** Grows with each run of the switch. */
      readonly attempt: number;
    }
  /** Takes back the demotions up to that attempt. */
  | { readonly action: "undemote"; readonly name: string; readonly sourceClusterId: string; readonly attempt: number }
  /** `topicNames`: those that were promoted with every record of the old primary. */
  | { readonly action: "reverse"; readonly name: string; readonly topicNames: readonly string[] }
  | { readonly action: "starts" }
  /** Asks about a promoted mirror of that source, with this name or with some of these topics. */
  | { readonly action: "handover"; readonly name: string; readonly sourceClusterId: string; readonly topics: string };

/** The kinds of state that a mirror copies entry by entry. */
export type FollowedName = Exclude<CarriedBy<"mirror">, "topic" | "topicSetting" | "offsets">;

export interface Handover {
  readonly settings: MirrorSettings;
  /** The entries that the promoted cluster decides about, by id: all covered ones except some, or only some. */
  readonly kinds: readonly ({ readonly kind: FollowedName } & (
    | { readonly except: readonly string[] }
    | { readonly only: readonly string[] }
  ))[];
  readonly topics: readonly string[];
  readonly deletedTopics: readonly {
    readonly topic: string;
    readonly sourceTopicId: string;
    /** By partition: the deleted copy had every record below this offset. */
    readonly copiedOffsets: readonly number[];
  }[];
  readonly deletedGroups: readonly string[];
}

export interface StateDifference {
  /** Such as "users" or "topic settings". */
  readonly kind: string;
  /** Of the entry. If the whole kind is `unknown`: the reason. */
  readonly name: string;
  /** `missing`: only the source has it. `extra`: only this cluster has it. */
  readonly state: "missing" | "extra" | "different" | "unknown";
  /** The command or its mirror makes it here as it is on the source. */
  readonly follows: boolean;
}

/** The last recovery point that this cluster has whole. Without one, the time and the age are null. */
export interface RecoveryPointStatus {
  readonly timeMs: number | null;
  readonly ageSeconds: number | null;
  /** Why there is no newer one. */
  readonly problem: string | null;
}

/** The transactions that committed at the offsets from `from` up to, but without, `to` are aborted. */
export interface UndoneRange {
  readonly topic: string;
  readonly partition: number;
  readonly from: number;
  readonly to: number;
}

/** What a consistent failover has done, or would do. */
export interface Recovery {
  /** Of the recovery point. */
  readonly timeMs: number;
  readonly undone: readonly UndoneRange[];
  /** They continue at their offsets of that time. */
  readonly groups: readonly string[];
  /** They had no offset in some partition then, so `auto.offset.reset` decides there. */
  readonly unstartedGroups: readonly string[];
  /** Why the result is not exact. */
  readonly problems: readonly string[];
}

export interface DryRun {
  /** Only before the failover of a whole mirror: what `consistent` would do, or why it would be refused. */
  readonly consistent?: Recovery | { readonly obstacles: readonly string[] };
  readonly name: string;
  readonly differences: readonly StateDifference[];
  /** The command would be refused if these stay. */
  readonly obstacles: readonly string[];
  readonly warnings: readonly string[];
}

/** The source is writable during `checking`. A switch can be cancelled until `promoting`. */
export type SwitchStage = "checking" | "demoting" | "promoting" | "reversing";

export interface SwitchDescription {
  readonly stage: SwitchStage;
  /** False if it has failed at this stage, or its coordinator has stopped. */
  readonly isRunning: boolean;
}

/** By topic, and then by partition. */
export type TopicOffsets = readonly (readonly [topic: string, offsets: readonly number[]])[];

export type MirrorCommand =
  | ClusterCommand
  | ({ readonly action: "switch"; readonly name: string } & SwitchOptions)
  | ({ readonly action: "cancel"; readonly name: string } & Pick<SwitchOptions, "source">)
  /** A dry run, with the options of a failback or the `topics` of a failover. */
  | ({
      readonly action: "check";
      readonly name: string;
      readonly before: "switch" | "failover" | "failback";
    } & MirrorChanges)
  | { readonly action: "list" }
  | { readonly action: "describe"; readonly name: string }
  | { readonly action: "copySchemas"; readonly name: string }
  | ({ readonly action: "create" | "alter"; readonly name: string } & MirrorChanges)
  | ({ readonly action: "pause" } & Selection)
  | ({ readonly action: "resume" } & Selection & Optional<{ truncate: boolean; force: boolean }>)
  | ({ readonly action: "promote" } & Selection & Optional<{ force: boolean; timeoutMs: number }>)
  /** Without `consistent`, a failover is consistent if transactions have written to the copies. */
  | ({ readonly action: "failover" } & Selection & Optional<{ consistent: boolean; timeoutMs: number }>)
  | ({ readonly action: "delete"; readonly name: string } & Optional<{ force: boolean }>);

export interface MirrorResults {
  readonly list: { readonly mirrors: readonly MirrorDescription[] };
  readonly describe: MirrorDescription;
  readonly copySchemas: MirrorDescription;
  readonly create: MirrorDescription;
  readonly alter: MirrorDescription;
  readonly pause: MirrorDescription;
  readonly resume: MirrorDescription;
  readonly promote: Promotion;
  readonly failover: Promotion;
  readonly delete: Promotion;
  readonly switch: Promotion;
  readonly cancel: MirrorDescription;
  readonly check: DryRun;
  readonly handover: Handover | null;
  /** The topics that are writable again. */
  readonly undemote: readonly string[];
  /** Where the logs end, now that nothing can be appended. */
  readonly demote: TopicOffsets;
  readonly reverse: MirrorDescription;
  /** Where the topics begin that a mirror has copied without their history. */
  readonly starts: TopicOffsets;
}

/**
 * `operator`: by command. `diverged`: the source lacks the end of the copy. `recreated`: it is another topic.
 * `deleted`: the source has deleted records that were not copied. `expired`: its compaction may have removed tombstones
 * or markers that were not copied. `unsupported`: a batch cannot be stored. `removed`: the source has deleted the
 * topic between a failover and the failback. `schemas`: its schema ids mean other schemas here; it ends by itself.
 */
export type PauseReason =
  "operator" | "diverged" | "recreated" | "deleted" | "expired" | "unsupported" | "removed" | "schemas";

export interface PausedPartition {
  readonly partition: number;
  readonly reason: PauseReason;
  readonly message: string;
  /** The offsets that `resume --truncate` would remove from this cluster. */
  readonly losesFrom: number;
  readonly losesTo: number;
  /** `resume --truncate` deletes the whole topic here, and copies it again. */
  readonly recopies: boolean;
}

export interface Pause {
  readonly reason: PauseReason;
  readonly message: string;
  readonly partitions: readonly PausedPartition[];
}

export interface PartitionDescription {
  readonly partition: number;
  /** The high watermark here; null without a leader. */
  readonly endOffset: number | null;
  /** The source's high watermark when it was last seen. */
  readonly sourceEndOffset: number | null;
  /** Offsets that the source deleted before they were copied. */
  readonly missedRecords: number;
}

export interface TopicDescription {
  readonly topic: string;
  /** `failed`: the topic is not being copied, for the reason in `error`. It is tried again. */
  readonly state: "copying" | "paused" | "failed" | "promoting" | "promoted";
  /** Offsets, so markers and compacted records count too. Null where it is unknown. */
  readonly lagRecords: number | null;
  /** How long ago the copy last had everything that the source had. */
  readonly lagSeconds: number | null;
  readonly missedRecords: number;
  readonly pause: Pause | null;
  readonly error: string | null;
  /** Only if this cluster's registry lacks ids of the topic's subjects in the source. */
  readonly missingSchemaIds?: readonly number[];
  readonly partitions: readonly PartitionDescription[];
}

export interface MirrorDescription {
  readonly name: string;
  readonly state: "running" | "paused" | "promoted";
  readonly sourceClusterId: string;
  readonly bootstrapServers: string;
  readonly settings: MirrorSettings;
  /** Why topics, settings, offsets or ACLs could not be followed in the last round. */
  readonly errors: readonly string[];
  readonly warnings: readonly string[];
  readonly topics: readonly TopicDescription[];
  /** Absent once it is promoted. */
  readonly recoveryPoint?: RecoveryPointStatus;
  /** Only while it is paused because the source seems to have lost its history: the evidence. */
  readonly lostHistory?: string;
  /** Only if this cluster has a lower level of some features: their levels on the source. */
  readonly lowerFeatures?: Readonly<Record<string, number>>;
  /** Only with TLS: when the certificates for the source expire. */
  readonly certificateEndMs?: number;
  /** Only while a switch to this cluster runs, or is unfinished. */
  readonly switch?: SwitchDescription;
  /** Only in the response to a failback: how the clusters differed before it. */
  readonly differences?: readonly StateDifference[];
}

export interface PromotedPartition {
  readonly partition: number;
  /** The source's records before this offset are here. */
  readonly endOffset: number;
  readonly sourceEndOffset: number | null;
}

export interface PromotedTopic {
  readonly topic: string;
  /** Offsets that the source was seen to have and that were not copied; null if that is unknown. */
  readonly missingRecords: number | null;
  /** When the source was last seen. What it accepted later is missing too. */
  readonly sourceSeenMs: number | null;
  readonly abortedTransactions: number;
  readonly partitions: readonly PromotedPartition[];
}

export interface Promotion {
  readonly name: string;
  readonly topics: readonly PromotedTopic[];
  readonly warnings: readonly string[];
  /** Only of a consistent failover. */
  readonly recovery?: Recovery;
  /** What it leaves behind. */
  readonly differences?: readonly StateDifference[];
}
