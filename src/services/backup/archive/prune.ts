/** Removes old backups from the backup store: each one's manifest, and the data objects that no later backup needs. */
import { assert } from "../../../../base/assert.ts";
import { SMALL_REQUESTS, type Transfer } from "../transfer.ts";
import { type Archive, manifestKey } from "./archive.ts";
import { keptSinceMs, lossesOf } from "./losses.ts";

/**
 * Removes the backups that are not needed to restore any time in the period of `odradek backup --keep`. That period
 * counts back from the time of the last backup, not from now. Resolves with the number of removed backups.
 */
export async function applyKeep(archive: Archive, keepMs: number, transfer: Transfer): Promise<number> {
  const last = await archive.firstBackup((await archive.sequences()).reverse());
  if (last === null) return 0;
  return prune(archive, keptSinceMs({ ...last, losses: await lossesOf(archive, last) }, keepMs), transfer);
}

/**
 * Removes old backups, but keeps every time from `sinceMs` on restorable, so the last backup before `sinceMs` stays
 * too. Resolves with the number of removed backups.
 *
 * A backup's manifest lists as `released` the objects that only earlier backups need. Those objects are deleted after
 * the earlier backups' manifests, and before the manifest that lists them. So an interruption leaves no backup that
 * lacks an object, and no object that no manifest lists.
 *
 * Example: backups 1 to 4 are from 01:00, 02:00, 03:00 and 04:00, and `sinceMs` is 03:30. Backups 1 and 2 are removed.
 * Backup 3 stays, because a restore as of 03:30 begins with it.
 */
export async function prune(archive: Archive, sinceMs: number, transfer: Transfer): Promise<number> {
  const { store } = archive;
  const sequences = await archive.sequences();
  const old = sequences.slice(0, await archive.countUpTo(sequences, sinceMs));
  const kept = await archive.firstBackup(old.toReversed());
  if (kept === null || kept.sequence === sequences[0]) return 0;
  assert(
    kept.isComplete && kept.timeMs <= sinceMs,
    "the oldest backup that stays restores the first time that is kept",
  );
  const oldestKept = kept.sequence;
  let removed = 0;
  for (const sequence of old.filter((each) => each <= oldestKept)) {
    const manifest = await archive.findManifest(sequence);
    if (manifest === null) continue; // another process that prunes this store has deleted the manifest
    await transfer.each(manifest.released, SMALL_REQUESTS, (key) => store.delete(key));
    if (sequence === oldestKept) break;
    await store.delete(manifestKey(sequence));
    if (manifest.isComplete) removed++;
  }
  return removed;
}
