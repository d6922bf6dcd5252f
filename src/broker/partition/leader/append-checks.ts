/** What a leader checks before it appends a batch, and the assignment of the batch's offsets. */

import type { RecordScan } from "../../../../base/batch-scanner.ts";
import { earliestKnownMs } from "../../../../base/expiry-time.ts";
import type { Clock } from "../../../../base/ports.ts";
import { KafkaError } from "../../../../protocol/errors.ts";
import { producerId } from "../../../../protocol/records/batch.ts";
import type { RecordValidator, ValidatedRecords } from "../../../../protocol/records/validate.ts";
import type { Log } from "../../../../storage/log/log.ts";
import { SWITCH_PREFIX } from "../../config/rows/own-topic.ts";
import { ReadOnlyTopic, type TopicRules } from "../configs/topic-rules.ts";
import type { PartitionRole } from "../role.ts";

/** What the checks read of a replica. */
interface AppendTarget {
  readonly topic: string;
  readonly name: string;
  readonly rules: TopicRules;
  readonly role: PartitionRole;
  readonly logEndOffset: number;
  readonly log: Log;
}

/**
 * Validates one batch and writes its offsets into it, in place if possible. Returns null for a batch to ignore.
 * @throws the errors of validation; NOT_ENOUGH_REPLICAS, RECORD_LIST_TOO_LARGE.
 */
export function placeBatch(
  { rules, role, name, topic, logEndOffset, log }: AppendTarget,
  validator: RecordValidator,
  bytes: Uint8Array,
  acks: number,
  origin: "client" | "coordinator",
  scan: RecordScan | null,
  nowMs: number,
  clock: Clock,
): ValidatedRecords | null {
  if (rules.mirror !== null) {
    if (origin === "client") throw new ReadOnlyTopic(topic, rules.mirror);
    // A transaction that was open when a switch began must still end, or its acknowledged commit would be lost.
    const isOpen = (log.producers.entry(producerId(bytes, 0))?.currentTxnFirstOffset ?? -1) >= 0;
    // Any other marker is of a transaction whose batches were rejected. It would take the offset of a source record.
    if (!isOpen || !rules.mirror.startsWith(SWITCH_PREFIX)) return null;
  }
  const minInsync = Math.min(rules.minInsyncReplicas, role.replicas.length);
  if (acks === -1 && role.isr.length < minInsync) {
    const message = `The size of the current ISR (${role.isr.length}) is insufficient to satisfy the min.isr requirement of ${minInsync} for partition ${name}`;
    throw new KafkaError("NOT_ENOUGH_REPLICAS", message);
  }
  const earliestMs = rules.timestampBeforeMaxMs === Infinity ? nowMs : Math.min(nowMs, earliestKnownMs(clock));
  const place = {
    topicPartition: name,
    baseOffset: logEndOffset,
    leaderEpoch: role.leaderEpoch,
    nowMs,
    earliestMs,
    origin,
  };
  const placed = validator.validate(bytes, rules, place, scan);
  const sizeBytes = placed.bytes.length;
  if (sizeBytes > rules.segmentBytes) {
    const message = `The batch of ${sizeBytes} bytes is larger than a segment of ${rules.segmentBytes}`;
    throw new KafkaError("RECORD_LIST_TOO_LARGE", message);
  }
  return placed;
}
