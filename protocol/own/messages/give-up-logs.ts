/** GiveUpLogs, an API of Odradek's own that ApiVersions does not list: a broker starts missing logs empty. */
import { newGiveUpLogs } from "../../generated/own/give-up-logs.ts";
import type { Message } from "../../message.ts";
import type { TopicPartition } from "../../topic-partition.ts";
import type { Reply } from "./json-reply.ts";

/** A replica that is offline, because it has had a log that its broker cannot find. */
export interface MissingLog extends TopicPartition {
  readonly topicId: string;
  /** The partition's directory, if the broker still has its log directory. */
  readonly path: string | null;
  /** The id of its log directory, if that is not in `log.dirs`. */
  readonly directoryId: string | null;
  /** False while another replica may have records, which an empty log could make it truncate. */
  readonly mayGiveUp: boolean;
}

export interface GiveUpLogsRequest {
  /** Null only lists the missing logs. */
  readonly logs: readonly Pick<MissingLog, "topic" | "topicId" | "partition">[] | null;
}

/** The result has the missing logs that are left. */
export const GiveUpLogs: Message<GiveUpLogsRequest, Reply> = newGiveUpLogs();
