/** Decides which seeds run next, from the batches that have run on the same commit. */

export interface Batch {
  readonly target: string;
  readonly first: number;
  readonly count: number;
}

export interface FinishedBatch extends Batch {
  readonly commit: string;
  readonly seconds: number;
  /** "skipped" if no test ran, because a requirement is missing. */
  readonly outcome: "passed" | "failed" | "skipped";
}

/** Long enough that starting a process costs little, and short enough that an interrupted run loses little. */
const BATCH_SECONDS = 30;
/** A few quick seeds say little about the next ones. */
const GROWTH_MAX = 20;

/** Far above the seeds of the tiers. It differs between commits, so a fresh clone runs new seeds too. */
export const firstSeedOf = (commit: string): number => 1_000_000 + (Bun.hash.crc32(commit) % 9_000) * 10_000;

const sum = (batches: readonly FinishedBatch[], field: "seconds" | "count"): number =>
  batches.reduce((total, batch) => total + batch[field], 0);

/** The next seeds of the target that has had the least time. `targets` must not be empty. */
export function nextBatch(
  targets: readonly string[],
  finished: readonly FinishedBatch[],
  firstSeed: number,
  secondsLeft: number,
): Batch {
  const byTarget = Map.groupBy(finished, ({ target }) => target);
  const spent = (target: string): number => sum(byTarget.get(target) ?? [], "seconds");
  const target = targets.reduce((least, each) => (spent(each) < spent(least) ? each : least));
  const last = byTarget.get(target)?.at(-1);
  if (last === undefined) return { target, first: firstSeed, count: 1 };
  const fitting = Math.floor((Math.min(BATCH_SECONDS, secondsLeft) * last.count) / last.seconds);
  // A model stops at its first failure, so the time of a failed batch may be that of one seed.
  const limit = last.count * (last.outcome === "passed" ? GROWTH_MAX : 1);
  return { target, first: last.first + last.count, count: Math.max(1, Math.min(fitting, limit)) };
}

/** No seed of a failed batch counts as passed. */
export function totalsOf(batches: readonly FinishedBatch[]): string {
  const { passed = [], failed = [], skipped = [] } = Object.groupBy(batches, ({ outcome }) => outcome);
  return [
    `${sum(passed, "count")} seeds passed in ${sum(batches, "seconds").toFixed(0)} s`,
    ...(failed.length > 0 ? [`${failed.length} batch(es) FAILED`] : []),
    ...(skipped.length > 0 ? [`${skipped.length} batch(es) skipped`] : []),
  ].join(", ");
}
