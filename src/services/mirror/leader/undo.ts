/**
 * In a failover from another cluster, aborts the transactions that a mirrored partition has committed after the
 * *recovery point*, the last state that is consistent across all partitions (ADR 88).
 *
 *     offset   7   8          9      10   11         12
 *     before   a   COMMIT a   note   b    COMMIT b   note      the recovery point ends at 9
 *     after    a   COMMIT a   note   b    ABORT b    note      11 and 12 have this cluster's leader epoch
 *
 * Here `a` and `b` are transactional records, and `note` is a record outside any transaction.
 *
 * Every in-sync replica first saves the end of its log (the *tail*) in a `-stray` directory. The leader then truncates
 * at the first COMMIT marker after the recovery point, and appends the saved tail again, with ABORT markers. From the
 * new leader epoch, the followers, and later the other cluster, can tell where their logs diverge from the leader's.
 * After a crash, the next leader continues from its own saved tail.
 */
import { assert } from "../../../../base/assert.ts";
import { messageOf } from "../../../../base/message-of.ts";
import { Slices } from "../../../../base/slices.ts";
import * as batch from "../../../../protocol/records/batch.ts";
import { hasWholeBatch } from "../../../../protocol/records/whole-batch.ts";
import { keptName } from "../../../../storage/log-dir/kept-logs.ts";
import type { LogDirectory } from "../../../../storage/log-dir/log-dir.ts";
import { batchesSetAside } from "../../../../storage/log-dir/set-aside.ts";
import { isIntact, lastOffsetOf } from "../../../../storage/segment/batch-facts.ts";
import { partitionOf } from "../../../broker/metadata/image.ts";
import { appendFetched } from "../../../broker/partition/follower/append.ts";
import { readBatch } from "../../../broker/partition/log-reader.ts";
import { isRemote } from "../../../broker/partition/remote-tier.ts";
import type { Replica } from "../../../broker/partition/replica.ts";
import { type MirrorContext, policyViolation } from "../context.ts";
import { isStopped } from "../controller.ts";
import { abortIfCommit, isCommitMarker } from "../recovery-points/markers.ts";
import { lastEpoch } from "./batches.ts";
import type { CommitSearch, LeaderRequest, UndoneTail } from "./requests.ts";
import { isReplicated } from "./seal.ts";
import { rewrite } from "./truncation.ts";

const READ_BYTES = 1 << 20;
/**
 * How long one request may search the log for a COMMIT marker. The next request continues the search from that offset.
 */
const SEARCH_MS = 50;
const WORK = "undoing transactions";

const keptIdOf = ({ from, to, topicId }: UndoneTail): string => `undone_${from}_${to}_${topicId.replaceAll("-", "_")}`;

export class TransactionUndo {
  readonly #context: MirrorContext;
  /**
   * The running or last step of each replica in undoing transactions: saving the last records of its log, or writing
   * them again with ABORT markers. A step can outlast a request's timeout, so the broker that coordinates the failover
   * polls for its result.
   */
  readonly #tasks = new WeakMap<Replica, { readonly key: string; result?: boolean | Error }>();

  constructor(context: MirrorContext) {
    this.#context = context;
  }

