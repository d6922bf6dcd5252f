/** Selects the segments that retention deletes: whole ones, oldest first, and never beyond the high watermark. */
import type { Segment } from "../segment/segment.ts";
import type { SegmentList } from "../segment/segment-list.ts";
import type { LogSettings } from "../settings.ts";

/** Why the log start moved: each move is logged with its reason. */
export type LogStartReason =
  | "retention time"
  | "retention size"
  | "log start"
  | "records deleted"
  | "leader"
  | "remote deletion"
  | "snapshot"
  | "disk budget";

export interface RetentionView {
  readonly segments: SegmentList;
  readonly logStartOffset: number;
  readonly logEndOffset: number;
  readonly highWatermark: number;
  readonly retainedFrom: number;
}

/** `deletes` is called for each segment, oldest first, until it returns false. */
export interface RetentionRule {
  readonly reason: LogStartReason;
  /** The records remain in the remote tier: the log start offset does not move. */
  readonly isLocalOnly?: boolean;
  deletes(segment: Segment, next: Segment | undefined): boolean;
}

type MakeRule = (view: RetentionView) => RetentionRule;

/**
 * Returns the rules in Apache's order. Each is built after the previous one has been applied. A topic that is only
 * compacted loses just the segments below its log start offset.
 */
export function retentionRules(settings: LogSettings, nowMs: number): MakeRule[] {
  const rules: MakeRule[] = [(view) => belowLogStart(view.logStartOffset, view.logEndOffset)];
  if (!settings.cleanupDelete || settings.tiering === "copy") return rules;
  return [...rules, ...limitRules(settings, nowMs)];
}

export type RetentionLimits = Pick<LogSettings, "retentionBytes" | "retentionMs">;

export function limitRules(
  { retentionBytes, retentionMs }: RetentionLimits,
  nowMs: number,
  isLocalOnly = false,
): MakeRule[] {
  const rules: MakeRule[] = [];
  if (retentionBytes >= 0) rules.push((view) => tooLarge(view.segments.sizeBytes, retentionBytes));
  if (retentionMs >= 0) rules.push(() => tooOld(nowMs, retentionMs, isLocalOnly));
  return rules;
}

/** With `logEndOffset`, the active segment goes too once all its records are deleted. Apache Kafka keeps it. */
export function belowLogStart(logStartOffset: number, logEndOffset = Number.POSITIVE_INFINITY): RetentionRule {
  return {
    reason: "log start",
    deletes: (_, next) => (next?.baseOffset ?? logEndOffset) <= logStartOffset,
  };
}

/** Whether a segment with a timestamp in the future has that age, counted from its last write. */
export const isOldDespiteTimestamp = (segment: Segment, ageMs: number, nowMs: number): boolean =>
  segment.largestTimestamp() > nowMs && nowMs - segment.modifiedMs() > ageMs;

/** The disk budget's rule: every reader has read the segment's records, and they have reached the minimum age. */
export function readByAll(view: RetentionView, readOffset: number, minAgeMs: number, nowMs: number): RetentionRule {
  return {
    reason: "disk budget",
    deletes: (segment, next) =>
      (next?.baseOffset ?? view.logEndOffset) <= readOffset &&
      (segment.isOlderThan(minAgeMs, nowMs) || isOldDespiteTimestamp(segment, minAgeMs, nowMs)),
  };
}

/** Selects segments until they have that many bytes together. */
export function oldestBytes(bytes: number): RetentionRule {
  let leftBytes = bytes;
  return {
    reason: "disk budget",
    deletes: (segment) => {
      if (leftBytes <= 0) return false;
      leftBytes -= segment.sizeBytes;
      return true;
    },
  };
}

/** Restricts a rule to the segments whose records have all been uploaded. */
export function copiedOnly(rule: RetentionRule, copiedEndOffset: number): RetentionRule {
  return {
    reason: rule.reason,
    isLocalOnly: true,
    deletes: (segment, next) => next !== undefined && next.baseOffset <= copiedEndOffset && rule.deletes(segment, next),
  };
}

function tooLarge(sizeBytes: number, retentionBytes: number): RetentionRule {
  let excess = sizeBytes - retentionBytes;
  return {
    reason: "retention size",
    deletes: (segment) => {
      if (excess < segment.sizeBytes) return false;
      excess -= segment.sizeBytes;
      return true;
    },
  };
}

/** The local copy of a segment with a timestamp in the future ages from its last write (KAFKA-20609). */
function tooOld(nowMs: number, retentionMs: number, isLocalOnly: boolean): RetentionRule {
  return {
    reason: "retention time",
    deletes: (segment) =>
      isLocalOnly && segment.largestTimestamp() > nowMs
        ? nowMs - segment.modifiedMs() > retentionMs
        : segment.isOlderThan(retentionMs, nowMs),
  };
}

/** The segments from the start that a rule deletes. */
export function deletable(view: RetentionView, rule: RetentionRule, countMax = Infinity): Segment[] {
  const { all } = view.segments;
  const found: Segment[] = [];
  for (const [n, segment] of all.entries()) {
    if (n === countMax) break;
    const next = all[n + 1];
    const end = next?.baseOffset ?? view.logEndOffset;
    if (!rule.isLocalOnly && view.retainedFrom < end) break;
    if (view.highWatermark < end || !rule.deletes(segment, next)) break;
    if (next === undefined && segment.sizeBytes === 0) break; // the empty active segment stays
    found.push(segment);
  }
  return found;
}
