/** The topic configs that a partition uses. */

import { KafkaError } from "../../../../protocol/errors.ts";
import type { RecordRules } from "../../../../protocol/records/validate.ts";
import { RESTORE_PREFIX, SWITCH_PREFIX } from "../../config/rows/own-topic.ts";
import type { SchemaRules } from "./schema-rules.ts";

/** A snapshot of dynamic configs. Each append gets it once, and must not cache it. */
export interface TopicRules extends RecordRules {
  /** `min.insync.replicas`, `flush.messages` */
  readonly minInsyncReplicas: number;
  readonly flushMessages: number;
  /** `segment.bytes`: no append is larger. */
  readonly segmentBytes: number;
  /** Whether `cleanup.policy` contains `delete`. */
  readonly deletes: boolean;
  /** The topic has an `odradek.disk.budget.min.age.ms`. */
  readonly hasBudgetAge?: boolean;
  /** `odradek.mirror`: the mirror that is the topic's only writer; null for an ordinary topic. */
  readonly mirror: string | null;
  /** `odradek.mirror.stopped` */
  readonly isMirrorStopped: boolean;
  /** Null without schema validation. */
  readonly schemas: SchemaRules | null;
  /** Whether `leader.` or `follower.replication.throttled.replicas` lists this broker's replica. */
  isThrottled(as: "leader" | "follower", partition: number): boolean;
}

/** The error for a producer of a mirror topic. Its message goes into the response. */
export class ReadOnlyTopic extends KafkaError {
  constructor(topic: string, mirror: string) {
    super("POLICY_VIOLATION", ReadOnlyTopic.reason(topic, mirror));
  }

  static reason(topic: string, mirror: string): string {
    if (mirror.startsWith(SWITCH_PREFIX))
      return `Topic ${topic} is read-only: mirror ${mirror.slice(SWITCH_PREFIX.length)} is switching it to another cluster.`;
    return mirror.startsWith(RESTORE_PREFIX)
      ? `Topic ${topic} is read-only until odradek restore has finished.`
      : `Topic ${topic} is read-only: mirror ${mirror} copies it from another cluster until it is promoted.`;
  }
}
