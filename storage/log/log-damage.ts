/** What is known to be wrong with an open log. `storage/repair/` acts on it. */
import type { Segment } from "../segment/segment.ts";
import type { SegmentList } from "../segment/segment-list.ts";
import type { SalvageMark } from "./salvage.ts";

export class LogDamage {
  /** Null unless the producer state and the transaction indexes must be rebuilt. */
  mark: SalvageMark | null;
  /**
   * A salvaged log may not know a producer's last batch, and would append a retry of it again. So it accepts only
   * replicated batches until it is repaired, or until its owner has found that no other copy exists.
   */
  rejectsWrites: boolean;
  private readonly segments: SegmentList;
  private suspected: readonly Segment[];

  constructor(segments: SegmentList, mark: SalvageMark | null) {
    this.segments = segments;
    this.mark = mark;
    this.rejectsWrites = mark !== null && mark.salvagedFrom < Infinity;
    this.suspected = segments.all.filter(({ badRanges }) => badRanges.length > 0);
  }

  /** The segments in which a read has failed, oldest first. One that was deleted or replaced since is left out. */
  get suspects(): readonly Segment[] {
    if (this.suspected.length > 0) this.suspected = this.segments.all.filter((each) => this.suspected.includes(each));
    return this.suspected;
  }

  get exists(): boolean {
    return this.mark !== null || this.suspects.length > 0;
  }

  /** The last stable offset must not pass this offset. */
  get undecidedFrom(): number {
    return this.mark?.undecidedFrom ?? Infinity;
  }

  suspect(baseOffset: number): void {
    const segment = this.segments.at(this.segments.floorIndex(baseOffset));
    if (segment?.baseOffset !== baseOffset || this.suspected.includes(segment)) return;
    this.suspected = [...this.suspected, segment];
  }

  acquit(segment: Segment): void {
    this.suspected = this.suspected.filter((each) => each !== segment);
  }
}
