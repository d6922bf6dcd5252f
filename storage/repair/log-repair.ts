/**
 * Repairs a corrupt segment of a running log (ADR 80). `survey` finds its corrupt byte ranges. `collect` gets a *patch*
 * for each: the batches that should be there, from other replicas or other sources. `plan` and `apply` write the
 * segment again with the patches. `refresh` rebuilds the producer state once no corrupt segment is left.
 *
 * The new segment is swapped in as in compaction, so a crash leaves either the repaired segment, or the corrupt one,
 * whose corruption is then detected again. A step throws CompactionStopped if the log is truncated or closed meanwhile.
 */

import { assert } from "../../base/assert.ts";
import * as batch from "../../protocol/records/batch.ts";
import { CompactionStopped } from "../log/compactable-log.ts";
import type { Log } from "../log/log.ts";
import { widenSalvageMark } from "../log/salvage.ts";
import type { LogDirectory } from "../log-dir/log-dir.ts";
import { PageReader } from "../segment/page-reader.ts";
import type { Segment } from "../segment/segment.ts";
import type { BadRange } from "../segment/survey.ts";
import { findLostMarkers } from "./lost-markers.ts";
import { withOwnBytes } from "./own-bytes.ts";
import { collectPatch, type Hole, isHole, type Patch, type RangeSource } from "./patch.ts";
import { refreshProducers } from "./refresh.ts";
import { rewriteSegment, type SegmentPlan } from "./rewrite.ts";
import { SegmentPass } from "./segment-pass.ts";

export class LogRepair {
  private readonly directory: LogDirectory;
  private readonly log: Log;
  private readonly isStopped: () => boolean;
  private readonly truncationCount: number;

  constructor(directory: LogDirectory, log: Log, isStopped: () => boolean = () => false) {
    this.directory = directory;
    this.log = log;
    this.isStopped = isStopped;
    this.truncationCount = log.local.truncationCount;
  }

  /**
   * Finds the corrupt byte ranges of the segment. From then on, the broker serves the segment's valid batches again.
   */
  survey(segment: Segment): Promise<void> {
    return this.alone(segment, async (pass) => {
      // An active segment is rolled first, which writes a producer snapshot. The checkpoint then moves the recovery
      // point past the segment, so that recovery does not take the corruption for a torn write and truncate the log.
      if (segment === this.log.compaction.active && !this.log.roll()) return this.log.damage.acquit(segment);
      await this.log.sync();
      await this.directory.checkpoint();
      const ranges: BadRange[] = [];
      await pass.survey(segment, (step) => {
        if (step.found === "range") ranges.push(step.range);
      });
      segment.noteBadRanges(ranges);
      segment.isSurveyed = true;
    });
  }

  async collect(segment: Segment, sources: readonly RangeSource[]): Promise<Patch[]> {
    this.pass().ensureCurrent(segment);
    const { file, sizeBytes, badRanges } = segment;
    const reader = new PageReader(file.disk, file.get(), sizeBytes);
    const damaged = badRanges.map((range) =>
      damagedBytes.getOrInsertComputed(range, () => reader.copy(range.fromPosition, range.toPosition)),
    );
    const patches: Patch[] = [];
    for (const [n, range] of badRanges.entries()) {
      patches.push(await collectPatch(this.log, range, damaged[n] as Uint8Array, sources));
    }
    return patches;
  }

  /**
   * The offset ranges that a patch (the batches that are to replace a segment's corrupt bytes) lacks, because no
   * replica could supply them. Ranges below the log start offset are left out, since their records are deleted anyway.
   */
  lossesOf({ pieces }: Patch): Hole[] {
    return pieces.filter(isHole).filter(({ endOffset }) => endOffset > this.log.logStartOffset);
  }

  /**
   * Whether the patch (the batches that are to replace a segment's corrupt bytes) loses no record, and cannot bring
   * back a deleted key or an aborted record. Only then may it be applied without an operator's consent.
   */
  isHarmless(patch: Patch): boolean {
    return !patch.mayRevive && this.lossesOf(patch).length === 0;
  }

  plan(segment: Segment, collected: readonly Patch[]): Promise<SegmentPlan> {
    return this.alone(segment, async (pass) => {
      const patches = collected.map((patch) => (this.isHarmless(patch) ? patch : withOwnBytes(patch, this.log.epochs)));
      return { segment, patches, markers: await findLostMarkers(pass, segment, patches) };
    });
  }

