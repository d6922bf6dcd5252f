/**
 * Resolves log moves (AlterReplicaLogDirs) that a crash interrupted. Of two logs of one partition, one is a prefix of
 * the other. The longer has all acknowledged records and is used; the shorter is kept as stray. Apache instead fails to
 * start until an operator deletes one. A copy is not served while its original is corrupt or may be in an offline
 * directory.
 */
import { assert } from "../../base/assert.ts";
import type { Logger } from "../../base/ports.ts";
import type { Log } from "../log/log.ts";
import type { LogDirectory } from "./log-dir.ts";

/** Call after all directories are loaded. Offline ones are skipped, because their content is unknown. */
export async function resolveDuplicateLogs(directories: readonly LogDirectory[], logger: Logger): Promise<void> {
  const online = directories.filter(({ offline }) => offline === null);
  for (const directory of online) {
    for (const { topic, partition, name } of [...directory.logs.values()]) {
      const log = directory.log(topic, partition);
      if (log === null) continue;
      const other = online.find((each) => each !== directory && isOfSameTopic(log, each.log(topic, partition)));
      if (other === undefined) {
        if (directory.moving.isCopy(log)) await resolveLoneCopy(directory, log, directories);
        continue;
      }
      const [kept, strayed] =
        log.logEndOffset >= (other.log(topic, partition)?.logEndOffset ?? 0) ? [directory, other] : [other, directory];
      logger.warn(
        `Duplicate log directories for ${name} found in ${directory.path} and ${other.path}: using the longer log, in ${kept.path}`,
      );
      takeOver(kept.log(topic, partition), strayed.log(topic, partition));
      await strayed.markStray(topic, partition);
      const whole = kept.log(topic, partition);
      if (whole !== null && kept.moving.isCopy(whole)) await kept.moving.isWhole(whole);
    }
    if (directory.offline === null) await cleanUpFutureLogs(directory, directories, logger);
  }
}

/**
 * A disk that was away can return with the log of a deleted topic of the same name. Only the metadata tells which log
 * is the current one, so both stay until the replica is opened.
 */
function isOfSameTopic({ topicId }: Log, other: Log | null): boolean {
  return other !== null && (topicId === null || other.topicId === null || topicId === other.topicId);
}

/** A lone copy with the plain name becomes the log, unless the original may have more records. */
async function resolveLoneCopy(directory: LogDirectory, log: Log, directories: readonly LogDirectory[]): Promise<void> {
  const isCorrupt = directories.some(({ corruptLogs }) => corruptLogs.has(log.name));
  if (!isCorrupt && directories.every(({ offline }) => offline === null)) return directory.moving.isWhole(log);
  const original = isCorrupt ? "is corrupt" : "may be offline";
  await directory.withhold(
    log,
    `Not serving ${log.name} from ${directory.path}: it is the copy of an interrupted move, and the original ${original}`,
  );
}

/** The copy's checkpoints may lack the original's high watermark and log start offset. */
function takeOver(kept: Log | null, strayed: Log | null): void {
  if (kept === null || strayed === null) return;
  kept.updateHighWatermark(Math.max(kept.highWatermark, strayed.highWatermark));
  kept.advanceLogStart(Math.min(strayed.logStartOffset, kept.highWatermark), "records deleted");
}

/**
 * Startup never resumes a move. A future log without its original may be the only data. It is kept while the original
 * may be in an offline directory, and marked stray if that is corrupt or missing, so that it is not mistaken for the
 * copy of a new log.
 *
 * Example: orders-0 was moving from disk 1 to disk 2. Its copy on disk 2 is deleted only if disk 1 has loaded orders-0.
 */
async function cleanUpFutureLogs(
  directory: LogDirectory,
  directories: readonly LogDirectory[],
  logger: Logger,
): Promise<void> {
  for (const { name, topic, partition } of directory.moving.left()) {
    if (directories.some((each) => each.offline === null && each.log(topic, partition) !== null)) {
      const hasOriginal = directories.some(({ logs }) => logs.has(`${topic}-${partition}`));
      assert(hasOriginal, "an unfinished copy is deleted only beside its original");
      await directory.moving.drop(topic, partition);
    } else if (directories.every(({ offline }) => offline === null)) {
      const kept = await directory.moving.markStray(name);
      logger.warn(
        `${directory.path}/${name} is an unfinished copy of a log that is corrupt or missing: renamed to ${kept}`,
      );
    }
  }
}
