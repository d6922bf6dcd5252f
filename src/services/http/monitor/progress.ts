/**
 * Judges a group by its lag measurements. Lag counts from the committed offsets, so it rises between two commits even
 * for a group that keeps up. The trend therefore uses only the measurements that follow a commit. Whether a
 * group is stalled is for the cluster's status to say.
 */
import type { Verdict } from "../admin-types.ts";
import type { PartitionLag } from "../kafka/lag.ts";

export interface Progress {
  readonly partitions: readonly PartitionLag[];
  /** Oldest first. */
  readonly samples: readonly Sample[];
  /** Of the last measurement at which the lag had grown. */
  readonly grewMs: number;
  readonly verdict: Verdict;
}

interface Sample {
  readonly timeMs: number;
  readonly lag: number;
  readonly offsetSum: number;
}

/** A measurement comes up to 15 seconds after a commit. */
const KEEPING_UP_SECONDS = 20;
/** Longer than the default commit intervals of Kafka Streams and Kafka Connect. */
const TREND_LIFETIME_MS = 90_000;
/** Without commits, a group falls behind only while records keep arriving. */
const GROWTH_LIFETIME_MS = 60_000;
const SAMPLES_MAX = 8;
/** A lag of up to this many offsets with no age consists of transaction markers. */
const MARKERS_MAX = 4;

export const plainVerdict = (state: Verdict["state"]): Verdict => ({
  state,
  lagPerSecond: null,
  caughtUpInSeconds: null,
  stall: null,
});

const unread = ({ lag, lagSeconds }: PartitionLag): number =>
  lagSeconds === 0 && Number(lag) <= MARKERS_MAX ? 0 : (lag ?? 0);

const allUnread = (partitions: readonly PartitionLag[]): number =>
  partitions.reduce((sum, each) => sum + unread(each), 0);

/** Every partition is read to its end, or nearly: its oldest unread record is recent. */
const isCurrent = (partitions: readonly PartitionLag[]): boolean =>
  partitions.every(
    (each) =>
      each.lag !== null &&
      (unread(each) === 0 || (Number(each.lagSeconds) > 0 && Number(each.lagSeconds) < KEEPING_UP_SECONDS)),
  );

export const offsetSumOf = (partitions: readonly PartitionLag[]): number =>
  partitions.reduce((sum, { offset }) => sum + offset, 0);

const keyOf = ({ topic, partition }: PartitionLag): string => `${topic}-${partition}`;

/**
 * `isStopped`: all members have left, so their last trend says nothing. `isEmpty`: it has no members, so only offsets
 * that move show that it has a consumer.
 */
export function advance(
  before: Progress | undefined,
  timeMs: number,
  partitions: readonly PartitionLag[],
  isStopped: boolean = false,
  isEmpty: boolean = false,
): Progress {
  const offsets = new Map(before?.partitions.map((each) => [keyOf(each), each.offset]));
  // After a reset, or with other partitions, the trend begins again.
  const isComparable =
    before?.partitions.length === partitions.length &&
    partitions.every((each) => each.offset >= (offsets.get(keyOf(each)) ?? Infinity));
  const isKnown = partitions.length > 0 && partitions.every(({ lag }) => lag !== null);
  const sample = { timeMs, lag: allUnread(partitions), offsetSum: offsetSumOf(partitions) };
  const earlier = isComparable ? (before?.samples ?? []) : [];
  const hasNews = sample.lag === 0 || sample.offsetSum !== earlier.at(-1)?.offsetSum;
  const samples = !isKnown ? [] : hasNews ? [...earlier, sample].slice(-SAMPLES_MAX) : earlier;
  const last = samples.at(-1) ?? sample;
  const grewMs = before === undefined || sample.lag > allUnread(before.partitions) ? timeMs : before.grewMs;
  const isGrowing = sample.lag > last.lag && timeMs - grewMs < GROWTH_LIFETIME_MS;
  const isUnattended = isEmpty && samples.every(({ offsetSum }) => offsetSum === sample.offsetSum);
  let verdict: Verdict;
  if (!isKnown) verdict = plainVerdict("unknown");
  // Its unread records are recent now, and will not be for as long as this verdict is shown.
  else if (isCurrent(partitions)) verdict = plainVerdict(isUnattended && sample.lag > 0 ? "unknown" : "keeping-up");
  else if (before === undefined || (hasNews && !isStopped)) verdict = trendOf(samples);
  else if (timeMs - last.timeMs < TREND_LIFETIME_MS && !isStopped && !isUnattended) verdict = before.verdict;
  else verdict = isGrowing ? trendOf([last, sample]) : plainVerdict("unknown");
  return { partitions, samples, grewMs, verdict };
}

function trendOf(samples: readonly Sample[]): Verdict {
  const [first, last] = [samples[0] as Sample, samples.at(-1) as Sample];
  const perSecond = (field: keyof Sample, from: Sample): number =>
    (1_000 * (last[field] - from[field])) / (last.timeMs - from.timeMs);
  if (last.timeMs <= first.timeMs) return plainVerdict("unknown");
  // Old timestamps, as in a replay, do not make a group late.
  if (last.lag <= KEEPING_UP_SECONDS * perSecond("offsetSum", first)) return plainVerdict("keeping-up");
  // After a burst, what counts is the time since its peak. One lower measurement may be chance.
  const peak = samples.reduce((highest, each) => (each.lag >= highest.lag ? each : highest));
  const lagPerSecond = perSecond("lag", samples.indexOf(peak) < samples.length - 2 ? peak : first);
  const trend = { lagPerSecond: Math.round(lagPerSecond * 100) / 100, stall: null };
  if (lagPerSecond >= 0) return { state: "falling-behind", ...trend, caughtUpInSeconds: null };
  return { state: "catching-up", ...trend, caughtUpInSeconds: Math.ceil(last.lag / -lagPerSecond) };
}

/**
 * A verdict is up to half a minute old, and `lags` are fresh. It no longer holds if the offsets were moved back since
 * they added up to `measuredOffsetSum`, if more partitions have one, or if a lag has become unknown.
 */
export function currentVerdict(
  measured: Verdict,
  lags: readonly PartitionLag[],
  measuredOffsetSum = 0,
  measuredPartitions = Infinity,
): Verdict {
  const { stall } = measured;
  if (lags.length === 0) return plainVerdict("unknown");
  const isStill = lags.some(
    ({ topic, partition, offset }) =>
      topic === stall?.topic && partition === stall.partition && offset === stall.offset,
  );
  if (isStill) return measured;
  if (isCurrent(lags)) return plainVerdict("keeping-up");
  const holds =
    stall === null &&
    offsetSumOf(lags) >= measuredOffsetSum &&
    lags.length <= measuredPartitions &&
    lags.every(({ lag }) => lag !== null);
  return holds ? measured : plainVerdict("unknown");
}
