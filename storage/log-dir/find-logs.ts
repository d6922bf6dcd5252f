/** Lists the partition directories of a log directory at startup. */
import { LOST_AND_FOUND, parseLogDirectoryName, REMOTE_INDEX_DIRECTORY } from "../files/names.ts";
import type { LogDirectoryOptions } from "./log-dir-options.ts";
import { setAsideKindOf } from "./set-aside.ts";

const METADATA_TOPIC = "__cluster_metadata";

export interface FoundLog {
  /** The directory name. */
  readonly name: string;
  readonly topic: string;
  readonly partition: number;
}

/** The logs to load, those whose deletion a shutdown interrupted, and the strays. Future logs are left alone. */
export function findLogs(options: LogDirectoryOptions): Record<"current" | "deleted" | "strays", FoundLog[]> {
  const { disk, path, logger, skipTopics = new Set([METADATA_TOPIC]) } = options;
  const current: FoundLog[] = [];
  const deleted: FoundLog[] = [];
  const strays: FoundLog[] = [];
  for (const { name, directory } of disk.list(path)) {
    if (!directory || name === REMOTE_INDEX_DIRECTORY || name === LOST_AND_FOUND) continue;
    const parsed = parseLogDirectoryName(name);
    if (parsed === null) {
      throw new Error(
        `${path}/${name} is not the directory of a partition (its name is not in the form of topic-partition): move it out of the log directory`,
      );
    }
    const { topic, partition, kind } = parsed;
    if (skipTopics.has(topic)) continue;
    if (kind === "delete") deleted.push({ name, topic, partition });
    else if (kind === "current") current.push({ name, topic, partition });
    else if (setAsideKindOf(name) !== "unconfirmed")
      logger.warn(`Not loading ${kind} log ${path}/${name}; its files are kept`);
    if (kind === "stray") strays.push({ name, topic, partition });
  }
  return { current, deleted, strays };
}
