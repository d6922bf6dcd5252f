/** Decides whether a pool is so close to its limit that retention must depart from Apache Kafka's. */
import type { ReclaimEffort } from "../../../storage/log-dir/reclaim.ts";
import { isTight, type SpacePool } from "./pool.ts";

/** A pool is about to be full if its free space is less than what its logs were sent in about this time. */
const AHEAD_MS = 10_000;
/** With more than this share free, a segment may still expire in time, however fast the producers are. */
const SPLIT_FREE_SHARE = 0.03;
/** A split must free at least a ten-thousandth of the logs' space, or this much. */
const SPLIT_BYTES = 1 << 20;

export class SpacePressure {
  /** By the paths of a pool. */
  readonly #appends = new Map<string, { atMs: number; totalBytes: number; recentBytes: number }>();

  update(pools: readonly SpacePool[], nowMs: number): void {
    for (const { paths, directories } of pools) {
      const totalBytes = directories.reduce((sum, { reserve }) => sum + reserve.admittedBytes, 0);
      const last = this.#appends.get(paths.join()) ?? { atMs: nowMs, totalBytes, recentBytes: 0 };
      const recentBytes = last.recentBytes * Math.exp((last.atMs - nowMs) / AHEAD_MS) + totalBytes - last.totalBytes;
      this.#appends.set(paths.join(), { atMs: nowMs, totalBytes, recentBytes });
    }
  }

  /** Expired segments must then go at once, instead of at the next retention check. */
  isAboutToFill(pool: SpacePool): boolean {
    const recentBytes = this.#appends.get(pool.paths.join())?.recentBytes ?? 0;
    return isTight(pool) && pool.limitBytes - pool.logBytes <= Math.max(recentBytes, SPLIT_BYTES);
  }

  /** Null unless segments may be split. */
  splitEffort(pool: SpacePool): ReclaimEffort | null {
    const { limitBytes, logBytes, activeBytes, limitedBy } = pool;
    // Active segments do not expire while they grow, so a disk that they fill has nothing to wait for.
    const mayExpireInTime = limitBytes - logBytes > limitBytes * SPLIT_FREE_SHARE && activeBytes < logBytes / 2;
    if (!this.isAboutToFill(pool) || mayExpireInTime) return null;
    return { bytesMin: splitBytesMin(pool), copiedPerFreedMax: logBytes >= limitBytes ? 100 : 8, limitedBy };
  }
}

export const splitBytesMin = ({ limitBytes }: SpacePool): number =>
  Math.max(1, Math.min(SPLIT_BYTES, limitBytes / 10_000));