  /**
   * Searches the log for the first COMMIT marker from `request.offset` on. Null if this broker is not the leader. With
   * `request.isFinal`, the failover acts on the result, so the log must no longer change: the result is then also null
   * until mirroring has stopped and the followers have the whole log.
   */
  async findCommit(request: Extract<LeaderRequest, { request: "findCommit" }>): Promise<CommitSearch | null> {
    const { topicId, partition, stableOffset, isFinal } = request;
    const replica = this.#replicaOf(request);
    if (!replica?.isLeader || (isFinal && !(this.#isStopped(replica) && isReplicated(replica)))) return null;
    const { log, highWatermark: to } = replica;
    const { clock } = this.#context.ports;
    const slices = new Slices(clock, WORK);
    const deadlineMs = clock.ticksMs() + SEARCH_MS;
    const range = { startOffset: log.logStartOffset, endOffset: to };
    let offset = Math.max(request.offset, log.logStartOffset);
    while (offset < to && clock.ticksMs() < deadlineMs) {
      const bytes = isRemote(replica, offset)
        ? await readBatch(replica, offset)
        : log.readCopy(offset, READ_BYTES, to, true);
      if (!hasWholeBatch(bytes, 0)) offset = to;
      for (let at = 0; hasWholeBatch(bytes, at); at += batch.sizeBytes(bytes, at)) {
        offset = lastOffsetOf(bytes, at) + 1;
        if (!isCommitMarker(bytes, at)) continue;
        const from = batch.baseOffset(bytes, at);
        const tail = { topicId, partition, stableOffset, from, to, sourceEpoch: lastEpoch(log) };
        const commit = { tail, timeMs: batch.maxTimestamp(bytes, at), obstacle: this.#obstacle(replica, tail) };
        return { ...range, nextOffset: to, commit };
      }
      await slices.next();
    }
    return { ...range, nextOffset: offset, commit: null };
  }

  /**
   * Starts the requested step (saving the log's last records, or writing them again with ABORT markers) unless a step
   * is running. Returns whether the requested step is complete.
   * @throws POLICY_VIOLATION if the step has failed
   */
  poll({ request, tail }: Extract<LeaderRequest, { request: "keepTail" | "undoTail" }>): boolean {
    const replica = this.#replicaOf(tail);
    if (replica === undefined || !this.#isStopped(replica)) return false;
    const key = `${request} ${replica.leaderEpoch} ${keptIdOf(tail)}`;
    const last = this.#tasks.get(replica);
    if (last !== undefined && last.result === undefined) return false;
    this.#tasks.delete(replica);
    if (last?.key === key && last.result instanceof Error) throw last.result;
    if (last?.key === key && last.result === true) return true;
    const task: { readonly key: string; result?: boolean | Error } = { key };
    this.#tasks.set(replica, task);
    void (request === "keepTail" ? this.#keep(replica, tail) : this.#undo(replica, tail))
      .catch((cause) => policyViolation(`${replica.name} on broker ${this.#context.nodeId}: ${messageOf(cause)}`))
      .then((result) => {
        task.result = result;
      });
    return false;
  }

  #replicaOf({ topicId, partition }: Pick<UndoneTail, "topicId" | "partition">): Replica | undefined {
    const { image, replicas } = this.#context;
    return replicas.get(image().topicsById.get(topicId)?.name ?? "", partition) ?? undefined;
  }

  /**
   * Whether the topic has stopped fetching from the source cluster for a failover, and this replica has applied the
   * partition's latest leader epoch.
   */
  #isStopped({ topic, partition, leaderEpoch }: Replica): boolean {
    const image = this.#context.image();
    return isStopped(image, topic) && partitionOf(image, topic, partition)?.leaderEpoch === leaderEpoch;
  }

  #directoryOf({ topic, partition, log }: Replica): LogDirectory {
    const directory = this.#context.replicas.directories.find((each) => each.log(topic, partition) === log);
    if (directory === undefined) throw new Error("Its log directory is offline.");
    return directory;
  }

  /**
   * The lowest offset to which a replica may truncate when a failover rewrites the log from offset `from` on. It can be
   * below `from`: if tiered storage has the segment with that offset, a follower truncates the whole segment. That
   * follower may become the leader before it has fetched those records again.
   */
  #lowestTruncation(replica: Replica, { from }: UndoneTail): number {
    return Math.max(replica.log.logStartOffset, replica.tier?.keptEndOffset(replica, from) ?? from);
  }

  #obstacle(replica: Replica, tail: UndoneTail): string | null {
    const { log } = replica;
    if (this.#lowestTruncation(replica, tail) < log.localLogStartOffset)
      return `The commit at offset ${tail.from} is only in tiered storage.`;
    const cleanedTo = this.#directoryOf(replica).cleaner.cleanedTo(log.name) ?? 0;
    return cleanedTo > Math.max(tail.stableOffset, log.logStartOffset)
      ? "Compaction has passed the recovery point, and may have removed its values."
      : null;
  }

  async #keep(replica: Replica, tail: UndoneTail): Promise<boolean> {
    const { log } = replica;
    const isWanted = (): boolean =>
      replica.log === log && log.logEndOffset === tail.to && lastEpoch(log) <= tail.sourceEpoch;
    if (!isWanted()) return false;
    const obstacle = this.#obstacle(replica, tail);
    if (obstacle !== null) throw new Error(obstacle);
    const offset = Math.min(tail.stableOffset, this.#lowestTruncation(replica, tail));
    const purpose = { id: keptIdOf(tail), text: "A consistent failover undoes the transactions among the records" };
    await log.setAside({ offset, kind: "committed", isWanted, purpose });
    if (await this.#hasWholeCopy(replica, tail)) return true;
    throw new Error("Its last records are corrupt, or have changed while they were set aside.");
  }

  #keptBatches(replica: Replica, tail: UndoneTail): Iterable<Uint8Array | null> {
    const { disk } = this.#context.ports;
    const name = keptName(replica.topic, replica.partition, "committed", keptIdOf(tail));
    const path = `${this.#directoryOf(replica).path}/${name}`;
    return disk.info(path) === null ? [] : batchesSetAside(disk, path);
  }

  async #hasWholeCopy(replica: Replica, tail: UndoneTail): Promise<boolean> {
    const slices = new Slices(this.#context.ports.clock, WORK);
    let endOffset = -1;
    for (const bytes of this.#keptBatches(replica, tail)) {
      if (bytes === null || !isIntact(bytes, 0)) return false;
      endOffset = lastOffsetOf(bytes, 0) + 1;
      if (slices.isOver()) await slices.next();
    }
    return endOffset === tail.to;
  }

  /**
   * Writes the end of the log again, with ABORT markers in place of its COMMIT markers. If the first commit to undo is
   * at offset 90, and the log ends at 100, the offsets 90 to 99 are truncated, and appended again from a copy that was
   * saved before. Resolves with false while the followers have yet to replicate the truncation or the new batches; the
   * caller then tries again.
   */
  async #undo(replica: Replica, tail: UndoneTail): Promise<boolean> {
    const { log, leaderEpoch } = replica;
    const isLed = (): boolean => replica.isLeader && replica.leaderEpoch === leaderEpoch && replica.log === log;
    const isRewritten = lastEpoch(log) > tail.sourceEpoch;
    if (!isLed()) return false;
    if (isRewritten && log.logEndOffset >= tail.to) return isReplicated(replica);
    if (!(await this.#hasWholeCopy(replica, tail)) && !(await this.#keep(replica, tail)))
      throw new Error("This broker lacks the records that were set aside. Move the leadership to one that has them.");
    if (!isRewritten && log.logEndOffset > tail.from) {
      const [firstKept = null] = this.#keptBatches(replica, tail);
      assert(firstKept !== null, "the records are set aside before a failover truncates them");
      await rewrite(this.#context, replica, async () => isLed() && log.truncateTo(tail.from));
    }
    // The leader waits until the followers have truncated too. Until then, a follower's old fetch offset would count as
    // an acknowledgement of the new batches.
    if (!isRewritten && !isReplicated(replica)) return false;
    assert(leaderEpoch > tail.sourceEpoch, "the promotion's leader epoch is above those of the source");
    const slices = new Slices(this.#context.ports.clock, WORK);
    for (const kept of this.#keptBatches(replica, tail)) {
      if (slices.isOver()) await slices.next().then(() => this.#context.replicas.pressure.relief());
      if (!isLed() || kept === null) return false;
      if (lastOffsetOf(kept, 0) < log.logEndOffset) continue;
      const bytes = new Uint8Array(kept);
      if (batch.baseOffset(bytes, 0) >= tail.from && batch.magic(bytes, 0) >= 2) {
        abortIfCommit(bytes, 0);
        batch.setPartitionLeaderEpoch(bytes, 0, leaderEpoch);
      }
      replica.mirrored(appendFetched(log, bytes, leaderEpoch));
    }
    assert(log.logEndOffset === tail.to, "every record is at its offset again");
    await log.sync();
    return isLed() && isReplicated(replica);
  }
}
