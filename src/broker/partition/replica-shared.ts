/** What all partitions of a node share. */

import type { Clock, Logger } from "../../../base/ports.ts";
import type { RecordValidator } from "../../../protocol/records/validate.ts";
import type { DeletedSequences } from "./leader/first-sequences.ts";
import type { LeaderShared } from "./leader/leadership.ts";
import type { RangeRepairs } from "./ranges/range-repairs.ts";
import type { RemoteTier } from "./remote-tier.ts";
import type { Repairs } from "./repair/repairs.ts";
import type { SyncPressure } from "./sync-pressure.ts";

export type ReplicaRepairs = Pick<Repairs, "request" | "isCopying" | "mayAppend" | "copied" | "formerBatch">;

export interface ReplicaShared {
  readonly ranges?: Pick<RangeRepairs, "check">;
  readonly repairs?: ReplicaRepairs;
  readonly deletedSequences?: DeletedSequences;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly validator: RecordValidator;
  readonly pressure: SyncPressure;
  /** `odradek.flush.before.ack` */
  readonly flushBeforeAck: () => boolean;
  readonly leader: LeaderShared;
  /** Set at startup if tiered storage is on. */
  tier?: RemoteTier;
}
