/** Everything in a log directory that Apache Kafka would not write: files, directories, and marks in its own files. */
import type { StoredExtension } from "../../protocol/own/extension.ts";

/** Of the journal's two files, and of the token file in each log that has entries in them. */
export const JOURNAL_PREFIX = "odradek.journal.";
export const SKIPPED_JOURNAL_PREFIX = "odradek.skipped-journal.";
export const CORRUPT_JOURNAL_FILE = "odradek.corrupt-journal";
export const REPAIR_MANIFEST_PREFIX = "odradek.repair.";
export const SPARE_SPACE_FILE = "odradek.spare";
export const CONFIG_POINTER_FILE = "odradek.config";
export const DISK_SIZE_FILE = "odradek.disk-size";
export const LOG_MARKS_FILE = "odradek.logs";
export const JOINED_FILE = "odradek-joined.properties";
export const USERS_PENDING_FILE = "odradek.users-pending";
export const IMPORT_MANIFEST_FILE = "odradek.import.json";
export const IMPORT_ORIGINAL_FILE = "odradek.import.original";
export const COPY_MARK_FILE = "odradek.copy";
export const EXPIRY_MARKS_FILE = "odradek.expired";
export const SALVAGE_MARK_FILE = "odradek.salvaged";
export const KEPT_SUFFIX = ".kept";
export const CHECKSUM_TOPIC = "__odradek_checksum";

const ignored = { fate: "kept", apache: "Ignores it.", earlier: "Ignore it." } as const;

// biome-ignore format: one line for each kind
const keptLogs = {
  committed: { since: "0.8", purpose: "Committed records that the partition's leader lacks." },
  unconfirmed: { since: "0.8", purpose: "Truncated records that were not known to be committed." },
  replaced: { since: "0.8", purpose: "The former files of a replica that is being copied again." },
  dropped: { since: "0.9", purpose: "The unreadable bytes that `odradek salvage` has dropped." },
} as const;

export type KeptKind = keyof typeof keptLogs;

/** The names are paths from the log directory. */
// biome-ignore format: the facts of a file on one line, the sentences on the next
export const ownFiles: readonly StoredExtension[] = [
  { name: `${JOURNAL_PREFIX}*`, since: "0.3", ...ignored,
    purpose: "The journal, which makes small appends to many logs durable with one write.",
    apache: "Ignores it. After a crash, first run `odradek recover`, or the logs may lack their last records." },
  { name: `*/${JOURNAL_PREFIX}*.deleted`, since: "0.3", fate: "dropped",
    purpose: "Shows that no other broker has loaded the log since its entries were written to the journal.",
    apache: "Deletes it, so that the journal is never replayed over newer records.", earlier: "Delete it too." },
  { name: `${SKIPPED_JOURNAL_PREFIX}*`, since: "0.4", ...ignored,
    purpose: "A journal with records that could not be replayed, because another broker had loaded their logs." },
  { name: `${CORRUPT_JOURNAL_FILE}*`, since: "0.8", ...ignored,
    purpose: "A corrupt journal, and the list of the logs that stay offline because they had entries in it.",
    apache: "Serves those logs as they are. Odradek then does too, and keeps the journal's files." },
  { name: `${REPAIR_MANIFEST_PREFIX}*`, since: "0.9", ...ignored,
    purpose: "Why a replica is being copied again, and whether its former files may be deleted." },
  { name: SPARE_SPACE_FILE, since: "0.4", ...ignored,
    purpose: "Holds disk space for the metadata log." },
  { name: CONFIG_POINTER_FILE, since: "0.9", ...ignored,
    purpose: "Names the properties file of a node that `odradek init` or `join` has set up." },
  { name: DISK_SIZE_FILE, since: "1.0", ...ignored,
    purpose: "The disk size to which a budget in percent refers." },
  { name: `${LOG_MARKS_FILE}*`, since: "1.0", ...ignored,
    purpose: "The logs that have had records in this directory, so that a missing one does not start empty." },
  { name: JOINED_FILE, since: "0.2", ...ignored,
    purpose: "Marks a broker that has joined its cluster through `zookeeper.connect`." },
  { name: USERS_PENDING_FILE, since: "1.0", ...ignored,
    purpose: "Marks a new broker in a container until it has imported the users of its ZooKeeper." },
  { name: IMPORT_MANIFEST_FILE, since: "1.0", ...ignored,
    purpose: "Lists the logs to which `odradek import-zookeeper` has added a topic id, for `--undo`." },
  { name: IMPORT_ORIGINAL_FILE, since: "1.0", ...ignored,
    purpose: "The `meta.properties` from before that import. While it runs, the real one has a version that no broker accepts." },
  { name: `*/${COPY_MARK_FILE}`, since: "0.1", ...ignored,
    purpose: "Marks a moved log that may still lack the end of its original in another log directory." },
  { name: `*/${EXPIRY_MARKS_FILE}`, since: "0.9", ...ignored,
    purpose: "How far compaction has removed tombstones and transaction markers.",
    apache: "Does not update it. Odradek then assumes that it has removed all that it compacted." },
  { name: `*/${SALVAGE_MARK_FILE}`, since: "0.8", ...ignored,
    purpose: "Marks a log that was loaded around corrupt batches.",
    apache: "Ignores it. After an unclean shutdown, it may truncate the log at the first corrupt batch." },
  ...Object.entries(keptLogs).map(([kind, facts]): StoredExtension => (
    { name: `*.${kind}_*-stray/*${KEPT_SUFFIX}`, ...facts, fate: "kept",
      apache: "Opens the directory as an empty stray log, and leaves these files alone.",
      earlier: "Ignore it. Release 0.8 writes and reads such files only without the suffix." })),
  { name: "__cluster_metadata-0.*-stray/*", since: "0.6", ...ignored,
    purpose: "A metadata log from before a recovery of the quorum, or a corrupt one that is being fetched again." },
];

export interface OwnMark extends StoredExtension {
  /** The files of Apache Kafka in which the name appears as text. */
  readonly within: readonly string[];
}

const rewritten = {
  fate: "dropped",
  apache: "Accepts it, and writes the file without it.",
  earlier: "Do the same.",
} as const;
const inQuorumState = {
  ...rewritten,
  within: ["__cluster_metadata-0/quorum-state"],
  since: "0.8",
  apache: "Drops it, and votes as if its log were whole.",
} as const;

// biome-ignore format: the facts of a mark on one line, the sentence on the next
export const ownMarks: readonly OwnMark[] = [
  { name: "+", within: ["replication-offset-checkpoint"], since: "0.1", ...rewritten,
    purpose: "Before the entry count: everything below the high watermarks is fsynced." },
  { name: CHECKSUM_TOPIC, within: ["log-start-offset-checkpoint", "cleaner-offset-checkpoint"], since: "0.8",
    purpose: "The file's checksum, in the form of a last entry.", ...rewritten },
  { name: "odradekStartedEmpty", ...inQuorumState,
    purpose: "The voter has started without a log, so it may lack records that it once acknowledged." },
  { name: "odradekFormerEnd", ...inQuorumState,
    purpose: "Where the voter's log ended before it was found corrupt." },
];
