/**
 * Repairs the metadata log (ADR 78). If it cannot be loaded, its files are set aside, and the node fetches it again
 * like a new one. A running node has the metadata in memory, so it replaces a corrupt log with a new snapshot.
 */
import { assert } from "../../../../base/assert.ts";
import { messageOf } from "../../../../base/message-of.ts";
import * as batch from "../../../../protocol/records/batch.ts";
import { LOG_SUFFIX, offsetOf, STRAY_DIRECTORY_SUFFIX } from "../../../../storage/files/names.ts";
import { removeTree } from "../../../../storage/files/remove-tree.ts";
import { fileNames } from "../../../../storage/log/interrupted-work.ts";
import type { Log } from "../../../../storage/log/log.ts";
import type { LogOwner } from "../../../../storage/log/log-options.ts";
import { CorruptionScanner } from "../../../../storage/log/scanner.ts";
import { isIntact, lastOffsetOf, leaderEpochOf } from "../../../../storage/segment/batch-facts.ts";
import { WholeWalk } from "../../../../storage/segment/batch-walk.ts";
import { isCorruption } from "../../../../storage/segment/corrupt-file.ts";
import { isAtLeast, UNKNOWN_OFFSET } from "../restart.ts";
import type { Election, OffsetAndEpoch, RaftState } from "../state.ts";
import type { RaftOptions } from "./options.ts";
import { electionText, QUORUM_STATE_FILE, readElection, writeElection } from "./quorum-store.ts";
import { parseSnapshotName } from "./snapshot.ts";
import type { Snapshots } from "./snapshots.ts";

const DAY_MS = 24 * 3_600_000;
const EPOCH_MAX = 0x7fff_ffff;

const strayPath = (path: string): string => `${path}.corrupt${STRAY_DIRECTORY_SUFFIX}`;

/** Empties the directory after `failure` of a load. @throws that failure if it is no corruption, or no peer is known */
export async function setAsideCorruptLog(options: RaftOptions, failure: unknown): Promise<void> {
  const { disk, path, logger } = options;
  if (!isCorruption(failure)) throw failure;
  const election = readableElection(options);
  if (!hasPeers(options, election)) throw failure;
  const stray = strayPath(path);
  logger.error(
    `The metadata log is corrupt, and is fetched again. Its files stay in ${stray} until then: ${messageOf(failure)}`,
  );
  const unknown = { offset: UNKNOWN_OFFSET, epoch: election?.epoch ?? EPOCH_MAX };
  const formerEnd =
    election === null
      ? unknown
      : (election.formerEnd ?? (election.startedEmpty ? null : validEnd(options, election)) ?? unknown);
  const kept = { ...(election ?? { epoch: 0, leaderId: null, votedFor: null }), formerEnd };
  await writeElection(disk, `${path}/${QUORUM_STATE_FILE}`, electionText(kept, 1, []));
  disk.makeDirectory(stray);
  disk.makePrivate?.(stray);
  await disk.syncDirectory(path.slice(0, path.lastIndexOf("/")) || "/");
  // The last segment goes first, so a crash leaves the start of the log, or files that fail to load again.
  for (const name of fileNames(disk, path).sort().reverse()) {
    if (name === QUORUM_STATE_FILE) continue;
    if (disk.info(`${stray}/${name}`) === null) disk.rename(`${path}/${name}`, `${stray}/${name}`);
    else disk.unlink(`${path}/${name}`);
  }
  await disk.syncDirectory(stray);
  await disk.syncDirectory(path);
}

function readableElection({ disk, path }: RaftOptions): Election | null {
  try {
    return readElection(disk, `${path}/${QUORUM_STATE_FILE}`);
  } catch (error) {
    if (!isCorruption(error)) throw error;
    return null;
  }
}

/** The voters of a dynamic quorum are listed only in the log that cannot be read. */
function hasPeers(
  { self, staticVoters, bootstrapServers, canBecomeVoter }: RaftOptions,
  election: Election | null,
): boolean {
  if (canBecomeVoter === false || staticVoters.some(({ id }) => id !== self.id)) return true;
  const hasFollowed = (election?.leaderId ?? self.id) !== self.id;
  return bootstrapServers.length > (hasFollowed ? 0 : 1);
}

