/** Names of the files and directories of a log, as Apache writes them. */

export const LOG_SUFFIX = ".log";
export const INDEX_SUFFIX = ".index";
export const TIME_INDEX_SUFFIX = ".timeindex";
export const TXN_INDEX_SUFFIX = ".txnindex";
export const SNAPSHOT_SUFFIX = ".snapshot";
/** Marks a file that awaits delayed deletion. */
export const DELETED_SUFFIX = ".deleted";
/** Incomplete compaction output. */
export const CLEANED_SUFFIX = ".cleaned";
/** Output of compaction that is complete and is about to replace its inputs. */
export const SWAP_SUFFIX = ".swap";

/** Apache's tiered storage cache. It is inside a log directory, but is not a log. */
export const REMOTE_INDEX_DIRECTORY = "remote-log-index-cache";
/** At the root of every new ext4 volume. Only root can list it, and no partition has such a name. */
export const LOST_AND_FOUND = "lost+found";

export const DELETE_DIRECTORY_SUFFIX = "-delete";
export const FUTURE_DIRECTORY_SUFFIX = "-future";
export const STRAY_DIRECTORY_SUFFIX = "-stray";

/** Offsets in names have 20 digits, so that names sort as numbers. */
export function offsetName(offset: number): string {
  return String(offset).padStart(20, "0");
}

export const logName = (baseOffset: number): string => offsetName(baseOffset) + LOG_SUFFIX;
export const indexName = (baseOffset: number): string => offsetName(baseOffset) + INDEX_SUFFIX;
export const timeIndexName = (baseOffset: number): string => offsetName(baseOffset) + TIME_INDEX_SUFFIX;
export const txnIndexName = (baseOffset: number): string => offsetName(baseOffset) + TXN_INDEX_SUFFIX;
export const snapshotName = (offset: number): string => offsetName(offset) + SNAPSHOT_SUFFIX;

/** The offset in a file name; null if there is none. */
export function offsetOf(name: string): number | null {
  const digits = name.slice(0, Math.max(0, name.indexOf(".")));
  return /^\d+$/.test(digits) ? Number(digits) : null;
}

export interface LogDirectoryName {
  readonly topic: string;
  readonly partition: number;
  readonly kind: "current" | "future" | "delete" | "stray";
}

export const logDirectoryName = (topic: string, partition: number): string => `${topic}-${partition}`;

/**
 * Builds a name like `TOPIC-N.UUID-delete`. Like Apache, it shortens the topic to keep the name within 255 bytes,
 * except for `-future`, whose topic must be parsed again.
 */
export function markedDirectoryName(
  topic: string,
  partition: number,
  uniqueId: string,
  suffix: typeof DELETE_DIRECTORY_SUFFIX | typeof FUTURE_DIRECTORY_SUFFIX | typeof STRAY_DIRECTORY_SUFFIX,
): string {
  const tail = `-${partition}.${uniqueId}${suffix}`;
  const kept = suffix === FUTURE_DIRECTORY_SUFFIX ? topic : topic.slice(0, Math.max(0, 255 - tail.length));
  return kept + tail;
}

/** Null if this is not a log's name. Apache fails to start on such a directory. */
export function parseLogDirectoryName(name: string): LogDirectoryName | null {
  let kind: LogDirectoryName["kind"] = "current";
  let plain = name;
  const marked = /^(\S+)-(\S+)\.(\S+)(-delete|-future|-stray)$/.exec(name);
  if (marked !== null) {
    kind = (marked[4] as string).slice(1) as LogDirectoryName["kind"];
    plain = `${marked[1]}-${marked[2]}`;
  }
  const dash = plain.lastIndexOf("-");
  const topic = plain.slice(0, Math.max(0, dash));
  const partition = plain.slice(dash + 1);
  if (topic === "" || !/^\d+$/.test(partition)) return null;
  return { topic, partition: Number(partition), kind };
}
