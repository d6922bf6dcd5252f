/**
 * Uploads the closed segments of a partition that this broker leads, oldest first, up to the last stable offset. An
 * upload is recorded before it starts and after it ends; only the second record lets replicas delete their copies.
 */

import { expiryTimeMs } from "../../../base/expiry-time.ts";
import { sleep } from "../../../base/sleep.ts";
import { randomUuid } from "../../../base/uuid.ts";
import { crc32c } from "../../../protocol/records/crc32c.ts";
import { checkpointText } from "../../../storage/files/checkpoint.ts";
import type { Log } from "../../../storage/log/log.ts";
import type { ClosedSegment } from "../../../storage/log/tiered-log.ts";
import { localRetentionOf } from "../partition/configs/local-retention.ts";
import type { ReplicationQuota } from "../partition/replication-quota.ts";
import { authorOf, type TierContext } from "./context.ts";
import { deleteObjects } from "./deletion.ts";
import { IndexBuilder } from "./index-builder.ts";
import { startRecord, updateRecord } from "./metadata/records.ts";
import type { RemoteLog } from "./remote-log.ts";
import { type IndexKind, indexKinds, keyOf, type RemoteSegment, type SegmentChecks, states } from "./segment.ts";

/** Read from the page cache in one turn of the event loop. */
const CHUNK_BYTES = 512 * 1024;

/** The broker stopped, lost the leadership or was told not to copy. */
export class CopyCancelled extends Error {
  override readonly name = "CopyCancelled";
}

interface Upload {
  readonly segment: RemoteSegment;
  readonly local: ClosedSegment;
  readonly leaderEpoch: number;
  readonly truncationCount: number;
  /** Set when all objects are in the store. They must not be written again: the segment may count as finished. */
  checks: SegmentChecks | null;
}

export class Copier {
  private readonly context: TierContext;
  private readonly remote: RemoteLog;
  private readonly quota: ReplicationQuota;
  /** Kept after a failure, so that an outage of the store does not add a metadata record for each attempt. */
  private upload: Upload | null = null;

  constructor(context: TierContext, remote: RemoteLog, quota: ReplicationQuota) {
    this.context = context;
    this.remote = remote;
    this.quota = quota;
  }

  private get isWanted(): boolean {
    const { replica } = this.remote;
    const isCopied = replica.tier !== null && !this.context.config.topic(replica.topic).get("remote.log.copy.disable");
    return isCopied && replica.isLeader && !replica.rules.compacted && !this.context.isStopped();
  }

  /** The local segment to upload next, if there is one. */
  private next(): ClosedSegment | null {
    if (!this.isWanted) return null;
    const { log } = this.remote.replica;
    const local = log.tiered.closedSegmentAt(this.remote.copiedEndOffset());
    return local !== null && local.nextOffset <= log.lastStableOffset && this.isDue(local) ? local : null;
  }

  /**
   * Whether local retention would delete the next segment to upload, and another one waits behind it. A segment that an
   * open transaction holds back does not count: only further appends can end that.
   */
  get hasBacklog(): boolean {
    const next = this.next();
    const { topic, log } = this.remote.replica;
    if (next === null || log.tiered.closedSegmentAt(next.nextOffset) === null) return false;
    const { retentionMs, retentionBytes } = localRetentionOf(this.context.config, topic);
    if (retentionMs >= 0 && expiryTimeMs(this.context.clock) - next.maxTimestamp > retentionMs) return true;
    return retentionBytes >= 0 && log.tiered.closedSizeFrom(next.nextOffset).bytes >= retentionBytes;
  }

  /** Either lag is enough. A lag of -1 stands for the local retention, which may be unlimited. */
  private isDue({ maxTimestamp, nextOffset }: ClosedSegment): boolean {
    const { config, clock } = this.context;
    const { topic, log } = this.remote.replica;
    const { retentionMs, retentionBytes } = localRetentionOf(config, topic);
    const isReached = (lag: number, retention: number, actual: number): boolean =>
      lag === -1 ? retention >= 0 && actual >= retention : lag === 0 || actual >= lag;
    const newerBytes = () => log.tiered.closedSizeFrom(nextOffset).bytes + log.tiered.activeSizeBytes;
    // A timestamp in the future must not hold back this segment and all later ones.
    const ageMs = maxTimestamp > clock.nowMs() ? Number.POSITIVE_INFINITY : clock.nowMs() - maxTimestamp;
    return (
      isReached(config.topic(topic).get("remote.copy.lag.ms"), retentionMs, ageMs) ||
      isReached(config.topic(topic).get("remote.copy.lag.bytes"), retentionBytes, newerBytes())
    );
  }

  /** Uploads one segment; false if none is due. */
  async copyNext(): Promise<boolean> {
    const due = this.next();
    if (due === null) return false;
    await this.remote.replica.log.tiered.completeTransactionIndex(due);
    const local = this.next();
    if (local?.baseOffset !== due.baseOffset) return false; // the log or its leader has changed meanwhile
    const { metadata, logger } = this.context;
    const upload = this.uploadOf(local);
    const { segment } = upload;
    const stateNow = () => this.stateOf(segment);
    if (upload.checks === null) {
      if (stateNow() !== states.copyStarted) {
        await metadata.write(segment.owner, [startRecord(segment, authorOf(this.context))]);
      }
      upload.checks = await this.putObjects(upload);
    }
    const finished = updateRecord(segment, states.copyFinished, authorOf(this.context), upload.checks);
    await metadata.write(segment.owner, [finished]);
    this.upload = null;
    if (stateNow() !== states.copyFinished) {
      await deleteObjects(this.context, segment); // it was deleted as unfinished, possibly before these objects existed
      throw new CopyCancelled();
    }
    logger.info(`${this.remote.replica.name}: Copied segment ${local.baseOffset} to remote storage as ${segment.id}`);
    return true;
  }

