/** Restores a replica's log and its history of voter sets at startup. */

import { assert } from "../../../../base/assert.ts";
import { randomUuid } from "../../../../base/uuid.ts";
import type { Log } from "../../../../storage/log/log.ts";
import { CorruptFile } from "../../../../storage/segment/corrupt-file.ts";
import type { LogEnd, ReplicaKey, Since, VoterSet } from "../state.ts";
import { changed, isVoter, latest as latestOf } from "../voters.ts";
import { decodeBatches, decodeControl } from "./batches.ts";
import type { RaftOptions } from "./options.ts";
import type { Snapshots } from "./snapshots.ts";

const READ_BYTES = 4 * 1024 * 1024;

export interface Histories {
  readonly voters: readonly Since<VoterSet>[];
  readonly kraftVersion: readonly Since<number>[];
}

/** A snapshot beyond the log end replaces the log. Either the log was lost, or the snapshot came from a leader. */
export async function reconcile(log: Log, snapshots: Snapshots): Promise<void> {
  const latest = snapshots.latestId;
  if (log.logStartOffset > (latest?.offset ?? 0)) {
    throw new CorruptFile(
      `${log.directory} starts at offset ${log.logStartOffset}, but has no snapshot (*.checkpoint) of the records ` +
        "before it. Put the file back. If the quorum has a leader without this node, you can instead run odradek " +
        "controllers replace --discard-metadata here.",
    );
  }
  if (latest === null) return;
  const epoch = log.epochs.latest?.epoch ?? 0;
  if (latest.epoch > epoch || (latest.epoch === epoch && latest.offset > log.logEndOffset)) {
    // An empty log at the snapshot's offset was already reset. A non-empty one that ends there may be of another epoch.
    const hasStarted = log.epochs.latest === null && latest.offset === log.logEndOffset;
    if (!hasStarted) await startLogAt(latest.offset, log, snapshots);
    return;
  }
  const earliest = snapshots.earliestId;
  if (earliest === null || earliest.offset <= log.logStartOffset) return;
  log.updateHighWatermark(earliest.offset); // a snapshot holds only what is committed
  log.advanceLogStart(earliest.offset, "snapshot");
}

/**
 * Replaces the log by the latest snapshot. The older snapshots are durably deleted first: recovery accepts missing
 * records only below the earliest snapshot, so a power loss in between would otherwise look like corruption.
 *
 * Example: the log ends at 100, and the leader has sent a snapshot up to 500. The log is emptied, and continues at 500.
 */
export async function startLogAt(offset: number, log: Log, snapshots: Snapshots): Promise<void> {
  assert(offset <= (snapshots.latestId?.offset ?? -1), "the latest snapshot has the metadata below the new log");
  await snapshots.keepLatest();
  assert(offset <= (snapshots.earliestId?.offset ?? -1), "no older snapshot is left below the new log");
  await log.truncateFullyAndStartAt(offset);
}

/** The part of a log that `readHistories` needs. */
export interface ReadableLog {
  /** For error messages. */
  readonly directory: string;
  readonly logStartOffset: number;
  readonly logEndOffset: number;
  readCopy(offset: number, maxBytes: number, upToOffset: number, minOneBatch: boolean): Uint8Array;
}

/**
 * The voter sets and kraft.versions in the latest snapshot and the records after it. No CRC covers a batch's base
 * offset, so it is checked here: the metadata log has no gaps.
 */
export function readHistories(log: ReadableLog, snapshots: Snapshots, staticVoters: VoterSet): Histories {
  let voters: readonly Since<VoterSet>[] = [{ offset: -1, value: staticVoters }];
  let kraftVersion: readonly Since<number>[] = [{ offset: -1, value: 0 }];
  const latest = snapshots.latestId;
  let next = log.logStartOffset;
  if (latest !== null) {
    const snapshot = snapshots.read(latest);
    // The bootstrap snapshot (offset 0) gives offset -1, which marks its voters as not yet in the log.
    const offset = latest.offset - 1;
    if (snapshot.kraftVersion !== null) kraftVersion = [{ offset, value: snapshot.kraftVersion }];
    if (snapshot.voters !== null) voters = [{ offset, value: snapshot.voters }];
    next = Math.max(next, latest.offset);
  }
  while (next < log.logEndOffset) {
    const batches = [...decodeBatches(log.readCopy(next, READ_BYTES, log.logEndOffset, true))];
    assert(batches.length > 0, "the metadata log can be read to its end");
    for (const { control, baseOffset, lastOffset } of batches) {
      if (baseOffset !== next)
        throw new CorruptFile(`${log.directory} is corrupt: offset ${baseOffset} follows ${next - 1}.`);
      for (const entry of control) {
        const record = decodeControl(entry);
        if (record?.type === "voters") voters = changed(voters, entry.offset, record.voters);
        if (record?.type === "kraftVersion") kraftVersion = changed(kraftVersion, entry.offset, record.level);
      }
      next = lastOffset + 1;
    }
  }
  return { voters, kraftVersion };
}

/**
 * A voter that is started as a broker only has no controller listener, and does not fsync what it fetches. So it must
 * not vote, lead or count toward a majority: it takes another directory id for this run, which makes it an observer.
 */
export function ownKey({ self, canBecomeVoter, random, logger }: RaftOptions, { voters }: Histories): ReplicaKey {
  const current = latestOf(voters).value;
  if (canBecomeVoter !== false || !isVoter(current, self)) return self;
  const problem = `Node ${self.id} is a voter of the quorum, but process.roles does not include controller`;
  logger.warn(`${problem}: it does not vote. Add the role again, or remove the voter`);
  return { id: self.id, directoryId: randomUuid(random) };
}

/** Fsyncs the log first: after a process crash, its tail may be only in the page cache. */
export async function syncedEnd(log: Log, snapshots: Snapshots): Promise<LogEnd> {
  await log.sync();
  const latest = snapshots.latestId;
  const atSnapshot = latest !== null && latest.offset === log.logEndOffset ? latest.epoch : 0;
  const epoch = log.epochs.latest?.epoch ?? atSnapshot;
  return { offset: log.logEndOffset, epoch, durableOffset: log.logEndOffset };
}
