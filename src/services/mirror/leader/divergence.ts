/** Decides, from what the fetch loop has asked the source, whether that still has the last records of a copy. */
import { KafkaError } from "../../../../protocol/errors.ts";
import type { Position } from "../../../client/consumer/partition-feed.ts";
import { lastEpoch } from "./batches.ts";
import type { CopiedPartition, SourceLeader } from "./copied-partition.ts";

/** Goes back through the copy's leader epochs to one that the source has too (KIP-320). */
export class EpochCheck {
  /** The one whose end the source is asked for. */
  epoch: number;
  readonly #copied: CopiedPartition;
  readonly #source: SourceLeader;
  #common = Infinity;

  constructor(copied: CopiedPartition, source: SourceLeader) {
    this.#copied = copied;
    this.#source = source;
    this.epoch = copied.checkedEpoch;
  }

  /** Stops the partition if it has diverged. Where epochs cannot tell, only the last batch is compared. */
  ended(end: Position | undefined): void {
    const [copied, source] = [this.#copied, this.#source];
    const { log } = copied.replica;
    if (this.epoch >= 0 && end !== undefined && end.offset >= 0 && end.leaderEpoch >= 0) {
      const theirEpoch = Math.min(end.leaderEpoch, this.epoch);
      const own = log.epochs.endOffsetFor(theirEpoch, log.logEndOffset);
      this.#common = Math.min(this.#common, end.offset, own.endOffset < 0 ? Infinity : own.endOffset);
      this.epoch = own.epoch;
      if (own.epoch >= 0 && own.epoch < theirEpoch) return;
    }
    const ownEpoch = lastEpoch(log);
    if (source.leaderEpoch >= 0 && source.leaderEpoch < ownEpoch) {
      copied.stop(
        "recreated",
        `The source is in leader epoch ${source.leaderEpoch}, but the copy has epoch ${ownEpoch}.`,
      );
    } else if (this.#common < log.logEndOffset) diverged(copied, source, this.#common);
    else copied.unchecked = "batch";
  }
}

/** Followers find a truncation by the epochs. Where the source reuses one they would not, so the copy restarts. */
function diverged(copied: CopiedPartition, source: SourceLeader, common: number): void {
  const { log, rules } = copied.replica;
  const lost = `The source does not have the records at offsets ${common} to ${copied.position - 1}`;
  if (source.leaderEpoch > lastEpoch(log) && common >= log.logStartOffset && log.logEndOffset > 0) {
    if (rules.compacted) {
      copied.stop(
        "diverged",
        `${lost}. Compaction may have removed older records for them, so truncating is not enough.`,
      );
    } else if (!copied.stopIfIncomparable(common)) copied.stop("diverged", `${lost}.`, common);
  } else copied.stop("recreated", `${lost}, and its log does not continue the copy.`);
}

/** After OFFSET_OUT_OF_RANGE. @throws KafkaError if the offset turns out to be in range */
export function checkRange(copied: CopiedPartition, source: SourceLeader, start: number, end: number): void {
  const { position } = copied;
  if (start > position) copied.meetGap(start);
  else if (end < position) diverged(copied, source, end);
  else if (start === position && copied.unchecked === "batch") {
    if (!copied.stopIfIncomparable(position, start)) copied.unchecked = null; // nothing left to compare
  } else throw new KafkaError("OFFSET_OUT_OF_RANGE");
}