  private stateOf({ id }: RemoteSegment): number {
    return this.remote.recorded?.segments.get(id)?.state ?? states.deleteFinished;
  }

  /** An id is recorded only once: if it was abandoned in the meantime, any broker may delete its objects. */
  private uploadOf(local: ClosedSegment): Upload {
    const { replica, id: owner } = this.remote;
    const { leaderEpoch, log } = replica;
    const { upload } = this;
    const isSame = upload !== null && this.isCurrent(upload) && upload.local.baseOffset === local.baseOffset;
    if (isSame && this.stateOf(upload.segment) < states.deleteStarted) return upload;
    const { baseOffset, nextOffset, sizeBytes, maxTimestamp, hasAborted } = local;
    const first = log.epochs.epochFor(baseOffset);
    const later = log.epochs
      .entries()
      .filter(({ startOffset }) => startOffset > baseOffset && startOffset < nextOffset);
    // Apache needs an epoch even for batches from before there were any.
    const epochs =
      first === null && later.length > 0 ? later : [{ epoch: first ?? 0, startOffset: baseOffset }, ...later];
    const segment: RemoteSegment = {
      owner,
      id: randomUuid(this.context.random),
      startOffset: baseOffset,
      endOffset: nextOffset - 1,
      maxTimestamp,
      sizeBytes,
      epochs,
      hasAborted,
      state: states.copyStarted,
      checks: null,
    };
    this.upload = { segment, local, leaderEpoch, truncationCount: log.tiered.truncationCount, checks: null };
    return this.upload;
  }

  private async putObjects(upload: Upload): Promise<SegmentChecks> {
    const { store, config } = this.context;
    const { segment, local } = upload;
    const newBuilder = () => new IndexBuilder(segment, config.topic(segment.owner.topic).get("index.interval.bytes"));
    let builder = newBuilder();
    await store.put(keyOf(segment, "log"), segment.sizeBytes, () => {
      builder = newBuilder();
      return this.chunksOf(upload, builder);
    });
    const { isRegular, ...built } = builder.finish();
    const txnindex = this.logOf(upload).tiered.transactionIndexOf(local);
    const { epochs, producerSnapshot } = await this.logOf(upload).tiered.historyBelow(local.nextOffset);
    const epochLines = epochs.map(({ epoch, startOffset }) => `${epoch} ${startOffset}`);
    const objects: Record<IndexKind, Uint8Array> = {
      ...built,
      txnindex,
      leader_epoch_checkpoint: new TextEncoder().encode(checkpointText(epochLines)),
      snapshot: producerSnapshot,
    };
    for (const kind of indexKinds) {
      this.logOf(upload);
      if (kind === "txnindex" && txnindex.length === 0) continue;
      await store.put(keyOf(segment, kind), objects[kind].length, () => [objects[kind]]);
    }
    return { isRegular, crcs: indexKinds.map((kind) => crc32c(objects[kind])) };
  }

  /** Cold pages are loaded off the event loop, and batches that this process has not validated are checked. */
  private async *chunksOf(upload: Upload, builder: IndexBuilder): AsyncIterable<Uint8Array> {
    const { local } = upload;
    while (builder.position < local.sizeBytes) {
      const read = this.logOf(upload).tiered.read(local, builder.nextOffset, CHUNK_BYTES);
      let batches: Uint8Array;
      try {
        await read.prepare(true);
        this.logOf(upload);
        batches = builder.add(read.copy());
      } finally {
        read.release();
      }
      if (batches.length === 0) throw new Error(`segment ${local.baseOffset} has no batch at byte ${builder.position}`);
      yield* this.throttled(upload, batches);
      (batches.buffer as ArrayBuffer).transfer(0); // the next chunk reuses its memory, without page faults
    }
  }

  /** Under a low quota the pieces are small, so that the store does not close the connection as idle. */
  private async *throttled(upload: Upload, bytes: Uint8Array): AsyncIterable<Uint8Array> {
    const { clock, config } = this.context;
    const pieceBytes = Math.ceil(config.get("remote.log.manager.copy.max.bytes.per.second") / 10);
    for (let at = 0; at < bytes.length; at += pieceBytes) {
      while (this.quota.isExceeded) {
        await sleep(clock, this.quota.excessMs);
        this.logOf(upload);
      }
      const piece = bytes.subarray(at, Math.min(bytes.length, at + pieceBytes));
      this.quota.record(piece.length);
      yield piece;
    }
  }

  /** A mirror truncates its leader's log within one leader epoch. */
  private isCurrent({ leaderEpoch, truncationCount }: Upload): boolean {
    const { replica } = this.remote;
    return replica.leaderEpoch === leaderEpoch && replica.log.tiered.truncationCount === truncationCount;
  }

  /** @throws CopyCancelled */
  private logOf(upload: Upload): Log {
    if (!this.isWanted || !this.isCurrent(upload)) throw new CopyCancelled();
    return this.remote.replica.log;
  }
}
