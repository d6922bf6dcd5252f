/** What a broker needs of mirroring, which `src/services/mirror/` implements. */

/** Of the partitions of one topic that a broker leads. */
export interface TopicLag {
  readonly mirror: string;
  readonly topic: string;
  readonly lagRecords: number;
  readonly lagSeconds: number;
  readonly isPaused: boolean;
  /** The source has deleted the topic. */
  readonly isMissing: boolean;
  /** The state of mirrors is not loaded or lacks the topic, so nothing copies it. */
  readonly lacksState: boolean;
  readonly copiedBytes: number;
  readonly missedRecords: number;
}

/** What a mirror's coordinator knows. */
export interface MirrorHealth {
  readonly mirror: string;
  /** Since a round last copied the groups' offsets without a failure. */
  readonly offsetsLagSeconds: number;
  /** They have members here, or are further here than on the source. */
  readonly unfollowedGroups: number;
  /** Of the last round. */
  readonly errors: number;
  /** Of the last recovery point that this cluster has whole; null without one. */
  readonly recoveryPointAgeSeconds: number | null;
  /** When the certificates for the source expire; null without TLS. */
  readonly certificateEndMs: number | null;
}

export type MayDescribe = (resource: "TOPIC" | "GROUP", name: string) => boolean;

/** A broker's mirroring, as handlers and metrics see it. */
export interface Mirrors {
  /** Validates the command, and runs it at the coordinator. @throws KafkaError */
  command(command: unknown): Promise<unknown>;
  /** Takes a recovery point of this cluster, for a mirror elsewhere or a backup. @throws KafkaError */
  recoveryPoint(request: unknown, mayDescribe: MayDescribe): Promise<unknown>;
  /** A request of another broker. @throws KafkaError */
  fromPeer(request: unknown): Promise<unknown>;
  /** Empty, and loads nothing, on a cluster without mirrors. */
  lags(): readonly TopicLag[];
  /** Empty on a broker that is not the coordinator. */
  health(): readonly MirrorHealth[];
}