  /**
   * Writes the segment again, with the batches of `plan` in place of its corrupt bytes. Where that loses a record, or
   * may bring a deleted one back, the corrupt bytes are saved in a file. Resolves with the paths of those files.
   *
   * Example: the batch with the offsets 40 to 49 is corrupt. If another replica has supplied it, the new segment has
   * all records. If none has, the new segment has a gap from 40 to 49, which is allowed only if `mayDrop` is true.
   */
  apply(plan: SegmentPlan, mayDrop = true): Promise<string[]> {
    const { log, directory } = this;
    const { segment, patches } = plan;
    return this.alone(segment, async (pass) => {
      const output = log.compaction.openCleaned(segment.baseOffset);
      const kept: string[] = [];
      try {
        await rewriteSegment(pass, plan, output);
        for (const { range, damaged } of patches.filter((each) => !this.isHarmless(each))) {
          kept.push(await directory.kept.keepBytes(log, range.firstOffset, range.endOffset, damaged));
        }
        await this.prepareSwap(plan);
        pass.ensureCurrent(segment);
        assert(mayDrop || kept.length === 0, "only an operator's repair drops or revives a record");
        await log.compaction.replace([segment], output);
      } catch (error) {
        log.compaction.discard(output);
        throw error;
      }
      directory.cleaner.admit(log.name);
      if (log.damage.suspects.length === 0) log.local.health.repaired();
      return kept;
    });
  }

  async refresh(): Promise<void> {
    const { damage, compaction } = this.log;
    const { mark } = damage;
    if (mark === null || damage.suspects.length > 0) return;
    await this.alone(compaction.active, (pass) => refreshProducers(pass, mark.staleFrom, compaction.lastExpiredOffset));
  }

  /**
   * Before the repaired segment replaces the corrupt one, stores what a restart after a crash must know about it: the
   * log start offset, the need to compact the segment again, and the need to rebuild the producer state. None of that
   * does harm if the segment is not replaced after all.
   */
  private async prepareSwap({ segment, patches, markers }: SegmentPlan): Promise<void> {
    const { log } = this;
    const { damage } = log;
    const hasHoles = patches.some(({ pieces }) => pieces.some(isHole));
    if (hasHoles) await log.persistLogStart();
    if (patches.some(({ isExact }) => !isExact)) await this.markDirty(segment);
    // The replacement batches may belong to a transaction that the producer state and the transaction indexes have
    // never seen. Its ABORT marker may be in a later segment, so its outcome counts as unknown until the state and the
    // indexes are rebuilt.
    const isStale = segment.baseOffset >= (damage.mark?.staleFrom ?? Infinity) || (segment.wasReplayed && !hasHoles);
    const unseen = patches.find(({ isExact, pieces }) => (isStale || !isExact) && pieces.some(isTransactional));
    if (!isStale && unseen === undefined && !markers.some(({ outcome }) => outcome === "unknown")) return;
    const added = {
      staleFrom: segment.baseOffset,
      undecidedFrom: unseen?.range.firstOffset ?? Infinity,
      salvagedFrom: Infinity,
    };
    damage.mark = await widenSalvageMark(log.local.options, damage.mark, added);
  }

  /**
   * Makes the log cleaner compact this segment again. Batches from another replica may have an old value of a key,
   * which the cleaner must remove before it removes the key's tombstone.
   */
  private async markDirty({ baseOffset }: Segment): Promise<void> {
    const { cleaner } = this.directory;
    const { name, compaction } = this.log;
    // The offset up to which compaction has removed tombstones may not be stored yet, if startup has only inferred it
    // from the log cleaner's checkpoint. It is written to its own file now, because the checkpoint is about to be
    // lowered.
    if (compaction.lastExpiredOffset >= 0 || compaction.marks.current.source !== null)
      await compaction.marks.store({ source: null });
    await cleaner.truncated(name, baseOffset);
  }

  private pass(isAborted: () => boolean = () => false): SegmentPass {
    const { log, directory } = this;
    const hasChanged = (): boolean =>
      log.local.truncationCount !== this.truncationCount || directory.logs.get(log.name) !== log;
    return new SegmentPass(log.local, () => isAborted() || this.isStopped() || hasChanged());
  }

  /**
   * Runs `work` as if it were a compaction of this log. So the log cleaner does not compact the log meanwhile, and a
   * truncation or a deletion of the log stops `work` and waits for its end.
   */
  private async alone<Result>(segment: Segment, work: (pass: SegmentPass) => Promise<Result>): Promise<Result> {
    const { cleaner } = this.directory;
    const { name } = this.log;
    const results: Result[] = [];
    const run = async (isAborted: () => boolean): Promise<void> => {
      const pass = this.pass(isAborted);
      pass.ensureCurrent(segment);
      results.push(await work(pass));
    };
    if (this.directory.logs.get(name) !== this.log) throw new CompactionStopped("the log was removed");
    await cleaner.without(name, () => cleaner.run(name, run));
    assert(results.length === 1, "the work has run");
    return results[0] as Result;
  }
}

/** Caches the bytes of each corrupt range, so that a repair that retries does not read a bad sector each time. */
const damagedBytes = new WeakMap<BadRange, Uint8Array>();

const isTransactional = (piece: Uint8Array | Hole): boolean =>
  !isHole(piece) && batch.magic(piece, 0) >= 2 && batch.isTransactional(piece, 0);
