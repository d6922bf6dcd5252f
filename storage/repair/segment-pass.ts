/** Reads the closed segments of a running log for a repair, in slices, with cold pages loaded off the event loop. */
import { assert } from "../../base/assert.ts";
import { Slices } from "../../base/slices.ts";
import { ignoreUnreadable } from "../files/unreadable.ts";
import { CompactionStopped } from "../log/compactable-log.ts";
import type { LocalLog } from "../log/local-log.ts";
import type { ProducerEntry } from "../producer-state/producer-entry.ts";
import { producerSnapshotAt } from "../producer-state/producer-rebuild.ts";
import { decodeProducerSnapshot } from "../producer-state/producer-snapshot.ts";
import { PageReader } from "../segment/page-reader.ts";
import type { Segment } from "../segment/segment.ts";
import { Survey, type SurveyStep } from "../segment/survey.ts";
import type { Hole, Patch } from "./patch.ts";

const LOAD_BYTES = 2 << 20;

export class SegmentPass {
  readonly log: LocalLog;
  private readonly isStopped: () => boolean;

  constructor(log: LocalLog, isStopped: () => boolean) {
    this.log = log;
    this.isStopped = isStopped;
  }

  /** Call it after every wait. @throws CompactionStopped */
  ensureCurrent(segment: Segment): void {
    const { health, segments, truncating } = this.log;
    const isInLog = segments.at(segments.floorIndex(segment.baseOffset)) === segment;
    if (this.isStopped() || !health.isUsable || truncating || !isInLog)
      throw new CompactionStopped("the log has changed");
  }

  after({ baseOffset }: Segment): Segment {
    const next = this.log.segments.at(this.log.segments.floorIndex(baseOffset) + 1);
    if (next === undefined) throw new CompactionStopped("a truncation has made the segment the active one");
    return next;
  }

  async producersBefore(segment: Segment): Promise<readonly ProducerEntry[]> {
    const { options, segments } = this.log;
    const entries = decodeProducerSnapshot(await producerSnapshotAt(options, segments, segment.baseOffset));
    assert(typeof entries !== "string", "a snapshot that was just encoded is valid");
    this.ensureCurrent(segment);
    return entries;
  }

  async survey(segment: Segment, visit: (step: SurveyStep) => void): Promise<void> {
    this.ensureCurrent(segment);
    const { disk, clock } = this.log.options;
    const { file, baseOffset, sizeBytes } = segment;
    const bounds = { baseOffset, endOffset: this.after(segment).baseOffset, epochs: this.log.epochs };
    const slices = new Slices(clock, "repairing a segment");
    const id = file.get();
    file.pin();
    try {
      let loadsAt = 0;
      for (const step of new Survey(new PageReader(disk, id, sizeBytes), bounds).steps()) {
        visit(step);
        if (step.position >= loadsAt) {
          loadsAt = step.position + LOAD_BYTES;
          const length = Math.min(2 * LOAD_BYTES, sizeBytes - step.position);
          if (!disk.cached(id, step.position, length))
            await disk.load(id, step.position, length).catch(ignoreUnreadable);
        } else if (slices.isOver()) await slices.next();
        else continue;
        this.ensureCurrent(segment);
      }
    } finally {
      file.unpin();
    }
  }

  /** Visits the batches with the patches in place of the bad ranges, which must be the same as in the last survey. */
  async patched(
    segment: Segment,
    patches: readonly Patch[],
    visit: (piece: Uint8Array | Hole, patch: Patch | null) => void,
  ): Promise<void> {
    const outdated = (): Error => {
      segment.isSurveyed = false;
      this.log.damage.suspect(segment.baseOffset);
      return new CompactionStopped("the bad ranges have changed");
    };
    let used = 0;
    await this.survey(segment, (step) => {
      if (step.found === "batch") visit(step.bytes, null);
      if (step.found !== "range") return;
      const patch = patches[used++];
      const { firstOffset, endOffset } = step.range;
      if (patch?.range.firstOffset !== firstOffset || patch.range.endOffset !== endOffset) throw outdated();
      for (const piece of patch.pieces) visit(piece, patch);
    });
    if (used < patches.length) throw outdated();
  }
}
