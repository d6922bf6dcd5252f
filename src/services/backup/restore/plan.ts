/**
 * Works out what a restore writes: which backups it reads, and where each partition ends. It reads only the archive.
 */

import { free } from "../../../../base/free-buffer.ts";
import * as batch from "../../../../protocol/records/batch.ts";
import { lastOffsetOf, maxTimestampOf } from "../../../../storage/segment/batch-facts.ts";
import type { Archive } from "../archive/archive.ts";
import {
  type Manifest,
  type OpenTransaction,
  type PartitionState,
  type Segment,
  type TopicState,
  timeText,
} from "../archive/format.ts";
import { BackupError } from "../errors.ts";
import { DOWNLOADS, type Transfer } from "../transfer.ts";
import { SegmentReader } from "./segment-reader.ts";
import { endTransactions } from "./transactions.ts";

/** At least one of the backups is not null. */
export interface RestorePoint {
  readonly timeMs: number;
  /** The last backup up to that time. Groups, settings and log starts come from it. */
  readonly before: Manifest | null;
  /** The first backup after it, which has the records since `before`. Null if `before` is of that very time. */
  readonly after: Manifest | null;
}

export interface PartitionPlan {
  /** In the backup: TOPIC-PARTITION. */
  readonly name: string;
  readonly partition: number;
  readonly logId: string;
  readonly startOffset: number;
  endOffset: number;
  /** Also those beyond `endOffset`. */
  readonly segments: readonly Segment[];
  /** After the last segment. */
  readonly openTransactions: readonly OpenTransaction[];
  /** Where the last segment ends, and about when and from which leader it was copied. */
  readonly copied: { readonly offset: number; readonly timeMs: number; readonly leaderEpoch: number };
  readonly highestEpoch: number;
  readonly highestProducerId: number;
  /** By producer id: the offset from which its COMMIT markers are restored as ABORT markers. */
  readonly abortsFrom: Map<number, number>;
}

export interface TopicPlan extends Omit<TopicState, "partitions"> {
  readonly partitions: PartitionPlan[];
}

/** Without a time: the last backup that passes the test. @throws BackupError */
export async function findPoint(
  archive: Archive,
  untilMs: number | undefined,
  test: (backup: Manifest) => boolean,
  noMatchMessage = "No backup has a topic that matches --topics.",
): Promise<RestorePoint> {
  const sequences = await archive.sequences();
  const count = untilMs === undefined ? sequences.length : await archive.countUpTo(sequences, untilMs);
  const earlier = sequences.slice(0, count).reverse();
  const before = await archive.firstBackup(earlier, untilMs === undefined ? test : undefined);
  const after = before?.timeMs === untilMs ? null : await archive.firstBackup(sequences.slice(count));
  if (after !== null) return { timeMs: untilMs as number, before, after };
  if (before !== null) return { timeMs: before.timeMs, before, after };
  if ((await archive.firstBackup(earlier)) !== null) throw new BackupError(noMatchMessage);
  throw new BackupError("This location has no complete backup.");
}

/** The topics that may have existed at that time. */
export function topicsAt({ before, after }: RestorePoint): TopicState[] {
  return [...new Map([...(after?.topics ?? []), ...(before?.topics ?? [])].map((each) => [each.name, each])).values()];
}

/** The offset of the first batch from `plan.endOffset` on that has a later timestamp, at most `limit`. */
async function endAt(reader: SegmentReader, plan: PartitionPlan, limit: number, timeMs: number): Promise<number> {
  for (const segment of plan.segments) {
    if (segment.endOffset <= plan.endOffset || segment.fromOffset >= limit || segment.maxTimestamp <= timeMs) continue;
    const bytes = await reader.read(plan, segment);
    let next = segment.fromOffset;
    let at = 0;
    for (; at < bytes.length; at += batch.sizeBytes(bytes, at)) {
      if (lastOffsetOf(bytes, at) >= plan.endOffset && maxTimestampOf(bytes, at) > timeMs) break;
      next = lastOffsetOf(bytes, at) + 1;
    }
    const isFound = at < bytes.length;
    free(bytes);
    if (isFound) return Math.min(limit, Math.max(plan.endOffset, next));
  }
  return limit;
}

export interface Plan {
  readonly topics: TopicPlan[];
  /** What the restore lacks. */
  readonly problems: string[];
  readonly reader: SegmentReader;
}

/** Reads the segments around the end, and no others. `skipped` are keys of damaged segments. @throws BackupError */
export async function planRestore(
  archive: Archive,
  transfer: Transfer,
  point: RestorePoint,
  names: ReadonlySet<string>,
  skipped: readonly string[] = [],
): Promise<Plan> {
  const { timeMs, before, after } = point;
  const noSegments = new Map<string, Segment[]>();
  const early = before === null ? noSegments : await archive.segments(before);
  const late = after === null ? noSegments : await archive.segments(after);
  const known = new Set(before?.topics.map(({ name }) => name));
  const later = new Map(after?.topics.map((each) => [each.name, each]));
  const limits = new Map<PartitionPlan, number>();
  const problems: string[] = [];
  const partitionOf = (
    topic: string,
    partition: number,
    old: PartitionState | undefined,
    next: PartitionState | undefined,
  ): PartitionPlan => {
    const state = (next ?? old) as PartitionState;
    const { logId, startOffset, highestEpoch, highestProducerId, transactions, copiedOffset, leaderEpoch } = state;
    const segments = [...(early.get(logId) ?? []), ...(next === undefined ? [] : (late.get(logId) ?? []))];
    const plan = {
      name: `${topic}-${partition}`,
      partition,
      logId,
      startOffset: old?.startOffset ?? startOffset,
      endOffset: old?.endOffset ?? startOffset,
      segments: [...new Map(segments.map((each) => [each.key, each])).values()],
      openTransactions: transactions,
      copied: { offset: copiedOffset, timeMs: ((next === undefined ? before : after) as Manifest).timeMs, leaderEpoch },
      highestEpoch,
      highestProducerId,
      abortsFrom: new Map<number, number>(),
    };
    if (next !== undefined) limits.set(plan, next.endOffset);
    return plan;
  };
  const all = topicsAt(point)
    .filter(({ name }) => names.has(name))
    .map((topic): TopicPlan => {
      const olds = known.has(topic.name) ? topic.partitions : [];
      const successor = later.get(topic.name);
      const nexts = successor?.topicId === topic.topicId ? successor.partitions : [];
      const partitions = Array.from({ length: Math.max(olds.length, nexts.length) }, (_, n) => {
        const [old, next] = [olds[n], nexts[n]];
        const isContinued = old === undefined || (next?.logId === old.logId && next.startOffset <= old.copiedOffset);
        if (!isContinued && after !== null) {
          problems.push(
            `${topic.name}-${n} ends as of ${timeText((before as Manifest).timeMs)}: the next backup does not continue it.`,
          );
        }
        return partitionOf(topic.name, n, old, isContinued ? next : undefined);
      });
      return { ...topic, partitions };
    });
  const partitions = all.flatMap((topic) => topic.partitions);
  const reader = new SegmentReader(archive);
  problems.push(...(await reader.skip(skipped, partitions)));
  await transfer.each([...limits], DOWNLOADS, async ([plan, limit]) => {
    plan.endOffset = await endAt(reader, plan, limit, timeMs);
  });
  problems.push(...(await endTransactions(reader, transfer, partitions, point)));
  return { topics: all, problems, reader };
}
