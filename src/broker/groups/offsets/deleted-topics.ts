/**
 * Deletes the committed offsets of deleted topics, a few in each slice. A topic may have a million, and may be created
 * again meanwhile. So its old offsets are hidden from the moment of the deletion, and each is checked again just before
 * its tombstone is written. A shard that is loaded finishes what the previous coordinator left.
 */
import { NameMap } from "../../../../base/name-map.ts";
import { ZERO_UUID } from "../../../../base/uuid.ts";
import type { OperationContext } from "../context.ts";
import { deleteOffsetsKey } from "../event.ts";
import { offsetTombstone } from "../records.ts";
import type { GroupState } from "../state.ts";
import type { GroupTopics } from "../topics.ts";
import { type CommittedOffset, offsetOf } from "./store.ts";

const TOMBSTONES_PER_SLICE = 128;
const CHECKS_PER_SLICE = 1_024;
/** A write can fail after its slice. Another pass follows each one that wrote tombstones, after this time. */
const NEXT_PASS_MS = 1_000;

interface Deletion {
  readonly ids: Set<string>;
  /** A commit without a topic id belongs to the deleted topic if its record is before this offset. */
  beforeOffset: number;
}

interface Pass {
  /** Null is a step without a candidate. */
  readonly candidates: Iterator<Candidate | null>;
  hasWritten: boolean;
  /** An old offset shares its key with a new one, which a tombstone would remove too. */
  hasSkipped: boolean;
}

interface Candidate {
  readonly groupId: string;
  readonly topic: string;
  readonly partition: number;
}

export class DeletedTopics {
  private readonly topics: GroupTopics;
  /** By name, until no offset of theirs is left. */
  private readonly deletions = new NameMap<Deletion>();
  /** The shard may have offsets of topics that were deleted before it was loaded. */
  private checksAllTopics = false;
  private pass: Pass | null = null;

  constructor(topics: GroupTopics) {
    this.topics = topics;
  }

  /** Whether the offset is of a deleted topic, and must not be read. */
  readonly hides = (topic: string, { topicId, recordOffset }: CommittedOffset): boolean => {
    const deletion = this.deletions.size === 0 ? undefined : this.deletions.get(topic);
    if (topicId === ZERO_UUID) return deletion !== undefined && recordOffset < deletion.beforeOffset;
    return deletion?.ids.has(topicId) === true || this.topics.isDeleted(topicId);
  };

  /** `nextOffset` is the offset of the shard's next record. */
  add(context: OperationContext, deleted: readonly { id: string; name: string }[], nextOffset: number): void {
    for (const { id, name } of deleted) {
      const ids = this.deletions.get(name)?.ids ?? new Set<string>();
      this.deletions.set(name, { ids: ids.add(id), beforeOffset: nextOffset });
    }
    this.startPass(context, 0);
  }

  loaded(context: OperationContext): void {
    this.checksAllTopics = true;
    this.startPass(context, 0);
  }

  /** Runs one slice, and schedules the next. */
  deleteSome(context: OperationContext, state: GroupState): void {
    this.pass ??= { candidates: this.candidatesIn(state), hasWritten: false, hasSkipped: false };
    const { pass } = this;
    const { draft } = context;
    draft.splittable();
    for (let checks = 0; checks < CHECKS_PER_SLICE && draft.recordsCount < TOMBSTONES_PER_SLICE; checks++) {
      const next = pass.candidates.next();
      if (next.done === true) {
        this.endPass(context, pass);
        return;
      }
      if (next.value !== null) this.delete(context, state, next.value, pass);
    }
    draft.setTimer(deleteOffsetsKey, 0, { type: "deleteOffsets" });
  }

  private delete(context: OperationContext, state: GroupState, candidate: Candidate, pass: Pass): void {
    const { groupId, topic, partition } = candidate;
    const current = [state.offsets, ...state.pending.values()].flatMap(
      (offsets) => offsetOf(offsets, groupId, topic, partition) ?? [],
    );
    const hidden = current.filter((committed) => this.hides(topic, committed));
    if (hidden.length === 0) return;
    if (hidden.length < current.length) pass.hasSkipped = true;
    else {
      context.draft.write(offsetTombstone(groupId, topic, partition));
      pass.hasWritten = true;
    }
  }

  private startPass({ draft }: OperationContext, afterMs: number): void {
    this.pass = null;
    draft.setTimer(deleteOffsetsKey, afterMs, { type: "deleteOffsets" });
  }

  private endPass(context: OperationContext, { hasWritten, hasSkipped }: Pass): void {
    this.pass = null;
    if (hasWritten || hasSkipped) this.startPass(context, NEXT_PASS_MS);
    else {
      this.deletions.clear();
      this.checksAllTopics = false;
    }
  }

  private *candidatesIn(state: GroupState): Generator<Candidate | null> {
    for (const offsets of [state.offsets, ...state.pending.values()]) {
      for (const [groupId, topics] of offsets) {
        for (const [topic, partitions] of topics) {
          yield null;
          if (!this.checksAllTopics && !this.deletions.has(topic)) continue;
          for (const [partition, committed] of partitions) {
            yield this.hides(topic, committed) ? { groupId, topic, partition } : null;
          }
        }
      }
    }
  }
}
