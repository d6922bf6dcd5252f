/**
 * On a tiered partition's leader, applies retention to the local and remote segments together, and deletes the obsolete
 * remote segments.
 */

import { assert } from "../../../base/assert.ts";
import { expiryTimeMs } from "../../../base/expiry-time.ts";
import { sleep } from "../../../base/sleep.ts";
import { watchFetchesOfIsr } from "../partition/leader/confirmation.ts";
import type { Replica } from "../partition/replica.ts";
import type { TierContext } from "./context.ts";
import { deleteSegments } from "./deletion.ts";
import { isInLineage, type RemoteLog } from "./remote-log.ts";
import { type RemoteSegment, states } from "./segment.ts";

const CONFIRMATION_POLL_MS = 100;

/**
 * Advances the log start offset over the remote segments that exceed `retention.bytes` or `retention.ms`. If the local
 * and remote tiers together have 350 MB, and `retention.bytes` is 200 MB, one segment of 100 MB expires. A second one
 * stays, because less than 200 MB would remain.
 */
export function applyTotalRetention({ config, clock }: TierContext, remote: RemoteLog): void {
  const { log, rules, topic } = remote.replica;
  if (!rules.deletes) return;
  const retentionBytes = config.topic(topic).get("retention.bytes");
  const retentionMs = config.topic(topic).get("retention.ms");
  const { segments } = remote;
  const remoteBytes = segments.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  const totalBytes =
    remoteBytes + log.tiered.closedSizeFrom(remote.copiedEndOffset()).bytes + log.tiered.activeSizeBytes;
  let excessBytes = retentionBytes < 0 ? -1 : totalBytes - retentionBytes;
  let expired: { readonly endOffset: number; readonly isTooLarge: boolean } | null = null;
  for (const { sizeBytes, maxTimestamp, endOffset } of segments) {
    const isTooLarge = excessBytes >= sizeBytes;
    const isTooOld = retentionMs >= 0 && expiryTimeMs(clock) - maxTimestamp > retentionMs;
    if ((!isTooLarge && !isTooOld) || endOffset >= log.local.retainedFrom) break;
    excessBytes -= sizeBytes;
    expired = { endOffset, isTooLarge };
  }
  if (expired === null) return;
  assert(expired.endOffset < log.local.retainedFrom, "retention spares what a mirror's source still has");
  log.advanceLogStart(expired.endOffset + 1, expired.isTooLarge ? "retention size" : "retention time");
}

/**
 * The remote segments that may be deleted, such as those below the log start offset. An unfinished upload may belong to
 * a newer leader, and may finish at any moment. So it may be deleted only once finished uploads cover its records.
 */
function obsoleteSegments({ config }: TierContext, remote: RemoteLog): RemoteSegment[] {
  const { log, topic } = remote.replica;
  const all = [...(remote.recorded?.segments.values() ?? [])];
  if (!log.tiered.isEnabled && config.topic(topic).get("remote.log.delete.on.disable")) return all;
  const copiedEndOffset = remote.copiedEndOffset();
  return all.filter((segment) => {
    if (segment.state === states.deleteStarted || segment.endOffset < log.logStartOffset) return true;
    return (
      segment.state === states.copyStarted && segment.endOffset < copiedEndOffset && isInLineage(segment, log.epochs)
    );
  });
}

/**
 * Deletes the remote segments that no reader can reach. If the log starts at 150, the segment with the offsets 0 to 99
 * is deleted, and the one with 100 to 199 stays.
 */
export async function deleteObsolete(context: TierContext, remote: RemoteLog): Promise<void> {
  const { replica } = remote;
  const wasEnabled = replica.log.tiered.isEnabled;
  const obsolete = obsoleteSegments(context, remote);
  const isRead = ({ state, endOffset }: RemoteSegment): boolean =>
    state === states.copyFinished && endOffset >= replica.log.logStartOffset;
  assert(!wasEnabled || !obsolete.some(isRead), "no reader can reach a deleted remote segment");
  if (obsolete.length === 0 || !(await confirmLeadership(context, replica))) return;
  // The deletion stops if `remote.storage.enable` changes meanwhile. Once tiering is on again, the replicas delete
  // their local copies of the remote segments that remain, so those remote segments may be the only copies.
  const count = await deleteSegments(context, obsolete, () => replica.log.tiered.isEnabled === wasEnabled);
  if (count > 0) context.logger.info(`${replica.name}: Deleted ${count} remote segments`);
}

/**
 * Waits until every follower in the ISR has fetched again, which proves that this broker was still the leader at the
 * time of the call. Resolves with false if it loses the leadership. Also false if the ISR is below
 * `min.insync.replicas`, because a replica outside the ISR may then have been elected.
 */
async function confirmLeadership({ clock, isStopped }: TierContext, replica: Replica): Promise<boolean> {
  const { leaderEpoch, followers } = replica;
  if (followers === null) return replica.isLeader;
  const isConfirmed = watchFetchesOfIsr(replica);
  while (replica.isLeader && replica.leaderEpoch === leaderEpoch && followers.hasMinInsync && !isStopped()) {
    if (isConfirmed()) return true;
    await sleep(clock, CONFIRMATION_POLL_MS);
  }
  return false;
}