/** Where the log ended; null if the corruption hides that. No CRC covers a batch's offset or epoch. */
function validEnd({ disk, path, committedOffset = 0 }: RaftOptions, election: Election): OffsetAndEpoch | null {
  const names = fileNames(disk, path).sort();
  const last = names.findLast((name) => name.endsWith(LOG_SUFFIX));
  if (last === undefined) return null;
  const file = disk.open(`${path}/${last}`, { readOnly: true });
  try {
    const sizeBytes = disk.sizeBytes(file);
    const walk = new WholeWalk(disk, file, 0, sizeBytes);
    let end = { offset: offsetOf(last) ?? 0, epoch: 0 };
    let isValid = false;
    while (walk.next()) {
      const { bytes, at } = walk;
      const epoch = leaderEpochOf(bytes, at);
      isValid =
        isIntact(bytes, at) &&
        batch.baseOffset(bytes, at) === end.offset &&
        epoch >= end.epoch &&
        epoch <= election.epoch;
      end = { offset: lastOffsetOf(bytes, at) + 1, epoch };
    }
    const isComplete = walk.position + walk.sizeBytes === sizeBytes && end.offset >= committedOffset;
    const coversSnapshots = names.every((name) => isAtLeast(end, parseSnapshotName(name) ?? end));
    return isValid && isComplete && coversSnapshots ? end : null;
  } catch (error) {
    if (isCorruption(error)) return null;
    throw error;
  } finally {
    disk.close(file);
  }
}

export class MetadataRepair implements LogOwner {
  readonly scanner: CorruptionScanner;
  /** How often the log was found corrupt, at startup or since. */
  findings: number;
  /** Of the last finding. */
  private foundMs: number;
  private readonly options: RaftOptions;
  private readonly log: Log;
  private readonly snapshots: Snapshots;
  private hasStray: boolean;
  /** A snapshot above this offset replaces the corrupt files; null if none is known. */
  private corruptBelow: number | null = null;

  constructor(options: RaftOptions, log: Log, snapshots: Snapshots) {
    this.options = options;
    this.log = log;
    this.snapshots = snapshots;
    this.scanner = new CorruptionScanner({ ...options, logs: () => [log] });
    this.hasStray = options.disk.info(strayPath(options.path)) !== null;
    this.findings = Number(this.hasStray);
    this.foundMs = options.clock.ticksMs();
    log.setOwner(this);
    snapshots.onCorruption = () => this.corruptionFound();
  }

  get wasCorruptToday(): boolean {
    return this.findings > 0 && this.options.clock.ticksMs() - this.foundMs < DAY_MS;
  }

  get isUnfinished(): boolean {
    return this.hasStray || this.corruptBelow !== null;
  }

  get needsSnapshot(): boolean {
    return (this.corruptBelow ?? Infinity) < this.log.highWatermark;
  }

  corruptionFound(): void {
    if (this.corruptBelow === null) this.findings++;
    this.foundMs = this.options.clock.ticksMs();
    this.corruptBelow ??= Infinity; // until the active segment is closed
  }

  keepsTombstonesFrom(): number {
    return Infinity;
  }

  /** Call while nothing else changes the log. */
  step({ restart, highWatermark, leaderHighWatermark, role }: RaftState): void {
    const { log, snapshots } = this;
    const { disk, path, logger } = this.options;
    if (highWatermark === null) return;
    if (
      this.hasStray &&
      restart?.formerEnd === undefined &&
      (role.name === "leader" || highWatermark >= (leaderHighWatermark ?? Infinity))
    ) {
      // If the leader has committed 500 records, say, the former files stay until the new log has those 500.
      const hasCommitted = role.name === "leader" || log.logEndOffset >= (leaderHighWatermark ?? Infinity);
      assert(hasCommitted, "the new metadata log has every committed record before the former files are deleted");
      removeTree(disk, strayPath(path));
      this.hasStray = false;
      logger.info(`The metadata log is repaired, up to offset ${highWatermark}`);
    }
    // The listeners must have read the segment: once it is closed, a search may have to pass the corrupt batch.
    if (this.corruptBelow === Infinity && highWatermark === log.logEndOffset) {
      log.roll();
      this.corruptBelow = log.logEndOffset;
    }
    const latest = snapshots.latestId;
    if (this.corruptBelow === null || latest === null) return;
    if (latest.offset <= this.corruptBelow || latest.offset > log.highWatermark) return;
    snapshots.deleteBefore(latest);
    log.deleteBefore(latest.offset);
    this.corruptBelow = null;
    logger.info(`The metadata log is repaired: a snapshot at offset ${latest.offset} has replaced its corrupt files`);
  }
}
